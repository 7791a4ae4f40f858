import type { Member } from './swarm-view.ts';

/** The quorum arithmetic of safety.md 2, and nothing else. */

export const majority = (n: number): number => Math.floor(n / 2) + 1;

export interface Raft {
  /** The number of Raft members, including dead and demoted ones. */
  readonly n: number;
  readonly reachable: number;
  /** reachable − majority(n). Negative: the quorum is lost. */
  readonly margin: number;
  /** Members that should be managers but have not joined Raft yet. */
  readonly promoting: readonly Member[];
  /** Members that should be workers but are still in Raft. */
  readonly demoting: readonly Member[];
}

export function raftOf(members: readonly Member[]): Raft {
  const peers = members.filter((m) => m.manager !== null);
  const reachable = members.filter((m) => m.manager?.reachability === 'reachable').length;
  return {
    n: peers.length,
    reachable,
    margin: reachable - majority(peers.length),
    promoting: members.filter((m) => m.role === 'manager' && m.manager === null),
    demoting: peers.filter((m) => m.role === 'worker'),
  };
}

type Count = Pick<Raft, 'n' | 'reachable'>;

/**
 * Whether another manager may be promoted. With `replacing`, an old one is removed afterwards, so there may temporarily
 * be one more than declared.
 *
 * No promotion happens while any Raft member is unreachable, because a new member also counts as unreachable until
 * first contact. The existing members thus remain a majority after it is added. The second manager is the one
 * unavoidable exception.
 */
export function mayPromote({ n, reachable }: Count, declared: number, replacing = false): boolean {
  return n > 0 && reachable >= n && (replacing ? n === declared : n < declared);
}

/**
 * Whether a reachable manager may be demoted. All managers must be reachable, and there must be more than declared.
 * That preserves the quorum, with one to spare if three or more are declared. The last manager is never demoted.
 */
export function mayDemote({ n, reachable }: Count, declared: number): boolean {
  return n > 1 && reachable >= n && n > declared;
}

/**
 * Whether a dead manager may be removed from Raft: there is a leader, and the current majority remains one without it.
 */
export function mayRemoveDead({ n, reachable }: Count): boolean {
  return reachable < n && reachable >= majority(n);
}

/**
 * Whether a demoted manager can leave Raft. SwarmKit prevents that while the other reachable managers would not be a
 * majority.
 */
export function canLeave({ manager }: Member, { n, reachable }: Count): boolean {
  return reachable - (manager?.reachability === 'reachable' ? 1 : 0) >= majority(n - 1);
}

/** Whether a manager change is in progress. Only one may run at a time. */
export const isManagerChangeInProgress = ({ promoting, demoting }: Raft): boolean =>
  promoting.length + demoting.length > 0;
