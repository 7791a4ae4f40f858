import { fail, ok, type Result } from '../../../base/result.ts';
import { SKEP } from '../../../model/commands.ts';
import type { StoppedService } from '../../../model/data/operation.ts';
import {
  AWAITING_RESTORE,
  isAwaitingRestore,
  pinnedNodeFromConstraints,
  withPinnedNode,
} from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, isJob } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { pinOf, reachableNode, runningOn, sharersOf, sourcesOf } from './data-nodes.ts';

/**
 * The services that stop while the data of `service` is swapped on the node `target`, and where each one runs
 * afterwards. Fails with a message if one of them cannot run there.
 */
export function servicesToStop(
  service: ServiceView,
  target: string,
  at: LiveSituation,
): Result<Readonly<Record<string, StoppedService>>, string> {
  const { swarm, record } = at;
  const member = swarm.members.find(({ hostname, state }) => hostname === target && state !== 'down');
  if (!member || !acceptsTasks(member)) return fail(`${target} is down or drained, so it cannot run ${service.name}`);
  const restored = sourcesOf(service);
  if (restored.some((source) => source.includes('{{')))
    return fail(`${service.name} has a separate volume for each task, which skep cannot restore`);
  const locationsOf = (one: ServiceView) => [pinOf(one) ?? [], runningOn(one, swarm)].flat();
  const affected = [target, ...locationsOf(service)];
  const stopped: Record<string, StoppedService> = {};
  for (const one of [service, ...sharersOf(service, swarm)]) {
    const locations = locationsOf(one);
    const isAwaiting = isAwaitingRestore(one);
    // A volume of the same name on another node has other data.
    const isUnrelated = locations.length > 0 && !locations.some((hostname) => affected.includes(hostname));
    // Any update makes Docker run a job again. The swap itself waits while a container uses the data.
    if (!isAwaiting && (isUnrelated || isJob(one))) continue;
    const replicas = one.mode === 'replicated' ? one.replicas : null;
    if (one.mode === 'global') {
      stopped[one.name] = { replicas, home: pinOf(one), next: pinOf(one) };
      continue;
    }
    if (!meetsConstraints(withPinnedNode(one, target).constraints, member))
      return fail(`${target} does not meet the placement constraints of ${one.name}`);
    const [location = null] = locations;
    const others = sourcesOf(one).filter((source) => !restored.includes(source));
    const leavesData = others.length > 0 && location !== null && !locations.includes(target);
    if (leavesData && !isAwaiting && reachableNode(location, at))
      return fail(
        `${one.name} shares a volume with ${service.name}, and would leave ${others.join(', ')} behind on ${location}. Restore on ${location}, or first run ${SKEP.move(record.cluster, one.name, target)}`,
      );
    const lacksData = others.length > 0 && (isAwaiting || leavesData);
    // Without a pin, a service with one replica could restart on a node that does not have its data.
    const home = pinnedNodeFromConstraints(one) ?? (new Set(locations).size === 1 ? location : null);
    stopped[one.name] = { replicas, home, next: lacksData ? AWAITING_RESTORE : target };
  }
  return ok(stopped);
}
