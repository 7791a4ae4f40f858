import { CURES } from '../../../model/commands.ts';
import type { NodeId } from '../../../model/ids.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { DRAIN_MODES } from '../../../model/swarm/label-table.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, Resources, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';

/** Tasks by node, kept for each view. A view never changes, and one plan asks for many nodes. */
const known = new WeakMap<readonly TaskView[], ReadonlyMap<NodeId, readonly TaskView[]>>();

/** All tasks that were placed on a node, ended ones too, in order of id. */
export function tasksOn(node: NodeId, { tasks }: Pick<SwarmView, 'tasks'>): readonly TaskView[] {
  let byNode = known.get(tasks);
  if (!byNode) {
    byNode = group(tasks);
    known.set(tasks, byNode);
  }
  return byNode.get(node) ?? NONE;
}

const NONE: readonly TaskView[] = [];

function group(tasks: readonly TaskView[]): ReadonlyMap<NodeId, readonly TaskView[]> {
  const byNode = new Map<NodeId, TaskView[]>();
  for (const task of tasks) {
    if (task.nodeId === null) continue;
    const there = byNode.get(task.nodeId);
    if (there) there.push(task);
    else byNode.set(task.nodeId, [task]);
  }
  for (const there of byNode.values()) there.sort((a, b) => (a.id < b.id ? -1 : 1));
  return byNode;
}

export const isJob = ({ mode }: ServiceView): boolean => mode === 'replicated-job' || mode === 'global-job';

/**
 * Docker paused a failed update of this service before it reached every task. Any further update of the service begins
 * that one again, and a task that moves is made from the spec that failed.
 */
export const isUpdatePaused = ({ id }: ServiceView, { tasks }: SwarmView): boolean =>
  tasks.some((task) => task.serviceId === id && task.spared);

/** What ends such a pause, as the release of a hold. */
export const endOfPause = ({ name }: ServiceView): string => `${CURES.rollBack(name)}, or update it to what works`;

/**
 * How a service wants to be drained, by its label `skep.drain`. `wait`: never forced. `skip`: neither waited for nor checked.
 * `force`: goes on without it being well. `surge`: moved start-first before the drain. Null: none of these.
 */
export function drainManner({ labels }: ServiceView): 'wait' | 'skip' | 'force' | 'surge' | null {
  return DRAIN_MODES.find((manner) => manner === labels[LABEL.drain]) ?? null;
}

/** Services with a lower number move first. A label that is no number counts as 0. */
export function drainOrder({ labels }: ServiceView): number {
  const order = Number(labels[LABEL.drainOrder] || 0);
  return Number.isFinite(order) ? order : 0;
}

/** What a node has left for more tasks. */
export interface Room {
  readonly member: Member;
  /** Null: the engine does not say what it has, so resources do not keep tasks away. */
  readonly free: Resources | null;
  readonly hostPorts: ReadonlySet<string>;
  /** How many tasks run there, by service id. */
  readonly tasks: ReadonlyMap<string, number>;
}

/** Whether the node takes new tasks. The state `unknown` is normal after a leader change and never counts as bad. */
export const takesTasks = ({ availability, state }: Member): boolean =>
  availability === 'active' && (state === 'ready' || state === 'unknown');

/** Whether a task still uses resources and ports of its node, as swarmkit counts them (scheduler/nodeinfo.go). */
export const isThere = ({ state }: TaskView): boolean => !ENDED.has(state);
const ENDED = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);

/**
 * What nodes have left. Each task counts with what its service reserves now, though an older task may reserve what its
 * service did then.
 */
export function roomsOf(candidates: readonly Member[], swarm: SwarmView): readonly Room[] {
  const before = knownRooms.get(swarm.tasks);
  const { services, rooms } = before?.of === swarm.services ? before : roomsAnew(swarm);
  return candidates.map((member) => {
    const room = rooms.get(member) ?? roomBeside(member, servicesOn(member.id, services, swarm));
    rooms.set(member, room);
    return room;
  });
}

type ById = ReadonlyMap<string, ServiceView>;
interface Rooms {
  readonly of: readonly ServiceView[];
  readonly services: ById;
  readonly rooms: WeakMap<Member, Room>;
}
/** The rooms that were computed for each view. Views never change, so each room is computed once. */
const knownRooms = new WeakMap<readonly TaskView[], Rooms>();

function roomsAnew({ services, tasks }: SwarmView): Rooms {
  const anew = { of: services, services: new Map(services.map((s) => [s.id, s])), rooms: new WeakMap<Member, Room>() };
  knownRooms.set(tasks, anew);
  return anew;
}

const servicesOn = (node: NodeId, services: ById, swarm: SwarmView): readonly ServiceView[] =>
  tasksOn(node, swarm).flatMap((task) => (isThere(task) ? (services.get(task.serviceId) ?? []) : []));

function roomBeside(member: Member, services: readonly ServiceView[]): Room {
  const tasks = new Map<string, number>();
  for (const { id } of services) tasks.set(id, (tasks.get(id) ?? 0) + 1);
  const left = (of: keyof Resources): number =>
    services.reduce((sum, s) => sum - s.reservations[of], member.resources[of]);
  const isTold = member.resources.nanoCpus > 0 || member.resources.memoryBytes > 0;
  return {
    member,
    free: isTold ? { nanoCpus: left('nanoCpus'), memoryBytes: left('memoryBytes') } : null,
    hostPorts: new Set(services.flatMap(({ hostPorts }) => hostPorts)),
    tasks,
  };
}

