import type { Hold } from '../../../model/hold.ts';
import { type CheckedNode, circuitBreakerReason } from '../healing/circuit-breaker.ts';
import { type Leaver, manualAvailabilityHold, sortByRemovalOrder } from '../leavers.ts';
import { isJoining, isLeaving, type Node } from '../nodes.ts';
import { isReplacementInProgress, sparesIn } from './in-progress.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/** The actions currently allowed in this pool. */
export interface WorkerRolloutLimits {
  /** Healthy nodes beyond the declared count may be removed. */
  readonly shrink: boolean;
  /** Maximum number of replacements that may start now. */
  readonly begin: number;
  /** Maximum number of machines that may be created for upcoming replacements. */
  readonly prepare: number;
  /** Unavailable outdated nodes may be removed. */
  readonly clear: boolean;
  /** False if no more nodes will be replaced, so spare machines are removed. */
  readonly keepSpares: boolean;
}

interface WorkersTurn {
  readonly leavers: readonly Leaver[];
  /** Machines wanted above the declared count. */
  readonly surge: number;
  /** The number of healthy surplus nodes that may not be removed yet. */
  readonly kept: number;
  /** Holds for manually drained or paused nodes, if they are the reason that no outdated node can be replaced. */
  readonly holds: readonly Hold[];
}

/**
 * Chooses the workers to remove from a pool. Removing surplus nodes must leave the declared count available. Removing
 * outdated nodes must leave that count minus `maxUnavailable`. Nodes that are already unavailable use no budget.
 */
export function planWorkers(now: PoolSnapshot, may: WorkerRolloutLimits, all: readonly CheckedNode[]): WorkersTurn {
  const { pool, here, available, outdated } = now;
  const order = sortByRemovalOrder(here, outdated);
  let spare = available.size - pool.count;
  let kept = 0;
  const leavers = new Map<Node, Leaver>();
  const leave = (node: Node): void => {
    const isOld = outdated.has(node);
    leavers.set(node, { node, why: isOld ? OUTDATED : tooMany(now), intent: isOld ? 'replace' : 'remove' });
    if (available.has(node)) spare -= 1;
  };
  for (const node of now.excess) {
    if (isMemberStateUnknown(node)) continue;
    const silent = isEngineUnreachable(node);
    if (!available.has(node) && !silent) leave(node);
    else if (!may.shrink) kept += 1;
    else if (silent ? spare >= 0 : spare > 0) leave(node);
  }
  if (!may.keepSpares) for (const node of sparesIn(now)) leave(node);
  const rest = order.filter((n) => outdated.has(n) && !leavers.has(n));
  for (const node of rest) if (isLeaving(node) || (may.clear && isFreelyRemovable(now, node, all))) leave(node);
  let begun = 0;
  const room = (): number => spare + pool.rollout.maxUnavailable;
  for (const node of now.replaceable) {
    if (leavers.has(node) || begun >= may.begin || room() <= 0) continue;
    leave(node);
    begun += 1;
  }
  const left = now.replaceable.filter((n) => !leavers.has(n)).length;
  const due = Math.max(may.begin - begun, may.prepare);
  const surge = here.length > pool.count ? 0 : Math.min(pool.rollout.maxSurge, due, left);
  const isDue = may.begin > 0 || isReplacementInProgress(now);
  const holds =
    isDue && left > 0 && surge <= 0 && leavers.size === 0
      ? here.flatMap((n) => manualAvailabilityHold(n, `replace outdated nodes of ${pool.name}`))
      : [];
  return { leavers: [...leavers.values()], surge: Math.max(0, surge), kept, holds };
}

export const OUTDATED = 'it was created from another machine spec';

const tooMany = ({ pool, here }: PoolSnapshot): string =>
  `${pool.name}: ${pool.count} declared, ${here.length} present`;

/** A new leader has not heard from the node yet. Its state is unknown, so skep leaves it alone. */
const isMemberStateUnknown = (node: Node): boolean =>
  node.member?.state === 'unknown' && !isJoining(node.member) && !isLeaving(node);

/**
 * The engine is unreachable although the swarm lists the node as ready. Its tasks may be running, but it does not count
 * as available.
 */
const isEngineUnreachable = ({ machine, member }: Node): boolean =>
  machine.state === 'running' && machine.engine === null && member?.state === 'ready' && !isJoining(member);

/**
 * Whether an outdated node can be removed without using budget: it was never admitted, or it is down and the circuit
 * breaker is closed.
 */
function isFreelyRemovable({ pool, available }: PoolSnapshot, node: Node, all: readonly CheckedNode[]): boolean {
  const { machine, member } = node;
  if (available.has(node) || machine.state === 'unknown') return false;
  if (member === null) return machine.engine === null || machine.engine.swarm !== 'pending';
  if (isJoining(member)) return member.state !== 'unknown';
  const isDown = machine.state === 'stopped' || member.state === 'down' || member.state === 'disconnected';
  return isDown && circuitBreakerReason(node, pool, all) === null;
}
