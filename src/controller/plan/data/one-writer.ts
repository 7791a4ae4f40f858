import { composeKeyOf } from '../../../model/compose-key.ts';
import { type DataUser, isServerOn, nameOfPlace, placeOf, userOf } from '../../../model/data/data-users.ts';
import { isSamePlace } from '../../../model/data/device.ts';
import { copiesOfSources, describeCopy, isTemplate, type VolumeCopy } from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { isShippedImage } from '../../../model/shipped-images.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { hostnameOf } from '../backups/disk-identity.ts';
import { isStoppedBySkep } from '../backups/missing-data.ts';
import type { Node } from '../nodes.ts';
import { type DataChange, type DataFinding, isPrecious, isScratch, liveServiceOf, liveUserOf } from './change.ts';
import { canShareNode, isPermanentlyPinned } from './groups.ts';
import { holdsData, isRemote, itemsOf } from './users.ts';

/**
 * Ensures that one server writes a directory at a time. PostgreSQL's own lock does not work across containers. A source
 * is a volume or host directory, and a mount is exclusive if it has a database's files. `next` is a service as its
 * files declare it. A finding is a reason to hold the deployment, and an operator can confirm it unless it is final.
 */

/** Findings for the replicas and writers that a deployment would add to data that tolerates only one. */
export const secondWriters = (change: DataChange): readonly DataFinding[] =>
  change.declared.flatMap((next) =>
    next.writes.flatMap((source) =>
      next.replicas === 0 || next.isJob || isTemplate(source)
        ? []
        : (secondReplica(next, source, change) ?? secondService(next, source, change) ?? []),
    ),
  );

const describeData = (source: string, { known }: DataChange): string =>
  copiesOfSources(known, [source]).map(describeCopy).join(', ') || source;

/**
 * A finding if the deployment would add replicas that write one exclusive directory, or null. It is final for a server
 * whose data directory is known to be there. skep does not know the data directory of a database such as Redis, so an
 * operator can confirm those findings.
 */
function secondReplica(next: DataUser, source: string, change: DataChange): DataFinding | null {
  const isShared = isRemote(source, [next], change.situation);
  const tasksPerCopy = ({ replicas, isGlobal, isOnePerNode }: DataUser): number =>
    isShared && isGlobal ? Number.POSITIVE_INFINITY : isShared || !isOnePerNode ? replicas : 1;
  const live = liveUserOf(next, change);
  const liveTaskCount = live && live.kinds[source] === 'exclusive' ? tasksPerCopy(live) : 1;
  if (next.kinds[source] !== 'exclusive' || next.isDiscarded || tasksPerCopy(next) <= Math.max(1, liveTaskCount))
    return null;
  return {
    subject: `replicas ${next.name} ${next.replicas} ${source}`,
    problem: `its files would run several replicas of ${next.name} on one data directory in ${describeData(source, change)}, which corrupts it`,
    // All replicas of a pinned service run on its node.
    advice: `set the replicas of ${next.name} to 1${next.isGlobal ? ', in place of mode: global' : ''}${isShared || isPermanentlyPinned(next, liveServiceOf(next, change)) ? '' : ', or deploy.placement.max_replicas_per_node to 1 for separate data on each node'}`,
    ...(isServerOn(next, source) && { isFinal: true }),
  };
}

/** Another service that will write a directory. */
interface Writer {
  readonly user: DataUser;
  /** The source under which it mounts the directory. */
  readonly name: string;
}

/**
 * A finding if the deployment would start `next` on a directory that another service writes, and the two conflict: both
 * are database servers on one data directory, which no confirmation allows, or `isRival` applies. Null otherwise, and
 * if the service writes the directory already.
 */
function secondService(next: DataUser, source: string, change: DataChange): DataFinding | null {
  if (isWriterAlready(next, source, change)) return null;
  const others = otherWritersOf(next, source, change);
  const servers = others.filter(({ user, name }) => isServerOn(next, source) && isServerOn(user, name));
  const server = servers.find(({ user }) => overlaps(user.database?.location?.path, next.database?.location?.path));
  if (server)
    return {
      subject: `servers ${[next.name, server.user.name].sort()}`,
      problem: `its files would run ${next.name} on the data directory of ${server.user.name} in ${describeData(source, change)}, and two servers corrupt it`,
      advice: `give ${next.name} its own ${server.name === source ? 'volume' : `directory in place of ${placeOf(next, source).device ?? source}`}, remove ${server.user.name}, or add ${LABEL.database}: client to the deploy.labels of the one that is no server`,
      isFinal: true,
    };
  const rival = others.find((other) => !servers.includes(other) && isRival(other, next, source, change))?.user;
  if (!rival) return null;
  const data = describeData(source, change);
  // The other stack may be production, and this one its staging copy.
  const ownCopy = rival.stack === next.stack ? '' : `give ${next.name} its own volume or directory. Otherwise, `;
  return {
    subject: `writers ${[next.name, rival.name].sort()} ${data}`,
    problem: `its files would start ${next.name} next to ${rival.name}, which also writes ${data}`,
    advice: `${ownCopy}if only one may write it, ${change.observed.rollback && rival.stack === next.stack ? `roll back ${rival.name} too` : `remove ${rival.name} first`}`,
  };
}

