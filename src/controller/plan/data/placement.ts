import { type DataUser, userOf } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, copiesUsedBy, isBind, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import {
  lacksPinConstraint,
  NOWHERE,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
} from '../../../model/policy/pinned-node.ts';
import { isExcludedFrom, surgeOf } from '../../../model/policy/surge.ts';
import type { DesiredService } from '../../../model/stack.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { keepsWaiting } from '../backups/awaiting.ts';
import { isStoppedBySkep } from '../backups/missing-data.ts';
import { acceptsTasks } from '../drains/placement.ts';
import { type DataChange, type DataFinding, isScratch, liveServiceOf } from './change.ts';
import { chooseNode, type DataGroup, groupOf, isPermanentlyPinned } from './groups.ts';
import { apart, displacement, spread, stranded } from './left-data.ts';
import { allows, dataNodesFor, type Location, locate, permanentPinOf } from './locate.ts';
import { stateNodeFor } from './state-node.ts';
import { isRemote } from './users.ts';

/**
 * Keeps each service on the node with its volumes, because a deployment replaces tasks and Docker may schedule the new
 * ones anywhere. A pin is a placement constraint that skep adds: permanently (`home`), or until the deployment is over.
 * A group is the services that share a local volume, and a finding is a reason to hold the deployment.
 */

export interface DataPlacement {
  readonly findings: readonly DataFinding[];
  /** The host names of the nodes that the service is kept on. Empty if it may start anywhere. */
  readonly nodes: readonly string[];
  /** The node to pin it to permanently. */
  readonly home?: string;
  /** The constraints that pin it until the deployment is over. See `model/policy/pin.ts`. */
  readonly pin?: readonly string[];
}

/** Where the data of a service is. */
interface DataNodes {
  readonly group: DataGroup;
  readonly locations: readonly Location[];
  /** The host names of the nodes that have data of any member of the group. */
  readonly groupNodes: readonly string[];
  /** The host names of the nodes to keep the service on. */
  readonly nodes: readonly string[];
}

const ANYWHERE: DataPlacement = { findings: [], nodes: [] };

/**
 * Decides how a deployment keeps one service with its data: with a permanent pin, a temporary one or none. Also returns
 * the findings about data that the service would leave.
 * @param keepsTasks the deployment replaces no task of the service, so it cannot move one away from its data
 */
export function placementOf(
  declared: DesiredService,
  user: DataUser,
  change: DataChange,
  keepsTasks: boolean,
): DataPlacement {
  const service = liveServiceOf(user, change);
  if (service && declared.data && awaitsMove(service, change)) return { ...ANYWHERE, home: NOWHERE };
  if (user.isGlobal && !user.isDiscarded)
    return { ...ANYWHERE, findings: [...stranded(user, locate(user, change), change), ...spread(user, change)] };
  const group = groupOf(user, change);
  if (!declared.data && !hasSharers(group)) return ANYWHERE;
  const data = dataNodesOf(user, group, change);
  // The answer about plain files applies to edits. It neither pins nor holds a service that is deployed as declared.
  const isUnchanged = service?.labels[LABEL.deployed] === declared.hash;
  const hasOnlyCaches = user.sources.every(
    (source) => user.kinds[source] === 'scratch' || (isUnchanged && user.apparentCaches.includes(source)),
  );
  const placement =
    permanentPlacement(user, data, change, hasOnlyCaches) ??
    (keepsTasks ? ANYWHERE : temporaryPlacement(declared, user, data, change));
  if (hasOnlyCaches && user.isHomeImplied && user.apparentCaches.length > 0) return placement;
  const findings = [
    ...displacement(user, change),
    ...stranded(user, data.locations, change),
    ...apart(user, data.locations, group, change),
    ...placement.findings,
  ];
  return { ...placement, findings };
}

/** Whether a move has pinned the service to no node. After that move, the pin is from a rollback, and the record decides. */
const awaitsMove = (service: ServiceView, { situation, copies }: DataChange): boolean =>
  pinnedNodeFromLabels(service.labels) === NOWHERE &&
  (isStoppedBySkep(service, situation) || copiesUsedBy(service, copies).length === 0);

const hasSharers = ({ members }: DataGroup): boolean => members.length > 1;

