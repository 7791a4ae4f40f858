import { type DataUser, userOf } from '../../../model/data/data-users.ts';
import { isSamePlace } from '../../../model/data/device.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import {
  copiesOfSources,
  isBind,
  isCurrent,
  isGuarded,
  isTemplate,
  type VolumeCopy,
} from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { newDataNodeOf } from '../backups/missing-data.ts';
import { discardsData } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { withFacts } from './copy-facts.ts';
import { followDisks, followRestore, followSharers, isGoneFrom } from './follow.ts';
import { withReusedVolumes } from './reused-volumes.ts';
import { copiesWrittenBy } from './unplaced-writers.ts';
import { holdsData, isRemote, itemsOf, liveServicesBySource, nodeNamed, oncePerSituation } from './users.ts';

/**
 * A copy is the record of one source (a volume or host directory) on one disk. It is current if it has the data that
 * its services should get, and released if no live service uses it. It is guarded if it is pinned, backed up or a
 * database. `VolumeCopy` lists the marks, such as `abandoned`.
 */

/**
 * All recorded copies, including outdated ones, brought up to date with what the swarm shows now. Disposable sources
 * and those with a template in their name have none. The result depends on no events, which a crash could lose.
 * `movesFrom` has their unverified moves.
 */
export const currentCopies = oncePerSituation((situation): readonly VolumeCopy[] => {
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
  const isRenamed = (copy: VolumeCopy): boolean =>
    inUse.some(
      (other) => other.source !== copy.source && other.disk?.node === copy.disk?.node && isSamePlace(other, copy),
    );
  return all.filter((copy) => copy.releasedAt === undefined || !isRenamed(copy));
});

/**
 * The up-to-date copies of one source. Remote storage has one copy. A local source is followed by its services' tasks,
 * or by the nodes' listings if only jobs and global services write it.
 * @param services the live services that mount the source
 */
function copiesOf(source: string, services: readonly ServiceView[], situation: LiveSituation): readonly VolumeCopy[] {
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
  const restored = followRestore(source, recorded, placed, situation);
  const followed = isShared
    ? sharedCopy(source, recorded, holders, situation)
    : isUnplaced
      ? copiesWrittenBy(owners, source, restored ?? followSharers(source, recorded, owners, situation), situation)
      : (restored ?? followDisks(source, recorded, placed, situation));
  const copies = followed.flatMap((copy) => {
    const isInUse = isCurrent(copy) && holders.some(({ name }) => copy.users.includes(name));
    const isNew = !recorded.some(({ disk }) => disk?.node === copy.disk?.node) && !isRelocated(placed, situation);
    const updated = isInUse
      ? withFacts({ ...copy, ...(isNew && { isUnwritten: true }) }, services, situation)
      : unused(copy, situation);
    const isCacheOnEachNode = isUnplaced && isInUse && followed.filter(isCurrent).length > 1;
    return updated && isWorthRecording(updated, isCacheOnEachNode) ? [updated] : [];
  });
  return withReusedVolumes(source, withoutReadersCopies(copies, writers, placed), situation);
}

/**
 * Whether to store the copy in the record. A guarded copy always is. Any other local copy is stored only for a named
 * volume that is not a cache on each node, because skep keeps services with those. Any other network volume is stored
 * only if it has a mark.
 */
function isWorthRecording(copy: VolumeCopy, isCacheOnEachNode: boolean): boolean {
  if (isGuarded(copy)) return true;
  return copy.disk ? !isBind(copy.source) && !isCacheOnEachNode : copy.mark !== undefined;
}

/**
 * Whether a job or a global service, such as a backup job, only accompanies the service whose data the copy is. A
 * sidecar does not become a user of the copy, so the copy is released when its real writer is removed.
 */
