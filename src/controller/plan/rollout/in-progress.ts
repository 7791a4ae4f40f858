import { MANAGERS } from '../../../model/ids.ts';
import { isAdmitted, isJoining, isLeaving, type Node } from '../nodes.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * Whether a node of the manager pool is a former manager, demoted by skep or manually: it is admitted, but is a worker
 * outside Raft. The caller must check the pool.
 */
export const isDemoted = ({ member, isReassigned }: Node): boolean =>
  !isReassigned && member !== null && !isJoining(member) && member.role === 'worker' && member.manager === null;

type PoolNodes = Pick<PoolSnapshot, 'pool' | 'poolNodes' | 'outdated'>;

/**
 * The pool's spares: machines above its count that were created for the next replacements but not yet admitted. They
 * run no tasks and are not in Raft, so they can safely be created while the previous replacement settles.
 */
export function sparesIn({ pool, poolNodes, outdated }: PoolNodes): readonly Node[] {
  if (outdated.size === 0) return [];
  const unadmitted = poolNodes.filter(
    (node) => !outdated.has(node) && !isAdmitted(node) && !isLeaving(node) && node.member?.role !== 'manager',
  );
  const newestFirst = unadmitted.sort((a, b) => b.machine.createdAt - a.machine.createdAt);
  // A demoted manager no longer counts, so its replacement is not a spare.
  const countedNodes = pool.name === MANAGERS ? poolNodes.filter((node) => !isDemoted(node)) : poolNodes;
  return newestFirst.slice(0, Math.max(0, countedNodes.length - pool.count));
}

/**
 * Whether a replacement is in progress and must be completed: a new node was admitted for an outdated one, or a node of
 * the pool is leaving.
 */
export function isReplacementInProgress(snapshot: PoolNodes): boolean {
  return (
    snapshot.poolNodes.length - sparesIn(snapshot).length > snapshot.pool.count || snapshot.poolNodes.some(isLeaving)
  );
}

/**
 * Whether the newest up-to-date node of all pools is a canary: the only such node in a pool with `rollout.canary`. No
 * further machine is created until the cluster has stayed healthy with it for the settle time.
 */
export function isCanaryNewest(pools: readonly PoolNodes[]): boolean {
  const admitted = pools.map((snapshot) => ({
    ...snapshot,
    good: snapshot.poolNodes.filter((node) => !snapshot.outdated.has(node) && isAdmitted(node)),
  }));
  const newestCreatedAt = ({ good }: { good: readonly Node[] }): number =>
    Math.max(0, ...good.map((node) => node.machine.createdAt));
  const [newest] = admitted.sort((a, b) => newestCreatedAt(b) - newestCreatedAt(a));
  if (newest === undefined || !newest.pool.rollout.canary || newest.good.length !== 1) return false;
  // If workers are also being replaced, the canary was a worker.
  return (
    newest.pool.name !== MANAGERS ||
    pools.every((snapshot) => snapshot.pool.name === MANAGERS || snapshot.outdated.size === 0)
  );
}
