import { SKEP } from '../../../model/commands.ts';
import { clampToRange, type DesiredPool } from '../../../model/desired.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { PoolSize, PoolSizes } from '../../../model/policy/pool-size.ts';
import type { Intent } from '../../../model/record.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { findIdleNodes, type IdleNodes } from '../drains/idle.ts';
import { isAdmitted, isAvailable, isLeaving, type Node } from '../nodes.ts';
import { isScaling } from '../record.ts';
import { outsideWindow } from '../rollout/pace.ts';
import { isLive, type Situation } from '../situation.ts';
import { hasQuorum } from './machines.ts';
import { type Growth, growthFor, isUnscheduled, type PoolProgress, sampleNode, sum } from './pending-tasks.ts';

/**
 * Autoscaling for pools whose `count` is a range. A pool scales up for unschedulable tasks, never for load, because
 * Docker does not move running tasks to a new node. It scales down once fewer nodes have sufficed for `idleAfter`. The
 * sizes are persisted on the record, and the next plan acts on them.
 */
export interface AutoscalePlan {
  /** The sizes to persist. Undefined if no pool has a range. */
  readonly sizes?: PoolSizes;
  /** The user-facing autoscaling status, by pool. */
  readonly says: Readonly<Record<string, string>>;
  /** Delay until the next reconciliation. Null to wait for the next resync. */
  readonly lookAgainMs: number | null;
}

/** Polling interval while Docker is scheduling new tasks, because it emits no event when it has finished. */
const SCHEDULING_RECHECK_MS = 1_000;

/**
 * @param counted the nodes that count toward their pool's size
 * @param isRolling outdated nodes are being replaced
 */
export function planSizes(at: Situation, counted: readonly Node[], isRolling: boolean): AutoscalePlan {
  const pools = at.desired.pools.map((pool) => poolProgressOf(pool, counted, at));
  const ranged = pools.filter(({ pool }) => pool.range !== null);
  if (ranged.length === 0) return { says: {}, lookAgainMs: null };
  const before = new Map(ranged.map((one) => [one, sizeBefore(one, at)]));
  if (!isLive(at) || !at.isDocumented || !hasQuorum(at.swarm))
    return { sizes: byName(before), says: {}, lookAgainMs: null };
  const growth = growthFor(pools, at);
  const isOpen = at.mayShrink && !isRolling && outsideWindow(at, '') === null;
  const judged = isOpen ? ranged.filter((one) => mayShrink(one, before.get(one), growth, at.now)) : [];
  // Pools scale up in spec order, and scale down in reverse order.
  const asks = judged.map(({ pool, here }) => ({ pool, here, most: here.length - minimumSizeOf(pool, at) })).reverse();
  const idle = findIdleNodes(asks, at);
  const after = new Map(
    [...before].map(([one, was]) => {
      const next = sizeAfter(was, neededIn(one, growth, idle.get(one.pool.name), at), idleMs(one), at.now);
      return [one, withFacts(next, was, one, growth, at.now)];
    }),
  );
  const ends = [...after].flatMap(([one, { count, most, since }]) =>
    most < count ? [Math.max(0, since + idleMs(one) - at.now)] : [],
  );
  const lookAgainMs = Math.min(
    ...ends,
    at.swarm.tasks.some(isUnscheduled) ? SCHEDULING_RECHECK_MS : Number.POSITIVE_INFINITY,
  );
  return {
    sizes: byName(after),
    says: Object.fromEntries(
      [...after].map(([one, size]) => [
        one.pool.name,
        describeAutoscaling(one, size, growth, { idle: idle.get(one.pool.name), asked: scaleRequestFor(one.pool, at) }),
      ]),
    ),
    lookAgainMs: Number.isFinite(lookAgainMs) ? lookAgainMs : null,
  };
}

const byName = (sizes: ReadonlyMap<PoolProgress, PoolSize>): PoolSizes =>
  Object.fromEntries([...sizes].map(([{ pool }, size]) => [pool.name, size]));

const idleMs = ({ pool }: PoolProgress): number => pool.range?.idleAfterMs ?? 0;

function poolProgressOf(pool: DesiredPool, counted: readonly Node[], { record, now }: Situation): PoolProgress {
  const isLate = (since: number): boolean => now - since >= pool.health.startupTimeoutMs;
  const here = counted.filter(({ machine }) => machine.pool === pool.name);
  const outside = here.filter((node) => !isAdmitted(node));
  const joining = outside.filter(({ machine }) => !isLate(machine.createdAt));
  const lacking = Math.max(0, pool.count - here.length);
  const missing = isLate(record.sizes?.[pool.name]?.short ?? now) ? 0 : lacking;
  return { pool, here, joining, missing, isLate: joining.length < outside.length || missing < lacking };
}

