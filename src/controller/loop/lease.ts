import { describeError } from '../../base/events.ts';
import { type AcquiredLease, type StandbyOptions, waitForLease } from './lease-standby.ts';
import { callWithTimeout, sleepUnlessAborted } from './lease-times.ts';

/** A controller's handle on the lease while it is the leader. */
export interface Leadership {
  readonly term: number;
  /** True if the lease store had no holder before this controller. */
  readonly isFirst: boolean;
  /** Aborts when the lease is lost or the controller shuts down. No side effect may start afterwards. */
  readonly signal: AbortSignal;
  /**
   * Aborts when the lease is lost and another controller may take over. All in-flight side effects must then be
   * cancelled.
   */
  readonly expired: AbortSignal;
  /**
   * Call immediately before each side effect. Also detects what the signal cannot yet, e.g. that this process was
   * suspended.
   */
  mayStart(): boolean;
  /** Releases the lease, so that it can be reacquired with a higher term. */
  stepDown(reason: string): void;
}

export interface LeaderOptions extends StandbyOptions {
  /** A quick check that returns false if the lease was removed or replaced. */
  readonly isInPlace: () => boolean;
  /** Does the leader's work. Resolves when the work is finished, or soon after the leadership's signal aborts. */
  readonly onLeading: (leadership: Leadership) => Promise<void>;
}

/**
 * Runs leader election until `onLeading` finishes on its own or `signal` aborts. `mayStart` is never true for two
 * controllers at once. The leader holds the lease until its work has stopped and then releases it, so that the next
 * leader can start immediately.
 */
export async function runLeader(options: LeaderOptions, signal: AbortSignal): Promise<void> {
  let isFirst = false;
  for (;;) {
    const acquired = await waitForLease(options, signal);
    if (!acquired) return;
    isFirst = acquired.isFirst ?? isFirst;
    options.sink.emit('SKP401', { term: acquired.lease.term });
    const isDone = await lead(options, { ...acquired, isFirst }, signal);
    if (isDone || signal.aborted) return;
  }
}

/** Returns true if the work finished on its own. */
async function lead(
  options: LeaderOptions,
  acquired: AcquiredLease & { readonly isFirst: boolean },
  signal: AbortSignal,
): Promise<boolean> {
  const { store, id, clock, sink, times, isInPlace, onLeading } = options;
  const { term } = acquired.lease;
  const leading = new AbortController();
  const expired = new AbortController();
  const workFinished = new AbortController();
  let current = acquired.lease;
  let renewedAt = acquired.since;
  let isLost = false;
  let isInDoubt = false;

  /** @param graceMs how long in-flight side effects may continue before another controller may take over */
  function markLost(reason: string, graceMs = times.leaseMs - times.renewDeadlineMs): void {
    if (isLost) return;
    isLost = true;
    sink.emit('SKP403', { term, what: reason });
    leading.abort();
    // Standbys measure from the last renewal they saw. So less than `graceMs` remains if that renewal is old, and
    // nothing after a long suspension.
    const remainingGraceMs = Math.min(graceMs, renewedAt + times.leaseMs - clock.monotonic());
    if (remainingGraceMs <= 0) expired.abort();
    else void sleepUnlessAborted(clock, remainingGraceMs, workFinished.signal).then(() => expired.abort());
  }
  const msUntilDeadline = (): number => renewedAt + times.renewDeadlineMs - clock.monotonic();
  function mayStart(): boolean {
    if (!isInPlace()) markLost('the lease file was removed or replaced');
    else if (msUntilDeadline() <= 0) markLost(`not renewed for ${times.renewDeadlineMs / 1000} s`);
    return !leading.signal.aborted && !isInDoubt;
  }

  async function renew(): Promise<void> {
    const startedAt = clock.monotonic();
    const limitMs = Math.max(1, Math.min(times.callMs, msUntilDeadline()));
    const swap = (): Promise<boolean> => {
      const next = { ...current, renewals: current.renewals + 1 };
      return callWithTimeout(clock, limitMs, async (callSignal) => {
        const swapped = await store.swap(current, next, callSignal);
        if (swapped) current = next;
        return swapped;
      });
    };
    isInDoubt = !(await swap());
    if (!isInDoubt) renewedAt = startedAt;
    else if (await adoptStoredLease()) isInDoubt = false;
    else markLost('another controller acquired the lease, or it was removed or replaced', 0);
  }

  /**
   * A renewal that got no response may still have been written. This controller then still holds the lease, with a
   * higher renewal count.
   */
  async function adoptStoredLease(): Promise<boolean> {
    const stored = await callWithTimeout(clock, times.callMs, (callSignal) => store.read(callSignal));
    if (stored?.holder !== id || stored.term !== term) return false;
    current = stored;
    return true;
  }

  const stop = (): void => leading.abort();
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop, { once: true });
  const stepDown = (reason: string): void => {
    if (leading.signal.aborted) return;
    sink.emit('SKP406', { term, what: reason });
    leading.abort();
  };
  const work = onLeading({
    term,
    isFirst: acquired.isFirst,
    signal: leading.signal,
    expired: expired.signal,
    mayStart,
    stepDown,
  })
    .then(() => !leading.signal.aborted)
    .catch(async (error) => {
      sink.emit('SKP412', { what: describeError(error), stack: error instanceof Error ? error.stack : undefined });
      leading.abort();
      await sleepUnlessAborted(clock, times.pollMs, signal);
      return false;
    })
    .finally(() => workFinished.abort());

  while (!workFinished.signal.aborted && !isLost) {
    await sleepUnlessAborted(clock, Math.min(times.renewMs, msUntilDeadline()), workFinished.signal);
    if (workFinished.signal.aborted) break;
    if (msUntilDeadline() <= 0 || !isInPlace()) mayStart();
    else await renew().catch((error) => sink.emit('SKP404', { term, what: describeError(error) }));
  }
  const isDone = await work;
  signal.removeEventListener('abort', stop);
  if (!isLost) await release();
  return isDone;

  async function release(): Promise<void> {
    const next = { ...current, renewals: current.renewals + 1, released: true };
    const swapped = await callWithTimeout(clock, times.callMs, (callSignal) =>
      store.swap(current, next, callSignal),
    ).catch(() => false);
    if (swapped) sink.emit('SKP405', { term });
    else
      sink.emit('SKP404', { term, what: 'could not be released: the next controller waits until the lease expires' });
  }
}
