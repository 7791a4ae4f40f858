import { backsUp, contentsWrittenBy, type DataUser, isServerOn, userOf } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { isSamePlace } from '../../../model/data/device.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { type Copy, copiesOfSources, isBind, isCurrent, isGuarded, isTemplate } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { diskOf } from '../backups/disk-identity.ts';
import { newDataNodeOf } from '../backups/missing-data.ts';
import type { LiveSituation } from '../situation.ts';
import { followDisks, hasSettled, isGoneFrom } from './follow.ts';
import { copiesWrittenBy } from './unplaced-writers.ts';
import {
  discardsData,
  futureUsers,
  hasLocally,
  holdsData,
  isRemote,
  isRetained,
  itemsOf,
  liveServicesBySource,
  nodeNamed,
  oncePerSituation,
} from './users.ts';

/** The recorded copies, brought up to date with what the swarm shows now. It takes no events, which a crash could lose. */
export const currentCopies = oncePerSituation((situation): readonly Copy[] => {
  const live = liveServicesBySource(situation);
  const discarded = situation.swarm.services.flatMap(({ discardedData = [] }) => discardedData);
  const all = [...new Set([...situation.copies.map(({ source }) => source), ...live.keys()])].flatMap((source) => {
    const services = live.get(source) ?? [];
    const users = services.map(userOf);
    const isDisposable = discarded.includes(source) || (users.length > 0 && users.every((user) => user.isDiscarded));
    return isDisposable || isTemplate(source) ? [] : copiesOf(source, services, situation);
  });
  // A directory that has got another name has one copy, under that name.
  const inUse = all.filter((copy) => isCurrent(copy) && copy.releasedAt === undefined);
  const isRenamed = (copy: Copy): boolean =>
    inUse.some(
      (other) => other.source !== copy.source && other.disk?.node === copy.disk?.node && isSamePlace(other, copy),
    );
  return all.filter((copy) => copy.releasedAt === undefined || !isRenamed(copy));
});

/** @param services the live services that mount the source */
function copiesOf(source: string, services: readonly ServiceView[], situation: LiveSituation): readonly Copy[] {
  const placed = services.filter((service) => holdsData(userOf(service)));
  const writers = services.filter((service) => userOf(service).writes.includes(source) && !userOf(service).isDiscarded);
  const recorded = copiesOfSources(situation.copies, [source]).filter(
    (copy) => !(hasVanished(copy, situation) && copy.isGivenUp),
  );
  const owners = writers.filter((service) => !recorded.some((copy) => isSidecar(userOf(service), copy)));
  const holders = placed.length > 0 ? placed : owners;
  const isShared =
    isRemote(source, services.map(userOf), situation) || (recorded.length > 0 && recorded.every(({ disk }) => !disk));
  const isUnplaced = placed.length === 0 && owners.length > 0;
  const followed = isShared
    ? sharedCopy(source, recorded, holders, situation)
    : isUnplaced
      ? copiesWrittenBy(owners, source, recorded, situation)
      : followDisks(source, recorded, placed, situation);
  const copies = followed.flatMap((copy) => {
    const isInUse = isCurrent(copy) && holders.some(({ name }) => copy.users.includes(name));
    const isNew = !recorded.some(({ disk }) => disk?.node === copy.disk?.node) && !isRelocated(placed, situation);
    const next = isInUse
      ? withFacts({ ...copy, ...(isNew && { isUnwritten: true }) }, services, situation)
      : unused(copy, situation);
    // Such a source has no disk that skep could keep a service on, or has a cache on each node.
    const isPlain = next?.disk && !isBind(source) && !(isUnplaced && isInUse && followed.filter(isCurrent).length > 1);
    return next && (isGuarded(next) || isPlain || (next.mark && !next.disk)) ? [next] : [];
  });
  return withoutReadersCopies(copies, writers, placed);
}

/** Whether a job or a global service only accompanies the copy's writer. The copy is released when that writer is removed. */
function isSidecar(user: DataUser, copy: Copy): boolean {
  const { source, disk, users, image = user.image, isUnwritten, isUnplaced, wasAsked, isGivenUp } = copy;
  if (!isCurrent(copy) || isUnwritten || users.includes(user.name) || user.kinds[source] === 'exclusive') return false;
  if (!isUnplaced && !wasAsked && !isGivenUp) return true;
  // It has an empty volume on every other node, so the record would lose the node with the data.
  return user.isGlobal && disk !== undefined && nameAndTagOf(image).name !== nameAndTagOf(user.image).name;
}

const isRelocated = (services: readonly ServiceView[], situation: LiveSituation): boolean =>
  services.some((service) => newDataNodeOf(service, situation) !== null);

