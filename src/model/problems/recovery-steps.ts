import { SKEP } from '../commands.ts';
import { type BackupsRecord, lastGoodOf, type RecordedSnapshot } from '../data/backups.ts';
import { type Move, servicesInMove } from '../data/move.ts';
import { type MoveSource, unsavedMovedVolumesOf } from '../data/move-source.ts';
import type { VolumeCopy } from '../data/volumes.ts';
import { type Advice, commandStep, losingData, type NextStep } from '../diagnosis.ts';
import { formatUtcTime } from '../iso-time.ts';
import { isAwaitingRestore, pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import type { ClusterRecord } from '../record.ts';
import type { ServiceView, SwarmView } from '../swarm/swarm-view.ts';
import { saveRoundStep, saveSnapshotStep, UNKNOWN_SNAPSHOT } from './save-snapshot.ts';

/** The choice between the copies of a service's data: its last backup, and the files on the source of a move. */

/** The node whose data is unavailable, and when the last backup of that data started, in ms since the epoch. */
export interface LastBackup {
  readonly node: string;
  readonly at: number;
}

/**
 * The last good backup of the service, or else of one that shares a volume with it and has not left its node. A restore starts
 * them together. It does not count if it lacks a volume of the service that a return would bring back.
 */
export function lastBackupOfData(
  service: ServiceView,
  services: readonly ServiceView[],
  backups: BackupsRecord | undefined,
  copies: readonly VolumeCopy[],
): RecordedSnapshot | undefined {
  const own = backups?.services[service.name]?.good;
  const pin = pinnedNodeFromConstraints(service);
  const elsewhere = copies.filter(({ disk }) => disk?.node !== pin);
  if (own || unsavedMovedVolumesOf(service, elsewhere, services).length > 0) return own;
  const hasLeft = (other: ServiceView): boolean =>
    !isAwaitingRestore(other) && (pinnedNodeFromConstraints(other) ?? pin) !== pin;
  return services
    .filter((other) => !hasLeft(other) && other.localData.some((source) => service.localData.includes(source)))
    .map(({ name }) => backups?.services[name]?.good)
    .find(Boolean);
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

/** Precedes a return if `spec.backups` was removed after the move. The controller starts no restore without it. */
export const returnPrerequisite = ({ cluster, spec }: Pick<ClusterRecord, 'cluster' | 'spec'>): NextStep | undefined =>
  spec.spec.backups
    ? undefined
    : commandStep(
        'first set spec.backups again, because no restore or move starts without it: ',
        SKEP.firstBackup(cluster, 'REPOSITORY'),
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

type MoveRecord = Pick<BackupsRecord, 'move' | 'services'>;

/** Whether a service of the move has been backed up or restored since. No backup runs during a move. */
const isSuperseded = (move: Move, services: MoveRecord['services']): boolean =>
  servicesInMove(move).some((name) => {
    const entry = services[name];
    if (!entry) return false;
    // Once a service has started without its data, only its backups from before that count.
    const good = entry.notRestored ?? (entry.displacedFrom ? entry.displacedGood : lastGoodOf(entry));
    return Math.max(good?.at ?? 0, entry.swappedAt ?? 0) > (move.stoppedAt ?? move.roundAt);
  });

/** The final snapshot of the last move, however that ended, until its services have been backed up or restored. */
export function keptSnapshotOf({ move, services }: MoveRecord): string | undefined {
  if (!move || (move.phase !== 'aside' && move.phase !== 'over' && move.why === undefined)) return undefined;
  const isUnknown = move.finalVersion === undefined;
  if (isUnknown && (move.why === undefined || !move.finalCopies)) return undefined;
  if (isSuperseded(move, services)) return undefined;
  return isUnknown ? UNKNOWN_SNAPSHOT : move.copied?.id;
}

/** The same for the last round of a move that was canceled before its final copy. The service's next pruning removes it. */
export function keptRoundOf({ move, services }: MoveRecord): string | undefined {
  if (!move?.keepsRounds || move.why === undefined || isSuperseded(move, services)) return undefined;
  const { prunedAt = 0, forgottenAt = 0 } = services[move.service] ?? {};
  return Math.max(prunedAt, forgottenAt) > move.roundAt ? undefined : move.copied?.id;
}

/**
 * The steps that precede `recoverySteps`, for the copies that a move has left and that no command can use now.
 * @param source the files to which the service can return, while their node is up
 */
export function movedCopiesAdvice(
  service: string,
  record: MoveRecord | undefined,
  source: MoveSource | undefined,
  members: SwarmView['members'],
): readonly Advice[] {
  const round = record?.move && servicesInMove(record.move).includes(service) && keptRoundOf(record);
  const isSourceDown = source && !members.some(({ hostname, state }) => hostname === source.node && state !== 'down');
  return [
    isSourceDown && `to use the files on ${source.node}, first bring ${source.node} back`,
    keptSnapshotAdvice(service, record, isSourceDown ? undefined : source),
    round && saveRoundStep(round),
  ];
}

/**
 * Precedes the restore of a backup for a service whose node is lost, if a move has left a later copy.
 * @param source the files to which the service can return. Those of a finished move have the same writes
 */
function keptSnapshotAdvice(service: string, record: MoveRecord | undefined, source: MoveSource | undefined): Advice {
  const move = record?.move;
  const snapshot = move && servicesInMove(move).includes(service) && keptSnapshotOf(record);
  if (!snapshot || (move.why === undefined && source?.node === move.from)) return false;
  const until = formatUtcTime(move.stoppedAt ?? move.since);
  return saveSnapshotStep(
    `the final snapshot of its move has all writes up to ${until}. Before you use older data,`,
    snapshot,
  );
}

export const isRestoreStep = ({ command }: NextStep): boolean => command?.split(' ').includes('--lost-node') === true;

/** Whether the step is one of `recoverySteps`. */
export const isRecoveryStep = ({ command }: NextStep): boolean => /\s--(lost-node|undo --to)\s/.test(command ?? '');

/** What each copy has, once the service has run on other data than its move delivered. */
export function describeDivergence(service: string, { node, until, restoredFrom }: MoveSource): string {
  const data = restoredFrom === undefined ? 'other data' : `the restored data of ${formatUtcTime(restoredFrom)}`;
  return `${node} has the writes of ${service} up to ${formatUtcTime(until)}, and the service has since run on ${data}, so either choice loses writes`;
}

/** Warns that a return may leave the database on a later major version than its files. */
export const describeLaterUpgrade = (service: string): string =>
  `The files are from before the major upgrade of ${service}. Unless it runs the version that wrote them after the return, revert its image in the compose file, and confirm that with --as-is`;
