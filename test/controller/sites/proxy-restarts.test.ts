import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { fail } from '../../../src/base/result.ts';
import { unreadyRouteOf } from '../../../src/model/sites/route.ts';
import { aSwarm, DAY, HOUR, MINUTE } from './fake-swarm.ts';

type Swarm = ReturnType<typeof aSwarm>;

const networksOf = ({ proxy }: Swarm) => proxy().TaskTemplate.Networks.map(({ Target }) => Target);

async function aServingSwarm(settings = {}) {
  const swarm = aSwarm('shop.test');
  await swarm.run(5 * MINUTE, MINUTE, settings);
  swarm.events.length = 0;
  return swarm;
}

describe('the proxy of skep 0.8', () => {
  function anOldSwarm() {
    const swarm = aSwarm('shop.test');
    const stored = readFileSync(new URL('../../fixtures/v0.8/proxy/swarm.json', import.meta.url), 'utf8');
    Object.assign(swarm.lists, JSON.parse(stored));
    Object.assign(swarm.world, { now: swarm.world.now + DAY, writes: 100 });
    return swarm;
  }

  it.each(['oneNode', 'severalNodes', 'awsBalancer'] as const)('stays until its renewal, with %s', async (topology) => {
    const { run, world, restarts, proxy } = anOldSwarm();
    expect(await run(HOUR, MINUTE, { topology })).toMatchObject([{ state: 'Configured' }]);
    expect(world.writes).toBe(100);
    await run(61 * DAY, DAY, { topology });
    expect(restarts()).toEqual(['proxy restarts: shop.test has a new certificate']);
    expect(proxy().Labels['skep.image']).toBe('caddy:2.10');
  });

  it.each([
    [{ image: 'caddy:2.11' }, 'its image changed to caddy:2.11'],
    [{ trustedProxies: ['10.0.0.0/8'] }, 'the trusted proxies changed'],
  ])('restarts once for %j', async (settings, reason) => {
    const { run, restarts } = anOldSwarm();
    await run(HOUR, MINUTE, settings);
    expect(restarts()).toEqual([`proxy restarts: ${reason}`]);
  });

  it('restarts once if an internal network has closed its ports', async () => {
    const swarm = anOldSwarm();
    swarm.networks[0] = { Id: 'net', Internal: true };
    await swarm.run(HOUR, MINUTE);
    expect([swarm.restarts().length, networksOf(swarm)]).toEqual([1, ['net', 'own']]);
  });

  it('restarts once if a CDN redirects the challenge of a renewal to port 443', async () => {
    const { run, restarts } = anOldSwarm();
    await run(62 * DAY, DAY, { selfCheck: async () => ({ isDns: true, isRedirected: true, message: 'status 404' }) });
    expect(restarts()).toEqual(['proxy restarts: it must answer challenges on port 443']);
  });

  it('does so too if an order fails, and no check can tell why', async () => {
    const { run, restarts, deps } = anOldSwarm();
    const acme = deps.acme && { ...deps.acme, selfCheck: false };
    await run(62 * DAY, DAY, { acme, order: async () => fail({ message: 'status 404' }) });
    expect(restarts()).toEqual(['proxy restarts: it must answer challenges on port 443']);
  });

  it('can be restored by a 0.8 leader, which reads the upstreams of the current configuration', async () => {
    const { run, lists, proxy } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE, { trustedProxies: ['10.0.0.0/8'] });
    const config = lists.configs?.find(({ ID }) => ID === proxy().TaskTemplate.ContainerSpec.Configs[0]?.ConfigID);
    const routes: { match?: { host: string[] }[]; handle?: { upstreams?: { dial: string }[] }[] }[] = JSON.parse(
      atob(String(config?.Spec.Data)),
    ).apps.http.servers.https.routes;
    // As `upstreamsIn` of 0.8.0 does.
    const read = routes.map(({ match, handle }) => [match?.[0]?.host[0], handle?.[0]?.upstreams?.[0]?.dial]);
    expect(read).toContainEqual(['shop.test', 'shop_web:80']);
  });
});

