import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../model/commands.ts';
import type { BackupWarning, ServiceBackupRecord } from '../../../model/data/backups.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  losingData,
  losslessStep,
  storedDiagnosis,
} from '../../../model/diagnosis.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { backupMethodOf } from './method.ts';
import { declaredInterval, intervalOf } from './schedule.ts';

/** Reasons to doubt the backups of a service, whatever its state. Each message names the service. */
export function warningsOf(
  service: ServiceView,
  entry: ServiceBackupRecord,
  cluster: string,
): readonly BackupWarning[] {
  const { name } = service;
  const { testCaveat, rowsLost, databaseFiles, caveat, usedLegacyPassword, unremoved, otherSwarm } = entry;
  const files =
    backupMethodOf(service)?.mode === 'live' && databaseFiles?.map((file) => `${file.engine} (${file.path})`);
  const messages: Readonly<Record<BackupWarning['reason'], Diagnosis | string | false | undefined>> = {
    VerificationIncomplete: testCaveat && `the last restore test of ${name} was incomplete: ${testCaveat}`,
    RowsLost:
      rowsLost &&
      `tables of ${name} lost most of their rows between two restore tests: ${rowsLost.tables}. Snapshot ${rowsLost.before.slice(0, 8)} has the rows, and is retained until the next test`,
    DumpErrors:
      entry.hasErrors !== undefined &&
      `snapshot ${entry.hasErrors.id.slice(0, 8)} of ${name} can be restored only with --ignore-errors, because its dump has an error: ${entry.hasErrors.error}`,
    DatabaseFiles:
      files &&
      `${name} has database files that can be corrupt when copied during a write: ${files.join(', ')}. Set the label skep.backup: freeze, and do not declare that volume in plainFiles or with skep.plain-files`,
    PartialBackup: caveat && `the backup of ${name} is partial: ${caveat}`,
    LegacyPassword:
      usedLegacyPassword &&
      'the repository does not open with RESTIC_PASSWORD as written, only as skep 0.6 interpolated it. See docs/guides/upgrading.md#backups',
    PruneFailed:
      unremoved &&
      `old backups of ${name} could not be removed: ${unremoved}. For an append-only repository, set spec.backups.keep: All`,
    RepositoryFull: entry.failed?.isRepositoryFull && `the last backup of ${name} failed: ${entry.failed.why}`,
    OtherSwarmActive:
      otherSwarm &&
      `another swarm (${otherSwarm}) also backs up ${name} as cluster ${cluster}. If this cluster replaced it, shut it down`,
    NotRestored:
      entry.notRestored !== undefined &&
      diagnosed(
        `${name} started without being restored, and the repository has a backup of ${formatUtcTime(entry.notRestored.at)} of its earlier data`,
        commandStep('to compare its backups, run ', SKEP.listBackups(cluster, name)),
        losingData(
          commandStep('to restore that backup in place of the current data, run ', SKEP.restore(cluster, name)),
        ),
        losingData(
          commandStep(
            `to keep the current data, ${entry.displacedFrom ? `constrain ${name} to the node that it runs on, and then ` : ''}run `,
            SKEP.backUp(cluster, name),
            ', which lets that backup expire',
          ),
        ),
      ),
    AnonymousVolume:
      entry.volatileDirectory &&
      diagnosed(
        `${name} loses its data whenever its task is replaced, because ${entry.volatileDirectory} is on no named volume or bind mount`,
        commandStep('run ', SKEP.backUp(cluster, name)),
        // The restore replaces only the new, empty volume.
        losslessStep('then mount a new named volume at exactly that path, and run ', SKEP.restore(cluster, name)),
      ),
    IntervalAdjusted: describeInterval(service, entry),
  };
  return Object.entries(messages).flatMap(([reason, warning]) => {
    if (!warning) return [];
    const { because: message, ...parts } = storedDiagnosis(typeof warning === 'string' ? { cause: warning } : warning);
    return { reason: reason as BackupWarning['reason'], message, ...parts };
  });
}

/**
 * A warning if `skep.backup.every` is ignored or has been raised. False if the label is absent or applies as written.
 */
function describeInterval(service: ServiceView, entry: ServiceBackupRecord): string | false {
  const label = service.labels[LABEL.backupEvery];
  const interval = intervalOf(service, entry);
  if (label === undefined || (interval !== null && interval === declaredInterval(service))) return false;
  return interval === null
    ? `skep.backup.every: ${label} on ${service.name} is ignored. It needs a duration such as 15m, and does not work with skep.backup: stop`
    : `${service.name} is backed up every ${describeDuration(interval)} instead of ${label}: the interval is at least 5m, and ten times the duration of a backup`;
}
