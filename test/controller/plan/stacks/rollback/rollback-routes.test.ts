import { describe, expect, it } from 'vitest';
import type { HttpChecks } from '../../../../../src/controller/sites/http-checks.ts';
import type { ClusterSpec } from '../../../../../src/model/cluster-spec/schema.ts';
import { isoTime } from '../../../../../src/model/iso-time.ts';
import { withRestoredRoutes } from '../../../../../src/model/sites/restored-routes.ts';
import { aReleaseCluster } from '../release-cluster.ts';

const routeTo = (port: number) => ({ routes: [{ host: 'shop.test', service: 'web', port }] });
const app = (tag: string) => ({ web: { image: `web:${tag}` }, api: { image: `api:${tag}` } });

/** The second release has moved `web` from port 8080 to 3000. A simulated cluster has no proxy, so the test gives the check's result. */
async function afterPortChange() {
  const cluster = await aReleaseCluster(routeTo(8080));
  const site = { state: 'Passing' as 'Passing' | 'Failing' };
  const observe: HttpChecks['observe'] = () => {
    const at = isoTime(cluster.clock.now());
    const because = `it responds with status ${site.state === 'Passing' ? 200 : 502}`;
    return [{ stack: 'shop', url: 'https://shop.test/', route: true, ...site, because, since: at, checkedAt: at }];
  };
  Object.assign(cluster.sim.ports, { httpChecks: { observe, refresh() {} } });
  await cluster.deploy(app('1'));
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...routeTo(3000) }];
  cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
  await cluster.deploy(app('2'), 24_000);
  return { ...cluster, site, servedPort: () => servedPortOf(cluster) };
}

function servedPortOf({ sim }: Awaited<ReturnType<typeof aReleaseCluster>>): number | undefined {
  const { spec, deployments } = sim.worlds.read(sim.cluster)?.record ?? {};
  return withRestoredRoutes(spec as ClusterSpec, deployments).spec.stacks?.[0]?.routes?.[0]?.port;
}

it('a rollback returns the port of one path, and leaves the other routes of its host', async () => {
  const withApiAt = (port: number) => ({
    routes: [...routeTo(8080).routes, { host: 'shop.test', path: '/api', service: 'api', port }],
  });
  const cluster = await aReleaseCluster(withApiAt(3000));
  await cluster.deploy(app('1'));
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...withApiAt(3001) }];
  cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
  await cluster.deploy(app('2'), 24_000);
  cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}` });
  await cluster.reconcileFor(40_000);
  const { spec, deployments } = cluster.sim.worlds.read(cluster.sim.cluster)?.record ?? {};
  expect(withRestoredRoutes(spec as ClusterSpec, deployments).spec.stacks?.[0]?.routes).toEqual(withApiAt(3000).routes);
});

it.each([[[]], [['--service', 'api']]])(
  'a rollback %j that removes the service of a path leads the path to the route that served it before',
  async (flags) => {
    const cluster = await aReleaseCluster(routeTo(8080));
    await cluster.deploy({ web: app('1').web });
    const routes = [
      ...routeTo(8080).routes,
      { host: 'shop.test', path: '/api', stripPath: true, service: 'api', port: 3000 },
    ];
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', routes }];
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
    await cluster.deploy(app('2'), 24_000);
    const { stderr } = await cluster.operate('rollback', 'demo', ...flags);
    const { spec, deployments } = cluster.sim.worlds.read(cluster.sim.cluster)?.record ?? {};
    expect([stderr, withRestoredRoutes(spec as ClusterSpec, deployments).spec.stacks?.[0]?.routes?.[1]]).toEqual([
      expect.stringContaining('route shop.test/api: shop_api:3000 → shop_web:8080'),
      { host: 'shop.test', path: '/api', service: 'web', port: 8080 },
    ]);
  },
);

it('a rollback gives a new host the port of the host that now redirects to it', async () => {
  const cluster = await aReleaseCluster(routeTo(8080));
  await cluster.deploy(app('1'));
  const routes = [{ host: 'www.test', service: 'web', port: 3000, redirectFrom: ['shop.test'] }];
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', routes }];
  cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
  await cluster.deploy(app('2'), 24_000);
  const { stderr } = await cluster.operate('rollback', 'demo');
  expect([stderr, servedPortOf(cluster)]).toEqual([
    expect.stringContaining('route www.test: shop_web:3000 → shop_web:8080'),
    8080,
  ]);
});

/** The volume of `api` may hold a database that `web` migrates. */
const COMPATIBLE = { deploy: { labels: { 'skep.backward-compatible': 'true' } } };

it('a withdrawal returns the port of its route, also through the rollback of another service', async () => {
  const entry = { format: 'Compose', edition: 2, onFailure: 'Rollback' };
  const cluster = await aReleaseCluster({ ...entry, ...routeTo(8080) });
  // Its volume keeps skep from rolling the whole stack back.
  const api = (tag: string) => ({ image: `api:${tag}`, volumes: ['data:/data'] });
  await cluster.deploy({ web: { image: 'web:1' }, api: api('1') }, 60_000);
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...entry, ...routeTo(3000) }];
  cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
  await cluster.deploy({ web: { image: 'web:fails', ...COMPATIBLE }, api: api('2') }, 50_000);
  expect([await cluster.images(), servedPortOf(cluster)]).toEqual([['api:2', 'web:1'], 8080]);
  cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}`, services: ['shop_api'], agreed: ['shop_api'] });
  await cluster.reconcileFor(40_000);
  expect([await cluster.images(), servedPortOf(cluster)]).toEqual([['api:1', 'web:1'], 8080]);
});