describe('on several nodes, the proxy', () => {
  it('gets its first route on all nodes at once, and then any restart takes one node at a time', async () => {
    const { pass, run, proxy, restarts } = aSwarm('shop.test');
    await pass();
    await pass();
    const first = structuredClone(proxy());
    expect(first.UpdateConfig.Parallelism).toBe(0);
    await run(5 * MINUTE, MINUTE);
    const rolling = { ...first.UpdateConfig, Parallelism: 1 };
    expect(proxy()).toEqual({ ...first, UpdateConfig: rolling, RollbackConfig: rolling });
    expect(restarts()).toHaveLength(1);
  });
});

describe("the proxy's networks", () => {
  it("get a new stack's network in the same restart as its route", async () => {
    const swarm = await aServingSwarm();
    const routes = [...swarm.deps.routes, { stack: 'blog', host: 'blog.test', service: 'blog_web', port: 80 }];
    await swarm.run(5 * MINUTE, MINUTE, { routes });
    swarm.networks.push({ Id: 'blog', Labels: { 'com.docker.stack.namespace': 'blog' } });
    swarm.lists.services?.push({
      ID: 'blog',
      Spec: { Name: 'blog_web', TaskTemplate: { Networks: [{ Target: 'blog' }] } },
    });
    expect(await swarm.run(5 * MINUTE, MINUTE, { routes })).toMatchObject(Array(2).fill({ state: 'Configured' }));
    expect([swarm.restarts(), networksOf(swarm).sort()]).toEqual([
      ['proxy restarts: it joins the network of blog'],
      ['blog', 'net'],
    ]);
    expect(swarm.world.orders).toHaveLength(2);
  });

  it('include one of its own only while all others are internal', async () => {
    const swarm = aSwarm('shop.test');
    const Options = { 'com.docker.network.driver.mtu': '1300', 'com.docker.network.driver.overlay.vxlanid_list': '1' };
    swarm.networks[0] = { Id: 'net', Internal: true, Options };
    await swarm.run(5 * MINUTE, MINUTE);
    expect(networksOf(swarm)).toEqual(['net', 'own']);
    expect(swarm.networks[1]?.Options).toEqual({ 'com.docker.network.driver.mtu': '1300' });
    await swarm.run(2 * MINUTE, MINUTE, { routes: [] });
    expect(swarm.networks).toHaveLength(1);
  });

  it("prefer a service's network that is not internal, and follow the service", async () => {
    const swarm = aSwarm('shop.test');
    const attach = (...ids: string[]) =>
      Object.assign(swarm.lists.services?.[0]?.Spec ?? {}, {
        TaskTemplate: { Networks: ids.map((Target) => ({ Target })) },
      });
    swarm.networks.push({ Id: 'backend', Internal: true }, { Id: 'frontend' });
    attach('backend', 'frontend');
    await swarm.run(5 * MINUTE, MINUTE);
    expect(networksOf(swarm)).toEqual(['frontend']);
    attach('net');
    await swarm.run(5 * MINUTE, MINUTE);
    expect(networksOf(swarm)).toEqual(['net']);
  });
});

