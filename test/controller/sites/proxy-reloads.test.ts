import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { caddyConfigOf, targetOf } from '../../../src/controller/sites/caddy-config.ts';
import { parseCertificate } from '../../../src/controller/sites/certificates.ts';
import { RESTART_TIMING } from '../../../src/controller/sites/proxy-service.ts';
import { downSinceOf, exitsAtStart, interruptedServicesOf } from '../../../src/controller/sites/swarm-facts.ts';
import { unreadyRouteOf } from '../../../src/model/sites/route.ts';
import { STACK_LABEL } from '../../../src/model/stack.ts';
import { aService, aSwarm as aSwarmView } from '../../support/planner/builders.ts';
import { aSwarm, DAY, HOUR, issue, MINUTE } from './fake-swarm.ts';

const SHOP = { stack: 'shop', host: 'shop.test', service: 'shop_web', port: 80 };
const WWW = { ...SHOP, host: 'www.test' };
const BLOG = { stack: 'blog', host: 'blog.test', service: 'blog_web', port: 80 };
const STEP = 20_000;
const DOWN = { isProxyUp: false, runsEverywhere: false };
const EXITS = { proxyFailure: 'it exits', exitsAtStart: true };

type Settings = Parameters<ReturnType<typeof aSwarm>['pass']>[0];

async function aServingSwarm(first: Settings = {}) {
  const swarm = aSwarm('shop.test');
  await swarm.run(6 * MINUTE, MINUTE, first);
  swarm.events.length = 0;
  function addService(name: string, network: string): void {
    if (swarm.networks.every(({ Id }) => Id !== network))
      swarm.networks.push({ Id: network, Labels: { [STACK_LABEL]: network } });
    const Labels = { [STACK_LABEL]: name.split('_')[0] };
    const TaskTemplate = { Networks: [{ Target: network }] };
    swarm.lists.services?.push({ ID: name, Spec: { Name: name, Labels, TaskTemplate } });
  }
  function removeService(name: string): void {
    swarm.lists.services = swarm.lists.services?.filter(({ Spec }) => Spec.Name !== name) ?? [];
  }
  return {
    ...swarm,
    addService,
    removeService,
    settle: (more: Settings = {}) => swarm.run(5 * STEP, STEP, more),
    targets: () => [...swarm.served().routes.values()].map(targetOf),
    attached: () => swarm.proxy().TaskTemplate.Networks.map(({ Target }) => Target),
  };
}

describe('the proxy keeps its tasks', () => {
  it.each<[string, Settings]>([
    ['www.test was added', { routes: [SHOP, WWW] }],
    ['shop.test now leads to shop_web:81', { routes: [{ ...SHOP, port: 81 }] }],
    ['the trusted proxies changed', { trustedProxies: ['10.0.0.0/8'] }],
  ])('if %s, and again when that is reverted', async (reason, change) => {
    const { settle, proxy, reloads, restarts } = await aServingSwarm();
    const before = structuredClone(proxy());
    expect([unreadyRouteOf(await settle(change)), reloads()]).toEqual([undefined, [`proxy reloads: ${reason}`]]);
    expect([unreadyRouteOf(await settle()), reloads().length, restarts(), proxy()]).toEqual([undefined, 2, [], before]);
  });

  it('in a renewal, which waits for no window, and leaves a younger certificate alone', async () => {
    const { run, reloads, restarts } = await aServingSwarm();
    await run(10 * DAY, DAY);
    await run(51 * DAY, DAY, { routes: [SHOP, WWW], isWindowOpen: false });
    expect([reloads().slice(1), restarts()]).toEqual([['proxy reloads: shop.test has a new certificate'], []]);
  });

  it('while its only host is replaced by one that waits for its DNS record', async () => {
    const { settle, restarts } = await aServingSwarm();
    await settle({ routes: [WWW], selfCheck: async () => ({ isDns: true, message: 'no record' }) });
    expect([await settle({ routes: [WWW] }), restarts()]).toMatchObject([[{ state: 'Configured' }], []]);
  });

  it('and an idle pass reads the swarm once, and writes nothing', async () => {
    const { pass, world } = await aServingSwarm();
    const before = { ...world };
    await pass();
    expect([world.serviceLists - before.serviceLists, world.writes]).toEqual([1, before.writes]);
  });
});

