import { fail, ok, type Result } from '../../../base/result.ts';
import type { Move } from '../../../model/data/move.ts';
import { reasonUnmovable } from '../../../model/data/unmovable.ts';
import { reasonVolatile } from '../../../model/data/volatile-data.ts';
import { describeDisplacement, nodesRunning } from '../../../model/data/volume-locations.ts';
import {
  isAwaitingRestore,
  NOWHERE,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
  withPinnedNode,
} from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, canPlace, capacitiesOf, capacityAfterPlacing, isJob } from '../drains/placement.ts';

/** The services and volumes of a move, with its source and destination nodes. */
export type Movable = Pick<Move, 'service' | 'from' | 'to' | 'sources' | 'replicas' | 'others'>;

/**
 * Checks whether skep can move a service and its data to the node `destination`. Returns what would move, including the
 * services that share its volumes, or else the reason as a message for the user.
 */
export function mayMove(name: string, destination: string, swarm: SwarmView): Result<Movable, string> {
  const service = swarm.services.find((candidate) => candidate.name === name);
  if (!service) {
    const serviceNames = swarm.services
      .filter(({ localData }) => localData.length > 0)
      .map((candidate) => candidate.name);
    return fail(`service ${name} not found (services with local data: ${serviceNames.join(', ') || 'none'})`);
  }
  const ownVolatileReason = volatileReasonAmong([service]);
  if (ownVolatileReason !== null) return fail(ownVolatileReason);
  if (service.localData.length === 0 || isDiscarded(service.labels))
    return fail(
      `${name} has no local data to move; use a placement constraint instead, such as node.hostname==${destination}`,
    );
  const users = servicesSharingVolumes(service, swarm);
  const sources = [...new Set(users.flatMap(({ localData }) => localData))];
  // See `data/jobs-on-data.ts`.
  const group = users.filter((user) => !isJob(user));
  const unmovableReason =
    users.map((groupMember) => reasonUnmovable(groupMember, service)).find((reason) => reason !== null) ??
    volatileReasonAmong(group);
  if (unmovableReason) return fail(unmovableReason);
  // Such a pin names no node.
  const parked = group.find((one) => isAwaitingRestore(one) || pinnedNodeFromConstraints(one) === NOWHERE);
  if (parked)
    return fail(
      `${parked.name} is waiting for a ${isAwaitingRestore(parked) ? 'restore' : 'move'} of its data; repeat the command once it runs again`,
    );
  const from = hostnameOfService(service, swarm);
  if (from === null)
    return fail(`${name} is neither running nor pinned to a node, so skep cannot tell which node has its data`);
  const displacedReason = group.map((groupMember) => reasonDisplaced(groupMember, destination, swarm)).find(Boolean);
  if (displacedReason) return fail(displacedReason);
  if (from === destination) return fail(`${name} is already on ${destination}`);
  const conflictingService = group.find((groupMember) => ![from, null].includes(hostnameOfService(groupMember, swarm)));
  if (conflictingService)
    return fail(
      `${conflictingService.name} on ${hostnameOfService(conflictingService, swarm)} and ${name} on ${from} use separate volumes with the same name; deploy ${conflictingService.name} with a different volume name first`,
    );
  const destinationProblem = checkDestination(users, destination, swarm);
  if (destinationProblem !== null) return fail(destinationProblem);
  const others = group.flatMap((groupMember) =>
    groupMember === service ? [] : [[groupMember.name, groupMember.replicas ?? 1] as const],
  );
  const common = { service: name, from, to: destination, sources, replicas: service.replicas ?? 1 };
  return ok(others.length === 0 ? common : { ...common, others: Object.fromEntries(others) });
}

/** Why stopping one of these services would empty its database. Null if it would not. */
export const volatileReasonAmong = (services: readonly ServiceView[]): string | null =>
  services.map((service) => reasonVolatile(service)).find(Boolean) ?? null;

