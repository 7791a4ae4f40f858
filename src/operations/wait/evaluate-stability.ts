import { STACKS_NOT_READY } from '../../model/problems/catalog.ts';
import { alertDelayOf, alertReasonsOf } from '../../model/status/alert-reasons.ts';
import { crashLoopsOf } from '../../model/status/health.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { evaluateWait, failed, type WaitResult, type WaitTarget, waiting } from './evaluate-wait.ts';

/** Tracks how long a cluster has been healthy. Times are in ms on the monotonic clock. */
export interface StabilityState {
  /** Since when the target has been met continuously. Null if it is not met. */
  readonly healthySince: number | null;
  /** Since when the cluster has had a problem. Null if it has none. */
  readonly unhealthySince: number | null;
  /** Whether the target was met at any time during this wait. */
  readonly wasHealthy: boolean;
  /** Service → its last restart in the status, and how many polls have found a new one since the target was first met. */
  readonly restarts?: Readonly<Record<string, { readonly lastAt: string; readonly seen: number }>>;
}

export const INITIAL_STABILITY: StabilityState = { healthySince: null, unhealthySince: null, wasHealthy: false };

/** A lost node restarts a service's tasks once or twice, which only resets the timer. */
const MAX_RESTARTS = 3;

export interface StatusSample {
  readonly file: StatusFile | null;
  /** Whether a controller is running. After a controller exits, its last status still reports a healthy cluster. */
  readonly hasController: boolean;
  readonly monotonic: number;
}

/**
 * Evaluates whether a cluster has met the target continuously for `wellForMs`. A problem that skep repairs quickly only
 * resets the timer; one that would trigger a notification fails the wait.
 */
export function evaluateStability(
  previous: StabilityState,
  { file, hasController, monotonic }: StatusSample,
  target: WaitTarget,
  wellForMs: number,
): { readonly stability: StabilityState; readonly result: WaitResult } {
  const result = evaluateCurrentHealth(file, hasController, target);
  const problems = target.only ? problemsOfStack(result, file) : file ? alertReasonsOf(withoutSimulatedFlag(file)) : [];
  const isHealthy = result.kind === 'done' && problems.length === 0;
  const { restarts, restarted } = countRestarts(previous, file, target);
  const stability: StabilityState = {
    restarts,
    healthySince: isHealthy ? (restarted.length > 0 ? monotonic : (previous.healthySince ?? monotonic)) : null,
    unhealthySince: problems.length > 0 ? (previous.unhealthySince ?? monotonic) : null,
    wasHealthy: previous.wasHealthy || isHealthy,
  };
  const withStability = (result: WaitResult) => ({ stability, result });
  const unstable = restarted.find((name) => (restarts[name]?.seen ?? 0) >= MAX_RESTARTS);
  if (unstable) return withStability(failed(`tasks of ${unstable} restarted ${MAX_RESTARTS} times`));
  const crashed = file?.status.stacks?.find(
    ({ name, hash, lateFailure }) => lateFailure && (target.stacks?.[name] === hash || name === target.only?.stack),
  );
  if (crashed && previous.wasHealthy && restarted.length > 0)
    return withStability(failed(`stack ${crashed.name}: ${crashed.lateFailure}`));
  if (restarted.length > 0 && isHealthy)
    return withStability(
      waiting(
        `a task of ${restarted.join(', ')} restarted; the ${target.only ? 'stack' : 'cluster'} must now remain ${target.for}`,
      ),
    );
  if (stability.healthySince !== null) {
    const isStable = monotonic - stability.healthySince >= wellForMs;
    return withStability(isStable ? { kind: 'done' } : waiting(`is ${target.for}, and must remain so`));
  }
  if (result.kind === 'failed') return withStability(result);
  if (previous.wasHealthy && file?.status.specHash && result.kind === 'waiting' && result.isUnseen)
    return withStability(
      failed('the files have changed since then, so the health of this version cannot be determined'),
    );
  const [problem] = problems;
  if (!problem) return withStability(result);
  const lastedMs = monotonic - (stability.unhealthySince ?? monotonic);
  const wouldAlert = problems.some(({ reason }) => lastedMs >= alertDelayOf(reason));
  return withStability(previous.wasHealthy && wouldAlert ? failed(problem.because) : waiting(problem.because));
}

/** The result already has the stack's state. A deployment in progress is no problem. */
function problemsOfStack(result: WaitResult, file: StatusFile | null): ReturnType<typeof alertReasonsOf> {
  if (result.kind !== 'waiting') return [];
  const { state } = file?.status.stacks?.find(({ name }) => name === result.stack) ?? {};
  return state === 'Degraded' || state === 'Drifted' ? [{ reason: STACKS_NOT_READY, because: result.reason }] : [];
}

const isCovered = (service: string, file: StatusFile | null, { only }: WaitTarget): boolean =>
  !only || (file?.status.services ?? []).some(({ name, stack }) => name === service && stack === only.stack);

/** A task may crash and be replaced between two polls, so the state alone would miss it. */
function countRestarts(
  { restarts: known = {}, wasHealthy }: StabilityState,
  file: StatusFile | null,
  target: WaitTarget,
) {
  const restarts = { ...known };
  const restarted: string[] = [];
  for (const { service, lastAt } of file?.status.taskHistory?.restarts ?? []) {
    if (!isCovered(service, file, target)) continue;
    const isNew = wasHealthy && known[service]?.lastAt !== lastAt;
    if (isNew) restarted.push(service);
    restarts[service] = { lastAt, seen: (known[service]?.seen ?? 0) + (isNew ? 1 : 0) };
  }
  return { restarts, restarted };
}

function evaluateCurrentHealth(file: StatusFile | null, hasController: boolean, target: WaitTarget): WaitResult {
  const result = evaluateWait(file, target);
  if (result.kind !== 'done') return result;
  if (!hasController) return waiting("no controller is running, so the cluster's health cannot be verified");
  const failing = file && crashLoopsOf(file.status).find(({ name }) => isCovered(name, file, target));
  if (failing) return waiting(`service ${failing.name} is failing: ${failing.cause?.message}`);
  const since = file?.status.staleSince;
  return since ? waiting(`skep has not observed the cluster since ${since}`) : result;
}

/** Drops the `simulated` flag, so that waiting for a simulated cluster also reports problems of its stacks. */
function withoutSimulatedFlag({ status }: StatusFile): Parameters<typeof alertReasonsOf>[0] {
  const { simulated: _, ...real } = status;
  return real;
}
