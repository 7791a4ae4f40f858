import { z } from 'zod';
import type { SnapshotListing } from '../../../model/data/data-work.ts';
import type { NodeContext } from './job.ts';
import { jsonLines, matching } from './result.ts';
import { runScript } from './script-container.ts';
import { backupsAmong, resticSnapshotsSchema } from './snapshots.ts';

/** A user may be waiting for the listing, so a wrong address fails sooner than in a backup. */
const CONNECT_SECONDS = 30;

const noRepositorySchema = z.object({ hasRepository: z.literal(false) });

/** Lists the snapshots that are tagged with the cluster name `clusterName`. */
export async function listSnapshots(context: NodeContext, clusterName: string): Promise<SnapshotListing> {
  const variables = { SKEP_CLUSTER: clusterName, SKEP_CONNECT_SECONDS: String(CONNECT_SECONDS) };
  const messages = jsonLines(await runScript(context, { script: 'list.sh', variables, sharesCache: true }));
  if (matching(messages, noRepositorySchema).length > 0) return { hasRepository: false, snapshots: [] };
  const [listed] = matching(messages, resticSnapshotsSchema);
  // An empty listing would let a service start without its data.
  if (!listed) throw new Error('the output of "restic snapshots" could not be parsed');
  return { hasRepository: true, snapshots: backupsAmong(listed) };
}
