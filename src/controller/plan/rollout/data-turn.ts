import type { Rollout } from '../../../model/record.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import { isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { isDemoted, sparesIn } from './in-progress.ts';
import type { RolloutGate } from './pace.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * The rollout's side of `rollout.moveData`, which `data-moves/` plans. A node with data never becomes `replaceable`: it
 * only gets an extra node, and is removed like any other once its data has moved.
 */

export interface DataTurnInput {
  readonly pools: readonly PoolSnapshot[];
  /** The state after this reconciliation. */
  readonly rollout: Rollout | null;
  /** True if no node without data remains to be replaced. */
  readonly isTurn: boolean;
  /** The usual gate, except that the extra node for the data does not close it. */
  gateFor(snapshot: PoolSnapshot): RolloutGate;
}

export interface DataTurn {
  /** The pool that may launch and admit one extra node. */
  readonly surgePool?: string;
  /** An extra node that no data will move to. It is removed, although an outdated node remains. */
  readonly unneeded?: Node;
}

/** Whether the pool has more nodes than declared, and only data keeps an outdated one from leaving. */
export function hasDataSurge(
  { pool, poolNodes, outdated, replaceable }: PoolSnapshot,
  situation: LiveSituation,
): boolean {
  if (poolNodes.length <= pool.count || replaceable.length > 0) return false;
  // A demoted manager can get new data while it waits for the confirmation of its address.
  const isShrinking = poolNodes.some(
    (node) => isLeaving(node) || (pool.role === 'manager' && isDemoted(node) && !hasGuardedData(node, situation)),
  );
  return !isShrinking && [...outdated].some((node) => hasGuardedData(node, situation));
}

/** The pool with its extra node counted as declared, so that the node settles and is checked like any new one. */
export const withDataSurgeDeclared = (snapshot: PoolSnapshot, situation: LiveSituation): PoolSnapshot =>
  snapshot.pool.rollout.moveData && hasDataSurge(snapshot, situation)
    ? { ...snapshot, pool: { ...snapshot.pool, count: snapshot.poolNodes.length - sparesIn(snapshot).length } }
    : snapshot;
