import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { sortByRemovalOrder } from '../leavers.ts';
import { holdLabelOf, isAdmitted, isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { localDataHold } from './local-data.ts';
import {
  acceptsTasks,
  canPlace,
  capacitiesOf,
  capacityAfterPlacing,
  drainModeOf,
  isJob,
  type NodeCapacity,
  occupiesNode,
  tasksOn,
} from './placement.ts';
import { permanentlyStoppedByDrain } from './unplaceable.ts';

/** A pool from which up to `most` nodes may be removed. */
export interface ScaleDownRequest {
  readonly pool: DesiredPool;
  readonly here: readonly Node[];
  readonly most: number;
}

export interface IdleNodes {
  readonly nodes: readonly Node[];
  /** Why no further node can be removed. Null if none was requested or none remains. */
  readonly objection: string | null;
}

/** Limits on the nodes with tasks that are removed together, and on failed attempts. Each costs a placement search. */
const MAX_BUSY_NODES_REMOVED = 10;
const MAX_FAILED_PLACEMENTS = 5;

/**
 * The nodes, by pool, that the autoscaler can remove together: no service has an outage, no data is lost, and all their
 * tasks fit elsewhere.
 */
export function findIdleNodes(asks: readonly ScaleDownRequest[], at: LiveSituation): ReadonlyMap<string, IdleNodes> {
  const { swarm, desired } = at;
  if (asks.length === 0) return new Map();
  const others = simulateRemainingNodes(swarm, desired.maintenance.windows.length > 0);
  return new Map(
    asks.map(({ pool, here, most }) => {
      const nodes: Node[] = [];
      let objection: string | null = null;
      let [moved, inVain] = [0, 0];
      for (const node of emptiestFirst(here, swarm)) {
        if (nodes.length >= most || moved >= MAX_BUSY_NODES_REMOVED || inVain >= MAX_FAILED_PLACEMENTS) break;
        const { member } = node;
        // A node that never accepted tasks or is already draining needs no checks.
        const why =
          member && isAdmitted(node) && !isLeaving(node) ? reasonCannotRemove(node, member, pool, swarm, others) : null;
        if (why === null) nodes.push(node);
        if (why === null && tasksHere(node, swarm) > 0) moved += 1;
        if (why === NO_CAPACITY) inVain += 1;
        objection ??= why;
      }
      return [pool.name, { nodes, objection }];
    }),
  );
}

const NO_CAPACITY = "the remaining nodes lack capacity for another node's tasks";

const tasksHere = ({ member }: Node, swarm: SwarmView): number =>
  member ? tasksOn(member.id, swarm).filter(occupiesNode).length : 0;

/** Nodes that are already leaving or were never admitted sort first. */
function emptiestFirst(here: readonly Node[], swarm: SwarmView): readonly Node[] {
  const tasks = new Map(here.map((n) => [n, isLeaving(n) || !isAdmitted(n) ? -1 : tasksHere(n, swarm)]));
  return [...sortByRemovalOrder(here, new Set())].sort((a, b) => (tasks.get(a) ?? 0) - (tasks.get(b) ?? 0));
}

function reasonCannotRemove(
  { machine }: Node,
  member: Member,
  pool: DesiredPool,
  swarm: SwarmView,
  others: RemainingNodes,
) {
  if (holdLabelOf(member) !== null) return `${machine.id} has the label skep.hold`;
  const data = pool.localData === 'Protect' ? localDataHold({ machine, member }, swarm, 'remove') : null;
  if (data)
    return `${machine.id} is retained, because ${data.why} (to discard the data: ${REMEDIATION_COMMANDS.letNodesDataGo(member.hostname)})`;
  const ended = permanentlyStoppedByDrain(member, swarm);
  return ended ? `${ended.service.name} would not restart: ${ended.why}` : others.take(member);
}

interface RemainingNodes {
  /** Moves all of this node's tasks to the remaining nodes. On failure, moves none and returns the reason. */
  take(member: Member): string | null;
}

/** Simulates the remaining nodes as others are removed one by one. */
function simulateRemainingNodes(swarm: SwarmView, isWindowDeclared: boolean): RemainingNodes {
  const services = new Map(swarm.services.map((service) => [service.id, service]));
  const rooms = new Map(capacitiesOf(swarm.members.filter(acceptsTasks), swarm).map((room) => [room.member.id, room]));
  const running = new Map<string, number>();
  for (const { serviceId, state, desired } of swarm.tasks)
    if (state === 'running' && desired === 'running') running.set(serviceId, (running.get(serviceId) ?? 0) + 1);
  const stopped = new Map<string, number>();

  /** Includes tasks that were moved here earlier. Excludes global services, which follow their nodes. */
  const tasksIn = (room: NodeCapacity): readonly ServiceView[] =>
    [...room.tasks].flatMap(([id, count]) => {
      const service = services.get(id);
      return service && !service.mode.startsWith('global') ? Array<ServiceView>(count).fill(service) : [];
    });

  function whyNot(service: ServiceView, count: number, { hostname }: Member): string | null {
    const { id, name, reservations } = service;
    if (isJob(service)) return `job ${name} is running on ${hostname}`;
    if (['surge', 'skip', 'force'].includes(drainModeOf(service) ?? '')) return null;
    if (reservations.nanoCpus + reservations.memoryBytes === 0)
      return `${name} on ${hostname} has no reservations, so its resource needs are unknown (set --reserve-memory)`;
    const all = running.get(id) ?? 0;
    const left = all - (stopped.get(id) ?? 0) - count;
    if (isWindowDeclared || left >= Math.ceil(all / 2)) return null;
    const what = all === 1 ? `has its only task on ${hostname}` : `would briefly run only ${left} of ${all} tasks`;
    return `${name} ${what} (label it skep.drain=surge)`;
  }

  return {
    take(member) {
      const room = rooms.get(member.id);
      if (!room) return `${member.hostname} accepts no tasks`;
      const here = tasksIn(room);
      const counts = new Map(here.map((service) => [service, room.tasks.get(service.id) ?? 0]));
      for (const [service, count] of counts) {
        const why = whyNot(service, count, member);
        if (why !== null) return why;
      }
      rooms.delete(member.id);
      const changed = spread(here, rooms);
      if (changed === null) rooms.set(member.id, room);
      else for (const [{ id }, count] of counts) stopped.set(id, (stopped.get(id) ?? 0) + count);
      for (const one of changed ?? []) rooms.set(one.member.id, one);
      return changed === null ? NO_CAPACITY : null;
    },
  };
}

function load({ tasks }: NodeCapacity): number {
  let sum = 0;
  for (const count of tasks.values()) sum += count;
  return sum;
}

/**
 * Places tasks as Docker does: on the node with the fewest tasks of that service, then the fewest overall. Small tasks
 * go first, which is the worst case for the others. Null if a task does not fit.
 */
function spread(
  tasks: readonly ServiceView[],
  rooms: ReadonlyMap<NodeId, NodeCapacity>,
): readonly NodeCapacity[] | null {
  const changed = new Map<NodeId, NodeCapacity>();
  const smallFirst = [...tasks].sort((a, b) => a.reservations.memoryBytes - b.reservations.memoryBytes);
  for (const service of smallFirst) {
    let best: NodeCapacity | null = null;
    for (const [id, before] of rooms) {
      const room = changed.get(id) ?? before;
      const more = best ? (room.tasks.get(service.id) ?? 0) - (best.tasks.get(service.id) ?? 0) : -1;
      const isBetter = more < 0 || (more === 0 && best !== null && load(room) < load(best));
      if (isBetter && canPlace(room, service)) best = room;
    }
    if (best === null) return null;
    changed.set(best.member.id, capacityAfterPlacing(best, service));
  }
  return [...changed.values()];
}
