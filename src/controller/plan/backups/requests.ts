import { SKEP } from '../../../model/commands.ts';
import { lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { isDiskMissing } from '../../../model/data/data-disks.ts';
import { servicesInMove } from '../../../model/data/move.ts';
import { isReturn, type RequestRef, type RestoreOperation } from '../../../model/data/operation.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { type DataRequest, pendingRequests } from '../../../model/data/requests.ts';
import { type BackupMethodName, nodeOf } from '../../../model/data/snapshot.ts';
import { changedSourcesOf, replacedSourcesOf, sourcesOf, without } from '../../../model/data/sources.ts';
import { isoTime } from '../../../model/iso-time.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { backupAvailabilityOf, interruptedRestoreOf, releaseStep } from './awaiting.ts';
import { startBackup } from './backup.ts';
import { toRecordedSnapshot } from './backup-result.ts';
import { pinOf, reachableNode, restoreTarget, runningNode } from './data-nodes.ts';
import { backupMethodOf, reasonCannotStop } from './method.ts';
import { servicesToStop } from './restore-group.ts';
import { planReturn } from './return.ts';
import { serviceNamed, type Transition } from './transition.ts';

/**
 * Turns the next request that can be acted on into an operation, or into its result. A request asks for a backup, a
 * restore, an undo, a return to the files of a move, or a start without data (`--empty`). A source is a named volume or a host directory.
 */

/** A request waits this long for its service to run or its node to respond. */
const GRACE_MS = 2 * 60_000;

type Decision =
  | { readonly kind: 'start'; readonly transition: Transition }
  | { readonly kind: 'update'; readonly steps: readonly Step[]; readonly entry: ServiceBackupRecord }
  | { readonly kind: 'end'; readonly hasSucceeded: boolean; readonly message: string }
  | { readonly kind: 'wait'; readonly message: string };

const refuse = (message: string): Decision => ({ kind: 'end', hasSucceeded: false, message });
const wait = (message: string): Decision => ({ kind: 'wait', message });

/**
 * The first pending request that need not wait, with the decision about it. Null if there is none. A request that has
 * expired, or waited longer than `GRACE_MS`, is refused.
 */
export function nextRequest(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): { readonly request: DataRequest; readonly decision: Exclude<Decision, { kind: 'wait' }> } | null {
  for (const request of inOrder(pendingRequests(situation.record), situation)) {
    const decision =
      situation.now > request.expiresAt
        ? refuse('the request expired before it could start')
        : decide(request, entries, situation);
    if (decision.kind !== 'wait') return { request, decision };
    if (situation.now - request.ref.at > GRACE_MS)
      return { request, decision: { kind: 'end', hasSucceeded: false, message: decision.message } };
  }
  return null;
}

/**
 * Puts the requests of services with a pending restore, undo or `--empty` before the others. Requests for one service
 * keep their order: a backup that was requested before a restore has the replaced data. Among the others, dumps precede
 * files, so that restored rows have their uploads.
 */
function inOrder(requests: readonly DataRequest[], { swarm }: LiveSituation): readonly DataRequest[] {
  const isUrgent = ({ service }: DataRequest): boolean =>
    requests.some((other) => other.service === service && other.ref.kind !== 'Backup');
  function rankOf(request: DataRequest): number {
    if (isUrgent(request)) return 0;
    const service = serviceNamed(request.service, swarm);
    return service && backupMethodOf(service)?.way === 'files' ? 2 : 1;
  }
  return requests.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** Whether a restore, an undo or `--empty` could start if no operation were running. */
export const isRestoreWaiting = (
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): boolean =>
  pendingRequests(situation.record).some(
    (request) =>
      request.ref.kind !== 'Backup' &&
      situation.now <= request.expiresAt &&
      ['start', 'update'].includes(decide(request, entries, situation).kind),
  );

/**
 * Decides whether one request starts, waits or is refused. Restores, undos and `--empty` have their own functions. A
 * backup is refused if the service awaits a restore or cannot be stopped as its label asks, and waits until a task runs
 * on a reachable node.
 */
function decide(
  request: DataRequest,
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): Decision {
  const service = serviceNamed(request.service, situation.swarm);
  if (!service) return wait(`the swarm has no service ${request.service}`);
  const { ref, intent } = request;
  if (ref.kind === 'Undo' && intent.to !== undefined) {
    const plan = planReturn(service, intent.to, timestampSuffixOf(situation.now), situation);
    return plan.ok ? startRestore(ref, service, intent.to, plan.value, situation) : refuse(plan.problem);
  }
  const method = backupMethodOf(service);
  const entry = entries[service.name];
  if (!method || !entry) return refuse(`${service.name} has no backup method. Set the label skep.backup`);
  if (ref.kind === 'StartEmpty') return startEmpty(ref, service, entry, entries, situation);
  if (ref.kind === 'Undo') return undo(ref, service, method.way, entry, situation);
  if (ref.kind === 'Restore') return restore(request, service, method.way, entry, situation);
  if (isAwaitingRestore(service))
    return refuse(
      `${service.name} is waiting for its data. Run ${SKEP.restore(situation.record.cluster, service.name)}`,
    );
  const obstacle = method.mode === 'stop' ? reasonCannotStop(service, situation.swarm) : null;
  if (obstacle !== null) return refuse(`skep cannot stop ${service.name} for a backup: ${obstacle}`);
  const dataNode = runningNode(service, entry, situation);
  if (!dataNode) return wait(`no task of ${service.name} is running on a reachable node`);
  return {
    kind: 'start',
    transition: startBackup({ service, method, dataNode, entry, isScheduled: false, request: ref }, situation),
  };
}

/**
 * Handles `skep restore --empty`: lets a waiting service start without its data, and records the backup of that data as
 * `notRestored`. The request succeeds once the service is seen not to wait any more. It is refused after an interrupted
 * restore of it or of a service that shares its volumes, which may have left mixed data.
 */
function startEmpty(
  request: RequestRef,
  service: ServiceView,
  previous: ServiceBackupRecord,
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): Decision {
  if (!isAwaitingRestore(service))
    return { kind: 'end', hasSucceeded: true, message: `${service.name} no longer waits for a restore` };
  const interrupted = interruptedRestoreOf(service, entries, situation.swarm);
  if (interrupted)
    return refuse(
      `an interrupted restore may have left a mix of old and new data on ${interrupted.node}. Run ${SKEP.restore(situation.record.cluster, interrupted.service)}`,
    );
  const { proof, rowsLost, ...entry } = previous;
  const availability = backupAvailabilityOf(service, situation);
  // If the repository cannot be read and the record knows no backup, the first backup finds the lost data.
  // The backup of a stack that only seemed to be renamed may belong to another application.
  const hasOwnBackup = availability.kind === 'backup' && availability.snapshot.service === service.name;
  const unrestoredBackup =
    entry.notRestored ?? (hasOwnBackup ? toRecordedSnapshot(availability.snapshot) : lastGoodOf(entry));
  return {
    kind: 'update',
    // `planMissingData` reads the request too, and returns the service to its node.
    steps: isDiskMissing(service, situation.copies) ? [] : [releaseStep(service, situation)],
    entry: {
      ...entry,
      since: Math.max(entry.since, request.at),
      ...(unrestoredBackup?.bytes && { notRestored: unrestoredBackup }),
    },
  };
}

/**
 * Handles a restore request: chooses the snapshot, the target node and the sources to replace, and starts the operation
 * if all are valid.
 */
function restore(
  request: DataRequest,
  service: ServiceView,
  method: BackupMethodName,
  entry: ServiceBackupRecord,
  situation: LiveSituation,
): Decision {
  const { snapshot, from, to, dropDatabases, ignoreErrors } = request.intent;
  const recordedBackup = entry.kept?.find((backup) => backup.at === from);
  const chosen =
    snapshot ?? (recordedBackup && { ...recordedBackup, bytes: entry.good?.bytes ?? 0, way: method, marks: [] });
  if (!chosen) return refuse(`the record of ${situation.record.cluster} does not list that backup of ${service.name}`);
  if (chosen.way !== method)
    return refuse(`the backup was taken with the method ${chosen.way}, and ${service.name} uses ${method}`);
  // The prompt promised an undo, but the source no longer has the data that the restore would replace.
  const { move } = situation.record.backups ?? {};
  const hasMovedSince =
    move && to === move.from && request.ref.at < move.since && servicesInMove(move).includes(service.name);
  if (hasMovedSince && pinOf(service) === move.to && reachableNode(move.to, situation))
    return refuse(
      `${service.name} has moved to ${move.to} since the request, and no data was changed. Repeat the command to restore it there`,
    );
  const target = to ?? restoreTarget(service, nodeOf(chosen), situation);
  if (target === null) return wait(`no reachable node meets the placement constraints of ${service.name}`);
  const { exclude } = request.intent;
  if (exclude && without(changedSourcesOf(service, situation.swarm.services), exclude).length === 0)
    return refuse(`every mount of ${service.name} is excluded`);
  const common = {
    sources: without(replacedSourcesOf(service, situation.swarm.services), exclude ?? []),
    mark: timestampSuffixOf(situation.now),
  };
  const stage: RecordedAction = {
    kind: 'stage',
    way: method,
    backup: chosen.id,
    bytes: chosen.bytes,
    ...common,
    ...(exclude && { exclude }),
    ...(dropDatabases && { dropDatabases }),
    ...(ignoreErrors && { ignoreErrors }),
  };
  return startRestore(
    request.ref,
    service,
    target,
    { from: chosen.at, stage, swap: { kind: 'swap', ...common } },
    situation,
  );
}

/**
 * Handles `skep restore --undo`: starts an operation that swaps back the data which the last restore has set aside, on
 * the same node. Refuses if there is no such data, that restore did not complete, or the service is now pinned
 * elsewhere. Waits while the service is not on that node.
 */
function undo(
  request: RequestRef,
  service: ServiceView,
  method: BackupMethodName,
  entry: ServiceBackupRecord,
  situation: LiveSituation,
): Decision {
  const { aside, halfSwappedOn } = entry;
  if (!aside) return refuse(`${service.name} has not been restored, so there is nothing to undo`);
  if (halfSwappedOn !== undefined)
    return refuse(`the last restore of ${service.name} did not complete. Restore it again`);
  if (aside.replaced?.length === 0)
    return refuse(
      `the last restore of ${service.name} replaced no data on ${aside.node} that an undo can swap back. To list any replaced data, run ${SKEP.listReplaced(situation.record.cluster)}`,
    );
  const currentNode = restoreTarget(service, null, situation);
  const pin = pinOf(service);
  if (aside.node !== undefined && pin !== null && pin !== aside.node)
    return refuse(
      `the replaced data is on ${aside.node}, and ${service.name} has since moved to ${pin}. To find that data, run ${SKEP.listReplaced(situation.record.cluster)}`,
    );
  if (aside.node !== undefined && currentNode !== aside.node)
    return wait(`the replaced data is on ${aside.node}, and ${service.name} is not running there`);
  if (currentNode === null) return wait(`no task of ${service.name} is running on a reachable node`);
  // skep 0.6 restored every source.
  const sources = aside.node === undefined ? sourcesOf(service) : replacedSourcesOf(service, situation.swarm.services);
  const suffix = timestampSuffixOf(situation.now);
  const legacy = { kind: 'undo', before: aside.mark, mark: suffix } as const;
  const byRenaming: RecordedAction =
    method === 'files' ? { ...legacy, way: method, sources } : { ...legacy, way: method };
  const swap: RecordedAction =
    aside.node === undefined ? byRenaming : { kind: 'swap', sources, mark: suffix, undoes: aside.mark };
  const upgrade = aside.setup && service.database && { upgrade: { before: service.database, after: aside.setup } };
  return startRestore(request, service, currentNode, { from: aside.from, swap, ...upgrade }, situation);
}

/**
 * Creates the operation for a restore or undo on the node `target`. Waits while that node is unreachable, and refuses
 * if the services that use the data could not be stopped and started there.
 */
function startRestore(
  request: RequestRef,
  service: ServiceView,
  target: string,
  plan: Pick<RestoreOperation, 'from' | 'stage' | 'swap' | 'upgrade'>,
  situation: LiveSituation,
): Decision {
  const dataNode = reachableNode(target, situation);
  if (!dataNode) return wait(`${target} is unreachable`);
  const sources = ('sources' in plan.swap && plan.swap.sources) || sourcesOf(service);
  // Checked again after staging, which may take hours.
  const toStop = servicesToStop(service, sources, target, situation, isReturn(plan.swap));
  if (!toStop.ok) return refuse(toStop.problem);
  const times = { startedAt: situation.now, since: situation.now };
  const state = { phase: 'stage', failures: 0, stopped: {}, data: 'old' } as const;
  const identity = { service: service.name, request, sources, mark: timestampSuffixOf(situation.now) };
  const next = { kind: 'restore', ...identity, ...dataNode, ...times, ...state, ...plan } as const;
  // Only recorded work makes skep contact a node. The `stage` phase drops this work before it can start.
  const probe = isReturn(plan.swap) ? ({ kind: 'discard', sources, mark: identity.mark } as const) : null;
  return { kind: 'start', transition: { next, work: plan.stage ?? probe } };
}

/**
 * The suffix that marks the data which a restore replaces, such as `_before_20261223_021005`, in UTC. Requests may
 * share a second, so callers pass the start of the operation.
 */
export const timestampSuffixOf = (timestamp: number): string =>
  ['_before', ...isoTime(timestamp).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');
