import { setMaxListeners } from 'node:events';
import { type Clock, SLEEP_CANCELLED } from './clock.ts';

/** A request timed out. It may still have taken effect. */
export class RequestTimeoutError extends Error {
  constructor(ms: number) {
    super(`no response within ${ms >= 1_000 ? `${Math.round(ms) / 1_000} s` : `${Math.round(ms)} ms`}`);
  }
}

/**
 * Runs `fn` with a signal that aborts after `ms`, or when `outer` does. Rejects at that moment with `RequestTimeoutError` or
 * `outer`'s reason, even if `fn` ignores its signal.
 */
export async function withTimeout<T>(
  clock: Clock,
  ms: number,
  outer: AbortSignal,
  fn: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  outer.throwIfAborted();
  setMaxListeners(0, outer); // forty machines may be probed under one signal
  const inner = new AbortController();
  const settled = new AbortController();
  const onOuter = (): void => inner.abort(outer.reason);
  outer.addEventListener('abort', onOuter, { once: true });
  clock.sleep(ms, settled.signal).then(
    () => inner.abort(new RequestTimeoutError(ms)),
    () => {}, // `fn` settled in time
  );
  try {
    return await Promise.race([fn(inner.signal), aborted(inner.signal)]);
  } finally {
    settled.abort(SLEEP_CANCELLED);
    outer.removeEventListener('abort', onOuter);
  }
}

/** A signal that aborts after `ms` of real time, or when `outer` does. */
export function timeoutSignal(outer: AbortSignal, ms: number): AbortSignal {
  const timeout = AbortSignal.timeout(ms);
  // Node.js 20 garbage-collects a timeout that only `AbortSignal.any` refers to, so it never fires. A listener retains it.
  timeout.addEventListener('abort', () => {}, { once: true });
  return AbortSignal.any([outer, timeout]);
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
}
