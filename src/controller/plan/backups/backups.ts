import type { BackupState, BackupsRecord, ServiceBackupRecord } from '../../../model/data/backups.ts';
import {
  type Operation,
  type RequestRef,
  type RequestResult,
  servicesStoppedBy,
} from '../../../model/data/operation.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import { beginOf, endOf, resultOf } from '../data-work.ts';
import { isMoveInProgress, planMoves } from '../moves/moves.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { releaseSteps } from './awaiting.ts';
import { advanceBackup } from './backup.ts';
import { advanceMaintenance } from './maintenance.ts';
import { backupMethodOf } from './method.ts';
import { outcomeOf } from './outcome.ts';
import { nextRequest } from './requests.ts';
import { advanceRestore } from './restore.ts';
import { msUntilDue, nextRoutine } from './schedule.ts';
import { statesOf } from './state.ts';
import type { PhaseInput, Transition } from './transition.ts';
import { adoptWork, endAbandonedRestores, noteForRepository, noteForSwarm } from './upgrade.ts';

/** What to do about the backups of a cluster, and the state of each service. */
export interface BackupsPlan {
  readonly steps: readonly Step[];
  /** As the record should have it. Null: the spec declares no backups, and nothing is left to finish. */
  readonly note: BackupsRecord | null;
  readonly states: readonly BackupState[];
  /** When to reconcile again without an event, in ms. */
  readonly lookAgainMs: number | null;
}

type Decided = Omit<BackupsPlan, 'states' | 'note'> & { readonly note: BackupsRecord };

/** Poll intervals. A data container that exits causes no event. */
const POLL_MS = { next: 250, stopped: 500, requested: 1_000, routine: 5_000, waiting: 30_000 };
/** Results are kept for the commands that wait for them, and for the history. */
const RESULTS = { max: 30, maxAgeMs: 86_400_000 };

/**
 * Runs one operation or move at a time. Each phase is recorded before its effects start, so after a crash the next
 * controller continues or repeats that phase. Null: there is nothing to plan, or the swarm does not respond.
 */
export function planBackups(at: Situation): BackupsPlan | null {
  const declared = at.desired.spec.spec.backups;
  if (at.data === undefined || (!declared && !at.record.backups) || !isLive(at)) return null;
  const { steps, note, lookAgainMs } = decide(currentNote(at), at);
  if (declared) return { steps, note, states: statesOf(note, declared, at), lookAgainMs };
  const isBusy = note.operation || note.work || isMoveInProgress(note.move);
  const isDamaged = Object.values(note.services).some(({ halfSwappedOn }) => halfSwappedOn !== undefined);
  return { steps, note: isBusy || isDamaged ? note : null, states: [], lookAgainMs: isBusy ? lookAgainMs : null };
}

/** The recorded state, with one entry for each service that is backed up now. */
function currentNote({ record, desired, swarm, now }: LiveSituation): BackupsRecord {
  const { services: recorded, results = [], ...rest } = record.backups ?? { services: {} };
  // An operation in progress still reports on the repository with which it started.
  const to = rest.operation ? undefined : desired.spec.spec.backups?.to;
  const services = swarm.services.flatMap((service) => {
    if (!backupMethodOf(service)) return [];
    const note = noteForSwarm(recorded[service.name] ?? { since: now }, swarm.id);
    return [[service.name, to === undefined ? note : noteForRepository(note, to, now)] as const];
  });
  const recent = results.filter(({ endedAt }) => now - endedAt < RESULTS.maxAgeMs);
  return { ...rest, services: Object.fromEntries(services), ...(recent.length > 0 && { results: recent }) };
}