describe('the stored configuration', () => {
  it('is a template without a key', async () => {
    const { lists, loader } = await aServingSwarm();
    const id = loader()?.TaskTemplate.ContainerSpec.Configs[0]?.ConfigID;
    const { Data, Templating } = lists.configs?.find(({ ID }) => ID === id)?.Spec ?? { Name: '' };
    expect([Templating, atob(String(Data)).includes('PRIVATE')]).toEqual([{ Name: 'golang' }, false]);
  });

  it.each([{ host: '{env.A}.test' }, { path: '/{{secret `a`}}' }, { upstream: '{file./a}:80' }])(
    'is not written with %j, whatever its source',
    (fields) => {
      const route = { host: 'a.test', upstream: 'a:80', secret: { id: 'a', name: 'a' }, fingerprint: 'a', ...fields };
      const inputs = { acme: null, trustedProxies: [], shutdown: RESTART_TIMING.oneNode, reload: null };
      expect(() => caddyConfigOf({ ...inputs, routes: [route] })).toThrow('must not contain');
    },
  );
});

describe('a change of networks', () => {
  it('restarts the proxy once for an application that comes, after a node has accepted its route, and once when it goes', async () => {
    const { addService, pass, settle, restarts, booted, attached } = await aServingSwarm();
    addService('blog_web', 'blog');
    for (const _ of [1, 2]) await pass({ routes: [SHOP, BLOG] });
    expect(restarts()).toEqual([]);
    expect(unreadyRouteOf(await settle({ routes: [SHOP, BLOG] }))).toBeUndefined();
    expect([[...booted().routes.keys()], attached()]).toEqual([
      ['blog.test', 'shop.test'],
      ['blog', 'net'],
    ]);
    await settle();
    expect(restarts()).toEqual(['joins', 'leaves'].map((verb) => `proxy restarts: it ${verb} the network of blog`));
  });

  it('comes with the deployment, and not later with the DNS record', async () => {
    const { addService, settle, restarts } = await aServingSwarm();
    addService('blog_web', 'blog');
    await settle({ routes: [SHOP, BLOG], selfCheck: async () => ({ isDns: true, message: 'no record' }) });
    expect(restarts()).toHaveLength(1);
    expect([unreadyRouteOf(await settle({ routes: [SHOP, BLOG] })), restarts().length]).toEqual([undefined, 1]);
  });

  it('leaves a site on a target that the proxy can reach, in every step', async () => {
    const { addService, pass, world, call, targets, attached } = await aServingSwarm();
    addService('shop_app', 'front');
    const steps = new Set<string>();
    for (let count = 0; count < 6; count += 1) {
      await pass({ routes: [{ ...SHOP, service: 'shop_app' }] });
      world.now += STEP;
      // The fake starts its loaders when the services are listed.
      await call({ method: 'GET', path: '/services' });
      steps.add(`${targets()} from ${attached()}`);
    }
    expect([...steps]).toEqual(['shop_web:80 from front,net', 'shop_app:80 from front,net', 'shop_app:80 from front']);
  });

  const APP = { ...SHOP, service: 'shop_app' };
  const frozen = (route: typeof SHOP) => ({ routes: [{ ...route, isFrozen: true as const }] });

  it("is not undone each time that a route's new service crashes", async () => {
    const { addService, pass, settle, restarts, attached } = await aServingSwarm();
    addService('shop_app', 'front');
    await pass({ routes: [APP] });
    await settle(frozen(APP));
    expect([restarts().length, attached()]).toEqual([1, ['front', 'net']]);
    await settle({ routes: [APP] });
    expect([restarts().length, attached()]).toEqual([2, ['front']]);
  });

  it("does not happen if a route's old service is removed before the route has switched", async () => {
    const { addService, removeService, settle, restarts, targets } = await aServingSwarm();
    addService('shop_app', 'net');
    removeService('shop_web');
    await settle(frozen(APP));
    await settle({ routes: [APP] });
    expect([restarts(), targets()]).toEqual([[], ['shop_app:80']]);
  });

  it("does not happen if an application's only route is replaced by one whose service does not exist yet", async () => {
    const { addService, settle, restarts } = await aServingSwarm();
    const renamed = { ...APP, host: 'app.test' };
    await settle(frozen(renamed));
    addService('shop_app', 'net');
    expect([unreadyRouteOf(await settle({ routes: [renamed] })), restarts()]).toEqual([undefined, []]);
  });

  it('frees the network of a stack whose services were all removed, although its route remains', async () => {
    const { removeService, settle, attached } = await aServingSwarm();
    removeService('shop_web');
    await settle(frozen(SHOP));
    expect(attached()).toEqual([]);
  });
});

