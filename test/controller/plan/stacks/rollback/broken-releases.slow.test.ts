import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { createHttpChecks, type HttpChecks } from '../../../../../src/controller/sites/http-checks.ts';
import { SKEP } from '../../../../../src/model/commands.ts';
import { runAdvice } from '../../../../support/run-advice.ts';
import { copiedIn } from '../../../../web/support/offers.ts';
import { webOf } from '../../../../web/support/situations.ts';
import { migration } from '../release-cluster.ts';
import { aSingleServer, POSTGRES as db } from '../single-server.ts';

const withJob = (tag: string, services: Record<string, object>) => ({
  db,
  migrate: migration(tag, { depends_on: ['db'] }),
  ...Object.fromEntries(Object.entries(services).map(([key, one]) => [key, { depends_on: ['migrate'], ...one }])),
});
const alone = (_: string, services: Record<string, object>) => services;

describe.each([
  ['a withdrawal', withJob],
  ['a rollback', alone],
])('%s', (_, project) => {
  const labels = { 'skep.backward-compatible': 'true' };

  it.each([
    ['DB_HOST', 'variable DB_HOST may select another database'],
    ['Stripe__SecretKey', 'an older secret'],
  ])('does not restore the previous %s', async (name, reason) => {
    const web = (tag: string) => ({ web: { image: `web:${tag}`, environment: { [name]: tag }, deploy: { labels } } });
    const cluster = await aSingleServer(project('1', web('1')));
    await cluster.deploy(project('2', web('crashes-20s')), 80_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.because]).toEqual([
      'web:crashes-20s',
      expect.stringContaining(reason),
    ]);
  });

  it('does not follow one exit of each replica', async () => {
    const web = (tag: string) => project(tag, { web: { image: `web:${tag}`, deploy: { replicas: 2 } } });
    const cluster = await aSingleServer(web('1'));
    await cluster.deploy(web('2'), 40_000);
    await cluster.exit('web', 1);
    await cluster.reconcileFor(80_000, 5_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.state]).toEqual(['web:2', 'Healthy']);
  });

  const web = (tag: string) => project(tag.slice(-3), { web: { image: `web:${tag}` } });

  it('does not return to a version that was crashing, also after a second mitigation', async () => {
    const cluster = await aSingleServer(web('1'), { watch: '70s' });
    for (const ms of [60_000, 30_000]) {
      await cluster.reconcileFor(ms, 10_000);
      await cluster.exit('web', 1);
    }
    await cluster.reconcileFor(10_000);
    for (const tag of ['crashes-20s', 'crashes-21s']) {
      await cluster.deploy(web(tag), 80_000);
      expect([await cluster.imageOf('web'), cluster.stack()?.because]).toEqual([
        `web:${tag}`,
        expect.stringContaining('was crashing too'),
      ]);
    }
  });

  it('does not start if onFailure is added after the watch', async () => {
    const cluster = await aSingleServer(web('1'), { watch: '70s', onFailure: undefined });
    await cluster.deploy(web('crashes-20s'), 120_000);
    expect(cluster.stack()?.deployment).toMatchObject({ phase: 'done', result: 'Failed' });
    cluster.declare({ watch: '70s' });
    await cluster.reconcileFor(20_000);
    expect(await cluster.imageOf('web')).toBe('web:crashes-20s');
  });
});

