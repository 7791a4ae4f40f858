import { type Clock, SLEEP_CANCELLED } from '../../base/clock.ts';

/**
 * Pauses periodic resyncs while a changed spec is handled. An operator is waiting for that change, and all
 * reconciliations share one thread, so starting a resync would delay it.
 */
export interface ResyncGate {
  /** Pauses resyncs until the returned function is called, for at most `MAX_RESYNC_PAUSE_MS`. */
  take(): () => void;
  isTaken(): boolean;
}

/**
 * Limits the pause, so that an unresponsive provider cannot block resyncs. Several times the duration of a
 * reconciliation.
 */
const MAX_RESYNC_PAUSE_MS = 1_000;

/** `onFree` is called when the last pause ends. No timer runs after `signal` aborts. */
export function createResyncGate(clock: Clock, signal: AbortSignal, onFree: () => void): ResyncGate {
  const holders = new Set<AbortController>();
  const end = (): void => {
    for (const holder of holders) holder.abort(SLEEP_CANCELLED);
  };
  signal.addEventListener('abort', end, { once: true });
  return {
    take() {
      const holder = new AbortController();
      const leave = (): void => {
        holder.abort(SLEEP_CANCELLED);
        if (holders.delete(holder) && holders.size === 0) onFree();
      };
      if (signal.aborted) return leave;
      holders.add(holder);
      clock.sleep(MAX_RESYNC_PAUSE_MS, holder.signal).then(leave, () => {}); // it rejects only when `leave` or `end` aborts it
      return leave;
    },
    isTaken: () => holders.size > 0 && !signal.aborted,
  };
}
