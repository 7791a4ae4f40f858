import { SKEP } from '../../model/commands.ts';
import type { Declared } from '../../model/declared.ts';
import { commandStep, type Diagnosis, diagnosed, sentenceOf, withContext } from '../../model/diagnosis.ts';
import { type Hold, isScheduledHold } from '../../model/hold.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Observed } from '../../model/observed.ts';
import type { Plan } from '../../model/plan.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { describeHealth, type HealthProblem } from '../../model/status/health.ts';
import { DOCUMENT_MISSING } from '../../model/status/pending-deletion.ts';
import type { ClusterStatus, Phase } from '../../model/status/status.ts';
import { describeInvalidSpec, isReleased } from '../../model/status/summary.ts';
import { describeStep, describeStepProgressive, type Step } from '../../model/step.ts';
import { ALL_CHANGES } from '../plan/lifecycle/effective-spec.ts';
import { maintenanceWindowHold } from '../plan/rollout/pace.ts';
import { diagnoseRetained } from './retained.ts';

/** The evaluated state of a cluster after a reconciliation, from which the conditions and messages are derived. */
export interface ClusterVerdict {
  readonly phase: Phase;
  /** The reason in the conditions, in CamelCase. */
  readonly reason: string;
  /** What skep is doing or waiting for, or the hold and how to clear it. */
  readonly message: string;
  /** The parts of `message`, if it has advice that belongs to no hold or other problem. */
  readonly diagnosis?: Diagnosis | undefined;
  readonly ready: boolean;
  readonly reconciling: boolean;
  readonly stalled: boolean;
  /** The phase is `Deleted`, but the swarm keeps running. */
  readonly released?: true;
  /** Set if every hold waits for a future maintenance window: the verdict if those changes were not declared. */
  readonly apartFromWindow?: ClusterVerdict;
}

export interface VerdictInput {
  readonly declared: Declared;
  readonly observed: Observed;
  readonly plan: Plan;
  /** The record after this reconciliation. Null if there is none or it was removed. */
  readonly record: ClusterRecord | null;
  readonly failed: readonly { readonly step: Step; readonly problem: Problem }[];
}

/** The relevant fields of the previous status. */
type PreviousStatus = Pick<ClusterStatus, 'phase' | 'observedGeneration'> &
  Partial<
    Pick<ClusterStatus, 'provider' | 'conditions' | 'deletesAt' | 'pools' | 'because' | 'released' | 'apartFromWindow'>
  >;

