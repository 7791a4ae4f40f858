import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../../src/model/commands.ts';
import { problemsOf } from '../../../../../src/model/problems/collect.ts';
import { SITE_STATUS_LABEL } from '../../../../../src/simulation/stacks/site.ts';
import { aRoutedShop, SHOP } from '../../../sites/routed-shop.ts';
import { migration } from '../release-cluster.ts';

type Shop = Awaited<ReturnType<typeof aRoutedShop>>;

const URL = 'https://shop.test/';
const DECLARED = { routes: undefined, httpChecks: [{ url: `${URL}up` }] };
const service = (image: string, replicas = 1, more: object = {}) => ({ image, deploy: { replicas }, ...more });
const responding = (image: string, status: number) => ({
  image,
  environment: { STATUS: `${status}` },
  deploy: { labels: { [SITE_STATUS_LABEL]: `${status}` } },
});
const APP = { web: service('web:1'), worker: service('worker:1') };
const STOPPED = { web: service('web:1', 0), worker: service('worker:1', 0) };
/** A job that is not declared compatible rules out a rollback of the whole stack. */
const withJob = (tag: string, services: Record<string, object>) => ({
  migrate: migration(tag),
  ...Object.fromEntries(Object.entries(services).map(([key, one]) => [key, { ...one, depends_on: ['migrate'] }])),
});
const reasonsOf = (shop: Shop) =>
  problemsOf(shop.status()).flatMap(({ reason, severity }) => (/error|warning/.test(severity) ? reason : []));

describe('a route that has never passed', () => {
  const noDns = { ...SHOP, host: 'no-dns.shop.test' };

  it.each([
    ['has no DNS record', noDns],
    ['has never got a response from its service', { ...SHOP, host: 'admin.shop.test', service: 'admin' }],
  ])('and %s does not keep a release with 500 from being withdrawn within 60 s', async (_, route) => {
    const admin = responding('admin:1', 502);
    const shop = await aRoutedShop({ ...withJob('1', { web: APP.web }), admin }, { routes: [SHOP, route] });
    await shop.deploy({ ...withJob('2', { web: service('web:sick') }), admin }, 60_000);
    expect([await shop.running(), shop.stack()?.rollback?.services]).toEqual([['admin:1×1', 'web:1×1'], ['shop_web']]);
  });

  it('does not keep the whole stack from being rolled back', async () => {
    const shop = await aRoutedShop(APP, { routes: [SHOP, noDns], edition: undefined });
    await shop.deploy({ ...APP, web: service('web:sick') }, 70_000);
    expect([shop.stack()?.state, await shop.running()]).toEqual(['RolledBack', ['web:1×1', 'worker:1×1']]);
  });

  it('still keeps a declared check from failing a release', async () => {
    const shop = await aRoutedShop(APP, { ...DECLARED, routes: [noDns] });
    await shop.deploy({ ...APP, web: service('web:sick') }, 90_000);
    expect(await shop.running()).toContain('web:sick×1');
    const undo = SKEP.rollback('demo', 'shop');
    expect(shop.status().httpChecks).toMatchObject([{ verdict: 'Unrelated', nextSteps: [{ command: undo }] }]);
    expect(await shop.operate(...undo.split(' ').slice(1))).toMatchObject({ code: 0 });
    expect(await shop.running()).toContain('web:1×1');
  });
});