/**
 * Finds the nodes to keep the service on. A service stays with its own data, else with that of its group. If neither
 * exists, skep may choose a node for it.
 */
function dataNodesOf(user: DataUser, group: DataGroup, change: DataChange): DataNodes {
  const { situation } = change;
  const locations = locate(user, change).filter(({ source }) => !user.isDiscarded || group.shared.includes(source));
  // If the files exclude the data's node for one member, a confirmation gives that copy up for all of them.
  const suitsGroup = (node: string): boolean =>
    group.members.every((member) => member.stack !== user.stack || allows(member, node, situation));
  const groupNodes = [
    ...new Set(group.members.flatMap((member) => nodesOf(member, locate(member, change), change))),
  ].filter(suitsGroup);
  const service = liveServiceOf(user, change);
  const mounted = service ? userOf(service).sources : [];
  const hasOwnData = locations.some(({ source }) => mounted.includes(source) || !group.shared.includes(source));
  const ownNodes = nodesOf(user, locations, change).filter((node) => hasOwnData || suitsGroup(node));
  const keptOn = (nodes: readonly string[]): DataNodes => ({ group, locations, groupNodes, nodes });
  if (ownNodes.length > 0) return keptOn(ownNodes);
  if (groupNodes.length > 0) return keptOn(groupNodes.filter((node) => allows(user, node, situation)));
  const chosen = stateNodeFor(user, change) ?? (hasSharers(group) ? chooseNode(group, change) : undefined);
  return keptOn(chosen ? [chosen.hostname] : []);
}

/**
 * Whether the service stays pinned after the deployment: it has a permanent pin itself, or gets one from a member of
 * its group, or from a removed service whose pinned volume it takes over.
 */
function needsPermanentPin(user: DataUser, { group, groupNodes, nodes }: DataNodes, change: DataChange): boolean {
  const service = liveServiceOf(user, change);
  const isPinnedByGroup =
    groupNodes.length <= 1 &&
    group.members.some((member) => isPermanentlyPinned(member, liveServiceOf(member, change)));
  // A renamed service stays where a move or a restore has pinned its predecessor. During a rollout, so does one that was
  // removed and added again, because the other node of its move would give it an empty volume.
  const isRollingOut = change.situation.record.rollout?.surgeFor !== undefined;
  const inheritsPin =
    !service &&
    nodes.length === 1 &&
    !user.isJob &&
    pinnedNodeFromConstraints(user) === null &&
    copiesOfSources(change.copies, user.writes).some(
      (copy) =>
        isCurrent(copy) &&
        copy.isPinned &&
        (isRollingOut || !change.future.some(({ name }) => copy.users.includes(name))),
    );
  return isPinnedByGroup || inheritsPin || isPermanentlyPinned(user, service);
}

/**
 * Pins the service permanently to the node with its data, or reports why that is impossible. A service that only has
 * caches on several nodes may run anywhere. Null if it needs no permanent pin, or has no node to be pinned to yet.
 */
function permanentPlacement(
  user: DataUser,
  data: DataNodes,
  change: DataChange,
  hasOnlyCaches: boolean,
): DataPlacement | null {
  if (!needsPermanentPin(user, data, change)) return null;
  const { group, locations, groupNodes, nodes } = data;
  // Replicas may each have their own cache, unless the user's own label asks for one node.
  if (user.isHomeImplied && hasOnlyCaches && nodes.length > 1) return ANYWHERE;
  const hasNoData = locations.length === 0 && groupNodes.length === 0;
  const obstacle = homeObstacle(user, nodes, hasNoData, change);
  if (obstacle) return { findings: [obstacle], nodes: [] };
  // Docker chooses the first node, but not the next one after an operator has given the data up.
  const home = nodes[0] ?? (locations.length > 0 ? chooseNode(group, change)?.hostname : undefined);
  return home === undefined ? null : { findings: [], nodes: [home], home };
}

/**
 * Pins the service to the nodes with its data until the deployment is over. There is no pin if the deployment starts no
 * task, the service keeps awaiting a restore, or it has no sharers and at most host directories that no task or record
 * shows in use.
 */
