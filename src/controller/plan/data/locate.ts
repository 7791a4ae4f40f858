import { composeKeyOf } from '../../../model/compose-key.ts';
import { type DataUser, userOf } from '../../../model/data/data-users.ts';
import {
  copiesOfSources,
  isBind,
  isCurrent,
  isTemplate,
  nodesOfCopies,
  type VolumeCopy,
} from '../../../model/data/volumes.ts';
import {
  lacksPinConstraint,
  NOWHERE,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
} from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { occupiesNode, tasksOn } from '../drains/placement.ts';
import { discardsData, isJoining, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { type DataChange, liveServiceOf, nodesWithEmptyCopies } from './change.ts';
import { canShareNode, isPermanentlyPinned } from './groups.ts';
import { isJobLeftBehind } from './jobs-on-data.ts';
import { hasLocally, isRemote, isRetained, itemsOf, liveServicesBySource, nodeNamed } from './users.ts';

/**
 * Finds the nodes that have a service's data, so that a deployment can keep the service there. A source is a volume or
 * host directory. A copy is its record on one disk, and is current if it has the data that its services should get.
 */

/** The nodes that have one source of a service. */
export interface Location {
  readonly source: string;
  /** Host names. Never empty. */
  readonly nodes: readonly string[];
  /** True: tasks of the service use it on all these nodes. Otherwise any of them is acceptable. */
  readonly isUsed: boolean;
}

export type MemberNode = Node & { readonly member: Member };

/**
 * The swarm nodes on which to look for the service's data. Omits joining nodes, and those whose data is declared
 * disposable unless the service has `skep.data: home`.
 */
export const dataNodesFor = ({ hasHome }: DataUser, { nodes }: LiveSituation): readonly MemberNode[] =>
  nodes.filter(
    (node): node is MemberNode => node.member !== null && !isJoining(node.member) && (hasHome || !discardsData(node)),
  );

/** The host name in the service's permanent pin. Null if it has none, or its files remove it. */
export function permanentPinOf(user: DataUser, service: ServiceView | undefined): string | null {
  const hostname = service && isPermanentlyPinned(user, service) ? pinnedNodeFromLabels(service.labels) : null;
  return hostname === NOWHERE ? null : hostname;
}

/**
 * Whether the service's constraints allow the node with this host name. If the node has left the swarm, only a
 * constraint on the host name can tell whether the files still allow it.
 */
export function allows({ constraints }: DataUser, hostname: string, situation: LiveSituation): boolean {
  const member = nodeNamed(hostname, situation)?.member;
  if (member) return meetsConstraints(constraints, member);
  const isExcluded = constraints.some((constraint) => constraint.replaceAll(' ', '') === `node.hostname!=${hostname}`);
  return !isExcluded && (pinnedNodeFromConstraints({ constraints }) ?? hostname) === hostname;
}

/**
 * Finds the nodes that have each local source of the service: where the service runs with it or is pinned, else by the
 * record, else where other services use it, else wherever a node lists it. A source that is remote or exists nowhere
 * has no entry.
 */
export function locate(user: DataUser, change: DataChange): readonly Location[] {
  const { situation } = change;
  const service = liveServiceOf(user, change);
  const isGlobal = user.isGlobal || (service !== undefined && userOf(service).isGlobal);
  if (isGlobal || (service && isJobLeftBehind(service, situation))) return locateByRecord(user, change);
  return user.sources.flatMap((source): readonly Location[] => {
    if (isRemote(source, [user], situation)) return [];
    const copies = copiesOfSources(change.copies, [source]);
    const own = copies.filter((copy) => isCurrent(copy) && copy.users.includes(user.name));
    const recordedNodes = nodesOfCopies(own);
    const byTasks = service && hasOutdatedPin(service, own) ? null : locateByTasks(user, source, recordedNodes, change);
    if (byTasks) return [byTasks];
    const nodes = recordedNodes.length > 0 ? recordedNodes : nodesWithOthersData(user, source, change);
    return nodes.length > 0 ? [{ source, nodes: [...new Set(nodes)], isUsed: false }] : [];
  });
}

/**
 * Whether `docker service rollback` has restored the stopped spec from before a move's switch, which is pinned to a node
 * that the data has left.
 * @param own the service's current copies of one source
 */
function hasOutdatedPin(service: ServiceView, own: readonly VolumeCopy[]): boolean {
  const nodes = nodesOfCopies(own.filter(({ isGivenUp }) => !isGivenUp));
  const pin = lacksPinConstraint(service) ? null : pinnedNodeFromLabels(service.labels);
  const isRolledBack = service.replicas === 0 && service.deployment?.isManualRollback === true;
  return isRolledBack && pin !== null && nodes.length > 0 && !nodes.includes(pin);
}

/**
 * Uses the record alone to locate the sources of a service whose tasks do not show where its data is: a global service,
 * or a job that its data has left.
 */
function locateByRecord(user: DataUser, { situation, future, copies }: DataChange): readonly Location[] {
  // A global service has its own copy wherever it runs, apart from those of the services that stay.
  const retained = situation.swarm.services.flatMap((other) => (isRetained(other, situation) ? other.name : []));
  const isTaken = ({ users }: VolumeCopy) =>
    future.some(({ name }) => name !== user.name && users.includes(name) && !retained.includes(name));
  return (user.isGlobal ? user.writes : user.sources).flatMap((source) => {
    const current = copiesOfSources(copies, [source]).filter(isCurrent);
    const nodes = nodesOfCopies(
      current.filter((copy) => !user.isGlobal || !isTaken(copy) || copy.users.includes(user.name)),
    );
    return nodes.length > 0 ? { source, nodes, isUsed: user.isGlobal } : [];
  });
}

/**
 * Locates a source by where the service runs or is pinned. Null unless the live service mounts the source, and runs or
 * is pinned.
 * @param recorded the nodes of the service's current copies
 */
function locateByTasks(
  user: DataUser,
  source: string,
  recorded: readonly string[],
  change: DataChange,
): Location | null {
  const { situation } = change;
  const service = liveServiceOf(user, change);
  if (!service || !liveServicesBySource(situation).get(source)?.includes(service)) return null;
  const running = nodesUsing(service, source, dataNodesFor(user, situation), situation);
  const pin = permanentPinOf(user, service);
  if (running.length === 0 && pin === null) return null;
  // A replica that is down right now still has its data.
  const downReplicaNodes = running.length > 0 && recorded.length > 1 && !service.displaced ? recorded : [];
  // The label of a pin whose constraint was removed does not show where the service has run since.
  const nodesSinceUnpinned = lacksPinConstraint(service) ? recorded : [];
  const idle = pin === null ? downReplicaNodes : [...nodesSinceUnpinned, pin];
  return { source, nodes: [...new Set([...running, ...idle])], isUsed: running.length > 0 };
}

/**
 * The host names of the nodes that have a source which this service has not used yet: by the record, else by other
 * services' tasks, else by the nodes' listings. Omits the nodes of services that can never share a node with this one,
 * unless this one has written the data there under an earlier stack name.
 */
function nodesWithOthersData(user: DataUser, source: string, change: DataChange): readonly string[] {
  const { situation } = change;
  const service = liveServiceOf(user, change);
  const nodes = dataNodesFor(user, situation);
  const copies = copiesOfSources(change.copies, [source]);
  const services = liveServicesBySource(situation).get(source) ?? [];
  const others = services.filter((other) => other !== service && !userOf(other).isGlobal);
  const isShared = !isBind(source) || user.hasHome || others.every((other) => userOf(other).stack === user.stack);
  const recorded = isShared ? nodesOfCopies(copies.filter(isCurrent)) : [];
  const inUse =
    isBind(source) || isTemplate(source) ? [] : others.flatMap((other) => nodesUsing(other, source, nodes, situation));
  const emptied = nodesWithEmptyCopies(copies);
  const listed = hostnamesOf(nodes.filter((node) => hasLocally(node, source))).filter(
    (node) => !emptied.includes(node),
  );
  const ignoresListings = isBind(source) && !user.hasHome && !service;
  const found = [recorded, inUse, ignoresListings ? [] : listed].find((list) => list.length > 0) ?? [];
  // Services whose constraints exclude each other are meant to have a copy each.
  const separateUsers = change.future.filter(
    (other) => other.name !== user.name && other.sources.includes(source) && !canShareNode([user, other], situation),
  );
  const inherited = service ? [] : nodesOfCopies(copies.filter((copy) => isInherited(copy, user, change)));
  return found.filter(
    (node) => inherited.includes(node) || !separateUsers.some((other) => allows(other, node, situation)),
  );
}

/** Whether the copy is current, and its writer is gone from the files and had this service's name in its compose file. */
function isInherited(copy: VolumeCopy, user: DataUser, { future }: DataChange): boolean {
  const [writer = ''] = copy.users;
  const isSameKey = composeKeyOf(writer, copy.stack) === composeKeyOf(user.name, user.stack);
  return isCurrent(copy) && isSameKey && !future.some(({ name }) => name === writer);
}

const hostnamesOf = (nodes: readonly MemberNode[]): readonly string[] => nodes.map(({ member }) => member.hostname);

/**
 * The host names of those `nodes` on which the service has a task, and so uses the source, unless the node lists it as
 * remote or disposable (`free`). A node need not list it at all: a task may have started after its engine was queried.
 */
function nodesUsing(
  { id }: ServiceView,
  source: string,
  nodes: readonly MemberNode[],
  { swarm }: LiveSituation,
): readonly string[] {
  const isFreeOn = (node: MemberNode): boolean => itemsOf(node, source).some(({ kind }) => kind === 'free');
  const runsOn = ({ member }: MemberNode): boolean =>
    tasksOn(member.id, swarm).some((task) => task.serviceId === id && task.desired === 'running' && occupiesNode(task));
  return hostnamesOf(nodes.filter((node) => !isFreeOn(node) && runsOn(node)));
}
