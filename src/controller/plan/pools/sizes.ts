import { SKEP } from '../../../model/commands.ts';
import { clampToRange, type DesiredPool } from '../../../model/desired.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { PoolSize, PoolSizes } from '../../../model/policy/pool-size.ts';
import type { Intent } from '../../../model/record.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { findIdleNodes, type IdleNodes } from '../drains/idle.ts';
import { isAdmitted, isAvailable, isLeaving, type Node } from '../nodes.ts';
import { isScaling } from '../record.ts';
import { maintenanceWindowHold } from '../rollout/pace.ts';
import { isLive, type Situation } from '../situation.ts';
import { hasQuorum } from './machines.ts';
import { type Growth, growthFor, isUnscheduled, type PoolProgress, sampleNode, totalTasks } from './pending-tasks.ts';

/**
 * Autoscaling for pools whose `count` is a range. A pool scales up for unschedulable tasks, never for load, because
 * Docker does not move running tasks to a new node. It scales down once fewer nodes have sufficed for `idleAfter`. The
 * sizes are persisted on the record, and the next plan acts on them.
 */
export interface AutoscalePlan {
  /** The sizes to persist. Undefined if no pool has a range. */
  readonly sizes?: PoolSizes;
  /** The user-facing autoscaling status, by pool. */
  readonly statusByPool: Readonly<Record<string, string>>;
  /** Delay until the next reconciliation. Null to wait for the next resync. */
  readonly requeueAfterMs: number | null;
}

/** Polling interval while Docker is scheduling new tasks, because it emits no event when it has finished. */
const SCHEDULING_RECHECK_MS = 1_000;

/**
 * Decides the next size of each autoscaled pool. The sizes stay as they are if the spec is missing, the swarm is
 * unreachable or it has no quorum.
 * @param countedNodes the nodes that count toward their pool's size
 * @param isRolling outdated nodes are being replaced
 */
export function planSizes(situation: Situation, countedNodes: readonly Node[], isRolling: boolean): AutoscalePlan {
  const pools = situation.desired.pools.map((pool) => poolProgressOf(pool, countedNodes, situation));
  const autoscaledPools = pools.filter(({ pool }) => pool.range !== null);
  if (autoscaledPools.length === 0) return { statusByPool: {}, requeueAfterMs: null };
  const previousSizes = new Map(autoscaledPools.map((progress) => [progress, previousSize(progress, situation)]));
  if (!isLive(situation) || !situation.hasSpec || !hasQuorum(situation.swarm))
    return { sizes: byName(previousSizes), statusByPool: {}, requeueAfterMs: null };
  const growth = growthFor(pools, situation);
  const isScaleDownAllowed = situation.mayShrink && !isRolling && maintenanceWindowHold(situation, '') === null;
  const scaleDownCandidates = isScaleDownAllowed
    ? autoscaledPools.filter((progress) => mayShrink(progress, previousSizes.get(progress), growth, situation.now))
    : [];
  // Pools scale up in spec order, and scale down in reverse order.
  const idleQueries = scaleDownCandidates
    .map(({ pool, poolNodes }) => ({ pool, poolNodes, maxRemovals: poolNodes.length - minimumSizeOf(pool, situation) }))
    .reverse();
  const idle = findIdleNodes(idleQueries, situation);
  const nextSizes = new Map(
    [...previousSizes].map(([progress, previous]) => {
      const next = nextSize(
        previous,
        requiredNodeCount(progress, growth, idle.get(progress.pool.name), situation),
        idleMs(progress),
        situation.now,
      );
      return [progress, withObservations(next, previous, progress, growth, situation.now)];
    }),
  );
  const scaleDownDelays = [...nextSizes].flatMap(([progress, { count, most, since }]) =>
    most < count ? [Math.max(0, since + idleMs(progress) - situation.now)] : [],
  );
  const nextCheckMs = Math.min(
    ...scaleDownDelays,
    situation.swarm.tasks.some(isUnscheduled) ? SCHEDULING_RECHECK_MS : Number.POSITIVE_INFINITY,
  );
  return {
    sizes: byName(nextSizes),
    statusByPool: Object.fromEntries(
      [...nextSizes].map(([progress, size]) => [
        progress.pool.name,
        describeAutoscaling(situation.record.cluster, progress, size, growth, {
          idle: idle.get(progress.pool.name),
          scaleRequest: scaleRequestFor(progress.pool, situation),
        }),
      ]),
    ),
    requeueAfterMs: Number.isFinite(nextCheckMs) ? nextCheckMs : null,
  };
}

