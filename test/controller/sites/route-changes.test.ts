import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { failedChecks } from '../../../src/controller/plan/stacks/health/http-checks.ts';
import { createHttpChecks } from '../../../src/controller/sites/http-checks.ts';
import { createRoutes, loadPassModules } from '../../../src/controller/sites/routes.ts';
import { proxyFailureOf } from '../../../src/controller/sites/swarm-facts.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { type RouteStatus, unreadyRouteOf } from '../../../src/model/sites/route.ts';
import type { ObservedStack } from '../../../src/model/stack.ts';
import type { ServiceView } from '../../../src/model/swarm/swarm-view.ts';
import { evaluateWait } from '../../../src/operations/wait/evaluate-wait.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { aDesired, aRef, aService, aSwarm as aSwarmView, aTask } from '../../support/planner/builders.ts';
import { aSwarm, MINUTE } from './fake-swarm.ts';

const { signal } = new AbortController();
const to = (host: string, port = 80) => ({ host, service: 'web', port });

/** A new controller for a proxy that serves these hosts from port 80. The stack's files have the hash `new`. */
async function aController(...hosts: string[]) {
  const swarm = aSwarm(...hosts);
  const { deps, world } = swarm;
  let statuses: readonly RouteStatus[] = await swarm.run(5 * MINUTE, MINUTE);
  const real = await loadPassModules();
  let pass: Promise<unknown> | undefined;
  const modules: typeof real = {
    ...real,
    managerEngineOf: () => ({ call: swarm.call, close() {} }) as never,
    syncRoutes(...args) {
      const result = real.syncRoutes(...args);
      pass = result;
      return result;
    },
  };
  const routes = createRoutes({ specs: '' } as never, deps.clock, async () => modules);
  onTestFinished(routes.close);
  const desired = ok({ services: [{ name: 'shop_web', hash: 'new' }] });
  const stacks = [{ name: 'shop', desired, inProgress: null }] as unknown as ObservedStack[];

  /** Returns the status from before the pass that it starts. */
  async function reconcile(
    declared: readonly object[],
    web: Partial<ServiceView> = {},
    tasks = [aTask('shop_web', 'm1')],
  ) {
    const stack = { name: 'shop', compose: ['shop.yaml'], ...(declared.length > 0 && { routes: declared }) };
    const ref = aRef({ spec: { provider: 'local', https: { acme: deps.acme }, stacks: [stack] } });
    const services = [
      aService('shop_web', { labels: { 'skep.deployed': 'new' }, ...web }),
      ...(swarm.proxy() ? [aService('skep-edge', { labels: { 'skep.kind': 'proxy' } })] : []),
    ];
    const view = { ...aSwarmView({ services, tasks }), members: swarm.members as never };
    statuses = routes.observe(ref, statuses, view);
    const request = { ref, swarm: view, stacks, intents: [], sink: deps.sink, provider: {} as never };
    routes.sync(
      {
        ...request,
        topology: 'severalNodes',
        maintenance: aDesired().maintenance,
        mayAddLoader: true,
        mayWrite: () => true,
      },
      signal,
    );
    // A pass may read a certificate file, which takes real time. Its result is stored after it has ended.
    await new Promise(setImmediate);
    await pass;
    await new Promise(setImmediate);
    world.now += 10_000;
    return statuses;
  }
  swarm.events.length = 0;
  return { ...swarm, reconcile };
}

describe('a removed route', () => {
  it('delays the wait until every node has reloaded without it', async () => {
    const { reconcile, members } = await aController('a.test', 'b.test');
    const removed = async () => (await reconcile([to('a.test')])).find(({ host }) => host === 'b.test')?.state;
    members[1].canStartLoader = false;
    expect(await removed()).toBe('Pending');
    expect([await removed(), await removed()]).toEqual(['Pending', 'Pending']);
    members[1].canStartLoader = true;
    expect([await removed(), await removed()]).toEqual(['Pending', undefined]);
  });

  // Then `skep push --remove-stack` runs `docker stack rm`, which fails while a task of the proxy is on the stack's network.
  it.each([
    ['was served', {}],
    ['never had a certificate', { certificate: 'missing.pem' }],
  ])('that %s stays in the status until the proxy has left its network on every node', async (_, fields) => {
    const { reconcile, run, deps, networks, lists, serviceNamed, restarts, world } = await aController('a.test');
    networks.push({ Id: 'front' });
    lists.services?.push({ ID: 'app', Spec: { Name: 'shop_app', TaskTemplate: { Networks: [{ Target: 'front' }] } } });
    const other = { ...to('b.test'), service: 'app', ...fields };
    await run(5 * MINUTE, MINUTE, { routes: [...deps.routes, { ...other, stack: 'shop', service: 'shop_app' }] });
    for (const _ of [1, 2, 3]) await reconcile([to('a.test'), other]);
    const removed = async () => (await reconcile([to('a.test')])).find(({ host }) => host === 'b.test')?.state;
    for (let count = 0; count < 5 && restarts().length < 2; count += 1) expect(await removed()).toBe('Pending');
    const update = { State: 'updating', StartedAt: new Date(world.now).toISOString() };
    Object.assign(serviceNamed('skep-edge') ?? {}, { UpdateStatus: update });
    expect([restarts().length, await removed(), await removed()]).toEqual([2, 'Pending', 'Pending']);
    update.State = 'completed';
    expect([await removed(), await removed()]).toEqual(['Pending', undefined]);
  });

  it('that was the last one delays the wait until the proxy is gone', async () => {
    const { reconcile } = await aController('a.test');
    expect([await reconcile([]), await reconcile([])]).toMatchObject([[{ state: 'Pending' }], []]);
  });
});