function temporaryPlacement(
  declared: DesiredService,
  user: DataUser,
  data: DataNodes,
  change: DataChange,
): DataPlacement {
  const isAlone = !hasSharers(data.group);
  // A deployment starts no task of a scheduled job, or of a service without replicas.
  const startsNoTask =
    (declared.job !== undefined && isAlone) || (user.replicas === 0 && !declared.isLive && !declared.job);
  if (startsNoTask || keepsWaiting(declared, change.situation)) return ANYWHERE;
  // A path that no task uses may be shared storage.
  const isUncertain = data.locations.every(
    ({ source, isUsed }) => isBind(source) && !isUsed && copiesOfSources(change.copies, [source]).length === 0,
  );
  return isUncertain && isAlone ? ANYWHERE : withTemporaryPin(declared, user, data.nodes, change);
}

/**
 * The host names of the nodes to keep one service on, among those that its files allow. With several replicas and no
 * `skep.data: home`, those are all nodes with any of its data. Otherwise they are the nodes with all of its data, else
 * those where it uses some, else the first that has some. If no allowed node has data, they are the nodes of its
 * recorded copies, else its pinned node, else none.
 */
function nodesOf(user: DataUser, allLocations: readonly Location[], change: DataChange): readonly string[] {
  const service = liveServiceOf(user, change);
  const isAllowed = (node: string): boolean => allows(user, node, change.situation);
  // A cache follows the data that matters.
  const precious = allLocations.filter(({ source }) => !isScratch(source, change));
  const locations = precious.length > 0 ? precious : allLocations;
  const withSomeData = [...new Set(locations.flatMap(({ nodes }) => nodes))].filter(isAllowed);
  const withAllData = withSomeData.filter((node) => locations.every(({ nodes }) => nodes.includes(node)));
  const inUse = withSomeData.filter((node) => locations.some(({ nodes, isUsed }) => isUsed && nodes.includes(node)));
  if (withSomeData.length > 0)
    return user.replicas > 1 && !user.hasHome
      ? withSomeData
      : withAllData.length > 0
        ? withAllData
        : inUse.length > 0
          ? inUse
          : withSomeData.slice(0, 1);
  // A displaced service returns to its earlier copy, and a pinned one gets its new volumes where it is.
  const earlierNodes = service
    ? nodesOfCopies(copiesUsedBy(service, copiesOfSources(change.copies, user.sources)))
    : [];
  const pin = permanentPinOf(user, service);
  const hasLocalData = user.sources.some((source) => !isRemote(source, [user], change.situation));
  return (earlierNodes.length > 0 ? earlierNodes : pin !== null && hasLocalData ? [pin] : []).filter(isAllowed);
}

/**
 * Why the service cannot be pinned permanently, or null: several nodes have its data, a node that may have it has not
 * responded, or the host name is ambiguous. No confirmation overrides these findings.
 */
function homeObstacle(
  user: DataUser,
  nodes: readonly string[],
  hasNoData: boolean,
  change: DataChange,
): DataFinding | null {
  const { name } = user;
  const { situation } = change;
  const finalFinding = (problem: string, advice: string): DataFinding => ({
    subject: `home ${name}`,
    problem,
    advice,
    isFinal: true,
  });
  const service = liveServiceOf(user, change);
  const lostPin = service && lacksPinConstraint(service) ? permanentPinOf(user, service) : null;
  if (nodes.length > 1)
    return finalFinding(
      lostPin !== null && nodes.includes(lostPin)
        ? `${name} has run on ${nodes.filter((node) => node !== lostPin).join(' and ')} since its pin to ${lostPin} was removed, and can be pinned to only one node`
        : `${nodes.join(' and ')} have data for ${name}, which can be pinned to only one node`,
      `choose one, e.g. node.hostname==${nodes[0]} under deploy.placement.constraints in the compose file, and then confirm leaving the other data`,
    );
  const eligible = dataNodesFor(user, situation).filter(({ member }) => meetsConstraints(user.constraints, member));
  const unreported = eligible.flatMap(({ machine, member }) => (machine.localData === null ? member.hostname : []));
  if (hasNoData && eligible.length > 1 && unreported.length > 0)
    return finalFinding(
      `${name} starts only where its data is, and ${unreported.join(', ')} has not reported whether it has the data`,
      'the deployment continues once every node has responded or the compose files specify a node',
    );
  const namesakes = situation.swarm.members.filter(({ hostname, state }) => hostname === nodes[0] && state !== 'down');
  return namesakes.length > 1
    ? finalFinding(
        `${name} is pinned to ${nodes[0]}, but ${namesakes.length} nodes have that hostname`,
        'rename or remove one of them',
      )
    : null;
}

