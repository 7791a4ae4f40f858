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
import { hasProtectedData, matchesMountName } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import { isStoppedByMove } from '../moves/move.ts';
import type { Node } from '../nodes.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { isUnderReplicated } from './health.ts';
import { confirmation } from './verdict.ts';

type Location = VolumeLocations[string];

/**
 * Where the volumes of each service are, as the record should have it. Docker creates an empty volume wherever a task
 * starts, so the disks alone cannot tell which copy has the data. The entry of a removed service stays while its volume exists.
 */
export function volumeLocations(at: Situation): VolumeLocations {
  const known = at.record.volumes ?? {};
  if (!isLive(at)) return known;
  const services = new Map(at.swarm.services.map((service) => [service.name, service]));
  const entries = [...new Set([...Object.keys(known), ...services.keys()])].flatMap((name) => {
    const service = services.get(name);
    const location = service ? locationOf(service, known[name], at) : ofRemovedService(known[name], at);
    return location && location.nodes.length > 0 ? [[name, location] as const] : [];
  });
  return Object.fromEntries(entries);
}

/** The operator's consent that a displaced service continues with the volumes that it uses now. */
export const acceptanceOf = ({ name, displaced }: ServiceView, at: Situation): ReturnType<typeof confirmation> =>
  confirmation(at, `keep ${name} on ${displaced?.to.join(' ')} and leave ${displaced?.from.join(' ')}`);

function locationOf(service: ServiceView, before: Location | undefined, at: LiveSituation): Location | null {
  const volumes = service.localData.filter((source) => !source.startsWith('/'));
  if (volumes.length === 0 || !hasProtectedData(service) || isJob(service) || isRelocating(service, at)) return null;
  const running = nodesRunning(service, at.swarm);
  const using = hasSettled(service, at) ? running.filter((node) => protects(nodeNamed(node, at), volumes)) : [];
  const isSameData = before?.volumes.some((volume) => volumes.includes(volume));
  if (!before || !isSameData || (service.displaced && acceptanceOf(service, at).isGiven))
    return { volumes, nodes: using };
  // A lost node is worth a report only if it had the only copy.
  const left = before.nodes
    .filter((node) => !running.includes(node))
    .filter((node) => (nodeNamed(node, at) ? mayHave(nodeNamed(node, at), volumes) : before.nodes.length === 1))
    .filter((node) => running.length === 0 || mayReturnTo(node, service, at));
  const stayed = before.nodes.filter((node) => running.includes(node) && protects(nodeNamed(node, at), volumes));
  const isScaledDown = stayed.length > 0 && stayed.length === running.length && !isUnderReplicated(service, at.swarm);
  const nodes = left.length === 0 || isScaledDown ? [...stayed, ...using] : [...stayed, ...left];
  return { volumes, nodes: [...new Set(nodes)].sort() };
}

const ofRemovedService = (before: Location | undefined, at: LiveSituation): Location | undefined =>
  before && { ...before, nodes: before.nodes.filter((node) => mayHave(nodeNamed(node, at), before.volumes)) };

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

const nodeNamed = (hostname: string, { nodes }: LiveSituation): Node | undefined =>
  nodes.find(({ member }) => member?.hostname === hostname);

/** False: the data of this node may be discarded, or the volumes are not local to it. */
function protects(node: Node | undefined, volumes: readonly string[]): boolean {
  if (!node || isDiscarded(node.member?.labels) || node.pool?.localData === 'Discard') return false;
  const free = (node.machine.things ?? []).filter(({ kind }) => kind === 'free');
  return volumes.some((volume) => !free.some(({ name }) => matchesMountName(name, volume)));
}

/** True also when the node's engine does not respond. */
function mayHave(node: Node | undefined, volumes: readonly string[]): boolean {
  const things = node?.machine.things;
  const isListed = !things || things.some(({ name }) => volumes.some((volume) => matchesMountName(name, volume)));
  return protects(node, volumes) && isListed;
}

/**
 * False: the service left the node on purpose, because its constraints exclude the node. For a service of a declared
 * stack only its files and skep's own pin count: skep reverts any other constraint.
 */
function mayReturnTo(hostname: string, service: ServiceView, at: LiveSituation): boolean {
  if (!lacksPinConstraint(service)) return pinnedNodeFromLabels(service.labels) === hostname;
  const declared = at.stacks
    .flatMap(({ desired }) => (desired?.ok ? desired.value.services : []))
    .find(({ name }) => name === service.name)?.data;
  const own = excludedNodesOf(service.labels).reduce(
    (rest, node) => withSurge(rest, node, false),
    withoutPinnedNode(service),
  );
  const member = nodeNamed(hostname, at)?.member;
  const allows = ({ constraints }: { readonly constraints: readonly string[] }): boolean =>
    member
      ? meetsConstraints(constraints, member)
      : (pinnedNodeFromConstraints({ constraints }) ?? hostname) === hostname;
  return allows(declared ?? own);
}