/**
 * Whether the live service writes the directory, and the deployment does not make its mount exclusive. If so, the
 * deployment adds no conflict with other writers.
 */
function isWriterAlready(next: DataUser, source: string, change: DataChange): boolean {
  const live = liveUserOf(next, change);
  const liveSource = live && live.replicas > 0 && nameOfPlace(live, live.writes, placeOf(next, source));
  if (!live || !liveSource) return false;
  return live.kinds[liveSource] === 'exclusive' || next.kinds[source] !== 'exclusive';
}

/** The other services that will write the same directory, and can reach the same copy of it. */
function otherWritersOf(next: DataUser, source: string, change: DataChange): readonly Writer[] {
  const { situation, future } = change;
  const place = placeOf(next, source);
  return future.flatMap((user) => {
    const name = nameOfPlace(user, user.writes, place);
    if (!name || user.name === next.name || user.isJob || user.replicas === 0) return [];
    // Another stack may be held before its service has moved.
    const running = (user.stack !== next.stack && liveUserOf(user, change)) || user;
    const isApart =
      !isRemote(source, [next], situation) && ![user, running].some((one) => canShareNode([one, next], situation));
    return isApart || (user.isDiscarded && next.isDiscarded) ? [] : { user, name };
  });
}

/**
 * Whether `next` needs a confirmation to write a directory next to this other writer. It does if both mounts are
 * exclusive, or if `next` is new and seems to join the other's data by mistake (see `isUnintended`).
 */
function isRival({ user, name }: Writer, next: DataUser, source: string, change: DataChange): boolean {
  if (next.kinds[source] === 'exclusive' && user.kinds[name] === 'exclusive') return true;
  if (liveUserOf(next, change) || user.isGlobal) return false;
  const isRecorded = copiesOfSources(change.known, [source]).some((copy) => isPrecious(copy, change));
  return (isRecorded || isDuplicate(user, next, source, change)) && isUnintended(user, next, change);
}

/**
 * Whether `other` is a live service with the same name in its compose file as `next`, and both write the source, which
 * is no cache. The same service in two stacks is a mistake even on a bind mount or a network volume, which may have no
 * record.
 */
const isDuplicate = (other: DataUser, next: DataUser, source: string, change: DataChange): boolean =>
  [other, next].every((one) => holdsData(one) && one.writes.includes(source)) &&
  composeKeyOf(other.name, other.stack) === composeKeyOf(next.name, next.stack) &&
  liveUserOf(other, change) !== undefined &&
  !isScratch(source, change);

/**
 * Whether it seems a mistake that `next` would run beside `other`. In a deployment, it does if `other` is in another
 * stack and may run the same software. In a rollback, it does if the saved release lacks `other`. Services that one
 * stack's files declare together are meant to share their data.
 */
function isUnintended(other: DataUser, next: DataUser, { observed, declared }: DataChange): boolean {
  if (!observed.rollback) return other.stack !== next.stack && mayBeSameSoftware(other.image, next.image);
  const release = observed.desired?.ok ? observed.desired.value.services : declared;
  return !release.some(({ name }) => name === other.name);
}

/** A built image is named after its stack, so its name changes with the stack's and says nothing about its software. */
const mayBeSameSoftware = (a: string, b: string): boolean =>
  [a, b].every(isShippedImage) || splitImage(a).name === splitImage(b).name;