/** @param problems affect only the message: the phase describes nodes */
export function evaluateCluster(
  input: VerdictInput,
  previous: PreviousStatus | null,
  problems: readonly HealthProblem[] = [],
): ClusterVerdict {
  const { declared, plan, record, observed } = input;
  const validationErrors = declared.kind === 'broken' ? declared.errors : [];
  // Without the record, nothing is known about the cluster. It must not appear new or deleted.
  if (!observed.record.ok) return unreadableRecordVerdict(input, previous?.phase ?? null);
  if (record?.deletion) return deletingVerdict(input);
  if (record === null && declared.kind === 'absent') return deletedVerdict(plan, previous, observed.record.value);
  if (
    declared.kind === 'absent' &&
    declared.absence.settled &&
    record?.spec.spec.deletionPolicy === 'Retain' &&
    plan.holds.length === 0
  ) {
    const diagnosis = diagnoseRetained(record, observed);
    return {
      ...NO_CONDITIONS,
      phase: 'Orphaned',
      reason: 'Retained',
      message: sentenceOf(diagnosis),
      diagnosis,
      ready: true,
    };
  }
  const pendingDeletion = plan.waits.find(({ deletesAt }) => deletesAt !== undefined);
  if (pendingDeletion)
    return {
      ...reconcilingVerdict('Deleting', DOCUMENT_MISSING, pendingDeletion.what),
      diagnosis: pendingDeletion.diagnosis,
    };
  if (validationErrors.length > 0) {
    const firstError = `${validationErrors[0]?.path}:${validationErrors[0]?.line}:${validationErrors[0]?.column}: ${validationErrors[0]?.message}`;
    const message = describeInvalidSpec(validationErrors.length, record !== null, firstError);
    return { ...NO_CONDITIONS, phase: record ? 'Held' : 'Pending', reason: 'SpecInvalid', message, stalled: true };
  }
  const paused = plan.holds.find((candidate) => candidate.reason === 'Paused' && candidate.what === ALL_CHANGES);
  if (paused)
    return { ...NO_CONDITIONS, phase: 'Paused', reason: 'Paused', message: holdMessage(paused), stalled: true };
  const refused = input.failed.find((failure) => failure.problem.kind === 'refused' && !isOptionalStep(failure.step));
  if (refused) {
    const message = `could not ${describeStep(refused.step)}: ${describeProblem(refused.problem)}; skep retries with backoff, and immediately when the file changes`;
    return {
      ...NO_CONDITIONS,
      phase: record?.firstReadyAt == null ? 'Creating' : 'Degraded',
      reason: 'StepRefused',
      message,
      diagnosis: diagnosisOf(refused.problem, `could not ${describeStep(refused.step)}: `),
      stalled: true,
    };
  }
  const hold = plan.holds.find((one) => !isScheduledHold(one)) ?? plan.holds[0];
  if (!hold) return unheldVerdict(input, isWindowStillClosed(input) ? withoutWindow(previous) : previous, problems);
  const message = `${holdMessage(hold)}${plan.holds.length > 1 ? ` (and ${plan.holds.length - 1} more)` : ''}`;
  const held = { ...NO_CONDITIONS, phase: 'Held', reason: hold.reason, message } as const;
  // A cluster that has never been ready deploys no stack until the window opens.
  if (!isScheduledHold(hold) || record?.firstReadyAt == null) return { ...held, stalled: true };
  const unheld = { ...plan, holds: [], asDeclared: plan.awaitsOnlyWindow === true };
  const apartFromWindow = unheldVerdict({ ...input, plan: unheld }, withoutWindow(previous), problems);
  return {
    ...held,
    message: apartFromWindow.ready ? message : `${apartFromWindow.message}; also ${message}`,
    stalled: apartFromWindow.stalled,
    apartFromWindow,
  };
}

/** The previous status as if the changes that waited for a window had not been declared. */
const withoutWindow = (previous: PreviousStatus | null): PreviousStatus | null =>
  previous?.apartFromWindow ? { ...previous, phase: previous.apartFromWindow.phase } : previous;

/** While a node is missing, a rollout reports no hold. That must not pass for the start of the rollout. */
const isWindowStillClosed = ({ record, observed, declared }: VerdictInput): boolean =>
  record !== null &&
  declared.kind === 'document' &&
  maintenanceWindowHold({ desired: declared.desired, record, now: observed.now }, '') !== null;

/** The verdict on a cluster that nothing holds. */
function unheldVerdict(
  input: VerdictInput,
  previous: PreviousStatus | null,
  problems: readonly HealthProblem[],
): ClusterVerdict {
  const { plan, record } = input;
  // A Ready cluster stays Ready if its steps are only throttled.
  const isDeferred = ({ problem }: VerdictInput['failed'][number]): boolean =>
    previous?.phase === 'Ready' && problem.kind === 'throttled';
  if (plan.asDeclared && input.failed.every((failure) => isDeferred(failure) || isOptionalStep(failure.step))) {
    const health = describeHealth(problems);
    const outageResult = outageVerdict(plan.unreached);
    if (outageResult) return outageResult;
    const activity = input.failed.length === 0 ? null : describeActivity(input);
    const message = activity === null ? health : `${health}; ${activity}`;
    return { ...NO_CONDITIONS, phase: 'Ready', reason: 'AsDeclared', message, ready: true };
  }
  const activity = describeActivity(input) ?? 'updating the cluster record before continuing';
  if (record === null || record.firstReadyAt === null) return reconcilingVerdict('Creating', 'Creating', activity);
  return isIntendedChange(input, previous)
    ? reconcilingVerdict('Updating', 'Updating', activity)
    : reconcilingVerdict('Degraded', 'Unhealthy', activity);
}

