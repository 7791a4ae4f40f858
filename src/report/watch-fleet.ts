import { type FSWatcher, watch } from 'node:fs';
import type { Clock } from '../base/clock.ts';
import { type Fleet, readFleet } from './status-files.ts';

export interface WatchFleetOptions {
  readonly statusDir: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Short enough to feel live without file system events, e.g. on network file systems. */
const POLL_MS = 500;

/** Yields the fleet until aborted: immediately after a file system event, and otherwise every half second. */
export async function* watchFleet({ statusDir, clock, signal }: WatchFleetOptions): AsyncGenerator<Fleet> {
  let wake = () => {};
  let hasChanged = false;
  const watcher = watchQuietly(statusDir, () => {
    hasChanged = true;
    wake();
  });
  try {
    while (!signal.aborted) {
      hasChanged = false;
      yield await readFleet(statusDir);
      // The read may have missed a change that happened during it.
      if (hasChanged) continue;
      const pause = new AbortController();
      wake = () => pause.abort();
      await clock.sleep(POLL_MS, AbortSignal.any([signal, pause.signal])).catch(() => {}); // woken early or aborted
    }
  } finally {
    watcher?.close();
  }
}

/** Best effort. A directory that does not exist yet, or cannot be watched, is only polled. */
function watchQuietly(directory: string, onChange: () => void): FSWatcher | null {
  try {
    const watcher = watch(directory, onChange);
    watcher.on('error', () => watcher.close());
    return watcher;
  } catch {
    return null;
  }
}
