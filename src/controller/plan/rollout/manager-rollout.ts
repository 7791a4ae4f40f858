import type { ClusterRecord } from '../../../model/record.ts';
import { isManagerChangeInProgress, raftOf } from '../../../model/swarm/quorum.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { type LeavingNode, sortByRemovalOrder } from '../leaving-nodes.ts';
import { isJoining, type Node } from '../nodes.ts';
import { isDemoted } from './in-progress.ts';
import { isRemovalHeld, type PoolSnapshot } from './pool-snapshots.ts';
import { OUTDATED_REASON } from './workers-turn.ts';

interface ManagerRolloutLimits {
  /** The replacement for the next outdated manager may be created. */
  readonly mayPrepare: boolean;
  /** No further manager is replaced. */
  readonly isAborted: boolean;
  /** A machine may be created for the data of an outdated manager. */
  readonly hasDataTurn?: boolean;
  /** See `DataTurn`. */
  readonly unneeded?: Node | undefined;
}

interface ManagerRolloutPlan {
  /** Nodes that have left Raft or never joined it. */
  readonly leavingNodes: readonly LeavingNode[];
  /** Nodes that are still in Raft, in demotion order. */
  readonly retiring: readonly Node[];
  /** Machines wanted above the declared count. */
  readonly surge: 0 | 1;
}

/**
 * Decides which managers to demote, which nodes of their pool to remove, and whether to create a replacement. The pool
 * has at most one extra machine (its surge). A new manager must be reachable before an old one is demoted, and only
 * nodes outside Raft are drained and removed (safety.md 2).
 */
export function planManagerRollout(
  snapshot: PoolSnapshot,
  swarm: SwarmView,
  record: ClusterRecord,
  { mayPrepare, isAborted, hasDataTurn = false, unneeded }: ManagerRolloutLimits,
): ManagerRolloutPlan {
  const { pool, poolNodes, outdated } = snapshot;
  const order = sortByRemovalOrder(poolNodes, outdated);
  const inRaft = order.filter(({ member }) => member?.manager || member?.role === 'manager');
  const leaderLast = [...inRaft.filter((node) => !isLeader(node)), ...inRaft.filter(isLeader)];
  const excessCount = inRaft.length - pool.count;
  const held = new Set(excessCount > 0 ? inRaft.filter((node) => isRemovalHeld(record, node, pool, swarm)) : []);
  // Every outdated manager retires first, then as many others as still exceed the declared count, held ones last.
  const retiring = leaderLast
    .sort((a, b) => Number(outdated.has(b)) - Number(outdated.has(a)) || Number(held.has(a)) - Number(held.has(b)))
    .filter((node, i) => (unneeded ? node === unneeded : outdated.has(node) || i < excessCount));
  const demoted = order.filter(isDemoted);
  const awaitingPromotion = order.filter((node) => wasNeverManager(node, record));
  const hasOutdated = inRaft.some((node) => outdated.has(node));
  // While an outdated manager remains, one extra manager is needed to replace it.
  const neededCount = Math.max(0, pool.count + (hasOutdated && !isAborted && !unneeded ? 1 : 0) - inRaft.length);
  const upToDate = awaitingPromotion.filter((node) => !outdated.has(node));
  const surplus = upToDate.slice(0, Math.max(0, upToDate.length - neededCount));
  const leavingNodes: LeavingNode[] = [
    ...demoted.map(
      (node): LeavingNode => ({
        node,
        why: 'the node was demoted, and is never promoted again',
        intent: 'replace',
        replaced: true,
      }),
    ),
    ...awaitingPromotion
      .filter((node) => outdated.has(node))
      .map((node): LeavingNode => ({ node, why: OUTDATED_REASON, intent: 'replace' })),
    ...surplus.map((node): LeavingNode => ({ node, why: `${pool.name}: ${pool.count} declared`, intent: 'remove' })),
  ];
  const raft = raftOf(swarm.members);
  const isRaftHealthy = raft.n === pool.count && raft.reachable === raft.n && !isManagerChangeInProgress(raft);
  const needsReplacement = hasDataTurn || (mayPrepare && snapshot.replaceable.length > 0);
  const surge = poolNodes.length === pool.count && isRaftHealthy && needsReplacement ? 1 : 0;
  return { leavingNodes, retiring, surge };
}

const isLeader = ({ member }: Node): boolean => member?.manager?.leader === true;

/**
 * Whether a node of the manager pool is still waiting to join or be promoted. False if its engine is unreachable, and
 * for the founder of a swarm that is not recorded yet.
 */
function wasNeverManager({ machine, member, isReassigned }: Node, record: ClusterRecord): boolean {
  if (machine.engine === null || machine.engine.isManager) return false;
  if (record.swarmId === null && machine.id === record.founder) return false;
  if (member === null) return machine.engine.swarm === 'inactive';
  return (isReassigned ?? isJoining(member)) && member.role === 'worker' && member.manager === null;
}