/** The verdict when all nodes match the spec, but some cannot reach services. */
function outageVerdict(outages: Plan['unreached'] = []): ClusterVerdict | null {
  const [first] = outages;
  if (!first) return null;
  const { since, answer, isByHand = false } = first;
  const resolution = isByHand ? `to resolve: ${answer}` : answer;
  const message = `${summarizeList(outages.map(({ what }) => what))}, since ${formatUtcTime(since)}; ${resolution}`;
  return { ...reconcilingVerdict('Degraded', 'Unreached', message), reconciling: !isByHand, stalled: isByHand };
}

/** Failing to open the services' published ports, or to bound the Raft log, does not affect readiness. */
const isOptionalStep = (step: Step): boolean =>
  step.kind === 'follow-ports' || (step.kind === 'set-swarm' && step.options.raftLog !== undefined);

function unreadableRecordVerdict(input: VerdictInput, previousPhase: Phase | null): ClusterVerdict {
  const [hold] = input.plan.holds;
  if (hold) return { ...NO_CONDITIONS, phase: 'Held', reason: hold.reason, message: holdMessage(hold), stalled: true };
  const phase = previousPhase === null ? 'Pending' : previousPhase === 'Deleting' ? previousPhase : 'Degraded';
  const description = describeActivity(input) ?? 'the cluster record cannot be read';
  const isLocal = input.declared.kind === 'document' && traitsOf(input.declared.desired.spec).usesLocalEngine;
  const { record } = input.observed;
  const ofLocal = isLocal
    ? diagnosed(description, commandStep('to check Docker on this host: ', SKEP.doctor()))
    : undefined;
  const diagnosis = (!record.ok && diagnosisOf(record.problem, 'observation failed: ')) || ofLocal;
  return { ...reconcilingVerdict(phase, 'LookFailed', ofLocal ? sentenceOf(ofLocal) : description), diagnosis };
}

const diagnosisOf = (problem: Problem, context: string): Diagnosis | undefined =>
  problem.kind === 'refused' && problem.diagnosis ? withContext(context, problem.diagnosis) : undefined;

const NO_CONDITIONS = { ready: false, reconciling: false, stalled: false } as const;
const reconcilingVerdict = (phase: Phase, reason: string, message: string): ClusterVerdict => ({
  ...NO_CONDITIONS,
  phase,
  reason,
  message,
  reconciling: true,
});

/**
 * A held deletion continues automatically. It is stalled, and needs an operator, only when there is nothing to retry or
 * wait for.
 */
function deletingVerdict(input: VerdictInput): ClusterVerdict {
  const [hold] = input.plan.holds;
  if (hold) {
    const isProgressing = input.plan.batch.length + input.plan.waits.length > 0;
    return {
      ...reconcilingVerdict('Deleting', hold.reason, holdMessage(hold)),
      reconciling: isProgressing,
      stalled: !isProgressing,
    };
  }
  return reconcilingVerdict('Deleting', 'Deleting', describeActivity(input) ?? 'removing the remaining resources');
}

/** @param previousRecord the record before this reconciliation */
function deletedVerdict(
  plan: Plan,
  previous: PreviousStatus | null,
  previousRecord: ClusterRecord | null,
): ClusterVerdict {
  const wait = plan.waits[0]?.what;
  if (wait) return reconcilingVerdict('Pending', 'Looking', wait);
  return {
    ...NO_CONDITIONS,
    phase: 'Deleted',
    reason: 'Deleted',
    ...outcomeOfRemoval(previous, previousRecord),
    ready: true,
  };
}

const RELEASED = {
  message: 'released: the swarm keeps running, and skep no longer manages it',
  released: true,
} as const;

