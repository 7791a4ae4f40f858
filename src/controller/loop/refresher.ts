import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Inbox } from '../store/inbox.ts';
import type { StatusStore } from '../store/status-files.ts';
import type { LeaderCache } from './leader-cache.ts';
import { sleepUnlessAborted } from './lease-times.ts';
import { createNudge } from './nudge.ts';
import type { Source } from './source.ts';
import type { WatchFiles } from './watch-files.ts';

/**
 * Debounce delay: an editor or a checkout makes several changes within this time. Reconciliation starts within 150 ms
 * of a change.
 */
const DEBOUNCE_MS = 50;
/** A missing directory cannot be watched, so it is polled at this interval. */
const VANISHED_RELIST_MS = 1_000;

export interface RefresherOptions {
  readonly knowledge: LeaderCache;
  readonly source: Source;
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
  readonly onLooked: () => void;
  /** Called on a file change hint. The returned function is called once the changed files have been read. */
  readonly onHinted: () => () => void;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/**
 * Keeps the cache up to date. Reads the specs directory and the inbox on every hint and periodically, and the records
 * at each resync.
 */
export function createRefresher({ knowledge, source, inbox, statuses, clock, ...options }: RefresherOptions) {
  const changed = createNudge(clock);
  const files = options.watch(() => changed.nudge());

  async function look(signal: AbortSignal): Promise<void> {
    await knowledge.look(signal);
    if (signal.aborted) return;
    // A change between the listing and the start of the new watcher produces no hint, so list again.
    const box = inbox.directory === null ? [] : [inbox.directory];
    if (await files.set([...(await source.watchPaths()), ...box])) changed.nudge();
    options.onLooked();
  }

  return {
    look,
    async keepLooking(signal: AbortSignal): Promise<void> {
      while (!signal.aborted) {
        const dueMs = knowledge.view()?.vanished ? VANISHED_RELIST_MS : options.relistMs;
        const isHinted = await changed.wait(Math.min(dueMs, knowledge.settlesInMs() ?? dueMs), signal);
        const end = isHinted ? options.onHinted() : null;
        if (isHinted) await sleepUnlessAborted(clock, DEBOUNCE_MS, signal);
        if (!signal.aborted) await look(signal);
        end?.();
      }
    },
    async keepRecords(signal: AbortSignal): Promise<void> {
      while (!signal.aborted) {
        await statuses
          .removeTombstones(clock.now())
          .catch((error) => options.sink.emit('SKP415', { what: `of deleted clusters: ${describeError(error)}` }));
        await sleepUnlessAborted(clock, options.nextResyncMs(), signal);
        if (signal.aborted) return;
        const before = knowledge.clusters();
        await knowledge.lookAtRecords(signal);
        for (const cluster of knowledge.clusters()) if (!before.has(cluster)) options.onFound(cluster);
        options.onLooked();
      }
    },
    close: () => files.close(),
  };
}
