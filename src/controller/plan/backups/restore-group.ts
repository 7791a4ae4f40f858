import { fail, ok, type Result } from '../../../base/result.ts';
import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { userOf } from '../../../model/data/data-users.ts';
import type { StoppedService } from '../../../model/data/operation.ts';
import {
  filledSourcesOf,
  mountsInside,
  ownSourcesOf,
  remoteSourcesOf,
  sourcesOf,
  without,
} from '../../../model/data/sources.ts';
import { isCurrent } from '../../../model/data/volumes.ts';
import {
  AWAITING_RESTORE,
  isAwaitingRestore,
  pinnedNodeFromConstraints,
  withPinnedNode,
} from '../../../model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, isJob } from '../drains/placement.ts';
import { servicesSharingVolumes } from '../moves/may-move.ts';
import type { LiveSituation } from '../situation.ts';
import { lastDataNodeOf, pinOf, reachableNode, runningOn } from './data-nodes.ts';
import { backupMethodOf } from './method.ts';

/**
 * The services that must stop while a restore or upgrade replaces data of `service` on the node `target`: the service
 * itself, and the others that use that data. Each entry has the replica count to return to, the current pinned node
 * (`home`) and the pinned node afterwards (`next`). Fails with a message if one of them cannot run on `target` or would
 * leave other data behind, or if `service` has a separate volume for each task.
 * @param replaced the volumes and host directories whose contents are replaced
 * @param isReturn all of them get their data from the files of a move, and not only those that a backup of `service` has
 */
export function servicesToStop(
  service: ServiceView,
  replaced: readonly string[],
  target: string,
  situation: LiveSituation,
  isReturn = false,
): Result<Readonly<Record<string, StoppedService>>, string> {
  const { swarm, record } = situation;
  const member = swarm.members.find(({ hostname, state }) => hostname === target && state !== 'down');
  if (!member) return fail(`${target} is down, so it cannot run ${service.name}`);
  if (!acceptsTasks(member))
    return fail(
      `${target} is not accepting tasks, so it cannot run ${service.name}. If you have drained or paused it, run ${REMEDIATION_COMMANDS.activate(record.cluster, target)}`,
    );
  if (replaced.some((source) => source.includes('{{')))
    return fail(`${service.name} has a separate volume for each task, which skep cannot restore`);
  const others = isReturn
    ? situation.copies.filter(({ source, disk }) => disk?.node === target && !replaced.includes(source))
    : [];
  const isRepeated = !isReturn && isOnlyInterrupted(service, target, situation);
  const filledSources = isReturn ? replaced : filledSourcesOf(service, swarm.services);
  const remoteSources = remoteSourcesOf(service, replaced);
  const affectedNodes = [target, ...locationsOf(service, swarm)];
  const stopped: Record<string, StoppedService> = {};
  for (const candidate of [service, ...swarm.services.filter(({ id }) => id !== service.id)]) {
    const isRestoredService = candidate === service;
    const locations = locationsOf(candidate, swarm);
    const isAwaiting = isAwaitingRestore(candidate);
    // Any update makes Docker run a job again. The swap itself waits while a container uses the data.
    if (!isAwaiting && isJob(candidate)) continue;
    const replicas = candidate.mode === 'replicated' ? candidate.replicas : null;
    // A volume of the same name on another node has other data. A restore may have separated the services of a move.
    const isElsewhere =
      !isReturn && locations.length > 0 && !locations.some((hostname) => affectedNodes.includes(hostname));
    const isSharer = (isAwaiting || !isElsewhere) && sourcesOf(candidate).some((source) => replaced.includes(source));
    if (!isRestoredService && !isSharer) {
      const usesRemote = [...(candidate.pluginData ?? []), ...(candidate.networkData ?? [])].some((name) =>
        remoteSources.includes(name),
      );
      const usesPart = locations.includes(target) && mountsInside(candidate, replaced);
      // The restore pins the service, and the users of a pinned service's directory in its stack share its node.
      const readsHere =
        usesPart &&
        candidate.labels[STACK_LABEL] === service.labels[STACK_LABEL] &&
        replaced.some((source) => candidate.readOnlyData?.includes(source));
      if (!isAwaiting && (usesRemote || usesPart))
        stopped[candidate.name] = stoppedInPlace(candidate, swarm, readsHere);
      continue;
    }
    if (candidate.mode === 'global') {
      stopped[candidate.name] = {
        replicas,
        home: isAwaiting ? AWAITING_RESTORE : pinOf(candidate),
        next: pinOf(candidate),
      };
      continue;
    }
    // A reader with one task on each node reads whatever its node has, and a pin would leave it one task.
    const { isOnePerNode, writes } = userOf(candidate);
    if (!isRestoredService && !isAwaiting && isOnePerNode && writes.length === 0 && (replicas ?? 0) > 1) {
      stopped[candidate.name] = { replicas, home: pinOf(candidate), next: pinOf(candidate) };
      continue;
    }
    if (!meetsConstraints(withPinnedNode(candidate, target).constraints, member))
      return fail(`${target} does not meet the placement constraints of ${candidate.name}`);
    const [location = null] = locations;
    // Only a service with backups of its own can wait for a source that this restore leaves as it is.
    const providedSources = isRestoredService || backupMethodOf(candidate) === null ? replaced : filledSources;
    // An interrupted restore has left its sharers waiting, although their other volumes are intact. The copies alone do not
    // prove that: a restore also records the volumes that its service mounts, and that it leaves empty.
    const entry = record.backups?.services[candidate.name];
    const present =
      isRepeated && (!entry || lastDataNodeOf(entry) === target)
        ? situation.copies.filter(({ disk, mark }) => disk?.node === target && mark === undefined)
        : others.filter(isCurrent);
    const availableSources = [
      ...providedSources,
      ...present.map(({ source }) => source),
      ...(isAwaiting && !isReturn ? sourcesFilledOn(target, situation) : []),
    ];
    const otherSources = without(ownSourcesOf(candidate), availableSources);
    const leavesData = otherSources.length > 0 && location !== null && !locations.includes(target);
    if (leavesData && !isAwaiting && reachableNode(location, situation)) {
      const left = otherSources.join(', ');
      const advice = isReturn
        ? `To return, first deploy ${candidate.name} without ${left}. A move back can end the option to return`
        : `Restore on ${location}, or first run ${SKEP.move(record.cluster, candidate.name, target)}`;
      return fail(
        `${candidate.name} ${isRestoredService ? '' : `shares a volume with ${service.name}, and `}would leave ${left} behind on ${location}. ${advice}`,
      );
    }
    // A release can join the volumes of two moves, and a return has the files of only one.
    // A service that gets its own files back does not wait for a volume that it only reads: only a restore would end that wait.
    const hasOwnFiles = isReturn && writes.some((source) => replaced.includes(source));
    const hasMovedAway = others.some(
      ({ source }) => otherSources.includes(source) && (!hasOwnFiles || writes.includes(source)),
    );
    // Otherwise the restored service starts. Two services that read each other's volumes would both keep waiting.
    // So does one that gets its own files from a return, because a restore would replace those with older ones.
    const isFilled =
      isRestoredService ||
      (isReturn && filledSourcesOf(candidate, swarm.services).some((source) => replaced.includes(source)));
    const lacksData = hasMovedAway || (!isFilled && otherSources.length > 0 && (isAwaiting || leavesData));
    // Without a pin, a service with one replica could restart on a node that does not have its data.
    const pinnedNode = pinnedNodeFromConstraints(candidate) ?? (new Set(locations).size === 1 ? location : null);
    stopped[candidate.name] = { replicas, home: pinnedNode, next: lacksData ? AWAITING_RESTORE : target };
  }
  return ok(stopped);
}

