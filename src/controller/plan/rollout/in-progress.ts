import { MANAGERS } from '../../../model/ids.ts';
import { isAdmitted, isJoining, isLeaving, type Node } from '../nodes.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/** Whether the node is a former manager, demoted by skep or manually. */
export const isDemoted = ({ member }: Node): boolean =>
  member !== null && !isJoining(member) && member.role === 'worker' && member.manager === null;

type Here = Pick<PoolSnapshot, 'pool' | 'here' | 'outdated'>;

/**
 * Machines created for the next replacements but not yet admitted. They run no tasks and are not in Raft, so they can
 * safely be created while the previous replacement settles.
 */
export function sparesIn({ pool, here, outdated }: Here): readonly Node[] {
  if (outdated.size === 0) return [];
  const coming = here.filter(
    (n) => !outdated.has(n) && !isAdmitted(n) && !isLeaving(n) && n.member?.role !== 'manager',
  );
  const youngestFirst = coming.sort((a, b) => b.machine.createdAt - a.machine.createdAt);
  // A demoted manager no longer counts, so its replacement is not a spare.
  const placed = pool.name === MANAGERS ? here.filter((n) => !isDemoted(n)) : here;
  return youngestFirst.slice(0, Math.max(0, placed.length - pool.count));
}

/**
 * Whether a replacement is in progress and must be completed: a new node was admitted for an outdated one, or an
 * outdated node is leaving.
 */
export function isReplacementInProgress(now: Here): boolean {
  return now.here.length - sparesIn(now).length > now.pool.count || now.here.some(isLeaving);
}

/**
 * Whether the newest node with the current spec is a canary, the only new node in its pool. No further machine is
 * created until it has settled.
 */
export function isCanaryNewest(pools: readonly Here[]): boolean {
  const admitted = pools.map((p) => ({ ...p, good: p.here.filter((n) => !p.outdated.has(n) && isAdmitted(n)) }));
  const bornLast = ({ good }: { good: readonly Node[] }): number =>
    Math.max(0, ...good.map((n) => n.machine.createdAt));
  const [newest] = admitted.sort((a, b) => bornLast(b) - bornLast(a));
  if (newest === undefined || !newest.pool.rollout.canary || newest.good.length !== 1) return false;
  // If workers are also being replaced, the canary was a worker.
  return newest.pool.name !== MANAGERS || pools.every((p) => p.pool.name === MANAGERS || p.outdated.size === 0);
}
