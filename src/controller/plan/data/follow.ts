import type { DataDisk } from '../../../model/data/data-disks.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { isReturn } from '../../../model/data/operation.ts';
import { needsOwnDisk, nodesRunning } from '../../../model/data/volume-locations.ts';
import { type Disk, isBind, isCurrent, isGuarded, type VolumeCopy } from '../../../model/data/volumes.ts';
import {
  lacksPinConstraint,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
} from '../../../model/policy/pinned-node.ts';
import { excludedNodesOf, withSurge } from '../../../model/policy/surge.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { diskOf, hasDisk } from '../backups/disk-identity.ts';
import { isStoppedBySkep, newDataNodeOf, planDisk } from '../backups/missing-data.ts';
import { servicesSharingVolumes } from '../moves/may-move.ts';
import { discardsData, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { futureUsers, hasLocally, itemsOf, nodeNamed } from './users.ts';

/**
 * Tracks which disks have the data of one local source (a volume or host directory). A copy is the record of the source
 * on one disk, and is current if it has the data that its services should get. Docker creates an empty volume wherever
 * a task starts, so a task on another disk does not by itself move the record there. See `VolumeCopy` for the marks.
 */

/**
 * Updates the recorded copies of a local source after a restore, a move or the loss of a disk, and otherwise from where
 * its services run.
 * @param holders the live services that mount the source, and whose data is recorded
 */
export function followDisks(
  source: string,
  recorded: readonly VolumeCopy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const copies = withEmptied(source, recorded, situation);
  const [destination] = holders.flatMap((service) => newDiskOf(service, situation) ?? []);
  if (destination) return relocated(source, copies, destination, namesOf(holders));
  const heldDisks = holders.flatMap((service) => planDisk(service, situation).disk ?? []);
  const isOnHeldDisk = (copy: VolumeCopy) => heldDisks.find(({ node }) => isCurrent(copy) && node === copy.disk?.node);
  if (copies.some(isOnHeldDisk)) return copies.map((copy) => withLoss(copy, isOnHeldDisk(copy)));
  if (holders.some((service) => isStoppedBySkep(service, situation))) return copies;
  return holders.reduce(
    (updated, service) => followService(source, updated, service, holders, situation),
    holders.length > 0 ? copies.map(withoutLoss) : copies,
  );
}

/**
 * Updates the recorded copies of a source that only jobs mount, after a move or a return. Those include it if a job also
 * shares a volume with their services.
 */
export function followSharers(
  source: string,
  recorded: readonly VolumeCopy[],
  jobs: readonly ServiceView[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const { operation, move } = situation.record.backups ?? {};
  const copies = withEmptied(source, recorded, situation);
  if (!(operation?.kind === 'restore' ? operation : move)?.sources.includes(source)) return copies;
  const sharers = jobs.flatMap((job) => servicesSharingVolumes(job, situation.swarm));
  const [destination] = sharers.flatMap((service) => newDiskOf(service, situation) ?? []);
  return destination ? relocated(source, copies, destination, namesOf(jobs)) : copies;
}

/**
 * The disk on which a restore or a move is starting the service. A move's destination counts even if it has vanished since
 * the switch, because the service is pinned to it, and the copy on the source is no longer the current one.
 */
function newDiskOf(service: ServiceView, situation: LiveSituation): Disk | null {
  const hostname = newDataNodeOf(service, situation);
  if (hostname === null) return null;
  const node = nodeNamed(hostname, situation);
  if (node) return diskOf(node);
  const { operation, move } = situation.record.backups ?? {};
  return !operation && hostname === move?.to ? { node: hostname } : null;
}

/**
 * The copies after a restore has put the source's data on its node, where the services do not show that: they were removed
 * meanwhile, or a return leaves them waiting. Otherwise null. The same operation ends the verification of a move.
 * @param holders the live services that mount the source, without jobs
 */
export function followRestore(
  source: string,
  recorded: readonly VolumeCopy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
): readonly VolumeCopy[] | null {
  const { operation } = situation.record.backups ?? {};
  if (operation?.kind !== 'restore' || operation.data !== 'new' || operation.phase !== 'start') return null;
  const node = nodeNamed(operation.node, situation);
  if (!node || !operation.sources.includes(source) || (holders.length > 0 && !isReturn(operation.swap))) return null;
  const users = holders.length > 0 ? namesOf(holders) : (recorded.find(isCurrent) ?? recorded[0])?.users;
  return users ? relocated(source, recorded, diskOf(node), users) : null;
}

const namesOf = (services: readonly ServiceView[]): readonly string[] => services.map(({ name }) => name);

/** Marks the copy on the node that the last move has emptied, if that move included this source. */
function withEmptied(source: string, copies: readonly VolumeCopy[], situation: LiveSituation): readonly VolumeCopy[] {
  const move = situation.record.backups?.move;
  const node = move?.sources.includes(source) && nodeNamed(move.emptied, situation);
  if (!move || !node) return copies;
  return [
    ...copies.filter(({ disk }) => disk?.node !== move.emptied),
    { source, disk: diskOf(node), users: [move.service], mark: 'emptied' },
  ];
}

/**
 * The copies after a restore or a move has put the data on `disk`. Its copy becomes the current one, and supersedes the
 * others.
 */
function relocated(
  source: string,
  copies: readonly VolumeCopy[],
  disk: Disk,
  users: readonly string[],
): readonly VolumeCopy[] {
  const { mark: _, isGivenUp: __, isUnwritten: ___, ...facts } = copies.find(isCurrent) ?? {};
  const others = copies.filter((copy) => copy.disk?.node !== disk.node);
  return [
    { ...facts, source, disk, users: [...users] },
    ...others.map((copy): VolumeCopy => (isCurrent(copy) ? { ...withoutLoss(copy), mark: 'superseded' } : copy)),
  ];
}

/** Marks the copy as lost if `planDisk` has found its disk missing. Otherwise returns it unchanged. */
function withLoss(copy: VolumeCopy, heldDisk: DataDisk | undefined): VolumeCopy {
  if (!heldDisk?.missing) return copy;
  const { volumes: _, missing, ...disk } = heldDisk;
  const { isPinned: __, ...rest } = copy;
  return {
    ...rest,
    disk,
    mark: 'lost',
    ...(missing.wasPinned && { isPinned: true }),
    ...(missing.isAccepted && { isGivenUp: true }),
  } as VolumeCopy;
}

/** Makes a lost copy an ordinary current one again. Returns any other copy unchanged. */
function withoutLoss(copy: VolumeCopy): VolumeCopy {
  if (copy.mark !== 'lost' || !copy.disk) return copy;
  const { mark: _, ...rest } = copy;
  const { hasSameEngine: __, hasNewHostKey: ___, ...disk } = copy.disk;
  return { ...rest, disk };
}

/** How one service relates to the recorded copies of a source. */
interface Usage {
  readonly service: ServiceView;
  /** The host names of the nodes that run it. */
  readonly running: readonly string[];
  /** Its current copies, or those that it takes over. */
  readonly own: readonly VolumeCopy[];
  /** Those of `own` on whose nodes it runs. */
  readonly retained: readonly VolumeCopy[];
  /** The copies that another service uses. */
  readonly shared: readonly VolumeCopy[];
  /** It is a user of a current copy. */
  readonly hasUsedCopy: boolean;
  /** It is pinned, or its tasks have outlasted the monitoring period of its update. */
  readonly isSettled: boolean;
  /** All of its replicas run, and only on its own copies. */
  readonly isScaledDown: boolean;
}

/** Classifies the copies of a source from the point of view of one service. `Usage` explains the fields. */
function usageOf(
  service: ServiceView,
  copies: readonly VolumeCopy[],
  holders: readonly ServiceView[],
  situation: LiveSituation,
): Usage {
  const { name } = service;
  const shared = copies.filter(({ users }) => holders.some((other) => other !== service && users.includes(other.name)));
  const used = copies.filter((copy) => isCurrent(copy) && copy.users.includes(name));
  const hasUsedCopy = used.length > 0;
  const hasReadersCopy = copies.some(({ isUnwritten, users }) => isUnwritten && users.includes(name));
  const own = hasUsedCopy || hasReadersCopy ? used : copies.filter((copy) => isCurrent(copy) && !shared.includes(copy));
  const running = nodesRunning(service, situation.swarm);
  const isSettled = hasSettled(service, situation) || pinOf(service) !== null;
  const retained = own.filter(({ disk }) => running.includes(disk?.node ?? ''));
  const isScaledDown = retained.length > 0 && retained.length === running.length && runsAllReplicas(service, situation);
  return { service, running, own, retained, shared, hasUsedCopy, isSettled, isScaledDown };
}

/**
 * Updates the copies of a source from where one service runs.
 * - A service that has used no copy yet takes over those that no other service uses.
 * - If it has left a node that may have its data, that copy stays, and the nodes of its new tasks are not added: their
 *   volumes started empty.
 * - Otherwise, also after a scale-down, it has the copies on which it still runs or has settled.
 */
function followService(
  source: string,
  copies: readonly VolumeCopy[],
  service: ServiceView,
  holders: readonly ServiceView[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const usage = usageOf(service, copies, holders, situation);
  const vacated = usage.own.filter((copy) => isVacated(source, copy, usage, situation));
  const nodesWithData = usage.running.flatMap((hostname) => {
    const node = nodeNamed(hostname, situation);
    const isOwn = usage.retained.some(({ disk }) => disk?.node === hostname);
    return node && !discardsData(node) && (isOwn || (usage.isSettled && vacated.length === 0)) ? [node] : [];
  });
  const otherCopies = copies.flatMap((copy): readonly VolumeCopy[] => {
    if (nodesWithData.some((node) => diskOf(node).node === copy.disk?.node)) return [];
    if (!usage.own.includes(copy)) return [copy];
    // The swarm lists the tasks of a machine for a while after it has vanished.
    const hasVanished = usage.retained.includes(copy) && !nodeNamed(copy.disk?.node, situation);
    return vacated.includes(copy) || hasVanished ? [withUser(copy, service)] : afterLeaving(source, copy, usage);
  });
  return [...otherCopies, ...nodesWithData.map((node) => withUser(currentCopyOn(node, source, copies), service))];
}

/**
 * Whether the service has stopped running on its copy without a decision to leave it, although the copy may still have
 * its data. The copy then stays current, and the nodes of the service's new tasks are not recorded. Leaving is
 * deliberate after a scale-down, or if the service runs elsewhere and the copy was given up or its constraints exclude
 * the node.
 */
function isVacated(source: string, copy: VolumeCopy, usage: Usage, situation: LiveSituation): boolean {
  const { service, running, own, retained, hasUsedCopy, isSettled, isScaledDown } = usage;
  if (retained.includes(copy) || isScaledDown) return false;
  const node = nodeNamed(copy.disk?.node, situation);
  if (node && discardsData(node)) return false;
  // A lost node is worth a report only if it had the only copy.
  const mayHaveData = node ? !isGoneFrom(node, copy) : own.length === 1;
  if (running.length === 0) return mayHaveData || (own.length === 1 && isGuarded(copy));
  if (!mayHaveData || copy.isGivenUp) return false;
  // The same path on another node may have nothing to do with a service that never used this one.
  if (isBind(source) && (!hasUsedCopy || !needsOwnDisk(service, source))) return false;
  return !isSettled || mayReturnTo(copy.disk?.node ?? '', service, situation);
}

/**
 * What the record retains of a copy that the service has left permanently. If another service uses it, it only loses
 * this user. Otherwise a host directory is dropped, and a volume is marked: `abandoned` if it was given up or left by a
 * scale-down, else `superseded`.
 */
function afterLeaving(
  source: string,
  copy: VolumeCopy,
  { service, shared, isScaledDown }: Usage,
): readonly VolumeCopy[] {
  if (shared.includes(copy)) return [{ ...copy, users: copy.users.filter((user) => user !== service.name) }];
  return isBind(source) ? [] : [{ ...copy, mark: copy.isGivenUp || isScaledDown ? 'abandoned' : 'superseded' }];
}

/** The copy to record for a node that has the source's data now: its recorded copy without any mark, or a new one. */
function currentCopyOn(node: Node, source: string, copies: readonly VolumeCopy[]): VolumeCopy {
  const existing = copies.find(({ disk }) => disk?.node === diskOf(node).node);
  const { mark: _, ...copy }: VolumeCopy = existing ?? { source, users: [] };
  // Only a responding engine identifies its disk.
  return { ...copy, disk: node.machine.engine === null && existing?.disk ? existing.disk : diskOf(node) };
}

const withUser = (copy: VolumeCopy, { name }: ServiceView): VolumeCopy => ({
  ...copy,
  users: [...new Set([...copy.users, name])],
});

/**
 * Whether the node is known not to have the copy, because it has another disk or no longer lists the volume. A listing
 * that is missing, stale, or cut off after 200 items, proves nothing.
 */
export function isGoneFrom(node: Node, { source, disk, mark }: VolumeCopy): boolean {
  const localData = node.machine.hasStaleListing || !node.machine.engine ? null : node.machine.localData;
  if (disk && hasDisk(node, { ...disk, volumes: isBind(source) ? [] : [source] }) === false) return true;
  // Engines do not report an unused host directory.
  if (!localData || isBind(source) || localData.some(({ name }) => name.startsWith('('))) return false;
  // Planners see an emptied volume as free, but only while this record of it exists.
  return mark === 'emptied' ? itemsOf(node, source).length === 0 : !hasLocally(node, source);
}

/**
 * Whether the service's last update has ended and outlasted its monitoring period. A task that crashes right after its
 * start moves from node to node, and leaves no data worth remembering.
 */
export function hasSettled({ updating, deployment }: ServiceView, { now }: LiveSituation): boolean {
  const ageMs = now - (deployment?.startedAt ?? 0);
  return !updating && (ageMs < 0 || ageMs >= (deployment?.monitorMs ?? 0));
}

/** Whether every replica of the service is running, apart from those that have completed. */
const runsAllReplicas = ({ id, replicas, deployment }: ServiceView, { swarm }: LiveSituation): boolean =>
  swarm.tasks.filter(
    ({ serviceId, desired, state }) => serviceId === id && desired === 'running' && state === 'running',
  ).length >=
  (replicas ?? 0) - (deployment?.done ?? 0);

/**
 * Whether the service may run on this node again. If not, it left on purpose and is not expected back at its data.
 * A service that skep has pinned may return only to its pinned node. Otherwise its placement constraints decide:
 * - in a declared stack, those in the files, because skep reverts any other constraint;
 * - elsewhere, the live ones, without the temporary exclusions that skep adds to drain a node.
 *
 * If the node is no longer in the swarm, only a constraint that pins the service to another host name rules it out.
 */
function mayReturnTo(hostname: string, service: ServiceView, situation: LiveSituation): boolean {
  if (!lacksPinConstraint(service)) return pinnedNodeFromLabels(service.labels) === hostname;
  const live = userOf(service);
  const future = futureUsers(situation).find(({ name }) => name === service.name) ?? live;
  const { constraints } =
    future === live
      ? excludedNodesOf(service.labels).reduce((rest, node) => withSurge(rest, node, false), {
          constraints: live.constraints,
          labels: service.labels,
        })
      : future;
  const member = nodeNamed(hostname, situation)?.member;
  return member
    ? meetsConstraints(constraints, member)
    : (pinnedNodeFromConstraints({ constraints }) ?? hostname) === hostname;
}