function decide(note: BackupsRecord, at: LiveSituation): Decided {
  if (note.operation) return advance(note, note.operation, at);
  const { work, ...idle } = note;
  const moving = planMoves(at);
  if (moving) return { ...moving, note: { ...idle, ...moving.note } };
  if (work) return { steps: [], note: { ...idle, ...adoptWork(work, note.services, at) }, lookAgainMs: POLL_MS.next };
  const upgraded = endAbandonedRestores(note, at.now);
  if (upgraded !== note) return { steps: [], note: upgraded, lookAgainMs: POLL_MS.next };
  const declared = at.desired.spec.spec.backups;
  if (!declared) return { steps: [], note, lookAgainMs: null };

  const next = nextRequest(note.services, at);
  if (next) {
    const { request, decision } = next;
    if (decision.kind === 'start') return apply(note, decision.transition, at);
    if (decision.kind === 'end') {
      const results = withResult(note, request.ref, request.service, decision, at.now);
      return { steps: [], note: { ...note, results }, lookAgainMs: POLL_MS.next };
    }
    const services = { ...note.services, [request.service]: decision.note };
    return { steps: decision.steps, note: { ...note, services }, lookAgainMs: POLL_MS.requested };
  }
  const released = releaseSteps(note.services, at);
  if (released.length > 0) return { steps: released, note, lookAgainMs: POLL_MS.requested };
  const routine = nextRoutine(note.services, declared, at);
  return routine ? apply(note, routine, at) : { steps: [], note, lookAgainMs: idleMs(note, at) };
}

function idleMs({ services }: BackupsRecord, at: LiveSituation): number | null {
  const declared = at.desired.spec.spec.backups;
  if (at.data?.listing?.isRunning || pendingRequests(at.record).length > 0) return POLL_MS.requested;
  const dueMs = declared ? msUntilDue(services, declared, at) : null;
  return at.swarm.services.some(isAwaitingRestore) ? Math.min(POLL_MS.waiting, dueMs ?? POLL_MS.waiting) : dueMs;
}

function advance(note: BackupsRecord, operation: Operation, at: LiveSituation): Decided {
  const { work } = note;
  const entry: ServiceBackupRecord = note.services[operation.service] ?? { since: at.now };
  if (operation.phase === 'finish') {
    const { operation: _, work: __, ...idle } = note;
    const { request, service } = operation;
    const results =
      request && withResult(note, request, service, outcomeOf(operation, entry, at.record.cluster), at.now);
    return { steps: endOf(operation, at), note: { ...idle, ...(results && { results }) }, lookAgainMs: POLL_MS.next };
  }
  const result = work ? resultOf(work, at) : null;
  const input: PhaseInput = { at, declared: at.desired.spec.spec.backups, note: entry, work, result };
  const transition = transitionOf(operation, input);
  const decided = apply(note, { next: operation, ...transition }, at);
  if (transition.work !== undefined || (transition.next ?? operation).phase !== operation.phase) return decided;
  const begin = work && result === null ? beginOf(work, at) : [];
  const pace = servicesStoppedBy(operation).length > 0 ? 'stopped' : operation.request ? 'requested' : 'routine';
  return { ...decided, steps: [...decided.steps, ...begin], lookAgainMs: POLL_MS[pace] };
}

function transitionOf(operation: Operation, input: PhaseInput): Transition {
  if (operation.kind === 'backup') return advanceBackup(operation, input);
  return operation.kind === 'restore' ? advanceRestore(operation, input) : advanceMaintenance(operation, input);
}

function apply(before: BackupsRecord, transition: Transition, { record, now }: LiveSituation): Decided {
  const { next: operation, work: act, note: entry, steps = [] } = transition;
  if (!operation) return { steps, note: before, lookAgainMs: POLL_MS.next };
  const { service, machine } = operation;
  const { work: current, ...rest } = before;
  const work =
    act === undefined ? current : act && { id: `${record.revision}-${service}`, machine, service, act, at: now };
  const services = entry && service in rest.services ? { ...rest.services, [service]: entry } : rest.services;
  return { steps, note: { ...rest, operation, ...(work && { work }), services }, lookAgainMs: POLL_MS.next };
}

const withResult = (
  { results = [] }: BackupsRecord,
  request: RequestRef,
  service: string,
  { hasSucceeded, message }: Pick<RequestResult, 'hasSucceeded' | 'message'>,
  now: number,
): readonly RequestResult[] =>
  [...results, { ...request, service, endedAt: now, hasSucceeded, message }].slice(-RESULTS.max);
