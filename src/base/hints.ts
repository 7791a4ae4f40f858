/** Notifies subscribers that something may have changed, so that they need not wait for their next poll. */
export interface Hints<T> {
  /** Calls `onHint` until the signal aborts. */
  subscribe(onHint: (about: T) => void, signal: AbortSignal): void;
  give(about: T): void;
  /** Whether there are subscribers. A one-shot command has none, so nothing needs to be watched. */
  areHeard(): boolean;
}

export function createHints<T>(): Hints<T> {
  const listeners = new Set<(about: T) => void>();
  return {
    subscribe(onHint, signal) {
      listeners.add(onHint);
      signal.addEventListener('abort', () => listeners.delete(onHint), { once: true });
    },
    give: (about) => listeners.forEach((onHint) => void onHint(about)),
    areHeard: () => listeners.size > 0,
  };
}
