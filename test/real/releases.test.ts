import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type Stack, startReleaseCluster } from '../support/real-cluster/release-cluster.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Good and bad releases on real engines, under a client. `one` has one replica and Docker's defaults. `two` has two
 * replicas, a health check and start-first. Each case prints what the client saw.
 */

/** `npm run test:long -- releases`. CI has the checks, the order of a migration, and `skep rollback`. */
const LONG = process.env.SKEP_TEST_LONG === '1';

let shop: Awaited<ReturnType<typeof startReleaseCluster>>;
let clients: Awaited<ReturnType<typeof shop.startClient>>[] = [];

const SERVE = 'serve 8080 $$VERSION-$$(cat /run/secrets/key)';
const CHECK = { test: ['CMD', 'wget', '-qO', '/dev/null', 'http://127.0.0.1:8080/'], interval: '1s', retries: 5 };

interface Version {
  readonly tag?: string;
  readonly script?: string;
  readonly deploy?: object;
  readonly migration?: string;
  readonly check?: object;
  readonly db?: string;
}

/** The migration of the last good release. */
let migration = 'true';

function compose({ tag = '2', script = SERVE, deploy = {}, check, db = '1', ...rest }: Version = {}) {
  const app = { image: shop.image(tag), command: ['sh', '-c', script], secrets: ['key'], depends_on: ['migrate'] };
  const common = { endpoint_mode: 'dnsrr', ...deploy };
  const services = {
    db: { image: shop.image(db), volumes: ['rows:/data'], deploy: { endpoint_mode: 'dnsrr' } },
    migrate: {
      image: shop.image('1'),
      command: ['sh', '-c', `wget -qO- http://db:8080/ && ${rest.migration ?? migration}`],
      depends_on: ['db'],
      deploy: { mode: 'replicated-job', endpoint_mode: 'dnsrr', restart_policy: { condition: 'none' } },
    },
    one: { ...app, ...(check && { healthcheck: check }), deploy: common },
    two: {
      ...app,
      healthcheck: check ?? CHECK,
      deploy: { ...common, replicas: 2, update_config: { order: 'start-first' } },
    },
  };
  return {
    services,
    networks: { default: { attachable: true } },
    volumes: { rows: {} },
    secrets: { key: { file: './key' } },
  };
}

const release = (subject: string, version: Version, key = 'a') =>
  shop.release(subject, { key, 'compose.yaml': compose(version) });
const inspect = (format: string, ...names: string[]) =>
  shop.cluster.swarm('service', 'inspect', '-f', format, ...names);
const versions = (spec = 'Spec') =>
  inspect(`{{.Spec.Name}} {{index .${spec}.Labels "skep.deployed"}}`, 'shop_one', 'shop_two');
const migrationRuns = async () => Number(await inspect('{{.JobStatus.JobIteration.Index}}', 'shop_migrate')) + 1;
/** Also waits until the release is saved, which is the last step. */
const untilHealthy = async () => {
  const { hash } = await shop.until('Healthy', ({ state }) => state === 'Healthy');
  await eventually('saved', 60_000, async () => (await shop.cluster.swarm('config', 'ls')).includes(`${hash}`));
  await sleep(1_000);
};

/** Tells a missing task from a missing DNS record or a broken overlay path. */
async function describeOutage(): Promise<string> {
  const { swarm } = shop.cluster;
  const tasks = (await swarm('service', 'ps', '-q', 'shop_one')).split('\n');
  const format = '{{.NodeID}} {{.Status.State}} {{range .NetworksAttachments}}{{.Addresses}}{{end}}';
  const probe = 'busybox timeout 3 busybox nslookup one; busybox timeout 3 busybox wget -O - http://one:8080/; true';
  return `${await swarm('inspect', '-f', format, ...tasks)}\n${await swarm('exec', 'client-one', 'sh', '-c', `exec 2>&1; ${probe}`)}`;
}

