import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import type { NodeId } from '../../../model/ids.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { DRAIN_MODES } from '../../../model/swarm/label-table.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, Resources, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';

/** Tasks by node, cached per view. Views are immutable, and one plan queries many nodes. */
const tasksByNodeCache = new WeakMap<readonly TaskView[], ReadonlyMap<NodeId, readonly TaskView[]>>();

/** All tasks assigned to a node, including terminated ones, sorted by ID. */
export function tasksOn(node: NodeId, { tasks }: Pick<SwarmView, 'tasks'>): readonly TaskView[] {
  let byNode = tasksByNodeCache.get(tasks);
  if (!byNode) {
    byNode = groupByNode(tasks);
    tasksByNodeCache.set(tasks, byNode);
  }
  return byNode.get(node) ?? NONE;
}

const NONE: readonly TaskView[] = [];

function groupByNode(tasks: readonly TaskView[]): ReadonlyMap<NodeId, readonly TaskView[]> {
  const byNode = new Map<NodeId, TaskView[]>();
  for (const task of tasks) {
    if (task.nodeId === null) continue;
    const nodeTasks = byNode.get(task.nodeId);
    if (nodeTasks) nodeTasks.push(task);
    else byNode.set(task.nodeId, [task]);
  }
  for (const nodeTasks of byNode.values()) nodeTasks.sort((a, b) => (a.id < b.id ? -1 : 1));
  return byNode;
}

export const isJob = ({ mode }: ServiceView): boolean => mode === 'replicated-job' || mode === 'global-job';

/**
 * Whether Docker paused a failed update before it reached every task. Any further update of the service resumes it, and
 * a task that moves is created from the failed spec.
 */
export const isUpdatePaused = ({ id }: ServiceView, { tasks }: SwarmView): boolean =>
  tasks.some((task) => task.serviceId === id && task.spared);

/** Tells the operator how to clear a hold that a service's paused update causes. */
export const pausedUpdateRemedy = (cluster: string, { name }: ServiceView): NextStep =>
  commandStep('', REMEDIATION_COMMANDS.rollBack(cluster, name), ', or update the service to a working spec');

/**
 * The service's drain mode, from the label `skep.drain`, or null. `wait`: never forced. `skip`: neither awaited nor
 * checked. `force`: the drain proceeds even if the service is unhealthy. `surge`: moved start-first before the drain.
 */
export function drainModeOf({ labels }: ServiceView): 'wait' | 'skip' | 'force' | 'surge' | null {
  return DRAIN_MODES.find((mode) => mode === labels[LABEL.drain]) ?? null;
}

/** Services with a lower number move first. A non-numeric label counts as 0. */
export function drainOrder({ labels }: ServiceView): number {
  const order = Number(labels[LABEL.drainOrder] || 0);
  return Number.isFinite(order) ? order : 0;
}

/** A node's remaining capacity for tasks. */
export interface NodeCapacity {
  readonly member: Member;
  /** Null if the engine does not report its resources, which then do not limit placement. */
  readonly free: Resources | null;
  readonly hostPorts: ReadonlySet<string>;
  /** Task count by service ID. */
  readonly tasks: ReadonlyMap<string, number>;
}

/**
 * Whether the node accepts new tasks. The state `unknown` is normal after a leader change and never counts as
 * unhealthy.
 */
export const acceptsTasks = ({ availability, state }: Member): boolean =>
  availability === 'active' && (state === 'ready' || state === 'unknown');

/** Whether a task still occupies its node's resources and ports, as swarmkit counts them (scheduler/nodeinfo.go). */
export const occupiesNode = ({ state }: TaskView): boolean => !TERMINAL_STATES.has(state);
const TERMINAL_STATES = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);

/**
 * The remaining capacity of each node. Tasks count with their service's current reservations, although an older task
 * may still have the previous ones.
 */
export function capacitiesOf(candidates: readonly Member[], swarm: SwarmView): readonly NodeCapacity[] {
  const cached = capacityCaches.get(swarm.tasks);
  const { services, capacities } = cached?.source === swarm.services ? cached : createCapacityCache(swarm);
  return candidates.map((member) => {
    const capacity = capacities.get(member) ?? remainingCapacity(member, servicesOn(member.id, services, swarm));
    capacities.set(member, capacity);
    return capacity;
  });
}