describe('a route that gets a wrong port while a release is watched', () => {
  it.each([
    ['its own check', {}],
    ['a declared check', { httpChecks: DECLARED.httpChecks }],
  ])('does not fail that release with %s, which names the port that worked', async (_, checks) => {
    const entry = { format: 'Compose', edition: 2, onFailure: 'Rollback', timeout: '2m', watch: '10m', ...checks };
    const shop = await aRoutedShop(APP, entry);
    const routeTo = (port: number) => {
      const stack = { name: 'shop', compose: ['shop.yaml'], ...entry, routes: [{ ...SHOP, port }] };
      shop.sim.declare({ workers: { web: 2 }, spec: { stacks: [stack] } });
    };
    await shop.deploy({ ...APP, web: service('web:2') });
    routeTo(8081);
    shop.site.status = 502;
    await shop.reconcileFor(90_000);
    expect(await shop.running()).toEqual(['web:2×1', 'worker:1×1']);
    const down = problemsOf(shop.status()).filter(({ reason }) => reason === 'SiteDown');
    expect(down.map(({ nextSteps }) => nextSteps?.[0]?.text)).toEqual(
      shop.status().httpChecks?.map(() => expect.stringContaining(`at port ${SHOP.port} of shop_web`)),
    );
    expect(down).toHaveLength('httpChecks' in checks ? 2 : 1);

    routeTo(SHOP.port);
    shop.site.status = 200;
    await shop.reconcileFor(90_000);
    expect([await shop.running(), reasonsOf(shop)]).toEqual([['web:2×1', 'worker:1×1'], []]);
  });
});

describe('a deployment that stops a service', () => {
  it.each<[string, object, number | null | undefined, string[]]>([
    ['a route', {}, undefined, ['SiteStopped']],
    ['a route whose requests the proxy holds', {}, null, ['SiteStopped']],
    ['a route, without an edition', { edition: undefined }, undefined, ['SiteStopped']],
    ['a declared check', DECLARED, undefined, ['SiteDown']],
    ['a declared check that gets 503', DECLARED, 503, ['SiteDown']],
    ['a declared check that gets no response', DECLARED, null, ['SiteDown']],
  ])('succeeds and stays, with %s', async (_, fields, status, reasons) => {
    const shop = await aRoutedShop(APP, fields);
    await shop.deploy(STOPPED, 6_000);
    shop.site.status = status;
    for (const ms of [20_000, 200_000]) {
      await shop.reconcileFor(ms);
      expect(await shop.running()).toEqual(['web:1×0', 'worker:1×0']);
      expect(shop.stack()).toMatchObject({ state: 'Healthy', deployment: { result: 'Succeeded' } });
      expect([(await shop.wait()).code, reasonsOf(shop)]).toEqual([0, reasons]);
    }
  });

  it('is not failed by the 502 of a route to a service that needs it, which still alerts', async () => {
    const nginx = (status: number) => ({ ...responding('nginx:1', status), depends_on: ['web'] });
    const shop = await aRoutedShop({ ...APP, nginx: nginx(200) }, { routes: [{ ...SHOP, service: 'nginx' }] });
    await shop.deploy({ ...STOPPED, nginx: nginx(502) }, 200_000);
    expect([shop.stack()?.state, (await shop.wait()).code, reasonsOf(shop)]).toEqual(['Healthy', 0, ['SiteDown']]);
  });

  it('withdraws the other changed services for other errors, and starts nothing', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy({ web: service('web:sick'), worker: service('worker:2', 0) }, 100_000);
    expect(await shop.running()).toEqual(['web:1×1', 'worker:2×0']);
    expect(shop.stack()).toMatchObject({ state: 'RolledBack', rollback: { services: ['shop_web'] } });
  });

  it.each([2, undefined])('is not undone if another service fails to start, in edition %s', async (edition) => {
    const shop = await aRoutedShop(APP, { edition });
    await shop.deploy({ web: service('web:1', 0), worker: service('worker:fails') }, 200_000);
    expect(await shop.running()).toContain('web:1×0');
    // The release that the next failure would return to still has the replicas.
    await shop.deploy({ web: service('web:1', 0), worker: service('other:fails') }, 200_000);
    expect(await shop.running()).toContain('web:1×0');
  });

  it('leaves later releases their rollback while the service stays stopped', async () => {
    const shop = await aRoutedShop({ ...APP, worker: service('worker:1', 0) }, { edition: undefined });
    await shop.deploy({ web: responding('web:2', 502), worker: service('worker:2', 0) }, 90_000);
    expect(await shop.running()).toEqual(['web:1×1', 'worker:1×0']);
  });

  it.each(['sick', 'fails'])('excuses no 502 of the release that corrects its other failure: %s', async (tag) => {
    const shop = await aRoutedShop(APP);
    await shop.deploy({ ...STOPPED, web: service(`web:${tag}`) }, 100_000);
    await shop.deploy({ ...STOPPED, web: responding('web:3', 502) }, 170_000);
    expect([await shop.running(), (await shop.wait()).code]).toEqual([['web:1×1', 'worker:1×0'], 1]);
  });

  it('excuses no outage that begins after its watch', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy({ ...APP, worker: service('worker:1', 0) }, 160_000);
    shop.site.status = 502;
    await shop.reconcileFor(80_000);
    expect(await shop.wait()).toMatchObject({ code: 1, stderr: expect.stringContaining('status 502') });
  });

  it('can be returned to by an operator', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy(STOPPED, 30_000);
    await shop.deploy({ ...APP, web: service('web:2') }, 40_000);
    expect(await shop.operate('rollback', 'demo', '--yes-i-know', 'demo')).toMatchObject({ code: 0 });
    await shop.reconcileFor(30_000);
    expect([shop.stack()?.rollback?.isComplete, await shop.running()]).toEqual([true, ['web:1×0', 'worker:1×0']]);
  });
});