/** What the clients saw since the last call. */
async function seen(what: string) {
  await sleep(1_000);
  const [one, two] = await Promise.all(clients.map((client) => client()));
  console.log(`${what}: one ${JSON.stringify(one)}, two ${JSON.stringify(two)}\n  ${(await shop.stack())?.because}`);
  if (one?.answer === 'failed') console.log(await describeOutage());
  return { failed: [one?.failed, two?.failed], answers: [one?.answer, two?.answer] };
}

beforeAll(async () => {
  shop = await startReleaseCluster('rel', 9, { order: 'DependsOn', onFailure: 'Rollback' });
  for (const tag of ['1', '2', '3']) await shop.push(tag);
  await release('First version', { tag: '1' });
  await untilHealthy();
  clients = await Promise.all(['one', 'two'].map(shop.startClient));
});
afterAll(() => shop?.down());

it('a good release runs its migration once and first, although the controller is killed in each phase', async () => {
  expect(await migrationRuns()).toBe(1);
  const old = await versions();
  migration = 'sleep 12';
  await release('Good', {});
  for (const phase of [/pulling the images/, /^changed: shop_migrate|Docker is updating/, /waiting for job/]) {
    const { because } = await shop.until(
      `${phase}`,
      (stack) => !/pulling/.test(stack.because) || phase.test(stack.because),
    );
    console.log(`killed at: ${because}`);
    if (/job/.test(phase.source)) await shop.until('the job runs', (stack) => phase.test(stack.because));
    expect(await versions()).toBe(old);
    await shop.killController();
    await shop.until('the next phase', (stack) => stack.because !== because);
  }
  await expect.poll(versions).not.toBe(old);
  await shop.killController();
  const { code, output } = await shop.skep('wait', 'rel', '--for', 'Deployed');
  expect([code, output]).toEqual([0, expect.stringMatching(/is Deployed\n/)]);
  await untilHealthy();
  expect(await migrationRuns()).toBe(2);
  expect((await seen('good')).answers).toEqual(['2-a', '2-a']);
});

describe('a release that a check catches fails no request', () => {
  it.each<[string, Version, RegExp]>([
    ['a tag that does not exist', { tag: 'typo' }, /^no node can run the image of shop_one: .*(not found|unknown)/],
    [
      'a reservation that fits no node',
      { deploy: { resources: { reservations: { memory: '512G' } } } },
      /fit on no node/,
    ],
  ])('%s', async (what, version, message) => {
    const old = await versions();
    await release(what, version);
    expect((await shop.until('Failed', ({ state }) => state === 'Failed')).because).toMatch(message);
    expect(await seen(what)).toEqual({ failed: [0, 0], answers: ['2-a', '2-a'] });
    expect(await versions()).toBe(old);
  });
});

describe.runIf(LONG)('a release that fails is rolled back automatically', () => {
  const limit = { resources: { limits: { memory: '16M' } } };
  it.each<[string, Version, string?]>([
    ['it crashes at once', { tag: '3', script: 'exit 2' }],
    ['it crashes after 25 s', { tag: '3', script: `${SERVE} & sleep 25; exit 1` }],
    ['it has a bad secret', { script: `grep -q a /run/secrets/key || exit 78; ${SERVE}` }, 'b'],
    ['it fails its health check', { tag: '3', check: { ...CHECK, test: ['CMD', 'false'] } }],
    ['it runs out of memory', { tag: '3', script: 'tail /dev/zero', deploy: limit }],
  ])('if %s', async (what, version, key) => {
    await release(what, version, key);
    if (key) {
      await shop.until('rolling back', ({ rollback }) => rollback);
      await shop.killController();
    }
    const { state } = await shop.until('rolled back', ({ rollback }) => rollback?.isComplete);
    expect([state, (await seen(what)).answers, await migrationRuns()]).toEqual(['RolledBack', ['2-a', '2-a'], 2]);
    expect((await shop.cluster.workspace.statusOf('rel'))?.status.deployments?.[0]?.result).toBe('RolledBack');
  });
});

