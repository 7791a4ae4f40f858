import { expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { reconcile } from '../../../src/controller/reconcile.ts';
import { createHttpChecks } from '../../../src/controller/sites/http-checks.ts';
import { createRoutes, loadPassModules } from '../../../src/controller/sites/routes.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import type { StackDeclaration } from '../../../src/model/cluster-spec/stacks-schema.ts';
import type { ServiceView, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { renderedProject } from '../../compose/support/rendered-project.ts';
import { aService, aTask } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { aSwarm, MINUTE } from '../sites/fake-swarm.ts';

/**
 * Counts the requests of a routine release. The planner, the route pass and the checks are real, and the cluster is reconciled
 * whenever the loop would do so. Each observation lists all services once.
 */

const TICK_MS = 100;
const RESYNC_MS = 60_000;
/** From the submission on a real node: the new task passes its health check, and Docker's monitor period of 5 s ends. */
const HEALTHY_MS = 2_000;
const COMPLETED_MS = HEALTHY_MS + 5_000;

async function aRoutedCluster() {
  const proxy = aSwarm('shop.test');
  await proxy.run(5 * MINUTE, MINUTE);
  const state = { image: '', observations: 0, submittedAt: Number.NEGATIVE_INFINITY, dueAt: 0 };
  function hint(): void {
    state.dueAt = 0;
  }

  /** The simulator completes an update as soon as its task runs. */
  function withDockersTimes(web: ServiceView): ServiceView {
    const elapsedMs = clock.now() - state.submittedAt;
    if (elapsedMs >= COMPLETED_MS || !web.deployment) return web;
    const deployment = { ...web.deployment, ...(elapsedMs < HEALTHY_MS && { runsOnlyOldTasks: true as const }) };
    return { ...web, version: -web.version, updating: true, deployment };
  }
  const asOnDocker = (view: SwarmView): SwarmView => ({
    ...view,
    services: [
      ...view.services.map((service) => (service.name === 'shop_web' ? withDockersTimes(service) : service)),
      aService('skep-edge', { mode: 'global', replicas: null, labels: { 'skep.kind': 'proxy' } }),
    ],
    tasks: [...view.tasks, ...view.members.map(({ id }) => aTask('skep-edge', id))],
  });
  const over = ({ swarm, stacks, ...world }: Provider): Provider => ({
    ...world,
    swarm: {
      ...swarm,
      async observe(...args) {
        state.observations++;
        const view = await swarm.observe(...args);
        return view.ok && view.value ? ok(asOnDocker(view.value)) : view;
      },
    },
    ...(stacks && {
      stacks: {
        ...stacks,
        async deploy(...args) {
          await clock.sleep(TICK_MS, signal);
          const result = await stacks.deploy(...args);
          state.submittedAt = clock.now();
          // Docker's events arrive before the client exits, and at the end of the update.
          hint();
          clock.sleep(COMPLETED_MS, signal).then(hint, () => {});
          await clock.sleep(TICK_MS, signal);
          return result;
        },
      },
    }),
  });

  const sim = createSimulatedController(1, { over });
  const { clock } = sim;
  const { signal } = sim.ports;
  const render = (_key: string, entry: StackDeclaration) => {
    const web = { image: state.image, healthcheck: { test: ['CMD', 'true'] } };
    return renderedProject(entry, { 'shop.yaml': { services: { web } } });
  };
  const renderer = { render, changed: async () => [], forget() {} };
  const stacks = createStacks({ specs: '/', env: {}, run: () => Promise.reject(new Error()), renderer });
  const modules = { ...(await loadPassModules()), managerEngineOf: () => ({ call: proxy.call, close() {} }) as never };
  const routes = createRoutes({ specs: '' } as never, { ...clock, now: () => proxy.world.now }, async () => modules);
  const checks = createHttpChecks(clock);
  const httpChecks: typeof checks = {
    ...checks,
    observe: (cluster, targets, ...rest) =>
      checks.observe(
        cluster,
        targets.map((target) => ({ ...target, probe: async () => ({ status: 200 }) })),
        ...rest,
      ),
  };
  for (const source of [stacks, routes, checks]) source.hints(hint, signal);
  onTestFinished(routes.close);
  Object.assign(sim.ports, { writer: '0.13', stacks, routes, httpChecks });
  const entry = { name: 'shop', format: 'Compose', edition: 2, compose: ['shop.yaml'], onFailure: 'Rollback' };
  const shop = { ...entry, watch: '30s', routes: [{ host: 'shop.test', service: 'web', port: 80 }] };
  sim.declare({ spec: { provider: 'local', https: { acme: proxy.deps.acme }, stacks: [shop] } });

  /** Returns the requests from the change of the files until this much later. */
  async function release(image: string, durationMs: number) {
    Object.assign(state, { image, observations: 0, dueAt: 0 });
    proxy.world.serviceLists = 0;
    for (const end = clock.now() + durationMs; clock.now() < end; await clock.step(TICK_MS)) {
      if (clock.now() < state.dueAt) continue;
      state.dueAt = Number.POSITIVE_INFINITY;
      const { nextMs } = await reconcile(sim.cluster, sim.ports);
      state.dueAt = Math.min(state.dueAt, clock.now() + (nextMs ?? RESYNC_MS));
    }
    return { observations: state.observations, serviceLists: state.observations + proxy.world.serviceLists };
  }
  return { release, status: () => sim.status().status };
}

it('a routine release takes at most 10 observations, and 14 lists of all services', async () => {
  const { release, status } = await aRoutedCluster();
  await release('web:1', 2 * MINUTE);
  const { observations, serviceLists } = await release('web:2', COMPLETED_MS + 2_000);
  expect(status()).toMatchObject({
    stacks: [{ state: 'Healthy' }],
    routes: [{ state: 'Configured' }],
    httpChecks: [{ state: 'Passing' }],
  });
  expect(observations).toBeLessThanOrEqual(10);
  expect(serviceLists).toBeGreaterThan(observations);
  expect(serviceLists).toBeLessThanOrEqual(14);
});
