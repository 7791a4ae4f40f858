import type { Route } from '../../model/sites/route.ts';
import { matchesServiceSpec } from '../../providers/simulated/workload.ts';
import type { World } from '../../providers/simulated/world.ts';

/**
 * Sites whose behavior is encoded in their URL. `http://alpha.test/shop_web/2` is served by shop_web in the cluster alpha,
 * and version 2 of that service is healthy for Docker, but responds with 500.
 */

export const clusterOfSite = (url: URL): string => url.hostname.replace(/\.test$/, '');

/** The status of a response. Null if no task answers. */
export function siteStatusIn(world: World | null, url: URL): number | null {
  const [, name, brokenVersion] = url.pathname.split('/');
  const { service, tasks } = servingIn(world, name);
  if (!service || tasks.length === 0) return null;
  const isBroken =
    service.image?.endsWith(`:${brokenVersion}`) && tasks.some((task) => matchesServiceSpec(task, service));
  return isBroken ? 500 : 200;
}

/** A label that makes the tasks of the service's current version respond with this status. */
export const SITE_STATUS_LABEL = 'site.status';

/**
 * The status with which a proxy would answer a route's check. Null for a host that starts with `no-dns.`, which has no
 * check. An image with the tag `sick` responds with 500.
 */
export function routeStatusIn(world: World | null, route: Pick<Route, 'host' | 'service'>): number | null {
  if (route.host.startsWith('no-dns.')) return null;
  const { service, tasks } = servingIn(world, route.service);
  if (!service || tasks.length === 0) return 502;
  if (tasks.some(({ image }) => image?.endsWith(':sick'))) return 500;
  return Number((tasks.some((task) => matchesServiceSpec(task, service)) && service.labels[SITE_STATUS_LABEL]) || 200);
}

function servingIn(world: World | null, name: string | undefined) {
  const swarm = world?.swarms.find(({ id }) => id === world.record?.swarmId);
  const service = swarm?.services.find((candidate) => candidate.name === name);
  const tasks = swarm?.tasks.filter((task) => task.service === service?.id && task.state === 'running') ?? [];
  return { service, tasks };
}
