import type { ClusterRecord } from '../../../model/record.ts';
import { isManagerChangeInProgress, raftOf } from '../../../model/swarm/quorum.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { type Leaver, sortByRemovalOrder } from '../leavers.ts';
import { isJoining, type Node } from '../nodes.ts';
import { isDemoted } from './in-progress.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';
import { OUTDATED } from './workers-turn.ts';

interface ManagersTurn {
  /** Nodes that have left Raft or never joined it. */
  readonly leavers: readonly Leaver[];
  /** Nodes that are still in Raft, in demotion order. */
  readonly retiring: readonly Node[];
  /** Machines wanted above the declared count. */
  readonly surge: 0 | 1;
}

/**
 * Managers surge by exactly one. A new manager must be reachable before an old one is demoted, and only nodes outside
 * Raft are drained and removed (safety.md 2).
 * @param mayPrepare the replacement for the next outdated manager may be created
 * @param isAborted no further manager is replaced
 */
export function planManagersTurn(
  now: PoolSnapshot,
  swarm: SwarmView,
  record: ClusterRecord,
  { mayPrepare, isAborted }: { readonly mayPrepare: boolean; readonly isAborted: boolean },
): ManagersTurn {
  const { pool, here, outdated } = now;
  const order = sortByRemovalOrder(here, outdated);
  const inRaft = order.filter(({ member }) => member?.manager || member?.role === 'manager');
  const retiring = [...inRaft.filter((n) => !isLeader(n)), ...inRaft.filter(isLeader)]
    .sort((a, b) => Number(outdated.has(b)) - Number(outdated.has(a)))
    .filter((n, i) => outdated.has(n) || i < inRaft.length - pool.count);
  const demoted = order.filter(isDemoted);
  const fresh = order.filter((n) => wasNeverManager(n, record));
  const hasOutdated = inRaft.some((n) => outdated.has(n));
  // While an outdated manager remains, one extra manager is needed to replace it.
  const wanted = Math.max(0, pool.count + (hasOutdated && !isAborted ? 1 : 0) - inRaft.length);
  const good = fresh.filter((n) => !outdated.has(n));
  const tooMany = good.slice(0, Math.max(0, good.length - wanted));
  const leavers: Leaver[] = [
    ...demoted.map(
      (node): Leaver => ({
        node,
        why: 'the node was demoted, and is never promoted again',
        intent: 'replace',
        replaced: true,
      }),
    ),
    ...fresh.filter((n) => outdated.has(n)).map((node): Leaver => ({ node, why: OUTDATED, intent: 'replace' })),
    ...tooMany.map((node): Leaver => ({ node, why: `${pool.name}: ${pool.count} declared`, intent: 'remove' })),
  ];
  const raft = raftOf(swarm.members);
  const isWhole = raft.n === pool.count && raft.reachable === raft.n && !isManagerChangeInProgress(raft);
  const surge = mayPrepare && isWhole && here.length === pool.count && now.replaceable.length > 0 ? 1 : 0;
  return { leavers, retiring, surge };
}

const isLeader = ({ member }: Node): boolean => member?.manager?.leader === true;

function wasNeverManager({ machine, member }: Node, record: ClusterRecord): boolean {
  if (machine.engine === null || machine.engine.isManager) return false;
  if (record.swarmId === null && machine.id === record.founder) return false;
  if (member === null) return machine.engine.swarm === 'inactive';
  return isJoining(member) && member.role === 'worker' && member.manager === null;
}
