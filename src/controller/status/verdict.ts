import { SKEP } from '../../model/commands.ts';
import type { Declared } from '../../model/declared.ts';
import type { Hold } from '../../model/hold.ts';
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
import { describeDoing, describeStep, type Step } from '../../model/step.ts';
import { PAUSED_WHOLE } from '../plan/lifecycle/effective-spec.ts';
import { describeRetained } from './retained.ts';

/** The evaluated state of a cluster after a reconciliation, from which the conditions and messages are derived. */
export interface Verdict {
  readonly phase: Phase;
  /** The reason in the conditions, in CamelCase. */
  readonly reason: string;
  /** What skep is doing or waiting for, or the hold and how to clear it. */
  readonly message: string;
  readonly ready: boolean;
  readonly reconciling: boolean;
  readonly stalled: boolean;
  /** The phase is `Deleted`, but the swarm keeps running. */
  readonly released?: true;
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
type Before = Pick<ClusterStatus, 'phase' | 'observedGeneration'> &
  Partial<Pick<ClusterStatus, 'provider' | 'conditions' | 'deletesAt' | 'pools' | 'because' | 'released'>>;

/** @param problems affect only the message: the phase describes nodes */
export function evaluateCluster(
  told: VerdictInput,
  before: Before | null,
  problems: readonly HealthProblem[] = [],
): Verdict {
  const { declared, plan, record, observed } = told;
  const broken = declared.kind === 'broken' ? declared.complaints : [];
  // Without the record, nothing is known about the cluster. It must not appear new or deleted.
  if (!observed.record.ok) return unreadableRecordVerdict(told, before?.phase ?? null);
  if (record?.deletion) return deletingVerdict(told);
  if (record === null && declared.kind === 'absent') return deletedVerdict(plan, before, observed.record.value);
  if (
    declared.kind === 'absent' &&
    declared.absence.settled &&
    record?.spec.spec.deletionPolicy === 'Retain' &&
    plan.holds.length === 0
  ) {
    return {
      ...NO_CONDITIONS,
      phase: 'Orphaned',
      reason: 'Retained',
      message: describeRetained(record, observed),
      ready: true,
    };
  }
  const going = plan.waits.find(({ deletesAt }) => deletesAt !== undefined);
  if (going) return reconcilingVerdict('Deleting', DOCUMENT_MISSING, going.what);
  if (broken.length > 0) {
    const first = `${broken[0]?.path}:${broken[0]?.line}:${broken[0]?.column}: ${broken[0]?.message}`;
    const message = describeInvalidSpec(broken.length, record !== null, first);
    return { ...NO_CONDITIONS, phase: record ? 'Held' : 'Pending', reason: 'SpecInvalid', message, stalled: true };
  }
  const paused = plan.holds.find((h) => h.reason === 'Paused' && h.what === PAUSED_WHOLE);
  if (paused)
    return { ...NO_CONDITIONS, phase: 'Paused', reason: 'Paused', message: holdMessage(paused), stalled: true };
  const refused = told.failed.find((f) => f.problem.kind === 'refused' && !isOptionalStep(f.step));
  if (refused) {
    const message = `could not ${describeStep(refused.step)}: ${describeProblem(refused.problem)}; skep retries with backoff, and immediately when the file changes`;
    return {
      ...NO_CONDITIONS,
      phase: record?.firstReadyAt == null ? 'Creating' : 'Degraded',
      reason: 'StepRefused',
      message,
      stalled: true,
    };
  }
  const hold = plan.holds[0];
  if (hold) {
    const more = plan.holds.length > 1 ? ` (and ${plan.holds.length - 1} more)` : '';
    return {
      ...NO_CONDITIONS,
      phase: 'Held',
      reason: hold.reason,
      message: `${holdMessage(hold)}${more}`,
      stalled: true,
    };
  }
  // A Ready cluster stays Ready if its steps are only throttled.
  const isPutOff = ({ problem }: VerdictInput['failed'][number]): boolean =>
    before?.phase === 'Ready' && problem.kind === 'throttled';
  if (plan.asDeclared && told.failed.every((f) => isPutOff(f) || isOptionalStep(f.step))) {
    const known = describeHealth(problems);
    const lost = outage(plan.unreached);
    if (lost) return lost;
    const now = told.failed.length === 0 ? null : describeActivity(told);
    const message = now === null ? known : `${known}; ${now}`;
    return { ...NO_CONDITIONS, phase: 'Ready', reason: 'AsDeclared', message, ready: true };
  }
  const busy = describeActivity(told) ?? 'updating the cluster record before continuing';
  if (record === null || record.firstReadyAt === null) return reconcilingVerdict('Creating', 'Creating', busy);
  return isIntendedChange(told, before)
    ? reconcilingVerdict('Updating', 'Updating', busy)
    : reconcilingVerdict('Degraded', 'Unhealthy', busy);
}

/** The verdict when all nodes match the spec, but some cannot reach services. */
function outage(unreached: Plan['unreached'] = []): Verdict | null {
  const [first] = unreached;
  if (!first) return null;
  const { since, answer, isByHand = false } = first;
  const ends = isByHand ? `to resolve: ${answer}` : answer;
  const message = `${listed(unreached.map(({ what }) => what))}, since ${formatUtcTime(since)}; ${ends}`;
  return { ...reconcilingVerdict('Degraded', 'Unreached', message), reconciling: !isByHand, stalled: isByHand };
}

/** Failing to open the services' published ports does not affect readiness. */
const isOptionalStep = ({ kind }: Step): boolean => kind === 'follow-ports';

function unreadableRecordVerdict(told: VerdictInput, before: Phase | null): Verdict {
  const [hold] = told.plan.holds;
  if (hold) return { ...NO_CONDITIONS, phase: 'Held', reason: hold.reason, message: holdMessage(hold), stalled: true };
  const phase = before === null ? 'Pending' : before === 'Deleting' ? before : 'Degraded';
  const what = describeActivity(told) ?? 'the cluster record cannot be read';
  const isHere = told.declared.kind === 'document' && traitsOf(told.declared.desired.spec).needsOwnEngine;
  return reconcilingVerdict(
    phase,
    'LookFailed',
    isHere ? `${what}; to check Docker on this host: ${SKEP.doctor()}` : what,
  );
}

const NO_CONDITIONS = { ready: false, reconciling: false, stalled: false } as const;
const reconcilingVerdict = (phase: Phase, reason: string, message: string): Verdict => ({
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
function deletingVerdict(told: VerdictInput): Verdict {
  const [hold] = told.plan.holds;
  if (hold) {
    const goesOn = told.plan.batch.length + told.plan.waits.length > 0;
    return { ...reconcilingVerdict('Deleting', hold.reason, holdMessage(hold)), reconciling: goesOn, stalled: !goesOn };
  }
  return reconcilingVerdict('Deleting', 'Deleting', describeActivity(told) ?? 'removing the remaining resources');
}

/** @param last the record before this reconciliation */
function deletedVerdict(plan: Plan, before: Before | null, last: ClusterRecord | null): Verdict {
  const wait = plan.waits[0]?.what;
  if (wait) return reconcilingVerdict('Pending', 'Looking', wait);
  return { ...NO_CONDITIONS, phase: 'Deleted', reason: 'Deleted', ...outcomeOfRemoval(before, last), ready: true };
}

const RELEASED = {
  message: 'released: the swarm keeps running, and skep no longer manages it',
  released: true,
} as const;

/** A record can also be removed without a deletion: `skep release` removes it and leaves the swarm running. */
function outcomeOfRemoval(before: Before | null, last: ClusterRecord | null): Pick<Verdict, 'message' | 'released'> {
  if (before && isReleased({ because: '', ...before })) return RELEASED;
  const previous = before?.phase === 'Deleted' && before.conditions?.find(({ type }) => type === 'Ready')?.message;
  if (previous) return { message: previous };
  const isTheirs = usesExistingMachines(before?.provider ?? last?.spec.spec.provider ?? null);
  const isEnded = last?.deletion != null || (before?.phase === 'Deleting' && before.deletesAt === undefined);
  if (!isTheirs) return { message: 'deleted; no resources remain' };
  if (!isEnded) return RELEASED;
  return {
    message:
      'deleted: the swarm was removed with its services, secrets and configs; the servers and their volumes remain',
  };
}

const holdMessage = (hold: Hold): string => `held: ${hold.what}, because ${hold.why}; to resolve: ${hold.release}`;

/** Describes what skep is doing or waiting for. Null if idle. */
function describeActivity({ plan, failed, observed }: VerdictInput): string | null {
  // A conflict means that another writer, usually Docker, was first. skep retries immediately.
  const unsettled = failed.filter(({ problem }) => problem.kind !== 'conflict');
  const trouble = unsettled.find(({ problem }) => problem.kind !== 'throttled') ?? unsettled[0];
  if (trouble) {
    const said = `${describeStep(trouble.step)}: ${describeProblem(trouble.problem)}`;
    return trouble.problem.kind === 'throttled' ? `waiting to ${said}` : `could not ${said}; retrying`;
  }
  for (const look of [observed.record, observed.infrastructure, observed.swarm]) {
    // When the swarm is unreachable, a wait is more informative than the observation error.
    if (look === observed.swarm && plan.waits.length > 0) break;
    if (!look.ok && plan.batch.length === 0) return `observation failed: ${describeProblem(look.problem)}; retrying`;
  }
  const steps = plan.batch.filter((s) => s.kind !== 'write-record');
  if (steps.length > 0) return listed(steps.map(describeDoing));
  if (plan.waits.length > 0) return `waiting: ${listed([...new Set(plan.waits.map((w) => w.what))])}`;
  return null;
}

function listed(texts: readonly string[]): string {
  const shown = texts.slice(0, 3).join('; ');
  return texts.length > 3 ? `${shown} (and ${texts.length - 3} more)` : shown;
}

/**
 * True if the cluster is changing because of its spec, not because of a failure. Stays true until the cluster is Ready.
 */
function isIntendedChange({ plan, declared, record }: VerdictInput, before: Before | null): boolean {
  if (declared.kind === 'absent' || before?.phase === 'Updating') return true;
  // The new spec is accepted as soon as an observation succeeds.
  if (declared.kind === 'document' && declared.desired.specHash !== record?.specHash) return true;
  if (before !== null && record !== null && record.generation > before.observedGeneration) return true;
  // An autoscaled pool was resized.
  const isResized = ({ name, declared: last }: ClusterStatus['pools'][number]): boolean =>
    (record?.sizes?.[name]?.count ?? last) !== last;
  if (before?.pools?.some(isResized)) return true;
  // A server looks unhealthy while skep reboots it.
  if (record?.restarts?.some(({ state }) => state !== 'over')) return true;
  if (record?.rollout === null && plan.batch.some((step) => step.kind === 'write-record' && step.next.rollout !== null))
    return true;
  const isUnsure = before === null || before.phase === 'Held' || before.phase === 'Paused';
  // An in-place upgrade keeps the machines, so it does not appear in `differences`.
  return isUnsure && (plan.differences.length > 0 || (record !== null && record.rollout !== null));
}