describe('a changed route', () => {
  const moved = { routes: [{ ...SHOP, port: 81 }, WWW] };
  async function withTwoHosts() {
    const swarm = await aServingSwarm({ routes: [SHOP, WWW] });
    return { ...swarm, worker: swarm.members[1] };
  }

  it('is pending until every node has loaded it, and then fails, while the others stay configured', async () => {
    const { worker, settle } = await withTwoHosts();
    worker.canStartLoader = false;
    expect(await settle(moved)).toMatchObject([{ state: 'Pending' }, { state: 'Configured' }]);
    expect(await settle(moved)).toMatchObject([
      { problem: 'RouteRefused', because: expect.stringContaining('on w1 has not loaded it') },
      { state: 'Configured', outdatedNodes: ['w1'] },
    ]);
    worker.canStartLoader = true;
    const routes = await settle(moved);
    expect([unreadyRouteOf(routes), routes[0]?.outdatedNodes]).toEqual([undefined, undefined]);
  });

  it.each([
    ['is paused', { availability: 'pause' }, ['w1']],
    ['runs no proxy', { runsProxy: false }, undefined],
  ])('does not wait for a node that %s', async (_, fields, outdatedNodes) => {
    const { worker, run } = await withTwoHosts();
    Object.assign(worker, fields);
    const routes = await run(STEP, STEP, moved);
    expect([unreadyRouteOf(routes), routes[0]?.outdatedNodes]).toEqual([undefined, outdatedNodes]);
  });
});

describe('a node without a loader', () => {
  it('changes no route, and is reported after two minutes, also by the next controller', async () => {
    const { members, settle, pass } = await aServingSwarm();
    for (const node of members) node.canStartLoader = false;
    const [early, late] = [await settle(), await settle()];
    const next = (await pass({ laggingSince: undefined })).routes;
    expect([early, late, next].map((routes) => [unreadyRouteOf(routes), routes[0]?.outdatedNodes])).toEqual([
      [undefined, undefined],
      [undefined, ['m1', 'w1']],
      [undefined, ['m1', 'w1']],
    ]);
  });

  it('gets one again, with the current routes, if the service was removed', async () => {
    const { lists, settle, targets, restarts } = await aServingSwarm();
    const moved = { routes: [{ ...SHOP, port: 81 }] };
    await settle(moved);
    lists.services = lists.services?.filter(({ Spec }) => Spec.Name !== 'skep-edge-config') ?? [];
    expect([unreadyRouteOf(await settle(moved)), targets(), restarts()]).toEqual([undefined, ['shop_web:81'], []]);
  });

  it("does not return a held stack to the routes of the proxy's last restart, or switch one that waits", async () => {
    const { lists, settle, targets } = await aServingSwarm({ routes: [SHOP, WWW] });
    const served = [
      { ...SHOP, port: 81 },
      { ...SHOP, path: '/api', port: 82 },
    ];
    await settle({ routes: [...served, WWW] });
    const held = { routes: [...served, { ...WWW, port: 83 }].map((route) => ({ ...route, isFrozen: true as const })) };
    await settle(held);
    lists.services = lists.services?.filter(({ Spec }) => Spec.Name !== 'skep-edge-config') ?? [];
    await settle(held);
    expect(targets().sort()).toEqual(['shop_web:80', 'shop_web:81', 'shop_web:82']);
  });
});