/**
 * The placement that keeps the service on `hostnames` during the deployment, with a constraint for the one node or
 * constraints that exclude every other node. There is no pin if the service's own constraints suffice, or allow none of
 * these nodes. If `pinObstacle` objects, the result has that finding instead.
 */
function withTemporaryPin(
  declared: DesiredService,
  user: DataUser,
  hostnames: readonly string[],
  change: DataChange,
): DataPlacement {
  const eligible = change.situation.swarm.members.filter((member) => meetsConstraints(user.constraints, member));
  const nodes = eligible.filter(({ hostname }) => hostnames.includes(hostname));
  // With exactly one node for each replica, the new replicas start, and no node with data stays unused.
  const spare = eligible.filter((member) => !nodes.includes(member) && acceptsTasks(member));
  const added = user.isOnePerNode ? spare.slice(0, Math.max(0, user.replicas - nodes.length)) : [];
  const toExclude = eligible.filter((member) => !nodes.includes(member) && !added.includes(member));
  const [first, ...more] = nodes.length > 0 ? [...nodes, ...added] : [];
  if (first === undefined) return ANYWHERE;
  if (toExclude.length === 0 && (more.length === 0 || user.replicas > 1)) return { findings: [], nodes: hostnames };
  const obstacle = pinObstacle(declared, user, nodes, change);
  if (obstacle) return { findings: [obstacle], nodes: [] };
  // Moves and restores treat `node.hostname==` as permanent. A scheduled job keeps its pin, also when its node rejoins.
  const singleNodeConstraint = declared.job ? `node.hostname==${first.hostname}` : `node.id==${first.id}`;
  const pin =
    more.length === 0
      ? [singleNodeConstraint]
      : [...new Set(toExclude.map(({ hostname }) => `node.hostname!=${hostname}`))];
  return { findings: [], nodes: hostnames, pin };
}

/**
 * A finding if a temporary pin to `nodes` would stop the service or could choose the wrong copy: the data's node
 * accepts no tasks, a stopped service has copies on several nodes, or a start-first update cannot run a second task
 * there. Null if the pin is safe. After a confirmation, the service is deployed without the pin.
 */
function pinObstacle(
  { data }: DesiredService,
  user: DataUser,
  nodes: readonly Member[],
  change: DataChange,
): DataFinding | null {
  const { name } = user;
  const service = liveServiceOf(user, change);
  const formatHostnames = (members: readonly Member[]): string =>
    [...new Set(members.map(({ hostname }) => hostname))].join(', ');
  const unpinnedFinding = (problem: string, advice: string): DataFinding => ({
    subject: `unpin ${problem}`,
    problem: `${problem}, and would start on any node, possibly with an empty volume`,
    advice,
  });
  const running = service ? nodesRunning(service, change.situation.swarm) : [];
  const unschedulable = nodes.filter(
    (node) => !acceptsTasks(node) || (service && isExcludedFrom(surgeOf(service), node.id)),
  );
  if (unschedulable.length === nodes.length || unschedulable.some(({ hostname }) => running.includes(hostname)))
    return unpinnedFinding(
      `${name} has its data on ${formatHostnames(unschedulable)}, which accepts no tasks`,
      'make the node active and ready',
    );
  if (running.length === 0 && new Set(nodes.map(({ hostname }) => hostname)).size > 1 && user.replicas === 1)
    return unpinnedFinding(
      `${name} has copies of its volumes on ${formatHostnames(nodes)}`,
      'choose one with node.hostname==NODE under deploy.placement.constraints',
    );
  if (running.length > 0 && data?.needsSpareNode && !user.database?.location)
    return unpinnedFinding(
      `${name} has its data on ${formatHostnames(nodes)}, where a second task cannot start`,
      'set deploy.update_config.order to stop-first',
    );
  return null;
}
