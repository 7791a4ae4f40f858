import { type Clock, SLEEP_CANCELLED } from '../../base/clock.ts';
import type { Lease } from '../../model/lease.ts';

/** All times are in ms, on the monotonic clock. */
export interface LeaseTimes {
  /** A lease expires after being unchanged for this long. */
  readonly leaseMs: number;
  readonly renewMs: number;
  /**
   * A holder that cannot renew for this long starts no more side effects. The rest of `leaseMs` lets running ones
   * finish.
   */
  readonly renewDeadlineMs: number;
  /** A standby's poll interval. Each wait is extended by a random fraction of up to `pollJitter`. */
  readonly pollMs: number;
  readonly pollJitter: number;
  /** Timeout for one call to the store. */
  readonly callMs: number;
}

/**
 * A standby sees the last renewal at most 2.4 s late and takes over when it has not changed for 12 s: within 14.4 s of a
 * crash, 17 s with slow calls. client-go's defaults are 15 s, 10 s and 2 s.
 */
export const LEASE_TIMES: LeaseTimes = {
  leaseMs: 12_000,
  renewMs: 2_000,
  renewDeadlineMs: 8_000,
  pollMs: 2_000,
  pollJitter: 0.2,
  callMs: 1_500,
};

/** Holder prefix of a placeholder lease that no controller owns. The ID of the controller that wrote it follows. */
export const PLACEHOLDER_HOLDER_PREFIX = 'nobody, says ';

export function isSameLease(a: Lease | null, b: Lease | null): boolean {
  if (!a || !b) return a === b;
  return a.holder === b.holder && a.term === b.term && a.renewals === b.renewals && a.released === b.released;
}

/** Returns the result of `call`. After `ms`, rejects and aborts the call's signal. */
export async function callWithTimeout<T>(
  clock: Clock,
  ms: number,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const callController = new AbortController();
  const timerController = new AbortController();
  const timeout = clock.sleep(ms, timerController.signal).then((): never => {
    callController.abort();
    throw new Error(`no response within ${Math.round(ms)} ms`);
  });
  try {
    return await Promise.race([call(callController.signal), timeout]);
  } finally {
    timerController.abort(SLEEP_CANCELLED);
  }
}

/** Sleeps. An abort ends the sleep early without an error. */
export async function sleepUnlessAborted(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  await clock.sleep(Math.max(0, ms), signal).catch(() => {});
}
