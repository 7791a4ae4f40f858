import { lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { isDiskMissing } from '../../../model/data/data-disks.ts';
import { isBackedUpByAny } from '../../../model/data/data-users.ts';
import { isSamePlace } from '../../../model/data/device.ts';
import { defaultSnapshot, isRestorable, type Snapshot, volumesOf } from '../../../model/data/snapshot.ts';
import { localSourcesOf } from '../../../model/data/sources.ts';
import { mountsDirectory } from '../../../model/data/volatile-data.ts';
import { copiesOfSources, isBind, isCurrent, isTemplate } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { type DeclaredStack, type DesiredService, STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { matchesMountName } from '../drains/local-data.ts';
import { servicesSharingVolumes } from '../moves/may-move.ts';
import { discardsData } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { pinOf, reachableNode, restoreTarget, sharersOf } from './data-nodes.ts';
import { hasLeftItsDisk, hasLeftItsVolume } from './disk-identity.ts';
import { backupMethodOf } from './method.ts';
import { formerNamesOf, type StackServiceRef } from './renamed-stack.ts';
import { placeStep, serviceNamed } from './transition.ts';

/**
 * Restore before start: a new service whose volume is missing is deployed pinned to no node, so that it "awaits a
 * restore", unless the repository is known to have no backup of it. The pin is on the service itself, so it does not
 * depend on the controller. A listing is the list of snapshots that a node has read from the restic repository. A
 * source is a named volume or a host directory.
 */

/** Maximum age of a listing that is used for decisions. Also the retry interval after a failed listing. */
const FRESH_MS = 60_000;
/** Refresh interval of the listing while a service waits and a backup is available. */
const REFRESH_MS = 10 * 60_000;

/** One node may lack the restic image or a route to the repository, so a deployment waits until this many have tried. */
const LISTING_ATTEMPTS = 3;

/** Whether the repository has a backup of one service. */
export type BackupAvailability =
  | { readonly kind: 'backup'; readonly snapshot: Snapshot; readonly all: readonly Snapshot[] }
  /** Several stacks may have been renamed to this one. Only an operator can choose. */
  | { readonly kind: 'ambiguous'; readonly formerNames: readonly string[] }
  | { readonly kind: 'none'; readonly hasRepository: boolean }
  | { readonly kind: 'error'; readonly problem: string }
  | { readonly kind: 'unknown' };

/**
 * Whether the repository has a backup for a live service. `unknown` if there is no listing, or it is older than
 * `maxAgeMs` or than the service's last backup attempt.
 */
export const backupAvailabilityOf = (
  service: ServiceView,
  situation: LiveSituation,
  maxAgeMs = Number.POSITIVE_INFINITY,
): BackupAvailability =>
  findBackup(
    { name: service.name, stack: service.labels[STACK_LABEL], sources: service.localData },
    situation,
    maxAgeMs,
  );

/**
 * Looks up a service's backups in the last listing of the repository: under its own name, else under a former name.
 * `unknown` means that the repository must be listed first.
 */
function findBackup(service: StackServiceRef, situation: LiveSituation, maxAgeMs: number): BackupAvailability {
  const lastListing = situation.data?.listing?.last;
  if (!lastListing || situation.now - lastListing.at > maxAgeMs) return { kind: 'unknown' };
  // A listing from before the service's last backup lacks that backup. A future time is from a clock that was wrong.
  const { triedAt = 0 } = situation.record.backups?.services[service.name] ?? {};
  if (lastListing.at < triedAt && triedAt <= situation.now) return { kind: 'unknown' };
  if (!lastListing.result.ok) return { kind: 'error', problem: lastListing.result.problem };
  const { snapshots, hasRepository } = lastListing.result.value;
  const restorable = snapshots.filter(isRestorable);
  const hasOwnBackup = restorable.some((snapshot) => snapshot.service === service.name);
  const backupNames = hasOwnBackup ? [service.name] : formerNamesOf(service, restorable, situation);
  if (backupNames.length > 1) return { kind: 'ambiguous', formerNames: backupNames };
  const all = snapshots.filter((snapshot) => snapshot.service === backupNames[0]);
  const snapshot = defaultSnapshot(all);
  return snapshot ? { kind: 'backup', snapshot, all } : { kind: 'none', hasRepository };
}

/**
 * Returns the service's backup record, updated for data that the service lacks. While it awaits a restore, `awaits`
 * remembers whether a listing has shown a backup, for `isListingDoubtful`. If it has left its disk or volume without a
 * restore, its last good backup becomes `notRestored` and so stays the default for a restore, unless the spec sets
 * `restoreBeforeStart: false`.
 */
export function withAwaitedData(
  service: ServiceView,
  { awaits, ...recorded }: ServiceBackupRecord,
  situation: LiveSituation,
): ServiceBackupRecord {
  // The data of an anonymous volume does not follow when a named volume takes its place.
  const { volatileDirectory, ...withoutVolatileDirectory } = recorded;
  const hasNewVolume = mountsDirectory(service, volatileDirectory);
  const entry: ServiceBackupRecord = hasNewVolume ? withoutVolatileDirectory : recorded;
  const lastGood = lastGoodOf(entry);
  const isDisposable = situation.desired.spec.spec.backups?.restoreBeforeStart === false;
  const hasLeftItsData = hasNewVolume || hasLeftItsDisk(service, situation) || hasLeftItsVolume(service, situation);
  const backupOfLostData = !isDisposable && lastGood?.bytes && hasLeftItsData ? lastGood : undefined;
  if (!isAwaitingRestore(service)) return { ...(backupOfLostData && { notRestored: backupOfLostData }), ...entry };
  const { kind } = backupAvailabilityOf(service, situation);
  const hadBackup = awaits?.hadBackup === true || kind === 'backup' || kind === 'ambiguous';
  return { ...entry, awaits: { repository: awaits?.repository ?? entry.repository ?? '', hadBackup } };
}

/**
 * Whether a listing without a backup may come from a mistyped address: an earlier listing had one, or the address has
 * changed during the wait and has no repository. If so, the service keeps waiting instead of starting empty.
 */
export function isListingDoubtful(availability: BackupAvailability, entry: ServiceBackupRecord | undefined): boolean {
  if (availability.kind !== 'none' || !entry?.awaits) return false;
  return entry.awaits.hadBackup || (!availability.hasRepository && entry.awaits.repository !== entry.repository);
}

/**
 * The services of a stack that must be deployed pinned to no node: those that already wait, new ones whose data may be
 * in the repository, and new ones that share a volume with either. Null if the repository must be listed first.
 */
export function servicesToHoldBack(
  stackName: string,
  stack: DeclaredStack,
  situation: LiveSituation,
): readonly string[] | null {
  const availabilities = servicesMissingData(stack, situation).map((service) => ({
    service,
    ...findBackup({ name: service.name, stack: stackName, sources: service.data?.sources ?? [] }, situation, FRESH_MS),
  }));
  const mayRetry =
    (situation.data?.listing?.failures ?? LISTING_ATTEMPTS) < Math.min(LISTING_ATTEMPTS, situation.nodes.length);
  if (availabilities.some(({ kind }) => kind === 'unknown' || (kind === 'error' && mayRetry))) return null;
  const newlyHeld = availabilities
    .filter(({ kind }) => kind !== 'none')
    .filter((one) => one.kind !== 'backup' || !hasVolumesOf(one.snapshot, one.service, situation))
    .map(({ service }) => service);
  const waiting = situation.swarm.services.filter(isAwaitingRestore);
  const awaitedSources = [
    ...newlyHeld.flatMap(({ data }) => data?.sources ?? []),
    ...waiting.flatMap((service) => service.localData),
  ];
  return stack.services
    .filter((service) =>
      serviceNamed(service.name, situation.swarm)
        ? keepsWaiting(service, situation)
        : service.data?.sources.some((source) => awaitedSources.includes(source)),
    )
    .map(({ name }) => name);
}

/**
 * Whether every volume in `snapshot` is still declared by the service and exists on a node, and the record shows that
 * one of them is backed up. If so, any volume that the service lacks was added after the backup, so the service need
 * not wait for a restore.
 */
function hasVolumesOf(snapshot: Snapshot, { data }: DesiredService, situation: LiveSituation): boolean {
  const volumes = volumesOf(snapshot);
  return (
    volumes.every((volume) => data?.sources.includes(volume) && isOnSomeNode(volume, situation)) &&
    copiesOfSources(situation.copies, volumes).some((copy) => isCurrent(copy) && copy.backup)
  );
}

/**
 * Whether a service that awaits a restore still does so after its deployment. False if it is not waiting now, or if its
 * files replace all its volumes with others that exist. Even then it keeps waiting if its disk is missing or a restore
 * was interrupted during its swap.
 */
export function keepsWaiting({ name, data }: DesiredService, situation: LiveSituation): boolean {
  const live = serviceNamed(name, situation.swarm);
  if (!live || !isAwaitingRestore(live)) return false;
  const isHalfSwapped = situation.record.backups?.services[name]?.halfSwappedOn !== undefined;
  if (isHalfSwapped || isDiskMissing(live, situation.copies)) return true;
  const volumes = (data?.sources ?? []).filter((source) => !source.startsWith('/'));
  // A volume that the service has now may be an empty one, which a job has created meanwhile.
  const isReplaced = volumes.length > 0 && volumes.every((volume) => !live.localData.includes(volume));
  return !isReplaced || !volumes.every((volume) => isOnSomeNode(volume, situation));
}

/**
 * The backed-up services that a deployment would create without their data, and whose backups must therefore be looked
 * up first. Empty unless `spec.backups.restoreBeforeStart` is on.
 */
function servicesMissingData({ services }: DeclaredStack, situation: LiveSituation): readonly DesiredService[] {
  if (situation.data === undefined || !situation.desired.spec.spec.backups?.restoreBeforeStart) return [];
  return services.filter(({ name, data, storage }) => {
    if (!data?.isBackedUp || serviceNamed(name, situation.swarm)) return false;
    // A new name for a recorded directory is not missing.
    const isRecorded = (source: string): boolean =>
      situation.copies.some(
        (copy) =>
          isCurrent(copy) &&
          copy.source !== source &&
          isSamePlace(copy, { source, device: storage?.devices?.[source] }),
      );
    if (data.sources.every(isRecorded)) return false;
    const volumes = data.sources.filter((source) => !source.startsWith('/'));
    // Engines do not report what an unused host directory contains.
    if (volumes.length === 0) return !copiesOfSources(situation.copies, data.sources).some(isCurrent);
    // The service of a renamed stack may get a further volume in the same commit. No backup has that one.
    const copies = copiesOfSources(situation.copies, volumes);
    const isRenamed = copies.some(
      ({ backup, users }) => backup && users.every((user) => user !== name && !serviceNamed(user, situation.swarm)),
    );
    const expected = isRenamed ? copies.map(({ source }) => source) : volumes;
    return !expected.every((volume) => isOnSomeNode(volume, situation));
  });
}

/** Whether any node lists the volume, apart from those without data that a move has left on either of its nodes. */
const isOnSomeNode = (volume: string, { nodes, copies, record }: LiveSituation): boolean =>
  nodes.some((node) => {
    const { machine, member } = node;
    const item = machine.localData?.find(({ kind, name }) => kind !== 'container' && matchesMountName(name, volume));
    const copy = copiesOfSources(copies, [volume]).find(({ disk }) => disk?.node === member?.hostname);
    if (!item || copy?.mark === 'emptied') return false;
    if (!item.isReceived || copy) return true;
    // The record has a copy for each volume that an earlier move has filled, unless its node discards its data.
    const { to, isWhole = false, why, sources = [] } = record.backups?.move ?? {};
    return to === member?.hostname && sources.includes(volume) ? isWhole && why === undefined : discardsData(node);
  });

/**
 * The step that lists the repository, if a deployment or a service that awaits a restore needs a newer listing. Empty
 * if none does, the spec declares no backups, a listing is running, or no node is reachable.
 *
 * For waiting services, a listing lasts `REFRESH_MS` if it has a backup to offer each of them, and otherwise only
 * `FRESH_MS`. A backup under a former name counts only if that name's last good backup is listed too, because the old
 * service of a renamed stack is backed up until it is removed.
 * @param isDeploymentWaiting a stack waits for the result
 */
export function listingSteps(isDeploymentWaiting: boolean, situation: LiveSituation): readonly Step[] {
  const { data, swarm, nodes, desired, record } = situation;
  if (!data || data.listing?.isRunning || !desired.spec.spec.backups) return [];
  const waiting = swarm.services.filter((service) => isAwaitingRestore(service) && backupMethodOf(service) !== null);
  const isLastBackupListed = (service: ServiceView): boolean => {
    const availability = backupAvailabilityOf(service, situation);
    if (availability.kind !== 'backup') return false;
    // The service of a renamed stack is backed up until it is removed.
    const backedUpName = availability.snapshot.service;
    const good = backedUpName === service.name ? undefined : record.backups?.services[backedUpName]?.good;
    return !good || availability.all.some(({ id }) => id === good.id);
  };
  const maxAgeMs = waiting.every(isLastBackupListed) ? REFRESH_MS : FRESH_MS;
  const lastListing = data.listing?.last;
  const isStale = waiting.some((service) => backupAvailabilityOf(service, situation, maxAgeMs).kind === 'unknown');
  if (!isDeploymentWaiting && !isStale) return [];
  const reachable = nodes.flatMap(({ member }) => (member && reachableNode(member.hostname, situation)) ?? []);
  // One node may be unable to reach the repository, so a failed listing is repeated on the next one.
  const failedIndex =
    lastListing?.result.ok === false ? reachable.findIndex(({ machine }) => machine === lastListing.machine) : -1;
  const target = reachable[(failedIndex + 1) % reachable.length];
  const why = 'a service without its volume starts only if the repository has no backup of it';
  return target ? [{ kind: 'list-backups', machine: target.machine, why }] : [];
}

/**
 * The steps that start the services which no longer need to await a restore, for example because a fresh listing has no
 * backup of them. Services that share a volume wait until none of them has to.
 */
export function releaseSteps(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): readonly Step[] {
  const mustWait = (service: ServiceView): boolean => {
    if (!isAwaitingRestore(service)) return false;
    // `planMissingData` releases such a service.
    if (isDiskMissing(service, situation.copies) || lacksMovedData(service, situation)) return true;
    if (interruptedRestoreOf(service, entries, situation.swarm)) return true;
    if (backupMethodOf(service) === null) return mayBeHalfReturned(service, situation);
    const entry = entries[service.name];
    if (situation.desired.spec.spec.backups?.restoreBeforeStart === false) return false;
    const availability = backupAvailabilityOf(service, situation, FRESH_MS);
    return availability.kind !== 'none' || isListingDoubtful(availability, entry);
  };
  return situation.swarm.services
    .filter(
      (service) => isAwaitingRestore(service) && ![service, ...sharersOf(service, situation.swarm)].some(mustWait),
    )
    .map((service) => releaseStep(service, situation));
}

/**
 * The restore that may have left mixed data in the service's volumes: its own, else that of a waiting service that shares
 * them. A return also swaps the volumes of indirect sharers.
 */
export function interruptedRestoreOf(
  service: ServiceView,
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  swarm: SwarmView,
): { readonly service: string; readonly node: string } | null {
  for (const { name } of servicesSharingVolumes(service, swarm).filter(isAwaitingRestore)) {
    const node = entries[name]?.halfSwappedOn;
    if (node !== undefined) return { service: name, node };
  }
  return null;
}

/**
 * Whether a failed return may have left mixed data on the node where the service would start. A volume without backups has no
 * entry for `halfSwappedOn`.
 */
function mayBeHalfReturned(service: ServiceView, { swarm, copies }: LiveSituation): boolean {
  const nodes = sharersOf(service, swarm).flatMap((sharer) => (isAwaitingRestore(sharer) ? [] : (pinOf(sharer) ?? [])));
  return copiesOfSources(copies, service.localData).some(
    ({ source, disk, mark, unverified }) =>
      mark === undefined &&
      unverified !== undefined &&
      nodes.every((node) => node === disk?.node) &&
      !isBackedUpByAny(swarm.services, source),
  );
}

/** Whether the service would join its sharers on a volume that a move has emptied, and that a restore can fill. */
function lacksMovedData(service: ServiceView, { swarm, copies }: LiveSituation): boolean {
  const nodes = sharersOf(service, swarm).flatMap((sharer) => pinOf(sharer) ?? []);
  return copiesOfSources(copies, service.localData).some(
    ({ source, disk, mark }) =>
      mark === 'emptied' && nodes.includes(disk?.node ?? '') && isBackedUpByAny(swarm.services, source),
  );
}

/**
 * The step that lets a service start after it has awaited a restore. A service whose shared volume has been restored
 * starts on that node. Services that start on an empty one get a common node.
 */
export function releaseStep(service: ServiceView, situation: LiveSituation): Step {
  const sharers = sharersOf(service, situation.swarm);
  const restoredOn = sharers.flatMap((sharer) => (isAwaitingRestore(sharer) ? [] : (pinOf(sharer) ?? [])));
  const volumes = localSourcesOf(service).filter((source) => !isBind(source) && !isTemplate(source));
  const needsCommonNode =
    (service.replicas ?? 1) < 2 &&
    sharers.some((sharer) => sharer.mode !== 'global' && sharer.localData.some((source) => volumes.includes(source)));
  const node = restoredOn[0] ?? (needsCommonNode ? restoreTarget(service, null, situation) : null);
  const pinnedNode = pinOf(service) === null && service.mode !== 'global' ? node : null;
  return placeStep(service, { home: pinnedNode }, 'it no longer waits for a restore');
}
