import { execFileSync } from 'node:child_process';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { createEngine } from '../../../src/docker/engine.ts';
import type { DataAct, DataResult } from '../../../src/model/data/data-work.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { ServiceData } from '../../../src/providers/provider.ts';
import { createServiceData } from '../../../src/providers/swarm/data/service-data.ts';
import { eventually } from './docker-oracle.ts';
import { type RealEngine, startEngine } from './real-engine.ts';

/** Has restic, and rclone as its store. */
export const RESTIC_IMAGE = 'skep-test-restic:1';
const PASSWORD = "it's a secret";

/** One real engine with a store. A container with the label of a task stands for a task. */
export interface BackupBench {
  readonly docker: RealEngine['docker'];
  begin(service: string, act: DataAct): Promise<void>;
  ended(): Promise<DataResult>;
  work(service: string, act: DataAct): Promise<DataResult>;
  look(): ReturnType<ServiceData['look']>;
  /** Ends the work and removes what it needed. */
  end(): Promise<void>;
  /** Starts a container that stands for the service's task. */
  task(service: string, ...args: readonly string[]): Promise<string>;
  restic(...args: readonly string[]): Promise<string>;
  /** Imports an image that `test/env/data-image` makes. */
  image(kind: string, name: string): Promise<void>;
  down(): Promise<void>;
}

export async function backupBench(name: string): Promise<BackupBench> {
  const { docker, dockerHost, down } = await startEngine(name, []);
  const closing = new AbortController();
  const { signal } = closing;
  const socket = dockerHost.replace('unix://', '');
  const engine = createEngine({ clock: systemClock, keep: 2, connect: async () => connect(socket) });
  const data = createServiceData({ engineOf: () => engine, closed: signal });
  const ref = { cluster: 'prod' as ClusterName, manager: 'w1' as MachineId };
  const machine = 'w1' as MachineId;
  let works = 0;
  const script = fileURLToPath(new URL('../../env/data-image', import.meta.url));
  const image = async (kind: string, as: string): Promise<void> => {
    const tar = execFileSync(script, [kind], { encoding: 'utf8' }).trim();
    await docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, as);
  };
  await image('restic', RESTIC_IMAGE);
  await docker('run', '-d', '--name', 'store', RESTIC_IMAGE, 'rclone', 'serve', 'restic', '--addr', ':8000', '/data');
  const to = `rest:http://${await docker('inspect', '-f', '{{.NetworkSettings.IPAddress}}', 'store')}:8000/`;
  const bench: BackupBench = {
    docker,
    image,
    async begin(service, act) {
      const store = { to, env: { RESTIC_PASSWORD: PASSWORD }, image: RESTIC_IMAGE };
      works += 1;
      const begun = await data.begin(ref, machine, { id: String(works), service, act }, store, signal);
      expect(begun).toMatchObject({ ok: true });
    },
    ended: () =>
      eventually('the work has ended', 60_000, async () => {
        const seen = await bench.look();
        return seen.ok && seen.value?.id === String(works) && seen.value.result;
      }),
    async work(service, act) {
      await bench.begin(service, act);
      return bench.ended();
    },
    look: () => data.look(ref, machine, signal),
    async end() {
      await data.end(ref, machine, signal);
    },
    task: (service, ...args) =>
      docker('run', '-d', '--name', service, '--label', `com.docker.swarm.service.name=${service}`, ...args),
    restic(...args) {
      const env = ['-e', `RESTIC_PASSWORD=${PASSWORD}`, '-e', `RESTIC_REPOSITORY=${to}`];
      return docker('run', '--rm', '--network', 'host', ...env, RESTIC_IMAGE, 'restic', '--no-cache', ...args);
    },
    async down() {
      closing.abort();
      engine.close();
      await down();
    },
  };
  return bench;
}
