import { formatByteSize } from '../../model/bytes.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { isBackedUpByAny } from '../../model/data/data-users.ts';
import { latestSourceOf, type MoveSource } from '../../model/data/move-source.ts';
import { isBind } from '../../model/data/volumes.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import { describeDivergence, describeLaterUpgrade, isBackupLater } from '../../model/problems/recovery-steps.ts';
import { UNKNOWN_SNAPSHOT } from '../../model/problems/save-snapshot.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { moveSourcesIn } from '../../model/status/volume-status.ts';
import type { leftAsIs } from '../../operations/restore/left-as-is.ts';
import { observedServices, type RestoredMounts } from '../../operations/restore/mounts.ts';
import type { PlannedRestore } from '../../operations/restore/plan-restores.ts';
import type { ServiceBackup } from '../../report/service-backup.ts';
import { ago } from '../../report/time.ts';
import type { RestoreFlags } from './flags.ts';

/** The steps that `skep restore` shows before it asks for confirmation. Pure. */

const REPLICA_WARNING = 'Database replicas and standbys cannot follow this change: rebuild them afterwards';

const describeAffectedServices = ({
  service,
  sharedWith = [],
}: Pick<ServiceBackup, 'service' | 'sharedWith'>): string =>
  sharedWith.length === 0 ? service : `${service} and, because they share volumes, ${sharedWith.join(', ')}`;

export function restoreSteps(
  cluster: string,
  planned: readonly PlannedRestore[],
  flags: RestoreFlags,
  now: number,
): readonly string[] {
  const isRebuild = planned.some(({ backup }) => backup.state === 'AwaitingRestore');
  return [
    ...planned.flatMap((restore) => stepsOf(cluster, restore, flags, now)),
    ...planned.flatMap(({ backup }) => describeLostUndo(cluster, backup)),
    ...(flags.dropDatabases ? ['Drop the databases that the backup lacks. They remain in the replaced data'] : []),
    ...(flags.ignoreErrors
      ? ['Skip the statements of the dump that fail. Rows or constraints may then be missing']
      : []),
    ...(planned.some(({ snapshot }) => snapshot.way !== 'files') ? [REPLICA_WARNING] : []),
    ...(isRebuild
      ? [
          'Back up the restored data from now on. If this swarm replaces one that is still running, shut that one down first',
        ]
      : []),
  ];
}

/** @param origin what the restored data is from */
export const leftAsIsSteps = (
  { jobs, services }: ReturnType<typeof leftAsIs>,
  origin = 'the backup',
): readonly string[] => [
  ...(jobs.length > 0
    ? [
        `Run no job. ${jobs.join(', ')} ran after ${origin}, so the restored data may lack its changes, such as migrations`,
      ]
    : []),
  ...(services.length > 0 ? [`Leave the stack's other data as it is now: that of ${services.join(', ')}`] : []),
];

export const rerunAdvice = (
  cluster: string,
  jobs: readonly string[],
  status: ClusterStatus,
  origin = 'the backup',
): readonly string[] =>
  jobs.map((job) => {
    const stack = status.stacks?.find((one) => one.rollback && one.jobs?.some(({ name }) => name === job));
    const condition = stack
      ? ` once the rollback of ${stack.name} has ended, unless a new version of it runs then`
      : '';
    return `Job ${job} ran after ${origin}. To run it on the restored data${condition}: ${SKEP.retry(cluster, `job/${job}`)}`;
  });

const describeLostUndo = (cluster: string, { service, undoImage, replacedAt }: ServiceBackup): readonly string[] =>
  undoImage === undefined
    ? []
    : [
        `End the undo of the last change of the major version: ${service} can then no longer return to ${undoImage}. The files of that version remain${replacedAt ? `, replaced at ${formatUtcTime(Date.parse(replacedAt))}` : ''}, see: ${SKEP.listReplaced(cluster)}`,
      ];

