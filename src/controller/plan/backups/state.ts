import { formatByteSize } from '../../../model/bytes.ts';
import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import { durationMs } from '../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../model/commands.ts';
import {
  type BackupState,
  type BackupsRecord,
  lastGoodOf,
  type ServiceBackupRecord,
} from '../../../model/data/backups.ts';
import { dataDiskOf, describeMissingDisk } from '../../../model/data/data-disks.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { latestSourceOf, moveSourceOf } from '../../../model/data/move-source.ts';
import type { Operation } from '../../../model/data/operation.ts';
import { isRestorable, nodeOf } from '../../../model/data/snapshot.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  losingData,
  losslessStep,
  type StoredDiagnosis,
  storedDiagnosis,
} from '../../../model/diagnosis.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { isBackupLater, returnStep } from '../../../model/problems/recovery-steps.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { workErrorOf } from '../data-work.ts';
import { isMoveInProgress } from '../moves/moves.ts';
import type { LiveSituation } from '../situation.ts';
import { type BackupAvailability, backupAvailabilityOf, interruptedRestoreOf, isListingDoubtful } from './awaiting.ts';
import { dataNodeOf, restoreTarget, runningNode, sharersOf } from './data-nodes.ts';
import { backupMethodOf, lacksMethod, reasonCannotStop } from './method.ts';
import { describePhase } from './outcome.ts';
import { extraBackupAt, isOverdue } from './schedule.ts';
import { upgradeStateOf } from './upgrade-result.ts';
import { warningsOf } from './warnings.ts';

/** The backup state of each service that has data. No text contains a time that changes with each reconciliation. */

type StateSummary = Pick<BackupState, 'state' | keyof StoredDiagnosis>;

/** Matches the number of snapshots that the record lists. */
const MAX_RESTORABLE = 60;

/**
 * The backup status of each backed-up service, and the state `None` for each service that has data but no valid backup
 * method.
 */
export const statesOf = (
  backups: BackupsRecord,
  declared: BackupsSpec,
  situation: LiveSituation,
): readonly BackupState[] =>
  situation.swarm.services.flatMap((service) => {
    const entry = backups.services[service.name];
    if (entry) return [stateOf(service, entry, backups, declared, situation)];
    return lacksMethod(service, situation.swarm)
      ? [{ ...NO_BACKUPS, service: service.name, because: noMethodReason(service) }]
      : [];
  });

const NO_BACKUPS = {
  way: null,
  state: 'None',
  snapshot: null,
  proof: null,
  restorable: [],
  restored: null,
  node: null,
  restoreTo: null,
  sharedWith: [],
  warnings: [],
} as const;

function noMethodReason({ labels }: ServiceView): string {
  const label = labels[LABEL.backup];
  return label === undefined
    ? 'the service has volumes and no skep.backup label'
    : `skep.backup: ${label} is not one of postgres, mysql, files, freeze, stop and none`;
}

/**
 * The status of one backed-up service: its state, its snapshots, its last restore and restore test, and its warnings.
 */
function stateOf(
  service: ServiceView,
  entry: ServiceBackupRecord,
  backups: BackupsRecord,
  declared: BackupsSpec,
  situation: LiveSituation,
): BackupState {
  const { way = 'files' } = backupMethodOf(service) ?? {};
  const { proof, kept = [], aside, notRestored } = entry;
  const good = lastGoodOf(entry);
  const availability = isAwaitingRestore(service) ? backupAvailabilityOf(service, situation) : null;
  const available = availability?.kind === 'backup' ? availability : null;
  const snapshot = available?.snapshot ?? (good && { way, ...good });
  const takenOf = available?.snapshot.service ?? (notRestored ?? good)?.of;
  const restorable = available?.all.filter(isRestorable).slice(-MAX_RESTORABLE).reverse() ?? kept;
  return {
    service: service.name,
    way,
    ...summarizeState(service, entry, availability, backups, declared, situation),
    snapshot: snapshot ? { id: snapshot.id, at: snapshot.at, bytes: snapshot.bytes, way: snapshot.way } : null,
    ...(notRestored && {
      notRestored: { id: notRestored.id, at: notRestored.at, bytes: notRestored.bytes, way: notRestored.way ?? way },
    }),
    ...(takenOf !== undefined && takenOf !== service.name && { renamedFrom: takenOf }),
    proof: proof ? { at: proof.at, of: proof.of, count: proof.count } : null,
    ...(entry.unproved && {
      restoreTestFailed: `${entry.unproved.why}; skep ${entry.unproved.retryAt ? 'will retry' : 'tests the next regular backup'}`,
    }),
    restorable: restorable.map((backup) => backup.at),
    restored: aside?.from ?? null,
    ...(aside?.setup && { undoImage: aside.setup.image }),
    ...(aside?.at !== undefined && { replacedAt: aside.at }),
    ...upgradeStateOf(service.name, entry, backups.operation),
    extraAt: availability ? undefined : extraBackupAt(service, entry, declared, situation),
    node: dataNodeOf(service, entry, situation),
    restoreTo: restoreTarget(
      service,
      entry.halfSwappedOn ?? (available ? nodeOf(available.snapshot) : (good?.node ?? null)),
      situation,
    ),
    sharedWith: sharersOf(service, situation.swarm).map(({ name }) => name),
    warnings: warningsOf(service, entry, situation.record.cluster),
  };
}