/** Whether two data directories on one volume are the same, or one contains the other. An unknown one may be any. */
const overlaps = (a = '', b = ''): boolean =>
  a === '' || b === '' || `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

/** What must happen before services can take over the sources of others. */
export interface HandOver {
  /** The stack's services to remove now. */
  readonly stopFirst: readonly string[];
  /** What skep waits for, or null. Nothing is removed meanwhile. */
  readonly wait: string | null;
  /** Set if the wait ends only when another stack has changed, or a node responds. */
  readonly waitsFor?: 'Stacks' | 'Cluster';
}

/** Such a volume name differs for each service. */
const PER_SERVICE_TEMPLATE = /\{\{.*\.(Service\.|Task\.(ID|Name))/;
/** An older agent does not report containers. This is six times Docker's default time to stop one. */
const UNREPORTED_STOP_MS = 60_000;
/** For this long after its service was removed, a container on a silent node may still write to a network volume. */
const RECENT_MS = 10 * 60_000;

/**
 * Decides which services must be removed, or what skep must wait for, before a wave may write the sources that it takes
 * over. The swarm forgets a task before its container exits, so the nodes decide when a source is free.
 * @param wave the services that are about to be submitted
 * @param nodesOf the host names of the nodes that a service is pinned to. Empty if it may start anywhere.
 */
export function handOverOf(
  change: DataChange,
  wave: readonly string[],
  nodesOf: (name: string) => readonly string[],
): HandOver {
  const obstacles = change.declared
    .filter((next) => wave.includes(next.name))
    .flatMap((next) =>
      sourcesTakenOverBy(next, change).map((source) => obstaclesTo(next, source, nodesOf(next.name), change)),
    );
  const [blocker] = obstacles.flatMap(({ blockers }) => blockers);
  if (blocker !== undefined) return { stopFirst: [], wait: blocker, waitsFor: 'Stacks' };
  const [silence] = obstacles.flatMap(({ silences }) => silences);
  if (silence !== undefined) return { stopFirst: [], wait: silence, waitsFor: 'Cluster' };
  const stopFirst = [...new Set(obstacles.flatMap(({ toRemove }) => toRemove))];
  if (stopFirst.length > 0) return { stopFirst, wait: null };
  const [exit = null] = obstacles.flatMap(({ exits }) => exits);
  return { stopFirst: [], wait: exit };
}

/**
 * The sources that the service starts to write with this deployment, and that another service may have written. Empty
 * for a job, a service without replicas, and a global service that is no database.
 */
function sourcesTakenOverBy(next: DataUser, change: DataChange): readonly string[] {
  if (next.isJob || next.replicas === 0 || (next.isGlobal && !next.database && !next.otherDatabase)) return [];
  const live = liveUserOf(next, change);
  return next.writes.filter((source) => {
    const isWriting = live !== undefined && live.replicas > 0 && nameOfPlace(live, live.writes, placeOf(next, source));
    const isDisposable = next.isDiscarded && !isServerOn(next, source);
    return !isWriting && !isDisposable && !PER_SERVICE_TEMPLATE.test(source);
  });
}

/** What keeps one service from writing one source. All but `toRemove` are descriptions of waits. */
interface Obstacles {
  /** The names of its predecessors in the same stack. */
  readonly toRemove: readonly string[];
  /** For its predecessors in other stacks. */
  readonly blockers: readonly string[];
  /** For the nodes that do not report their containers. */
  readonly silences: readonly string[];
  /** For the containers that are still stopping. */
  readonly exits: readonly string[];
}

/**
 * Everything that keeps `next` from writing the source now: its predecessors, unresponsive nodes and stopping
 * containers.
 * @param pinnedTo the host names of the nodes that the service is pinned to
 */
function obstaclesTo(next: DataUser, source: string, pinnedTo: readonly string[], change: DataChange): Obstacles {
  const { situation, observed } = change;
  const { services } = situation.swarm;
  const predecessors = services.filter((service) => isPredecessor(service, next, source, change)).map(userOf);
  const inOtherStacks = predecessors.filter(({ stack }) => stack !== observed.name);
  const copies = change.known.filter((copy) => isSamePlace(copy, placeOf(next, source)));
  const isShared = isRemote(source, [next], situation);
  const targets = isShared ? [] : pinnedTo;
  const nodes = situation.nodes.filter((node) => targets.length === 0 || targets.includes(hostnameOf(node)));
  const mayBeInUse =
    predecessors.length > 0 || (isShared ? idleMsOf(copies, change) < RECENT_MS : copies.some(isReleased));
  const isSilent = ({ machine, member }: Node): boolean =>
    (machine.engine === null || machine.localData === null) &&
    (isShared ? member?.state === 'ready' : targets.length > 0);
  const silent = mayBeInUse ? nodes.filter(isSilent) : [];
  return {
    toRemove: predecessors.filter(({ stack }) => stack === observed.name).map(({ name }) => name),
    blockers: inOtherStacks.map(
      ({ name, stack }) =>
        `${next.name} takes over ${source} once ${name} of stack ${stack} has stopped using it; if that stack waits for this one, remove that service by hand`,
    ),
    silences: silent.map((node) => `${hostnameOf(node)} has not reported whether a container still writes ${source}`),
    exits: pendingExits(next, source, copies, nodes, change),
  };
}

const isReleased = ({ releasedAt }: VolumeCopy): boolean => releasedAt !== undefined;

/** The time since the last of the copies was released. Infinite if none is. */
const idleMsOf = (copies: readonly VolumeCopy[], { situation }: DataChange): number =>
  situation.now - Math.max(...copies.flatMap(({ releasedAt }) => releasedAt ?? []));

/** A wait for each node on which the container of a removed or stopped service may still write the source. */
function pendingExits(
  next: DataUser,
  source: string,
  copies: readonly VolumeCopy[],
  nodes: readonly Node[],
  change: DataChange,
): readonly string[] {
  const place = placeOf(next, source);
  const writers = change.situation.swarm.services.map(userOf).filter((user) => nameOfPlace(user, user.writes, place));
  const isStaying = (name: string) => writers.some((user) => user.name === name && user.replicas > 0);
  const sourceNames = [...new Set([source, ...copies.map((copy) => copy.source)])];
  const idleMs = idleMsOf(copies, change);
  return nodes.flatMap((node) => {
    const items = sourceNames.flatMap((name) => itemsOf(node, name));
    const [stopping] = items
      .flatMap((item) => item.writers ?? [])
      .filter((name) => !isStaying(name) && !isJobNamed(name, change))
      .filter((name) => name !== next.name || !hasSparedTask(next, node, change));
    const isUnreported = items.some((item) => !item.writers) && idleMs >= 0 && idleMs < UNREPORTED_STOP_MS;
    return stopping !== undefined || isUnreported
      ? `waiting for the container of ${stopping ?? copies.find(isReleased)?.users[0]} on ${hostnameOf(node)} to exit, because ${next.name} takes over ${source}`
      : [];
  });
}

/** Whether a paused update has left an old task of the service on the node. Only its next update stops that task. */
function hasSparedTask(next: DataUser, { member }: Node, change: DataChange): boolean {
  const { id } = liveServiceOf(next, change) ?? {};
  return change.situation.swarm.tasks.some(
    ({ serviceId, nodeId, desired, spared }) =>
      spared && serviceId === id && nodeId === member?.id && desired === 'running',
  );
}

/**
 * Whether a live service must be gone before `next` may write the source. A database must if its files remove it, scale
 * it to zero or take it off the source. Any other writer must only if no stack declares it any more, and it is not a
 * global service. A job never must. Nor must a service with disposable data, unless `next` is a database server there
 * whose data is not disposable.
 */
function isPredecessor(service: ServiceView, next: DataUser, source: string, change: DataChange): boolean {
  const user = userOf(service);
  const place = placeOf(next, source);
  const liveSource = nameOfPlace(user, user.writes, place);
  if (user.name === next.name || user.isJob || liveSource === undefined) return false;
  const successor = change.future.find(({ name }) => name === user.name);
  if (!isServerOn(user, liveSource) && !(user.kinds[liveSource] === 'exclusive' && next.kinds[source] === 'exclusive'))
    return !user.isDiscarded && !next.isDiscarded && !user.isGlobal && !successor && !isDeclared(user, change);
  if (user.isDiscarded && (next.isDiscarded || !isServerOn(next, source))) return false;
  const futureSource = successor && nameOfPlace(successor, successor.writes, place);
  if (
    !successor ||
    !futureSource ||
    !(isServerOn(user, liveSource)
      ? isServerOn(successor, futureSource)
      : successor.kinds[futureSource] === 'exclusive')
  )
    return true;
  // skep starts a service again after a backup, restore or move, whatever its new files say.
  return successor.replicas === 0 && (user.replicas > 0 || isStoppedBySkep(service, change.situation));
}

/**
 * Whether the files of any stack declare the service. `future` cannot tell, because it omits the services without data.
 */
const isDeclared = ({ name }: DataUser, { situation, observed, desired }: DataChange): boolean =>
  desired.services.some((service) => service.name === name) ||
  situation.stacks.some(
    (stack) =>
      stack !== observed && stack.desired?.ok && stack.desired.value.services.some((service) => service.name === name),
  );

const isJobNamed = (name: string, change: DataChange): boolean =>
  liveServiceOf({ name }, change)?.mode.endsWith('-job') === true;
