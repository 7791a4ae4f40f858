import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import { localSourcesOf } from '../../model/data/sources.ts';
import { volatileDataAdvice, volatileDataOf } from '../../model/data/volatile-data.ts';
import { nodesRunning } from '../../model/data/volume-locations.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, commandStep, losingData, remediedBy } from '../../model/diagnosis.ts';
import { keptDiskAdvice } from '../../model/instance.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import { isDestroyed, restoreStep, sinceDestroyed } from '../../model/problems/lost-data-node.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { ClusterStatus, Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import { lacksRepository, servicesNeedingBackup } from '../plan/backups/method.ts';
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
  readonly spec: ClusterSpec;
}

export const backupNotices = (
  cluster: string,
  backups: Backups,
  swarm: Observed['swarm'],
  machines?: Machines,
): Notice[] => [...fullRepositoryNotice(backups), ...serviceNotices(cluster, backups, swarm, machines)];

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
    ...(isCoveredByOthers(backup, backups, swarm) ? [] : stateNotice(cluster, backup)),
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

function stateNotice(cluster: string, { service, state, because }: Backups[number]): Notice[] {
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
        commandStep('fix the cause, then run ', backupCommand),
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

/** An unreachable node may still be taking writes, so only an operator may decide to restore elsewhere. */
function lostNodeNotice(
  cluster: string,
  backup: Backups[number],
  { members, services }: SwarmView,
  machines?: Machines,
): Notice[] {
  const { service, state, node, snapshot, restoreTo } = backup;
  // The swarm decides: the status shows a server that is off and one whose SSH fails both as unknown.
  const isUp = members.some(({ hostname, state }) => hostname === node && state !== 'down');
  if (node === undefined || isUp || !snapshot || restoreTo === undefined || restoreTo === node) return [];
  if (state === 'AwaitingRestore' || state === 'Running') return [];
  // skep itself removes nodes with such data.
  if (services.some(({ name, labels }) => name === service && isDiscarded(labels))) return [];
  const isGone = machines !== undefined && isDestroyed(node, machines.infrastructure, machines.spec);
  return [
    {
      kind: 'DataNodeLost',
      subject: serviceSubject(service),
      what: `the data of ${service} is on ${node}, which is down or has left the swarm`,
      ...remediedBy(
        !isGone && (keptDiskAdvice(machines?.infrastructure.keptDisks, node) ?? `bring ${node} back`),
        restoreStep(
          isGone ? sinceDestroyed(node) : 'if that node is permanently lost',
          cluster,
          node,
          fromIsoTime(snapshot.at),
        ),
      ),
    },
  ];
}
