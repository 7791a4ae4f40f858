import type { BackupState, BackupsRecord, ServiceBackupRecord } from '../../../model/data/backups.ts';
import { type MoveOrder, servicesInMove } from '../../../model/data/move.ts';
import {
  isUpgrade,
  type Operation,
  type RequestRef,
  type RequestResult,
  servicesStoppedBy,
} from '../../../model/data/operation.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import { cleanupWorkSteps, startWorkSteps, withUnobservedSince, workResultOf } from '../data-work.ts';
import { isMoveInProgress, planMoves, repeatAside, startRolloutMove, withoutEmptied } from '../moves/moves.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { afterOldContainers } from './after-exit.ts';
import { withSharedSwap } from './after-swap.ts';
import { releaseSteps, withAwaitedData } from './awaiting.ts';
import { advanceBackup } from './backup.ts';
import { withDisplacement } from './displaced.ts';
import { inheritedEntry, releasedEntries } from './inherited.ts';
import { advanceMaintenance } from './maintenance.ts';
import { advanceUpgrade, nextUpgrade } from './major-upgrade.ts';
import { backupMethodOf } from './method.ts';
import { outcomeOf } from './outcome.ts';
import { withinBudget } from './record-budget.ts';
import { isRestoreWaiting, nextRequest } from './requests.ts';
import { advanceRestore } from './restore.ts';
import { moveAwaitedByReturn } from './return.ts';
import { msUntilDue, nextRoutine } from './schedule.ts';
import { statesOf } from './state.ts';
import type { PhaseInput, Transition } from './transition.ts';
import { adoptWork, endAbandonedRestores, entryForRepository, entryForSwarm } from './upgrade.ts';
import { nextUpgradeCheck } from './upgrade-check.ts';
import { afterUpgrade } from './upgrade-result.ts';

/**
 * An operation is one backup, restore, major upgrade, restore test or pruning, and passes through phases. Work is the
 * job that a phase runs in a container on a node. An entry is the part of the record about one service's backups.
 */

/** The backup steps for a cluster, and the backup state of each service. */
export interface BackupsPlan {
  readonly steps: readonly Step[];
  /** The state to persist in the record. Null if the spec declares no backups and no work is in progress. */
  readonly nextRecord: BackupsRecord | null;
  readonly states: readonly BackupState[];
  /** When to reconcile again without an event, in ms. */
  readonly requeueAfterMs: number | null;
}

type BackupsDecision = Omit<BackupsPlan, 'states' | 'nextRecord'> & { readonly nextRecord: BackupsRecord };

/** Poll intervals. A data container that exits causes no event. */
const POLL_MS = { next: 250, stopped: 500, requested: 1_000, routine: 5_000, waiting: 30_000 };
/** Results are kept for the commands that wait for them, and for the history. */
const RESULTS = { max: 30, maxAgeMs: 86_400_000 };

/**
 * Plans a cluster's backups, restores and moves. Runs one operation or move at a time. Each phase is recorded before
 * its effects start, so after a crash the next controller continues or repeats that phase. Null if there is nothing to
 * plan or the swarm is unreachable.
 */
export function planBackups(situation: Situation, order?: MoveOrder): BackupsPlan | null {
  const declared = situation.desired.spec.spec.backups;
  if (situation.data === undefined || (!declared && !situation.record.backups) || !isLive(situation)) return null;
  const { nextRecord, requeueAfterMs, ...decision } = decide(currentBackupsRecord(situation), situation, order);
  const steps = afterOldContainers(decision.steps, situation);
  if (declared) return { steps, nextRecord, states: statesOf(nextRecord, declared, situation), requeueAfterMs };
  const isBusy = nextRecord.operation || nextRecord.work || isMoveInProgress(nextRecord.move);
  const hasHalfSwappedData = Object.values(nextRecord.services).some(
    ({ halfSwappedOn }) => halfSwappedOn !== undefined,
  );
  return {
    steps,
    nextRecord: isBusy || hasHalfSwappedData ? nextRecord : null,
    states: [],
    requeueAfterMs: isBusy ? requeueAfterMs : null,
  };
}