/** The persisted size. A new range starts from the existing machines, and a changed range applies immediately. */
function sizeBefore({ pool, here }: PoolProgress, { record, now }: Situation): PoolSize {
  const known = record.sizes?.[pool.name];
  const count = known || !pool.range ? pool.count : clampToRange(pool.range, here.length);
  return known?.count === count ? known : { ...known, count, most: count, since: now };
}

/** The operator's active scale request for this pool. */
const scaleRequestFor = ({ name }: DesiredPool, { record, now }: Situation): Intent | undefined =>
  record.intents.find((intent) => intent.size?.pool === name && isScaling(intent, record, now));

/** The pool's minimum size: its `min`, or the operator's request. */
const minimumSizeOf = (pool: DesiredPool, at: Situation): number =>
  pool.range ? clampToRange(pool.range, scaleRequestFor(pool, at)?.size?.count ?? 0) : 0;

/** Whether to evaluate a scale-down. While any node is starting or unhealthy, all count as needed. */
function mayShrink(one: PoolProgress, was: PoolSize | undefined, growth: Growth, now: number): boolean {
  const { pool, here, joining, missing } = one;
  if (joining.length + missing > 0 || growth.wanted.has(pool.name)) return false;
  // All nodes were needed recently, so the result cannot matter until the idle period has elapsed.
  if (here.length <= pool.count && was?.most === pool.count && now - was.since < idleMs(one)) return false;
  return here.every((node) => isAvailable(node) || isLeaving(node) || !isAdmitted(node));
}

function neededIn({ pool, here }: PoolProgress, { more }: Growth, idle: IdleNodes | undefined, at: Situation): number {
  // A node marked for removal may be needed again, so use the actual count rather than the persisted one.
  const enough = idle ? here.length - idle.nodes.length : pool.count + (more.get(pool.name) ?? 0);
  return Math.min(pool.range?.max ?? enough, Math.max(enough, minimumSizeOf(pool, at)));
}

/**
 * Scales up immediately. Scales down after `idleAfterMs`, to the peak demand in that period, so a node is removed one
 * to two periods after it was last needed.
 */
function sizeAfter(was: PoolSize, need: number, idleAfterMs: number, now: number): PoolSize {
  if (need > was.count) return { ...was, count: need, most: need, since: now };
  const most = Math.max(was.most, need);
  if (now - was.since < idleAfterMs) return { ...was, most };
  // A change of `since` alone should not cause a record write.
  return most === was.count && need === most ? was : { ...was, count: most, most: need, since: now };
}

function withFacts(next: PoolSize, was: PoolSize, one: PoolProgress, { waiting }: Growth, now: number): PoolSize {
  const { short, ...rest } = next;
  const isShort = one.here.length < next.count && waiting.size > 0;
  const size = isShort ? { ...rest, short: short ?? now } : rest;
  const node = sampleNode(one) ?? was.node;
  return isSameJson(size, was) ? was : { ...size, ...(node && { node }) };
}

/** The user-facing autoscaling status of one pool: its size, its range and any pending change. */
function describeAutoscaling(
  { pool, here, joining, missing, isLate }: PoolProgress,
  { count, most, since }: PoolSize,
  { waiting, wanted }: Growth,
  { idle, asked }: { readonly idle: IdleNodes | undefined; readonly asked: Intent | undefined },
): string {
  const coming = joining.length + missing + Math.max(0, count - pool.count);
  const tasks = `${sum(waiting)} ${sum(waiting) === 1 ? 'task' : 'tasks'} of ${[...waiting.keys()].map(({ name }) => name).join(', ')}`;
  const { min = 0, max = 0 } = pool.range ?? {};
  const isFull = coming === 0 && count >= max && wanted.has(pool.name);
  const parts = [
    ...(isFull
      ? [
          `at maximum size, with no capacity for ${tasks}: ${SKEP.scale('NAME', pool.name, `${min}..${max + 1}`)} raises the limit`,
        ]
      : []),
    ...(coming > 0 ? [`${coming} more requested`] : []),
    ...(waiting.size > 0 && !isFull && (coming > 0 || wanted.has(pool.name)) ? [`no capacity yet for ${tasks}`] : []),
    ...(isLate ? ['a requested machine is overdue'] : []),
    ...(most < count && pool.range
      ? [`only ${most} needed, scaling down at ${formatUtcTime(since + pool.range.idleAfterMs)} unless demand rises`]
      : []),
    ...(asked?.size && asked.until !== null
      ? [`${asked.by} requested at least ${asked.size.count} until ${formatUtcTime(asked.until)}`]
      : []),
    ...(idle?.nodes.length === 0 && idle.objection ? [`cannot scale down: ${idle.objection}`] : []),
  ];
  const range = `${here.length} of ${min}–${max} nodes`;
  return [range, parts.join(', ')].filter((part) => part !== '').join('; ');
}