describe('a proxy that waits for its ports', () => {
  const error = 'no suitable node (host-mode port already in use on 1 node)';
  const pending = { node: null, state: 'pending', image: 'caddy', exitCode: null, memoryLimitBytes: null };
  const proxy = aService('skep-edge', {
    ports: ['80/tcp', '443/tcp'],
    failure: { ...pending, error, constraints: [] },
  });

  it('has failed only while another service publishes them', () => {
    const failureWith = (...others: ServiceView[]) => proxyFailureOf(aSwarmView({ services: [proxy, ...others] }));
    expect(failureWith()).toBeUndefined();
    expect(failureWith(aService('own', { ports: ['443/tcp'] }))).toContain('port is in use');
  });
});

describe('a new path', () => {
  it.each([
    [1, []],
    [0, ['proxy reloads: a.test/api was added']],
  ])('to a service with %s replicas and no running task causes the reloads %j', async (replicas, expected) => {
    const { reconcile, reloads } = await aController('a.test');
    const routes = [to('a.test'), { ...to('a.test', 3000), path: '/api' }];
    for (const _ of [1, 2, 3, 4, 5])
      await reconcile(routes, { replicas }, [aTask('shop_web', 'm1', { state: 'starting' })]);
    expect(reloads()).toEqual(expected);
    await reconcile(routes);
    expect(reloads()).toHaveLength(1);
  });
});

describe('a changed port', () => {
  const moved = [to('a.test', 3000)];

  it.each<[string, Partial<ServiceView>]>([
    ['has not been submitted, or was rolled back', { labels: { 'skep.deployed': 'old' } }],
    ['is being rolled out', { updating: true }],
    ['has stopped', { deployment: { specHash: '', monitorMs: 0, startedAt: 0, runsOnlyOldTasks: true } }],
  ])('is not applied while its release %s', async (_, web) => {
    const { reconcile, reloads } = await aController('a.test');
    expect(await reconcile(moved, web)).toMatchObject([{ state: 'Pending' }]);
    expect([await reconcile(moved, web), reloads()]).toMatchObject([
      [{ state: 'Pending', because: expect.stringContaining('leads to shop_web:80 until') }],
      [],
    ]);
    await reconcile(moved);
    await reconcile(moved);
    expect([unreadyRouteOf(await reconcile(moved)), reloads()]).toEqual([
      undefined,
      ['proxy reloads: a.test now leads to shop_web:3000'],
    ]);
  });

  it('needs a check that started after the proxy had it', async () => {
    const checks = createHttpChecks(aSwarm().deps.clock);
    const { cluster } = aRef();
    const probe = async () => ({ status: 200 });
    const target = { stack: 'shop', url: 'https://a.test/', key: 'a', probe, rejects: () => null };
    const stateWith = (isProvisional: boolean) =>
      checks.observe(cluster, [{ ...target, isProvisional }], [], signal)[0]?.state;
    await expect.poll(() => stateWith(true), { interval: 1 }).toBe('Passing');
    expect(stateWith(false)).toBe('Pending');
    await expect.poll(() => stateWith(false), { interval: 1 }).toBe('Passing');
  });

  describe.each([
    ['Pending', false],
    ['Configured', true],
  ] as const)('whose route is %s, and whose check has failed for long,', (state, counts) => {
    const [since, checkedAt] = [isoTime(0), isoTime(10 * MINUTE)];
    const url = 'https://a.test/';
    const httpChecks = [{ stack: 'shop', url, route: true, state: 'Failing', because: '', since, checkedAt } as const];
    const routes = [{ stack: 'shop', host: 'a.test', service: 'shop_web', state, because: '' }];

    it(`fails the wait: ${counts}`, () => {
      const file = aStatus('demo', { httpChecks, routes });
      Object.assign(file.status, { stacks: [{ name: 'shop', state: 'Healthy', since }] });
      const { kind } = evaluateWait(file, { for: 'Deployed', specHash: file.status.specHash });
      expect(kind).toBe(counts ? 'failed' : 'waiting');
    });

    it(`fails the release: ${counts}`, () => {
      const stack = {
        ...{ observed: { name: 'shop' }, declared: { routes: [to('a.test')] }, desired: { hash: 'new' } },
        ...{ liveServices: [], situation: { swarm: aSwarmView(), httpChecks, routes } },
      };
      const deployment = { hash: 'new', services: { shop_web: {} }, passingChecks: [`route ${url}`] };
      const nextRecord = { hash: 'new', releases: [{ hash: 'new', at: 0 }] };
      expect(failedChecks(stack as never, { nextRecord, deployment } as never)).toHaveLength(counts ? 1 : 0);
    });
  });
});
