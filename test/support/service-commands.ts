import { expect } from 'vitest';
import type { ClusterStatus } from '../../src/model/status/status.ts';

/** A running cluster with a controller, on any provider. */
export interface ServiceSite {
  readonly cluster: string;
  /** An image with busybox that every node has. */
  readonly image: string;
  /** Runs docker on a manager. */
  docker(...args: string[]): Promise<string>;
  /** Runs a command, and returns its output. Rejects if it fails. */
  skep(command: string, ...args: string[]): Promise<string>;
  until(what: string, check: (status: ClusterStatus) => boolean): Promise<unknown>;
}

export const CRASH_LINE = 'cannot open the catalog';

/** Creates the services `steady` and `crash` on workers, and checks `skep ps`, `skep explain` and `skep restart`. */
export async function expectServiceCommands({ cluster, image, docker, skep, until }: ServiceSite): Promise<void> {
  const common = ['--detach', '--no-resolve-image', '--constraint', 'node.role==worker', '--stop-grace-period', '1s'];
  const create = (name: string, script: string, ...flags: string[]) =>
    docker('service', 'create', '--name', name, ...common, ...flags, image, 'sh', '-c', script);
  await create('steady', 'exec sleep 100000', '--replicas', '2', '--update-monitor', '2s');
  await create('crash', `echo ${CRASH_LINE}; exit 3`, '--restart-delay', '1h');
  await until(
    'aware of both services',
    ({ services = [] }) =>
      services.some(({ name, running }) => name === 'steady' && running === 2) &&
      services.some(({ name, cause }) => name === 'crash' && cause !== undefined),
  );

  expect(await skep('ps', cluster)).toMatch(/crash .*0\/1[\s\S]*steady .*2\/2/);
  // A busy node may not report the usage in time, and skep then shows it as unknown.
  await expect
    .poll(() => skep('ps', cluster, 'steady'), { interval: 1_000 })
    .toMatch(/steady\.1 +\S+ +running .* [\d.]+% +(?!0\.0 )[\d.]+ MiB/);
  const diagnosis = await skep('explain', cluster, 'crash');
  expect(diagnosis).toMatch(/Cause .*code 3/);
  expect(diagnosis).toContain(`  ${CRASH_LINE}`);

  const tasks = async () => (await docker('service', 'ps', '-q', '-f', 'desired-state=running', 'steady')).split('\n');
  const before = await tasks();
  expect(await skep('restart', cluster, 'steady')).toContain('Restarted steady: 2 tasks');
  expect((await tasks()).filter((id) => !before.includes(id))).toHaveLength(2);
}
