import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Inbox } from '../store/inbox.ts';
import type { StatusStore } from '../store/status-files.ts';
import type { LeaderCache } from './leader-cache.ts';
import { sleepUnlessAborted } from './lease-times.ts';
import { createNudge } from './nudge.ts';
import type { SpecSource } from './source.ts';
import type { WatchFiles } from './watch-files.ts';

/**
 * Debounce delay: an editor or a checkout makes several changes within this time. Reconciliation starts within 150 ms
 * of a change.
 */
const DEBOUNCE_MS = 50;
/** A missing directory cannot be watched, so it is polled at this interval. */
const VANISHED_RELIST_MS = 1_000;

export interface RefresherOptions {
  readonly cache: LeaderCache;
  readonly source: SpecSource;
  readonly watch: WatchFiles;
  readonly inbox: Inbox;
  readonly statuses: StatusStore;
  /** Interval for listing the specs directory when no hint arrives. */
  readonly relistMs: number;
  /** Returns the delay until the records are listed again. Called before each wait. */
  readonly nextResyncMs: () => number;
  /** Called when a listing finds the record of a previously unknown cluster. */
  readonly onFound: (cluster: ClusterName) => void;
  /** Called after each refresh. */
  readonly onRefreshed: () => void;
  /** Called on a file change hint. The returned function is called once the changed files have been read. */
  readonly onHint: () => () => void;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/**
 * Keeps the cache up to date. Reads the specs directory and the inbox on every hint and periodically, and the records
 * at each resync.
 */
export function createRefresher({ cache, source, inbox, statuses, clock, ...options }: RefresherOptions) {
  const changed = createNudge(clock);
  const files = options.watch(() => changed.nudge());
  inbox.watch?.(() => changed.nudge());

  async function refresh(signal: AbortSignal): Promise<void> {
    await cache.refresh(signal);
    if (signal.aborted) return;
    // A change between the listing and the start of the new watcher produces no hint, so list again.
    const inboxPaths = inbox.directory === null ? [] : [inbox.directory];
    if (await files.set([...(await source.watchPaths()), ...inboxPaths])) changed.nudge();
    options.onRefreshed();
  }

  return {
    refresh,
    /** Lists the directory again soon, as after a hint. */
    nudge: () => changed.nudge(),
    async runRefreshLoop(signal: AbortSignal): Promise<void> {
      while (!signal.aborted) {
        const dueMs = cache.view()?.vanished ? VANISHED_RELIST_MS : options.relistMs;
        const isHinted = await changed.wait(Math.min(dueMs, cache.settlesInMs() ?? dueMs), signal);
        const onRead = isHinted ? options.onHint() : null;
        if (isHinted) await sleepUnlessAborted(clock, DEBOUNCE_MS, signal);
        if (!signal.aborted) await refresh(signal);
        onRead?.();
      }
    },
    async runRecordsLoop(signal: AbortSignal): Promise<void> {
      while (!signal.aborted) {
        await statuses
          .removeTombstones(clock.now())
          .catch((error) => options.sink.emit('SKP415', { what: `of deleted clusters: ${describeError(error)}` }));
        await sleepUnlessAborted(clock, options.nextResyncMs(), signal);
        if (signal.aborted) return;
        const previousClusters = cache.clusters();
        await cache.refreshRecords(signal);
        for (const cluster of cache.clusters()) if (!previousClusters.has(cluster)) options.onFound(cluster);
        options.onRefreshed();
      }
    },
    close: () => files.close(),
  };
}
