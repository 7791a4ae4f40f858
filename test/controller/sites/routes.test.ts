import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { generateKey, parseCertificate } from '../../../src/controller/sites/certificates.ts';
import { nextOrderTime } from '../../../src/controller/sites/order-schedule.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { unreadyRouteOf } from '../../../src/model/sites/route.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';
import { aSwarm, DAY, HOUR, issue, MINUTE } from './fake-swarm.ts';

describe('a route', () => {
  it('gets one certificate, and then nothing is written until its renewal', async () => {
    const { run, world, lists } = aSwarm('shop.test');
    expect(await run(5 * MINUTE, MINUTE)).toMatchObject([{ state: 'Configured' }]);
    await run(15 * DAY, DAY);
    const { writes } = world;
    await run(44 * DAY, DAY);
    expect([world.orders.length, world.writes]).toEqual([1, writes]);
    await run(130 * DAY, DAY);
    // The loader's previous version and the proxy's boot need a certificate each. The fourth secret is the placeholder.
    expect([world.orders.length, lists.secrets?.length]).toEqual([4, 4]);
  });

  it('is not ready for skep wait until the proxy has its new port', async () => {
    const { run, pass, deps } = aSwarm('shop.test');
    expect(unreadyRouteOf(await run(5 * MINUTE, MINUTE))).toBeUndefined();
    const edited = { routes: deps.routes.map((route) => ({ ...route, port: 81 })) };
    const { routes } = await pass(edited);
    expect([routes[0]?.state, unreadyRouteOf(routes)?.hasFailed]).toEqual(['Pending', false]);
    expect(unreadyRouteOf(await run(5 * MINUTE, MINUTE, edited))).toBeUndefined();
  });

  it.each([0, 1, 2, 3, 4, 5, 6, 7])('is set up by the next leader if one stops after %s writes', async (writes) => {
    const { run, world, pass } = aSwarm('shop.test');
    world.diesAtWrite = writes;
    for (let count = 0; count < 4; count += 1) await pass().catch(() => {});
    expect(world.writes).toBe(writes);
    world.diesAtWrite = -1;
    expect(await run(5 * MINUTE, MINUTE)).toMatchObject([{ state: 'Configured' }]);
    expect(world.orders.length).toBeLessThanOrEqual(2);
  });

  it('is ordered once by two controllers at the same time', async () => {
    const { pass, world } = aSwarm('shop.test');
    await pass();
    await Promise.all([pass(), pass()]);
    expect(world.orders).toHaveLength(1);
  });

  it('is not ordered while its DNS record is missing, and does not affect another', async () => {
    const { run, world } = aSwarm('bad.test', 'shop.test');
    const selfCheck = async (host: string) => (host === 'bad.test' ? { isDns: true, message: 'no record' } : null);
    expect(await run(5 * MINUTE, MINUTE, { selfCheck })).toMatchObject([
      { problem: 'DnsRecordMissing' },
      { state: 'Configured' },
    ]);
    expect(world.orders.map(({ host }) => host)).toEqual(['shop.test']);
  });

  it('keeps its certificate while the renewal fails, which becomes an error 14 days before the end', async () => {
    const { run } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE);
    const order = async () => fail({ message: 'refused' });
    expect(await run(61 * DAY, DAY, { order })).toMatchObject([
      {
        state: 'Configured',
        problem: 'CertificateRenewalFailed',
        nextSteps: [{ command: expect.stringMatching(/^skep retry \S+ --stack /) }],
      },
    ]);
    expect(await run(16 * DAY, DAY, { order })).toMatchObject([
      { state: 'Configured', problem: 'SiteCertificateExpires' },
    ]);
  });

  it("waits for the authority's Retry-After, even after skep retry", async () => {
    const { run, world } = aSwarm('shop.test');
    const order = async () => fail({ message: 'rate limited', retryAfter: '7200' });
    await run(119 * MINUTE, MINUTE, { order, intents: [{ kind: 'retry', at: world.now + 10 * MINUTE }] });
    expect(world.orders).toHaveLength(1);
    await run(3 * MINUTE, MINUTE, { order });
    expect(world.orders).toHaveLength(2);
  });

  it('is ordered again after a retry of its stack, but not of another', async () => {
    const { run, world } = aSwarm('shop.test');
    await run(20 * MINUTE, MINUTE, { order: async () => fail({ message: 'refused' }) });
    const retry = (subject: string) =>
      run(3 * MINUTE, MINUTE, { intents: [{ kind: 'retry', at: world.now, subject }] });
    expect(await retry('stack/blog')).toMatchObject([{ problem: 'CertificateMissing' }]);
    expect(await retry('stack/shop')).toMatchObject([{ state: 'Configured' }]);
  });

  it('with its own certificate contacts no authority, and keeps it if the file becomes invalid', async () => {
    const { run, world, deps, lists } = aSwarm('shop.test');
    const own = { acme: undefined, routes: deps.routes.map((route) => ({ ...route, certificate: 'shop.pem' })) };
    const pem = await issue('shop.test', world.now);
    expect(await run(3 * MINUTE, MINUTE, { ...own, readFile: async () => ok(pem) })).toMatchObject([
      { state: 'Configured' },
    ]);
    expect(await run(3 * MINUTE, MINUTE, { ...own, readFile: async () => ok('junk') })).toMatchObject([
      { state: 'Configured', problem: 'CertificateRenewalFailed' },
    ]);
    expect([world.orders, lists.secrets?.length]).toEqual([[], 1]);
  });

  it('stays with its service until the one that replaces it exists', async () => {
    const { run, lists, deps } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE);
    const proxy = () => JSON.stringify(lists.services?.filter(({ Spec }) => Spec.Name.startsWith('skep-edge')));
    const before = proxy();
    const routes = deps.routes.map((route) => ({ ...route, service: 'shop_app' }));
    expect([await run(2 * MINUTE, MINUTE, { routes }), proxy()]).toMatchObject([[{ state: 'Pending' }], before]);
    lists.services?.push({ ID: 'app', Spec: { Name: 'shop_app', TaskTemplate: { Networks: [{ Target: 'net' }] } } });
    expect(await run(2 * MINUTE, MINUTE, { routes })).toMatchObject([{ state: 'Configured' }]);
    expect(proxy()).not.toBe(before);
  });

  it('keeps its port while the files of its stack are invalid', async () => {
    const { run, lists, deps } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE);
    const proxy = () => JSON.stringify(lists.services?.filter(({ Spec }) => Spec.Name.startsWith('skep-edge')));
    const before = proxy();
    const routes = deps.routes.map((route) => ({ ...route, port: 81 }));
    await run(2 * MINUTE, MINUTE, { routes: routes.map((route) => ({ ...route, isFrozen: true })) });
    expect(proxy()).toBe(before);
    await run(2 * MINUTE, MINUTE, { routes });
    expect(proxy()).not.toBe(before);
  });

  it('fails while an update of the proxy is paused, which continues once the proxy runs everywhere', async () => {
    const { run, pass, lists, world } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE);
    const proxy = lists.services?.find(({ Spec }) => Spec.Name === 'skep-edge');
    Object.assign(proxy ?? {}, { UpdateStatus: { State: 'paused' }, UpdatedAt: new Date(world.now).toISOString() });
    const { writes } = world;
    expect(await run(10 * MINUTE, MINUTE, { runsEverywhere: false })).toMatchObject([{ problem: 'RouteRefused' }]);
    expect(world.writes).toBe(writes);
    await pass();
    expect(world.writes).toBe(writes + 1);
  });

  it('waits while a declared stack still has port 80', async () => {
    const { pass, world, lists } = aSwarm('shop.test');
    const Labels = { 'com.docker.stack.namespace': 'shop' };
    lists.services?.push({
      ID: 'old',
      Spec: { Name: 'shop_old', Labels, EndpointSpec: { Ports: [{ PublishedPort: 80 }] } },
    });
    expect([(await pass()).routes[0]?.state, world.writes]).toEqual(['Pending', 0]);
  });

  it('changes nothing while another service publishes port 80', async () => {
    const { pass, world, lists } = aSwarm('shop.test');
    lists.services?.push({ ID: 'own', Spec: { Name: 'traefik', EndpointSpec: { Ports: [{ PublishedPort: 80 }] } } });
    expect([(await pass()).routes[0]?.problem, world.writes]).toEqual(['RouteRefused', 0]);
  });
});