describe('a configuration that Caddy rejects', () => {
  async function afterRejection() {
    const swarm = await aServingSwarm();
    swarm.world.invalidHost = 'blog.test';
    swarm.addService('blog_web', 'blog');
    const routes = await swarm.settle({ routes: [SHOP, BLOG] });
    return { ...swarm, routes };
  }
  const reported = [
    { state: 'Configured' },
    { problem: 'RouteRefused', because: expect.stringContaining('no node has') },
  ];

  it('fails only its own route, and never becomes what the proxy boots with', async () => {
    const { routes, booted, targets } = await afterRejection();
    expect([routes, [...booted().routes.keys()], targets()]).toMatchObject([reported, ['shop.test'], ['shop_web:80']]);
  });

  it('does not become that when the proxy is killed', async () => {
    const { settle, events, restarts, booted } = await afterRejection();
    events.length = 0;
    await settle({ routes: [SHOP, BLOG], ...DOWN, proxyFailure: 'it was killed' });
    expect([restarts(), [...booted().routes.keys()]]).toEqual([[], ['shop.test']]);
  });

  it('does not become that when the networks change while the proxy starts, and the loader keeps its routes', async () => {
    const { pass, settle, world, addService, attached, booted, targets } = await aServingSwarm();
    const moved = { ...SHOP, port: 81 };
    await settle({ routes: [moved] });
    world.invalidHost = 'blog.test';
    await settle({ routes: [moved, BLOG] });
    addService('blog_web', 'blog');
    await pass({ routes: [moved, BLOG], ...DOWN });
    expect([attached(), [...booted().routes.keys()]]).toEqual([['blog', 'net'], ['shop.test']]);
    await settle({ routes: [moved, BLOG] });
    expect(targets()).toEqual(['shop_web:81']);
  });

  it('delays an image that could not start with the served one', async () => {
    const { settle, proxy, booted } = await afterRejection();
    const image = () => proxy().TaskTemplate.ContainerSpec.Image;
    const before = image();
    expect([await settle({ routes: [SHOP, BLOG], image: 'caddy:2.6' }), image()]).toMatchObject([reported, before]);
    await settle({ image: 'caddy:2.6' });
    expect([image(), booted().keepsWebSockets]).toEqual(['caddy:2.6', false]);
  });

  it('is tried again every few minutes, and stays reported in between', async () => {
    const { run, reloads, restarts, world, settle } = await afterRejection();
    for (let count = 0; count < 40; count += 1)
      expect(await run(STEP, STEP, { routes: [SHOP, BLOG] })).toMatchObject(reported);
    expect([reloads().length, restarts().length]).toEqual([3, 1]);
    world.invalidHost = 'none';
    await run(6 * MINUTE, STEP, { routes: [SHOP, BLOG] });
    expect(unreadyRouteOf(await settle({ routes: [SHOP, BLOG] }))).toBeUndefined();
  });

  it('does not delay its correction', async () => {
    const { run } = await afterRejection();
    const routes = await run(2 * STEP, STEP, { routes: [SHOP, { ...BLOG, host: 'news.test' }] });
    expect(unreadyRouteOf(routes)).toBeUndefined();
  });

  it('is not mistaken for the one before the served one, to which a rollback returns', async () => {
    const { settle, run, world, targets } = await aServingSwarm();
    const at = (port: number) => ({ ...SHOP, port });
    for (const port of [81, 82]) await settle({ routes: [at(port)] });
    world.invalidHost = 'www.test';
    await settle({ routes: [at(82), WWW] });
    const routes = await run(2 * STEP, STEP, { routes: [at(81)] });
    expect([unreadyRouteOf(routes), targets()]).toEqual([undefined, ['shop_web:81']]);
  });

  it.each([
    ['leaves its certificate to a new ACME account', {}, { state: 'Configured' }],
    ['names a file that is missing', { certificate: 'missing.pem' }, { problem: 'CertificateMissing' }],
  ])('no longer has the certificate of a route that now %s', async (_, correction, expected) => {
    const { run, world, deps, served } = aSwarm();
    const files = { 'shop.pem': await issue('shop.test', world.now), 'bad.pem': await issue('www.test', world.now) };
    const readFile = async (name: string) => (name in files ? ok(files[name as 'bad.pem']) : deps.readFile(name));
    const shop = { ...SHOP, certificate: 'shop.pem' };
    await run(6 * MINUTE, MINUTE, { routes: [shop], readFile, acme: undefined });
    const bad = { routes: [shop, { ...WWW, certificate: 'bad.pem' }], readFile, acme: undefined };
    const parsed = parseCertificate(files['bad.pem'], 'www.test', world.now);
    // The configuration has the fingerprint as a tag.
    world.invalidHost = parsed.ok ? parsed.value.fingerprint : '';
    expect(await run(5 * STEP, STEP, bad)).toMatchObject(reported);
    const routes = [
      { ...shop, port: 81 },
      { ...WWW, ...correction },
    ];
    expect(await run(8 * MINUTE, STEP, { routes, readFile })).toMatchObject([{ state: 'Configured' }, expected]);
    expect(served().routes.get('shop.test')?.upstream).toBe('shop_web:81');
  });

  it('for a new certificate reports the one that is still served', async () => {
    const swarm = await aServingSwarm();
    const pem = await issue('shop.test', swarm.world.now, 365);
    swarm.world.invalidHost = 'shop.test';
    const own = { routes: [{ ...SHOP, certificate: 'own.pem' }], readFile: async () => ok(pem) };
    expect(await swarm.settle(own)).toMatchObject([
      {
        state: 'Configured',
        problem: 'CertificateRenewalFailed',
        certificateExpiresAt: expect.stringMatching(/^2026-04/),
      },
    ]);
  });
});

