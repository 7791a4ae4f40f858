import type { BackupMethod } from '../../../model/data/backup-method.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { BackupOperation, RequestRef } from '../../../model/data/operation.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { TAG } from '../../../model/data/snapshot.ts';
import { localSourcesOf } from '../../../model/data/sources.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { workErrorOf } from '../data-work.ts';
import type { LiveSituation } from '../situation.ts';
import { afterBackup, withFailedBackup } from './backup-result.ts';
import { backupLeftBehind, type DataNode } from './data-nodes.ts';
import {
  BACKUPS_REMOVED,
  hasStopped,
  type PhaseInput,
  placeStep,
  serviceNamed,
  type Transition,
} from './transition.ts';

/**
 * The phases of a backup. With `skep.backup: stop`, the record says that the service is being stopped before it is, so
 * the next reconciliation starts it again whatever happens to the backup or the controller.
 */

/** Maximum downtime for the final incremental copy. Shorter when the repository returns errors. */
const MAX_DOWNTIME_MS = { normal: 10 * 60_000, withErrors: 60_000 };
/** The minimum pause before the snapshot is attempted again. It grows with the downtime. */
const RETRY_MS = 1_000;

interface BackupStart {
  readonly service: ServiceView;
  readonly method: BackupMethod;
  readonly dataNode: DataNode;
  readonly entry: ServiceBackupRecord;
  readonly isScheduled: boolean;
  readonly request?: RequestRef;
}

/**
 * Creates the operation for a backup, and its first work. With `skep.backup: stop`, it begins with a copy while the
 * service still runs (`precopy`). Every other method takes the snapshot at once.
 */
export function startBackup(start: BackupStart, situation: LiveSituation): Transition {
  const { now } = situation;
  const { service, method, dataNode, entry, isScheduled, request } = start;
  const notRestored = entry.notRestored ?? backupLeftBehind(service, entry, dataNode, situation);
  const predecessor = entry.good?.of === undefined ? entry.predecessor : entry.good.id;
  const attemptedEntry = {
    ...entry,
    triedAt: now,
    ...(notRestored && { notRestored }),
    ...(predecessor && { predecessor }),
  };
  // A deployment requests backups too, but only an operator can accept a loss.
  const isRequestedByOperator = situation.record.intents.some(({ id }) => id === request?.id);
  const tags = backupTagsOf(service, dataNode, attemptedEntry, isRequestedByOperator, situation);
  const action: RecordedAction = {
    kind: 'backup',
    way: method.way,
    marks: tags,
    ...(method.mode === 'freeze' && { freeze: true }),
  };
  const common = {
    kind: 'backup',
    service: service.name,
    ...dataNode,
    startedAt: now,
    since: now,
    isScheduled,
  } as const;
  const operation = { ...common, ...(request && { request }) };
  if (method.mode !== 'stop')
    return { next: { ...operation, phase: 'snapshot', act: action }, work: action, entry: attemptedEntry };
  const sources = localSourcesOf(service);
  return {
    next: { ...operation, phase: 'precopy', act: { ...action, sources } },
    work: { kind: 'copy', sources, round: 'first' },
    entry: attemptedEntry,
  };
}

/**
 * The restic tags of a new snapshot: its swarm, node and volumes, and the history of its data.
 * @param isRequested an operator has requested this backup
 */
export const backupTagsOf = (
  service: ServiceView,
  { node }: DataNode,
  entry: ServiceBackupRecord,
  isRequested: boolean,
  { swarm }: LiveSituation,
): readonly string[] => [
  TAG.swarm(swarm.id),
  TAG.node(node),
  ...namedVolumesOf(service).map(TAG.volume),
  ...lineageTags(entry, isRequested),
];

/**
 * The service's local volumes that can be written into a restic tag, which excludes host directories and names with a
 * template. Docker's volume names contain no comma, which separates tags. A name with a template may.
 */
const namedVolumesOf = (service: ServiceView): readonly string[] =>
  localSourcesOf(service).filter((source) => /^[\w.-]+$/.test(source));

/**
 * The restic tags that record the history of the data: its expected size, the backup from which it was restored, a
 * backup that was never restored, and the last backup of a service that used the volume before. They repeat what the
 * record knows, so that a rebuilt swarm without the record chooses the same backup to restore.
 * @param isRequested an operator has requested this backup, which accepts smaller or unrestored data
 */
function lineageTags(entry: ServiceBackupRecord, isRequested: boolean): readonly string[] {
  const { shrunk, failed, swappedIn, notRestored, predecessor, displacedFrom } = entry;
  // `skep backup` shows both sizes and asks for confirmation only in the state Shrank.
  const accepted = isRequested && !failed ? shrunk : undefined;
  const expected = accepted ?? swappedIn;
  return [
    ...(accepted ? [TAG.accepted] : []),
    ...(expected ? [TAG.expectedBytes(expected.bytes)] : []),
    ...(swappedIn ? [TAG.restored(swappedIn.id)] : []),
    // A displaced service may still return to its data, so a request accepts nothing yet.
    ...(notRestored && (!isRequested || displacedFrom) ? [TAG.notRestored(notRestored.id)] : []),
    ...(predecessor ? [TAG.continues(predecessor)] : []),
  ];
}