function isSidecar(user: DataUser, copy: VolumeCopy): boolean {
  const { source, disk, users, image = user.image, isUnwritten, isUnplaced, wasAsked, isGivenUp } = copy;
  if (!isCurrent(copy) || isUnwritten || users.includes(user.name) || user.kinds[source] === 'exclusive') return false;
  if (!isUnplaced && !wasAsked && !isGivenUp) return true;
  // It has an empty volume on every other node, so the record would lose the node with the data.
  return user.isGlobal && disk !== undefined && splitImage(image).name !== splitImage(user.image).name;
}

/** Whether a restore or a move is starting one of the services on the node where it has put the data. */
const isRelocated = (services: readonly ServiceView[], situation: LiveSituation): boolean =>
  services.some((service) => newDataNodeOf(service, situation) !== null);

/**
 * Marks the copies that only readers have mounted as abandoned, provided that another copy was written. Docker creates
 * an empty volume for a reader on another node. Only if no copy was written may that one have the data.
 */
function withoutReadersCopies(
  copies: readonly VolumeCopy[],
  writers: readonly ServiceView[],
  placed: readonly ServiceView[],
): readonly VolumeCopy[] {
  const current = copies.filter(isCurrent);
  const isUsedByAny = (services: readonly ServiceView[], { users }: VolumeCopy) =>
    services.some(({ name }) => users.includes(name));
  // skep 0.8 did not record whether a copy was written.
  const isReadersCopy = (copy: VolumeCopy): boolean =>
    !copy.database &&
    !isUsedByAny(writers, copy) &&
    current.some((other) => other.database ?? (isUsedByAny(writers, other) && isUsedByAny(placed, copy)));
  const unwritten = current.filter((copy) => !copy.mark && (copy.isUnwritten ?? isReadersCopy(copy)));
  if (unwritten.length === current.length) return copies;
  return copies.map((copy) => {
    const { source, disk, users } = copy;
    return disk && unwritten.includes(copy) ? { source, disk, users, mark: 'abandoned', isUnwritten: true } : copy;
  });
}

/**
 * The one copy of a source on remote storage, which has no disk, with `holders` added to its users. Empty if it is
 * unrecorded and no service has run on it yet. An unused copy with a mark is dropped too, unless it is abandoned and a
 * node still lists the volume.
 */
function sharedCopy(
  source: string,
  recorded: readonly VolumeCopy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const { disk: _, mark, ...copy }: VolumeCopy = recorded[0] ?? { source, users: [] };
  const isListed = situation.nodes.some((node) => itemsOf(node, source).length > 0);
  const userNames = holders.flatMap((service) => {
    const hasRun = userOf(service).isJob ? isListed : nodesRunning(service, situation.swarm).length > 0;
    return recorded.length > 0 || hasRun ? service.name : [];
  });
  if (userNames.length > 0) return [{ ...copy, users: [...new Set([...copy.users, ...userNames])] }];
  if (mark === undefined) return recorded.length > 0 ? [copy] : [];
  return isListed && mark === 'abandoned' && !recorded[0]?.disk ? [{ ...copy, mark }] : [];
}

/** Whether a released copy's node has left the swarm. */
export const hasVanished = ({ disk, releasedAt }: VolumeCopy, situation: LiveSituation): boolean =>
  disk !== undefined && releasedAt !== undefined && !nodeNamed(disk.node, situation);

/**
 * What the record retains of a copy that no live service uses: a current one is marked as released, and an outdated one
 * loses most facts. Null drops the copy: its node no longer has it, discards its data or has left the swarm. A current,
 * guarded copy without backups is retained even after its node has left.
 */
function unused({ backup, ...copy }: VolumeCopy, situation: LiveSituation): VolumeCopy | null {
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
  const { source, disk, users, mark, database, image, device, isUnwritten, replacedBy } = copy;
  return {
    source,
    users,
    ...(disk && { disk }),
    ...(mark && { mark }),
    ...(database && image && { database, image }),
    ...(database && device && { device }),
    ...(isUnwritten && { isUnwritten }),
    ...(replacedBy && { replacedBy }),
  };
}