const byName = (sizes: ReadonlyMap<PoolProgress, PoolSize>): PoolSizes =>
  Object.fromEntries([...sizes].map(([{ pool }, size]) => [pool.name, size]));

const idleMs = ({ pool }: PoolProgress): number => pool.range?.idleAfterMs ?? 0;

/**
 * Counts the nodes that a pool is still waiting for. Those that exceed the startup timeout make the pool overdue
 * instead.
 */
function poolProgressOf(pool: DesiredPool, countedNodes: readonly Node[], { record, now }: Situation): PoolProgress {
  const isLate = (since: number): boolean => now - since >= pool.health.startupTimeoutMs;
  const poolNodes = countedNodes.filter(({ machine }) => machine.pool === pool.name);
  const unadmitted = poolNodes.filter((node) => !isAdmitted(node));
  const joining = unadmitted.filter(({ machine }) => !isLate(machine.createdAt));
  const shortfall = Math.max(0, pool.count - poolNodes.length);
  const missing = isLate(record.sizes?.[pool.name]?.short ?? now) ? 0 : shortfall;
  return { pool, poolNodes, joining, missing, isOverdue: joining.length < unadmitted.length || missing < shortfall };
}

/**
 * The size from which autoscaling continues, normally the one on the record. A pool that has just become autoscaled
 * starts from its existing machines, and a changed range applies immediately.
 */
function previousSize({ pool, poolNodes }: PoolProgress, { record, now }: Situation): PoolSize {
  const recorded = record.sizes?.[pool.name];
  const count = recorded || !pool.range ? pool.count : clampToRange(pool.range, poolNodes.length);
  return recorded?.count === count ? recorded : { ...recorded, count, most: count, since: now };
}

/** The operator's active scale request for this pool. */
const scaleRequestFor = ({ name }: DesiredPool, { record, now }: Situation): Intent | undefined =>
  record.intents.find((intent) => intent.size?.pool === name && isScaling(intent, record, now));

/**
 * The pool's minimum size: its `min`, or an operator's active scale request, limited to the range. 0 if the pool is not
 * autoscaled.
 */
const minimumSizeOf = (pool: DesiredPool, situation: Situation): number =>
  pool.range ? clampToRange(pool.range, scaleRequestFor(pool, situation)?.size?.count ?? 0) : 0;

/**
 * Whether to search the pool for idle nodes to remove. All nodes count as needed while any is starting or unhealthy,
 * while pending tasks could use the pool, or if all were needed within the current idle period.
 */
function mayShrink(progress: PoolProgress, previous: PoolSize | undefined, growth: Growth, now: number): boolean {
  const { pool, poolNodes, joining, missing } = progress;
  if (joining.length + missing > 0 || growth.eligiblePools.has(pool.name)) return false;
  // All nodes were needed recently, so the result cannot matter until the idle period has elapsed.
  if (poolNodes.length <= pool.count && previous?.most === pool.count && now - previous.since < idleMs(progress))
    return false;
  return poolNodes.every((node) => isAvailable(node) || isLeaving(node) || !isAdmitted(node));
}

/**
 * The number of nodes that the pool needs now, within its range: fewer by its idle nodes, or more for pending tasks.
 * @param idle undefined if no scale-down was evaluated
 */
