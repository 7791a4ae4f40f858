import type { DesiredPool } from '../../../model/desired.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { PoolSize } from '../../../model/policy/pool-size.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, canPlace, capacitiesOf, capacityAfterPlacing, type NodeCapacity } from '../drains/placement.ts';
import { HOLD_BACK, intentOf, isAdmitted, type Node, ownLabels } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { nextZones, takenNames } from './machines.ts';

/** A pool with its existing and pending nodes. */
export interface PoolProgress {
  readonly pool: DesiredPool;
  /** The nodes that count toward its size. */
  readonly here: readonly Node[];
  /** Those that are joining and within their startup timeout. Pending tasks can wait for them. */
  readonly joining: readonly Node[];
  /** The number of requested machines not created yet. Pending tasks can wait for them too. */
  readonly missing: number;
  /** A machine is overdue, so no task waits for this pool. */
  readonly isLate: boolean;
}

/** Task count by service. */
export type Tasks = ReadonlyMap<ServiceView, number>;

export interface Growth {
  /** The number of additional nodes needed, by pool name. */
  readonly more: ReadonlyMap<string, number>;
  /** Pending tasks that have no node. */
  readonly waiting: Tasks;
  /** Names of the pools whose nodes could run a pending task. */
  readonly wanted: ReadonlySet<string>;
}

/** Docker has not tried to schedule the task yet. */
export const isUnscheduled = ({ nodeId, state }: TaskView): boolean =>
  nodeId === null && (state === 'new' || state === 'allocated');

/**
 * Job tasks have the desired state `complete`. A task that is waiting for its predecessor to exit has `ready`, and
 * needs no capacity of its own.
 */
const isWaiting = ({ nodeId, state, desired }: TaskView): boolean =>
  nodeId === null && state === 'pending' && (desired === 'running' || desired === 'complete');

/**
 * Computes the new nodes that pending tasks need. skep simulates placement itself, because Docker's message names only
 * the first filter that each node fails. No node is added for a task that it would not help.
 */
export function growthFor(pools: readonly PoolProgress[], at: LiveSituation): Growth {
  const { swarm } = at;
  const without = swarm.tasks.filter(isWaiting);
  const waiting = countByService(without, swarm);
  if (waiting.size === 0) return { more: new Map(), waiting, wanted: new Set() };
  const open = swarm.members.filter((m) => acceptsTasks(m) || intentOf(m) === HOLD_BACK);
  const coming = pools.flatMap((one) =>
    one.pool.availability === 'active' ? emptyNodes(one, 0, one.missing, at) : [],
  );
  const homeless = pack(waiting, [...capacitiesOf(open, swarm), ...coming]).left;
  // Docker may refuse a task that fits according to the simulation.
  const refused = countByService(
    without.filter(({ detail }) => detail?.startsWith('no suitable node')),
    swarm,
  );
  const more = new Map<string, number>();
  const wanted = new Set<string>();
  let left = homeless;
  for (const one of pools) {
    const { name, count, range } = one.pool;
    if (range === null) continue;
    const most = Math.min(range.max - count, sum(left));
    const { left: rest, used } = pack(left, one.isLate ? [] : emptyNodes(one, one.missing, most, at));
    left = rest;
    if (used > 0) more.set(name, used);
    const [any] = emptyNodes({ ...one, joining: [] }, 0, 1, at);
    if (any && [...homeless.keys(), ...refused.keys()].some((service) => fitsOnNode(any, service))) wanted.add(name);
  }
  return { more, waiting, wanted };
}

export const sum = (tasks: Tasks): number => [...tasks.values()].reduce((all, count) => all + count, 0);

/** Excludes global services, which follow their nodes. */
function countByService(tasks: readonly TaskView[], { services }: SwarmView): Tasks {
  const byId = new Map(services.map((service) => [service.id, service]));
  const counts = new Map<ServiceView, number>();
  for (const { serviceId } of tasks) {
    const service = byId.get(serviceId);
    if (service && !service.mode.startsWith('global')) counts.set(service, (counts.get(service) ?? 0) + 1);
  }
  return counts;
}

/**
 * Whether the task could run on the node (swarmkit, scheduler/filter.go, PlatformFilter). A new node's devices are not
 * known in advance, so no pool scales up for them.
 */
