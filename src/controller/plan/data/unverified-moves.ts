import type { Move } from '../../../model/data/move.ts';
import { failedAsideOf } from '../../../model/data/move-source.ts';
import { isReturn } from '../../../model/data/operation.ts';
import { isMoveMark, parseReplacedVolume, type ReplacedBy, timeOfMark } from '../../../model/data/replaced-data.ts';
import { copiesOfSources, isCurrent, type UnverifiedMove, type VolumeCopy } from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import { isJob } from '../drains/placement.ts';
import { asideMarkOf } from '../moves/phase-work.ts';
import { writerOn } from '../moves/stray-writers.ts';
import { completeListingOf, discardsData } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { currentCopies } from './current-copies.ts';
import { isGoneFrom } from './follow.ts';
import { nodeNamed } from './users.ts';

/**
 * Follows the data that a move has delivered, because only that data can verify the move. The record names the node that
 * has it (`to`), or none once the services have continued on other data. This state belongs to a volume on the move's
 * source, and outlasts whatever else happens to that volume.
 */

/** A node's listing can be this old, so until then it may lack a volume that a move has just created. */
const LISTING_LAG_MS = 120_000;

export type FollowedMove = UnverifiedMove & { readonly to: string };

export interface MovesFrom {
  /** The latest comes first. There are several only if the node received other data, which then moved away too. */
  readonly unverified: readonly FollowedMove[];
  /** See `verified` of a copy. */
  readonly verified?: FollowedMove | undefined;
  /** See `failedAside` of a copy. */
  readonly failedAside?: Move | undefined;
}

/** The moves that took the copy's volume from its node, brought up to date. */
export function movesFrom(copy: VolumeCopy, situation: LiveSituation): MovesFrom {
  const { source, disk } = copy;
  if (!disk) return { unverified: [] };
  const recorded = copiesOfSources(situation.copies, [source]).find((other) => other.disk?.node === disk.node);
  const { earlier = [], ...latest } = recorded?.unverified ?? {};
  const follow = (move: UnverifiedMove | undefined): readonly FollowedMove[] =>
    move ? followMove(withDelivery(move, copy, situation), source, disk.node, situation) : [];
  const unfinished = recorded && failedAsideOf(recorded, situation.record);
  const failed = unfinished && { ...unfinished, dataOn: deliveredTo(unfinished, source, situation) };
  const completed = completedMove(copy, situation) ?? (failed && unseenMove(failed, copy, situation));
  const failedAside = !completed && copy.mark === 'superseded' ? failed : undefined;
  const unverified = [completed, 'at' in latest ? latest : undefined, ...earlier].flatMap(follow);
  const [verified] = follow(recorded?.verified).filter((move) => !areFilesGone(move, disk.node, situation));
  if (!verified || (nodeNamed(verified.to, situation)?.member?.state ?? 'down') !== 'down')
    return { unverified, verified, failedAside };
  // The source may have the only copy again.
  const reopened = { ...verified, at: situation.now, needsNoProof: true as const };
  const stopOf = ({ stoppedAt = 0 }: FollowedMove): number => stoppedAt;
  return { unverified: [reopened, ...unverified].sort((a, b) => stopOf(b) - stopOf(a)) };
}

/**
 * The volume by which this one's move is followed and verified: itself, unless only jobs mount it. It has then moved
 * because of a volume that they share with a service, directly or through other jobs.
 */
export function leadingVolumeOf(source: string, { swarm: { services } }: LiveSituation): string {
  const volumes = new Set([source]);
  for (const volume of volumes) {
    const users = services.filter(({ localData }) => localData.includes(volume));
    if (!users.every(isJob)) return volume;
    for (const other of users.flatMap(({ localData }) => localData)) volumes.add(other);
  }
  return source;
}

/** As `to` of an unverified move, for a move that has not recorded one yet. */
function deliveredTo(move: Move, source: string, situation: LiveSituation): string {
  const { from, to, dataOn = to, since, stoppedAt = since } = move;
  if (wasRestoredAfter(stoppedAt, leadingVolumeOf(source, situation), situation)) return '';
  // The files on the source then have writes that were not delivered.
  if (writerOn(from, move, situation)) return '';
  return followMove({ at: since, since, tasks: '', to: dataOn }, source, from, situation)[0]?.to ?? '';
}

