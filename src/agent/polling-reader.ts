import type { Clock } from '../base/clock.ts';
import type { Row } from '../providers/aws/table/row.ts';
import type { Table } from '../providers/aws/table/table.ts';

/** Polls a set of items that rarely change. */
export interface PollingReader extends Pick<Table, 'read'> {
  /** When a read last found a change, in ms on the monotonic clock. -Infinity before the first read. */
  changedAt(): number;
}

/**
 * An eventually consistent read costs half as much but may be stale, so it is used only to detect changes.
 * The agent acts only on the strongly consistent read that follows.
 */
export function createPollingReader(table: Pick<Table, 'read' | 'readEventual'>, clock: Clock): PollingReader {
  let last: { readonly rows: readonly (Row | null)[]; readonly text: string } | null = null;
  let changedAt = Number.NEGATIVE_INFINITY;
  return {
    async read(keys, signal) {
      if (last !== null && JSON.stringify(await table.readEventual(keys, signal)) === last.text) return last.rows;
      const rows = await table.read(keys, signal);
      const text = JSON.stringify(rows);
      if (text !== last?.text) changedAt = clock.monotonic();
      last = { rows, text };
      return rows;
    },
    changedAt: () => changedAt,
  };
}