describe('the order schedule', () => {
  function ordersWithin(ms: number, isRetried: boolean) {
    const orders: { at: number }[] = [];
    for (let now = DAY; now < DAY + ms; now += MINUTE)
      if (now >= nextOrderTime(orders, now, isRetried ? now : 0)) orders.push({ at: now });
    return orders;
  }

  it('stays within five certificates, and one more every 34 hours', () => {
    const orders = ordersWithin(60 * DAY, false);
    let [tokens, last] = [5, DAY];
    for (const { at } of orders) {
      [tokens, last] = [Math.min(5, tokens + (at - last) / (34 * HOUR)) - 1, at];
      expect(tokens).toBeGreaterThanOrEqual(0);
    }
    expect(orders.length).toBeGreaterThan(30);
  });

  it('allows four orders an hour to an operator who keeps retrying', () => {
    expect(ordersWithin(3 * HOUR, true)).toHaveLength(12);
  });
});

describe('a certificate file', () => {
  const withoutKey = (pem: string): string => pem.replace(/-----BEGIN PRIVATE[\s\S]*/, '');
  it.each<[string, (pem: string) => string, string, number]>([
    ['no unencrypted private key', withoutKey, 'shop.test', 0],
    ['does not belong', (pem) => withoutKey(pem) + generateKey(), 'shop.test', 0],
    ['not for other.test', String, 'other.test', 0],
    ['expired', String, 'shop.test', 91 * DAY],
    [
      'no valid certificate chain',
      (pem) => `${pem}-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----`,
      'shop.test',
      0,
    ],
  ])('is refused with "%s"', async (message, change, host, now) => {
    expect(parseCertificate(change(await issue('shop.test', 0)), host, now)).toEqual(
      fail(expect.stringContaining(message)),
    );
  });
});