it('a withdrawal returns the port of a version that belongs to no release', async () => {
  const entry = { format: 'Compose', edition: 2, onFailure: 'Rollback' };
  const cluster = await aReleaseCluster({ ...entry, ...routeTo(8080) });
  async function release(port: number, web: string, api: string): Promise<void> {
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...entry, ...routeTo(port) }];
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
    await cluster.deploy(
      { web: { image: `web:${web}`, ...COMPATIBLE }, api: { image: `api:${api}`, volumes: ['data:/data'] } },
      60_000,
    );
  }
  await release(8080, '1', '1');
  await release(3000, '2', 'fails');
  for (const [port, api] of [
    [4000, '3'],
    [5000, '4'],
  ] as const) {
    await release(port, 'fails', api);
    expect([await cluster.images(), servedPortOf(cluster)]).toEqual([[`api:${api}`, 'web:2'], 3000]);
  }
});

describe('the rollback of a routed stack', () => {
  it("returns the route's port with its service, until it is cancelled", async () => {
    const cluster = await afterPortChange();
    const other = await cluster.operate('rollback', 'demo', '--service', 'api');
    expect([other.stderr.includes('route shop.test'), cluster.servedPort()]).toEqual([false, 3000]);
    const { stderr } = await cluster.operate('rollback', 'demo');
    expect(stderr).toContain('route shop.test: shop_web:3000 → shop_web:8080');
    expect(cluster.servedPort()).toBe(8080);
    await cluster.operate('rollback', 'demo', '--cancel');
    expect(cluster.servedPort()).toBe(3000);
  });

  it('does not wait for the route of a service that it removes, and says that the route has none', async () => {
    const cluster = await aReleaseCluster();
    const observe: HttpChecks['observe'] = () => {
      const since = isoTime(cluster.clock.now());
      const failing = { state: 'Failing', because: 'it responds with status 502', since, checkedAt: since } as const;
      return [{ stack: 'shop', url: 'https://shop.test/', route: true, ...failing }];
    };
    await cluster.deploy({ api: app('1').api });
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...routeTo(3000) }];
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks } });
    await cluster.deploy(app('2'), 24_000);
    Object.assign(cluster.sim.ports, { httpChecks: { observe, refresh() {} } });
    const { code, stderr } = await cluster.operate('rollback', 'demo', '--timeout', '60s');
    expect([code, stderr]).toEqual([0, expect.stringContaining('route shop.test: shop_web:3000 → no service')]);
    expect(cluster.stack()?.because).toContain('shop.test has no service');
  });

  it("is complete only once the route's check has passed, and then stays so", async () => {
    const cluster = await afterPortChange();
    cluster.site.state = 'Failing';
    expect((await cluster.operate('rollback', 'demo', '--timeout', '40s')).code).toBe(1);
    expect(cluster.stack()).toMatchObject({ rollback: { isComplete: false }, because: expect.stringContaining('502') });
    expect(cluster.status().deployments?.[0]?.result).not.toBe('RolledBack');
    for (const state of ['Passing', 'Failing'] as const) {
      cluster.site.state = state;
      await cluster.reconcileFor(4_000);
      expect(cluster.stack()?.rollback?.isComplete).toBe(true);
    }
  });
});