function stepsOf(
  cluster: string,
  { backup, snapshot, isSuspect, mounts, to }: PlannedRestore,
  { at, fromCluster, lostNode }: RestoreFlags,
  now: number,
): readonly string[] {
  const { service, node, state } = backup;
  const time = formatUtcTime(snapshot.at);
  const isForeign = fromCluster !== undefined || snapshot.service !== service;
  const source = isForeign ? ` of ${snapshot.service} in cluster ${fromCluster ?? cluster}` : '';
  const suspect = isSuspect ? '. This backup is suspect: it has less than half the size of the previous good one' : '';
  const [newest = ''] = backup.restorable ?? [];
  const newer =
    at === undefined && !isForeign && Date.parse(newest) > snapshot.at
      ? `. The newest backup, of ${formatUtcTime(Date.parse(newest))}, is not the default because it may lack data or precede a restore: --at selects it`
      : '';
  const restore = `Restore ${service} on ${to} from the backup${source} taken at ${time} (${ago(snapshot.at, now)}, ${formatByteSize(snapshot.bytes)})${suspect}${newer}${describeMounts(mounts, snapshot.way)}`;
  const loss = isForeign ? `${service} loses all its current data` : `${service} loses all changes made after ${time}`;
  const ifRenamed =
    snapshot.service !== service && fromCluster === undefined
      ? `. If ${snapshot.service} still runs, first stop its clients and run: ${SKEP.backUp(cluster, snapshot.service)}`
      : '';
  if (state === 'AwaitingRestore')
    return [restore, `Start ${describeAffectedServices(backup)}. Changes made after ${time} are lost${ifRenamed}`];
  const restart = `Stop ${describeAffectedServices(backup)}, swap in the restored data, and restart on ${to}. Clients are disconnected`;
  if (node === undefined || node === to)
    return [
      restore,
      restart,
      `${loss}. The replaced data is kept. To swap it back, run: ${SKEP.undoRestore(cluster, service)}`,
    ];
  const oldDataNote = `${loss}. The data on ${node} stays there, but is no longer used`;
  return [
    restore,
    restart,
    lostNode === undefined ? oldDataNote : `${oldDataNote}. If ${node} is still serving clients, shut it down first`,
  ];
}

function describeMounts(
  { changed, excluded, system }: RestoredMounts,
  method: PlannedRestore['snapshot']['way'],
): string {
  const subject = method === 'files' ? 'the contents of' : 'the database files in';
  return [
    changed.length > 0 ? `. This replaces ${subject} ${changed.join(', ')}` : '',
    // Only the node can resolve a link.
    changed.some((source) => source.startsWith('/'))
      ? ". Symbolic links are followed, and a path that leads to the node's own files is skipped"
      : '',
    excluded.length > 0 ? `. Excluded: ${excluded.join(', ')}` : '',
    system.length > 0 ? `. Never replaced, because they belong to the node: ${system.join(', ')}` : '',
  ].join('');
}

export const undoSteps = (backup: ServiceBackup, restoredFrom: number): readonly string[] => [
  backup.undoImage === undefined
    ? `Undo the restore of ${backup.service} from the backup taken at ${formatUtcTime(restoredFrom)}`
    : `Undo the change of the major version of ${backup.service}, and run ${backup.undoImage} again. Revert the compose file too`,
  `Stop ${describeAffectedServices(backup)}, swap the replaced data back in, and restart. Clients are disconnected`,
  `${backup.service} loses all changes made since ${backup.replacedAt ? formatUtcTime(Date.parse(backup.replacedAt)) : 'then'}. They are kept as replaced data`,
  ...(backup.way === 'files' ? [] : [REPLICA_WARNING]),
];

export const emptySteps = (cluster: string, backup: ServiceBackup): readonly string[] => [
  `Start ${describeAffectedServices(backup)} with empty volumes`,
  `Keep the existing backups in the repository. To list them, run: ${SKEP.listBackups(cluster, backup.renamedFrom ?? backup.service)}`,
  backup.renamedFrom === undefined
    ? `Keep the last of them as the default for a restore, until you accept the new data with: ${SKEP.backUp(cluster, backup.service)}`
    : `Treat ${backup.service} as a new service, which is unrelated to ${backup.renamedFrom}`,
];

/**
 * Points out the files on the source of an unverified move, or the final snapshot that a move has left, which a restore or an
 * empty start would not use.
 * @param backupAt when the chosen backup started, in ms since the epoch
 */