describe('a spec with routes', () => {
  const route = { host: 'shop.test', service: 'web', port: 80 };
  const https = { acme: { email: 'ops@shop.test' } };
  it.each([
    ['needs a certificate', { provider: 'simulated' }, [route]],
    ['requires directory', { provider: 'local', https }, [route]],
    ['duplicate', { provider: 'simulated', https }, [route, route]],
    ['domain name', { provider: 'simulated', https }, [{ ...route, host: '*.shop.test' }]],
  ])('is refused with "%s"', (message, fields, routes) => {
    const spec = { ...fields, managers: { count: 1 }, stacks: [{ name: 'shop', compose: ['shop.yaml'], routes }] };
    const text = JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'prod' }, spec });
    expect(JSON.stringify(parseFile('prod.yaml', text))).toContain(message);
  });

  it('deploys no stack that publishes a port of the proxy, or lacks the routed service', async () => {
    const cluster = await aReleaseCluster({ routes: [{ ...route, certificate: 'shop.pem' }] });
    Object.assign(cluster.sim.ports, { routes: { observe: expect.unreachable, sync: expect.unreachable } });
    await cluster.deploy({ web: { image: 'web:1', ports: [{ target: 8080, published: 80 }] } }, 120_000);
    expect(cluster.stack()?.because).toContain("correct the route's port");
    await cluster.deploy({ web: { image: 'web:1', ports: [{ target: 443, published: 443 }] } });
    expect(cluster.stack()?.because).toContain('unpublish it, or remove the routes');
    await cluster.deploy({ web: { image: 'web:1' }, lb: { image: 'lb:1', ports: [{ target: 80, published: 443 }] } });
    expect(cluster.stack()?.because).toContain('shop_lb publishes port 443/tcp');
    await cluster.deploy({ app: { image: 'web:1' } });
    expect([cluster.stack()?.because, await cluster.images()]).toEqual([expect.stringContaining('shop_web'), []]);
    await cluster.deploy({ web: { image: 'web:1' } });
    expect(cluster.stack()?.state).toBe('Healthy');
  });
});