function fitsOnNode(room: NodeCapacity, service: ServiceView): boolean {
  const { os, arch } = room.member.platform;
  const isMadeFor = (one: { readonly os: string; readonly arch: string }): boolean =>
    (one.os === '' || one.os === os) && (one.arch === '' || registryArch(one.arch) === registryArch(arch));
  const { platforms = [], hasDevices } = service;
  const isUnseen = room.free === null;
  return !hasDevices && (isUnseen || platforms.length === 0 || platforms.some(isMadeFor)) && canPlace(room, service);
}

const registryArch = (arch: string): string => ({ x86_64: 'amd64', aarch64: 'arm64' })[arch] ?? arch;

/** First-fit decreasing bin packing. `used` is the number of nodes up to and including the last one used. */
function pack(tasks: Tasks, rooms: readonly NodeCapacity[]): { readonly left: Tasks; readonly used: number } {
  const now = [...rooms];
  const left = new Map<ServiceView, number>();
  let used = 0;
  const sizeOf = ({ reservations }: ServiceView) => reservations;
  const largestFirst = [...tasks].sort(
    ([a], [b]) =>
      sizeOf(b).memoryBytes - sizeOf(a).memoryBytes ||
      sizeOf(b).nanoCpus - sizeOf(a).nanoCpus ||
      (a.id < b.id ? -1 : 1),
  );
  for (const [service, count] of largestFirst) {
    let rest = count;
    for (let i = 0; i < now.length && rest > 0; i++) {
      for (let room = now[i]; room && rest > 0 && fitsOnNode(room, service); room = now[i]) {
        now[i] = capacityAfterPlacing(room, service);
        rest -= 1;
        used = Math.max(used, i + 1);
      }
    }
    if (rest > 0) left.set(service, rest);
  }
  return { left, used };
}

/**
 * The resources and platform of a typical node in the pool. Null if none has been observed. Capacity then counts as
 * unlimited, so that one node is created and can be measured.
 */
export function sampleNode({ pool, here }: PoolProgress): PoolSize['node'] | null {
  const known = here.filter((node) => isAdmitted(node) && node.member?.state === 'ready');
  const { member } = known.find(({ machine }) => machine.hash === pool.machineHash) ?? known[0] ?? {};
  return member ? { machineHash: pool.machineHash, resources: member.resources, platform: member.platform } : null;
}

/**
 * Simulated capacity, with only global tasks, of the joining nodes and of the next `count` machines after `skipped`
 * others.
 */
function emptyNodes(one: PoolProgress, skipped: number, count: number, at: LiveSituation): readonly NodeCapacity[] {
  const { pool, here, joining } = one;
  const { swarm, record } = at;
  const kept = record.sizes?.[pool.name]?.node;
  const like = sampleNode(one) ?? (kept?.machineHash === pool.machineHash ? kept : null);
  const zones = [
    ...(skipped === 0 ? joining.map(({ machine }) => machine.zone) : []),
    ...nextMachineZones(one, skipped, count, at),
  ];
  const members = zones.map((zone, i): Member => {
    const id = `new ${pool.name} ${skipped + i}` as NodeId;
    return {
      id,
      hostname: id,
      version: 0,
      address: null,
      role: pool.role,
      availability: 'active',
      state: 'ready',
      manager: pool.role === 'manager' ? { leader: false, reachability: 'reachable' } : null,
      labels: ownLabels(pool, { zone }, { labels: {} }),
      engineVersion: '',
      engineLabels: here[0]?.member?.engineLabels ?? {},
      resources: like?.resources ?? { nanoCpus: 0, memoryBytes: 0 },
      platform: like?.platform ?? swarm.members[0]?.platform ?? { os: 'linux', arch: '' },
    };
  });
  const everywhere = swarm.services.filter(({ mode }) => mode === 'global');
  return capacitiesOf(members, swarm).map((room) =>
    everywhere.reduce((left, service) => (canPlace(left, service) ? capacityAfterPlacing(left, service) : left), room),
  );
}

/** The zones of the next machines. A spec that lists its hosts may provide fewer than requested. */
function nextMachineZones(
  { pool, here }: PoolProgress,
  skipped: number,
  count: number,
  at: LiveSituation,
): readonly string[] {
  const names = takenNames(at);
  const machines = here.map(({ machine }) => machine);
  const seen = [...new Set(machines.map(({ zone }) => zone))];
  const all =
    at.desired.namedBy === 'document'
      ? pool.listed.filter(({ id }) => !names.has(id)).map(({ zone }) => zone)
      : nextZones(pool.zones.length > 0 ? pool : { ...pool, zones: seen }, machines, skipped + count);
  return all.slice(skipped, skipped + count);
}
