import { fail, ok, type Result } from '../../base/result.ts';
import {
  defaultSnapshot,
  goodSnapshots,
  isRestorable,
  type Snapshot,
  snapshotsWithFormerNames,
} from '../../model/data/snapshot.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { ServiceBackup } from '../../report/service-backup.ts';

export interface SnapshotQuery {
  /** Selects the latest snapshot up to this time, in ms since the epoch. */
  readonly at?: number;
  readonly fromCluster?: string;
  readonly fromService?: string;
}

export interface SnapshotChoice {
  readonly snapshot: Snapshot;
  /** The snapshot has less than half the size of the previous good one. */
  readonly isSuspect: boolean;
}

/**
 * Chooses the snapshot to restore into a service. The error says why there is none.
 * @param list returns all snapshots of the source cluster. It is only called if the status cannot answer.
 */
export async function chooseSnapshot(
  { service, way, snapshot: lastGood, notRestored, renamedFrom }: ServiceBackup,
  { at, fromCluster, fromService }: SnapshotQuery,
  list: () => Promise<readonly Snapshot[]>,
): Promise<Result<SnapshotChoice, string>> {
  const latest = notRestored ?? lastGood;
  // The service of a renamed stack may still run, and have backups that the status does not show yet.
  const isForeign = (fromCluster ?? fromService ?? renamedFrom) !== undefined;
  if (latest?.bytes && at === undefined && !isForeign)
    return ok({
      snapshot: { ...latest, at: Date.parse(latest.at), service, marks: [] },
      isSuspect: false,
    });
  const source = fromService ?? renamedFrom ?? service;
  const subject = fromCluster === undefined ? source : `${source} in cluster ${fromCluster}`;
  const restorable = (await list()).filter(isRestorable);
  const serviceSnapshots = restorable.filter((candidate) => candidate.service === source);
  const history = snapshotsWithFormerNames(restorable, source);
  const [oldest] = history;
  const others = [...new Set(restorable.map((candidate) => candidate.service))].sort();
  if (!oldest) {
    const hint = restorable.length > 0 ? '. --from-service selects the backups of another service' : '';
    return fail(`the repository has no backups of ${subject} (found: ${others.join(', ') || 'none'})${hint}`);
  }
  const good = [...goodSnapshots(history), ...goodSnapshots(serviceSnapshots)];
  // Lists show whole seconds, and a time copied from a list must select that backup.
  const snapshot =
    at === undefined
      ? defaultSnapshot(serviceSnapshots)
      : history.findLast((candidate) => Math.floor(candidate.at / 1_000) * 1_000 <= at);
  if (!snapshot) {
    const hint = others.length > 1 ? '. If it had another name before, pass that as --from-service' : '';
    return fail(`the oldest backup of ${subject} is from ${formatUtcTime(oldest.at)}${hint}`);
  }
  if (way !== undefined && snapshot.way !== way)
    return fail(`the backup of ${subject} was created with the method ${snapshot.way}, but ${service} uses ${way}`);
  return ok({ snapshot, isSuspect: !good.includes(snapshot) });
}
