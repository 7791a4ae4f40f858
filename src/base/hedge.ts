import type { Clock } from './clock.ts';
import { fail, type Result } from './result.ts';

/**
 * Hedged requests: returns the first successful result. Candidates are tried in order, and the next starts when those
 * before it have failed or not responded for `hedgeDelayMs`. The first success aborts the others. If all fail, returns
 * the errors in order of arrival.
 */
export async function hedge<C, T, P>(
  clock: Clock,
  candidates: readonly C[],
  hedgeDelayMs: number,
  send: (candidate: C, signal: AbortSignal) => Promise<Result<T, P>>,
  signal: AbortSignal,
): Promise<Result<T, readonly P[]>> {
  signal.throwIfAborted();
  const controller = new AbortController();
  const onAbort = (): void => controller.abort(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  const problems: P[] = [];
  const pending: Promise<Result<T, P> | null>[] = [];
  try {
    for (const candidate of candidates) {
      pending.push(send(candidate, controller.signal));
      const timeout = clock.sleep(hedgeDelayMs, controller.signal).then(() => null);
      timeout.catch(() => {}); // rejects when a candidate succeeds
      const first = await firstSuccess(pending, problems, timeout);
      if (first) return first;
    }
    return (await firstSuccess(pending, problems, null)) ?? fail(problems);
  } finally {
    signal.removeEventListener('abort', onAbort);
    controller.abort(new Error('another request completed first'));
    for (const request of pending) request.catch(() => {}); // aborted by the line above
  }
}

/**
 * Waits for the first success, and removes failures from `pending`. Returns null if no request is pending or `timeout`
 * expires.
 */
async function firstSuccess<T, P>(
  pending: Promise<Result<T, P> | null>[],
  problems: P[],
  timeout: Promise<null> | null,
): Promise<Result<T, never> | null> {
  while (pending.length > 0) {
    const race = pending.map(async (each) => ({ each, result: await each }));
    const winner = await Promise.race(timeout === null ? race : [...race, timeout]);
    if (winner === null || winner.result === null) return null;
    if (winner.result.ok) return winner.result;
    problems.push(winner.result.problem);
    void pending.splice(pending.indexOf(winner.each), 1);
  }
  return null;
}
