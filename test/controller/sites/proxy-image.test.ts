import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { routeDifferences } from '../../../src/controller/plan/stacks/diff/route-differences.ts';
import type { NodeImageStore } from '../../../src/controller/sites/next-image.ts';
import { proxyNotices } from '../../../src/controller/status/proxy-notices.ts';
import { DEFAULT_PROXY_IMAGE } from '../../../src/model/cluster-spec/routes-schema.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { expand } from '../../../src/model/desired.ts';
import { aProject, specOf as specText } from '../../cli/support/compose-project.ts';
import { aDesired, anObserved, aService, aSpec, aSwarm as aSwarmView } from '../../support/planner/builders.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aSwarm, DAY, MINUTE } from './fake-swarm.ts';

it('the default image is the release of Caddy that the real tests run', () => {
  const script = readFileSync(new URL('../../env/https-tools.sh', import.meta.url), 'utf8');
  expect(`caddy:${/^version=(.*)$/m.exec(script)?.[1]}`).toBe(DEFAULT_PROXY_IMAGE);
});

describe.each(['oneNode', 'severalNodes'] as const)('with %s, a proxy that skep 0.9 created', (topology) => {
  /** Its service names only the tag. That has moved since, in the registry and on the manager. */
  async function aProxy() {
    const swarm = aSwarm('shop.test');
    await swarm.run(5 * MINUTE, MINUTE, { topology, image: 'caddy:2.11', mayAddLoader: false });
    swarm.proxy().TaskTemplate.ContainerSpec.Image = 'caddy:2.11';
    Object.assign(swarm.image, { running: 'sha256:old', pulled: 'sha256:newer', digest: 'sha256:new' });
    swarm.events.length = 0;
    const run = (ms: number, more = {}) => swarm.run(ms, Math.min(ms / 5, DAY), { topology, ...more });
    const routes = swarm.deps.routes.flatMap((route) => [route, { ...route, host: 'www.shop.test' }]);
    return { ...swarm, run, routes, imageOf: () => swarm.proxy().TaskTemplate.ContainerSpec.Image };
  }

  it.each([undefined, 'caddy:2.11'])(
    'keeps the image that runs through renewals, if the spec names %s',
    async (image) => {
      const { run, restarts, imageOf, image: registry } = await aProxy();
      await run(61 * DAY, { image });
      expect([restarts().length, imageOf()]).toEqual([1, 'caddy:2.11@sha256:old']);
      registry.digest = undefined;
      await run(61 * DAY, { image });
      expect([restarts().length, imageOf()]).toEqual([1, 'caddy:2.11@sha256:old']);
    },
  );

  it('moves to the default image when a person adds a host, in the same restart', async () => {
    const { run, restarts, imageOf, routes } = await aProxy();
    await run(5 * MINUTE, { routes });
    expect([restarts(), imageOf()]).toEqual([
      ['proxy restarts: www.shop.test was added; its image changed to caddy:2.11.9'],
      'caddy:2.11.9@sha256:new',
    ]);
  });

  it("keeps its image when a route's target changes, as it does in a rollback", async () => {
    const { run, restarts, imageOf, deps } = await aProxy();
    await run(5 * MINUTE, { routes: deps.routes.map((route) => ({ ...route, port: 3000 })) });
    expect([restarts(), imageOf()]).toEqual([
      ['proxy restarts: shop.test now leads to shop_web:3000'],
      'caddy:2.11@sha256:old',
    ]);
  });

  it('that has a loader keeps its image in a reload, and moves in the restart for another application', async () => {
    const { run, restarts, imageOf, routes, networks, lists } = await aProxy();
    await run(61 * DAY);
    await run(5 * MINUTE, { routes });
    expect([restarts().length, imageOf()]).toEqual([1, 'caddy:2.11@sha256:old']);
    networks.push({ Id: 'blog', Labels: { 'com.docker.stack.namespace': 'blog' } });
    lists.services?.push({ ID: 'blog', Spec: { Name: 'blog_web', TaskTemplate: { Networks: [{ Target: 'blog' }] } } });
    await run(5 * MINUTE, { routes: [...routes, { stack: 'blog', host: 'blog.test', service: 'blog_web', port: 80 }] });
    expect([restarts().length, imageOf()]).toEqual([2, 'caddy:2.11.9@sha256:new']);
  });

  it('moves when the spec names the image, as the notice advises', async () => {
    const { run, restarts, imageOf } = await aProxy();
    await run(5 * MINUTE, { image: DEFAULT_PROXY_IMAGE });
    expect([restarts().length, imageOf()]).toEqual([1, 'caddy:2.11.9@sha256:new']);
  });

  it('gets a new host with its old image if the pull fails', async () => {
    const { run, restarts, proxy, image, routes } = await aProxy();
    image.digest = undefined;
    expect(await run(5 * MINUTE, { routes })).toMatchObject([{ state: 'Configured' }, { state: 'Configured' }]);
    expect([restarts().length, proxy().Labels['skep.image']]).toEqual([1, 'caddy:2.11']);
  });

  it('reports a declared image that cannot be pulled, and still gets its renewed certificate', async () => {
    const { pass, restarts, image, world, proxy } = await aProxy();
    Object.assign(image, { digest: undefined, isPresent: false });
    await expect(pass({ topology, image: 'cady:2' })).rejects.toThrow('cady:2 cannot be pulled: no such host');
    expect(restarts()).toEqual([]);
    world.now += 61 * DAY;
    await pass({ topology, image: 'cady:2' });
    expect([restarts(), proxy().Labels['skep.image']]).toEqual([
      ['proxy restarts: shop.test has a new certificate'],
      'caddy:2.11',
    ]);
  });
});

