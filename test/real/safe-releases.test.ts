import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startOneNodeSite } from '../support/real-cluster/one-node-site.ts';

/**
 * Releases with the entry that `skep deploy` writes, on one real node, under a client that sends POST requests. Both
 * services have a route, a health check and a volume. Only `web` has the label for plain files: `notes` stands for SQLite.
 */

/** `npm run test:long -- safe-releases`. CI has a good release, and one that crashes. */
const LONG = process.env.SKEP_TEST_LONG === '1';
const IMAGE = 'localhost:1/app:1';

let site: Awaited<ReturnType<typeof startOneNodeSite>>;

const serve = (version: string, { status = 200, port = 8080 } = {}): string =>
  `exec caddy respond --listen :${port} --status ${status} --body ${version}`;

const service = (script: string, volume: string, port = 8080) => ({
  ...{ image: IMAGE, entrypoint: ['sh', '-c', script], volumes: [`${volume}:/data`] },
  healthcheck: { test: ['CMD', 'wget', '-qO', '/dev/null', `http://127.0.0.1:${port}/`], interval: '2s' },
  deploy: { endpoint_mode: 'dnsrr' },
});

/** The job runs in each release that changes `web`, so only a rollback that starts no task is without a risk. */
async function deploy(script: string, { notes = '2', port = 8080, flags = [] as string[], web = {} } = {}) {
  const deploy = { endpoint_mode: 'dnsrr' };
  const services = {
    migrate: { image: IMAGE, entrypoint: ['echo', script], deploy },
    notes: service(serve(notes), 'sqlite'),
    web: {
      ...service(script, 'uploads', port),
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
      deploy: { ...deploy, labels: { 'skep.plain-files': 'true' } },
      ...web,
    },
  };
  const project = join(site.cluster.workspace.specs, '../shop');
  await mkdir(project, { recursive: true });
  await writeFile(join(project, 'compose.yaml'), JSON.stringify({ services, volumes: { uploads: {}, sqlite: {} } }));
  return site.skep(['deploy', 'safe', project, '--yes', ...flags]);
}

const tasksOf = (name: string) => site.cluster.swarm('service', 'ps', '-q', '-f', 'desired-state=running', name);

beforeAll(async () => {
  site = await startOneNodeSite('safe', 9, ['shop.test', 'notes.test']);
  const build = 'docker create --name app $0 && docker cp - app:/ </proxy.tar && docker commit app $1';
  await site.cluster.engine.docker('exec', site.node, 'sh', '-c', build, SERVICE_IMAGE, IMAGE);
  const flags = ['--route', 'shop.test=web:8080', '--route', 'notes.test=notes:8080'];
  expect(await deploy(serve('1'), { notes: '1', flags })).toMatchObject({ code: 0 });
  for (const host of ['shop.test', 'notes.test']) await eventually(`${host} is served`, 120_000, () => site.post(host));
});
afterAll(() => site?.down());

it('a good release fails no request, and never runs two tasks of a service without the label', async () => {
  const clients = ['shop.test', 'notes.test'].map((host) => site.startClient(host));
  expect(await deploy(serve('2'))).toMatchObject({ code: 0 });
  expect(await Promise.all(clients.map((stop) => stop()))).toMatchObject(Array(2).fill({ failures: [], answer: '2' }));

  async function overlaps(name: string): Promise<boolean> {
    const ids = await site.cluster.swarm('ps', '-aq', '-n', '2', '-f', `label=com.docker.swarm.service.name=${name}`);
    const times = await site.cluster.swarm(
      'inspect',
      '-f',
      '{{.State.StartedAt}} {{.State.FinishedAt}}',
      ...ids.split('\n'),
    );
    const [[startedAt = ''] = [], [, stoppedAt = ''] = []] = times.split('\n').map((line) => line.split(' '));
    expect(Date.parse(stoppedAt)).toBeGreaterThan(0);
    return Date.parse(startedAt) < Date.parse(stoppedAt);
  }
  expect([await overlaps('shop_web'), await overlaps('shop_notes')]).toEqual([true, false]);
});

