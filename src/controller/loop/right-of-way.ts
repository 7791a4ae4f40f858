import { type Clock, NO_LONGER } from '../../base/clock.ts';

/**
 * Pauses periodic resyncs while a changed spec is handled. An operator is waiting for that change, and all
 * reconciliations share one thread, so starting a resync would delay it.
 */
export interface RightOfWay {
  /** Pauses resyncs until the returned function is called, for at most `MOST_MS`. */
  take(): () => void;
  isTaken(): boolean;
}

/**
 * Limits the pause, so that an unresponsive provider cannot block resyncs. Several times the duration of a
 * reconciliation.
 */
const MOST_MS = 1_000;

/** `onFree` is called when the last pause ends. No timer runs after `signal` aborts. */
export function createRightOfWay(clock: Clock, signal: AbortSignal, onFree: () => void): RightOfWay {
  const holders = new Set<AbortController>();
  const end = (): void => {
    for (const holder of holders) holder.abort(NO_LONGER);
  };
  signal.addEventListener('abort', end, { once: true });
  return {
    take() {
      const holder = new AbortController();
      const leave = (): void => {
        holder.abort(NO_LONGER);
        if (holders.delete(holder) && holders.size === 0) onFree();
      };
      if (signal.aborted) return leave;
      holders.add(holder);
      clock.sleep(MOST_MS, holder.signal).then(leave, () => {}); // it rejects only when `leave` or `end` aborts it
      return leave;
    },
    isTaken: () => holders.size > 0 && !signal.aborted,
  };
}
