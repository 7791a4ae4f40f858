import type { DesiredPool } from '../../../model/desired.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { PoolSize } from '../../../model/policy/pool-size.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, canPlace, capacitiesOf, capacityAfterPlacing, type NodeCapacity } from '../drains/placement.ts';
import { HOLD_BACK, intentOf, isAdmitted, managedLabels, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { nextZones, takenNames } from './machines.ts';

/** A pool with its existing and pending nodes. */
export interface PoolProgress {
  readonly pool: DesiredPool;
  /** The nodes that count toward its size. */
  readonly poolNodes: readonly Node[];
  /** Those that are joining and within their startup timeout. Pending tasks can wait for them. */
  readonly joining: readonly Node[];
  /** The number of requested machines not created yet. Pending tasks can wait for them too. */
  readonly missing: number;
  /** A machine is overdue, so no task waits for this pool. */
  readonly isOverdue: boolean;
}

/** Task count by service. */
export type TaskCounts = ReadonlyMap<ServiceView, number>;

export interface Growth {
  /** The number of additional nodes needed, by pool name. */
  readonly additionalNodes: ReadonlyMap<string, number>;
  /** Pending tasks that have no node. */
  readonly pendingTasks: TaskCounts;
  /** Names of the pools whose nodes could run a pending task. */
  readonly eligiblePools: ReadonlySet<string>;
}

/** Whether Docker has not tried to schedule the task yet. */
export const isUnscheduled = ({ nodeId, state }: TaskView): boolean =>
  nodeId === null && (state === 'new' || state === 'allocated');

/**
 * Whether the task should run, but Docker has found no node for it. Job tasks have the desired state `complete`. A task
 * that is waiting for its predecessor to exit has `ready`, and needs no capacity of its own.
 */
const isPendingWithoutNode = ({ nodeId, state, desired }: TaskView): boolean =>
  nodeId === null && state === 'pending' && (desired === 'running' || desired === 'complete');

/**
 * Computes how many nodes each autoscaled pool must add for the pending tasks, beyond those already requested. skep
 * simulates placement itself, because Docker's message names only the first filter that each node fails. No node is
 * added for a task that it would not help.
 */
export function growthFor(pools: readonly PoolProgress[], situation: LiveSituation): Growth {
  const { swarm } = situation;
  const unplacedTasks = swarm.tasks.filter(isPendingWithoutNode);
  const pendingTasks = countByService(unplacedTasks, swarm);
  if (pendingTasks.size === 0) return { additionalNodes: new Map(), pendingTasks, eligiblePools: new Set() };
  const schedulableMembers = swarm.members.filter((member) => acceptsTasks(member) || intentOf(member) === HOLD_BACK);
  const upcomingCapacity = pools.flatMap((progress) =>
    progress.pool.availability === 'active' ? emptyNodes(progress, 0, progress.missing, situation) : [],
  );
  const unplaceableTasks = pack(pendingTasks, [...capacitiesOf(schedulableMembers, swarm), ...upcomingCapacity]).left;
  // Docker may refuse a task that fits according to the simulation.
  const rejectedTasks = countByService(
    unplacedTasks.filter(({ detail }) => detail?.startsWith('no suitable node')),
    swarm,
  );
  const additionalNodes = new Map<string, number>();
  const eligiblePools = new Set<string>();
  let remaining = unplaceableTasks;
  for (const progress of pools) {
    const { name, count, range } = progress.pool;
    if (range === null) continue;
    const maxNewNodes = Math.min(range.max - count, totalTasks(remaining));
    const { left: stillUnplaced, used } = pack(
      remaining,
      progress.isOverdue ? [] : emptyNodes(progress, progress.missing, maxNewNodes, situation),
    );
    remaining = stillUnplaced;
    if (used > 0) additionalNodes.set(name, used);
    const [probeNode] = emptyNodes({ ...progress, joining: [] }, 0, 1, situation);
    if (
      probeNode &&
      [...unplaceableTasks.keys(), ...rejectedTasks.keys()].some((service) => fitsOnNode(probeNode, service))
    )
      eligiblePools.add(name);
  }
  return { additionalNodes, pendingTasks, eligiblePools };
}

/** Whether an autoscaled pool can add a node on which a task of this service fits. */
export const canScaleUpFor = (service: ServiceView, situation: LiveSituation): boolean =>
  situation.desired.pools.some((pool) => {
    if (pool.range === null || pool.count >= pool.range.max) return false;
    const poolNodes = situation.nodes.filter(({ machine }) => machine.pool === pool.name);
    const progress = { pool, poolNodes, joining: [], missing: 0, isOverdue: false };
    return emptyNodes(progress, 0, 1, situation).some((capacity) => fitsOnNode(capacity, service));
  });

export const totalTasks = (tasks: TaskCounts): number => [...tasks.values()].reduce((total, count) => total + count, 0);

/** Counts these tasks by service. Excludes global services, which follow their nodes. */
function countByService(tasks: readonly TaskView[], { services }: SwarmView): TaskCounts {
  const byId = new Map(services.map((service) => [service.id, service]));
  const counts = new Map<ServiceView, number>();
  for (const { serviceId } of tasks) {
    const service = byId.get(serviceId);
    if (service && !service.mode.startsWith('global')) counts.set(service, (counts.get(service) ?? 0) + 1);
  }
  return counts;
}

/**
 * Whether a task of the service could run on the node: it passes `canPlace`, and the platform matches if the node's is
 * known (swarmkit, scheduler/filter.go, PlatformFilter). False for a service that needs devices: a new node's devices
 * are not known in advance, so no pool scales up for them.
 */
function fitsOnNode(capacity: NodeCapacity, service: ServiceView): boolean {
  const { os, arch } = capacity.member.platform;
  const matchesPlatform = (platform: { readonly os: string; readonly arch: string }): boolean =>
    (platform.os === '' || platform.os === os) &&
    (platform.arch === '' || registryArch(platform.arch) === registryArch(arch));
  const { platforms = [], hasDevices } = service;
  const isCapacityUnknown = capacity.free === null;
  return (
    !hasDevices &&
    (isCapacityUnknown || platforms.length === 0 || platforms.some(matchesPlatform)) &&
    canPlace(capacity, service)
  );
}

export const registryArch = (arch: string): string => ({ x86_64: 'amd64', aarch64: 'arm64' })[arch] ?? arch;

/**
 * Places the tasks on the nodes with first-fit decreasing bin packing. `left` has the tasks that fit nowhere, and
 * `used` is the number of nodes up to and including the last one used.
 */
function pack(
  tasks: TaskCounts,
  initialCapacities: readonly NodeCapacity[],
): { readonly left: TaskCounts; readonly used: number } {
  const capacities = [...initialCapacities];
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
    let remaining = count;
    for (let i = 0; i < capacities.length && remaining > 0; i++) {
      for (
        let capacity = capacities[i];
        capacity && remaining > 0 && fitsOnNode(capacity, service);
        capacity = capacities[i]
      ) {
        capacities[i] = capacityAfterPlacing(capacity, service);
        remaining -= 1;
        used = Math.max(used, i + 1);
      }
    }
    if (remaining > 0) left.set(service, remaining);
  }
  return { left, used };
}

