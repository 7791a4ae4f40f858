import { isDiskMissing } from '../../../model/data/data-disks.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { databaseVersionOf, formatVersion, majorChangeOf } from '../../../model/data/database-version.ts';
import { localSourcesOf, sourcesOf } from '../../../model/data/sources.ts';
import type { DatabaseSetup, VersionChange, VersionChanges } from '../../../model/data/version-change.ts';
import { copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import type { DesiredService, ObservedStack } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { confirmation } from '../confirmation.ts';
import { isJob } from '../drains/placement.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { dataNodeOf, reachableNode, runningNode } from './data-nodes.ts';
import { backupMethodOf } from './method.ts';
import { servicesToStop } from './restore-group.ts';
import { serviceNamed } from './transition.ts';

/**
 * Finds the databases whose major version a deployment would change, and tracks what operators decide about them. The
 * record has each change, because a confirmation is consumed on use and a tag such as `latest` tells no version.
 */

/** A change that the running service does not have yet. */
export interface PendingChange {
  readonly service: ServiceView;
  readonly change: VersionChange;
  /** The service after the upgrade. Null unless it is PostgreSQL, whose data skep converts. */
  readonly setup: DatabaseSetup | null;
  /** Why skep cannot upgrade the service. Null if it can. */
  readonly obstacle: string | null;
  /** The values for `skep confirm --change`. */
  readonly digests: { readonly upgrade: string; readonly deploy: string };
}

/** The major version changes to persist in the record, by service, with what operators have decided about them. */
export function versionChangesOf(situation: Situation): VersionChanges {
  const recorded = situation.record.versionChanges ?? {};
  if (!isLive(situation)) return recorded;
  // Files that are unreadable for a while must not cancel a decision.
  const unreadable = situation.stacks.filter(({ desired }) => desired?.ok === false);
  const retained = Object.entries(recorded).filter(([name]) =>
    unreadable.some((one) => name.startsWith(`${one.name}_`)),
  );
  const declaredChanges = situation.stacks.flatMap((stack) =>
    declaredIn(stack).flatMap((declared) => {
      const change = pendingChangeOf(declared, stack, situation)?.change ?? dormantChangeOf(declared, situation);
      return change ? [[declared.name, change] as const] : [];
    }),
  );
  return Object.fromEntries([...retained, ...declaredChanges]);
}

/** The major version changes that deploying the stack's files would make. Empty if the files are invalid. */
export const pendingChangesIn = (stack: ObservedStack, situation: LiveSituation): readonly PendingChange[] =>
  declaredIn(stack).flatMap((declared) => pendingChangeOf(declared, stack, situation) ?? []);

const declaredIn = ({ desired }: ObservedStack): readonly DesiredService[] =>
  desired?.ok ? desired.value.services : [];

const imageOf = ({ database, image = '' }: ServiceView): string => database?.image ?? image;

/**
 * The recorded version change of a service that has already been upgraded. It stays in the record without its decision,
 * because an undo makes it pending again, and then it needs a new one. The decision stays while an operation runs on
 * the service. Null if the record has no change for these files, the decision was `deploy`, or the service is gone.
 */
function dormantChangeOf({ name, hash }: DesiredService, { record, swarm }: LiveSituation): VersionChange | null {
  const recorded = record.versionChanges?.[name];
  if (recorded?.hash !== hash || recorded.decision?.action === 'deploy' || !serviceNamed(name, swarm)) return null;
  const { decision, ...undecided } = recorded;
  return record.backups?.operation?.service === name ? recorded : undecided;
}

/**
 * The major version change that deploying `declared` would make, with the operator's decision and any obstacle. Null if
 * the version stays, the service has no data to convert, or the change is already deployed.
 */
function pendingChangeOf(
  declared: DesiredService,
  stack: ObservedStack,
  situation: LiveSituation,
): PendingChange | null {
  const { record, swarm } = situation;
  const service = serviceNamed(declared.name, swarm);
  if (!service || isJob(service) || isDiscarded(service.labels)) return null;
  if (sourcesOf(service).length === 0 && !service.networkData) return null;
  const recorded = record.versionChanges?.[service.name];
  // A restore loads its dump into whichever version the service has, but a missing disk may return with its files.
  const mayHaveFiles = record.backups?.operation?.service === service.name || isDiskMissing(service, situation.copies);
  if (isAwaitingRestore(service) && !mayHaveFiles) return null;
  const isRecorded = recorded?.hash === declared.hash;
  if (isRecorded && recorded.decision?.action === 'deploy' && service.labels[LABEL.deployed] === declared.hash)
    return null;
  // A change that was deployed as it is ends once the new version has written the data, so it is detected again.
  const isDeployed = service.labels[LABEL.deployed] === declared.hash && imageOf(service) === declared.image;
  const change =
    isRecorded && recorded.image === imageOf(service) && (!isDeployed || recorded.decision || recorded.failure)
      ? recorded
      : detectVersionChange(service, declared, stack, isRecorded, situation);
  if (!change) return null;
  const setup = setupOf(declared, stack);
  const subject = `${service.name} ${change.hash} ${change.image} ${change.failure?.at ?? ''}`;
  const upgradeConfirmation = confirmation(situation, `upgrade ${subject}`);
  const deployConfirmation = confirmation(situation, `deploy ${subject}`);
  const obstacle = obstacleOf(service, declared, change, setup, situation);
  const lastGood = record.backups?.services[service.name]?.good?.id;
  const action = deployConfirmation.isConfirmed ? 'deploy' : upgradeConfirmation.isConfirmed && 'upgrade';
  const decided: VersionChange =
    action && !change.decision
      ? { ...change, decision: { action, at: situation.now, ...(lastGood && { lastGood }) } }
      : change;
  return {
    service,
    setup,
    obstacle,
    digests: { upgrade: upgradeConfirmation.change, deploy: deployConfirmation.change },
    change: withOutcome(decided, service.name, obstacle, situation),
  };
}

/**
 * Compares the major version that wrote the service's data with that of the declared image. Null if they match, either
 * is unknown, or the service runs no database server.
 * @param hasChanged the service got another image since the nodes reported the variables of its image
 */
function detectVersionChange(
  service: ServiceView,
  { name, hash, image = '' }: DesiredService,
  { desired, pulled }: ObservedStack,
  hasChanged: boolean,
  { copies, record }: LiveSituation,
): VersionChange | null {
  // A service without a data directory only uses the client tools of its image.
  const user = userOf(service);
  const source = user.database?.location?.source;
  const hasDirectory =
    source ?? service.databaseData ?? ['postgres', 'mysql'].includes(service.labels[LABEL.backup] ?? '');
  const isServer = user.database !== null && Boolean(hasDirectory);
  // An image that has never run, such as one that refused the data, has not changed it.
  const copyOfOtherImage = copiesOfSources(copies, [source ?? '']).find(
    (copy) => isCurrent(copy) && copy.image !== user.image,
  );
  const { product, major } = (record.backups?.operation?.service !== name && copyOfOtherImage?.database) || {};
  const env = desired?.ok && pulled?.hash === desired.value.hash && !hasChanged ? pulled.env[name] : undefined;
  const from = product && major ? { product, major } : databaseVersionOf(imageOf(service), env?.current);
  const to = databaseVersionOf(image, env?.pulled);
  const direction = isServer && from && to && majorChangeOf(from, to);
  if (!direction) return null;
  const versions = { from: formatVersion(from), to: formatVersion(to) };
  return { hash, image: imageOf(service), ...versions, isDowngrade: direction === 'downgrade' };
}

/**
 * The image and data mounts that the database gets in an upgrade. Null unless it is PostgreSQL, whose data skep
 * converts.
 */
function setupOf({ image, data }: DesiredService, { desired }: ObservedStack): DatabaseSetup | null {
  if (image === undefined || !data?.database) return null;
  const digest = desired?.ok ? desired.value.followed?.images[image] : undefined;
  return { image: digest === undefined ? image : `${image}@${digest}`, ...data.database };
}

/** Since version 18, the official image keeps its data in /var/lib/postgresql/MAJOR/docker. */
const PARENT_MOUNT = { since: 18, target: '/var/lib/postgresql' };

/**
 * The first reason why skep cannot upgrade the database to its new major version, or null. MySQL needs only a backup
 * before the deployment. For PostgreSQL, skep stops the service, dumps its data and restores it into the new version.
 */
function obstacleOf(
  service: ServiceView,
  { data }: DesiredService,
  { to, isDowngrade }: VersionChange,
  setup: DatabaseSetup | null,
  situation: LiveSituation,
): string | null {
  const { name } = service;
  const entry = situation.record.backups?.services[name];
  const backupMethod = backupMethodOf(service)?.way;
  if (isDowngrade) return 'a database cannot be downgraded';
  if (isDiskMissing(service, situation.copies)) return `${name} is waiting for its data`;
  if (!situation.desired.spec.spec.backups) return 'the cluster spec has no spec.backups to store the dump';
  if (backupMethod !== (to.startsWith('PostgreSQL') ? 'postgres' : 'mysql'))
    return `${name} is not backed up with dumps: set its label skep.backup in an earlier commit`;
  // The remaining checks wait until the backup planner has recorded the service.
  if (!entry) return null;
  if (backupMethod === 'mysql')
    return runningNode(service, entry, situation) ? null : `${name} is not running, so it cannot be backed up`;
  if (service.databaseData?.some((source) => service.networkData?.includes(source)))
    return `the data of ${name} is on a network volume`;
  if (!setup || !service.database) return `the mounts of ${name} are unknown`;
  if (setup.image === service.database.image) return `both versions of ${name} have the same image name and no digest`;
  const dropped = (service.databaseData ?? localSourcesOf(service)).find((source) => !data?.sources.includes(source));
  if (dropped !== undefined) return describeDropped(dropped, service, to);
  const hasOldMount = Object.values(setup.targets).includes(`${PARENT_MOUNT.target}/data`);
  const newMajor = Number(to.split(' ')[1]);
  if (newMajor >= PARENT_MOUNT.since && hasOldMount && setup.dataDirectory === undefined)
    return `${to} expects its volume at ${PARENT_MOUNT.target}: change the mount in the compose file`;
  // An operation on the service may have stopped it.
  if (situation.record.backups?.operation?.service === name) return null;
  if (service.mode !== 'replicated' || service.replicas !== 1) return `${name} does not have exactly one replica`;
  // The dump would most likely fail in the same way, after the service has stopped.
  if (entry.failed) return `the last backup of ${name} failed`;
  const node = dataNodeOf(service, entry, situation);
  if (node === null || !reachableNode(node, situation)) return `the node with the data of ${name} is unreachable`;
  const group = servicesToStop(service, localSourcesOf(service), node, situation);
  return group.ok ? null : group.problem;
}

/**
 * Updates a change whose upgrade an operator has confirmed. If the upgrade or its backup has failed, or there is an
 * obstacle, the decision is replaced by a `failure`, so that a new confirmation is needed. For MySQL and MariaDB, a
 * good backup turns the decision into `deploy`. Any other change is returned as it is.
 */
function withOutcome(
  change: VersionChange,
  name: string,
  obstacle: string | null,
  { record, now }: LiveSituation,
): VersionChange {
  const { decision, ...undecided } = change;
  if (decision?.action !== 'upgrade') return change;
  const failed = (why: string): VersionChange => ({ ...undecided, failure: { at: now, why } });
  const { operation, services } = record.backups ?? {};
  if (operation?.service === name)
    return operation.kind === 'restore' && operation.upgrade && operation.phase === 'finish' && operation.problem
      ? failed(operation.problem)
      : change;
  if (obstacle !== null) return failed(obstacle);
  const entry = services?.[name];
  if (change.to.startsWith('PostgreSQL') || !entry || (entry.triedAt ?? 0) < decision.at) return change;
  if (entry.failed) return failed(`the backup failed: ${entry.failed.why}`);
  if (entry.shrunk) return failed('the backup has less than half the size of the last good one');
  return entry.good?.id === decision.lastGood ? change : { ...change, decision: { ...decision, action: 'deploy' } };
}

/**
 * Explains that the new files no longer mount a source of the database, and how to mount it again. The files may never
 * have had the volume's name, as for the `VOLUME` of an image.
 */
function describeDropped(source: string, { name, database }: ServiceView, to: string): string {
  const target = Number(to.split(' ')[1]) >= PARENT_MOUNT.since ? PARENT_MOUNT.target : database?.targets[source];
  const edit = source.startsWith('/') ? 'mount it' : `declare a volume with "name: ${source}", and mount it`;
  return `the new files no longer mount ${source}: ${edit} at ${target} in ${name}`;
}
