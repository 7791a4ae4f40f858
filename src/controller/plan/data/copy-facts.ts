import { backsUp, contentsWrittenBy, type DataUser, isServerOn, userOf } from '../../../model/data/data-users.ts';
import { majorChangeOf } from '../../../model/data/database-version.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, type DatabaseContents, isCurrent, type VolumeCopy } from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { diskOf } from '../backups/disk-identity.ts';
import type { LiveSituation } from '../situation.ts';
import { hasSettled } from './follow.ts';
import { futureUsers, hasLocally, holdsData, isRemote, isRetained, nodeNamed, willBeMounted } from './users.ts';

/**
 * Derives the recorded facts of a copy from the live services: who writes it, what it contains, and whether it is
 * pinned or backed up. A copy is the record of one source (a volume or host directory) on one disk, and its users are
 * the services that mount it there.
 */

/**
 * Rebuilds the record of a copy that is in use, with the users, pin, backup method and contents that the live services
 * show now. Its `mark` and operators' decisions stay, and `releasedAt` is dropped.
 * @param services all live services that mount the source
 */
export function withFacts(copy: VolumeCopy, services: readonly ServiceView[], situation: LiveSituation): VolumeCopy {
  const { source, disk, mark, allowed, isGivenUp } = copy;
  const servicesOnCopy = services.filter(({ name }) => copy.users.includes(name));
  const backups = backupsOf(copy, services, situation);
  const { users, stack, image, database } = writerFactsOf(copy, servicesOnCopy, backups, situation);
  const isPinned = isPinnedNow(copy, servicesOnCopy, situation);
  const node = nodeNamed(disk?.node, situation);
  const isIdentified = node && !disk?.nodeId && !mark && hasLocally(node, source);
  return {
    ...(disk && { disk }),
    ...(mark && { mark }),
    ...(allowed && { allowed }),
    ...(isGivenUp && { isGivenUp }),
    ...mountFactsOf(copy, services, situation),
    source,
    users,
    ...(isIdentified && { disk: diskOf(node) }),
    ...(isPinned && { isPinned }),
    ...(backups.method && { backup: backups.method }),
    ...(database && { database }),
    ...(stack && { stack }),
    ...(image && { image }),
  };
}

interface Backups {
  readonly method?: VolumeCopy['backup'];
  /** The live service whose label covers the source. */
  readonly backer?: DataUser;
  /** No live service has such a label, but a declared one will, so the recorded method stays. */
  readonly awaitsBacker?: true;
}

/** How the copy is backed up, and by which service. Empty if it is not, or the cluster has no backups. */
function backupsOf(
  { source, backup }: VolumeCopy,
  services: readonly ServiceView[],
  situation: LiveSituation,
): Backups {
  if (situation.desired.spec.spec.backups === undefined) return {};
  const backer = services.map(userOf).find((user) => backsUp(user, source));
  if (backer) return { backer, ...(backer.backup && backer.backup !== 'none' && { method: backer.backup }) };
  const hasSuccessor = futureUsers(situation).some((user) => user.sources.includes(source) && backsUp(user, source));
  return backup && hasSuccessor ? { method: backup, awaitsBacker: true } : {};
}

/**
 * Whether a user of the copy is pinned to a node, which never counts for remote storage. While the disk is lost or a
 * user awaits a restore, the constraints do not show the pin, so the recorded value stays.
 */
function isPinnedNow(copy: VolumeCopy, servicesOnCopy: readonly ServiceView[], situation: LiveSituation): boolean {
  if (copy.mark === 'lost' || servicesOnCopy.some(isAwaitingRestore)) return copy.isPinned === true;
  return (
    servicesOnCopy.some((service) => pinOf(service) !== null) &&
    !isRemote(copy.source, servicesOnCopy.map(userOf), situation)
  );
}

interface WriterFacts {
  readonly users: readonly string[];
  readonly stack: VolumeCopy['stack'];
  readonly image?: VolumeCopy['image'];
  readonly database?: VolumeCopy['database'];
}

/**
 * The copy's users with the main one first, and that one's stack, image and database. The main user is the database
 * server, else the service with the backups, else a writer. If a server was removed, or the backups await a successor,
 * the recorded main user and its facts stay.
 * @param servicesOnCopy the live services that use this copy
 */
function writerFactsOf(
  copy: VolumeCopy,
  servicesOnCopy: readonly ServiceView[],
  { backer, awaitsBacker }: Backups,
  situation: LiveSituation,
): WriterFacts {
  const { source, stack, image, database } = copy;
  const server = servicesOnCopy.find((service) => isServerOn(userOf(service), source));
  const rank = (service: ServiceView): number =>
    [service === server, userOf(service) === backer, userOf(service).writes.includes(source), true].indexOf(true);
  const sorted = [...servicesOnCopy].sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)).map(userOf);
  const users = [...new Set(sorted.map(({ name }) => name))];
  const [main] = sorted;
  if (server) return { users, stack: main?.stack, ...writtenBy(server, copy, situation) };
  // The data of a removed server is still a database, and its successor inherits its backups.
  const [lastWriter = ''] = copy.users;
  const isOrphaned = database ? !isNoLongerServer(lastWriter, source, servicesOnCopy, situation) : awaitsBacker;
  if (isOrphaned) return { users: [...new Set([lastWriter, ...users])], stack, image, database };
  return { users, stack: main?.stack, image: splitImage(main?.image ?? '').name };
}

