import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { startReleaseCluster } from '../support/real-cluster/release-cluster.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * The manual's example on real engines, under a client: the migration has the application's image, so every release runs
 * it. The database is on the worker, and the application exits when it cannot reach it. Prints what the client saw.
 */

let shop: Awaited<ReturnType<typeof startReleaseCluster>>;
let client: Awaited<ReturnType<typeof shop.startClient>>;

const NEEDS_DB =
  'serve 8080 $$VERSION & while busybox timeout 5 wget -qO /dev/null http://db:8080/; do sleep 1; done; exit 1';
const CHECK = { test: ['CMD', 'wget', '-qO', '/dev/null', 'http://127.0.0.1:8080/'], interval: '2s', retries: 10 };
const on = (role: string) => ({ endpoint_mode: 'dnsrr', placement: { constraints: [`node.role==${role}`] } });

function release(tag: string, { script = NEEDS_DB, isCompatible = true, level = 'info' } = {}) {
  const labels = isCompatible ? { 'skep.backward-compatible': 'true' } : {};
  const services = {
    db: { image: shop.image('1'), volumes: ['rows:/data'], deploy: on('worker') },
    migrate: {
      image: shop.image(tag),
      command: ['sh', '-c', 'wget -qO- http://db:8080/'],
      depends_on: ['db'],
      deploy: { ...on('manager'), mode: 'replicated-job', restart_policy: { condition: 'none' }, labels },
    },
    web: {
      image: shop.image(tag),
      command: ['sh', '-c', script],
      depends_on: ['migrate'],
      healthcheck: CHECK,
      deploy: { ...on('manager'), replicas: 2, update_config: { order: 'start-first' } },
    },
    mail: { image: shop.image('1'), environment: { LEVEL: level }, deploy: on('manager') },
  };
  const file = { services, networks: { default: { attachable: true } }, volumes: { rows: {} } };
  return shop.release(`Release ${tag} ${level}`, { 'compose.yaml': file });
}

/** Each step takes several updates, which is longer than `shop.until` waits. */
async function until(what: string, check: Parameters<typeof shop.until>[1]) {
  await shop.cluster.until(what, ({ status: { stacks: [stack] = [] } }) => Boolean(stack && check(stack)), 180_000);
  return shop.until(what, check);
}
async function untilSaved(): Promise<void> {
  const { hash } = await until(
    'watched',
    ({ state, deployment }) => state === 'Healthy' && deployment?.phase === 'watch',
  );
  await eventually('saved', 60_000, async () => (await shop.cluster.swarm('config', 'ls')).includes(`${hash}`));
}
async function seen(what: string) {
  await sleep(2_000);
  const result = await client();
  console.log(`${what}: ${JSON.stringify(result)}\n  ${(await shop.stack())?.because}`);
  return result.answer;
}
const type = (line: string) => shop.skep(...line.split(' ').slice(1));
const migrationRuns = () =>
  shop.cluster.swarm('service', 'inspect', '-f', '{{.JobStatus.JobIteration.Index}}', 'shop_migrate');

beforeAll(async () => {
  shop = await startReleaseCluster('back', 9, { order: 'DependsOn', onFailure: 'Rollback', watch: '10m' });
  for (const tag of ['1', '2', '3', '4']) await shop.push(tag);
  await release('1');
  await untilSaved();
  client = await shop.startClient('web');
  await release('2');
  await untilSaved();
  expect(await seen('good release')).toBe('2');
});
afterAll(() => shop?.down());

it("a good release is not blamed when the database's node fails within its watch", async () => {
  const { cluster } = shop;
  const worker = await cluster.node('web');
  // The node freezes, and its controller is replaced meanwhile.
  await cluster.engine.docker('pause', worker);
  await until('the outage is named', ({ deployment }) => deployment?.outage?.includes(worker));
  await shop.killController();
  const failedTasks = async () =>
    (await cluster.swarm('service', 'ps', 'shop_web')).match(/non-zero exit/g)?.length ?? 0;
  await eventually('web has crashed repeatedly', 120_000, async () => (await failedTasks()) >= 4);
  await sleep(30_000);
  const stack = await shop.stack();
  expect([stack?.rollback, stack?.lateFailure, stack?.deployment?.result]).toEqual([undefined, undefined, 'Succeeded']);
  expect(stack?.because).not.toContain('skep rollback');
  await cluster.engine.docker('unpause', worker);
  await until('recovered', ({ state }) => state === 'Healthy');
  await sleep(30_000);
  expect([await seen('node failure'), (await shop.stack())?.rollback]).toEqual(['2', undefined]);
});

it('a crashing release is rolled back across its compatible migration, and an unrelated edit does not bring it back', async () => {
  const script = 'serve 8080 $$VERSION & sleep 40; exit 1';
  await release('3', { script });
  await until('rolled back', ({ rollback }) => rollback?.isComplete);
  expect(await seen('late crash')).toBe('2');
  await release('3', { script, level: 'debug' });
  await until('held', ({ state, change }) => state === 'Held' && change);
  expect(await seen('unrelated edit')).toBe('2');
});

it('a rollback across another migration warns, and can be limited, chosen and cancelled', async () => {
  await release('4', { isCompatible: false, level: 'debug' });
  await untilSaved();
  const runs = await migrationRuns();
  const first = (await shop.stack())?.rollbackTargets?.at(-1)?.commit ?? '';
  const { code, output } = await shop.skep('rollback', 'back', '--to', first.slice(0, 8), '--service', 'web');
  expect([code, output]).toEqual([0, expect.stringContaining('Risk: job shop_migrate has run')]);
  expect(await seen('rollback')).toBe('1');
  expect(await shop.cluster.swarm('service', 'inspect', 'shop_mail', '-f', '{{json .Spec}}')).toContain('LEVEL=debug');
  expect((await runAdvice(output, SKEP.rollback('back', 'shop', { cancel: true }), type)).code).toBe(0);
  expect([await seen('cancel'), await migrationRuns()]).toEqual(['4', runs]);
});