/** The room that is left once a task of this service is there. */
export function taken(room: Room, { id, reservations, hostPorts }: ServiceView): Room {
  return {
    member: room.member,
    free: room.free && {
      nanoCpus: room.free.nanoCpus - reservations.nanoCpus,
      memoryBytes: room.free.memoryBytes - reservations.memoryBytes,
    },
    hostPorts: new Set([...room.hostPorts, ...hostPorts]),
    tasks: new Map([...room.tasks, [id, (room.tasks.get(id) ?? 0) + 1]]),
  };
}

interface Demand {
  readonly isMet: (room: Room, service: ServiceView) => boolean;
  /** Why no node is left, when none meets the demand. */
  readonly why: (service: ServiceView) => string;
}

/** What a task needs from a node (swarmkit, scheduler/filter.go). The reason that explains most comes first. */
const DEMANDS: readonly Demand[] = [
  {
    isMet: ({ member }, { constraints }) => meetsConstraints(constraints, member),
    why: ({ constraints }) => `no other node that takes tasks meets ${constraints.join(' and ')}`,
  },
  {
    isMet: ({ free }, { reservations }) =>
      free === null || (reservations.nanoCpus <= free.nanoCpus && reservations.memoryBytes <= free.memoryBytes),
    why: ({ reservations }) => `no other node that it may run on has ${describe(reservations)} left`,
  },
  {
    isMet: ({ hostPorts }, service) => service.hostPorts.every((port) => !hostPorts.has(port)),
    why: ({ hostPorts }) => `host port ${hostPorts.join(', ')} is taken on every other node that it may run on`,
  },
  {
    isMet: ({ tasks }, { id, maxReplicasPerNode }) =>
      maxReplicasPerNode === 0 || (tasks.get(id) ?? 0) < maxReplicasPerNode,
    why: ({ maxReplicasPerNode }) =>
      `every other node that it may run on has its ${maxReplicasPerNode} (max_replicas_per_node)`,
  },
];

export const canHold = (room: Room, service: ServiceView): boolean =>
  DEMANDS.every(({ isMet }) => isMet(room, service));

/** Returns why none of these nodes can hold a task of this service. Null: one can. */
export function whyNowhere(service: ServiceView, rooms: readonly Room[]): string | null {
  if (rooms.length === 0) return 'no other node takes tasks';
  let left = rooms;
  for (const { isMet, why } of DEMANDS) {
    left = left.filter((room) => isMet(room, service));
    if (left.length === 0) return why(service);
  }
  return null;
}

function describe({ nanoCpus, memoryBytes }: Resources): string {
  const cpus = nanoCpus > 0 ? [`${nanoCpus / 1e9} CPUs`] : [];
  const memory = memoryBytes > 0 ? [`${Math.round(memoryBytes / 2 ** 20)} MiB`] : [];
  return [...cpus, ...memory].join(' and ');
}

/** The nodes that could now hold another task of this service. */
export function nodesFor(service: ServiceView, swarm: SwarmView): readonly Member[] {
  return roomsOf(swarm.members.filter(takesTasks), swarm)
    .filter((room) => canHold(room, service))
    .map(({ member }) => member);
}

/** A task that has to move to another node. */
export interface Displaced {
  readonly task: TaskView;
  readonly service: ServiceView;
}

/**
 * Finds a node for each displaced task, by task id. Null: no node has room.
 * The search is greedy: tasks with the fewest possible nodes come first, then those that reserve most, and each goes to
 * the node with the least room left. A better order may find room where this finds none. Docker, which spreads tasks,
 * may find none where this does. Both are rare, and then the operator is asked.
 */
export function whereTo(displaced: readonly Displaced[], rooms: readonly Room[]): ReadonlyMap<string, NodeId | null> {
  const tightestFirst = [...rooms].sort(byFree);
  const services = new Map(displaced.map(({ service }) => [service.id, service]));
  const fitting = new Map(
    [...services].map(([id, service]) => [id, tightestFirst.filter((room) => canHold(room, service))]),
  );
  const placesOf = ({ service }: Displaced): readonly Room[] => fitting.get(service.id) ?? [];
  const order = [...displaced].sort(
    (a, b) =>
      placesOf(a).length - placesOf(b).length ||
      b.service.reservations.memoryBytes - a.service.reservations.memoryBytes ||
      b.service.reservations.nanoCpus - a.service.reservations.nanoCpus ||
      (a.task.id < b.task.id ? -1 : 1),
  );
  /** The rooms that already got a task here, as they are now. */
  const changed = new Map<NodeId, Room>();
  return new Map(
    order.map((one) => {
      const untouched = placesOf(one).find(({ member }) => !changed.has(member.id));
      const fits = [...changed.values()].filter((room) => canHold(room, one.service));
      const tightest = [...fits, ...(untouched ? [untouched] : [])].sort(byFree)[0];
      if (tightest) changed.set(tightest.member.id, taken(tightest, one.service));
      return [one.task.id, tightest?.member.id ?? null];
    }),
  );
}

function byFree(a: Room, b: Room): number {
  const [left, right] = [a.free ?? UNTOLD, b.free ?? UNTOLD];
  return left.memoryBytes - right.memoryBytes || left.nanoCpus - right.nanoCpus || (a.member.id < b.member.id ? -1 : 1);
}
const UNTOLD = { memoryBytes: Number.MAX_SAFE_INTEGER, nanoCpus: Number.MAX_SAFE_INTEGER };