/** Whether the service still uses the copy, but its files no longer make it a database server on it. */
const isNoLongerServer = (
  name: string,
  source: string,
  servicesOnCopy: readonly ServiceView[],
  situation: LiveSituation,
): boolean =>
  servicesOnCopy.some((service) => service.name === name) &&
  futureUsers(situation).some(
    (user) =>
      user.name === name &&
      user.sources.includes(source) &&
      !isServerOn(user, source) &&
      user.database?.location !== null,
  );

/**
 * The facts that follow from how the copy's users mount it, such as whether it is a cache or unwritten. Without a
 * writer, the recorded facts stay.
 */
function mountFactsOf(
  copy: VolumeCopy,
  services: readonly ServiceView[],
  situation: LiveSituation,
): Partial<VolumeCopy> {
  const { source } = copy;
  const sourceUsers = services.map(userOf);
  const copyUsers = sourceUsers.filter(({ name }) => copy.users.includes(name));
  const hasPlacedWriter = sourceUsers.some((user) => holdsData(user) && user.writes.includes(source));
  // A job or a global service writes the copy of its readers.
  const writers = (hasPlacedWriter ? copyUsers : sourceUsers).filter(({ writes }) => writes.includes(source));
  const { isUnplaced, isScratch, isOtherDatabase } =
    writers.length === 0
      ? copy
      : {
          isUnplaced: !hasPlacedWriter,
          isScratch:
            writers.every(({ kinds }) => kinds[source] === 'scratch') &&
            !sourceUsers.some((user) => isLabelledHome(user, copy, situation) || backsUp(user, source)),
          isOtherDatabase: writers.some((user) => user.otherDatabase && user.kinds[source] === 'exclusive'),
        };
  const device = deviceOf(copy, copyUsers);
  const isUnwritten = staysUnwritten(copy, writers, situation);
  const wasAsked = staysAsked(copy, writers, services, situation);
  const { replacedBy } = copy;
  const staysReplaced = replacedBy && (copy.isGivenUp || !willBeMounted(source, situation));
  return {
    ...(isUnplaced && { isUnplaced }),
    ...(device && { device }),
    ...(isScratch && { isScratch }),
    ...(isOtherDatabase && { isOtherDatabase }),
    ...(isUnwritten && { isUnwritten }),
    ...(wasAsked && { wasAsked }),
    ...(staysReplaced && { replacedBy }),
  };
}

/**
 * Whether the service's compose file itself sets `skep.data: home`, as opposed to skep implying it. Such a service's
 * volume never counts as a cache. A stack that was removed but retained, or is unreadable, has no files to tell, so the
 * copy's recorded `isScratch` then decides.
 */
function isLabelledHome(user: DataUser, { source, isScratch }: VolumeCopy, situation: LiveSituation): boolean {
  if (!user.hasHome) return false;
  const declared = futureUsers(situation).find(({ name, sources }) => name === user.name && sources.includes(source));
  return declared && declared !== user ? declared.hasHome && !declared.isHomeImplied : !isScratch;
}

/**
 * The device behind the source, as the copy's users report it. The recorded device stays if no user reports its
 * devices.
 */
function deviceOf({ source, device }: VolumeCopy, copyUsers: readonly DataUser[]): string | undefined {
  const reported = copyUsers.filter(({ devices }) => devices !== null);
  return reported.length > 0 ? reported.flatMap(({ devices }) => devices?.[source] ?? [])[0] : device;
}

/**
 * Whether a copy that only readers have mounted so far still counts as unwritten, and so as possibly empty. It does
 * while it has no writer, or while only jobs write the source and another node has a written copy.
 */
function staysUnwritten(copy: VolumeCopy, writers: readonly DataUser[], situation: LiveSituation): boolean {
  if (!copy.isUnwritten) return false;
  if (writers.length === 0) return true;
  // A job runs where the data is, and not where only a reader has a copy.
  return (
    writers.every(({ isJob }) => isJob) &&
    copiesOfSources(situation.copies, [copy.source]).some(
      (other) => isCurrent(other) && !other.isUnwritten && other.disk?.node !== copy.disk?.node,
    )
  );
}

/**
 * Whether the copy retains `wasAsked`, an operator's confirmation that it needs no writer, which stops it from holding
 * deployments. That lasts until a service writes the data again. A service that runs only because of `deletionPolicy:
 * Retain` does not count, nor does a database whose data directory is elsewhere.
 */
function staysAsked(
  { source, database, wasAsked }: VolumeCopy,
  writers: readonly DataUser[],
  services: readonly ServiceView[],
  situation: LiveSituation,
): boolean {
  if (!wasAsked) return false;
  if (!willBeMounted(source, situation)) return true;
  const opensData = (user: DataUser): boolean =>
    writers.includes(user) && !(database && user.database && !isServerOn(user, source));
  return services.every((service) => !opensData(userOf(service)) || isRetained(service, situation));
}