describe('a service that is scaled to zero by hand', () => {
  it('is an outage', async () => {
    const shop = await aRoutedShop(APP);
    await shop.reconcileFor(120_000);
    shop.ask('pause');
    await shop.sim.worlds.change(shop.sim.cluster, null, shop.signal, ({ world }) => {
      Object.assign(world?.swarms[0]?.services.find(({ name }) => name === 'shop_web') ?? {}, { replicas: 0 });
    });
    await shop.reconcileFor(30_000);
    expect(reasonsOf(shop)).toEqual(['SiteDown', 'Paused']);
  });
});

describe('a deployment that starts a service again', () => {
  it.each([
    ['fails', 2],
    ['fails', undefined],
    ['crashes-20s', 2],
    ['sick', 2],
  ])('never returns to the stopped version: %s, in edition %s', async (tag, edition) => {
    const shop = await aRoutedShop(APP, { edition });
    await shop.deploy(STOPPED, 30_000);
    await shop.deploy({ ...APP, web: service(`web:${tag}`) }, 200_000);
    expect([await shop.running(), shop.stack()?.rollback]).toEqual([[`web:${tag}×1`, 'worker:1×1'], undefined]);
    expect((await shop.wait()).code).toBe(1);
  });

  it('is no outage while the service starts, and ends the notice', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy(STOPPED, 30_000);
    await shop.deploy(APP, 0);
    const seen = new Set<string>();
    for (let i = 0; i < 15; i++) {
      await shop.reconcileFor(2_000);
      for (const reason of reasonsOf(shop)) seen.add(reason);
    }
    seen.delete('SiteStopped');
    expect([[...seen], reasonsOf(shop), (await shop.wait()).code]).toEqual([[], [], 0]);
  });
});