describe('a renewal', () => {
  it('has an event for each step', async () => {
    const { run, events } = await aServingSwarm();
    await run(61 * DAY, DAY);
    expect(events.map((event) => event.split(':')[0])).toEqual([
      'certificate ordered',
      'certificate renewed',
      'proxy reloads',
    ]);
  });

  it('restarts a proxy without a loader when the maintenance window opens', async () => {
    const { run, restarts, world } = await aServingSwarm({ mayAddLoader: false });
    const [route] = await run(65 * DAY, DAY, { isWindowOpen: false });
    expect([world.orders.length, restarts(), route?.certificateExpiresAt]).toEqual([
      2,
      [],
      expect.stringMatching(/^2026-04-01/),
    ]);
    expect(unreadyRouteOf(route && [route])).toBeUndefined();
    await run(2 * MINUTE, MINUTE);
    expect(restarts()).toHaveLength(1);
  });

  it('waits for the window only until a sixth of the lifetime remains', async () => {
    const { run, restarts } = await aServingSwarm({ mayAddLoader: false });
    await run(74 * DAY, DAY, { isWindowOpen: false });
    expect(restarts()).toHaveLength(0);
    await run(DAY, HOUR, { isWindowOpen: false });
    expect(restarts()).toHaveLength(1);
  });

  it.each(['192.0.2.1 is dead', 'status 403'])(
    'names the obstacle "%s", and waits for it only until a sixth of the lifetime remains',
    async (message) => {
      const { run, world, reloads } = await aServingSwarm();
      const selfCheck = async () => ({ isDns: true, message });
      const named = { problem: 'CertificateRenewalFailed', because: expect.stringContaining(message) };
      expect([await run(74 * DAY, DAY, { selfCheck }), world.orders.length]).toMatchObject([[named], 1]);
      const order = async () => fail({ message: 'timeout' });
      expect([await run(DAY, DAY, { selfCheck, order }), world.orders.length]).toMatchObject([[named], 2]);
      await run(HOUR, MINUTE, { selfCheck });
      expect([world.orders.length, reloads()]).toEqual([3, ['proxy reloads: shop.test has a new certificate']]);
    },
  );
});

describe('on one node, the proxy', () => {
  const oneNode = { topology: 'oneNode' } as const;
  const imageOf = ({ proxy }: Swarm) => proxy().TaskTemplate.ContainerSpec.Image;

  it('restarts with an image that is already pulled, and keeps it while the registry is down', async () => {
    const swarm = aSwarm('shop.test');
    Object.assign(swarm.image, { digest: 'sha256:1', running: 'sha256:1' });
    await swarm.run(5 * MINUTE, MINUTE, oneNode);
    expect([imageOf(swarm), swarm.restarts().length]).toEqual(['caddy:2.11.9@sha256:1', 1]);
    swarm.image.digest = undefined;
    swarm.networks[0] = { Id: 'net', Internal: true };
    await swarm.run(5 * MINUTE, MINUTE, oneNode);
    expect([imageOf(swarm), swarm.restarts().length]).toEqual(['caddy:2.11.9@sha256:1', 2]);
  });

  it.each([
    ['that Docker pulled', 'sha256:1', 'caddy:2.11.9@sha256:1'],
    ['that was loaded', undefined, 'sha256:id'],
  ])('names an image %s so that Docker asks no registry, and only until the cluster grows', async (_, pulled, name) => {
    const swarm = aSwarm('shop.test');
    swarm.image.pulled = pulled;
    await swarm.run(5 * MINUTE, MINUTE, oneNode);
    const images = () => [imageOf(swarm), swarm.loader()?.TaskTemplate.ContainerSpec.Image];
    expect([images(), swarm.restarts().length]).toEqual([[name, name], 1]);
    await swarm.run(5 * MINUTE, MINUTE);
    expect(images()).toEqual(['caddy:2.11.9', 'caddy:2.11.9']);
  });

  it('gets its drain back when the cluster grows', async () => {
    const swarm = aSwarm('shop.test');
    await swarm.run(5 * MINUTE, MINUTE, oneNode);
    await swarm.run(5 * MINUTE, MINUTE);
    expect(swarm.restarts().slice(1)).toEqual(['proxy restarts: the cluster now has several nodes']);
  });
});

describe('a proxy that runs nowhere', () => {
  const broken = { isProxyUp: false, runsEverywhere: false, proxyFailure: 'port 80 is in use' };

  it('fails the wait with its cause, and costs no order', async () => {
    const { run, world } = aSwarm('shop.test');
    const routes = await run(10 * MINUTE, MINUTE, broken);
    expect(unreadyRouteOf(routes)).toEqual({ hasFailed: true, message: expect.stringContaining('port 80 is in use') });
    expect(world.orders).toEqual([]);
  });

  it('does not fail the change that may repair it', async () => {
    const { run, pass } = aSwarm('shop.test');
    await run(MINUTE, MINUTE, broken);
    expect(unreadyRouteOf((await pass({ ...broken, image: 'caddy:2' })).routes)?.hasFailed).toBe(false);
  });
});