/**
 * The move that has just emptied the copy, even if a service already runs on the empty volume. It needs no verification if
 * skep never deletes the provider's disks.
 */
function completedMove({ source, disk }: VolumeCopy, situation: LiveSituation): UnverifiedMove | undefined {
  const { record, desired, now } = situation;
  const move = record.backups?.move;
  if (!move?.sources.includes(source) || move.emptied !== move.from || move.from !== disk?.node) return undefined;
  if (usesExistingMachines(desired.spec.spec.provider)) return undefined;
  const { stoppedAt } = move;
  return {
    ...{ at: now, since: now, tasks: '', ...(stoppedAt !== undefined && { stoppedAt }) },
    to: deliveredTo(move, source, situation),
    aside: { service: move.service, mark: asideMarkOf(move) },
    ...(startedBy(move).length === 0 && { needsNoProof: true }),
    ...(move.isUncertain && { isUncertain: true }),
  };
}

/**
 * The move that set the copy aside although skep recorded a failure, once its services have continued on other
 * data. Those files are labelled as disposable, so at most an empty volume would hold their node.
 */
function unseenMove(move: Move, copy: VolumeCopy, situation: LiveSituation): UnverifiedMove | undefined {
  const { service, from, since, stoppedAt = since } = move;
  const isListed = filesOn(from, situation).some(({ mark }) => mark === asideMarkOf(move));
  // A superseded copy holds its node meanwhile, so it can wait for the listing.
  if (!isCurrent(copy) && !(isListed && (move.dataOn === '' || move.isUncertain))) return undefined;
  const unverified = { at: since, since, tasks: '', stoppedAt, to: '', aside: { service, mark: asideMarkOf(move) } };
  return areFilesGone(unverified, from, situation) ? undefined : unverified;
}

/** Adds what skep 0.12 did not record: the destination, the name of the files on the source, and the started services. */
function withDelivery(recorded: UnverifiedMove, copy: VolumeCopy, situation: LiveSituation): FollowedMove {
  const { source, disk, users } = copy;
  const { backups, rollout } = situation.record;
  const last = backups?.move;
  const move = last?.from === disk?.node && last?.sources.includes(source) && !last.why ? last : undefined;
  const attempt = rollout?.moves?.findLast(
    ({ from, volumes, why }) => from === disk?.node && volumes.includes(source) && why === undefined,
  );
  const aside =
    recorded.aside ??
    (move
      ? { service: move.service, mark: asideMarkOf(move) }
      : filesOn(disk?.node, situation).findLast(
          // A canceled move back leaves a later mark.
          ({ service, mark }) => service === users[0] && (timeOfMark(mark) ?? 0) <= recorded.at,
        ));
  const to =
    recorded.to ??
    (wasRestoredAfter(recorded.at, source, situation)
      ? ''
      : (move?.to ?? attempt?.to ?? dataNodesOf(source, situation)[0] ?? ''));
  const started = recorded.started ?? (move && startedBy(move));
  return { ...recorded, to, ...(aside && { aside }), ...(started && { started }) };
}

const startedBy = ({ service, replicas, others }: Move): readonly string[] =>
  Object.entries({ [service]: replicas, ...others }).flatMap(([name, count]) => (count > 0 ? name : []));

/** Whether a restore has replaced the data of a service of the volume. A major upgrade only converts that data. */
const wasRestoredAfter = (time: number, source: string, { record, swarm }: LiveSituation): boolean =>
  swarm.services.some(({ name, localData }) => {
    const { aside, swappedAt = 0 } = (localData.includes(source) && record.backups?.services[name]) || {};
    return Math.max(swappedAt, aside?.at ?? 0) > time && !aside?.setup;
  });