describe('a stack of edition 1', () => {
  const app = (key: string, tag: string, DB_HOST = tag) => ({
    [key]: { image: `web:${tag}`, environment: { DB_HOST } },
  });

  it.each([
    ['under a new controller', 'web'],
    ['if its service was renamed', 'app'],
  ])('does not return to another database %s', async (_, key) => {
    const cluster = await aSingleServer(app('web', '1'), { edition: undefined });
    await cluster.deploy(app(key, 'crashes-20s'), 80_000);
    cluster.restartController();
    await cluster.reconcileFor(20_000);
    expect([await cluster.images(), cluster.stack()?.deployment?.result]).toEqual([['web:crashes-20s'], 'Failed']);
  });

  it('advises no log of a service that its rollback has removed', async () => {
    const cluster = await aSingleServer(app('web', '1'), { edition: undefined });
    await cluster.deploy(app('app', 'crashes-20s', '1'), 100_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', because: expect.not.stringContaining('skep logs') });
  });
});

it.each([
  ['crash', { image: 'app:crashes-20s' }, 'exit code 1'],
  [
    'run out of memory',
    { image: 'app:2', deploy: { labels: { 'skep.simulated': 'out-of-memory' } } },
    'a limit of 256 MiB',
  ],
])('two withdrawn services that %s have their cause named once', async (_, broken, cause) => {
  const cluster = await aSingleServer(withJob('1', { web: { image: 'app:1' }, worker: { image: 'app:1' } }));
  await cluster.deploy(withJob('2', { web: broken, worker: broken }), 110_000);
  const { because = '' } = cluster.stack() ?? {};
  expect(because).toContain('withdrew the new version of shop_web, shop_worker');
  expect(because.split(cause), because).toHaveLength(2);
});

it('a withdrawal does not blame a service whose new task is still starting', async () => {
  const cluster = await aSingleServer(withJob('1', { web: { image: 'web:1' }, worker: { image: 'worker:1' } }));
  const worker = { image: 'worker:not-listening' };
  await cluster.deploy(withJob('2', { web: { image: 'web:fails' }, worker }), 2_000);
  for (let i = 0; i < 30 && !cluster.stack()?.rollback?.isComplete; i++) await cluster.reconcileFor(2_000);
  const { cause, because } = cluster.stack() ?? {};
  expect(cause).toMatch(/^skep withdrew the new version of shop_web.*shop_worker is still being updated, with 0 of 1/);
  expect(because).not.toContain('is down');
});

describe('a worker that exits with 0', () => {
  const app = (tag: string, keys: object = {}) => ({
    worker: { image: `worker:${tag}`, restart: 'unless-stopped', ...keys },
  });

  it('passes its releases with all replicas, however short its runs, and still fails by crashing', async () => {
    const keys = { deploy: { replicas: 2 } };
    const cluster = await aSingleServer(app('finishes-30s', keys));
    for (const tag of ['finishes-2s', 'finishes-1s']) {
      await cluster.deploy(app(tag, keys), 40_000);
      cluster.restartController();
      for (let i = 0; i < 4; i++) {
        await cluster.reconcileFor(2_000);
        expect(cluster.status()).toMatchObject({ stacks: [{ state: 'Healthy' }], servicesBelowStrength: [] });
      }
      expect(cluster.sim.worlds.read(cluster.sim.cluster)?.swarms[0]?.services[0]).not.toHaveProperty('paused');
    }
    await cluster.deploy(app('crashes-2s', keys), 50_000);
    expect([await cluster.imageOf('worker'), cluster.stack()?.state]).toEqual(['worker:finishes-1s', 'RolledBack']);
  });

  it('has its paused update resumed in one step of the forecast', async () => {
    const keys = { deploy: { replicas: 2 } };
    const cluster = await aSingleServer(app('finishes-30s', keys));
    const resumptions: number[] = [];
    for (let i = 0; i < 12; i++) {
      await cluster.deploy(app('finishes-1s', keys), 2_000);
      resumptions.push(JSON.stringify(cluster.sim.lastForecast()?.batches).split('place-service').length - 1);
    }
    expect(Math.max(...resumptions)).toBe(1);
  });

  it('is healthy in every view between two runs, and can be restarted', async () => {
    const cluster = await aSingleServer(app('finishes-30s'));
    await cluster.deploy(app('finishes-1s'), 40_000);
    for (let i = 0; i < 20 && cluster.status().services?.[0]?.running !== 0; i++) await cluster.reconcileFor(2_000);
    expect(cluster.stack()?.because).toContain('between two runs');
    const page = (await webOf(cluster.sim)).text('/clusters/demo/services/shop_worker', { as: 'ada' });
    expect(await cluster.during(page, { reconcile: false })).toMatch(/^(?!.*id="diagnosis").*shop_worker\.1/s);
    for (const argv of [
      ['ps', 'demo'],
      ['explain', 'demo', 'shop_worker'],
    ])
      expect((await cluster.skep(...argv)).stdout).toMatch(/shop_worker +Healthy/);
    expect(await cluster.skep('restart', 'demo', 'shop_worker')).toMatchObject({ code: 0 });
  });

  it('is still expected to exit after its next version was withdrawn', async () => {
    const cluster = await aSingleServer(withJob('1', app('finishes-40s')));
    await cluster.deploy(withJob('2', app('finishes-15s')), 40_000);
    for (let i = 0; i < 40 && !cluster.stack()?.rollback; i++) {
      if ((await cluster.imageOf('worker')) === 'worker:finishes-15s') await cluster.exit('worker', 1);
      await cluster.reconcileFor(4_000);
    }
    expect(await cluster.imageOf('worker')).toBe('worker:finishes-40s');
    expect(cluster.sim.worlds.read(cluster.sim.cluster)?.record?.deployments?.shop?.recycling).toHaveProperty(
      'shop_worker',
    );
  });

  it('is expected to exit after a rollback to it, although later versions kept running', async () => {
    const cluster = await aSingleServer(app('finishes-30s'));
    for (const tag of ['finishes-2s', '3', '4']) await cluster.deploy(app(tag), 40_000);
    await cluster.operate('rollback', 'demo', 'shop', '--to', cluster.stack()?.rollbackTargets?.[1]?.id ?? '');
    await cluster.reconcileFor(20_000);
    expect(await cluster.imageOf('worker')).toBe('worker:finishes-2s');
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { isComplete: true } });
  });

  it.each<[string, string, object]>([
    ['its previous version kept running', '1', {}],
    ['it publishes a port', 'finishes-30s', { ports: ['80:80'] }],
    ['its file sets no restart', 'finishes-30s', { restart: undefined, healthcheck: { test: 'true' } }],
  ])('fails if %s', async (_, tag, keys) => {
    const cluster = await aSingleServer(app(tag));
    await cluster.deploy(app('finishes-2s', keys), 24_000);
    expect(cluster.status().deployments?.[0]?.result).toMatch(/Failed|RolledBack/);
  });
});