export function moveSourceSteps(
  { metadata, status }: StatusFile,
  service: string,
  backupAt?: number,
): readonly string[] {
  const source = latestSourceOf(service, moveSourcesIn(status.volumes));
  return [
    ...keptSnapshotSteps(status, service),
    ...(source ? [describeSourceFiles(metadata.name, service, source, backupAt)] : []),
  ];
}

/** Names the snapshots of the service that the last move has left, unless its source has the same writes. */
function keptSnapshotSteps(status: ClusterStatus, service: string): readonly string[] {
  const { move } = status;
  const source = latestSourceOf(service, moveSourcesIn(status.volumes));
  const isSourceUp = status.nodes.some(
    ({ name, state }) => name === source?.node && ['ready', 'leader', 'draining', 'drained', 'paused'].includes(state),
  );
  const hasSameWrites = move?.state === 'Moved' && source?.node === move.from && isSourceUp;
  const isInMove = move && [move.service, ...(move.with ?? [])].includes(service);
  const snapshot = isInMove && !hasSameWrites && move.keptSnapshot;
  const round = isInMove && move.keptRound;
  return [
    ...(snapshot ? [`${describeFinalCopy(service, snapshot)} (docs/guides/moves.md#recover-the-final-snapshot)`] : []),
    ...(round ? [`${describeRound(service, round)} (docs/guides/moves.md#recover-an-earlier-snapshot)`] : []),
  ];
}

const describeFinalCopy = (service: string, snapshot: string): string =>
  snapshot === UNKNOWN_SNAPSHOT
    ? `The canceled move of ${service} may have uploaded a final copy with later writes than any backup. To look for it first, answer no and run: ${ON_SERVER.listFinalCopies()}`
    : `The snapshot ${snapshot} of the last move has later writes of ${service} than any backup. To save it first, answer no and run: ${ON_SERVER.saveSnapshot(snapshot)}`;

const describeRound = (service: string, snapshot: string): string =>
  `The canceled move copied the files of ${service} while it ran. That copy is later than any backup, but may be inconsistent. To save it first, answer no and run: ${ON_SERVER.saveSnapshot(snapshot)}`;

function describeSourceFiles(cluster: string, service: string, source: MoveSource, backupAt?: number): string {
  const keep = `Leave the files that the move of ${service} set aside on ${source.node}`;
  const command = SKEP.returnToSource(cluster, service, source.node);
  if (source.isDiverged)
    return `${keep}: ${describeDivergence(service, source)}. To return to those files instead, run: ${command}`;
  const files = `${keep}. They have all writes up to ${formatUtcTime(source.until)}`;
  if (backupAt !== undefined && isBackupLater(backupAt, source)) return `${files}, so this backup is newer`;
  const comparison = backupAt === undefined ? '' : `, so they are newer than this backup`;
  return `${files}${comparison}. To lose fewer writes, answer no and run: ${command}`;
}

/** Warns of the volumes that moved with the service and that no backup has, unless they are in use on the target. */
export function unsavedFilesSteps({ metadata, status }: StatusFile, { backup, to }: PlannedRestore): readonly string[] {
  const source = latestSourceOf(backup.service, moveSourcesIn(status.volumes));
  const volumes = (status.volumes ?? []).flatMap(({ name, node, moveSource }) =>
    node === source?.node && moveSource?.services.includes(backup.service) ? name : [],
  );
  const inUse = (status.volumes ?? []).filter(({ state, node }) => state === 'Bound' && node !== source?.node);
  const nodeUsing = (volume: string) => inUse.find(({ name }) => name === volume)?.node;
  const unsaved = volumes.filter((name) => !isBackedUpByAny(observedServices(status), name) && nodeUsing(name) !== to);
  if (!source || unsaved.length === 0) return [];
  // A volume that is still in use has later files there.
  const advice = unsaved.some(nodeUsing)
    ? ''
    : `. To keep them, answer no and first run this while ${source.node} is up: ${SKEP.returnToSource(metadata.name, backup.service, source.node)}`;
  return [
    `Do not restore ${unsaved.join(', ')}, which no backup has: services start without those files. The move left a copy of them on ${source.node}${advice}`,
  ];
}