/** Returns the output of `skep deploy`. */
async function expectWithdrawal(script: string): Promise<string> {
  const [old, stop] = [await tasksOf('shop_web'), site.startClient('shop.test')];
  const { code, output } = await deploy(script);
  expect([code, output]).toEqual([1, expect.stringContaining('withdrew the new version of shop_web')]);
  expect([await stop(), await tasksOf('shop_web')]).toMatchObject([{ failures: [], answer: '2' }, old]);
  return output;
}

it('a version that crashes is withdrawn, and the old task serves throughout', async () => {
  expect(await expectWithdrawal('exit 3')).toContain('non-zero exit (3)');
});

describe.runIf(LONG)('with the patience of its health check', () => {
  it('a version that listens and fails its check is withdrawn, and stays so after a reboot without a controller', async () => {
    expect(await expectWithdrawal(serve('3', { status: 500 }))).toMatch(
      /start_period.*health check of shop_web: .*500/s,
    );
    await site.cluster.controller.stop();
    await site.cluster.engine.docker('restart', site.node);
    expect(await eventually('the site returns', 120_000, () => site.post('shop.test'))).toBe('2');
    const before = new Date().toISOString();
    await site.startController();
    await site.cluster.until(
      'observed again',
      ({ status }) => status.httpChecks?.every(({ passedAt = '' }) => passedAt > before) === true,
    );
  });

  it('a version that migrates for longer fails skep deploy, but is not stopped, and then succeeds', async () => {
    const stop = site.startClient('shop.test');
    const { code, output } = await deploy(`sleep 60; ${serve('4')}`);
    expect([code, output]).toEqual([1, expect.stringContaining('may be migrating')]);
    await eventually('the release succeeds', 120_000, async () => (await site.stack())?.state === 'Healthy');
    expect(await stop()).toMatchObject({ failures: [], answer: '4' });
  });

  it('skep rollback returns the port of a route with the release', async () => {
    const [before, flags] = [await site.post('shop.test'), ['--route', 'shop.test=web:3000']];
    expect(await deploy(serve('5', { port: 3000 }), { port: 3000, flags })).toMatchObject({ code: 0 });
    const { code, output } = await site.skep(['rollback', 'safe']);
    expect([code, output]).toEqual([0, expect.stringContaining('route shop.test: shop_web:3000 → shop_web:8080')]);
    expect(await site.post('shop.test')).toBe(before);
  });
});

it.runIf(LONG)('a version without a health check may start slowly', async () => {
  const options = { web: { healthcheck: undefined }, flags: ['--route', 'shop.test=web:8080'] };
  const { code, output } = await deploy(`sleep 50; ${serve('6')}`, options);
  expect([code, output]).toEqual([0, expect.stringContaining('may still be starting')]);
  expect(await site.post('shop.test')).toBe('6');
});

it.runIf(LONG).each(['start-first', 'stop-first'])(
  'a %s version that fails during the rollback of another service is withdrawn',
  async (order) => {
    const [answer, tasks] = [await site.post('shop.test'), await tasksOf('shop_web')];
    const web = {
      healthcheck: { test: ['CMD', 'false'], start_period: '2m' },
      deploy: { endpoint_mode: 'dnsrr', labels: { 'skep.plain-files': 'true' }, update_config: { order } },
    };
    await deploy(`echo ${order}; sleep 40; exit 3`, { notes: order, web, flags: ['--timeout', '5s'] });
    const script = () =>
      site.cluster.swarm('service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Command}}', 'shop_web');
    await eventually('web is submitted', 120_000, async () => (await script()).includes('exit 3'));
    await site.skep(['rollback', 'safe', '--service', 'notes', '--yes-i-know', 'safe', '--timeout', '5s']);
    expect(await script()).toContain('exit 3');
    await eventually('web is withdrawn', 120_000, async () => !(await script()).includes('exit 3'));
    expect((await site.stack())?.rollback?.services).toEqual(['shop_notes']);
    expect(await eventually('the site responds', 60_000, () => site.post('shop.test'))).toBe(answer);
    expect((await tasksOf('shop_web')) === tasks).toBe(order === 'start-first');
  },
);