/**
 * The one state that describes a service's backups, with its reason. The first that applies wins.
 * @param availability null unless the service awaits a restore
 */
function summarizeState(
  service: ServiceView,
  entry: ServiceBackupRecord,
  availability: BackupAvailability | null,
  { operation, work, move, services }: BackupsRecord,
  declared: BackupsSpec,
  situation: LiveSituation,
): StateSummary {
  const { shrunk, failed, unproved, proof, since } = entry;
  const good = lastGoodOf(entry);
  const isLate = isOverdue(service, entry, declared, situation);
  if (operation && affectsService(operation, service.name)) {
    const workError = work ? workErrorOf(work, situation) : null;
    const because = `${describePhase(operation)}${workError === null ? '' : `; retrying after: ${workError}`}`;
    // A hanging attempt must not hide that backups are overdue, and a new attempt must not end the alert.
    if (operation.kind !== 'backup' || !isLate) return { state: 'Running', because };
    return { state: shrunk && !failed ? 'Shrank' : 'Old', because: failed?.why ?? because };
  }
  if (availability)
    return {
      state: 'AwaitingRestore',
      ...storedDiagnosis(diagnoseWait(service, entry, services, availability, situation)),
    };
  const obstacle = backupMethodOf(service)?.mode === 'stop' ? reasonCannotStop(service, situation.swarm) : null;
  if (obstacle !== null)
    return {
      state: isLate ? 'Old' : 'Failed',
      because: `skep cannot stop the service for a backup: ${obstacle}. Use skep.backup: freeze`,
    };
  if (shrunk && good && !failed) {
    const sizes = `the new backup has ${formatByteSize(shrunk.bytes)}, and the last good one has ${formatByteSize(good.bytes)}`;
    return { state: 'Shrank', because: `${sizes}: skep keeps both, and prunes nothing` };
  }
  if (isLate && move && isMoveInProgress(move)) {
    const since = formatUtcTime(move.asked);
    return {
      state: 'Old',
      because: `no backup starts until the move of ${move.service} to ${move.to} ends, which began at ${since}`,
    };
  }
  if (isLate) {
    const delay = runningNode(service, entry, situation)
      ? 'the next backup has not started yet'
      : 'no task of the service is running on a reachable node';
    return { state: 'Old', because: failed ? failed.why + clientHint(service, entry) : delay };
  }
  if (failed) return { state: 'Failed', because: `${failed.why}; skep will retry${clientHint(service, entry)}` };
  if (!entry.good) return { state: 'Waiting', because: describeFirstBackup(situation) };
  if (unproved && situation.now - (proof?.at ?? since) > 2 * durationMs(declared.prove))
    return { state: 'Unproved', because: unproved.why };
  return { state: 'Good', because: '' };
}

/**
 * Advice to label the service as a database client, if it has a database's image but no volume at its data directory,
 * and its dump has never worked. Otherwise empty.
 */
const clientHint = (service: ServiceView, { good }: ServiceBackupRecord): string =>
  !good && !(LABEL.backup in service.labels) && !userOf(service).database?.location
    ? `. If ${service.name} runs no database server, label it ${LABEL.database}: client`
    : '';