describe('a proxy of skep 0.9 on a worker', () => {
  const trusting = { trustedProxies: ['10.0.0.1'] };
  /** The worker has only `caddy:2.11`. The manager can pull, and the tag has moved. */
  async function aProxy(worker: Partial<NodeImageStore>, onManager: string | undefined) {
    const swarm = aSwarm('shop.test');
    await swarm.run(5 * MINUTE, MINUTE, { image: 'caddy:2.11', mayAddLoader: false });
    Object.assign(swarm.image, { running: onManager, pulled: 'sha256:newer', digest: 'sha256:newer' });
    const node: NodeImageStore = {
      isolatingFeature: async () => undefined,
      runningImageId: async () => 'sha256:id',
      pinnedNameOf: async (name) => (name === 'caddy:2.11' ? `${name}@sha256:old` : null),
      pullImage: async () => undefined,
      ...worker,
    };
    return async (ms: number, more = {}) => {
      swarm.events.length = 0;
      await swarm.run(ms, Math.min(ms, DAY), { nodes: [node], ...more });
      expect(swarm.restarts()).toHaveLength(1);
      return swarm.proxy().TaskTemplate.ContainerSpec.Image;
    };
  }

  it('keeps its image through a renewal although the manager is drained', async () => {
    const imageAfter = await aProxy({}, undefined);
    expect(await imageAfter(61 * DAY)).toBe('caddy:2.11@sha256:old');
  });

  it('gets neither a digest nor a new default if the worker reaches no registry', async () => {
    const imageAfter = await aProxy({ pullImage: async () => new Error('no such host') }, 'sha256:old');
    expect([await imageAfter(61 * DAY, { mayAddLoader: false }), await imageAfter(MINUTE, trusting)]).toEqual([
      'caddy:2.11',
      'caddy:2.11',
    ]);
  });

  it('is renewed although the worker does not respond', async () => {
    const fail = () => Promise.reject(new Error('timed out'));
    const imageAfter = await aProxy({ runningImageId: fail, pinnedNameOf: fail, isolatingFeature: fail }, 'sha256:old');
    expect(await imageAfter(61 * DAY)).toBe('caddy:2.11@sha256:old');
  });
});