describe('a release whose site responds with errors', () => {
  const app = (tag: string, php: object = {}) =>
    withJob(tag, {
      cache: { image: `memcached:${tag}` },
      php: { image: `php:${tag}`, depends_on: ['migrate', 'cache'], ...php },
      web: { image: `web:${tag}`, depends_on: ['php'] },
      worker: { image: `worker:${tag}`, restart: 'always' },
    });

  /** The site responds with `site.status` while `php` has version 2. */
  async function aSite(status: number, isRoute = true) {
    const cluster = await aSingleServer(
      app('1'),
      isRoute ? { routes: [{ host: 'shop.test', service: 'web', port: 80 }] } : {},
    );
    const { sim, signal } = cluster;
    const site = { status };
    const checks = createHttpChecks(cluster.clock);
    onTestFinished(() => checks.close());
    const isNew = () => sim.worlds.read(sim.cluster)?.swarms[0]?.services.some(({ image }) => image === 'php:2');
    const target = {
      ...{ stack: 'shop', url: 'https://shop.test/', key: 'site', ...(isRoute && { route: true as const }) },
      probe: async () => ({ status: isNew() ? site.status : 200 }),
      rejects: (code: number) => (code < 500 ? null : ''),
    };
    const observe: HttpChecks['observe'] = (name, _, previous) => checks.observe(name, [target], previous, signal);
    Object.assign(sim.ports, { httpChecks: { ...checks, observe } });
    await cluster.reconcileFor(12_000);
    const failed = () =>
      cluster
        .stack()
        ?.deployment?.services?.flatMap(({ name, failure }) => (failure ? name : []))
        .sort();
    return { ...cluster, site, failed };
  }

  it.each([
    ['behind its route', true, ['shop_php', 'shop_web']],
    ['that it changed, for a plain check', false, ['shop_php', 'shop_web', 'shop_worker']],
  ])('withdraws the services %s, but no job or cache', async (_, isRoute, services) => {
    const cluster = await aSite(500, isRoute);
    await cluster.deploy(app('2'), 60_000);
    cluster.restartController();
    await cluster.reconcileFor(100_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { services, isComplete: true } });
    expect(cluster.failed()).toEqual(services);
    expect((await cluster.skep('status', 'demo')).stdout.match(/withdrew/g)).toHaveLength(1);
    expect((await cluster.skep('explain', 'demo', 'shop_php')).stdout).toContain('Last log lines of');
    expect((await cluster.skep('deployments', 'demo')).stderr).toContain('withdrew the new version of shop_php');
  });

  it.each([
    ['a maintenance page', 503, 503],
    ["a CDN's report of an invalid certificate", 526, 526],
    ['errors after the new version has passed', 200, 500],
  ])('fails, but stays for %s', async (_, first, later) => {
    const cluster = await aSite(first);
    await cluster.deploy(app('2'), 70_000);
    cluster.site.status = later;
    await cluster.reconcileFor(100_000, 5_000);
    expect([cluster.stack()?.rollback, cluster.failed()]).toEqual([undefined, ['shop_php', 'shop_web']]);
  });

  it("stays while Docker's DNS lacks the record of its database, and is withdrawn if the errors outlast that", async () => {
    const cluster = await aSite(500);
    const { infrastructure } = cluster.sim.provider;
    const { observe } = infrastructure;
    const service = { id: '', name: 'shop_db' };
    const faults = [
      { kind: 'NameLost', key: 'db', servers: [], service, saw: '', effect: '', since: cluster.clock.now(), looks: 1 },
    ];
    Object.assign(infrastructure, {
      async observe(...args: Parameters<typeof observe>) {
        const view = await observe(...args);
        return view.ok ? ok({ ...view.value, network: { asked: [], faults } }) : view;
      },
    });
    await cluster.deploy(app('2'), 140_000);
    expect(await cluster.imageOf('php')).toBe('php:2');
    faults.length = 0;
    await cluster.reconcileFor(70_000, 5_000);
    expect(await cluster.imageOf('php')).toBe('php:1');
  });

  it('stays while a database that it has changed is down', async () => {
    const cluster = await aSite(503);
    await cluster.deploy({ ...app('2'), db: { ...db, image: 'postgres:17.1', restart: 'no' } }, 100_000);
    await cluster.change('db', (_, service) => Object.assign(service, { restart: 'none' }));
    await cluster.exit('db', 1);
    cluster.site.status = 500;
    await cluster.reconcileFor(100_000, 5_000);
    expect([await cluster.imageOf('php'), cluster.failed()]).toEqual(['php:2', expect.arrayContaining(['shop_php'])]);
  });

  it('leaves a service with a new database setting to the operator, whose first step brings the site back', async () => {
    const cluster = await aSite(500);
    await cluster.deploy(app('2', { environment: { DB_HOST: 'new' } }), 120_000);
    expect(await cluster.imageOf('php')).toBe('php:2');
    expect((await cluster.skep('explain', 'demo', 'shop_php')).stdout).toMatch(/Failing.*Last log lines of/s);
    const web = await webOf(cluster.sim);
    const page = await web.text('/', { as: 'ada' });
    expect([
      copiedIn(page)[0],
      /class="acts".*?do\/(\w+)/s.exec(page.slice(page.indexOf('id="release-shop"')))?.[1],
    ]).toEqual([SKEP.rollback('demo', 'shop'), 'rollback']);
    expect(
      await cluster.during(web.text('/clusters/demo/services/shop_php', { as: 'ada' }), { reconcile: false }),
    ).toContain('Last lines of shop_php');
    await runAdvice(cluster.stack()?.nextSteps?.[0]?.text ?? '', SKEP.rollback('demo', 'shop'), (line) =>
      cluster.operate(...line.split(' ').slice(1), '--yes-i-know', 'demo'),
    );
    expect(cluster.status().httpChecks?.[0]?.state).toBe('Passing');
  });
});
