import { SKEP } from '../../../model/commands.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { RequestRef } from '../../../model/data/operation.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { type DataRequest, pendingRequests } from '../../../model/data/requests.ts';
import { type BackupWay, nodeOf } from '../../../model/data/snapshot.ts';
import { replacedSourcesOf, sourcesOf } from '../../../model/data/sources.ts';
import { isoTime } from '../../../model/iso-time.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { releaseStep } from './awaiting.ts';
import { startBackup } from './backup.ts';
import { reachableNode, restoreTarget, runningNode } from './data-nodes.ts';
import { backupMethodOf, reasonCannotStop } from './method.ts';
import { servicesToStop } from './restore-group.ts';
import { serviceNamed, type Transition } from './transition.ts';

/** Turns the oldest request that can be acted on into an operation, or into its result. */

/** A request waits this long for its service to run or its node to respond. */
const GRACE_MS = 2 * 60_000;

type Decision =
  | { readonly kind: 'start'; readonly transition: Transition }
  | { readonly kind: 'update'; readonly steps: readonly Step[]; readonly note: ServiceBackupRecord }
  | { readonly kind: 'end'; readonly hasSucceeded: boolean; readonly message: string }
  | { readonly kind: 'wait'; readonly message: string };

const refuse = (message: string): Decision => ({ kind: 'end', hasSucceeded: false, message });
const wait = (message: string): Decision => ({ kind: 'wait', message });

/** Null: no request can be acted on now. */
export function nextRequest(
  notes: Readonly<Record<string, ServiceBackupRecord>>,
  at: LiveSituation,
): { readonly request: DataRequest; readonly decision: Exclude<Decision, { kind: 'wait' }> } | null {
  for (const request of pendingRequests(at.record)) {
    const decision =
      at.now > request.expiresAt ? refuse('the request expired before it could start') : decide(request, notes, at);
    if (decision.kind !== 'wait') return { request, decision };
    if (at.now - request.ref.at > GRACE_MS)
      return { request, decision: { kind: 'end', hasSucceeded: false, message: decision.message } };
  }
  return null;
}

function decide(
  request: DataRequest,
  notes: Readonly<Record<string, ServiceBackupRecord>>,
  at: LiveSituation,
): Decision {
  const service = serviceNamed(request.service, at.swarm);
  if (!service) return wait(`the swarm has no service ${request.service}`);
  const method = backupMethodOf(service);
  const note = notes[service.name];
  if (!method || !note) return refuse(`${service.name} has no backup method. Set the label skep.backup`);
  const { ref } = request;
  if (ref.kind === 'StartEmpty') return startEmpty(service, note, at);
  if (ref.kind === 'Undo') return undo(ref, service, method.way, note, at);
  if (ref.kind === 'Restore') return restore(request, service, method.way, note, at);
  if (isAwaitingRestore(service))
    return refuse(`${service.name} is waiting for its data. Run ${SKEP.restore(at.record.cluster, service.name)}`);
  const obstacle = method.mode === 'stop' ? reasonCannotStop(service, at.swarm) : null;
  if (obstacle !== null) return refuse(`skep cannot stop ${service.name} for a backup: ${obstacle}`);
  const on = runningNode(service, note, at);
  if (!on) return wait(`no task of ${service.name} is running on a reachable node`);
  return {
    kind: 'start',
    transition: startBackup({ service, method, on, note, isScheduled: false, request: ref }, at),
  };
}

function startEmpty(service: ServiceView, before: ServiceBackupRecord, at: LiveSituation): Decision {
  if (!isAwaitingRestore(service))
    return { kind: 'end', hasSucceeded: true, message: `${service.name} no longer waits for a restore` };
  if (before.halfSwappedOn !== undefined)
    return refuse(
      `an interrupted restore may have left a mix of old and new data on ${before.halfSwappedOn}. Run ${SKEP.restore(at.record.cluster, service.name)}`,
    );
  const { proof, rowsLost, ...note } = before;
  const since = note.acceptsNextSize ? note.since : at.now;
  return { kind: 'update', steps: [releaseStep(service, at)], note: { ...note, since, acceptsNextSize: true } };
}

