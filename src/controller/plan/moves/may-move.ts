import { fail, ok, type Result } from '../../../base/result.ts';
import type { Move } from '../../../model/data/move.ts';
import { pinnedNodeFromConstraints, pinnedNodeFromLabels, withPinnedNode } from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, canPlace, capacitiesOf, capacityAfterPlacing } from '../drains/placement.ts';

/** What skep would move, and from where. */
export type Movable = Pick<Move, 'service' | 'from' | 'to' | 'sources' | 'replicas' | 'others'>;

/** Checks whether skep can move a service and its data to a node. The problem is a message for the user. */
export function mayMove(name: string, to: string, swarm: SwarmView): Result<Movable, string> {
  const service = swarm.services.find((one) => one.name === name);
  if (!service) {
    const allowed = swarm.services.filter(({ localData }) => localData.length > 0).map((one) => one.name);
    return fail(`service ${name} not found (services with local data: ${allowed.join(', ') || 'none'})`);
  }
  if (service.localData.length === 0 || isDiscarded(service.labels))
    return fail(`${name} has no local data to move; use a placement constraint instead, such as node.hostname==${to}`);
  const group = servicesSharingVolumes(service, swarm);
  const sources = [...new Set(group.flatMap(({ localData }) => localData))];
  const fixed = group.map((one) => reasonUnmovable(one, service)).find((why) => why !== null);
  if (fixed) return fail(fixed);
  const from = placeOf(service, swarm);
  if (from === null)
    return fail(`${name} is neither running nor pinned to a node, so skep cannot tell which node has its data`);
  if (from === to) return fail(`${name} is already on ${to}`);
  const other = group.find((one) => ![from, null].includes(placeOf(one, swarm)));
  if (other)
    return fail(
      `${other.name} on ${placeOf(other, swarm)} and ${name} on ${from} use separate volumes with the same name; deploy ${other.name} with a different volume name first`,
    );
  const why = checkDestination(group, to, swarm);
  if (why !== null) return fail(why);
  const others = group.flatMap((one) => (one === service ? [] : [[one.name, one.replicas ?? 1] as const]));
  const common = { service: name, from, to, sources, replicas: service.replicas ?? 1 };
  return ok(others.length === 0 ? common : { ...common, others: Object.fromEntries(others) });
}

/** A service and all services that share its volumes, directly or indirectly. */
function servicesSharingVolumes(service: ServiceView, swarm: SwarmView): readonly ServiceView[] {
  let group: readonly ServiceView[] = [service];
  for (;;) {
    const sources = new Set(group.flatMap(({ localData }) => localData));
    const found = swarm.services.filter(({ localData }) => localData.some((source) => sources.has(source)));
    if (found.length === group.length) return [service, ...found.filter((one) => one !== service)];
    group = found;
  }
}

/** Why skep cannot move one service of the group. Null: it can. */
function reasonUnmovable(
  { name, mode, replicas, localData, pluginData }: ServiceView,
  asked: ServiceView,
): string | null {
  const who = name === asked.name ? name : `${name}, which uses the same volume as ${asked.name},`;
  if (mode !== 'replicated' || (replicas ?? 0) > 1)
    return `${who} has more than one replica, or is a global service or a job; skep moves only replicated services with one replica`;
  const other = pluginData?.[0] ?? localData.find((source) => /^\/|\{\{/.test(source));
  return other === undefined
    ? null
    : `${who} stores data in ${other}; skep moves only named volumes with the local driver`;
}

function placeOf(service: ServiceView, { tasks, members }: SwarmView): string | null {
  const task = tasks.find(({ serviceId, desired }) => serviceId === service.id && desired === 'running');
  return (
    pinnedNodeFromConstraints(service) ??
    pinnedNodeFromLabels(service.labels) ??
    members.find(({ id }) => id === task?.nodeId)?.hostname ??
    null
  );
}

function checkDestination(group: readonly ServiceView[], to: string, swarm: SwarmView): string | null {
  const [member, twin] = swarm.members.filter(({ hostname, state }) => hostname === to && state !== 'down');
  const names = swarm.members.filter(acceptsTasks).map(({ hostname }) => hostname);
  if (!member) return `node ${to} does not exist or is down (available nodes: ${names.join(', ')})`;
  if (twin) return `two nodes have the host name ${to}`;
  const obstacle = reasonNotAcceptingTasks(member);
  if (obstacle !== null) return obstacle;
  let [room] = capacitiesOf([member], swarm);
  for (const service of group) {
    const moved = { ...service, ...withPinnedNode(service, to) };
    if (!meetsConstraints(moved.constraints, member))
      return `${to} does not meet the constraints of ${service.name}: ${moved.constraints.join(' and ')}`;
    if (!room || !canPlace(room, moved))
      return `${to} lacks the CPU, memory or host port that ${service.name} reserves`;
    room = capacityAfterPlacing(room, moved);
  }
  return null;
}

/** Why a node cannot accept the service now. Null: it can. */
export const reasonNotAcceptingTasks = (member: Member | undefined): string | null =>
  member && acceptsTasks(member) ? null : `${member?.hostname ?? 'the destination node'} is not accepting tasks`;