describe('while the proxy may hold requests for a service, a reload', () => {
  const interruptedServices = ['shop_web'];

  it('for a new host waits, but for at most two minutes', async () => {
    const { settle, reloads } = await aServingSwarm();
    const routes = await settle({ routes: [SHOP, WWW], interruptedServices });
    expect([routes[1]?.because, reloads()]).toEqual([expect.stringContaining('waits for a service'), []]);
    expect(unreadyRouteOf(await settle({ routes: [SHOP, WWW], interruptedServices }))).toBeUndefined();
  });

  it('for a renewal waits for an update that has started during the order', async () => {
    const { world, pass, reloads, serviceNamed } = await aServingSwarm();
    const web = serviceNamed('shop_web') ?? {};
    world.now += 61 * DAY;
    async function order(host: string) {
      Object.assign(web, { UpdateStatus: { State: 'updating', StartedAt: new Date(world.now).toISOString() } });
      return ok(await issue(host, world.now));
    }
    await pass({ order });
    expect(reloads()).toEqual([]);
    Object.assign(web, { UpdateStatus: { State: 'completed' } });
    await pass();
    expect(reloads()).toHaveLength(1);
  });

  it.each([
    ['a changed target', [{ ...SHOP, port: 81 }, WWW]],
    ['a removal', [SHOP]],
  ])('for %s does not wait', async (_, routes) => {
    const { pass, reloads } = await aServingSwarm({ routes: [SHOP, WWW] });
    await pass({ routes, interruptedServices });
    expect(reloads()).toHaveLength(1);
  });

  it('does not wait while a served route needs a network that the proxy lacks', async () => {
    const { run, networks, serviceNamed, attached } = await aServingSwarm();
    networks.push({ Id: 'front' });
    Object.assign(serviceNamed('shop_web')?.Spec ?? {}, { TaskTemplate: { Networks: [{ Target: 'front' }] } });
    await run(STEP, STEP, { routes: [SHOP, WWW], interruptedServices });
    expect(attached()).toEqual(['front']);
  });

  it('does not wait for a service without replicas', async () => {
    const { pass, reloads, serviceNamed } = await aServingSwarm();
    Object.assign(serviceNamed('shop_web')?.Spec ?? {}, { Mode: { Replicated: { Replicas: 0 } } });
    await pass({ routes: [SHOP, WWW], interruptedServices });
    expect(reloads()).toHaveLength(1);
  });

  it('waits for a service without a task for 30 seconds, and for one whose deployment is about to update it', () => {
    const view = aSwarmView({ services: [aService('shop_web')], tasks: [] });
    const downSince = downSinceOf([SHOP], view, downSinceOf([SHOP], view, undefined, 0), 10_000);
    const frozen = [{ ...SHOP, isFrozen: true as const }];
    expect([
      interruptedServicesOf([SHOP], [], downSince, 29_000),
      interruptedServicesOf([SHOP], ['shop'], downSince, 30_000),
      interruptedServicesOf(frozen, ['shop'], new Map(), 0),
      interruptedServicesOf(frozen, [], new Map(), 0),
    ]).toEqual([['shop_web'], [], ['shop_web'], []]);
  });
});