/**
 * Evaluates the current phase of a backup. An empty transition means wait. A service that stops for its backup passes
 * through `precopy`, `stop`, `snapshot` and `start`; any other has only `snapshot`.
 */
export function advanceBackup(operation: BackupOperation, input: PhaseInput): Transition {
  const { situation, declared, result } = input;
  const service = serviceNamed(operation.service, situation.swarm);
  if (operation.phase === 'start') return resume(operation, service, situation.now);
  if (!declared) return fail(operation, BACKUPS_REMOVED, input);
  if (!service) return fail(operation, `${operation.service} was removed`, input);
  if (operation.phase === 'stop') return stop(operation, service, input);
  if (operation.phase === 'precopy') {
    if (result === null) return {};
    if (result.problem !== null) return fail(operation, result.problem, input, result);
    const stopping = { replicas: service.replicas ?? 1, stoppedAt: situation.now };
    return { next: { ...operation, ...stopping, phase: 'stop', since: situation.now }, work: null };
  }
  const downtimeTransition = operation.stoppedAt === undefined ? null : limitDowntime(operation, service, input);
  if (downtimeTransition) return downtimeTransition;
  if (result === null) return {};
  const entry = afterBackup(input.entry, operation, result, declared, situation.now);
  return { next: afterSnapshot(operation, situation.now, entry.failed?.why), work: null, entry };
}

/**
 * The `stop` phase: scales the service to zero and pins it if it has no pin, then starts the snapshot once its task has
 * stopped. Fails the backup if the task has not stopped within the downtime limit.
 */
function stop(operation: BackupOperation, service: ServiceView, input: PhaseInput): Transition {
  const { now, swarm } = input.situation;
  if (now - operation.since > MAX_DOWNTIME_MS.normal)
    return fail(operation, `the task of ${service.name} did not stop`, input);
  if ((service.replicas ?? 0) > 0) {
    const placement = { replicas: 0, ...(pinnedNodeFromConstraints(service) === null && { home: operation.node }) };
    return { steps: [placeStep(service, placement, 'its files must not change during the backup')] };
  }
  if (!hasStopped(service, swarm)) return {};
  return { next: { ...operation, phase: 'snapshot', since: now, version: service.version }, work: operation.act };
}

/**
 * Supervises the snapshot of a stopped service. Fails the backup if the service was updated or has been down too long.
 * Otherwise waits (`{}`), or repeats a snapshot that found the data in use. Null once it has any other result.
 */
function limitDowntime(operation: BackupOperation, service: ServiceView, input: PhaseInput): Transition | null {
  const { situation, work, result } = input;
  if (service.version !== operation.version)
    return fail(operation, `${service.name} was updated during the backup`, input);
  if (result !== null && !result.isInUse) return null;
  const downtimeMs = situation.now - (operation.stoppedAt ?? situation.now);
  const workError = work ? workErrorOf(work, situation) : null;
  if (downtimeMs > MAX_DOWNTIME_MS[workError === null ? 'normal' : 'withErrors'])
    return fail(operation, workError ?? result?.problem ?? 'the final copy took longer than 10 minutes', input);
  if (result === null || !work) return {};
  // The data was still in use: the swarm forgets a task before its container has exited.
  const retryDelayMs = Math.max(RETRY_MS, downtimeMs / 10);
  return situation.now - work.at < retryDelayMs ? {} : { work: operation.act };
}

/**
 * The `start` phase: gives the service its replicas back on the node of the backup, and finishes once the swarm shows
 * that. Also finishes if the service was removed.
 */
function resume(operation: BackupOperation, service: ServiceView | undefined, now: number): Transition {
  const { replicas = 1, node } = operation;
  const isPinned = service !== undefined && pinnedNodeFromConstraints(service) === node;
  if (!service || (isPinned && (service.replicas ?? 0) >= replicas))
    return { next: { ...operation, phase: 'finish', since: now } };
  return { steps: [placeStep(service, { replicas, ...(!isPinned && { home: node }) }, 'its backup has ended')] };
}

/** Ends the backup as failed, and records the reason. A service that was stopped for it is started first. */
const fail = (
  operation: BackupOperation,
  reason: string,
  { situation: { now }, entry }: PhaseInput,
  result?: DataResult,
): Transition => ({
  next: afterSnapshot(operation, now, reason),
  work: null,
  entry: withFailedBackup(entry, reason, now, result),
});

/**
 * The operation after its snapshot has succeeded or failed: it starts the service again if it stopped it, and otherwise
 * finishes.
 */
const afterSnapshot = (operation: BackupOperation, now: number, problem: string | undefined): BackupOperation => ({
  ...operation,
  phase: operation.stoppedAt === undefined ? 'finish' : 'start',
  since: now,
  ...(problem !== undefined && { problem }),
});
