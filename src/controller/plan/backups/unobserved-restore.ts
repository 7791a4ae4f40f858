import { servicesStoppedBy } from '../../../model/data/operation.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { Situation } from '../situation.ts';
import { MAX_DOWNTIME_MS } from './restore.ts';

/**
 * The hold for a restore or return whose swap skep cannot observe past the downtime limit. Its services must stay stopped,
 * because the swap may be running. They have no replicas, so nothing else reports that outage.
 */
export function unobservedRestoreHolds({ record, data, now }: Situation): readonly Hold[] {
  const { operation } = record.backups ?? {};
  if (operation?.kind !== 'restore' || operation.phase !== 'swap' || data?.helper.ok !== false) return [];
  const stopped = servicesStoppedBy(operation);
  if (stopped.length === 0 || now - operation.since <= MAX_DOWNTIME_MS) return [];
  return [
    {
      reason: 'DataMissing',
      what: `start ${stopped.join(', ')}`,
      why: `skep cannot observe the swap of the data on ${operation.node}, which may be incomplete: ${describeProblem(data.helper.problem)}`,
      ...clearedBy(`restore skep's access to the engine of ${operation.node}, and repeat the restore if it then fails`),
    },
  ];
}
