import { SKEP } from '../../model/commands.ts';
import { recordedCopies } from '../../model/data/legacy-volumes.ts';
import { type Move, servicesInMove } from '../../model/data/move.ts';
import { latestSourceOf, moveSourceOf } from '../../model/data/move-source.ts';
import { localSourcesOf } from '../../model/data/sources.ts';
import { volatileDataAdvice, volatileDataOf } from '../../model/data/volatile-data.ts';
import { nodesRunning } from '../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent } from '../../model/data/volumes.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, commandStep, losingData, remediedBy } from '../../model/diagnosis.ts';
import { keptDiskAdvice } from '../../model/instance.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import { isAwaitingRestore } from '../../model/policy/pinned-node.ts';
import { isDestroyed, sinceDestroyed } from '../../model/problems/lost-data-node.ts';
import {
  lastBackupOfData,
  movedCopiesAdvice,
  recoverySteps,
  returnPrerequisite,
} from '../../model/problems/recovery-steps.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterStatus, Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { pinOf } from '../plan/backups/data-nodes.ts';
import { lacksRepository, servicesNeedingBackup } from '../plan/backups/method.ts';
import { isJob } from '../plan/drains/placement.ts';
import { isMoveInProgress } from '../plan/moves/moves.ts';
import type { StatusInput } from './status-input.ts';

type Backups = NonNullable<ClusterStatus['backups']>;

/** The status of each service's backups. Repeats the previous status if this reconciliation did not evaluate them. */
export function backupsOf({ plan, before, desired }: StatusInput): Backups {
  if (!desired?.spec.spec.backups) return [];
  if (!plan.backups) return before?.status.backups ?? [];
  return plan.backups.map(
    ({
      snapshot,
      notRestored,
      proof,
      restorable,
      restored,
      way,
      node,
      restoreTo,
      sharedWith,
      warnings,
      replacedAt,
      upgrade,
      extraAt: _,
      ...backup
    }) => ({
      ...backup,
      lastGoodAt: snapshot && isoTime(snapshot.at),
      bytes: snapshot?.bytes ?? null,
      ...(snapshot && { snapshot: { ...snapshot, at: isoTime(snapshot.at) } }),
      ...(notRestored && { notRestored: { ...notRestored, at: isoTime(notRestored.at) } }),
      ...(restorable.length > 0 && { restorable: restorable.map(isoTime) }),
      ...(way !== null && { way }),
      ...(restored !== null && { restored: isoTime(restored) }),
      ...(replacedAt !== undefined && { replacedAt: isoTime(replacedAt) }),
      ...(upgrade && { upgrade: { ...upgrade, at: isoTime(upgrade.at) } }),
      ...(proof && { restore: { ...proof, at: isoTime(proof.at) } }),
      ...(node !== null && { node }),
      ...(restoreTo !== null && { restoreTo }),
      ...(sharedWith.length > 0 && { sharedWith: [...sharedWith] }),
      ...(warnings.length > 0 && { warnings: [...warnings] }),
    }),
  );
}

/** Maximum number of services named in a message. */
const MAX_NAMES_LISTED = 5;

/** The notice for a spec without a backup repository. With one, each service has its own state and notices. */
export function missingRepositoryNotices({ swarm }: Pick<Observed, 'swarm'>, desired: Desired | null): Notice[] {
  if (!desired || !lacksRepository(desired.spec) || !swarm.ok) return [];
  const names = servicesNeedingBackup(swarm.value?.services ?? []);
  if (names.length === 0) return [];
  const suffix = names.length > MAX_NAMES_LISTED ? ` and ${names.length - MAX_NAMES_LISTED} more` : '';
  return [
    {
      kind: 'NotBackedUp',
      what: `skep does not back up the volumes of ${names.slice(0, MAX_NAMES_LISTED).join(', ')}${suffix}`,
      ...remediedBy(
        commandStep(
          'run ',
          SKEP.firstBackup(desired.cluster, 'REPOSITORY'),
          ', which sets spec.backups (docs/guides/backups.md), or label services that need no backup with skep.backup: none',
        ),
      ),
    },
  ];
}

/** For databases whose spec shows the fault. A backup observes it in the running server, and then has its own warning. */
export function anonymousVolumeNotices(
  { swarm, cluster }: Pick<Observed, 'swarm' | 'cluster'>,
  backups: Backups,
): Notice[] {
  const hasWarning = (name: string): boolean =>
    backups.some(
      ({ service, warnings }) => service === name && warnings?.some(({ reason }) => reason === 'AnonymousVolume'),
    );
  return ((swarm.ok && swarm.value?.services) || []).flatMap((service): Notice[] => {
    const directory = volatileDataOf(service);
    if (!directory || hasWarning(service.name)) return [];
    const what = `${service.name} loses its data whenever its task is replaced, as by a crash or reboot, because ${directory} is on an anonymous volume`;
    return [
      {
        kind: 'AnonymousVolume',
        subject: serviceSubject(service.name),
        what,
        ...remediedBy(volatileDataAdvice(cluster, service, directory)),
      },
    ];
  });
}

