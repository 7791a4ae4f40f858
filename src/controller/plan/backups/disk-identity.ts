import { type DataDisk, dataDiskOf } from '../../../model/data/data-disks.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import type { Disk } from '../../../model/data/volumes.ts';
import { tasksOfService } from '../../../model/swarm/service-tasks.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Recognizes the disk that has a service's data. A host name is not enough, because a reinstalled server keeps its
 * name, so the record also has the swarm node ID and the Docker engine ID. See `DataDisk`.
 */

/** The node's host name. A machine that has not joined the swarm yet has no member, and will join under its ID. */
export const hostnameOf = ({ member, machine }: Node): string => member?.hostname ?? machine.id;

/** The node that runs the service. Null if the service does not run on exactly one node whose engine responds. */
export function nodeRunning(service: ServiceView, { swarm, nodes }: LiveSituation): Node | null {
  if (nodesRunning(service, swarm).length !== 1) return null;
  const { nodeId } =
    tasksOfService(service.id, swarm).find(({ desired, state }) => desired === 'running' && state === 'running') ?? {};
  return (
    nodes.find(({ machine, member }) => machine.engine !== null && member !== null && member.id === nodeId) ?? null
  );
}

/** The identity of the disk that a node has now: its host name, and its node ID and engine ID if they are known. */
export const diskOf = (node: Node): Disk => ({
  node: hostnameOf(node),
  ...(node.member && { nodeId: node.member.id }),
  ...(node.machine.engine?.id !== undefined && { engine: node.machine.engine.id }),
});

/**
 * Whether the node still has the recorded disk. Null if that is unknown, because its engine has not responded or listed
 * its volumes. The same host name and swarm node ID prove it. After a rejoin, the engine ID must not differ and the
 * volumes must exist, because servers that were cloned from one image share an engine ID.
 */
export function hasDisk(node: Node, disk: Omit<DataDisk, 'missing'>): boolean | null {
  const { engine, localData } = node.machine;
  if (hostnameOf(node) !== disk.node) return false;
  if (engine === null) return null;
  if (engine.nodeId === disk.nodeId) return true;
  if (hasOtherEngine(node, disk) || disk.hasSameEngine) return false;
  if (localData === null) return null;
  // Older agents list no volumes, and a very long list ends in a placeholder such as "(3 more)".
  const isListComplete = localData !== undefined && !localData.some(({ name }) => name.startsWith('('));
  return !isListComplete || disk.volumes.every((volume) => localData.some(({ name }) => name === volume));
}

/** Whether the node's engine ID differs from the one recorded for the disk. False if either is unknown. */
export const hasOtherEngine = ({ machine: { engine } }: Node, disk: Disk): boolean =>
  engine?.id !== undefined && disk.engine !== undefined && engine.id !== disk.engine;

/** Whether the disk's server has left the swarm or is down, and presents a new SSH host key, as after a reinstallation. */
export const seemsReinstalled = (node: Node, disk: DataDisk): boolean =>
  hostnameOf(node) === disk.node &&
  node.machine.silence?.kind === 'host-key-changed' &&
  (node.member?.state ?? 'down') === 'down';

/**
 * Whether the service has been separated from the disk with its data. Either an operator has accepted a start without
 * the data, or Docker has started the service on a server with the same host name but another disk.
 */
export function hasLeftItsDisk(service: ServiceView, situation: LiveSituation): boolean {
  const disk = dataDiskOf(service, situation.copies);
  const hasKnownDisk = disk !== undefined;
  if (!hasKnownDisk || disk.missing?.isAccepted) return hasKnownDisk;
  const node = nodeRunning(service, situation);
  return node !== null && hostnameOf(node) === disk.node && hasDisk(node, disk) === false;
}

/** Whether a deployment that an operator has confirmed took the service off its volume, or out of its data directory. */
export function hasLeftItsVolume(service: ServiceView, { copies }: LiveSituation): boolean {
  const user = userOf(service);
  return copies.some(({ source, users, isGivenUp, database }) => {
    if (!isGivenUp || users[0] !== service.name) return false;
    const { location } = user.database ?? {};
    const isInDirectory = location?.source === source && (location.path ?? database?.path) === database?.path;
    return !user.sources.includes(source) || (database?.path !== undefined && !isInDirectory);
  });
}
