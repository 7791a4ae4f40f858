import { isScheduled } from '../../../model/jobs/schedule.ts';
import { lacksPinConstraint, NOWHERE, pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import { isPermanentlyPinned, locateServiceData } from './data-locations.ts';
import type { StackSituation } from './verdict.ts';

/**
 * The pinned nodes of services with `skep.data: home`. Docker chooses the node initially, and skep then pins the
 * service there. A pin set by a restore, backup or move is preserved too.
 */
interface PinnedNodes {
  /** Service → host name. */
  readonly byService: ReadonlyMap<string, string>;
  /** What an operator must decide first, or null. */
  readonly holdReason: string | null;
}

export function pinnedNodesOf(
  { desired, liveServices, situation }: StackSituation,
  names: readonly string[],
): PinnedNodes {
  const pinnedNodes = new Map<string, string>();
  for (const { name, data } of desired.services) {
    const service = liveServices.find((candidate) => candidate.name === name);
    if (!data || !names.includes(name)) continue;
    if (service && pinnedNodeFromLabels(service.labels) === NOWHERE) {
      pinnedNodes.set(name, NOWHERE);
      continue;
    }
    if (!isPermanentlyPinned(data, service)) continue;
    const { locations, unknown } = locateServiceData(data, service, situation);
    const hostnames = [...new Set(locations.filter(({ isAllowed }) => isAllowed).map(({ hostname }) => hostname))];
    const [pinnedNode] = hostnames;
    if (hostnames.length > 1) return { byService: pinnedNodes, holdReason: ambiguousPinMessage(name, hostnames) };
    if (pinnedNode === undefined && locations.length === 0 && unknown.length > 0) {
      const holdReason = `${name} starts only where its data is, and ${unknown.join(', ')} has not reported whether it has the data; the deployment continues once every node has responded or the compose files specify a node`;
      return { byService: pinnedNodes, holdReason };
    }
    if (pinnedNode === undefined) continue;
    const namesakes = situation.swarm.members.filter(
      ({ hostname, state }) => hostname === pinnedNode && state !== 'down',
    );
    if (namesakes.length > 1)
      return {
        byService: pinnedNodes,
        holdReason: `${name} is pinned to ${pinnedNode}, but ${namesakes.length} nodes have that hostname`,
      };
    pinnedNodes.set(name, pinnedNode);
  }
  return { byService: pinnedNodes, holdReason: null };
}

const ambiguousPinMessage = (name: string, hostnames: readonly string[]): string =>
  `${hostnames.join(' and ')} have data for ${name}, which can be pinned to only one node: choose one, e.g. node.hostname==${hostnames[0]} under deploy.placement.constraints in the compose file`;

/** Running services that should be pinned but are not yet, or whose constraint was removed. */
export const servicesAwaitingPin = (stack: StackSituation): readonly string[] =>
  stack.desired.services.flatMap(({ name, data }) => {
    const service = data?.hasHome && stack.liveServices.find((candidate) => candidate.name === name);
    if (!service || !lacksPinConstraint(service)) return [];
    // A deployment would interrupt a running job.
    const isPlaced = isScheduled(service.labels)
      ? service.deployment?.run?.open === 0
      : stack.situation.swarm.tasks.some(
          (task) => task.serviceId === service.id && task.desired === 'running' && task.state === 'running',
        );
    const pinnedNodes = isPlaced ? pinnedNodesOf(stack, [name]) : null;
    // No pin is needed if the engine reports that the volume is not local data.
    return pinnedNodes?.holdReason || pinnedNodes?.byService.has(name) ? name : [];
  });
