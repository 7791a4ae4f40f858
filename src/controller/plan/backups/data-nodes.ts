import { lastGoodOf, type RecordedSnapshot, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { localSourcesOf, sourcesOf } from '../../../model/data/sources.ts';
import type { MachineId } from '../../../model/ids.ts';
import { withoutPin } from '../../../model/policy/pin.ts';
import {
  isAwaitingRestore,
  NOWHERE,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
  withoutPinnedNode,
} from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';

/** Locates the node that holds a service's data, and the target node of a restore. */

/** A node whose engine responds. */
export interface DataNode {
  readonly machine: MachineId;
  /** Its host name. */
  readonly node: string;
}

/** The other services that use one of this service's volumes or bind mounts. */
export function sharersOf(service: ServiceView, { services }: SwarmView): readonly ServiceView[] {
  const sources = sourcesOf(service);
  return services.filter(
    (other) => other.id !== service.id && sourcesOf(other).some((source) => sources.includes(source)),
  );
}

/**
 * The node with this host name, as a place to run data work. Null if it is not in the swarm or is down, or its engine
 * does not respond.
 */
export function reachableNode(hostname: string, { nodes }: LiveSituation): DataNode | null {
  const match = nodes.find(
    ({ machine, member }) => machine.engine !== null && member?.hostname === hostname && member.state !== 'down',
  );
  return match ? { machine: match.machine.id, node: hostname } : null;
}

/** The host names of the nodes on which the service has a running task. */
export const runningOn = ({ id }: ServiceView, { tasks, members }: SwarmView): readonly string[] =>
  members
    .filter((member) =>
      tasks.some((task) => task.serviceId === id && task.nodeId === member.id && task.state === 'running'),
    )
    .map(({ hostname }) => hostname);

/** A reachable node on which the service runs, preferably that of its last backup. Null if there is none. */
export function runningNode(
  service: ServiceView,
  entry: ServiceBackupRecord,
  situation: LiveSituation,
): DataNode | null {
  const nodes = runningOn(service, situation.swarm).flatMap((hostname) => reachableNode(hostname, situation) ?? []);
  return nodes.find(({ node }) => node === entry.good?.node) ?? nodes[0] ?? null;
}

/**
 * Detects that Docker has restarted a service away from its data, and returns the last good backup of that data. That
 * is the case if the node of that backup is unreachable while the service runs on `node`. Null otherwise, if a move,
 * restore or pin has put it there deliberately, or if it has no local data. Also null unless it has exactly one
 * replica, because several tasks each have their own data.
 */
export function backupLeftBehind(
  service: ServiceView,
  { good, swappedAt, movedTo }: ServiceBackupRecord,
  { node }: DataNode,
  situation: LiveSituation,
): RecordedSnapshot | null {
  // A move has taken the data to another node, so the node of the backup no longer has it either.
  if (good && movedTo !== undefined && movedTo !== node && swappedAt === undefined && service.replicas === 1)
    return good;
  if (good?.node === undefined || reachableNode(good.node, situation) !== null) return null;
  const isDeliberate = swappedAt !== undefined || movedTo === node || pinnedNodeFromLabels(service.labels) === node;
  return isDeliberate || service.replicas !== 1 || localSourcesOf(service).length === 0 ? null : good;
}

/**
 * The host name of the only node that the service may run on, ignoring the pin that makes it await a restore. Null if
 * it is not pinned.
 */
export const pinOf = (service: ServiceView): string | null =>
  pinnedNodeFromConstraints(isAwaitingRestore(service) ? withoutPinnedNode(service) : service) ??
  pinnedNodeFromLabels(service.labels);

/**
 * The host name of the node that holds the service's data: that of an interrupted restore, else its pinned node, else
 * where it runs, else that of its last backup. Null if none is known. If the node of the last backup is unreachable,
 * where the service runs is ignored, because Docker may have restarted it on an empty volume.
 */
export function dataNodeOf(service: ServiceView, entry: ServiceBackupRecord, situation: LiveSituation): string | null {
  const backupNode = (entry.notRestored ?? lastGoodOf(entry))?.node;
  const isBackupNodeUnreachable = backupNode !== undefined && reachableNode(backupNode, situation) === null;
  const running = isBackupNodeUnreachable ? null : runningNode(service, entry, situation)?.node;
  return entry.halfSwappedOn ?? pinnedDataNodeOf(service, situation) ?? running ?? backupNode ?? null;
}

/** The node on which the service last had its data, according to its backups. One that awaits a restore has no pin to tell. */
export const lastDataNodeOf = ({ swappedIn, movedTo, good }: Partial<ServiceBackupRecord> = {}): string | undefined =>
  swappedIn?.node ?? movedTo ?? good?.node;

/** As `pinOf`. A service that follows a move is pinned to no node during the downtime, while its data is on the source. */
function pinnedDataNodeOf(service: ServiceView, { record }: LiveSituation): string | null {
  const pin = pinOf(service);
  return pin === NOWHERE ? record.backups?.move?.from || null : pin;
}

/**
 * The default target of a restore: the node of the service or of one that shares its volumes, else the node of the backup, else
 * the eligible node with the most free disk space. Null if no node can run all of these services.
 */
export function restoreTarget(
  service: ServiceView,
  backedUpOn: string | null,
  situation: LiveSituation,
): string | null {
  const { swarm, nodes } = situation;
  const group = [service, ...sharersOf(service, swarm)];
  const currentNodes = group.flatMap((candidate) => [pinOf(candidate) ?? [], runningOn(candidate, swarm)].flat());
  const reachable = currentNodes.find((hostname) => reachableNode(hostname, situation) !== null);
  if (reachable !== undefined) return reachable;
  // The restore replaces the pin of a deployment, and a constraint on the host name of a lost node. A job follows the data
  // with its next deployment.
  const constraints = group.flatMap((candidate) =>
    withoutPin(candidate).constraints.filter((text) => pinnedNodeFromConstraints({ constraints: [text] }) === null),
  );
  const eligible = nodes
    .flatMap(({ machine, member }) =>
      machine.engine !== null && member && acceptsTasks(member) && meetsConstraints(constraints, member)
        ? [{ hostname: member.hostname, free: machine.disk?.free ?? 0, isManager: member.manager !== null }]
        : [],
    )
    .sort((a, b) => b.free - a.free || Number(a.isManager) - Number(b.isManager));
  return (eligible.find(({ hostname }) => hostname === backedUpOn) ?? eligible[0])?.hostname ?? null;
}
