import type { ServiceBackupRecord } from '../../../model/data/backups.ts';

/**
 * The two lists of a service's entry that dominate the size of the record. Snapshot IDs are random, so they do not
 * compress. All services share these totals, which lets 300 of them fit in every store.
 */
const SNAPSHOTS = { total: 180, min: 3 };
const TABLES = { total: 4_500, min: 5 };

/**
 * The entry with only its newest snapshots and its largest tables, if the cluster has many services. `skep backups` and
 * `skep restore --at` read the repository itself.
 */
export function withinBudget(entry: ServiceBackupRecord, serviceCount: number): ServiceBackupRecord {
  const shareOf = ({ total, min }: typeof SNAPSHOTS): number => Math.max(min, Math.floor(total / serviceCount));
  const { kept = [], proof } = entry;
  const tables = Object.entries(proof?.tables ?? {});
  const largest = () => Object.fromEntries(tables.sort(([, a], [, b]) => b - a).slice(0, shareOf(TABLES)));
  return {
    ...entry,
    ...(kept.length > shareOf(SNAPSHOTS) && { kept: kept.slice(0, shareOf(SNAPSHOTS)) }),
    ...(proof && tables.length > shareOf(TABLES) && { proof: { ...proof, tables: largest() } }),
  };
}
