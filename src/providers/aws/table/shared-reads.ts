import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../base/clock.ts';
import type { Key } from './keys.ts';
import type { Row } from './row.ts';
import type { Table } from './table.ts';

/** Reads within this window share one request. Much shorter than the interval between observations. */
const BATCH_WINDOW_MS = 10;

interface PendingRead {
  readonly keys: readonly Key[];
  readonly give: (rows: readonly (Row | null)[]) => void;
  readonly fail: (reason: unknown) => void;
}

/**
 * Wraps the table to batch concurrent reads across clusters, 100 items per request. IAM allows or denies a request as a
 * whole, so use this only for items that one policy statement covers: the clusters' reports to the controller. `close`
 * rejects pending reads.
 */
export function withBatchedReads(table: Table, clock: Clock): Table & { close(): void } {
  const closing = new AbortController();
  let waiting: PendingRead[] = [];

  async function send(): Promise<void> {
    await clock.sleep(BATCH_WINDOW_MS, closing.signal);
    const asked = waiting;
    waiting = [];
    try {
      const keys = [...new Map(asked.flatMap((each) => each.keys).map((key) => [nameOf(key), key])).values()];
      const rows = await table.read(keys, closing.signal);
      const found = new Map(keys.map((key, i) => [nameOf(key), rows[i] ?? null]));
      for (const { keys: theirs, give } of asked) give(theirs.map((key) => found.get(nameOf(key)) ?? null));
    } catch (error) {
      for (const { fail } of asked) fail(error);
    }
  }

  return {
    ...table,
    read(keys, signal) {
      return new Promise((resolve, reject) => {
        const stop = (): void => reject(signal.reason);
        if (signal.aborted) return stop();
        setMaxListeners(0, signal); // many clusters share one signal
        signal.addEventListener('abort', stop, { once: true });
        const over =
          <T>(end: (value: T) => void) =>
          (value: T): void => {
            signal.removeEventListener('abort', stop);
            end(value);
          };
        const fail = over(reject);
        waiting.push({ keys, give: over(resolve), fail });
        if (waiting.length === 1)
          send().catch((error: unknown) => {
            for (const each of waiting.splice(0)) each.fail(error);
          });
      });
    },
    close: () => closing.abort(new Error('closed')),
  };
}

const nameOf = ({ pk, sk }: Key): string => JSON.stringify([pk, sk]);
