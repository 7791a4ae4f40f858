import { compareVersions } from '../../base/versions.ts';
import { hasRaftChunkBug } from './engine-bugs.ts';
import type { RaftLogOptions } from './swarm-view.ts';

/**
 * Each write of the cluster record puts the whole record into the Raft log, which every manager holds in memory until the next
 * snapshot. These rules choose how long that log may become.
 */

/** Docker's defaults: swarmkit, manager/state/raft/raft.go. */
export const DEFAULT_RAFT_LOG: RaftLogOptions = { snapshotInterval: 10_000, entriesForSlowFollowers: 500 };

/** dockerd needs about twice this much memory for the log. */
const MAX_LOG_BYTES = 64_000_000;
/** A single manager has no follower that could fall behind. */
const SINGLE_MANAGER: RaftLogOptions = { snapshotInterval: 200, entriesForSlowFollowers: 20 };
/** The lease adds an entry every 5 seconds, so a manager can be down for 40 minutes before it needs the whole state. */
const MIN_INTERVAL_WITH_FOLLOWERS = 500;
/** Each snapshot writes the whole swarm state, so the longest interval that fits is used. */
const LOWERED_INTERVALS = [2_000, MIN_INTERVAL_WITH_FOLLOWERS];

/** Whether a transfer of the swarm state may fail. Before Docker 24, it has to finish within 2 seconds. */
export const hasFragileStateTransfer = (engineVersion: string): boolean =>
  compareVersions(engineVersion, '24.0.0') < 0 || hasRaftChunkBug(engineVersion);

/**
 * The options for a swarm that stores a record of this size. Only values that skep itself uses are ever raised.
 * @param managers the Docker version of each manager, including those that are about to be promoted
 */
export function raftLogFor(current: RaftLogOptions, recordBytes: number, managers: readonly string[]): RaftLogOptions {
  const fitting =
    [current.snapshotInterval, DEFAULT_RAFT_LOG.snapshotInterval, ...LOWERED_INTERVALS].find(
      (interval) => interval * recordBytes <= MAX_LOG_BYTES,
    ) ?? SINGLE_MANAGER.snapshotInterval;
  if (managers.length <= 1) {
    const snapshotInterval = Math.min(current.snapshotInterval, fitting);
    const limit = snapshotInterval <= MIN_INTERVAL_WITH_FOLLOWERS ? SINGLE_MANAGER : current;
    return {
      snapshotInterval,
      entriesForSlowFollowers: Math.min(current.entriesForSlowFollowers, limit.entriesForSlowFollowers),
    };
  }
  const restored = withDockerDefaults(current);
  if (managers.some(hasFragileStateTransfer)) return restored;
  return {
    ...restored,
    snapshotInterval: Math.min(restored.snapshotInterval, Math.max(MIN_INTERVAL_WITH_FOLLOWERS, fitting)),
  };
}

/** Replaces the values that skep uses with Docker's defaults. Any other value is an operator's, and stays. */
export function withDockerDefaults(current: RaftLogOptions): RaftLogOptions {
  const isOwnInterval = LOWERED_INTERVALS.includes(current.snapshotInterval) || isSameRaftLog(current, SINGLE_MANAGER);
  const isOwnRetention = current.entriesForSlowFollowers === SINGLE_MANAGER.entriesForSlowFollowers;
  return {
    snapshotInterval: (isOwnInterval ? DEFAULT_RAFT_LOG : current).snapshotInterval,
    entriesForSlowFollowers: (isOwnRetention ? DEFAULT_RAFT_LOG : current).entriesForSlowFollowers,
  };
}

export const isSameRaftLog = (a: RaftLogOptions, b: RaftLogOptions): boolean =>
  a.snapshotInterval === b.snapshotInterval && a.entriesForSlowFollowers === b.entriesForSlowFollowers;

/** Uses the names of the Docker API. */
export const describeRaftLog = ({ snapshotInterval, entriesForSlowFollowers }: RaftLogOptions): string =>
  `SnapshotInterval ${snapshotInterval}, LogEntriesForSlowFollowers ${entriesForSlowFollowers}`;