/** Docker creates an empty volume for a reader on another node. Only if no copy was written may that one have the data. */
function withoutReadersCopies(
  copies: readonly Copy[],
  writers: readonly ServiceView[],
  placed: readonly ServiceView[],
): readonly Copy[] {
  const current = copies.filter(isCurrent);
  const has = (services: readonly ServiceView[], { users }: Copy) => services.some(({ name }) => users.includes(name));
  // skep 0.8 did not record whether a copy was written.
  const isRead = (copy: Copy): boolean =>
    !copy.database &&
    !has(writers, copy) &&
    current.some((other) => other.database ?? (has(writers, other) && has(placed, copy)));
  const unwritten = current.filter((copy) => !copy.mark && (copy.isUnwritten ?? isRead(copy)));
  if (unwritten.length === current.length) return copies;
  return copies.map((copy) => {
    const { source, disk, users } = copy;
    return disk && unwritten.includes(copy) ? { source, disk, users, mark: 'abandoned', isUnwritten: true } : copy;
  });
}

function sharedCopy(
  source: string,
  recorded: readonly Copy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
): readonly Copy[] {
  const { disk: _, mark, ...copy }: Copy = recorded[0] ?? { source, users: [] };
  const isListed = situation.nodes.some((node) => itemsOf(node, source).length > 0);
  const names = holders.flatMap((service) => {
    const hasRun = userOf(service).isJob ? isListed : nodesRunning(service, situation.swarm).length > 0;
    return recorded.length > 0 || hasRun ? service.name : [];
  });
  if (names.length > 0) return [{ ...copy, users: [...new Set([...copy.users, ...names])] }];
  if (mark === undefined) return recorded.length > 0 ? [copy] : [];
  return isListed && mark === 'abandoned' && !recorded[0]?.disk ? [{ ...copy, mark }] : [];
}

/** Whether a released copy's node has left the swarm. */
export const hasVanished = ({ disk, releasedAt }: Copy, situation: LiveSituation): boolean =>
  disk !== undefined && releasedAt !== undefined && !nodeNamed(disk.node, situation);

/** Null if the copy is gone. */
function unused({ backup, ...copy }: Copy, situation: LiveSituation): Copy | null {
  const node = nodeNamed(copy.disk?.node, situation);
  // Without a backup to wait for, only the record keeps a service that returns from starting empty.
  const isMissed = hasVanished(copy, situation) && isCurrent(copy) && !backup && !copy.isScratch && !copy.wasAsked;
  if (copy.disk && (node ? discardsData(node) || isGoneFrom(node, copy) : !(isMissed && isGuarded(copy)))) return null;
  if (isCurrent(copy))
    return {
      ...copy,
      ...(backup && situation.desired.spec.spec.backups && { backup }),
      releasedAt: copy.releasedAt ?? situation.now,
    };
  const { source, disk, users, mark, database, image, isUnwritten, replacedBy } = copy;
  return {
    ...{ source, users, ...(disk && { disk }), ...(mark && { mark }), ...(database && image && { database, image }) },
    ...{ ...(isUnwritten && { isUnwritten }), ...(replacedBy && { replacedBy }) },
  };
}

/** How the copy's users mount it. */
function mountFactsOf(copy: Copy, services: readonly ServiceView[], situation: LiveSituation): Partial<Copy> {
  const { source } = copy;
  const all = services.map(userOf);
  const own = all.filter(({ name }) => copy.users.includes(name));
  const placedWriters = all.filter((user) => holdsData(user) && user.writes.includes(source));
  // A job or a global service writes the copy of its readers.
  const writers = (placedWriters.length > 0 ? own : all).filter(({ writes }) => writes.includes(source));
  const isLabelled = (user: DataUser): boolean => {
    const declared = futureUsers(situation).find(({ name, sources }) => name === user.name && sources.includes(source));
    // Only files tell who set the label. A service whose stack is retained or unreadable has none.
    return (
      user.hasHome && (declared && declared !== user ? declared.hasHome && !declared.isHomeImplied : !copy.isScratch)
    );
  };
  const isScratch =
    writers.length > 0
      ? writers.every(({ kinds }) => kinds[source] === 'scratch') &&
        !all.some((user) => isLabelled(user) || backsUp(user, source))
      : copy.isScratch;
  const reported = own.filter(({ devices }) => devices !== null);
  const [device] = reported.length > 0 ? reported.flatMap(({ devices }) => devices?.[source] ?? []) : [copy.device];
  const isOtherDatabase =
    writers.length > 0
      ? writers.some((user) => user.otherDatabase && user.kinds[source] === 'exclusive')
      : copy.isOtherDatabase;
  const isUnplaced = writers.length > 0 ? placedWriters.length === 0 : copy.isUnplaced;
  const opensData = (user: DataUser): boolean =>
    writers.includes(user) && !(copy.database && user.database && !isServerOn(user, source));
  const isWanted = () => futureUsers(situation).some(({ sources }) => sources.includes(source));
  // A job runs where the data is, and not where only a reader has a copy.
  const isWrittenElsewhere =
    writers.every(({ isJob }) => isJob) &&
    copiesOfSources(situation.copies, [source]).some(
      (other) => isCurrent(other) && !other.isUnwritten && other.disk?.node !== copy.disk?.node,
    );
  const { isUnwritten, wasAsked, replacedBy } = copy;
  return {
    ...(isUnplaced && { isUnplaced }),
    ...{ ...(device && { device }), ...(isScratch && { isScratch }), ...(isOtherDatabase && { isOtherDatabase }) },
    ...(isUnwritten && (writers.length === 0 || isWrittenElsewhere) && { isUnwritten }),
    ...(wasAsked &&
      (!isWanted() || services.every((one) => !opensData(userOf(one)) || isRetained(one, situation))) && { wasAsked }),
    ...(replacedBy && (copy.isGivenUp || !isWanted()) && { replacedBy }),
  };
}

