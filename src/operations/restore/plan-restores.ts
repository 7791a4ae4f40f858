import { fail } from '../../base/result.ts';
import { SKEP } from '../../model/commands.ts';
import type { Snapshot } from '../../model/data/snapshot.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { activeRestoreOf, type ServiceBackup } from '../../report/service-backup.ts';
import { chooseSnapshot, type SnapshotChoice, type SnapshotQuery } from './choose-snapshot.ts';
import { anonymousVolumeReason, type RestoredMounts, restoredMountsOf } from './mounts.ts';
import { covers, finishingMoveFrom, selectServices, targetNode, widestFirst } from './select-services.ts';

export interface RestoreQuery extends SnapshotQuery {
  readonly to?: string;
  readonly lostNode?: string;
  readonly exclude?: readonly string[];
}

export interface PlannedRestore extends SnapshotChoice {
  readonly backup: ServiceBackup;
  readonly mounts: RestoredMounts;
  /** The target node. */
  readonly to: string;
}

/**
 * Chooses the snapshot, the mounts and the node for each selected service. `skipped` has the reason for each service that
 * cannot be restored, and `move` has those that need no restore.
 * @param list returns all snapshots of the source cluster
 */
export async function planRestores(
  file: StatusFile,
  service: string | undefined,
  query: RestoreQuery,
  list: () => Promise<readonly Snapshot[]>,
): Promise<{
  readonly planned: readonly PlannedRestore[];
  readonly skipped: readonly string[];
  readonly move: ReturnType<typeof finishingMoveFrom>;
}> {
  const { status } = file;
  const planned: PlannedRestore[] = [];
  const isCovered = (backup: ServiceBackup) => planned.some((entry) => covers(entry.backup, backup, status));
  const problems = new Map<ServiceBackup, string>();
  for (const backup of widestFirst(selectServices(file, service, query.lostNode), status)) {
    if (isCovered(backup)) continue;
    const refusal = busyReason(file, backup) ?? anonymousVolumeReason(backup, status);
    const choice = refusal === null ? await chooseSnapshot(backup, query, list) : fail(refusal);
    if (!choice.ok) problems.set(backup, `Cannot restore ${backup.service}: ${choice.problem}`);
    else {
      const mounts = restoredMountsOf(backup.service, status, query.exclude);
      planned.push({ ...choice.value, backup, mounts, to: targetNode(backup, query.to, status) });
    }
  }
  return {
    planned,
    skipped: [...problems].flatMap(([backup, problem]) => (isCovered(backup) ? [] : problem)),
    move: service === undefined ? finishingMoveFrom(query.lostNode, status) : null,
  };
}

/** A second restore would replace the result of the first, and `--undo` would then no longer reach the original data. */
export function busyReason(
  { metadata, status }: StatusFile,
  backup: Pick<ServiceBackup, 'service' | 'sharedWith'>,
): string | null {
  const active = activeRestoreOf(backup, status);
  if (!active) return null;
  return `a restore of ${active.service} is already ${active.state.toLowerCase()}. To follow it, run: ${SKEP.status(metadata.name)}`;
}
