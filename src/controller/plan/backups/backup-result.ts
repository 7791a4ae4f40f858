import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import type { RecordedSnapshot, ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { BackupOperation } from '../../../model/data/operation.ts';
import {
  goodSnapshots,
  hasShrunk,
  isRestorable,
  nodeOf,
  type Snapshot,
  swarmOf,
  TAG,
} from '../../../model/data/snapshot.ts';
import { expiredSnapshots, isOwn } from './retention.ts';

/** Limits the size of the record. `skep backups` and `skep restore --at` read the repository itself. */
const MAX_LISTED = 60;
/** Another swarm counts as active if it took a backup this recently. */
const ACTIVE_MS = 2 * 86_400_000;

export function withFailedBackup(note: ServiceBackupRecord, why: string, now: number): ServiceBackupRecord {
  return { ...note, failed: { at: now, why, count: (note.failed?.count ?? 0) + 1 } };
}

/** The record entry of a service after the snapshot phase of a backup. */
export function afterBackup(
  before: ServiceBackupRecord,
  operation: BackupOperation,
  result: DataResult,
  declared: BackupsSpec,
  now: number,
): ServiceBackupRecord {
  const { made, problem } = result;
  if (problem !== null) return withFailedBackup(before, problem, now);
  if (!made) return withFailedBackup(before, 'the repository does not list the new snapshot', now);
  const snapshots = (result.backups ?? []).filter(({ marks }) => !marks.includes(TAG.moving));
  const earlier = snapshots.filter(({ id }) => id !== made.id);
  // A new record must still protect the backups of a lost swarm, unless the spec declares the data disposable.
  const comparable = declared.restoreBeforeStart ? earlier : earlier.filter((one) => isOwn(one, before));
  const lastGood = goodSnapshots(comparable).at(-1);
  const baseline = before.good ?? (lastGood && noted(lastGood));
  const isNewSwarm = !before.good && lastGood !== undefined && !isOwn(lastGood, before) && !before.acceptsNextSize;
  const listed = {
    ...withoutRemarks(before),
    ...remarksOf(result, earlier, before, now),
    kept: listOf(snapshots),
    ...(baseline && { good: baseline }),
    ...(isNewSwarm && { notRestored: noted(lastGood) }),
  };
  if (made.bytes === 0) return withFailedBackup(listed, 'the snapshot is empty', now);

  const { failed: _, shrunk: __, acceptsNextSize: ___, notRestored, ...rest } = listed;
  const note = {
    ...rest,
    ...(notRestored !== undefined && !operation.request && { notRestored }),
    tookMs: now - operation.startedAt,
    scheduledAt: operation.isScheduled ? operation.startedAt : (before.scheduledAt ?? operation.startedAt),
  };
  if (baseline && hasShrunk(made.bytes, baseline.bytes) && !made.marks.includes(TAG.accepted))
    return { ...note, shrunk: noted(made) };
  const good = { ...note, good: noted(made) };
  const expired = operation.isScheduled ? expiredSnapshots(snapshots, good, declared.keep, now) : [];
  return expired.length > 0 ? { ...good, expired } : good;
}

function noted(snapshot: Snapshot): RecordedSnapshot {
  const { id, at, bytes, way } = snapshot;
  const node = nodeOf(snapshot);
  return { id, at, bytes, way, ...(node !== null && { node }) };
}

const listOf = (snapshots: readonly Snapshot[]): NonNullable<ServiceBackupRecord['kept']> =>
  snapshots
    .filter(isRestorable)
    .slice(-MAX_LISTED)
    .reverse()
    .map(({ id, at }) => ({ id, at }));

/** Drops what the previous backup reported, and its list of expired snapshots. */
function withoutRemarks(note: ServiceBackupRecord): ServiceBackupRecord {
  const { databaseFiles, caveat, usedLegacyPassword, otherSwarm, expired, ...rest } = note;
  return rest;
}

function remarksOf(
  { databaseFiles, caveat, usedLegacyPassword }: DataResult,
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
    ...(otherSwarm && { otherSwarm }),
  };
}
