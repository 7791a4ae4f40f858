import type { Hold } from '../../../model/hold.ts';
import { type CheckedNode, circuitBreakerReason } from '../healing/circuit-breaker.ts';
import { type LeavingNode, manualAvailabilityHold, sortByRemovalOrder } from '../leaving-nodes.ts';
import { isJoining, isLeaving, type Node } from '../nodes.ts';
import { isReplacementInProgress, sparesIn } from './in-progress.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/** The actions currently allowed in this pool. */
export interface WorkerRolloutLimits {
  /** Healthy nodes beyond the declared count may be removed. */
  readonly mayShrink: boolean;
  /** Maximum number of replacements that may start now. */
  readonly maxStarts: number;
  /** Maximum number of machines that may be created for upcoming replacements. */
  readonly maxPrepared: number;
  /** Unavailable outdated nodes may be removed. */
  readonly mayRemoveUnavailable: boolean;
  /** False if no more nodes will be replaced, so spare machines are removed. */
  readonly keepSpares: boolean;
}

interface WorkerRolloutPlan {
  readonly leavingNodes: readonly LeavingNode[];
  /** Machines wanted above the declared count. */
  readonly surge: number;
  /** The number of healthy surplus nodes that may not be removed yet. */
  readonly kept: number;
  /** Holds for manually drained or paused nodes, if they are the reason that no outdated node can be replaced. */
  readonly holds: readonly Hold[];
}

/**
 * Chooses the workers to remove from a pool, and how many extra (surge) machines to create as replacements. Removing
 * surplus nodes must leave the declared count available. Removing outdated nodes must leave that count minus
 * `maxUnavailable`. Nodes that are already unavailable do not count against these limits.
 */
export function planWorkers(
  cluster: string,
  snapshot: PoolSnapshot,
  limits: WorkerRolloutLimits,
  checkedNodes: readonly CheckedNode[],
): WorkerRolloutPlan {
  const { pool, poolNodes, available, outdated } = snapshot;
  const order = sortByRemovalOrder(poolNodes, outdated);
  let surplusCount = available.size - pool.count;
  let deferredCount = 0;
  const leavingNodes = new Map<Node, LeavingNode>();
  const remove = (node: Node): void => {
    const isOutdated = outdated.has(node);
    leavingNodes.set(node, {
      node,
      why: isOutdated ? OUTDATED_REASON : surplusReason(snapshot),
      intent: isOutdated ? 'replace' : 'remove',
    });
    if (available.has(node)) surplusCount -= 1;
  };
  for (const node of snapshot.excess) {
    if (isMemberStateUnknown(node)) continue;
    const isUnreachable = isEngineUnreachable(node);
    if (!available.has(node) && !isUnreachable) remove(node);
    else if (!limits.mayShrink) deferredCount += 1;
    else if (isUnreachable ? surplusCount >= 0 : surplusCount > 0) remove(node);
  }
  if (!limits.keepSpares) for (const node of sparesIn(snapshot)) remove(node);
  const remainingOutdated = order.filter((node) => outdated.has(node) && !leavingNodes.has(node));
  for (const node of remainingOutdated)
    if (isLeaving(node) || (limits.mayRemoveUnavailable && isFreelyRemovable(snapshot, node, checkedNodes)))
      remove(node);
  let startedCount = 0;
  const remainingBudget = (): number => surplusCount + pool.rollout.maxUnavailable;
  for (const node of snapshot.replaceable) {
    if (leavingNodes.has(node) || startedCount >= limits.maxStarts || remainingBudget() <= 0) continue;
    remove(node);
    startedCount += 1;
  }
  const remainingCount = snapshot.replaceable.filter((node) => !leavingNodes.has(node)).length;
  const dueCount = Math.max(limits.maxStarts - startedCount, limits.maxPrepared);
  const surge = poolNodes.length > pool.count ? 0 : Math.min(pool.rollout.maxSurge, dueCount, remainingCount);
  const isReplacementDue = limits.maxStarts > 0 || isReplacementInProgress(snapshot);
  const holds =
    isReplacementDue && remainingCount > 0 && surge <= 0 && leavingNodes.size === 0
      ? poolNodes.flatMap((node) => manualAvailabilityHold(cluster, node, `replace outdated nodes of ${pool.name}`))
      : [];
  return { leavingNodes: [...leavingNodes.values()], surge: Math.max(0, surge), kept: deferredCount, holds };
}

export const OUTDATED_REASON = 'it was created from another machine spec';

const surplusReason = ({ pool, poolNodes }: PoolSnapshot): string =>
  `${pool.name}: ${pool.count} declared, ${poolNodes.length} present`;

/**
 * Whether a new leader has not heard from this node yet, so that skep must leave it alone. False for a node that is
 * joining or already leaving.
 */
const isMemberStateUnknown = (node: Node): boolean =>
  node.member?.state === 'unknown' && !isJoining(node.member) && !isLeaving(node);

/**
 * Whether the engine is unreachable although the swarm lists the node as ready. Its tasks may be running, but it does
 * not count as available.
 */
const isEngineUnreachable = ({ machine, member }: Node): boolean =>
  machine.state === 'running' && machine.engine === null && member?.state === 'ready' && !isJoining(member);

/**
 * Whether an outdated node can be removed without counting against `maxUnavailable`: it was never admitted, or it is
 * down and healing's circuit breaker is closed. False while its state is unknown or its join is in progress.
 */
function isFreelyRemovable(
  { pool, available }: PoolSnapshot,
  node: Node,
  checkedNodes: readonly CheckedNode[],
): boolean {
  const { machine, member } = node;
  if (available.has(node) || machine.state === 'unknown') return false;
  if (member === null) return machine.engine === null || machine.engine.swarm !== 'pending';
  if (isJoining(member)) return member.state !== 'unknown';
  const isDown = machine.state === 'stopped' || member.state === 'down' || member.state === 'disconnected';
  return isDown && circuitBreakerReason(node, pool, checkedNodes) === null;
}
