import type { Clock } from './clock.ts';
import { fail, type Result } from './result.ts';

/**
 * Hedged requests: returns the first successful result. Candidates are tried in order, and the next starts when those
 * before it have failed or not responded for `patienceMs`. The first success aborts the others. If all fail, returns
 * the errors in order of arrival.
 */
export async function hedge<C, T, P>(
  clock: Clock,
  candidates: readonly C[],
  patienceMs: number,
  ask: (candidate: C, signal: AbortSignal) => Promise<Result<T, P>>,
  signal: AbortSignal,
): Promise<Result<T, readonly P[]>> {
  signal.throwIfAborted();
  const rest = new AbortController();
  const onAbort = (): void => rest.abort(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  const problems: P[] = [];
  const asked: Promise<Result<T, P> | null>[] = [];
  try {
    for (const candidate of candidates) {
      asked.push(ask(candidate, rest.signal));
      const patience = clock.sleep(patienceMs, rest.signal).then(() => null);
      patience.catch(() => {}); // rejects when a candidate succeeds
      const first = await firstSuccess(asked, problems, patience);
      if (first) return first;
    }
    return (await firstSuccess(asked, problems, null)) ?? fail(problems);
  } finally {
    signal.removeEventListener('abort', onAbort);
    rest.abort(new Error('another request completed first'));
    for (const each of asked) each.catch(() => {}); // aborted by the line above
  }
}

/**
 * Waits for the first success, and removes failures from `asked`. Returns null if no request is pending or `patience`
 * expires.
 */
async function firstSuccess<T, P>(
  asked: Promise<Result<T, P> | null>[],
  problems: P[],
  patience: Promise<null> | null,
): Promise<Result<T, never> | null> {
  while (asked.length > 0) {
    const race = asked.map(async (each) => ({ each, result: await each }));
    const won = await Promise.race(patience === null ? race : [...race, patience]);
    if (won === null || won.result === null) return null;
    if (won.result.ok) return won.result;
    problems.push(won.result.problem);
    asked.splice(asked.indexOf(won.each), 1);
  }
  return null;
}