/** A record can also be removed without a deletion: `skep release` removes it and leaves the swarm running. */
function outcomeOfRemoval(
  previous: PreviousStatus | null,
  previousRecord: ClusterRecord | null,
): Pick<ClusterVerdict, 'message' | 'released'> {
  if (previous && isReleased({ because: '', ...previous })) return RELEASED;
  const previousMessage =
    previous?.phase === 'Deleted' && previous.conditions?.find(({ type }) => type === 'Ready')?.message;
  if (previousMessage) return { message: previousMessage };
  const isUserProvided = usesExistingMachines(previous?.provider ?? previousRecord?.spec.spec.provider ?? null);
  const wasDeleted =
    previousRecord?.deletion != null || (previous?.phase === 'Deleting' && previous.deletesAt === undefined);
  if (!isUserProvided) return { message: 'deleted; no resources remain' };
  if (!wasDeleted) return RELEASED;
  return {
    message:
      'deleted: the swarm was removed with its services, secrets and configs; the servers and their volumes remain',
  };
}

const holdMessage = (hold: Hold): string => `held: ${hold.what}, because ${hold.why}; to resolve: ${hold.release}`;

/** Describes what skep is doing or waiting for. Null if idle. */
function describeActivity({ plan, failed, observed }: VerdictInput): string | null {
  // A conflict means that another writer, usually Docker, was first. skep retries immediately.
  const failures = failed.filter(({ problem }) => problem.kind !== 'conflict');
  const failure = failures.find(({ problem }) => problem.kind !== 'throttled') ?? failures[0];
  if (failure) {
    const description = `${describeStep(failure.step)}: ${describeProblem(failure.problem)}`;
    return failure.problem.kind === 'throttled' ? `waiting to ${description}` : `could not ${description}; retrying`;
  }
  for (const observation of [observed.record, observed.infrastructure, observed.swarm]) {
    // When the swarm is unreachable, a wait is more informative than the observation error.
    if (observation === observed.swarm && plan.waits.length > 0) break;
    if (!observation.ok && plan.batch.length === 0)
      return `observation failed: ${describeProblem(observation.problem)}; retrying`;
  }
  const steps = plan.batch.filter((step) => step.kind !== 'write-record');
  if (steps.length > 0) return summarizeList(steps.map(describeStepProgressive));
  if (plan.waits.length > 0) return `waiting: ${summarizeList([...new Set(plan.waits.map((wait) => wait.what))])}`;
  return null;
}

function summarizeList(texts: readonly string[]): string {
  const shown = texts.slice(0, 3).join('; ');
  return texts.length > 3 ? `${shown} (and ${texts.length - 3} more)` : shown;
}

/**
 * True if the cluster is changing because of its spec, not because of a failure. Stays true until the cluster is Ready.
 */
function isIntendedChange({ plan, declared, record }: VerdictInput, previous: PreviousStatus | null): boolean {
  if (declared.kind === 'absent' || previous?.phase === 'Updating') return true;
  // The new spec is accepted as soon as an observation succeeds.
  if (declared.kind === 'document' && declared.desired.specHash !== record?.specHash) return true;
  if (previous !== null && record !== null && record.generation > previous.observedGeneration) return true;
  // An autoscaled pool was resized.
  const isResized = ({ name, declared: previousCount }: ClusterStatus['pools'][number]): boolean =>
    (record?.sizes?.[name]?.count ?? previousCount) !== previousCount;
  if (previous?.pools?.some(isResized)) return true;
  // A server looks unhealthy while skep reboots it.
  if (record?.restarts?.some(({ state }) => state !== 'over')) return true;
  if (record?.rollout === null && plan.batch.some((step) => step.kind === 'write-record' && step.next.rollout !== null))
    return true;
  const isCauseUnknown = previous === null || previous.phase === 'Held' || previous.phase === 'Paused';
  // An in-place upgrade keeps the machines, so it does not appear in `differences`.
  return isCauseUnknown && (plan.differences.length > 0 || (record !== null && record.rollout !== null));
}
