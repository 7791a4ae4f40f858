import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import { lastGoodOf, type RecordedSnapshot, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { BackupOperation } from '../../../model/data/operation.ts';
import {
  defaultSnapshot,
  expectedBytesOf,
  goodSnapshots,
  hasShrunk,
  isRestorable,
  nodeOf,
  type Snapshot,
  swarmOf,
  TAG,
  volumesOf,
} from '../../../model/data/snapshot.ts';
import { expiredFinalCopies, expiredSnapshots, isFromThisSwarm } from './retention.ts';

/** Updates a service's entry in the backups record with the result of a backup. */

/** Limits the size of the record. `skep backups` and `skep restore --at` read the repository itself. */
const MAX_LISTED = 60;
/** Another swarm counts as active if it took a backup this recently. */
const ACTIVE_MS = 2 * 86_400_000;

/** Records a failed backup in a service's entry, and counts the consecutive failures. */
export function withFailedBackup(
  entry: ServiceBackupRecord,
  why: string,
  now: number,
  { isRepositoryFull, isUnobserved }: Partial<DataResult> = {},
): ServiceBackupRecord {
  const count = (entry.failed?.count ?? 0) + 1;
  const cause = { ...(isRepositoryFull && { isRepositoryFull }), ...(isUnobserved && { isUnobserved }) };
  return { ...entry, failed: { at: now, why, count, ...cause } };
}

/**
 * The record entry of a service after the snapshot phase of a backup. The new snapshot counts as failed, as
 * suspiciously small (`shrunk`: less than half the expected size) or as `good`. Only a good scheduled backup marks
 * older snapshots as expired. If the record knows no backup, but the repository has another swarm's backup of different
 * data, that one becomes `notRestored`.
 */
export function afterBackup(
  previous: ServiceBackupRecord,
  operation: Pick<BackupOperation, 'startedAt' | 'isScheduled' | 'request'>,
  result: DataResult,
  declared: BackupsSpec,
  now: number,
): ServiceBackupRecord {
  const { made, problem } = result;
  if (problem !== null) return withFailedBackup(previous, problem, now, result);
  if (!made) return withFailedBackup(previous, 'the repository does not list the new snapshot', now);
  const snapshots = (result.backups ?? []).filter(({ marks }) => !marks.includes(TAG.moving));
  const earlier = snapshots.filter(({ id }) => id !== made.id);
  // A new record must still protect the backups of a lost swarm, unless the spec declares the data disposable.
  const comparableSnapshots = declared.restoreBeforeStart
    ? earlier
    : earlier.filter((snapshot) => isFromThisSwarm(snapshot, previous));
  const newestGood = goodSnapshots(comparableSnapshots).at(-1);
  const good = previous.good ?? (newestGood && toRecordedSnapshot(newestGood));
  const unrecordedBackup = lastGoodOf(previous) ? undefined : defaultSnapshot(comparableSnapshots);
  const isLeftBehind =
    unrecordedBackup &&
    !isFromThisSwarm(unrecordedBackup, previous) &&
    !continuesDataOf(made, result.volumesCreatedAt, unrecordedBackup);
  // The recorded one may be in the repository of an earlier address.
  const hasRecordedLoss = snapshots.some(({ id }) => id === previous.notRestored?.id);
  const withListing = {
    ...withoutWarnings(previous),
    ...(isLeftBehind && !hasRecordedLoss && { notRestored: toRecordedSnapshot(unrecordedBackup) }),
    ...warningFieldsOf(result, earlier, previous, now),
    kept: listOf(snapshots),
    ...(good && { good }),
  };
  const baselineBytes = lastGoodOf(withListing)?.bytes ?? 0;
  // A volume that has never had a file has nothing to lose.
  if (made.bytes === 0 && (baselineBytes > 0 || made.way !== 'files'))
    return withFailedBackup(withListing, 'the snapshot is empty', now);

  const { failed: _, shrunk: __, ...rest } = withListing;
  const completed = {
    ...rest,
    tookMs: now - operation.startedAt,
    scheduledAt: operation.isScheduled ? operation.startedAt : (previous.scheduledAt ?? operation.startedAt),
  };
  if (hasShrunk(made.bytes, expectedBytesOf(made) ?? baselineBytes))
    return { ...completed, shrunk: toRecordedSnapshot(made) };
  const { swappedAt, swappedIn, movedTo, notRestored, ...withoutRestoreState } = completed;
  // An operator accepts the new data by requesting a backup of it.
  const isAccepted = operation.request && !made.marks.includes(TAG.notRestored(notRestored?.id ?? ''));
  const entry = { ...withoutRestoreState, ...(notRestored !== undefined && !isAccepted && { notRestored }) };
  const withGoodSnapshot = { ...entry, good: toRecordedSnapshot(made) };
  if (!operation.isScheduled) return withGoodSnapshot;
  const expired = [
    ...expiredSnapshots(snapshots, withGoodSnapshot, declared.keep, now),
    ...expiredFinalCopies(result.backups ?? [], withGoodSnapshot, declared.keep),
  ];
  return expired.length > 0 ? { ...withGoodSnapshot, expired } : withGoodSnapshot;
}

/**
 * Whether the new snapshot `made` is of the same data as `earlier`, as on a worker that outlived its swarm. If so, the
 * service has lost nothing, and `earlier` need not be restored.
 */
function continuesDataOf(made: Snapshot, volumesCreatedAt: number | undefined, earlier: Snapshot): boolean {
  const isOnSameNode = nodeOf(made) !== null && nodeOf(made) === nodeOf(earlier);
  const hasSameVolumes = volumesOf(earlier).every((volume) => volumesOf(made).includes(volume));
  const existedThen = volumesCreatedAt !== undefined && volumesCreatedAt < earlier.at;
  // A move leaves an old but empty volume behind.
  return isOnSameNode && hasSameVolumes && existedThen && !hasShrunk(made.bytes, earlier.bytes);
}

export function toRecordedSnapshot(snapshot: Snapshot): RecordedSnapshot {
  const { id, at, bytes, way } = snapshot;
  const node = nodeOf(snapshot);
  return { id, at, bytes, way, ...(node !== null && { node }) };
}

/** The newest restorable snapshots, newest first, as the record lists them. */
const listOf = (snapshots: readonly Snapshot[]): NonNullable<ServiceBackupRecord['kept']> =>
  snapshots
    .filter(isRestorable)
    .slice(-MAX_LISTED)
    .reverse()
    .map(({ id, at }) => ({ id, at }));

/** Drops the warnings of the previous backup, and its list of expired snapshots. */
function withoutWarnings(entry: ServiceBackupRecord): ServiceBackupRecord {
  const { databaseFiles, caveat, usedLegacyPassword, volatileDirectory, otherSwarm, expired, ...rest } = entry;
  return rest;
}

/**
 * The record fields behind a backup's warnings: those of its result, and another swarm that has recently backed up the
 * service.
 */
function warningFieldsOf(
  { databaseFiles, caveat, usedLegacyPassword, volatileDirectory }: DataResult,
  earlier: readonly Snapshot[],
  { swarm, since }: ServiceBackupRecord,
  now: number,
): Partial<ServiceBackupRecord> {
  const otherSwarm = earlier
    .filter(({ at }) => at > Math.max(since, now - ACTIVE_MS))
    .map(swarmOf)
    .findLast((origin) => origin !== null && origin !== swarm);
  return {
    ...(databaseFiles?.length && { databaseFiles }),
    ...(caveat !== undefined && { caveat }),
    ...(usedLegacyPassword && { usedLegacyPassword }),
    ...(volatileDirectory && { volatileDirectory }),
    ...(otherSwarm && { otherSwarm }),
  };
}