/**
 * The image and the database format to record for a copy that this server uses. They change only once a task of the new
 * version has run on the data, or during a restore: an update that never starts leaves the files as they were.
 */
function writtenBy(
  server: ServiceView,
  copy: VolumeCopy,
  situation: LiveSituation,
): Pick<VolumeCopy, 'image' | 'database'> {
  const user = userOf(server);
  const { operation } = situation.record.backups ?? {};
  const isRestored = operation?.kind === 'restore' && operation.service === server.name;
  const contents = contentsWrittenBy(user, isRestored ? undefined : imageEnvOf(server, situation));
  const hasWritten =
    hasSettled(server, situation) &&
    runsOn(copy, server, situation) &&
    !mayStillRefuse(copy, contents, server, situation);
  const tentative = !isRestored && tentativeUpgradeOf(copy, contents, server, situation);
  // Its node may become unreachable before the update has settled.
  if (tentative && (runsOn(copy, server, situation) || hasFailed(server))) return tentative;
  if (copy.database && !hasWritten && !isRestored)
    return { database: copy.database, ...(copy.image && { image: copy.image }) };
  if (!contents) return {};
  // skep reverts a data directory that was changed by hand.
  const { path } = copy.database ?? {};
  const isDrift = futureUsers(situation).some(
    ({ name, database }) => name === server.name && database?.location?.path === path,
  );
  const recordedContents = copy.image === user.image && !isRestored && copy.database;
  return {
    image: user.image,
    database: { ...recordedContents, ...contents, ...(isDrift && !isRestored && path !== undefined && { path }) },
  };
}

/**
 * Whether the server's present image runs on the copy: no task has another image, and a task runs on the copy's node, or
 * on any node for remote storage.
 */
function runsOn({ disk }: VolumeCopy, server: ServiceView, situation: LiveSituation): boolean {
  const running = nodesRunning(server, situation.swarm);
  return !server.runningImages && (disk ? running.includes(disk.node) : running.length > 0);
}

/** How long a database server may run before it exits because of data that it cannot open. */
const REFUSAL_MS = 60_000;

const hasFailed = ({ deployment }: ServiceView): boolean =>
  deployment?.crashedAt !== undefined || deployment?.stopped === 'paused';

/**
 * What to record until a newer PostgreSQL has run on the data for `REFUSAL_MS`. Its image either converts the data at
 * once, or refuses it. So the copy gets the new format, but retains the previous image, whose format returns if a task
 * fails. Null if this is no such upgrade, or the previous image's tag has no version.
 */
function tentativeUpgradeOf(
  { image, database }: VolumeCopy,
  to: DatabaseContents | null,
  server: ServiceView,
  { now }: LiveSituation,
): Pick<VolumeCopy, 'image' | 'database'> | null {
  if (!image || database?.product !== 'PostgreSQL' || to?.product !== 'PostgreSQL' || !to.major) return null;
  const from = contentsWrittenBy({ ...userOf(server), image });
  if (!from?.major || majorChangeOf({ ...from, major: from.major }, { ...to, major: to.major }) !== 'upgrade')
    return null;
  // The failure of a third version says nothing about the one that may have converted the data.
  const isRecorded = [from, to].some(({ major }) => isSameJson(major, database.major));
  if (!isRecorded || !server.deployment || now - (server.deployment.startedAt ?? now) >= REFUSAL_MS) return null;
  const { path: _, ...format } = hasFailed(server) ? from : to;
  return { image, database: { ...database, ...format } };
}

/**
 * Whether the server has only just started on the data of a newer version, which it normally refuses. Until it exits,
 * Docker reports its task as running, which can outlast the monitoring period on any of its restarts. An upgrade gets
 * no such time, because its image may convert the data at once, unless it is one of PostgreSQL whose tasks have failed.
 */
function mayStillRefuse(
  { database: from }: VolumeCopy,
  to: DatabaseContents | null,
  server: ServiceView,
  { now }: LiveSituation,
): boolean {
  if (!from?.major || !to?.major) return false;
  const change = majorChangeOf({ ...from, major: from.major }, { ...to, major: to.major });
  const isRefused = change === 'downgrade' || (change !== null && to.product === 'PostgreSQL' && hasFailed(server));
  return isRefused && now - (server.deployment?.startedAt ?? 0) < REFUSAL_MS;
}

/** The environment of the image that the server runs. Undefined unless skep has pulled the images of its stack's files. */
function imageEnvOf(server: ServiceView, { stacks }: LiveSituation) {
  const { desired, pulled } = stacks.find(({ name }) => name === userOf(server).stack) ?? {};
  const declared = desired?.ok && desired.value.hash === pulled?.hash ? desired.value.services : [];
  if (declared.length === 0) return undefined;
  const isDeployed = declared.some(({ name, hash }) => name === server.name && hash === server.labels[LABEL.deployed]);
  return pulled?.env[server.name]?.[isDeployed ? 'pulled' : 'current'];
}