/**
 * The resources and platform to expect of the pool's new nodes, taken from a ready node, preferably an up-to-date one.
 * Null if no node is ready. Without a sample here or on the record, capacity counts as unlimited, so that one node is
 * created and can be measured.
 */
export function sampleNode({ pool, poolNodes }: PoolProgress): PoolSize['node'] | null {
  const readyNodes = poolNodes.filter((node) => isAdmitted(node) && node.member?.state === 'ready');
  const { member } = readyNodes.find(({ machine }) => machine.hash === pool.machineHash) ?? readyNodes[0] ?? {};
  return member ? { machineHash: pool.machineHash, resources: member.resources, platform: member.platform } : null;
}

/**
 * Simulates the capacity of a pool's future nodes, which run only global tasks: the next `count` machines after the
 * first `skipped`. If `skipped` is 0, the nodes that are still joining are included too.
 */
function emptyNodes(
  progress: PoolProgress,
  skipped: number,
  count: number,
  situation: LiveSituation,
): readonly NodeCapacity[] {
  const { pool, poolNodes, joining } = progress;
  const { swarm, record } = situation;
  const recordedSample = record.sizes?.[pool.name]?.node;
  const template = sampleNode(progress) ?? (recordedSample?.machineHash === pool.machineHash ? recordedSample : null);
  const zones = [
    ...(skipped === 0 ? joining.map(({ machine }) => machine.zone) : []),
    ...nextMachineZones(progress, skipped, count, situation),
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
      labels: managedLabels(pool, { zone }, { labels: {} }),
      engineVersion: '',
      engineLabels: poolNodes[0]?.member?.engineLabels ?? {},
      resources: template?.resources ?? { nanoCpus: 0, memoryBytes: 0 },
      platform: template?.platform ?? swarm.members[0]?.platform ?? { os: 'linux', arch: '' },
    };
  });
  const globalServices = swarm.services.filter(({ mode }) => mode === 'global');
  return capacitiesOf(members, swarm).map((capacity) =>
    globalServices.reduce(
      (remaining, service) => (canPlace(remaining, service) ? capacityAfterPlacing(remaining, service) : remaining),
      capacity,
    ),
  );
}

/**
 * The zones of the pool's next `count` machines after the first `skipped`. A spec that lists its hosts may provide
 * fewer than requested.
 */
function nextMachineZones(
  { pool, poolNodes }: PoolProgress,
  skipped: number,
  count: number,
  situation: LiveSituation,
): readonly string[] {
  const names = takenNames(situation);
  const machines = poolNodes.map(({ machine }) => machine);
  const observedZones = [...new Set(machines.map(({ zone }) => zone))];
  const zones =
    situation.desired.namedBy === 'document'
      ? pool.listed.filter(({ id }) => !names.has(id)).map(({ zone }) => zone)
      : nextZones(pool.zones.length > 0 ? pool : { ...pool, zones: observedZones }, machines, skipped + count);
  return zones.slice(skipped, skipped + count);
}