/** A service and all services that share its volumes, directly or indirectly. */
export function servicesSharingVolumes(service: ServiceView, swarm: SwarmView): readonly ServiceView[] {
  let group: readonly ServiceView[] = [service];
  for (;;) {
    const sources = new Set(group.flatMap(({ localData }) => localData));
    const sharingServices = swarm.services.filter(({ localData }) => localData.some((source) => sources.has(source)));
    if (sharingServices.length === group.length)
      return [service, ...sharingServices.filter((candidate) => candidate !== service)];
    group = sharingServices;
  }
}

/** The node that the service is pinned to, else the node of its task. Null if it has neither. */
export function hostnameOfService(service: ServiceView, { tasks, members }: SwarmView): string | null {
  const task = tasks.find(({ serviceId, desired }) => serviceId === service.id && desired === 'running');
  return (
    pinnedNodeFromConstraints(service) ??
    pinnedNodeFromLabels(service.labels) ??
    members.find(({ id }) => id === task?.nodeId)?.hostname ??
    null
  );
}

/**
 * Why the service cannot move because it does not run where its data should be, or null. A service that has left its
 * data may run on an empty volume, which must not replace that data. And a move restarts a service on its pinned node
 * and copies from there, which would replace the data that is in use.
 */
function reasonDisplaced(service: ServiceView, destination: string, swarm: SwarmView): string | null {
  const { name, displaced } = service;
  if (displaced?.from.includes(destination))
    return `${describeDisplacement(name, displaced)}, and a move would replace that data; to return to it, constrain ${name} with node.hostname==${destination}, or to give it up, first remove that volume`;
  const pinnedNode = hostnameOfService(service, swarm);
  const otherNode = nodesRunning(service, swarm).find((hostname) => hostname !== pinnedNode);
  return otherNode === undefined
    ? null
    : `${service.name} runs on ${otherNode} but is pinned to ${pinnedNode}, so skep cannot tell which node has its data; constrain it to the node with the data first`;
}

/** Why the destination cannot run all services of the group, as a message for the user. Null if it can. */
function checkDestination(group: readonly ServiceView[], destination: string, swarm: SwarmView): string | null {
  const [member, duplicate] = swarm.members.filter(
    ({ hostname, state }) => hostname === destination && state !== 'down',
  );
  const availableNodes = swarm.members.filter(acceptsTasks).map(({ hostname }) => hostname);
  if (!member) return `node ${destination} does not exist or is down (available nodes: ${availableNodes.join(', ')})`;
  if (duplicate) return `two nodes have the host name ${destination}`;
  const obstacle = reasonNotAcceptingTasks(member);
  if (obstacle !== null) return obstacle;
  let [capacity] = capacitiesOf([member], swarm);
  for (const service of group) {
    const pinnedService = { ...service, ...withPinnedNode(service, destination) };
    if (!meetsConstraints(pinnedService.constraints, member))
      return `${destination} does not meet the constraints of ${service.name}: ${pinnedService.constraints.join(' and ')}`;
    if (isJob(service)) continue;
    for (let replica = 1; replica <= (service.replicas || 1); replica++) {
      if (!capacity || !canPlace(capacity, pinnedService))
        return `${destination} lacks the CPU, memory or host port that ${service.name} reserves${replica > 1 ? ` for ${service.replicas} replicas` : ''}`;
      capacity = capacityAfterPlacing(capacity, pinnedService);
    }
  }
  return null;
}

/** Why a node cannot accept the service now. Null: it can. */
export const reasonNotAcceptingTasks = (member: Member | undefined): string | null =>
  member && acceptsTasks(member) ? null : `${member?.hostname ?? 'the destination node'} is not accepting tasks`;

/** The jobs that mount a volume of the move. */
export const jobsInMove = ({ sources }: Pick<Move, 'sources'>, { services }: SwarmView): readonly ServiceView[] =>
  services.filter((service) => isJob(service) && service.localData.some((source) => sources.includes(source)));
