import { SKEP } from '../commands.ts';
import { type Move, servicesInMove } from '../data/move.ts';
import type { MoveSource } from '../data/move-source.ts';
import { type Advice, commandStep, losingData, type NextStep } from '../diagnosis.ts';
import { formatUtcTime } from '../iso-time.ts';

/** The choice between the copies of a service's data: its last backup, and the files on the source of a move. */

/** The node whose data is unavailable, and when the last backup of that data started, in ms since the epoch. */
export interface LastBackup {
  readonly node: string;
  readonly at: number;
}

/**
 * Restores the data of a lost node.
 * @param backupAt when the backup started, in ms since the epoch
 */
export const restoreStep = (condition: string, cluster: string, node: string, backupAt: number): NextStep =>
  restoreOf(`${condition}, restore the backup`, cluster, { node, at: backupAt });

const restoreOf = (action: string, cluster: string, { node, at }: LastBackup): NextStep =>
  losingData(
    commandStep(`${action} of ${formatUtcTime(at)}: `, SKEP.restoreLostNode(cluster, node), ' (later writes are lost)'),
  );

/** Returns the service to the files on the source of its move. @param before such as `or` */
export const returnStep = (before: string, cluster: string, service: string, source: MoveSource): NextStep =>
  commandStep(
    `${before} return to the files on ${source.node}, which have all writes up to ${formatUtcTime(source.until)}: `,
    SKEP.returnToSource(cluster, service, source.node),
    source.isDiverged
      ? ` (${service} has since run on other data, so either choice loses writes)`
      : ' (later writes are lost)',
  );

export const isBackupLater = (backupAt: number, { until }: MoveSource): boolean => backupAt > until;

/** The steps that start a service whose node is lost on a copy of its data, the later copy first. */
export function recoverySteps(
  condition: string,
  cluster: string,
  service: string,
  backup: LastBackup | undefined,
  source: MoveSource | undefined,
): readonly NextStep[] {
  if (!source) return backup ? [restoreStep(condition, cluster, backup.node, backup.at)] : [];
  if (backup && isBackupLater(backup.at, source))
    return [restoreStep(condition, cluster, backup.node, backup.at), returnStep('or', cluster, service, source)];
  return [
    returnStep(`${condition},`, cluster, service, source),
    ...(backup ? [restoreOf('or restore the older backup', cluster, backup)] : []),
  ];
}

/** The final snapshot of a canceled move, until its services run again. It is later than any backup. */
export const keptSnapshotOf = ({ keptSnapshot, awayMs }: Move): string | undefined =>
  awayMs === undefined ? keptSnapshot : undefined;

/** Precedes the restore of a backup for a service whose node is lost, if a canceled move has left a later copy. */
export function keptSnapshotAdvice(service: string, move: Move | undefined): Advice {
  const snapshot = move && servicesInMove(move).includes(service) && keptSnapshotOf(move);
  if (!snapshot) return false;
  return `before you restore a backup, save the snapshot ${snapshot} with restic (docs/guides/moves.md#if-the-source-fails): it has all writes up to ${formatUtcTime(move.stoppedAt ?? move.since)}`;
}

export const isRestoreStep = ({ command }: NextStep): boolean => command?.split(' ').includes('--lost-node') === true;

/** Whether the step is one of `recoverySteps`. */
export const isRecoveryStep = ({ command }: NextStep): boolean => /\s--(lost-node|undo --to)\s/.test(command ?? '');

/** What each copy has, once the service has run on other data than its move delivered. */
export function describeDivergence(service: string, { node, until, restoredFrom }: MoveSource): string {
  const data = restoredFrom === undefined ? 'other data' : `the restored data of ${formatUtcTime(restoredFrom)}`;
  return `${node} has the writes of ${service} up to ${formatUtcTime(until)}, and the service has since run on ${data}, so either choice loses writes`;
}
