import { holdKind } from '../model/hold.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import { describeProblem, type Problem, retryFor } from '../model/problem.ts';
import type { StackState } from '../model/stack.ts';
import type { StatusFile } from '../model/status/status.ts';
import { describeDoing, describeStep, type Step } from '../model/step.ts';
import type { Outcome } from './loop/workers.ts';

/** After a lost race the cluster has changed: look again soon, but not in a tight loop. Our choice. */
const CONFLICT_MS = 50;
/**
 * When the plan repeats the batch that just succeeded, or no step might begin: look again soon, but not in a tight
 * loop. Our choice.
 */
const AGAIN_MS = 250;
/**
 * A hold may end without a hint (a task stops, a person labels a node). So skep looks again after a tenth of the hold's
 * age: first after `atFirst`, and from `atLast` on only at the resync. Our choice: a hold that ended is noticed late by
 * at most a tenth of its age.
 */
const HOLD_MS = { atFirst: 5_000, atLast: 60_000 } as const;
/** Whoever asks for a shorter pause again and again gets the back-off: no tight loop. Our choice. */
const LEAST_EXACT_MS = 1_000;

type Failed = readonly { readonly step: Step; readonly problem: Problem }[];

/**
 * Says when to look again, from the plan, the answers to its steps and the status before this pass. Pure.
 * `begun`: how many steps of the batch began. It is 0 while a renewal of the lease is in doubt.
 */
export function nextVisit(
  plan: Plan,
  ...rest: readonly [observed: Observed, failed: Failed, before: StatusFile | null, begun: number]
): Outcome {
  return withStacks(visitOfNodes(plan, ...rest), plan.stacks ?? []);
}

/** The nodes may be at rest while a compose stack is still deployed. */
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

function visitOfNodes(
  plan: Plan,
  observed: Observed,
  failed: Failed,
  before: StatusFile | null,
  begun: number,
): Outcome {
  const visit = visitAfter(plan, observed, failed, before, begun);
  if (visit.failed || plan.lookAgainMs === undefined) return visit;
  return { ...visit, nextMs: Math.min(plan.lookAgainMs, visit.nextMs ?? plan.lookAgainMs) };
}

function visitAfter(plan: Plan, observed: Observed, failed: Failed, before: StatusFile | null, begun: number): Outcome {
  const look = [observed.record, observed.infrastructure, observed.swarm].find((l) => !l.ok);
  const serious = failed.find((f) => retryFor(f.problem).when !== 'now') ?? failed.find((f) => isSecond(f, before));
  if (serious) return troubled(serious.problem, `could not ${said(serious)}`, plan);
  if (failed.length > 0) return { nextMs: CONFLICT_MS, failed: false, rest: null };
  const waitMs = plan.waits.length > 0 ? Math.min(...plan.waits.map((w) => w.recheckMs)) : null;
  if (look && !look.ok && plan.batch.length === 0) {
    return plan.holds.length > 0 || waitMs === null || look.problem.kind !== 'no-leader'
      ? troubled(look.problem, describeProblem(look.problem), plan)
      : { nextMs: waitMs, failed: false, rest: null };
  }
  if (plan.asDeclared) {
    // A cluster is as declared also while its ports are opened, but not at rest.
    const openingMs = plan.batch.some(({ kind }) => kind === 'follow-ports') ? AGAIN_MS : waitMs;
    const [lost] = plan.unreached ?? [];
    const rest = lost ? { ok: false, because: lost.what } : { ok: true, because: 'as declared' };
    return { nextMs: openingMs, failed: false, rest: openingMs === null ? rest : null };
  }
  if (isTriedAgain(plan)) return { nextMs: null, failed: true, rest: restOf(plan) };
  if (plan.batch.length > 0) {
    return { nextMs: begun === 0 || isRepeated(plan, before) ? AGAIN_MS : 0, failed: false, rest: null };
  }
  if (waitMs !== null) return { nextMs: waitMs, failed: false, rest: null };
  const rest = restOf(plan);
  if (rest) return { nextMs: nextOfHolds(plan, observed, before), failed: false, rest };
  return { nextMs: null, failed: false, rest: { ok: true, because: 'nothing to do' } };
}

const said = ({ step, problem }: Failed[number]): string => `${describeStep(step)}: ${describeProblem(problem)}`;

function nextOfHolds({ holds }: Plan, { now }: Observed, before: StatusFile | null): number | null {
  const unwoken = holds.filter((h) => holdKind(h.reason).endsBy === 'world');
  if (unwoken.length === 0) return null;
  const known = before?.status.holds ?? [];
  const ages = unwoken.map((hold) => {
    const since = known.find((h) => h.reason === hold.reason && h.what === hold.what)?.since;
    return since === undefined ? 0 : now - Date.parse(since);
  });
  const nextMs = Math.max(HOLD_MS.atFirst, Math.min(...ages) / 10);
  return nextMs < HOLD_MS.atLast ? Math.round(nextMs) : null;
}

/** A failure that repeats the one of the last pass is not a lost race any more (docs/contributing/safety.md, S12). */
const isSecond = (failure: Failed[number], before: StatusFile | null): boolean =>
  before?.status.lastProblem === said(failure);

/** A deletion that failed is held, and skep still tries it again (docs/contributing/safety.md, S12). */
const isTriedAgain = ({ batch, holds }: Plan): boolean =>
  holds.length > 0 && batch.some((s) => s.kind === 'destroy-carriers');

/**
 * Whether the last pass planned the same batch. Writes of the record never count as a repetition: each has other
 * content.
 */
function isRepeated({ batch }: Plan, before: StatusFile | null): boolean {
  if (batch.some((s) => s.kind === 'write-record')) return false;
  const last = before?.status.plan?.nextBatch ?? [];
  return last.length === batch.length && batch.every((s, i) => last[i]?.what === describeDoing(s));
}

function restOf({ holds: [hold] }: Plan): Outcome['rest'] {
  return hold ? { ok: false, because: `${hold.reason}: ${hold.why}` } : null;
}

function troubled(problem: Problem, because: string, plan: Plan): Outcome {
  const retry = retryFor(problem);
  return {
    nextMs: retry.when === 'after' ? retry.ms : null,
    ...(retry.when === 'after' && retry.isExact && retry.ms >= LEAST_EXACT_MS && { isExact: true }),
    failed: true,
    rest: problem.kind === 'refused' ? { ok: false, because } : restOf(plan),
  };
}