it('a failed migration leaves the application on its old version', async () => {
  const old = await versions();
  await release('Bad migration', { tag: '3', migration: 'sleep 3; exit 1' });
  const { code, output } = await shop.skep('wait', 'rel', '--for', 'Deployed');
  expect([code, output]).toEqual([1, expect.stringContaining('job shop_migrate failed (task: non-zero exit (1))')]);
  expect(await seen('failed migration')).toEqual({ failed: [0, 0], answers: ['2-a', '2-a'] });
  expect([await versions(), await migrationRuns()]).toEqual([old, 3]);
});

it('skep rollback returns to the old digest and secret, and its git revert makes that permanent', async () => {
  await shop.push('2', 'moved');
  await release('Migration and secret', { tag: '3', migration: 'echo fixed' }, 'c');
  await untilHealthy();
  expect((await seen('second good')).answers).toEqual(['3-c', '3-c']);
  const { code, output } = await shop.skep('rollback', 'rel');
  console.log(output);
  expect([code, output]).toEqual([0, expect.stringContaining('would run the old version of shop_migrate again')]);
  expect([(await seen('skep rollback')).answers, await migrationRuns()]).toEqual([['2-a', '2-a'], 4]);
  const tasks = () =>
    shop.cluster.swarm('service', 'ps', '-q', '--filter', 'desired-state=running', 'shop_one', 'shop_two');
  const before = await tasks();
  // A push delivers only the result of several reverts.
  await shop.cluster.controller.stop();
  const commits = shop
    .git('rev-list', `${(await shop.stack())?.commit}..HEAD`)
    .trim()
    .split('\n');
  await runAdvice(output, ON_CONTROLLER_HOST.revertCommits(commits), async (line) =>
    shop.git(...line.split(' ').slice(1)),
  );
  await shop.killController();
  await untilHealthy();
  expect([await tasks(), await migrationRuns()]).toEqual([before, 5]);
});

it.runIf(LONG)('a commit during a migration waits for that run, and its own migration starts afterwards', async () => {
  const tasks = async () => (await shop.cluster.swarm('service', 'ps', '-q', 'shop_migrate')).split('\n');
  const earlier = await tasks();
  await release('Slow migration', { migration: 'sleep 15' });
  await shop.until('the job runs', ({ because }) => /waiting for job/.test(because));
  await release('Next migration', {});
  await shop.until('waiting', ({ because }) => /waiting for the current job run/.test(because));
  await untilHealthy();
  const format = '{{json .CreatedAt}} {{json .Status.Timestamp}} {{.Status.State}}';
  const added = (await tasks()).filter((id) => !earlier.includes(id));
  const runs = (await shop.cluster.swarm('inspect', '-f', format, ...added)).replaceAll('"', '').split('\n').sort();
  console.log(runs);
  const [slow = [], next = []] = runs.map((run) => run.split(' '));
  expect([runs.length, slow[2], next[2]]).toEqual([2, 'complete', 'complete']);
  expect(Date.parse(next[0] ?? '')).toBeGreaterThan(Date.parse(slow[1] ?? ''));
});

describe.runIf(LONG)('a migration that is an ordinary service', () => {
  const once = (script: string, labels: object = {}) => {
    const deploy = { labels, endpoint_mode: 'dnsrr', restart_policy: { condition: 'none' } };
    const { services, ...rest } = compose();
    const seed = { image: shop.image('1'), command: ['sh', '-c', script], deploy };
    return shop.release(script, { 'compose.yaml': { ...rest, services: { ...services, seed } } });
  };
  // The stack is Waiting while git has its lock.
  const result = () => shop.until('a result', ({ state }: Stack) => state !== 'Deploying' && state !== 'Waiting');

  it('succeeds in a new version, although Docker pauses the update', async () => {
    await once('echo 1');
    await untilHealthy();
    await once('echo 2');
    expect((await result()).state).toBe('Healthy');
    expect(await inspect('{{.UpdateStatus.State}}', 'shop_seed')).toBe('paused');
  });

  it('is awaited with the label, and fails its stack', async () => {
    await once('sleep 12; exit 3', { 'skep.one-shot': 'true' });
    expect(await result()).toMatchObject({ state: 'Failed', because: expect.stringContaining('job shop_seed failed') });
  });
});

