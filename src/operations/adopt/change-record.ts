import type { ClusterName } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Provider } from '../../providers/provider.ts';
import { valueOrThrow } from './swarm-labels.ts';

/** Attempts after a write conflict. A controller writes the record at most every few seconds. */
const MAX_ATTEMPTS = 5;

/**
 * Reads, changes and writes the record, retrying on conflict. A running controller may write it at any time, including
 * during the prompt.
 */
export async function changeRecord(
  { records }: Provider,
  cluster: ClusterName,
  { signal }: { readonly signal: AbortSignal },
  change: (record: ClusterRecord) => ClusterRecord | null,
): Promise<void> {
  for (let round = 1; ; round++) {
    const record = valueOrThrow(await records.read(cluster, signal));
    if (record === null) return;
    const done = await records.swap(cluster, record.revision, change(record), signal);
    if (done.ok || done.problem.kind !== 'conflict' || round === MAX_ATTEMPTS) return valueOrThrow(done);
  }
}