type ServicesById = ReadonlyMap<string, ServiceView>;
interface CapacityCache {
  readonly source: readonly ServiceView[];
  readonly services: ServicesById;
  readonly capacities: WeakMap<Member, NodeCapacity>;
}
/** Capacity cache per view. Views are immutable, so each node is computed once. */
const capacityCaches = new WeakMap<readonly TaskView[], CapacityCache>();

function createCapacityCache({ services, tasks }: SwarmView): CapacityCache {
  const cache = {
    source: services,
    services: new Map(services.map((s) => [s.id, s])),
    capacities: new WeakMap<Member, NodeCapacity>(),
  };
  capacityCaches.set(tasks, cache);
  return cache;
}

const servicesOn = (node: NodeId, services: ServicesById, swarm: SwarmView): readonly ServiceView[] =>
  tasksOn(node, swarm).flatMap((task) => (occupiesNode(task) ? (services.get(task.serviceId) ?? []) : []));

/** The node's capacity after subtracting its tasks. `services` has one entry for each task. */
function remainingCapacity(member: Member, services: readonly ServiceView[]): NodeCapacity {
  const tasks = new Map<string, number>();
  for (const { id } of services) tasks.set(id, (tasks.get(id) ?? 0) + 1);
  const remaining = (resource: keyof Resources): number =>
    services.reduce((sum, s) => sum - s.reservations[resource], member.resources[resource]);
  const reportsResources = member.resources.nanoCpus > 0 || member.resources.memoryBytes > 0;
  return {
    member,
    free: reportsResources ? { nanoCpus: remaining('nanoCpus'), memoryBytes: remaining('memoryBytes') } : null,
    hostPorts: new Set(services.flatMap(({ hostPorts }) => hostPorts)),
    tasks,
  };
}

/** The capacity that remains after placing a task of this service. */
export function capacityAfterPlacing(
  capacity: NodeCapacity,
  { id, reservations, hostPorts }: ServiceView,
): NodeCapacity {
  return {
    member: capacity.member,
    free: capacity.free && {
      nanoCpus: capacity.free.nanoCpus - reservations.nanoCpus,
      memoryBytes: capacity.free.memoryBytes - reservations.memoryBytes,
    },
    hostPorts: new Set([...capacity.hostPorts, ...hostPorts]),
    tasks: new Map([...capacity.tasks, [id, (capacity.tasks.get(id) ?? 0) + 1]]),
  };
}

interface NodeFilter {
  readonly isMet: (capacity: NodeCapacity, service: ServiceView) => boolean;
  /** The explanation if no node passes the filter. */
  readonly explain: (service: ServiceView, other: string) => string;
}

/** The scheduler's node filters (swarmkit, scheduler/filter.go), most informative first. */
const NODE_FILTERS: readonly NodeFilter[] = [
  {
    isMet: ({ member }, { constraints }) => meetsConstraints(constraints, member),
    explain: ({ constraints }, other) => `no ${other}schedulable node satisfies ${constraints.join(' and ')}`,
  },
  {
    isMet: ({ free }, { reservations }) =>
      free === null || (reservations.nanoCpus <= free.nanoCpus && reservations.memoryBytes <= free.memoryBytes),
    explain: ({ reservations }, other) => `no ${other}eligible node has ${describeResources(reservations)} available`,
  },
  {
    isMet: ({ hostPorts }, service) => service.hostPorts.every((port) => !hostPorts.has(port)),
    explain: ({ hostPorts }, other) => `host port ${hostPorts.join(', ')} is in use on every ${other}eligible node`,
  },
  {
    isMet: ({ tasks }, { id, maxReplicasPerNode }) =>
      maxReplicasPerNode === 0 || (tasks.get(id) ?? 0) < maxReplicasPerNode,
    explain: ({ maxReplicasPerNode }, other) =>
      `every ${other}eligible node has reached the limit of ${maxReplicasPerNode} (max_replicas_per_node)`,
  },
];

