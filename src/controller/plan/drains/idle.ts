import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { offerCommand } from '../../../model/destructive-commands.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { sortByRemovalOrder } from '../leaving-nodes.ts';
import { holdLabelOf, isAdmitted, isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { volatileDataHold } from './left-behind.ts';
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

/** A pool from which up to `maxRemovals` nodes may be removed. */
export interface ScaleDownRequest {
  readonly pool: DesiredPool;
  readonly poolNodes: readonly Node[];
  readonly maxRemovals: number;
}

export interface IdleNodes {
  readonly nodes: readonly Node[];
  /** Why no further node can be removed. Null if none was requested or none remains. */
  readonly blockedReason: string | null;
}

/** Limits on the nodes with tasks that are removed together, and on failed attempts. Each costs a placement search. */
const MAX_BUSY_NODES_REMOVED = 10;
const MAX_FAILED_PLACEMENTS = 5;

/**
 * Chooses the nodes, by pool name, that the autoscaler can remove together, emptiest first. A node qualifies if no
 * operator holds it, it has no protected data, and its tasks may move (`reasonCannotMove`) and fit on the remaining
 * nodes.
 */
export function findIdleNodes(
  requests: readonly ScaleDownRequest[],
  situation: LiveSituation,
): ReadonlyMap<string, IdleNodes> {
  const { swarm, desired } = situation;
  if (requests.length === 0) return new Map();
  const remaining = simulateRemainingNodes(swarm, desired.maintenance.windows.length > 0);
  return new Map(
    requests.map(({ pool, poolNodes, maxRemovals }) => {
      const nodes: Node[] = [];
      let blockedReason: string | null = null;
      let busyNodesRemoved = 0;
      let failedPlacements = 0;
      for (const node of emptiestFirst(poolNodes, swarm)) {
        if (
          nodes.length >= maxRemovals ||
          busyNodesRemoved >= MAX_BUSY_NODES_REMOVED ||
          failedPlacements >= MAX_FAILED_PLACEMENTS
        )
          break;
        const { member } = node;
        // A node that never accepted tasks or is already draining needs no checks.
        const reason =
          member && isAdmitted(node) && !isLeaving(node)
            ? reasonCannotRemove(situation.record.cluster, node, member, pool, swarm, remaining)
            : null;
        if (reason === null) nodes.push(node);
        if (reason === null && taskCountOf(node, swarm) > 0) busyNodesRemoved += 1;
        if (reason === NO_CAPACITY) failedPlacements += 1;
        blockedReason ??= reason;
      }
      return [pool.name, { nodes, blockedReason }];
    }),
  );
}

const NO_CAPACITY = "the remaining nodes lack capacity for another node's tasks";

const taskCountOf = ({ member }: Node, swarm: SwarmView): number =>
  member ? tasksOn(member.id, swarm).filter(occupiesNode).length : 0;

/**
 * Sorts the nodes by their number of tasks, fewest first. Nodes that are already leaving or were never admitted sort
 * first.
 */
function emptiestFirst(nodes: readonly Node[], swarm: SwarmView): readonly Node[] {
  const tasks = new Map(nodes.map((n) => [n, isLeaving(n) || !isAdmitted(n) ? -1 : taskCountOf(n, swarm)]));
  return [...sortByRemovalOrder(nodes, new Set())].sort((a, b) => (tasks.get(a) ?? 0) - (tasks.get(b) ?? 0));
}

/**
 * Why the autoscaler must retain this node, or null if it may be removed. Returning null also moves the node's tasks in
 * the `remaining` simulation.
 */
function reasonCannotRemove(
  cluster: string,
  { machine }: Node,
  member: Member,
  pool: DesiredPool,
  swarm: SwarmView,
  remaining: RemainingNodes,
) {
  if (holdLabelOf(member) !== null) return `${machine.id} has the label skep.hold`;
  if (machine.standby) return `${machine.id} is in Standby`;
  const dataHold =
    pool.localData === 'Protect'
      ? (localDataHold(cluster, { machine, member }, swarm, 'remove') ??
        volatileDataHold(cluster, { machine, member }, swarm, 'remove'))
      : null;
  if (dataHold)
    return `${machine.id} is retained, because ${dataHold.why}; ${offerCommand('to let skep delete the node with its disk', REMEDIATION_COMMANDS.discardNodeData(cluster, member.hostname))}`;
  const stopped = permanentlyStoppedByDrain(member, swarm);
  return stopped ? `${stopped.service.name} would not restart: ${stopped.why}` : remaining.tryRemove(member);
}

interface RemainingNodes {
  /** Moves all of this node's tasks to the remaining nodes. On failure, moves none and returns the reason. */
  tryRemove(member: Member): string | null;
}

/**
 * Returns a simulation of a scale-down, in which nodes are removed one by one. Each removal uses up capacity on the
 * remaining nodes, so all accepted removals are possible together.
 * @param isWindowDeclared the spec declares a maintenance window, so brief outages are acceptable
 */
function simulateRemainingNodes(swarm: SwarmView, isWindowDeclared: boolean): RemainingNodes {
  const services = new Map(swarm.services.map((service) => [service.id, service]));
  const capacities = new Map(
    capacitiesOf(swarm.members.filter(acceptsTasks), swarm).map((capacity) => [capacity.member.id, capacity]),
  );
  const running = new Map<string, number>();
  for (const { serviceId, state, desired } of swarm.tasks)
    if (state === 'running' && desired === 'running') running.set(serviceId, (running.get(serviceId) ?? 0) + 1);
  const stopped = new Map<string, number>();

  /** Includes tasks that were moved here earlier. Excludes global services, which follow their nodes. */
  const tasksIn = (capacity: NodeCapacity): readonly ServiceView[] =>
    [...capacity.tasks].flatMap(([id, count]) => {
      const service = services.get(id);
      return service && !service.mode.startsWith('global') ? Array<ServiceView>(count).fill(service) : [];
    });

  /**
   * Why a scale-down may not move `count` tasks of this service off the node, or null if it may. Jobs never move, and
   * services labelled `skep.drain=surge`, `skip` or `force` always may. Any other service needs resource reservations,
   * and at least half of its tasks must keep running unless the spec declares a maintenance window.
   */
  function reasonCannotMove(service: ServiceView, count: number, { hostname }: Member): string | null {
    const { id, name, reservations } = service;
    if (isJob(service)) return `job ${name} is running on ${hostname}`;
    if (['surge', 'skip', 'force'].includes(drainModeOf(service) ?? '')) return null;
    if (reservations.nanoCpus + reservations.memoryBytes === 0)
      return `${name} on ${hostname} has no reservations, so its resource needs are unknown (set --reserve-memory)`;
    const total = running.get(id) ?? 0;
    const remaining = total - (stopped.get(id) ?? 0) - count;
    if (isWindowDeclared || remaining >= Math.ceil(total / 2)) return null;
    const impact =
      total === 1 ? `has its only task on ${hostname}` : `would briefly run only ${remaining} of ${total} tasks`;
    return `${name} ${impact} (label it skep.drain=surge)`;
  }

  return {
    tryRemove(member) {
      const capacity = capacities.get(member.id);
      if (!capacity) return `${member.hostname} accepts no tasks`;
      const tasks = tasksIn(capacity);
      const counts = new Map(tasks.map((service) => [service, capacity.tasks.get(service.id) ?? 0]));
      for (const [service, count] of counts) {
        const reason = reasonCannotMove(service, count, member);
        if (reason !== null) return reason;
      }
      capacities.delete(member.id);
      const changed = placeTasks(tasks, capacities);
      if (changed === null) capacities.set(member.id, capacity);
      else for (const [{ id }, count] of counts) stopped.set(id, (stopped.get(id) ?? 0) + count);
      for (const updated of changed ?? []) capacities.set(updated.member.id, updated);
      return changed === null ? NO_CAPACITY : null;
    },
  };
}

function totalTasksOf({ tasks }: NodeCapacity): number {
  let sum = 0;
  for (const count of tasks.values()) sum += count;
  return sum;
}

/**
 * Places tasks as Docker does: on the node with the fewest tasks of that service, then the fewest overall. Small tasks
 * go first, which is the worst case for the others. Returns the updated capacity of the nodes that received a task,
 * or null if a task does not fit.
 */
function placeTasks(
  tasks: readonly ServiceView[],
  capacities: ReadonlyMap<NodeId, NodeCapacity>,
): readonly NodeCapacity[] | null {
  const changed = new Map<NodeId, NodeCapacity>();
  const smallFirst = [...tasks].sort((a, b) => a.reservations.memoryBytes - b.reservations.memoryBytes);
  for (const service of smallFirst) {
    let best: NodeCapacity | null = null;
    for (const [id, original] of capacities) {
      const capacity = changed.get(id) ?? original;
      const extraServiceTasks = best ? (capacity.tasks.get(service.id) ?? 0) - (best.tasks.get(service.id) ?? 0) : -1;
      const isBetter =
        extraServiceTasks < 0 ||
        (extraServiceTasks === 0 && best !== null && totalTasksOf(capacity) < totalTasksOf(best));
      if (isBetter && canPlace(capacity, service)) best = capacity;
    }
    if (best === null) return null;
    changed.set(best.member.id, capacityAfterPlacing(best, service));
  }
  return [...changed.values()];
}