function restore(
  request: DataRequest,
  service: ServiceView,
  way: BackupWay,
  note: ServiceBackupRecord,
  at: LiveSituation,
): Decision {
  const { snapshot, from, to, dropDatabases } = request.intent;
  const listed = note.kept?.find((one) => one.at === from);
  const chosen = snapshot ?? (listed && { ...listed, bytes: note.good?.bytes ?? 0, way, marks: [] });
  if (!chosen) return refuse(`the record of ${at.record.cluster} does not list that backup of ${service.name}`);
  if (chosen.way !== way)
    return refuse(`the backup was taken with the method ${chosen.way}, and ${service.name} uses ${way}`);
  const target = to ?? restoreTarget(service, nodeOf(chosen), at);
  if (target === null) return wait(`no reachable node meets the placement constraints of ${service.name}`);
  const common = { sources: replacedSourcesOf(service, at.swarm.services), mark: markOf(at.now) };
  const stage: RecordedAction = {
    kind: 'stage',
    way,
    backup: chosen.id,
    bytes: chosen.bytes,
    ...common,
    ...(dropDatabases && { dropDatabases }),
  };
  return begin(request.ref, service, target, { from: chosen.at, stage, swap: { kind: 'swap', ...common } }, at);
}

function undo(
  request: RequestRef,
  service: ServiceView,
  way: BackupWay,
  note: ServiceBackupRecord,
  at: LiveSituation,
): Decision {
  const { aside, halfSwappedOn } = note;
  if (!aside) return refuse(`${service.name} has not been restored, so there is nothing to undo`);
  if (halfSwappedOn !== undefined)
    return refuse(`the last restore of ${service.name} did not complete. Restore it again`);
  if (aside.replaced?.length === 0)
    return refuse(`the last restore of ${service.name} replaced no data on ${aside.node}`);
  const current = restoreTarget(service, null, at);
  if (aside.node !== undefined && current !== aside.node)
    return wait(`the replaced data is on ${aside.node}, and ${service.name} is not running there`);
  if (current === null) return wait(`no task of ${service.name} is running on a reachable node`);
  // skep 0.6 restored every source.
  const sources = aside.node === undefined ? sourcesOf(service) : replacedSourcesOf(service, at.swarm.services);
  const mark = markOf(at.now);
  const legacy = { kind: 'undo', before: aside.mark, mark } as const;
  const byRenaming: RecordedAction = way === 'files' ? { ...legacy, way, sources } : { ...legacy, way };
  const swap: RecordedAction =
    aside.node === undefined ? byRenaming : { kind: 'swap', sources, mark, undoes: aside.mark };
  return begin(request, service, current, { from: aside.from, swap }, at);
}

function begin(
  request: RequestRef,
  service: ServiceView,
  target: string,
  plan: { readonly from: number; readonly stage?: RecordedAction; readonly swap: RecordedAction },
  at: LiveSituation,
): Decision {
  const on = reachableNode(target, at);
  if (!on) return wait(`${target} is unreachable`);
  const sources = ('sources' in plan.swap && plan.swap.sources) || sourcesOf(service);
  // Checked again after staging, which may take hours.
  const group = servicesToStop(service, sources, target, at);
  if (!group.ok) return refuse(group.problem);
  const times = { startedAt: at.now, since: at.now };
  const state = { phase: 'stage', failures: 0, stopped: {}, data: 'old' } as const;
  const about = { service: service.name, request, sources, mark: markOf(at.now) };
  const next = { kind: 'restore', ...about, ...on, ...times, ...state, ...plan } as const;
  return { kind: 'start', transition: { next, work: plan.stage ?? null } };
}

/** `_before_20261223_021005`, in UTC. Requests may share a second, so the mark comes from the start of the operation. */
const markOf = (at: number): string =>
  ['_before', ...isoTime(at).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');