interface Machines {
  readonly infrastructure: InfrastructureView;
  readonly record: ClusterRecord;
}

export const backupNotices = (
  cluster: string,
  backups: Backups,
  swarm: Observed['swarm'],
  machines?: Machines,
): Notice[] => {
  const notices = [...fullRepositoryNotice(backups), ...serviceNotices(cluster, backups, swarm, machines)];
  const isReported = (service: string): boolean =>
    notices.some(({ kind, subject }) => kind === 'DataNodeLost' && subject?.name === service);
  if (!machines || !swarm.ok || !swarm.value) return notices;
  const view = swarm.value;
  // A service without a backup can still return to the source of its move.
  const moved = moveSourcesOf(view, machines).flatMap((source) => source?.services ?? []);
  const others = view.services.filter(
    (service) => moved.includes(service.name) && !isJob(service) && !isReported(service.name),
  );
  return [
    ...notices,
    ...others.flatMap((service) => {
      const { backups } = machines.record;
      if (isAwaitingRestore(service)) {
        // Its backup state offers the restore.
        const lost = backups?.operation?.kind === 'restore' ? undefined : lostNodeOf(service, view, machines);
        return lost === undefined ? [] : dataNodeNotice(cluster, service.name, lost, undefined, view, machines);
      }
      const node = pinOf(service);
      const isLost = node !== null && !isUp(node, view) && service.replicas !== 0;
      const backup = lastBackupOfData(service, view.services, backups, recordedCopies(machines.record, view.services));
      return isLost ? dataNodeNotice(cluster, service.name, node, backup?.at, view, machines) : [];
    }),
  ];
};

/** A node that is not up, and has the current copy of one of the service's volumes. */
const lostNodeOf = ({ localData }: ServiceView, swarm: SwarmView, { record }: Machines): string | undefined =>
  copiesOfSources(recordedCopies(record, swarm.services), localData)
    .flatMap((copy) => (isCurrent(copy) && copy.disk?.node) || [])
    .find((node) => !isUp(node, swarm));

const moveSourcesOf = ({ services }: SwarmView, { record }: Machines) =>
  recordedCopies(record, services).map((copy) => moveSourceOf(copy, record, services));

/** The swarm decides: the status shows a server that is off and one whose SSH fails both as unknown. */
const isUp = (node: string, { members }: SwarmView): boolean =>
  members.some(({ hostname, state }) => hostname === node && state !== 'down');

/** One notice for all services. Unlike other failed backups, this does not end without an operator. */
function fullRepositoryNotice(backups: Backups): Notice[] {
  if (!backups.some(({ warnings }) => warnings?.some(({ reason }) => reason === 'RepositoryFull'))) return [];
  return [
    {
      kind: 'BackupRepositoryFull',
      what: 'backups fail because the repository rejects uploads: its disk is probably full',
      ...remediedBy(
        'free up space there, or enlarge it. A lower spec.backups.keep takes effect only after the next good backup',
      ),
    },
  ];
}

const serviceNotices = (cluster: string, backups: Backups, swarm: Observed['swarm'], machines?: Machines): Notice[] =>
  backups.flatMap((backup) => [
    ...(isCoveredByOthers(backup, backups, swarm) ? [] : stateNotice(cluster, backup, machines?.record.backups?.move)),
    ...(swarm.ok && swarm.value ? lostNodeNotice(cluster, backup, swarm.value, machines) : []),
    ...(backup.warnings ?? [])
      .filter(({ reason }) => reason !== 'RepositoryFull')
      .map(
        ({ reason, message, cause = message, nextSteps = [] }): Notice => ({
          kind: reason === 'RowsLost' ? 'BackupShrank' : 'BackupWarning',
          ...(reason === 'AnonymousVolume' && { kind: reason }),
          subject: serviceSubject(backup.service),
          what: cause,
          ...remediedBy(...nextSteps, `see ${reason} in docs/guides/backups.md#warnings`),
        }),
      ),
  ]);

/**
 * One label per volume is enough. Of the services without one, those with the most volumes are asked for it, and a
 * service whose volumes they all mount on the same node is not.
 */
