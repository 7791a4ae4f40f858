import type { RetentionPolicy } from '../../../model/cluster-spec/backups-schema.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { goodSnapshots, type Snapshot, swarmOf, TAG } from '../../../model/data/snapshot.ts';
import { isoTime } from '../../../model/iso-time.ts';

const DAY_MS = 86_400_000;
/** Every snapshot is retained this long, so a backup taken just after a mistake never displaces the one before it. */
const MIN_AGE_MS = 2 * DAY_MS;
/** Time to save the last writes of a move after an older backup was restored. repository.sh has the same value. */
const FINAL_COPY_MS = 7 * DAY_MS;
/** 1 January 1970 was a Thursday. */
const DAYS_SINCE_MONDAY = 3;

/** The UTC day, week or month of a time. */
const PERIODS: Readonly<Record<keyof Exclude<RetentionPolicy, 'All'>, (timestamp: number) => string>> = {
  daily: (timestamp) => isoTime(timestamp).slice(0, 10),
  weekly: (timestamp) => String(Math.floor((timestamp / DAY_MS + DAYS_SINCE_MONDAY) / 7)),
  monthly: (timestamp) => isoTime(timestamp).slice(0, 7),
};

/** Whether this swarm took the snapshot. The snapshots of any other swarm stay until an operator removes them. */
export function isFromThisSwarm(snapshot: Snapshot, { swarm, untagged = [] }: ServiceBackupRecord): boolean {
  const origin = swarmOf(snapshot);
  return origin === null ? untagged.includes(snapshot.id) : origin === swarm;
}

/**
 * The IDs of the snapshots that the retention policy `keep` no longer retains. Snapshots of other swarms, those younger
 * than two days, and those that the entry refers to always stay. Call this only when the newest backup is good (S28 in
 * `model/rules.ts`).
 * @param snapshots all backups of one service
 */
export function expiredSnapshots(
  snapshots: readonly Snapshot[],
  entry: ServiceBackupRecord,
  keep: RetentionPolicy,
  now: number,
): readonly string[] {
  if (keep === 'All') return [];
  const ownSnapshots = snapshots.filter((snapshot) => isFromThisSwarm(snapshot, entry));
  const { good, provedId, rowsLost, notRestored, displacedGood } = entry;
  const retained = new Set([good?.id, provedId, rowsLost?.before, notRestored?.id, displacedGood?.id]);
  // A suspiciously small backup never represents its period.
  const candidates = goodSnapshots(ownSnapshots).toReversed();
  for (const period of ['daily', 'weekly', 'monthly'] as const) {
    const newestByPeriod = new Map<string, string>();
    for (const { id, at } of candidates)
      if (!newestByPeriod.has(PERIODS[period](at))) newestByPeriod.set(PERIODS[period](at), id);
    for (const id of [...newestByPeriod.values()].slice(0, keep[period])) retained.add(id);
  }
  return ownSnapshots.flatMap(({ id, at }) => (retained.has(id) || now - at < MIN_AGE_MS ? [] : [id]));
}

/**
 * The IDs of the final copies of moves that the last good backup supersedes. However its move ended, such a copy stays until
 * the repository has a good backup, or another final copy, of the same service that was taken a week later.
 * @param snapshots all snapshots of one service
 */
export function expiredFinalCopies(
  snapshots: readonly Snapshot[],
  { swarm = '', good, notRestored, displacedFrom }: ServiceBackupRecord,
  keep: RetentionPolicy,
): readonly string[] {
  // The backups of a service that runs without its data supersede nothing.
  if (keep === 'All' || !good || notRestored || displacedFrom) return [];
  return snapshots.flatMap(({ id, at, marks }) =>
    marks.includes(TAG.finalCopy(swarm)) && good.at - at >= FINAL_COPY_MS ? [id] : [],
  );
}

/**
 * Returns a function that gives the removal that is due for a service, or null. Expired snapshots are forgotten at once. A
 * prune reads the whole repository, so all services share one per UTC day, after their scheduled backups. A full repository
 * is pruned at once.
 */
export function planRemovals(
  entries: readonly ServiceBackupRecord[],
  isScheduledBackupDue: boolean,
  now: number,
): (entry: ServiceBackupRecord) => RecordedAction | null {
  // Ignore a future timestamp written by a controller whose clock is ahead.
  const lastPrunedAt = Math.max(0, ...entries.map(({ prunedAt = 0 }) => (prunedAt <= now ? prunedAt : 0)));
  const isFull = entries.some(({ failed }) => failed?.isRepositoryFull);
  const mayPrune = isFull || (!isScheduledBackupDue && PERIODS.daily(lastPrunedAt) !== PERIODS.daily(now));
  return ({ expired, forgottenAt = 0 }) => {
    if (expired) return { kind: 'forget', backups: expired, ...(!mayPrune && { skipsPrune: true }) };
    return mayPrune && forgottenAt > lastPrunedAt ? { kind: 'forget', backups: [] } : null;
  };
}
