import { z } from 'zod';
import type { ClusterName } from '../../../model/ids.ts';
import { type ItemFormat, writeItem } from './item.ts';
import { wakeupKey } from './keys.ts';
import type { Table } from './table.ts';

/**
 * Any node may wake the controller after an event that the swarm does not show. This is only a hint, and no decision
 * depends on it.
 */
export interface Wakeup {
  /** A value that changes with each wake-up. */
  readonly ring: string;
}

export const WAKEUP: ItemFormat<Wakeup> = {
  what: 'the wake-up signal',
  format: 1,
  schema: z.object({ ring: z.string() }),
  columns: () => ({}),
};

export const wakeController = (table: Table, cluster: ClusterName, text: string, signal: AbortSignal) =>
  writeItem(table, wakeupKey(cluster), WAKEUP, { ring: text }, null, signal);
