import { type Clock, SLEEP_CANCELLED } from '../base/clock.ts';

/**
 * Runs `work`. If that takes longer than `afterMs`, also runs `tell` once, concurrently, and awaits it before
 * returning.
 */
export async function withProgressReport<T>(
  work: () => Promise<T>,
  tell: () => Promise<void>,
  afterMs: number,
  clock: Clock,
): Promise<T> {
  const over = new AbortController();
  const isLong = clock.sleep(afterMs, over.signal).then(
    () => true,
    () => false, // the work finished first
  );
  const telling = isLong.then((long) => (long ? tell() : undefined));
  telling.catch(() => {}); // rethrown below, after the work finishes
  try {
    return await work();
  } finally {
    over.abort(SLEEP_CANCELLED);
    await telling;
  }
}