/** The sources that have their data on the node, because a service whose backups cover them already runs there. */
const sourcesFilledOn = (node: string, { record, swarm }: LiveSituation): readonly string[] =>
  swarm.services.flatMap((service) => {
    const entry = record.backups?.services[service.name];
    const hasData = entry && !entry.notRestored && lastDataNodeOf(entry) === node;
    return hasData && pinnedNodeFromConstraints(service) === node ? filledSourcesOf(service, swarm.services) : [];
  });

/** Whether a restore of the service was interrupted on this node, and none of another service that shares volumes with it. */
const isOnlyInterrupted = (service: ServiceView, node: string, { record, swarm }: LiveSituation): boolean =>
  servicesSharingVolumes(service, swarm).every(
    ({ name }) => record.backups?.services[name]?.halfSwappedOn === (name === service.name ? node : undefined),
  );

/**
 * The additional services to stop before a restore swaps its data in. Jobs are not stopped, because any update makes
 * Docker run a job again: the swap waits for them instead.
 * @param names the services that the last swap attempt found using the restored data through shared storage
 * @param stopped the services that the restore has already stopped
 */
export function sharersToStop(
  names: readonly string[],
  stopped: Readonly<Record<string, StoppedService>>,
  swarm: SwarmView,
): Readonly<Record<string, StoppedService>> {
  const sharers = swarm.services.filter(
    (service) =>
      names.includes(service.name) && !(service.name in stopped) && !isJob(service) && !isAwaitingRestore(service),
  );
  return Object.fromEntries(sharers.map((service) => [service.name, stoppedInPlace(service, swarm)]));
}

/** The host names of the node that the service is pinned to and of those on which it runs. May contain duplicates. */
const locationsOf = (service: ServiceView, swarm: SwarmView): readonly string[] =>
  [pinOf(service) ?? [], runningOn(service, swarm)].flat();

/**
 * The entry in `stopped` for a service that must stop during a restore, but does not follow the restored data. It
 * retains its pin. Without one, it is pinned to the only node that runs it if it has local data, so that it does not
 * restart on an empty volume.
 * @param readsHere it reads the restored directory on the target node, so it needs a pin even without data of its own
 */
function stoppedInPlace(service: ServiceView, swarm: SwarmView, readsHere = false): StoppedService {
  const [location = null, ...others] = new Set(locationsOf(service, swarm));
  const needsPin = service.mode !== 'global' && others.length === 0 && (readsHere || sourcesOf(service).length > 0);
  const pin = pinOf(service) ?? (needsPin ? location : null);
  return { replicas: service.mode === 'replicated' ? service.replicas : null, home: pin, next: pin };
}
