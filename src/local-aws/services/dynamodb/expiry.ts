import type { Clock } from '../../../base/clock.ts';
import { type EmulatedTable, type StorageKey, storageKeyOf } from './definition.ts';
import type { TableStore } from './table-store.ts';
import { ownProperty } from './value.ts';

/** The minimum interval between scans of a table. AWS deletes expired items within days. */
const SCAN_INTERVAL_MS = 3_600_000;
/** Items that expired longer ago than this are not deleted (Amazon DynamoDB Developer Guide, "Time to Live"). */
const MAX_EXPIRED_AGE_MS = 5 * 365 * 86_400_000;

/** Deletes expired items. Called on every write, so tables need no timers. */
export function createExpiry(store: TableStore, clock: Clock): (table: EmulatedTable) => void {
  /** The time of the last scan, by table ID. */
  const lastScans = new Map<number, number>();
  return (table) => {
    const now = clock.now();
    if (table.expiry === null || Math.abs(now - (lastScans.get(table.id) ?? 0)) < SCAN_INTERVAL_MS) return;
    lastScans.set(table.id, now);
    const expired: StorageKey[] = [];
    for (const item of store.scan(table, {})) {
      const expiresAt = Number(ownProperty(item, table.expiry)?.N) * 1_000;
      if (expiresAt < now && expiresAt > now - MAX_EXPIRED_AGE_MS) expired.push(storageKeyOf(table, item));
    }
    for (const key of expired) store.put(table, key, undefined);
  };
}