/**
 * The recorded backup state, brought up to date before planning. It has one entry for each service that is backed up
 * now, adjusted to the current swarm, repository and location of the data. Results older than a day are dropped.
 */
function currentBackupsRecord(situation: LiveSituation): BackupsRecord {
  const { record, desired, swarm, now } = situation;
  const { services: recorded, results = [], released: _, move, ...otherFields } = record.backups ?? { services: {} };
  // An operation in progress still reports on the repository with which it started.
  const repository = otherFields.operation ? undefined : desired.spec.spec.backups?.to;
  const backedUp = swarm.services.filter((service) => backupMethodOf(service));
  const stillBackedUp = backedUp.flatMap(({ name }) => (recorded[name] ? name : []));
  const released = releasedEntries(stillBackedUp, situation);
  const services = backedUp.flatMap((service) => {
    const recordedEntry = recorded[service.name] ?? inheritedEntry(service, released, situation);
    const entry = withinBudget(entryForSwarm(recordedEntry, swarm.id), Object.keys(recorded).length);
    const repositoryEntry = repository === undefined ? entry : entryForRepository(entry, repository, now);
    const moved = move?.phase === 'aside' && servicesInMove(move).includes(service.name) && { movedTo: move.to };
    const awaited = withAwaitedData(service, { ...repositoryEntry, ...moved }, situation);
    return [[service.name, withSharedSwap(service, withDisplacement(service, awaited, situation), situation)] as const];
  });
  const recentResults = results.filter(({ endedAt }) => now - endedAt < RESULTS.maxAgeMs);
  return {
    ...otherFields,
    services: Object.fromEntries(services),
    ...(move && { move: withoutEmptied(move) }),
    ...(Object.keys(released).length > 0 && { released }),
    ...(recentResults.length > 0 && { results: recentResults }),
  };
}

/**
 * Chooses the next backup work. In order of priority: the running operation, a move, work left by skep 0.6, a request,
 * a confirmed major upgrade, services that need not await a restore any longer, routine work, and a rollout's move.
 */
function decide(backups: BackupsRecord, situation: LiveSituation, order?: MoveOrder): BackupsDecision {
  if (backups.operation) return advanceOperation(withObservedWork(backups, situation), backups.operation, situation);
  const { work, ...idle } = backups;
  const movePlan = planMoves(situation, order);
  if (movePlan) return { ...movePlan, nextRecord: { ...idle, ...movePlan.nextRecord } };
  if (work)
    return {
      steps: [],
      nextRecord: { ...idle, ...adoptWork(work, backups.services, situation) },
      requeueAfterMs: POLL_MS.next,
    };
  const migrated = endAbandonedRestores(backups, situation.now);
  if (migrated !== backups) return { steps: [], nextRecord: migrated, requeueAfterMs: POLL_MS.next };
  const declared = situation.desired.spec.spec.backups;
  if (!declared) return { steps: [], nextRecord: backups, requeueAfterMs: null };

  const awaited = moveAwaitedByReturn(situation);
  if (awaited)
    return {
      steps: [],
      nextRecord: { ...backups, ...repeatAside(awaited, situation) },
      requeueAfterMs: POLL_MS.next,
    };
  const next = nextRequest(backups.services, situation);
  if (next) {
    const { request, decision } = next;
    if (decision.kind === 'start') return applyTransition(backups, decision.transition, situation);
    if (decision.kind === 'end') {
      const results = withResult(backups, request.ref, request.service, decision, situation.now);
      return { steps: [], nextRecord: { ...backups, results }, requeueAfterMs: POLL_MS.next };
    }
    const services = { ...backups.services, [request.service]: decision.entry };
    return { steps: decision.steps, nextRecord: { ...backups, services }, requeueAfterMs: POLL_MS.requested };
  }
  const upgrade = nextUpgrade(backups.services, situation);
  if (upgrade) return applyTransition(backups, upgrade, situation);
  const startSteps = releaseSteps(backups.services, situation);
  if (startSteps.length > 0) return { steps: startSteps, nextRecord: backups, requeueAfterMs: POLL_MS.requested };
  const routine = nextUpgradeCheck(backups.services, situation) ?? nextRoutine(backups.services, declared, situation);
  if (routine && !wouldDelayAgain(routine, backups, order)) return applyTransition(backups, routine, situation);
  const mustWait = order?.kind === 'start' && awaitsBackupAfterMove(backups, situation.now);
  const ordered = mustWait ? null : startRolloutMove(order, situation);
  return ordered
    ? { steps: [], nextRecord: { ...backups, ...ordered }, requeueAfterMs: POLL_MS.next }
    : { steps: [], nextRecord: backups, requeueAfterMs: idleMs(backups, situation) };
}