describe('status 503', () => {
  const MAINTENANCE = { ...APP, web: responding('web:1', 503) };

  it.each([2, undefined])('returns nothing if no image changed, in edition %s', async (edition) => {
    const shop = await aRoutedShop(APP, { edition });
    await shop.deploy(MAINTENANCE, 100_000);
    expect([shop.stack()?.rollback, reasonsOf(shop)]).toEqual([undefined, ['SiteDown']]);
    const undo = SKEP.rollback('demo', 'shop');
    expect(await shop.wait()).toMatchObject({ code: 1, stderr: expect.stringContaining(undo) });
    expect(problemsOf(shop.status())[0]?.nextSteps).toMatchObject([{ command: undo }]);
    expect(await shop.operate(...undo.split(' ').slice(1))).toMatchObject({ code: 0 });
    expect(reasonsOf(shop)).not.toContain('SiteDown');
  });

  it('is no failure if the images are those that a failed release has left running', async () => {
    const shop = await aRoutedShop(withJob('1', APP));
    await shop.deploy(withJob('2', { web: service('web:2'), worker: service('worker:fails') }), 100_000);
    expect(await shop.running()).toEqual(['web:2×1', 'worker:1×1']);
    await shop.deploy(withJob('2', { ...APP, web: responding('web:2', 503) }), 90_000);
    expect([shop.stack()?.state, shop.status().httpChecks?.[0]?.verdict]).toEqual(['Healthy', 'Maintenance']);
  });

  it('returns nothing once the new version has passed the check', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy({ ...APP, web: service('web:2') }, 40_000);
    shop.site.status = 503;
    await shop.reconcileFor(60_000);
    expect([await shop.running(), shop.stack()?.lateFailure]).toEqual([['web:2×1', 'worker:1×1'], undefined]);
  });

  it.each<[string, object, object]>([
    ['comes with a new image', { ...APP, web: responding('web:2', 503) }, {}],
    ['comes with a new image of another service', { ...MAINTENANCE, worker: service('worker:2') }, {}],
    ['answers a declared check', MAINTENANCE, { httpChecks: DECLARED.httpChecks }],
  ])('rolls back if it %s', async (_, services, fields) => {
    const shop = await aRoutedShop(APP, fields);
    await shop.deploy(services, 90_000);
    expect([shop.stack()?.state, reasonsOf(shop)]).toEqual(['RolledBack', ['StackRolledBack']]);
  });

  it('is not undone for one other error, but for lasting ones', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy(MAINTENANCE, 40_000);
    for (const [status, ms, state] of [
      [502, 10_000, 'Healthy'],
      [503, 10_000, 'Healthy'],
      [500, 50_000, 'RolledBack'],
    ] as const) {
      shop.site.status = status;
      await shop.reconcileFor(ms);
      expect(shop.stack()?.state).toBe(state);
    }
  });

  it('stays when a release behind the maintenance page fails', async () => {
    const shop = await aRoutedShop(APP);
    await shop.deploy(MAINTENANCE, 60_000);
    await shop.deploy({ ...MAINTENANCE, worker: service('worker:fails') }, 90_000);
    expect([await shop.running(), shop.status().httpChecks?.[0]?.responseStatus]).toEqual([
      ['web:1×1', 'worker:1×1'],
      503,
    ]);
  });
});

describe('server errors that begin during a migration', () => {
  async function migrating(isCompatible: boolean, fields: object = {}) {
    const labels = isCompatible ? { 'skep.backward-compatible': 'true' } : {};
    const project = (tag: string, job: string) => ({
      migrate: migration(job, { deploy: { ...migration(job).deploy, labels } }),
      web: service(`web:${tag}`, 1, { depends_on: ['migrate'] }),
    });
    const shop = await aRoutedShop(project('1', '1'), fields);
    await shop.deploy(project('2', 'finishes-40s'), 14_000);
    shop.site.status = 500;
    await shop.reconcileFor(14_000);
    expect(await shop.running()).toEqual(['web:1×1']);
    return shop;
  }

  it.each<[string, boolean, object, number]>([
    ['withdraw nothing', false, {}, 500],
    ['roll nothing back', true, {}, 500],
    ['withdraw nothing for a declared check', false, DECLARED, 502],
    ['withdraw nothing when a route responds with 502 until the timeout', false, { timeout: '1m' }, 502],
  ])('%s, and fail the release', async (_, isCompatible, fields, status) => {
    const shop = await migrating(isCompatible, fields);
    shop.site.status = status;
    await shop.reconcileFor(130_000);
    expect([await shop.running(), shop.stack()?.deployment?.result]).toEqual([['web:2×1'], 'Failed']);
    expect(shop.stack()?.because).toContain('began before shop_web was updated');
    shop.site.status = 200;
    await shop.reconcileFor(30_000);
    expect([await shop.running(), shop.stack()?.state]).toEqual([['web:2×1'], 'Healthy']);
  });

  it('do not protect the release once they have paused', async () => {
    const shop = await migrating(true);
    shop.site.status = 200;
    await shop.reconcileFor(50_000);
    shop.site.status = 500;
    await shop.reconcileFor(50_000);
    expect(await shop.running()).toEqual(['web:1×1']);
  });
});