describe.runIf(LONG)('an operator', () => {
  const untilRefused = () => shop.until('refused', ({ state, change }) => state === 'Failed' && change);
  const confirm = async ({ change = '' }: Stack) =>
    expect(await shop.skep('confirm', 'rel', '--change', change)).toMatchObject({ code: 0 });
  let healthy: string;

  beforeAll(async () => {
    for (const tag of ['4', '5']) await shop.push(tag);
    await shop.push('arm', 'arm', 'linux/arm64');
    await release('Baseline', { tag: '4' });
    await untilHealthy();
    healthy = await versions();
    await seen('baseline');
  });

  it('is told of an image for another architecture, and no request fails', async () => {
    await release('Wrong platform', { tag: 'arm' });
    expect((await untilRefused()).because).toMatch(/^no node can run the image of shop_one: .*arm64/);
    expect([(await seen('wrong platform')).failed, await versions()]).toEqual([[0, 0], healthy]);
  });

  it('is told of a denied login, and no request fails', async () => {
    shop.registry.setPassword('second');
    onTestFinished(() => shop.registry.setPassword('first'));
    await release('Denied', { tag: '5' });
    expect((await untilRefused()).because).toContain('run docker login on the controller host');
    expect([(await seen('denied login')).failed, await versions()]).toEqual([[0, 0], healthy]);
  });

  it('overrides a check with a confirmation', async () => {
    await release('Unchecked', { tag: 'absent' });
    await confirm(await untilRefused());
    await shop.until('rolled back', ({ rollback }) => rollback?.isComplete);
    expect([(await seen('override')).answers, await versions()]).toEqual([['4-a', '4-a'], healthy]);
  });

  it("ships the demo's broken version, which exits with 0 at once, and it fails", async () => {
    await release('Exits', { tag: '5', script: 'exit 0' });
    const { because } = await shop.until('rolled back', ({ rollback }) => rollback?.isComplete);
    expect([because, (await seen('exit 0')).answers]).toEqual([expect.stringContaining('exit'), ['4-a', '4-a']]);
  });

  it('keeps a docker service rollback after a late crash', async () => {
    await shop.declare({ onFailure: undefined });
    await release('Late crash', { tag: '5', script: `${SERVE} & sleep 25; exit 1` });
    const waited = shop.skep('wait', 'rel', '--for', 'Deployed', '--well-for', '2m', '--timeout', '90s');
    await shop.until('failed late', ({ lateFailure }) => lateFailure);
    expect(await waited).toMatchObject({
      code: 1,
      output: expect.stringMatching(/(intervention|did not stay Deployed): .*(crashed after|restarted 3)/s),
    });
    expect(await versions('PreviousSpec'), 'skep has updated each service once').toBe(healthy);
    for (const name of ['shop_one', 'shop_two']) await shop.cluster.swarm('service', 'rollback', '--detach', name);
    await shop.until('rolled back', ({ rolledBack }) => rolledBack?.length === 2);
    // Long enough for several corrections of drift.
    await sleep(30_000);
    expect([(await seen('docker service rollback')).answers, await versions()]).toEqual([['4-a', '4-a'], healthy]);
  });

  it('confirms a rollback that changes the image of a service with data, which stays on its node', async () => {
    const db = () =>
      shop.cluster.swarm('service', 'ps', '-f', 'desired-state=running', '--format', '{{.Image}} {{.Node}}', 'shop_db');
    const before = await db();
    await release('New database', { tag: '4', db: '5' });
    await untilHealthy();
    expect(await shop.skep('rollback', 'rel')).toMatchObject({ code: 1, output: expect.stringContaining('is Held') });
    expect(await db()).toBe(before.replace('web:1', 'web:5'));
    await confirm(await shop.until('held', ({ change }) => change));
    await shop.until('rolled back', ({ rollback }) => rollback?.isComplete);
    expect(await db()).toBe(before);
  });
});