/**
 * Limits the wait for work that cannot be observed, because it blocks all other work in the cluster. Work on the data of a
 * stopped service may be changing that data, so it has limits of its own.
 */
function withObservedWork(backups: BackupsRecord, situation: LiveSituation): BackupsRecord {
  const { work, operation } = backups;
  const mayChangeData = operation?.phase === 'swap' || servicesStoppedBy(operation).length > 0;
  return work && !mayChangeData ? { ...backups, work: withUnobservedSince(work, situation) } : backups;
}

/** Backups that take longer than their interval are always due, so those of one service delay a rollout's move only once. */
function wouldDelayAgain({ next }: Transition, { services }: BackupsRecord, order: MoveOrder | undefined): boolean {
  const since = order?.kind === 'start' ? order.since : order?.kind === 'repeat-aside' ? order.move.since : null;
  return since !== null && next?.kind === 'backup' && (services[next.service]?.triedAt ?? 0) > since;
}

/** The delay until the next reconciliation while no operation runs. Null if nothing will be due. */
function idleMs({ services }: BackupsRecord, situation: LiveSituation): number | null {
  const declared = situation.desired.spec.spec.backups;
  if (situation.data?.listing?.isRunning || pendingRequests(situation.record).length > 0) return POLL_MS.requested;
  const dueMs = declared ? msUntilDue(services, declared, situation) : null;
  return situation.swarm.services.some(isAwaitingRestore) ? Math.min(POLL_MS.waiting, dueMs ?? POLL_MS.waiting) : dueMs;
}

/**
 * Advances the running operation. A finished one leaves the record, and its result is stored. While a phase continues,
 * its recorded work is started and polled.
 */
function advanceOperation(backups: BackupsRecord, operation: Operation, situation: LiveSituation): BackupsDecision {
  const { work } = backups;
  const entry: ServiceBackupRecord = backups.services[operation.service] ?? { since: situation.now };
  if (operation.phase === 'finish') {
    const { operation: _, work: __, ...idle } = backups;
    const { request, service } = operation;
    const results =
      request &&
      withResult(backups, request, service, outcomeOf(operation, entry, situation.record.cluster), situation.now);
    const upgradedEntry = isUpgrade(operation) &&
      service in idle.services && {
        [service]: afterUpgrade(entry, operation, situation.record.cluster, situation.now),
      };
    return {
      steps: cleanupWorkSteps(operation, situation),
      nextRecord: { ...idle, services: { ...idle.services, ...upgradedEntry }, ...(results && { results }) },
      requeueAfterMs: POLL_MS.next,
    };
  }
  const result = work ? workResultOf(work, situation) : null;
  const input: PhaseInput = { situation, declared: situation.desired.spec.spec.backups, entry, work, result };
  const givesWay = result === null && mustGiveWay(operation, backups.services, situation);
  const transition: Transition = givesWay
    ? { next: { ...operation, phase: 'finish', since: situation.now }, work: null }
    : transitionOf(operation, input);
  const decision = applyTransition(backups, { next: operation, ...transition }, situation);
  if (transition.work !== undefined || (transition.next ?? operation).phase !== operation.phase) return decision;
  const startSteps = work && result === null ? startWorkSteps(work, situation, reasonOf(operation)) : [];
  const pace = servicesStoppedBy(operation).length > 0 ? 'stopped' : reasonOf(operation) ? 'requested' : 'routine';
  return { ...decision, steps: [...decision.steps, ...startSteps], requeueAfterMs: POLL_MS[pace] };
}

