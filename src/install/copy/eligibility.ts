import { isNewerMinor } from '../../base/versions.ts';
import { SKEP } from '../../model/commands.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { type FileSetHead, fileSetId } from '../../model/installed/file-set.ts';
import { machineOfCopy, type SharedState } from '../../model/installed/shared-state.ts';
import { type ClusterRecord, compareRecordVersions } from '../../model/record.ts';
import { NotAManagerError } from '../../providers/installed.ts';
import type { Peer } from './peer-watch.ts';
import { hasQuorum, type RaftView } from './raft-link.ts';
import { PEER_REPORT_TTL_MS, RESIGN_AFTER_MS, SWARM_LEASE_TIMES } from './times.ts';

/** Everything that decides a copy's role. The functions in this file are pure. */
export interface CopyFacts {
  readonly machine: string;
  readonly version: string;
  /** Monotonic. */
  readonly now: number;
  readonly raft: RaftView;
  /** The cluster record on this manager. Null if none was read. */
  readonly record: ClusterRecord | null;
  /** Why the record cannot be parsed. Null if it can. */
  readonly unreadable: string | null;
  readonly peers: readonly Peer[];
  readonly activeFiles: FileSetHead | null;
  /** Why this copy cannot write its state, and since when. Null if it can. */
  readonly disk: { readonly problem: string; readonly since: number } | null;
}

/** Why this copy must neither lead nor notify. Null if it may. */
export function exclusionOf({ machine, version, raft, record, unreadable, peers }: CopyFacts): string | null {
  if (raft.error instanceof NotAManagerError && raft.error.isWorker) return `${machine} is no longer a manager`;
  if (unreadable !== null) return unreadable;
  if (record === null) return null;
  if (isNewerMinor(record.writer, version))
    return `the cluster record was written for skep ${record.writer}, and this copy is ${version}`;
  const revoker = peers.find((peer) => peer.record === 'revoked');
  if (revoker) return `${machine} was declared lost: ${revoker.machine} has revoked its key`;
  // A manager that was down when this one rejoined still has a record that lists it as lost.
  const current = [record, ...peers.map((peer) => peer.record)].filter(
    (other): other is ClusterRecord =>
      other !== null && other !== 'revoked' && compareRecordVersions(other, record) >= 0,
  );
  const isLost = current.some((other) => lostManagersIn(other).some((lost) => lost.machine === machine));
  return isLost ? `${machine} was declared lost, and the swarm was recovered without it` : null;
}

/**
 * Why this copy may not acquire the lease now. Null if it may.
 * @param state the state that it would replace. Null if it would lead without raft.
 */
export function obstacleTo(facts: CopyFacts, state: SharedState | null, isAppointed: boolean): string | null {
  const exclusion = exclusionOf(facts);
  if (exclusion !== null) return exclusion;
  if (facts.record === null) return 'this manager has no cluster record';
  if (facts.disk && !isAppointed && hasSuccessor(facts)) return facts.disk.problem;
  // An appointed copy does not use its files.
  const missingFiles = isAppointed ? null : missingFilesIn(facts, state);
  return missingFiles ?? peerObstacle(facts, state);
}

/** Whether another copy reports that it could lead. One that cannot write its state reports that as its problem. */
const hasSuccessor = ({ peers }: CopyFacts): boolean =>
  peers.some(({ report }) => report?.problem === null && (report.role === 'standby' || report.role === 'observer'));

/**
 * Why a leader should hand the lease over. Null if it should not. If no copy can write, the leader stays: it still
 * repairs the swarm and notifies, and the lease would otherwise move from one to the next.
 */
export function reasonToResign(facts: CopyFacts): string | null {
  const { disk, now } = facts;
  return disk && now - disk.since >= RESIGN_AFTER_MS && hasSuccessor(facts) ? disk.problem : null;
}

function missingFilesIn({ activeFiles, record }: CopyFacts, state: SharedState | null): string | null {
  const current = state ? state.files : activeFiles;
  const push = SKEP.push(record?.cluster ?? 'NAME');
  if (current === null) return `the managers have received no files yet; to send them: ${push}`;
  if (activeFiles !== null && fileSetId(activeFiles) === fileSetId(current)) return null;
  return `this copy lacks the current files (version ${current.sequence}); if no other manager has them: ${push}`;
}

/**
 * While raft was unavailable, an operator may have declared this manager lost or appointed another copy. So every
 * manager must have been asked since. An appointed copy that does not respond gets one lease time to store its lease.
 */
function peerObstacle({ now, raft, peers }: CopyFacts, state: SharedState | null): string | null {
  const since = state ? (raft.steadySince ?? now) : Number.NEGATIVE_INFINITY;
  const unasked = peers.find(
    ({ polledAt, recordAskedAt }) =>
      polledAt === null || now - polledAt >= PEER_REPORT_TTL_MS || recordAskedAt === null || recordAskedAt < since,
  );
  if (unasked) return `waiting for a response from ${unasked.machine}`;
  const appointed = peers.find((peer) => peer.isAppointed);
  if (appointed) return `the copy on ${appointed.machine} is recovering the swarm`;
  const unreachable = peers.find((peer) => peer.report === null && state?.copies[peer.machine] !== undefined);
  return unreachable && now - since < SWARM_LEASE_TIMES.leaseMs
    ? `waiting in case the copy on ${unreachable.machine} is active`
    : null;
}

/** The other manager whose copy leads, by its own report or by its renewals. Null if there is no sign of one. */
export function otherLeaderOf({ machine, now, raft, peers }: CopyFacts): string | null {
  const leaders = peers.flatMap(({ report }) => (report?.role === 'leader' ? report : []));
  const [reported] = leaders.sort((a, b) => b.term - a.term);
  const lease = hasQuorum(raft) ? raft.state?.lease : undefined;
  if (reported && (!lease || reported.term > lease.term || (reported.term === lease.term && !lease.released)))
    return reported.machine;
  if (!lease || lease.released || now - raft.leaseSeenAt >= SWARM_LEASE_TIMES.leaseMs) return null;
  const holder = machineOfCopy(lease.holder);
  return holder === machine ? null : holder;
}

/** Only the first of the copies that reach each other observes, so that a problem is reported once. */
export const defersToObserver = ({ peers }: CopyFacts): boolean =>
  peers.some(({ isEarlier, report }) => isEarlier && report?.role === 'observer');