describe('the loader', () => {
  it('checks every 5 seconds while a node has no start interval, without a reload', async () => {
    const { loader, members, settle, reloads } = await aServingSwarm();
    const timing = () => loader()?.TaskTemplate.ContainerSpec.Healthcheck;
    expect(timing()).toMatchObject({ Interval: 30e9, StartInterval: 0.5e9 });
    members[1].engineVersion = '20.10.24+dfsg1';
    await settle();
    expect([timing()?.Interval, timing()?.StartInterval, reloads()]).toEqual([5e9, undefined, []]);
  });

  it('drops the setting that Caddy 2.6 rejects before the proxy restarts with that image, and then follows it', async () => {
    const { settle, events, served, booted, loader, proxy } = await aServingSwarm();
    expect(served().keepsWebSockets).toBe(true);
    await settle({ image: 'caddy:2.6' });
    expect([events.map((event) => event.split(':')[0]), booted().keepsWebSockets]).toEqual([
      ['proxy reloads', 'proxy restarts'],
      false,
    ]);
    expect([proxy(), loader()].map((spec) => spec?.TaskTemplate.ContainerSpec.Image)).toEqual([
      'caddy:2.6',
      'caddy:2.6',
    ]);
  });

  it.each([0, 1])('is removed with the last route, also if a leader stops after %s writes', async (writes) => {
    const { world, pass, settle, lists, loader, proxy } = await aServingSwarm();
    world.diesAtWrite = world.writes + writes;
    await pass({ routes: [] }).catch(() => {});
    expect([loader() !== undefined, proxy() !== undefined]).toEqual([writes === 0, true]);
    world.diesAtWrite = -1;
    await settle({ routes: [] });
    expect(lists.services?.map(({ ID }) => ID)).toEqual(['web']);
  });

  it('goes with a proxy that a person removes after Docker has got userns-remap', async () => {
    const { world, lists, settle, loader, proxy, targets } = await aServingSwarm();
    world.securityOptions.push('name=userns');
    lists.services = lists.services?.filter(({ Spec }) => Spec.Name !== 'skep-edge') ?? [];
    expect([unreadyRouteOf(await settle()), loader(), targets()]).toEqual([undefined, undefined, ['shop_web:80']]);
    expect(proxy().TaskTemplate.ContainerSpec.Mounts).toHaveLength(1);
  });

  it('is not added while another service mounts its volume', async () => {
    const { run, lists, loader } = aSwarm('shop.test');
    const TaskTemplate = { ContainerSpec: { Mounts: [{ Source: 'skep-edge' }] } };
    lists.services?.push({ ID: 'other', Spec: { Name: 'other', TaskTemplate } });
    expect([unreadyRouteOf(await run(5 * MINUTE, MINUTE)), loader()]).toEqual([undefined, undefined]);
  });
});

describe('a proxy that runs nowhere', () => {
  it('restarts once with a corrected configuration, which no loader could deliver', async () => {
    const { settle, restarts, booted } = await aServingSwarm({ routes: [SHOP, WWW] });
    for (const _ of [1, 2, 3]) await settle({ ...DOWN, ...EXITS });
    expect([restarts().length, [...booted().routes.keys()]]).toEqual([1, ['shop.test']]);
  });

  it('restarts with a revert, although Docker has already rolled the loader back to it', async () => {
    const { settle, restarts, booted } = await aServingSwarm();
    await settle({ routes: [{ ...SHOP, port: 81 }], ...DOWN, ...EXITS });
    for (const _ of [1, 2, 3]) await settle({ ...DOWN, ...EXITS });
    expect([restarts().length, [...booted().routes.values()].map(targetOf)]).toEqual([2, ['shop_web:80']]);
  });

  it.each([
    [1, true],
    [137, false],
    [null, false],
  ])('is suspected of an invalid configuration after the exit code %s: %s', (exitCode, expected) => {
    const task = { node: 'm1', state: 'failed', image: 'caddy', error: null, memoryLimitBytes: null, constraints: [] };
    const services = [aService('skep-edge', { failure: { ...task, exitCode } })];
    expect(exitsAtStart(aSwarmView({ services }))).toBe(expected);
  });

  it('gets a change from the loader if it is only starting', async () => {
    const { settle, restarts } = await aServingSwarm({ routes: [SHOP, WWW] });
    await settle({ isProxyUp: false });
    expect([unreadyRouteOf(await settle()), restarts()]).toEqual([undefined, []]);
  });
});