/**
 * Why an operation runs, as the reason for the step that starts its work. Undefined for routine work, such as a
 * scheduled backup, which is also polled less often.
 */
function reasonOf(operation: Operation): string | undefined {
  if (operation.request) return 'it was requested';
  if (isUpgrade(operation)) return 'its major upgrade was confirmed';
  return 'checksUpgrade' in operation ? 'its major upgrade is held' : undefined;
}

/**
 * Whether to cancel the running operation for a more urgent one. A restore test or upgrade check gives way to a restore
 * or an upgrade. A backup gives way to a restore, unless it was requested or has stopped its service. Canceled work is
 * due again afterwards. Pruning is never canceled: restic would leave its exclusive lock behind.
 */
function mustGiveWay(operation: Operation, entries: BackupsRecord['services'], situation: LiveSituation): boolean {
  if (operation.kind === 'verify')
    return isRestoreWaiting(entries, situation) || nextUpgrade(entries, situation) !== null;
  const isRoutineBackup = operation.kind === 'backup' && !operation.request && operation.stoppedAt === undefined;
  return isRoutineBackup && isRestoreWaiting(entries, situation);
}

/** Evaluates the current phase with the state machine for the operation's kind. */
function transitionOf(operation: Operation, input: PhaseInput): Transition {
  if (operation.kind === 'backup') return advanceBackup(operation, input);
  if (operation.kind !== 'restore') return advanceMaintenance(operation, input);
  return operation.upgrade ? advanceUpgrade(operation, operation.upgrade, input) : advanceRestore(operation, input);
}

/**
 * Turns a transition into steps and the next record. Its `work` replaces the recorded work, null clears that, and
 * undefined retains it.
 */
function applyTransition(
  before: BackupsRecord,
  transition: Transition,
  { record, now }: LiveSituation,
): BackupsDecision {
  const { next: operation, work: action, entry, steps = [] } = transition;
  if (!operation) return { steps, nextRecord: before, requeueAfterMs: POLL_MS.next };
  const { service, machine } = operation;
  const { work: recordedWork, ...rest } = before;
  const work =
    action === undefined
      ? recordedWork
      : action && { id: `${record.revision}-${service}`, machine, service, act: action, at: now };
  const services = entry && service in rest.services ? { ...rest.services, [service]: entry } : rest.services;
  return { steps, nextRecord: { ...rest, operation, ...(work && { work }), services }, requeueAfterMs: POLL_MS.next };
}

/** The recorded results of requests, with this one appended and the oldest dropped beyond the limit. */
const withResult = (
  { results = [] }: BackupsRecord,
  request: RequestRef,
  service: string,
  { hasSucceeded, message }: Pick<RequestResult, 'hasSucceeded' | 'message'>,
  now: number,
): readonly RequestResult[] =>
  [...results, { ...request, service, endedAt: now, hasSucceeded, message }].slice(-RESULTS.max);

/** The backup that follows a move is due well within this time. */
const BACKUP_AFTER_MOVE_MS = 120_000;

/**
 * Whether a service that has just moved has yet to be backed up. No verification waits for that if its source is lost, and
 * the record of the next move would cancel the backup.
 */
const awaitsBackupAfterMove = ({ move, services }: BackupsRecord, now: number): boolean =>
  move !== undefined &&
  move.why === undefined &&
  now - move.since < BACKUP_AFTER_MOVE_MS &&
  servicesInMove(move).some(
    (name) => services[name]?.movedTo !== undefined && (services[name].triedAt ?? 0) < move.since,
  );
