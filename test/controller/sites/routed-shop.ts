import { expect } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { createHttpChecks } from '../../../src/controller/sites/http-checks.ts';
import type { Route } from '../../../src/model/sites/route.ts';
import { routeStatusIn } from '../../../src/simulation/stacks/site.ts';
import type { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';

export const SHOP = { host: 'shop.test', service: 'web', port: 8080 };

/**
 * Gives a simulated controller real HTTP checks. Routes respond as `routeStatusIn` says, and a declared check as the route
 * to `web` does. `site.status` replaces the responses of all, and null stands for no response.
 */
export function withSites(sim: ReturnType<typeof createSimulatedController>) {
  const site: { status?: number | null | undefined } = {};
  const statusOf = (route: Pick<Route, 'host' | 'service'>) => routeStatusIn(sim.worlds.read(sim.cluster), route);
  async function respond(route: Pick<Route, 'host' | 'service'>) {
    const status = site.status === undefined ? statusOf(route) : site.status;
    if (status === null) throw new Error('no response');
    return { status };
  }
  // A pass that reads files wakes every sleeper of its clock meanwhile, so the checks have their own.
  const clock = createVirtualClock(sim.clock.now());
  sim.hooks.beforePass = () => clock.step(sim.clock.now() - clock.now());
  Object.assign(sim.ports, {
    httpChecks: createHttpChecks(clock),
    simulatedProbe: () => respond({ host: SHOP.host, service: 'shop_web' }),
    simulatedRouteProbe: (_: unknown, route: Route) => (statusOf(route) === null ? null : () => respond(route)),
  });
  // In production, a check's new result causes a reconciliation.
  sim.hooks.reconcilesIdly = true;
  return site;
}

/** A healthy release of these services, with a route to `web`, and the entry that `skep deploy` writes. */
export async function aRoutedShop(services: object, fields: object = {}) {
  const entry = { format: 'Compose', edition: 2, onFailure: 'Rollback', watch: '2m', routes: [SHOP], ...fields };
  const cluster = await aReleaseCluster(entry);
  const site = withSites(cluster.sim);
  await cluster.deploy(services, 80_000);
  expect(cluster.stack()?.state, cluster.stack()?.because).toBe('Healthy');
  return {
    ...cluster,
    site,
    /** The image and the replicas of each long-running service, such as `web:1×0`. */
    running: async () =>
      ((await cluster.sim.world()).swarm?.services ?? [])
        .flatMap(({ image, replicas }) => (image?.startsWith('migrate') ? [] : `${image}×${replicas}`))
        .sort(),
    wait: () => cluster.skep('wait', 'demo', '--for', 'Deployed', '--timeout', '1s'),
  };
}
