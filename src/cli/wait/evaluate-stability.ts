import type { StatusFile } from '../../model/status/status.ts';
import { alertDelayMs, troublesOf } from '../../model/status/troubles.ts';
import { evaluateWait, failed, type WaitResult, type WaitTarget, waiting } from './evaluate-wait.ts';

/** Tracks how long a cluster has been healthy. Times are in ms on the monotonic clock. */
export interface StabilityState {
  /** Since when the target has been met continuously. Null if it is not met. */
  readonly wellSince: number | null;
  /** Since when the cluster has had a problem. Null if it has none. */
  readonly troubledSince: number | null;
  /** Whether the target was met at any time during this wait. */
  readonly wasWell: boolean;
}

export const INITIAL_STABILITY: StabilityState = { wellSince: null, troubledSince: null, wasWell: false };

export interface StatusSample {
  readonly file: StatusFile | null;
  /** Whether a controller is running. After a controller exits, its last status still reports a healthy cluster. */
  readonly isKept: boolean;
  readonly monotonic: number;
}

/**
 * Evaluates whether a cluster has met the target continuously for `wellForMs`. A problem that skep repairs quickly only
 * resets the timer; one that would trigger a notification fails the wait.
 */
export function evaluateStability(
  before: StabilityState,
  { file, isKept, monotonic }: StatusSample,
  target: WaitTarget,
  wellForMs: number,
): { readonly stay: StabilityState; readonly judgement: WaitResult } {
  const troubles = file ? troublesOf(withoutSimulatedFlag(file)) : [];
  const judgement = evaluateCurrentHealth(file, isKept, target);
  const isWell = judgement.kind === 'done' && troubles.length === 0;
  const stay: StabilityState = {
    wellSince: isWell ? (before.wellSince ?? monotonic) : null,
    troubledSince: troubles.length > 0 ? (before.troubledSince ?? monotonic) : null,
    wasWell: before.wasWell || isWell,
  };
  const answer = (judgement: WaitResult) => ({ stay, judgement });
  if (stay.wellSince !== null) {
    const isOver = monotonic - stay.wellSince >= wellForMs;
    return answer(isOver ? { kind: 'done' } : waiting(`is ${target.for}, and must remain so`));
  }
  if (judgement.kind === 'failed') return answer(judgement);
  if (before.wasWell && file?.status.specHash && judgement.kind === 'waiting' && judgement.isUnseen)
    return answer(failed('the files have changed since then, so the health of this version cannot be determined'));
  const [trouble] = troubles;
  if (!trouble) return answer(judgement);
  const lastedMs = monotonic - (stay.troubledSince ?? monotonic);
  const isTold = troubles.some(({ reason }) => lastedMs >= alertDelayMs(reason));
  return answer(before.wasWell && isTold ? failed(trouble.because) : waiting(trouble.because));
}

function evaluateCurrentHealth(file: StatusFile | null, isKept: boolean, target: WaitTarget): WaitResult {
  const judgement = evaluateWait(file, target);
  if (judgement.kind !== 'done') return judgement;
  if (!isKept) return waiting("no controller is running, so the cluster's health cannot be verified");
  const since = file?.status.staleSince;
  return since ? waiting(`skep has not observed the cluster since ${since}`) : judgement;
}

/** Drops the `simulated` flag, so that waiting for a simulated cluster also reports problems of its stacks. */
function withoutSimulatedFlag({ status }: StatusFile): Parameters<typeof troublesOf>[0] {
  const { simulated: _, ...real } = status;
  return real;
}
