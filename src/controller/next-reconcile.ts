import { holdKind } from '../model/hold.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import { describeProblem, type Problem, retryFor } from '../model/problem.ts';
import { diagnose } from '../model/service/diagnosis.ts';
import type { StackState } from '../model/stack.ts';
import type { StatusFile } from '../model/status/status.ts';
import { describeStep, isSameStep, type Step } from '../model/step.ts';
import type { ServiceView } from '../model/swarm/swarm-view.ts';
import type { Outcome } from './loop/workers.ts';

/** Requeue delay after a write conflict: soon, because the cluster has changed, but without a busy loop. */
const CONFLICT_RETRY_MS = 50;
/**
 * Requeue delay when the plan repeats the batch that just succeeded, or no step was allowed to start. Avoids a busy
 * loop.
 */
const REPEAT_DELAY_MS = 250;
/**
 * A hold can clear without a watch event (a task stops, an operator labels a node), so skep polls at a tenth of the
 * hold's age. The interval starts at `min`; once it reaches `max`, only the resync remains. A cleared hold is
 * therefore noticed at most a tenth of its age late.
 */
const HOLD_POLL_MS = { min: 5_000, max: 60_000 } as const;
/** Shorter than the shortest alert delay. */
const STARTING_POLL_MS = 5_000;
/** A requested retry delay below this uses the normal backoff, so that repeated requests cannot cause a busy loop. */
const MIN_EXACT_DELAY_MS = 1_000;

type FailedSteps = readonly { readonly step: Step; readonly problem: Problem }[];

/**
 * Schedules the next reconciliation from the plan, the step results and the previous status. Pure.
 * `startedCount` is the number of steps that started. It is 0 while a lease renewal is in doubt.
 */
export function scheduleNextReconcile(
  plan: Plan,
  ...rest: readonly [observed: Observed, failed: FailedSteps, before: StatusFile | null, begun: number]
): Outcome {
  const [observed, failed, , startedCount] = rest;
  const outcome = withStartingTasks(withStacks(outcomeForNodes(plan, ...rest), plan.stacks ?? []), observed);
  const isWritten = startedCount > 0 && failed.length === 0;
  return isWritten && defersStackSteps(plan, observed) ? { ...outcome, nextMs: 0 } : outcome;
}

/** A new spec is recorded alone, so no stack work has started whose end would send a hint. */
function defersStackSteps({ batch: [first], stacks = [] }: Plan, { record }: Observed): boolean {
  const isNewSpec = first?.kind === 'write-record' && record.ok && first.next.specHash !== record.value?.specHash;
  return isNewSpec && stacks.some(isChanging);
}

const isChanging = ({ state }: StackState): boolean => state === 'Deploying' || state === 'Removing';

/** On a node that has returned, the new task of a global service waits for the host port of the old one, which is stopping. */
const hasLastingFailure = ({ mode, failure }: ServiceView): boolean =>
  failure !== undefined &&
  !(mode === 'global' && failure.state === 'pending' && diagnose(failure, []).reason === 'PortInUse');

/** Docker sends no event when a task has started, so a service would seem down until the resync, and could be notified. */
function withStartingTasks(outcome: Outcome, { swarm }: Observed): Outcome {
  if (outcome.failed || !swarm.ok || !swarm.value) return outcome;
  const failing = new Set(swarm.value.services.flatMap((service) => (hasLastingFailure(service) ? service.id : [])));
  const isStarting = swarm.value.tasks.some(
    ({ serviceId, desired, state }) =>
      (desired === 'running' || desired === 'ready') && state !== 'running' && !failing.has(serviceId),
  );
  return isStarting ? { ...outcome, nextMs: Math.min(outcome.nextMs ?? STARTING_POLL_MS, STARTING_POLL_MS) } : outcome;
}

/** The nodes may be settled while a Compose stack is still deploying. */
function withStacks(outcome: Outcome, stacks: readonly StackState[]): Outcome {
  const soonest = Math.min(...stacks.flatMap(({ recheckMs }) => recheckMs ?? []));
  if (outcome.failed || stacks.length === 0) return outcome;
  const nextMs = Math.min(outcome.nextMs ?? Number.POSITIVE_INFINITY, soonest);
  const unhealthy = stacks.find(({ state }) => state !== 'Healthy');
  const rest =
    unhealthy && outcome.rest?.ok
      ? { ok: false, because: `stack ${unhealthy.name}: ${unhealthy.because}` }
      : outcome.rest;
  return { ...outcome, nextMs: Number.isFinite(nextMs) ? nextMs : null, rest: stacks.some(isChanging) ? null : rest };
}

function outcomeForNodes(
  plan: Plan,
  observed: Observed,
  failed: FailedSteps,
  previousStatus: StatusFile | null,
  startedCount: number,
): Outcome {
  const outcome = outcomeAfterBatch(plan, observed, failed, previousStatus, startedCount);
  if (outcome.failed || plan.requeueAfterMs === undefined) return outcome;
  return { ...outcome, nextMs: Math.min(plan.requeueAfterMs, outcome.nextMs ?? plan.requeueAfterMs) };
}

