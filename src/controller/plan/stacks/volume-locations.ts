import { servicesInMove } from '../../../model/data/move.ts';
import { nodesRunning, type VolumeLocations } from '../../../model/data/volume-locations.ts';
import {
  lacksPinConstraint,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
  withoutPinnedNode,
} from '../../../model/policy/pinned-node.ts';
import { excludedNodesOf, withSurge } from '../../../model/policy/surge.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { confirmation } from '../confirmation.ts';
import { hasProtectedData, matchesMountName } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import { isStoppedByMove } from '../moves/move.ts';
import type { Node } from '../nodes.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { isUnderReplicated } from './health.ts';

type Location = VolumeLocations[string];

/**
 * The volume locations of each service, to persist on the record. Docker creates an empty volume wherever a task
 * starts, so the disks alone cannot tell which copy has the data. The entry of a removed service stays while its volume exists.
 */
export function volumeLocations(situation: Situation): VolumeLocations {
  const recorded = situation.record.volumes ?? {};
  if (!isLive(situation)) return recorded;
  const services = new Map(situation.swarm.services.map((service) => [service.name, service]));
  const entries = [...new Set([...Object.keys(recorded), ...services.keys()])].flatMap((name) => {
    const service = services.get(name);
    const location = service
      ? locationOf(service, recorded[name], situation)
      : locationOfRemovedService(recorded[name], situation);
    return location && location.nodes.length > 0 ? [[name, location] as const] : [];
  });
  return Object.fromEntries(entries);
}

/** The operator's confirmation that a displaced service may keep using its current volumes. */
export const acceptanceOf = ({ name, displaced }: ServiceView, situation: Situation): ReturnType<typeof confirmation> =>
  confirmation(situation, `keep ${name} on ${displaced?.to.join(' ')} and leave ${displaced?.from.join(' ')}`);

/**
 * The nodes that have the data of a service:
 * - For new data, or once an operator accepts a displacement, the nodes on which it has settled.
 * - If it has left a node that may have its data, that node stays, and the nodes of its new tasks are not added: their
 *   volumes started empty.
 * - Otherwise, also after a scale-down, the nodes on which it still runs or has settled.
 */
function locationOf(service: ServiceView, previous: Location | undefined, situation: LiveSituation): Location | null {
  const volumes = service.localData.filter((source) => !source.startsWith('/'));
  if (volumes.length === 0 || !hasProtectedData(service) || isJob(service) || isRelocating(service, situation))
    return null;
  const running = nodesRunning(service, situation.swarm);
  const settledNodes = hasSettled(service, situation)
    ? running.filter((node) => protectsVolumes(nodeByHostname(node, situation), volumes))
    : [];
  const isSameData = previous?.volumes.some((volume) => volumes.includes(volume));
  if (!previous || !isSameData || (service.displaced && acceptanceOf(service, situation).isConfirmed))
    return { volumes, nodes: settledNodes };
  const vacatedNodes = vacatedNodesOf(service, previous, volumes, situation);
  const retainedNodes = previous.nodes.filter(
    (node) => running.includes(node) && protectsVolumes(nodeByHostname(node, situation), volumes),
  );
  const isScaledDown =
    retainedNodes.length > 0 && retainedNodes.length === running.length && !isUnderReplicated(service, situation.swarm);
  const nodes =
    vacatedNodes.length === 0 || isScaledDown
      ? [...retainedNodes, ...settledNodes]
      : [...retainedNodes, ...vacatedNodes];
  return { volumes, nodes: [...new Set(nodes)].sort() };
}

/** The recorded nodes that no longer run the service, may have its data, and were not left on purpose. */
function vacatedNodesOf(
  service: ServiceView,
  previous: Location,
  volumes: readonly string[],
  situation: LiveSituation,
): readonly string[] {
  const running = nodesRunning(service, situation.swarm);
  return previous.nodes.filter((hostname) => {
    if (running.includes(hostname)) return false;
    const node = nodeByHostname(hostname, situation);
    // A lost node is worth a report only if it had the only copy.
    const mayHaveData = node ? mayHaveVolumes(node, volumes) : previous.nodes.length === 1;
    return mayHaveData && (running.length === 0 || mayReturnTo(hostname, service, situation));
  });
}

const locationOfRemovedService = (previous: Location | undefined, situation: LiveSituation): Location | undefined =>
  previous && {
    ...previous,
    nodes: previous.nodes.filter((node) => mayHaveVolumes(nodeByHostname(node, situation), previous.volumes)),
  };

/** A task that crashes right after its start moves from node to node, and leaves no data worth remembering. */
function hasSettled({ updating, deployment }: ServiceView, { now }: LiveSituation): boolean {
  const ageMs = now - (deployment?.startedAt ?? 0);
  return !updating && (ageMs < 0 || ageMs >= (deployment?.monitorMs ?? 0));
}

/** A move or a restore gives the service its data on the node that the operator chose. */
function isRelocating({ name }: ServiceView, { record }: LiveSituation): boolean {
  const { move, operation } = record.backups ?? {};
  if (move && isStoppedByMove(move) && servicesInMove(move).includes(name)) return true;
  return (
    operation?.kind === 'restore' &&
    operation.data === 'new' &&
    (operation.service === name || name in operation.stopped)
  );
}

const nodeByHostname = (hostname: string, { nodes }: LiveSituation): Node | undefined =>
  nodes.find(({ member }) => member?.hostname === hostname);

/** False: the data of this node may be discarded, or the volumes are not local to it. */
function protectsVolumes(node: Node | undefined, volumes: readonly string[]): boolean {
  if (!node || isDiscarded(node.member?.labels) || node.pool?.localData === 'Discard') return false;
  const nonLocalVolumes = (node.machine.things ?? []).filter(({ kind }) => kind === 'free');
  return volumes.some((volume) => !nonLocalVolumes.some(({ name }) => matchesMountName(name, volume)));
}

/** True also when the node's engine does not respond. */
function mayHaveVolumes(node: Node | undefined, volumes: readonly string[]): boolean {
  const dataSources = node?.machine.things;
  const isListed =
    !dataSources || dataSources.some(({ name }) => volumes.some((volume) => matchesMountName(name, volume)));
  return protectsVolumes(node, volumes) && isListed;
}

/**
 * False: the service left the node on purpose, because its constraints exclude the node. For a service of a declared
 * stack only its files and skep's own pin count: skep reverts any other constraint.
 */
function mayReturnTo(hostname: string, service: ServiceView, situation: LiveSituation): boolean {
  if (!lacksPinConstraint(service)) return pinnedNodeFromLabels(service.labels) === hostname;
  const declared = situation.stacks
    .flatMap(({ desired }) => (desired?.ok ? desired.value.services : []))
    .find(({ name }) => name === service.name)?.data;
  const withoutSkepConstraints = excludedNodesOf(service.labels).reduce(
    (rest, node) => withSurge(rest, node, false),
    withoutPinnedNode(service),
  );
  const member = nodeByHostname(hostname, situation)?.member;
  const allows = ({ constraints }: { readonly constraints: readonly string[] }): boolean =>
    member
      ? meetsConstraints(constraints, member)
      : (pinnedNodeFromConstraints({ constraints }) ?? hostname) === hostname;
  return allows(declared ?? withoutSkepConstraints);
}
