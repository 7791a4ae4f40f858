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
  const swarm = world?.swarms.find(({ id }) => id === world.record?.swarmId);
  const service = swarm?.services.find((candidate) => candidate.name === name);
  const tasks = swarm?.tasks.filter((task) => task.service === service?.id && task.state === 'running') ?? [];
  if (!service || tasks.length === 0) return null;
  const isBroken =
    service.image?.endsWith(`:${brokenVersion}`) && tasks.some((task) => matchesServiceSpec(task, service));
  return isBroken ? 500 : 200;
}
