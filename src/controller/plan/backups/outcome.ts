import { formatByteSize } from '../../../model/bytes.ts';
import { SKEP } from '../../../model/commands.ts';
import { lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import {
  type BackupOperation,
  isCheckingUpgrade,
  isReturn,
  type Operation,
  type RequestResult,
  type RestoreOperation,
} from '../../../model/data/operation.ts';
import { offerCommand } from '../../../model/destructive-commands.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';

/** User-facing descriptions of the phase and the outcome of an operation. */

type Outcome = Pick<RequestResult, 'hasSucceeded' | 'message'>;

export function describePhase(operation: Operation): string {
  const { service, node } = operation;
  if (operation.phase === 'finish' || operation.phase === 'discard') return `cleaning up on ${node}`;
  if (isCheckingUpgrade(operation) || 'checksUpgrade' in operation)
    return `checking the new version of ${service} on ${node} while the old one runs`;
  if (operation.kind === 'verify') return `testing a restore of ${service} on ${node}`;
  if (operation.kind === 'prune') return `pruning old backups of ${service}`;
  if (operation.kind === 'restore' && operation.phase === 'stage' && !operation.stage)
    return `preparing to swap the replaced data of ${service} back in on ${node}`;
  const services = (operation.kind === 'restore' && Object.keys(operation.stopped).join(', ')) || service;
  const retry = operation.kind === 'restore' && operation.failures > 0 ? ` (attempt ${operation.failures + 1})` : '';
  return {
    run: '',
    precopy: `copying the files of ${service} on ${node} while it runs`,
    snapshot: `backing up ${service} on ${node}`,
    dump: `dumping ${service} on ${node} while it is stopped`,
    abort: `removing the temporary database server on ${node}`,
    stage:
      operation.kind === 'restore' && operation.upgrade?.dump
        ? `loading the dump of ${service} into the new version on ${node}${retry}`
        : `restoring the backup of ${service} next to the live data on ${node}${retry}`,
    stop: `stopping ${services}`,
    swap: `swapping the data of ${service} on ${node}${retry}`,
    start: `starting ${services}`,
    check: `waiting for ${services} to run on ${node}`,
  }[operation.phase];
}

/** Whether a finished backup or restore has succeeded, with the message for the operator who requested it. */
export function outcomeOf(operation: Operation, entry: ServiceBackupRecord, cluster: string): Outcome {
  return operation.kind === 'restore'
    ? restoreOutcome(operation, entry, cluster)
    : backupOutcome(operation, entry, cluster);
}

/**
 * The result of a requested backup, for the operator. A backup that is much smaller than the last good one counts as
 * failed.
 */
function backupOutcome(
  { service, node, problem }: Pick<BackupOperation, 'service' | 'node' | 'problem'>,
  entry: ServiceBackupRecord,
  cluster: string,
): Outcome {
  const { shrunk, caveat, displacedFrom, notRestored } = entry;
  const formerNodes = displacedFrom?.join(', ');
  const displacedWarning = formerNodes
    ? `. Warning: ${service} is displaced to ${node}, so this backup lacks its earlier data on ${formerNodes}`
    : '';
  const good = lastGoodOf(entry);
  if (problem !== undefined || !good)
    return { hasSucceeded: false, message: `the backup of ${service} failed: ${problem}` };
  if (shrunk)
    return {
      hasSucceeded: false,
      message: `the backup of ${service} has only ${formatByteSize(shrunk.bytes)}, and the last good one has ${formatByteSize(good.bytes)}. ${offerCommand('To replace the current data with that backup', SKEP.restore(cluster, service))}. To accept the new size, run ${SKEP.backUp(cluster, service)} again${displacedWarning}`,
    };
  const defaultBackupNote = notRestored
    ? `. A restore still uses the backup of ${formatUtcTime(notRestored.at)}`
    : `. A restore now uses the backups from ${node}, until ${service} returns to ${formerNodes}`;
  const restoreNote = formerNodes ? defaultBackupNote : '';
  const message = `backed up ${service}: snapshot ${good.id.slice(0, 8)}, ${formatByteSize(good.bytes)}${displacedWarning}${restoreNote}`;
  return { hasSucceeded: true, message: caveat === undefined ? message : `${message}. Warning: ${caveat}` };
}

/**
 * The result of a restore or undo, for the operator. After a failure, the message says whether the live data is old,
 * new or unknown.
 */
function restoreOutcome(operation: RestoreOperation, { aside }: ServiceBackupRecord, cluster: string): Outcome {
  const { service, node, from, problem, data, request, caveat } = operation;
  const isUndo = request?.kind === 'Undo';
  const isOfMove = isReturn(operation.swap);
  // A service without a backup method has no entry, and so no undo.
  const undoHint =
    aside?.replaced?.length === 0 || (isOfMove && !aside)
      ? ''
      : `. ${offerCommand('To undo this and all writes since then', SKEP.undoRestore(cluster, service))}`;
  const undone = isOfMove
    ? `returned ${service} to its files of ${formatUtcTime(from)} on ${node}`
    : `undid the last ${operation.upgrade ? 'change of the major version' : 'restore'} of ${service}`;
  const summary = isUndo ? undone : `restored ${service} on ${node} from the backup of ${formatUtcTime(from)}`;
  const warning = caveat ? `. Warning: ${caveat}` : '';
  if (problem === undefined) {
    const replacedNote = aside?.replaced?.length ? `. The replaced data is in ${aside.replaced.join(', ')}` : '';
    return {
      hasSucceeded: true,
      message: `${summary}${replacedNote}${undoHint}${warning}`,
    };
  }
  const failed = `the ${isUndo ? 'undo' : 'restore'} of ${service} failed: ${problem}`;
  const message = {
    old: `${failed}. The live data was not changed`,
    unknown: `${failed}. The data on ${node} may be a mix of old and new, so skep does not start services on it. Run ${isOfMove ? SKEP.returnToSource(cluster, service, node) : SKEP.restore(cluster, service)} again`,
    new: `skep ${summary}, but ${problem}${undoHint}${warning}`,
  }[data];
  return { hasSucceeded: false, message };
}
