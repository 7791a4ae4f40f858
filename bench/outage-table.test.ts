import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../test/support/engine/docker-oracle.ts';
import { type Stack, startReleaseCluster } from '../test/support/real-cluster/release-cluster.ts';

/**
 * Measures the table "What a client sees of a release" in bench/README.md, and prints it at the end. The stack is the
 * manual's example: its migration has the application's image, so every release runs it. `one` has one replica and
 * Docker's defaults. `two` has two replicas, a health check and start-first.
 */

let shop: Awaited<ReturnType<typeof startReleaseCluster>>;
let clients: Awaited<ReturnType<typeof shop.startClient>>[] = [];
const rows: string[] = [];

const SERVE = 'serve 8080 $$VERSION';
const CHECK = { test: ['CMD', 'wget', '-qO', '/dev/null', 'http://127.0.0.1:8080/'], interval: '1s', retries: 5 };
/** A late crash takes 25 s, and skep then waits as long again for Docker to notice a lost node. */
const PATIENCE_MS = 150_000;

interface Version {
  /** Differs from that of the release before, so that the migration runs. */
  readonly tag: string;
  readonly script?: string;
  readonly migration?: string;
  readonly resources?: object;
  readonly check?: object;
  readonly key?: string;
  /** Of `one`. */
  readonly placement?: object;
}

function release(subject: string, version: Version) {
  const { tag, script = SERVE, migration = 'true', resources, check, key = 'a', placement } = version;
  const app = { image: shop.image(tag), command: ['sh', '-c', script], secrets: ['key'], depends_on: ['migrate'] };
  const dnsrr = { endpoint_mode: 'dnsrr' };
  const services = {
    db: { image: shop.image('1'), volumes: ['rows:/data'], deploy: dnsrr },
    migrate: {
      image: shop.image(tag),
      command: ['sh', '-c', `wget -qO- http://db:8080/ && ${migration}`],
      depends_on: ['db'],
      deploy: {
        ...dnsrr,
        mode: 'replicated-job',
        restart_policy: { condition: 'none' },
        labels: { 'skep.backward-compatible': 'true' },
      },
    },
    one: { ...app, healthcheck: check, deploy: { ...dnsrr, resources, placement } },
    two: {
      ...app,
      healthcheck: check ?? CHECK,
      deploy: { ...dnsrr, resources, replicas: 2, update_config: { order: 'start-first' } },
    },
  };
  const objects = {
    networks: { default: { attachable: true } },
    volumes: { rows: {} },
    secrets: { key: { file: './key' } },
  };
  return shop.release(subject, { key, 'compose.yaml': { services, ...objects } });
}

async function until(what: string, check: (stack: Stack) => unknown): Promise<void> {
  await shop.cluster.until(what, ({ status: { stacks: [stack] = [] } }) => Boolean(stack && check(stack)), PATIENCE_MS);
}

/** Saving the release is the last step of a deployment. */
async function untilSaved(): Promise<void> {
  await until('Healthy', ({ state }) => state === 'Healthy');
  const hash = (await shop.stack())?.hash;
  await eventually('saved', 60_000, async () => (await shop.cluster.swarm('config', 'ls')).includes(`${hash}`));
}

const migrationRuns = async () =>
  Number(await shop.cluster.swarm('service', 'inspect', '-f', '{{.JobStatus.JobIteration.Index}}', 'shop_migrate'));

/** Adds the row of what `act` causes, up to the moment at which both clients get this version. */
async function measure(row: string, version: string, act: () => Promise<void>): Promise<readonly number[]> {
  const startedAt = Date.now();
  await Promise.all(clients.map((client) => client()));
  await act();
  const outages = await Promise.all(
    clients.map(async (client) => {
      let seconds = 0;
      await sleep(1_000);
      await eventually(`version ${version} responds`, 60_000, async () => {
        const { outageS, answer } = await client();
        seconds += outageS;
        return answer === version;
      });
      return Number(seconds.toFixed(1));
    }),
  );
  rows.push(`| ${row} | ${outages.join(' | ')} |`);
  console.log(`${rows.at(-1)} (${Math.round((Date.now() - startedAt) / 1_000)} s)\n  ${(await shop.stack())?.because}`);
  return outages;
}