function requiredNodeCount(
  { pool, poolNodes }: PoolProgress,
  { additionalNodes }: Growth,
  idle: IdleNodes | undefined,
  situation: Situation,
): number {
  // A node marked for removal may be needed again, so use the actual count rather than the persisted one.
  const required = idle ? poolNodes.length - idle.nodes.length : pool.count + (additionalNodes.get(pool.name) ?? 0);
  return Math.min(pool.range?.max ?? required, Math.max(required, minimumSizeOf(pool, situation)));
}

/**
 * The pool's next size, in which `most` is the peak demand since `since`. Scales up immediately. Scales down after
 * `idleAfterMs`, to the peak demand in that period, so a node is removed one to two periods after it was last needed.
 */
function nextSize(previous: PoolSize, required: number, idleAfterMs: number, now: number): PoolSize {
  if (required > previous.count) return { ...previous, count: required, most: required, since: now };
  const most = Math.max(previous.most, required);
  if (now - previous.since < idleAfterMs) return { ...previous, most };
  // A change of `since` alone should not cause a record write.
  return most === previous.count && required === most
    ? previous
    : { ...previous, count: most, most: required, since: now };
}

/**
 * Adds two observations to the next size: a sample node, and the time (`short`) since which the pool has lacked nodes
 * while tasks are pending. A new sample alone returns the previous size, so it causes no record write.
 */
function withObservations(
  next: PoolSize,
  previous: PoolSize,
  progress: PoolProgress,
  { pendingTasks }: Growth,
  now: number,
): PoolSize {
  const { short, ...rest } = next;
  const lacksNodes = progress.poolNodes.length < next.count && pendingTasks.size > 0;
  const size = lacksNodes ? { ...rest, short: short ?? now } : rest;
  const node = sampleNode(progress) ?? previous.node;
  return isSameJson(size, previous) ? previous : { ...size, ...(node && { node }) };
}

/** The user-facing autoscaling status of one pool: its size, its range and any pending change. */
function describeAutoscaling(
  cluster: string,
  { pool, poolNodes, joining, missing, isOverdue }: PoolProgress,
  { count, most, since }: PoolSize,
  { pendingTasks, eligiblePools }: Growth,
  { idle, scaleRequest }: { readonly idle: IdleNodes | undefined; readonly scaleRequest: Intent | undefined },
): string {
  const pendingNodeCount = joining.length + missing + Math.max(0, count - pool.count);
  const tasks = `${totalTasks(pendingTasks)} ${totalTasks(pendingTasks) === 1 ? 'task' : 'tasks'} of ${[...pendingTasks.keys()].map(({ name }) => name).join(', ')}`;
  const { min = 0, max = 0 } = pool.range ?? {};
  const isAtMaximum = pendingNodeCount === 0 && count >= max && eligiblePools.has(pool.name);
  const parts = [
    ...(isAtMaximum
      ? [
          `at maximum size, with no capacity for ${tasks}: ${SKEP.scale(cluster, pool.name, `${min}..${max + 1}`)} raises the limit`,
        ]
      : []),
    ...(pendingNodeCount > 0 ? [`${pendingNodeCount} more requested`] : []),
    ...(pendingTasks.size > 0 && !isAtMaximum && (pendingNodeCount > 0 || eligiblePools.has(pool.name))
      ? [`no capacity yet for ${tasks}`]
      : []),
    ...(isOverdue ? ['a requested machine is overdue'] : []),
    ...(most < count && pool.range
      ? [`only ${most} needed, scaling down at ${formatUtcTime(since + pool.range.idleAfterMs)} unless demand rises`]
      : []),
    ...(scaleRequest?.size && scaleRequest.until !== null
      ? [`${scaleRequest.by} requested at least ${scaleRequest.size.count} until ${formatUtcTime(scaleRequest.until)}`]
      : []),
    ...(idle?.nodes.length === 0 && idle.blockedReason ? [`cannot scale down: ${idle.blockedReason}`] : []),
  ];
  const range = `${poolNodes.length} of ${min}–${max} nodes`;
  return [range, parts.join(', ')].filter((part) => part !== '').join('; ');
}
