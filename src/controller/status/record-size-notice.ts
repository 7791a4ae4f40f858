import { remediedBy } from '../../model/diagnosis.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { usageOf } from '../../model/record-size.ts';
import type { ClusterStatus } from '../../model/status/status.ts';

/** Leaves room for a few dozen services, and for the state of a deployment or a restore. */
const NOTICE_PERCENT = 80;

/** Most reconciliations see the same record, and compressing a large one takes tens of milliseconds. */
const usages = new WeakMap<ClusterRecord, number>();

/** Once a write of the record fails, skep can start no deployment, backup or repair. */
export function recordSizeNotices(record: ClusterRecord | null): NonNullable<ClusterStatus['notices']> {
  const store = record && traitsOf(record.spec).recordStore;
  if (!store) return [];
  const usage = usages.get(record) ?? usageOf(JSON.stringify(record), store);
  usages.set(record, usage);
  if (usage * 100 < NOTICE_PERCENT) return [];
  return [
    {
      kind: 'RecordNearlyFull',
      what: `the cluster record needs more than ${NOTICE_PERCENT}% of its ${store.name}: when that is full, skep can no longer deploy or back up`,
      ...remediedBy('label services that need no backup with skep.backup: none, or move stacks to another cluster'),
    },
  ];
}