beforeAll(async () => {
  shop = await startReleaseCluster('out', 9, { order: 'DependsOn', onFailure: 'Rollback' });
  for (const tag of ['1', '2', '3']) await shop.push(tag);
  await release('First version', { tag: '1' });
  await untilSaved();
  clients = await Promise.all(['one', 'two'].map(shop.startClient));
});
afterAll(async () => {
  console.log(rows.join('\n'));
  await shop?.down();
});

it('a good release', async () => {
  await measure('Good', '2', async () => {
    await release('Good', { tag: '2' });
    await untilSaved();
  });
});

it('skep rollback', async () => {
  await measure('`skep rollback` of a healthy release', '1', async () => {
    expect(await shop.skep('rollback', 'out')).toMatchObject({ code: 0 });
  });
});

it.each<[string, Version]>([
  ['Crashes at once', { tag: '3', script: 'exit 2' }],
  ['Runs out of memory', { tag: '2', script: 'tail /dev/zero', resources: { limits: { memory: '16M' } } }],
  [
    'Has a bad secret; the controller is killed during the rollback',
    { tag: '3', script: `grep -q a /run/secrets/key || exit 78; ${SERVE}`, key: 'b' },
  ],
  ['Fails its health check', { tag: '2', check: { ...CHECK, test: ['CMD', 'false'] } }],
  ['Crashes after 25 s', { tag: '3', script: `${SERVE} & sleep 25; exit 1` }],
])('skep rolls back across the migration: %s', async (row, version) => {
  const runs = await migrationRuns();
  await measure(row, '1', async () => {
    await release(row, version);
    if (version.key) {
      await until('rolling back', ({ rollback }) => rollback);
      await shop.killController();
    }
    await until('rolled back', ({ rollback }) => rollback?.isComplete && rollback.by === null);
  });
  expect(await migrationRuns()).toBe(runs + 1);
});

const isRefused = ({ state, change }: Stack) => state === 'Failed' && change;
const hasFailedJob = ({ state, deployment }: Stack) =>
  state === 'Failed' && deployment?.services?.some(({ job }) => job === 'failed');

it.each<[string, Version, (stack: Stack) => unknown]>([
  ['Its tag does not exist', { tag: 'typo' }, isRefused],
  ['Its reservation fits no node', { tag: '2', resources: { reservations: { memory: '512G' } } }, isRefused],
  ['Its migration fails', { tag: '2', migration: 'exit 1' }, hasFailedJob],
])('no request fails: %s', async (row, version, hasFailed) => {
  const outages = await measure(row, '1', async () => {
    await release(row, version);
    await until('Failed', hasFailed);
  });
  expect(outages).toEqual([0, 0]);
});

it('a task that starts while the nodes lose their gossip is unreachable from the others, until Docker synchronizes them', async () => {
  const { engine, swarm } = shop.cluster;
  for (const tag of ['3', '2']) {
    await release(`On the worker: ${tag}`, { tag, placement: { constraints: ['node.role==worker'] } });
    await untilSaved();
  }
  const manager = await shop.cluster.node('managers');
  const dropGossip = (action: string) =>
    Promise.all(
      ['udp', 'tcp'].map((protocol) =>
        engine.docker(
          'exec',
          manager,
          'iptables',
          '-w',
          action,
          'INPUT',
          '-p',
          protocol,
          '--dport',
          '7946',
          '-j',
          'DROP',
        ),
      ),
    );
  const request = () => swarm('exec', 'client-one', 'busybox', 'timeout', '5', 'wget', '-qO-', 'http://one:8080/');
  const tasks = () => swarm('service', 'ps', '-q', '-f', 'desired-state=running', 'shop_one');
  await dropGossip('-I');
  expect(await shop.skep('rollback', 'out')).toMatchObject({
    code: 0,
    output: expect.stringContaining('has not checked that clients reach'),
  });
  const running = await tasks();
  await expect(request()).rejects.toThrow();
  await dropGossip('-D');
  const restoredAt = Date.now();
  expect(await eventually('the task responds', 120_000, request)).toBe('3');
  console.log(`The task responded after ${Math.round((Date.now() - restoredAt) / 1_000)} s`);
  expect(await tasks()).toBe(running);
});