describe('a worker that joins after the digest was pinned', () => {
  const unreachable = async () => new Error('no such host');
  const aNode = (has: string | null, pullImage: NodeImageStore['pullImage']): NodeImageStore => ({
    isolatingFeature: async () => undefined,
    runningImageId: async () => undefined,
    pinnedNameOf: async (name) => (name === has ? 'sha256:loaded' : null),
    pullImage,
  });
  async function afterJoining(worker: NodeImageStore, more: { image?: string; nodes?: NodeImageStore[] } = {}) {
    const swarm = aSwarm('shop.test');
    Object.assign(swarm.image, { digest: 'sha256:d', running: 'sha256:d' });
    await swarm.run(5 * MINUTE, MINUTE, { image: more.image });
    swarm.events.length = 0;
    await swarm.run(5 * MINUTE, MINUTE, { waitingNodes: [worker], ...more });
    return [swarm.proxy().TaskTemplate.ContainerSpec.Image, swarm.restarts().length];
  }
  const PINNED = `${DEFAULT_PROXY_IMAGE}@sha256:d`;

  it('gets the proxy by its tag, in one restart, if it has loaded the image and reaches no registry', async () => {
    expect(await afterJoining(aNode(DEFAULT_PROXY_IMAGE, unreachable))).toEqual([DEFAULT_PROXY_IMAGE, 1]);
  });

  it.each([
    ['it can pull the digest', aNode(DEFAULT_PROXY_IMAGE, async () => undefined), {}, PINNED],
    ['it lacks the tag too', aNode(null, unreachable), {}, PINNED],
    ['the tag moves to other releases', aNode('caddy:2', unreachable), { image: 'caddy:2' }, 'caddy:2@sha256:d'],
    ['the spec names the digest', aNode(DEFAULT_PROXY_IMAGE, unreachable), { image: PINNED }, PINNED],
    [
      'a node that serves cannot get the tag',
      aNode(DEFAULT_PROXY_IMAGE, unreachable),
      { nodes: [aNode(PINNED, unreachable)] },
      PINNED,
    ],
  ])('restarts nothing if %s', async (_, worker, more, image) => {
    expect(await afterJoining(worker, more)).toEqual([image, 0]);
  });
});

it('several nodes get no digest that the registry does not confirm, because each may have loaded the image', async () => {
  const { run, image, proxy } = aSwarm('shop.test');
  image.running = 'sha256:loaded';
  await run(5 * MINUTE, MINUTE);
  expect(proxy().TaskTemplate.ContainerSpec.Image).toBe(DEFAULT_PROXY_IMAGE);
});

describe('a former default image', () => {
  const ROUTE = { host: 'shop.test', service: 'web', port: 80 };
  const specOf = (route: object, settings = {}) => {
    const https = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1/dir' }, ...settings };
    return aSpec({
      spec: { provider: 'local', https, stacks: [{ name: 'shop', compose: ['a.yaml'], routes: [route] }] },
    });
  };
  const servicesWith = (image: string) => [
    aService('skep-edge', { image, labels: { 'skep.kind': 'proxy', 'skep.image': 'caddy:2.11' } }),
  ];

  it.each([
    ['no change', specOf(ROUTE), false],
    ['a certificate file', specOf({ ...ROUTE, certificate: 'own.pem' }), false],
    ['another port', specOf({ ...ROUTE, port: 3000 }), false],
    ['another host', specOf({ ...ROUTE, host: 'www.shop.test' }), true],
    ['trusted proxies', specOf(ROUTE, { trustedProxies: ['10.0.0.1'] }), true],
    ['the advised image', specOf(ROUTE, { image: DEFAULT_PROXY_IMAGE }), true],
  ])('is in the plan exactly if the proxy leaves it: %s', (_, next, isListed) => {
    const changes = routeDifferences(next, specOf(ROUTE), servicesWith('caddy:2.11')).map(({ change }) => change);
    expect(changes.join().includes('image: caddy:2.11 → caddy:2.11.9')).toBe(isListed);
  });

  it.each([
    ['caddy:2.11', undefined, true],
    ['sha256:id', undefined, true],
    ['caddy:2.11', DEFAULT_PROXY_IMAGE, false],
    ['caddy:2.11.2', 'caddy:2.11.2', false],
    [DEFAULT_PROXY_IMAGE, undefined, false],
  ])('has a notice if %s runs and the spec names %s: %s', (running, image, hasNotice) => {
    const observed = anObserved({ swarm: { ok: true, value: aSwarmView({ services: servicesWith(running) }) } });
    const command = SKEP.update(observed.cluster, 'spec.https.image', DEFAULT_PROXY_IMAGE);
    const notices = proxyNotices(observed, expand(specOf(ROUTE, { image }), aDesired().source));
    expect(notices.map(({ cure }) => cure?.endsWith(command))).toEqual(hasNotice ? [true] : []);
  });

  it("is replaced in the spec by the notice's command", async () => {
    const observed = anObserved({ swarm: { ok: true, value: aSwarmView({ services: servicesWith('caddy:2.11') }) } });
    const [{ cure = '' } = {}] = proxyNotices(observed, aDesired());
    const { harness, spec } = await aProject({}, specText(observed.cluster, 'provider: local'));
    const command = SKEP.update(observed.cluster, 'spec.https.image', DEFAULT_PROXY_IMAGE);
    const code = await runAdvice(cure, command, (line) => harness.run(...line.split(' ').slice(1)));
    expect([code, spec().https]).toEqual([0, { image: DEFAULT_PROXY_IMAGE }]);
  });
});