function isCoveredByOthers({ service: name, state }: Backups[number], backups: Backups, swarm: Observed['swarm']) {
  const view = swarm.ok ? swarm.value : null;
  if (state !== 'None' || !view) return false;
  const unlabelled = view.services
    .filter(({ labels }) => labels[LABEL.backup] === undefined)
    .filter((each) => backups.some((backup) => backup.service === each.name && backup.state === 'None'))
    .sort((a, b) => localSourcesOf(b).length - localSourcesOf(a).length || (a.name < b.name ? -1 : 1));
  const index = unlabelled.findIndex((each) => each.name === name);
  const service = unlabelled[index];
  if (!service || localSourcesOf(service).length === 0) return false;
  const earlier = unlabelled
    .slice(0, index)
    .filter((other) => new Set([service, other].flatMap((user) => nodesRunning(user, view))).size <= 1);
  return localSourcesOf(service).every((source) => earlier.some((other) => localSourcesOf(other).includes(source)));
}

function stateNotice(cluster: string, { service, state, because }: Backups[number], move?: Move): Notice[] {
  const notice = (kind: Notice['kind'], summary: string, ...advice: readonly Advice[]): Notice[] => [
    { kind, subject: serviceSubject(service), what: `${summary}: ${because}`, ...remediedBy(...advice) },
  ];
  const backupCommand = SKEP.backUp(cluster, service);
  switch (state) {
    case 'None':
      return notice(
        'NotBackedUp',
        `${service} is not backed up`,
        'set the label skep.backup to postgres or mysql for a dump, freeze for other databases (SQLite, Redis, MongoDB), files for plain files, or none',
      );
    case 'Old':
      return notice(
        'BackupOld',
        `the backup of ${service} is overdue`,
        move && isMoveInProgress(move)
          ? waitForMoveAdvice(cluster, move)
          : commandStep('fix the cause, then run ', backupCommand),
      );
    case 'Unproved':
      return notice(
        'RestoreOld',
        `restore tests of ${service} keep failing`,
        commandStep('fix the cause, then run ', backupCommand, ': skep tests the new backup'),
      );
    case 'Shrank':
      return notice(
        'BackupShrank',
        `${service} may have lost data`,
        commandStep('if a migration or a cleanup explains the new size, accept it with ', backupCommand),
        losingData(
          commandStep('if data was lost, run ', SKEP.restore(cluster, service), ', which discards later writes'),
        ),
      );
    default:
      return [];
  }
}

/** Once a move has stopped its service, a cancellation may leave that down: the source may have failed. */
const waitForMoveAdvice = (cluster: string, { stoppedAt, why, rollout, service, from }: Move): Advice =>
  stoppedAt === undefined && why === undefined
    ? commandStep(
        'wait for the move, or cancel it: ',
        rollout ? SKEP.abort(cluster) : SKEP.move(cluster, service, from),
      )
    : `wait for the move of ${service} to end`;

/** An unreachable node may still be taking writes, so only an operator may decide to restore elsewhere. */
function lostNodeNotice(cluster: string, backup: Backups[number], swarm: SwarmView, machines?: Machines): Notice[] {
  const { service, state, node, snapshot, restoreTo } = backup;
  if (node === undefined || isUp(node, swarm) || !snapshot || restoreTo === node) return [];
  if (state === 'AwaitingRestore' || state === 'Running') return [];
  // The final copy of a move has later writes than any backup.
  const move = machines?.record.backups?.move;
  const isDelivering = move?.finalVersion !== undefined && move.why === undefined && isMoveInProgress(move);
  if (isDelivering && move.from === node && servicesInMove(move).includes(service)) return [];
  // skep itself removes nodes with such data.
  if (swarm.services.some(({ name, labels }) => name === service && isDiscarded(labels))) return [];
  return [dataNodeNotice(cluster, service, node, fromIsoTime(snapshot.at), swarm, machines)];
}

/** @param backupAt when the last backup started, in ms since the epoch */
function dataNodeNotice(
  cluster: string,
  service: string,
  node: string,
  backupAt: number | undefined,
  swarm: SwarmView,
  machines?: Machines,
): Notice {
  const isGone = machines !== undefined && isDestroyed(node, machines.infrastructure, machines.record.spec);
  const source = machines && latestSourceOf(service, moveSourcesOf(swarm, machines), node);
  return {
    kind: 'DataNodeLost',
    subject: serviceSubject(service),
    what: `the data of ${service} is on ${node}, which is down or has left the swarm`,
    ...remediedBy(
      !isGone && (keptDiskAdvice(machines?.infrastructure.keptDisks, node) ?? `bring ${node} back`),
      ...movedCopiesAdvice(service, machines?.record.backups, source, swarm.members),
      machines && source && returnPrerequisite(machines.record),
      ...recoverySteps(
        isGone ? sinceDestroyed(node) : 'if that node is permanently lost',
        cluster,
        service,
        backupAt === undefined ? undefined : { node, at: backupAt },
        source,
      ),
    ),
  };
}
