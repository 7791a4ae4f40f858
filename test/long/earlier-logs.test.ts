import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { typedIn } from '../support/docs/typed-in.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';

const guide = (name: string): string => readFileSync(new URL(`../../docs/guides/${name}.md`, import.meta.url), 'utf8');
const [, JOURNALD = ''] = /```yaml\n(.*?)```/s.exec(guide('tasks')) ?? [];

let site: ManagersSite;
const onServer = (script: string, ...args: string[]) => site.hosts.on('s1', 'sh', '-ec', script, 'sh', ...args);

/** `web` logs to the journal, and `worker` with Docker's default driver. Release 2 of each prints 2a and 2b. */
async function release(version: number): Promise<void> {
  const command = ['sh', '-c', `echo ${version}a; echo ${version}b; exec sleep 100000`];
  const service = { image: MANAGERS_SERVICE_IMAGE, command, stop_grace_period: '1s', volumes: ['data:/data'] };
  await onServer(
    'echo "$1" >/shop.yaml; echo "$2" >/logs.yaml; docker stack deploy --resolve-image never -c /shop.yaml -c /logs.yaml shop',
    JSON.stringify({ services: { web: service, worker: service }, volumes: { data: {} } }),
    JOURNALD,
  );
  await expect
    .poll(() => onServer('docker ps -qf name=shop_ | xargs -rn1 docker logs --tail 1'), { interval: 1_000 })
    .toBe(`${version}b\n${version}b`);
  // The end of an update changes the service's version, which would make Docker reject a concurrent deployment.
  await expect.poll(() => onServer('docker service inspect shop_web shop_worker')).not.toContain('"updating"');
}

beforeAll(async () => {
  site = await startManagersSite('earlier-logs', ['s1'], { managers: 1 });
});
afterAll(() => site?.down());

it('skep logs reads the containers of earlier releases as one stream', async () => {
  await release(1);
  await release(2);
  const afterSecondRelease = new Date().toISOString();
  await release(3);
  await site.adopt();
  expect(await site.skep('run', '--once')).toMatchObject({ code: 0 });
  for (const service of ['worker', 'web']) {
    const all = await site.skep('logs', service, '--since', '48h');
    expect.soft(all, all.text).toMatchObject({ code: 0, stdout: '1a\n1b\n2a\n2b\n3a\n3b\n' });
    const last = await site.skep('logs', service, '--until', afterSecondRelease, '--tail', '3');
    expect.soft(last, last.text).toMatchObject({ code: 0, stdout: '1b\n2a\n2b\n' });
  }
});

it('skep logs prints a failed start-first update after the task that outlived it', async () => {
  await onServer(`docker service update -d --no-resolve-image --update-order start-first --update-failure-action rollback \
    --health-cmd false --args 'sh -c "echo 4a; exit 1"' shop_worker`);
  await expect
    .poll(() => onServer('docker service inspect shop_worker'), { interval: 1_000 })
    .toContain('rollback_completed');
  const { stdout, text } = await site.skep('logs', 'worker', '--since', '48h');
  expect(stdout, text).toMatch(/3a\n3b\n(4a\n)+$/);
});

it("the guide's journal has the lines of removed containers, which skep logs reports as deleted", async () => {
  await onServer('docker container prune -f');
  expect
    .soft(await site.skep('logs', 'web', '--since', '48h'))
    .toMatchObject({ stdout: '3a\n3b\n', text: expect.stringContaining('deleted') });
  const journal = await onServer(typedIn(guide('tasks'))('Keep logs across releases', 0));
  expect(journal.match(/\d[ab]$/gm)).toEqual(['1a', '1b', '2a', '2b', '3a', '3b']);
});

it("the guide's commands show each service's memory, and each volume's size", async () => {
  const lines = typedIn(guide('services'))('Find what uses the CPU, memory or disk', 0).trim().split('\n');
  const [stats, disk] = await Promise.all(lines.map((line) => site.skep(...line.split(' ').slice(1))));
  expect(stats?.text).toMatch(/shop_worker\.1\S+ +[\d.]+% +[\d.]+\w*B/);
  expect(disk?.text).toMatch(/shop_data +2 +0B/);
});