function outcomeAfterBatch(
  plan: Plan,
  observed: Observed,
  failed: FailedSteps,
  previousStatus: StatusFile | null,
  startedCount: number,
): Outcome {
  const failedObservation = [observed.record, observed.infrastructure, observed.swarm].find((l) => !l.ok);
  const serious =
    failed.find((f) => retryFor(f.problem).when !== 'now') ?? failed.find((f) => isRepeatedFailure(f, previousStatus));
  if (serious) return failedOutcome(serious.problem, `could not ${describeFailedStep(serious)}`, plan);
  if (failed.length > 0) return { nextMs: CONFLICT_RETRY_MS, failed: false, rest: null };
  const waitMs = plan.waits.length > 0 ? Math.min(...plan.waits.map((w) => w.recheckMs)) : null;
  if (failedObservation && !failedObservation.ok && plan.batch.length === 0) {
    return plan.holds.length > 0 || waitMs === null || failedObservation.problem.kind !== 'no-leader'
      ? failedOutcome(failedObservation.problem, describeProblem(failedObservation.problem), plan)
      : { nextMs: waitMs, failed: false, rest: null };
  }
  if (plan.asDeclared) {
    // A cluster whose ports are being opened matches its spec, but is not settled yet.
    const openingMs = plan.batch.some(({ kind }) => kind === 'follow-ports') ? REPEAT_DELAY_MS : waitMs;
    const [unreached] = plan.unreached ?? [];
    const rest = unreached ? { ok: false, because: unreached.what } : { ok: true, because: 'as declared' };
    return { nextMs: openingMs, failed: false, rest: openingMs === null ? rest : null };
  }
  if (isRetryingDeletion(plan)) return { nextMs: null, failed: true, rest: heldStateOf(plan) };
  if (plan.batch.length > 0) {
    return {
      nextMs: startedCount === 0 || isRepeated(plan, previousStatus) ? REPEAT_DELAY_MS : 0,
      failed: false,
      rest: null,
    };
  }
  if (waitMs !== null) return { nextMs: waitMs, failed: false, rest: null };
  const rest = heldStateOf(plan);
  if (rest) return { nextMs: holdPollDelayMs(plan, observed, previousStatus), failed: false, rest };
  return { nextMs: null, failed: false, rest: { ok: true, because: 'nothing to do' } };
}

const describeFailedStep = ({ step, problem }: FailedSteps[number]): string =>
  `${describeStep(step)}: ${describeProblem(problem)}`;

function holdPollDelayMs({ holds }: Plan, { now }: Observed, previousStatus: StatusFile | null): number | null {
  const polledHolds = holds.filter((h) => holdKind(h.reason).clearedBy === 'world');
  if (polledHolds.length === 0) return null;
  const previousHolds = previousStatus?.status.holds ?? [];
  const ages = polledHolds.map((hold) => {
    const since = previousHolds.find((h) => h.reason === hold.reason && h.what === hold.what)?.since;
    return since === undefined ? 0 : now - Date.parse(since);
  });
  const nextMs = Math.max(HOLD_POLL_MS.min, Math.min(...ages) / 10);
  return nextMs < HOLD_POLL_MS.max ? Math.round(nextMs) : null;
}

/**
 * A failure that repeats from the previous reconciliation is no longer treated as a write conflict
 * (docs/contributing/safety.md, S12).
 */
export function isRepeatedFailure({ step, problem }: FailedSteps[number], previousStatus: StatusFile | null): boolean {
  const last = previousStatus?.status.lastFailure;
  return last?.problem === problem.kind && isSameStep(last.step, step);
}

/** A failed deletion is reported as a hold, but is still retried (docs/contributing/safety.md, S12). */
const isRetryingDeletion = ({ batch, holds }: Plan): boolean =>
  holds.length > 0 && batch.some((s) => s.kind === 'destroy-infrastructure');

/**
 * Whether the previous reconciliation planned the same batch. Record writes never count as repeats, because their
 * content differs.
 */
function isRepeated({ batch }: Plan, previousStatus: StatusFile | null): boolean {
  if (batch.some((s) => s.kind === 'write-record')) return false;
  const last = previousStatus?.status.plan?.nextBatch ?? [];
  return last.length === batch.length && batch.every((s, i) => isSameStep(last[i], s));
}

function heldStateOf({ holds: [hold] }: Plan): Outcome['rest'] {
  return hold ? { ok: false, because: `${hold.reason}: ${hold.why}` } : null;
}

function failedOutcome(problem: Problem, because: string, plan: Plan): Outcome {
  const retry = retryFor(problem);
  return {
    nextMs: retry.when === 'after' ? retry.ms : null,
    ...(retry.when === 'after' && retry.isExact && retry.ms >= MIN_EXACT_DELAY_MS && { isExact: true }),
    failed: true,
    rest: problem.kind === 'refused' ? { ok: false, because } : heldStateOf(plan),
  };
}