/** Whether the operation shows in the service's backup state. Restore tests and pruning leave the state as it is. */
const affectsService = (operation: Operation, service: string): boolean =>
  operation.kind === 'restore'
    ? operation.service === service || service in operation.stopped
    : operation.kind === 'backup' && operation.service === service;

function describeFirstBackup({ data, record }: LiveSituation): string {
  const result = data?.listing?.last?.result;
  const hasAnyBackup = Object.values(record.backups?.services ?? {}).some(({ good }) => good);
  return result?.ok && !result.value.hasRepository && !hasAnyBackup
    ? 'spec.backups.to has no repository yet, and the first backup will create one. If you expected backups there, check the address'
    : 'the first backup has not been taken yet';
}

/** Explains why a service awaits a restore, and what an operator can do about it. */
function diagnoseWait(
  view: ServiceView,
  entry: ServiceBackupRecord,
  entries: BackupsRecord['services'],
  availability: BackupAvailability,
  { record, copies, swarm }: LiveSituation,
): Diagnosis {
  const { cluster } = record;
  const service = view.name;
  const files = latestSourceOf(
    service,
    copies.map((copy) => moveSourceOf(copy, record, swarm.services)),
  );
  const backupAt = Math.max(lastGoodOf(entry)?.at ?? 0, availability.kind === 'backup' ? availability.snapshot.at : 0);
  const wayBack =
    files && !isBackupLater(backupAt, files) && returnStep('to use the later copy,', cluster, service, files);
  // A service that awaits a restore has no usable data to replace.
  const interrupted = interruptedRestoreOf(view, entries, swarm);
  const command = SKEP.restore(cluster, interrupted?.service ?? service);
  const restore = (before = 'run ') =>
    wayBack ? losingData(commandStep('or restore the older backup: ', command)) : losslessStep(before, command);
  if (interrupted)
    return diagnosed(
      `a restore${interrupted.service === service ? '' : ` of ${interrupted.service}`} was interrupted on ${interrupted.node}, and the data there may be a mix of old and new`,
      wayBack,
      restore(),
    );
  const recorded = dataDiskOf(view, copies);
  const missingDisk = recorded?.missing && recorded;
  const cause = missingDisk ? describeMissingDisk(missingDisk) : 'the volume is missing';
  const startEmpty = (before = 'to start without the data, run ') =>
    losingData(commandStep(before, SKEP.startEmpty(cluster, service)));
  switch (availability.kind) {
    case 'backup': {
      const { at, bytes, service: source } = availability.snapshot;
      const backup = `a backup of ${formatUtcTime(at)} (${formatByteSize(bytes)})`;
      if (source === service)
        return diagnosed(`${cause}, and the repository has ${backup}`, wayBack, restore(), startEmpty());
      return diagnosed(
        `${cause}, and the service or its stack seems to be renamed: ${source} has ${backup}`,
        'to keep later changes, give it its old name again',
        losingData(restore('to continue without those changes, run ')),
        startEmpty(`if ${service} is a new service, start it without that data: `),
      );
    }
    case 'ambiguous':
      return diagnosed(
        `${cause}, and the stack may be renamed: ${availability.formerNames.join(' and ')} have backups with the same volume names`,
        // The service has no data yet.
        losslessStep('to restore one of them, run ', SKEP.restoreFrom(cluster, service, 'SERVICE')),
        startEmpty(),
      );
    case 'error':
      return diagnosed(
        `${cause}, and the repository cannot be read: ${availability.problem}`,
        commandStep('correct spec.backups or its env file, and check the result with ', SKEP.listBackups(cluster)),
      );
    case 'unknown':
      return diagnosed(`${cause}, and skep is listing the backups in the repository`);
    case 'none':
      if (isListingDoubtful(availability, entry))
        return diagnosed(
          `${cause}, and spec.backups.to now has no ${availability.hasRepository ? 'backup of the service' : 'repository'}`,
          'check the address',
          startEmpty(),
        );
      return missingDisk
        ? diagnosed(`${cause}, and the repository has no backup of the service`, wayBack, startEmpty())
        : diagnosed('the service shares a volume with a service that waits for a restore');
  }
}