export const canPlace = (capacity: NodeCapacity, service: ServiceView): boolean =>
  NODE_FILTERS.every(({ isMet }) => isMet(capacity, service));

/**
 * Returns why none of these nodes can run a task of this service, or null if one can.
 * @param other the word before "node" in the message. Empty if the task is not leaving a node
 */
export function unschedulableReason(
  service: ServiceView,
  capacities: readonly NodeCapacity[],
  other: 'other ' | '' = 'other ',
): string | null {
  if (capacities.length === 0) return `no ${other}node is schedulable`;
  let remaining = capacities;
  for (const { isMet, explain } of NODE_FILTERS) {
    remaining = remaining.filter((capacity) => isMet(capacity, service));
    if (remaining.length === 0) return explain(service, other);
  }
  return null;
}

function describeResources({ nanoCpus, memoryBytes }: Resources): string {
  const cpus = nanoCpus > 0 ? [`${nanoCpus / 1e9} CPUs`] : [];
  const memory = memoryBytes > 0 ? [`${Math.round(memoryBytes / 2 ** 20)} MiB`] : [];
  return [...cpus, ...memory].join(' and ');
}

/** The nodes that can currently run another task of this service. */
export function nodesFor(service: ServiceView, swarm: SwarmView): readonly Member[] {
  return capacitiesOf(swarm.members.filter(acceptsTasks), swarm)
    .filter((capacity) => canPlace(capacity, service))
    .map(({ member }) => member);
}

/** A task that has to move to another node. */
export interface DisplacedTask {
  readonly task: TaskView;
  readonly service: ServiceView;
}

/**
 * Assigns a node to each displaced task, by task ID, or null if no node has capacity.
 *
 * This is a greedy best fit: tasks with the fewest candidate nodes go first, then those with the largest reservations,
 * each to the node with the least free capacity. It can miss a valid placement, and Docker's spread strategy can fail
 * where it succeeds. Both cases are rare, and are left to the operator.
 */
export function placeDisplacedTasks(
  displaced: readonly DisplacedTask[],
  capacities: readonly NodeCapacity[],
): ReadonlyMap<string, NodeId | null> {
  const tightestFirst = [...capacities].sort(byFreeCapacity);
  const services = new Map(displaced.map(({ service }) => [service.id, service]));
  const fitting = new Map(
    [...services].map(([id, service]) => [id, tightestFirst.filter((capacity) => canPlace(capacity, service))]),
  );
  const candidatesOf = ({ service }: DisplacedTask): readonly NodeCapacity[] => fitting.get(service.id) ?? [];
  const order = [...displaced].sort(
    (a, b) =>
      candidatesOf(a).length - candidatesOf(b).length ||
      b.service.reservations.memoryBytes - a.service.reservations.memoryBytes ||
      b.service.reservations.nanoCpus - a.service.reservations.nanoCpus ||
      (a.task.id < b.task.id ? -1 : 1),
  );
  /** The updated capacity of nodes that have already been assigned a task. */
  const changed = new Map<NodeId, NodeCapacity>();
  return new Map(
    order.map((entry) => {
      const untouched = candidatesOf(entry).find(({ member }) => !changed.has(member.id));
      const fits = [...changed.values()].filter((capacity) => canPlace(capacity, entry.service));
      const tightest = [...fits, ...(untouched ? [untouched] : [])].sort(byFreeCapacity)[0];
      if (tightest) changed.set(tightest.member.id, capacityAfterPlacing(tightest, entry.service));
      return [entry.task.id, tightest?.member.id ?? null];
    }),
  );
}

/** Sorts the node with the least free memory first, then by free CPU, then by ID. */
function byFreeCapacity(a: NodeCapacity, b: NodeCapacity): number {
  const freeA = a.free ?? UNLIMITED_RESOURCES;
  const freeB = b.free ?? UNLIMITED_RESOURCES;
  return (
    freeA.memoryBytes - freeB.memoryBytes || freeA.nanoCpus - freeB.nanoCpus || (a.member.id < b.member.id ? -1 : 1)
  );
}
const UNLIMITED_RESOURCES = { memoryBytes: Number.MAX_SAFE_INTEGER, nanoCpus: Number.MAX_SAFE_INTEGER };