/** The move with the present location of its data. Empty once the services are back on the source with all of it. */
function followMove(
  followed: FollowedMove,
  volume: string,
  from: string,
  situation: LiveSituation,
): readonly FollowedMove[] {
  const source = leadingVolumeOf(volume, situation);
  const { operation, move } = situation.record.backups ?? {};
  const restore = operation?.kind === 'restore' && operation.sources.includes(source) ? operation : undefined;
  if (restore?.data === 'new' && restore.node === from && isReturn(restore.swap, followed.aside?.mark)) return [];
  // An interrupted return has touched only the source.
  const isIntact = restore?.data === 'unknown' && isReturn(restore.swap) && restore.node !== followed.to;
  const isRestored = restore && restore.data !== 'old' && !isIntact && (!restore.upgrade || isReturn(restore.swap));
  if (followed.to === '' || isRestored) return [{ ...followed, to: '' }];
  const nodes = dataNodesOf(source, situation);
  const hasMovedOn =
    move?.isWhole && move.from === followed.to && move.sources.includes(source) && nodes.includes(move.to);
  const to = hasMovedOn ? move.to : followed.to;
  // A move back does not bring the writes that the source's files may have.
  if (to === from) return followed.isUncertain ? [{ ...followed, to: '' }] : [];
  const isElsewhere = nodes.length > 0 && !nodes.includes(to);
  const isLost = hasLostVolume(to, source, situation) || (volume !== source && wasDeleted(to, volume, situation));
  return [{ ...followed, to: isElsewhere || isLost ? '' : to }];
}

/** The nodes that have the volume's current data. The record has no copy on a node that discards its data. */
function dataNodesOf(source: string, situation: LiveSituation): readonly string[] {
  const current = copiesOfSources(currentCopies(situation), [source]).filter(isCurrent);
  if (current.length > 0) return current.flatMap(({ disk }) => disk?.node ?? []);
  return situation.swarm.services.flatMap((service) => {
    const pinned = service.localData.includes(source) && nodeNamed(pinnedNodeFromConstraints(service) ?? '', situation);
    return (pinned && discardsData(pinned) && pinned.member?.hostname) || [];
  });
}

/** See `wasReceived` of a copy. The up-to-date copies do not carry it. */
export function wasReceived({ source, disk }: VolumeCopy, { copies, record }: LiveSituation): boolean {
  const move = record.backups?.move;
  if (move?.phase === 'aside' && move.to === disk?.node && move.received?.includes(source)) return true;
  return copiesOfSources(copies, [source]).some((copy) => copy.wasReceived && copy.disk?.node === disk?.node);
}

/** Whether the node no longer lists the volume that a move created there. Docker may have created it again. */
function wasDeleted(hostname: string, source: string, situation: LiveSituation): boolean {
  const copy = { source, disk: { node: hostname }, users: [] };
  const listing = wasReceived(copy, situation) ? completeListingOf(nodeNamed(hostname, situation)) : null;
  return listing !== null && !listing.some(({ name, isReceived }) => isReceived && name === source);
}

/** Whether a service would start, or has started, on an empty volume on this node. */
function hasLostVolume(hostname: string, source: string, situation: LiveSituation): boolean {
  const copy = copiesOfSources(currentCopies(situation), [source]).find(({ disk }) => disk?.node === hostname);
  if (copy?.mark === 'lost') return copy.isGivenUp === true;
  if (copy) return wasDeleted(hostname, source, situation);
  const node = nodeNamed(hostname, situation);
  return node !== undefined && !discardsData(node) && isGoneFrom(node, { source, users: [] });
}

/** What moves have set aside on the node, oldest first. */
const filesOn = (hostname: string | undefined, situation: LiveSituation): readonly ReplacedBy[] =>
  (nodeNamed(hostname, situation)?.machine.localData ?? [])
    .flatMap(({ name }) => parseReplacedVolume(name) ?? [])
    .filter(({ mark }) => isMoveMark(mark))
    .sort((a, b) => (a.mark < b.mark ? -1 : 1));

/** Whether the source is known not to have the move's files. */
export function areFilesGone({ at, aside }: UnverifiedMove, from: string, situation: LiveSituation): boolean {
  if (!completeListingOf(nodeNamed(from, situation)) || situation.now - at < LISTING_LAG_MS) return false;
  return !filesOn(from, situation).some(
    ({ service, mark }) => !aside || (service === aside.service && mark === aside.mark),
  );
}