/** Adds the services that share a volume which the status omits, such as a discardable one. A return includes those volumes. */
function withUsersOfUnlistedVolumes(names: readonly string[], status: ClusterStatus): readonly string[] {
  const services = observedServices(status);
  const isUnlisted = (source: string) => !isBind(source) && !status.volumes?.some(({ name }) => name === source);
  const group = new Set(services.filter(({ name }) => names.includes(name)));
  for (const { localData } of group)
    for (const other of services)
      if (other.localData.some((source) => localData.includes(source) && isUnlisted(source))) group.add(other);
  return [...new Set([...names, ...[...group].map(({ name }) => name)])];
}

/** Warns of the volumes without backups that another move took from the same node. A release may have joined both groups. */
function unreturnedFilesSteps(
  status: ClusterStatus,
  group: readonly string[],
  { node, until }: MoveSource,
): readonly string[] {
  const services = observedServices(status);
  return (status.volumes ?? []).flatMap((volume) => {
    const [other] = moveSourcesIn([volume]);
    const user = other?.services.find((name) => group.includes(name));
    return user && other?.node === node && other.until !== until && !isBackedUpByAny(services, volume.name)
      ? `Start ${user} with ${volume.name} empty, because another move has set those files aside. A second return brings them back`
      : [];
  });
}

export function returnSteps({ metadata, status }: StatusFile, service: string, source: MoveSource): readonly string[] {
  const { node, until, services } = source;
  const {
    sharedWith,
    way,
    undoImage,
    replacedAt = '',
  } = status.backups?.find((backup) => backup.service === service) ?? {};
  const others = withUsersOfUnlistedVolumes(services, status).filter((name) => name !== service);
  const group = describeAffectedServices({ service, sharedWith: [...new Set([...(sharedWith ?? []), ...others])] });
  const time = formatUtcTime(until);
  const unreachable = status.volumes?.find(({ state, users }) => state === 'Unreachable' && users.includes(service));
  const fencing = unreachable ? `. If ${unreachable.node} is still serving clients, shut it down first` : '';
  // The return also replaces the data of the other services, so a later backup of any of them counts.
  const backups = [service, ...others].flatMap(
    (name) => status.backups?.find((backup) => backup.service === name && backup.snapshot) ?? [],
  );
  const { snapshot, service: backedUp = service } =
    backups.find((backup) => isBackupLater(Date.parse(backup.snapshot?.at ?? ''), source)) ?? backups[0] ?? {};
  const backupAt = snapshot && Date.parse(snapshot.at);
  const backup =
    backupAt && `The last backup${backedUp === service ? '' : ` of ${backedUp}`}, of ${formatUtcTime(backupAt)}, is`;
  const comparison =
    backupAt && isBackupLater(backupAt, source)
      ? `${backup} newer. To restore it instead, answer no and run: ${SKEP.restore(metadata.name, backedUp)}`
      : backup && `${backup} older`;
  return [
    `Return ${service} to the files that its move set aside on ${node}, which have all writes up to ${time}${comparison && !source.isDiverged ? `. ${comparison}` : ''}`,
    `Stop ${group}, swap in those files, and restart on ${node}. Clients are disconnected${fencing}`,
    `${service} loses all changes made after ${time}${others.length > 0 ? `, also in the volumes of ${others.join(', ')}` : ''}. Its current data is kept, if its node still exists${source.isDiverged ? `. Note that ${describeDivergence(service, source)}` : ''}`,
    ...keptSnapshotSteps(status, service),
    ...unreturnedFilesSteps(status, [service, ...(sharedWith ?? []), ...others], source),
    ...(undoImage !== undefined && Date.parse(replacedAt) > until
      ? [`Run ${undoImage} again, as before the last major upgrade. Revert the compose file too`]
      : []),
    ...[service, ...others].flatMap((name) => {
      const { upgrade } = status.backups?.find((one) => one.service === name) ?? {};
      return upgrade && Date.parse(upgrade.at) > until ? describeLaterUpgrade(name) : [];
    }),
    ...(way && way !== 'files' ? [REPLICA_WARNING] : []),
  ];
}