describe('a proxy of skep 0.12', () => {
  const old = { mayAddLoader: false };

  it('stays as it is until the restart that 0.12 would make, which is its last', async () => {
    const { run, world, loader, restarts, reloads } = await aServingSwarm(old);
    const { writes } = world;
    await run(HOUR, MINUTE);
    expect(world.writes).toBe(writes);
    await run(65 * DAY, DAY, { isWindowOpen: false });
    expect([restarts(), loader()]).toEqual([[], undefined]);
    await run(65 * DAY, DAY);
    expect([restarts(), reloads()]).toEqual(
      ['restarts', 'reloads'].map((verb) => [`proxy ${verb}: shop.test has a new certificate`]),
    );
  });

  it('restarts with the correction if the first converted node rejects its configuration', async () => {
    const { pass, settle, members, serviceNamed, booted } = await aServingSwarm(old);
    for (const node of members) node.hasOldProxy = true;
    await pass({ routes: [SHOP, WWW] });
    members[0].runsProxy = false;
    Object.assign(serviceNamed('skep-edge') ?? {}, { UpdateStatus: { State: 'paused' } });
    expect(booted().routes.size).toBe(2);
    await settle({ runsEverywhere: false, ...EXITS });
    expect([...booted().routes.keys()]).toEqual(['shop.test']);
  });

  it('gives the last node of a slow conversion the full time to start its loader', async () => {
    const { pass, run, settle, world, members, serviceNamed } = await aServingSwarm(old);
    const change = { routes: [SHOP, WWW] };
    const StartedAt = new Date(world.now).toISOString();
    const setUpdate = (State: string) =>
      Object.assign(serviceNamed('skep-edge') ?? {}, { UpdateStatus: { State, StartedAt } });
    Object.assign(members[1], { hasOldProxy: true, canStartLoader: false });
    await pass(change);
    setUpdate('updating');
    expect((await run(8 * STEP, STEP, change))[0]?.outdatedNodes).toBeUndefined();
    members[1].hasOldProxy = false;
    setUpdate('completed');
    expect(unreadyRouteOf((await pass(change)).routes)?.hasFailed).toBe(false);
    await settle(change);
    expect(unreadyRouteOf(await settle(change))?.hasFailed).toBe(true);
  });

  it('gets no loader during the probation of the upgrade', async () => {
    const { settle, loader, restarts, proxy } = await aServingSwarm(old);
    await settle({ ...old, routes: [SHOP, WWW] });
    expect([restarts().length, loader(), proxy().TaskTemplate.ContainerSpec.Mounts.length]).toEqual([1, undefined, 1]);
  });

  it.each([
    ['name=userns', 'userns-remap', 'manager'],
    ['name=selinux', 'SELinux', 'worker'],
  ])('keeps restarting for its renewals if Docker reports %s (%s) on a %s', async (option, feature, role) => {
    const { run, world, deps, loader, restarts, proxy } = await aServingSwarm(old);
    const worker = aSwarm();
    (role === 'manager' ? world : worker.world).securityOptions.push(option);
    const routes = await run(65 * DAY, DAY, { nodes: [deps.store, worker.deps.store] });
    expect([unreadyRouteOf(routes), loader(), proxy().TaskTemplate.ContainerSpec.Mounts.length, restarts()]).toEqual([
      undefined,
      undefined,
      1,
      [`proxy restarts: shop.test has a new certificate; it cannot reload, because Docker uses ${feature} on a node`],
    ]);
  });

  it('loses the loader that a downgrade has left, without a restart', async () => {
    const { lists, settle, loader, restarts } = await aServingSwarm(old);
    const leftover = (await aServingSwarm()).serviceNamed('skep-edge-config');
    if (leftover) lists.services?.push({ ...leftover, ID: 'leftover' });
    expect([loader() !== undefined, unreadyRouteOf(await settle()), loader(), restarts()]).toEqual([
      true,
      undefined,
      undefined,
      [],
    ]);
  });

  it.each([0, 1, 2, 3, 4])('is converted in one restart if a leader stops after %s writes', async (writes) => {
    const { world, pass, settle, restarts, served, loader } = await aServingSwarm(old);
    world.diesAtWrite = world.writes + writes;
    await pass({ routes: [SHOP, WWW] }).catch(() => {});
    world.diesAtWrite = -1;
    expect(unreadyRouteOf(await settle({ routes: [SHOP, WWW] }))).toBeUndefined();
    expect([restarts().length, served().routes.size, loader()?.Name]).toEqual([1, 2, 'skep-edge-config']);
  });
});
