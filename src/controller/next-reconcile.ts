import { holdKind } from '../model/hold.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import { describeProblem, type Problem, retryFor } from '../model/problem.ts';
import type { StackState } from '../model/stack.ts';
import type { StatusFile } from '../model/status/status.ts';
import { describeStep, isSameStep, type Step } from '../model/step.ts';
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
 * hold's age. The interval starts at `atFirst`; once it reaches `atLast`, only the resync remains. A cleared hold is
 * therefore noticed at most a tenth of its age late.
 */
const HOLD_POLL_MS = { atFirst: 5_000, atLast: 60_000 } as const;
/** A requested retry delay below this uses the normal backoff, so that repeated requests cannot cause a busy loop. */
const MIN_EXACT_DELAY_MS = 1_000;

type Failed = readonly { readonly step: Step; readonly problem: Problem }[];

/**
 * Schedules the next reconciliation from the plan, the step results and the previous status. Pure.
 * `begun` is the number of steps that started. It is 0 while a lease renewal is in doubt.
 */
export function scheduleNextReconcile(
  plan: Plan,
  ...rest: readonly [observed: Observed, failed: Failed, before: StatusFile | null, begun: number]
): Outcome {
  return withStacks(outcomeForNodes(plan, ...rest), plan.stacks ?? []);
}

/** The nodes may be settled while a Compose stack is still deploying. */
function withStacks(visit: Outcome, stacks: readonly StackState[]): Outcome {
  const soonest = Math.min(...stacks.flatMap(({ recheckMs }) => recheckMs ?? []));
  if (visit.failed || stacks.length === 0) return visit;
  const nextMs = Math.min(visit.nextMs ?? Number.POSITIVE_INFINITY, soonest);
  const moving = stacks.some(({ state }) => state === 'Deploying' || state === 'Removing');
  const trouble = stacks.find(({ state }) => state !== 'Healthy');
  const rest =
    trouble && visit.rest?.ok ? { ok: false, because: `stack ${trouble.name}: ${trouble.because}` } : visit.rest;
  return { ...visit, nextMs: Number.isFinite(nextMs) ? nextMs : null, rest: moving ? null : rest };
}

function outcomeForNodes(
  plan: Plan,
  observed: Observed,
  failed: Failed,
  before: StatusFile | null,
  begun: number,
): Outcome {
  const visit = outcomeAfterBatch(plan, observed, failed, before, begun);
  if (visit.failed || plan.lookAgainMs === undefined) return visit;
  return { ...visit, nextMs: Math.min(plan.lookAgainMs, visit.nextMs ?? plan.lookAgainMs) };
}

function outcomeAfterBatch(
  plan: Plan,
  observed: Observed,
  failed: Failed,
  before: StatusFile | null,
  begun: number,
): Outcome {
  const look = [observed.record, observed.infrastructure, observed.swarm].find((l) => !l.ok);
  const serious =
    failed.find((f) => retryFor(f.problem).when !== 'now') ?? failed.find((f) => isRepeatedFailure(f, before));
  if (serious) return failedOutcome(serious.problem, `could not ${describeFailedStep(serious)}`, plan);
  if (failed.length > 0) return { nextMs: CONFLICT_RETRY_MS, failed: false, rest: null };
  const waitMs = plan.waits.length > 0 ? Math.min(...plan.waits.map((w) => w.recheckMs)) : null;
  if (look && !look.ok && plan.batch.length === 0) {
    return plan.holds.length > 0 || waitMs === null || look.problem.kind !== 'no-leader'
      ? failedOutcome(look.problem, describeProblem(look.problem), plan)
      : { nextMs: waitMs, failed: false, rest: null };
  }
  if (plan.asDeclared) {
    // A cluster whose ports are being opened matches its spec, but is not settled yet.
    const openingMs = plan.batch.some(({ kind }) => kind === 'follow-ports') ? REPEAT_DELAY_MS : waitMs;
    const [lost] = plan.unreached ?? [];
    const rest = lost ? { ok: false, because: lost.what } : { ok: true, because: 'as declared' };
    return { nextMs: openingMs, failed: false, rest: openingMs === null ? rest : null };
  }
  if (isRetryingDeletion(plan)) return { nextMs: null, failed: true, rest: heldStateOf(plan) };
  if (plan.batch.length > 0) {
    return { nextMs: begun === 0 || isRepeated(plan, before) ? REPEAT_DELAY_MS : 0, failed: false, rest: null };
  }
  if (waitMs !== null) return { nextMs: waitMs, failed: false, rest: null };
  const rest = heldStateOf(plan);
  if (rest) return { nextMs: holdPollDelayMs(plan, observed, before), failed: false, rest };
  return { nextMs: null, failed: false, rest: { ok: true, because: 'nothing to do' } };
}

const describeFailedStep = ({ step, problem }: Failed[number]): string =>
  `${describeStep(step)}: ${describeProblem(problem)}`;

function holdPollDelayMs({ holds }: Plan, { now }: Observed, before: StatusFile | null): number | null {
  const unwoken = holds.filter((h) => holdKind(h.reason).endsBy === 'world');
  if (unwoken.length === 0) return null;
  const known = before?.status.holds ?? [];
  const ages = unwoken.map((hold) => {
    const since = known.find((h) => h.reason === hold.reason && h.what === hold.what)?.since;
    return since === undefined ? 0 : now - Date.parse(since);
  });
  const nextMs = Math.max(HOLD_POLL_MS.atFirst, Math.min(...ages) / 10);
  return nextMs < HOLD_POLL_MS.atLast ? Math.round(nextMs) : null;
}

/**
 * A failure that repeats from the previous reconciliation is no longer treated as a write conflict
 * (docs/contributing/safety.md, S12).
 */
function isRepeatedFailure({ step, problem }: Failed[number], before: StatusFile | null): boolean {
  const last = before?.status.lastFailure;
  return last?.problem === problem.kind && isSameStep(last.step, step);
}

/** A failed deletion is reported as a hold, but is still retried (docs/contributing/safety.md, S12). */
const isRetryingDeletion = ({ batch, holds }: Plan): boolean =>
  holds.length > 0 && batch.some((s) => s.kind === 'destroy-carriers');

/**
 * Whether the previous reconciliation planned the same batch. Record writes never count as repeats, because their
 * content differs.
 */
function isRepeated({ batch }: Plan, before: StatusFile | null): boolean {
  if (batch.some((s) => s.kind === 'write-record')) return false;
  const last = before?.status.plan?.nextBatch ?? [];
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