/**
 * The copy with what its live users say about it.
 * @param services all live services that mount the source
 */
export function withFacts(copy: Copy, services: readonly ServiceView[], situation: LiveSituation): Copy {
  const { source, users: names, isPinned: wasPinned, backup: lastBackup, disk, mark, allowed, isGivenUp } = copy;
  const { stack: lastStack, image: lastImage, database: lastDatabase } = copy;
  const own = services.filter(({ name }) => names.includes(name));
  const future = futureUsers(situation).filter(({ sources }) => sources.includes(source));
  const hasBackups = situation.desired.spec.spec.backups !== undefined;
  const backer = services.map(userOf).find((user) => hasBackups && backsUp(user, source));
  const awaitsBacker = hasBackups && !backer && lastBackup && future.some((user) => backsUp(user, source));
  const backup = backer?.backup !== 'none' && (backer?.backup ?? (awaitsBacker && lastBackup));
  const hasPin = own.some((service) => pinOf(service) !== null) && !isRemote(source, own.map(userOf), situation);
  const isPinned = copy.mark === 'lost' || own.some(isAwaitingRestore) ? wasPinned : hasPin;

  const server = own.find((service) => isServerOn(userOf(service), source));
  const [lastWriter = ''] = names;
  const isNoServerNow = future.some(
    (user) => user.name === lastWriter && !isServerOn(user, source) && user.database?.location !== null,
  );
  // The data of a removed server is still a database, and its successor inherits its backups.
  const isOrphaned =
    !server && (lastDatabase ? !isNoServerNow || !own.some(({ name }) => name === lastWriter) : awaitsBacker);
  const rank = (service: ServiceView): number =>
    [service === server, userOf(service) === backer, userOf(service).writes.includes(source), true].indexOf(true);
  const sorted = [...own].sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)).map(userOf);
  const written = isOrphaned
    ? { stack: lastStack, image: lastImage, database: lastDatabase }
    : {
        stack: sorted[0]?.stack,
        ...(server ? writtenBy(server, copy, situation) : { image: nameAndTagOf(sorted[0]?.image ?? '').name }),
      };
  const { stack, image, database } = { database: undefined, ...written };
  const node = nodeNamed(copy.disk?.node, situation);
  const isIdentified = node && !copy.disk?.nodeId && !copy.mark && hasLocally(node, source);
  return {
    ...{ ...(disk && { disk }), ...(mark && { mark }), ...(allowed && { allowed }), ...(isGivenUp && { isGivenUp }) },
    ...mountFactsOf(copy, services, situation),
    source,
    users: [...new Set([...(isOrphaned ? [lastWriter] : []), ...sorted.map(({ name }) => name)])],
    ...(isIdentified && { disk: diskOf(node) }),
    ...(isPinned && { isPinned }),
    ...(backup && { backup }),
    ...(database && { database }),
    ...(stack && { stack }),
    ...(image && { image }),
  };
}

/** The recorded contents change only once a task of the new version has run on the data. A request alone changes nothing. */
function writtenBy(server: ServiceView, copy: Copy, situation: LiveSituation): Pick<Copy, 'image' | 'database'> {
  const { swarm, record, stacks } = situation;
  const user = userOf(server);
  const running = nodesRunning(server, swarm);
  const { operation } = record.backups ?? {};
  const isRestored = operation?.kind === 'restore' && operation.service === server.name;
  const hasRun =
    hasSettled(server, situation) &&
    !server.runningImages &&
    (copy.disk ? running.includes(copy.disk.node) : running.length > 0);
  if (copy.database && !hasRun && !isRestored)
    return { database: copy.database, ...(copy.image && { image: copy.image }) };
  const { desired, pulled } = stacks.find(({ name }) => name === user.stack) ?? {};
  const declared = desired?.ok && desired.value.hash === pulled?.hash ? desired.value.services : [];
  const isDeployed = declared.some(({ name, hash }) => name === server.name && hash === server.labels[LABEL.deployed]);
  const env = pulled?.env[server.name]?.[isDeployed ? 'pulled' : 'current'];
  const contents = contentsWrittenBy(user, declared.length > 0 && !isRestored ? env : undefined);
  if (!contents) return {};
  // skep reverts a data directory that was changed by hand.
  const { path } = copy.database ?? {};
  const isDrift = futureUsers(situation).some(
    ({ name, database }) => name === server.name && database?.location?.path === path,
  );
  const known = copy.image === user.image && !isRestored && copy.database;
  return {
    image: user.image,
    database: { ...known, ...contents, ...(isDrift && !isRestored && path !== undefined && { path }) },
  };
}
