import { SKEP } from '../../../model/commands.ts';
import type { DataUser } from '../../../model/data/data-users.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import {
  copiesOfSources,
  copiesUsedBy,
  describeCopy,
  isBind,
  isCurrent,
  nodesOfCopies,
} from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { diskOf } from '../backups/disk-identity.ts';
import { type DataChange, type DataFinding, isPrecious, isScratch, liveServiceOf, liveUserOf } from './change.ts';
import type { DataGroup } from './groups.ts';
import { allows, type Location, locate } from './locate.ts';
import { hasLocally, nodeNamed } from './users.ts';

/**
 * The findings (reasons for a hold) about a deployment that would run a service on a node without its data. A source is
 * a volume or host directory, and a copy is its record on one disk. A service is displaced if Docker has started it on
 * another node than the one with its data.
 */

/**
 * A finding if the deployment would keep a displaced service on its new, initially empty volume. Empty if the service
 * is not displaced, if its files exclude the old or the new node, or if the data that it left is not on exactly one
 * node. Caches do not count, nor do bind mounts unless the deployment pins a service to them.
 */
export function displacement(user: DataUser, change: DataChange): readonly DataFinding[] {
  const service = liveServiceOf(user, change);
  const displaced = service?.displaced;
  const copies = displaced ? copiesUsedBy(service, copiesOfSources(change.copies, user.sources)) : [];
  const isAllowed = (hostname: string): boolean =>
    change.situation.swarm.members.some(
      (member) => member.hostname === hostname && meetsConstraints(user.constraints, member),
    );
  // A bind mount may be shared storage. The report continues after a deployment, unless that pins the service.
  const isReportEnough = (source: string): boolean =>
    isBind(source) && !change.declared.some(({ hasHome, mounts }) => hasHome && mounts.includes(source));
  const leftCopies = copies.filter(
    ({ source, isScratch }) => displaced?.volumes.includes(source) && !isScratch && !isReportEnough(source),
  );
  if (
    !displaced ||
    nodesOfCopies(leftCopies).length !== 1 ||
    !nodesOfCopies(leftCopies).every((node) => displaced.from.includes(node))
  )
    return [];
  if (![...displaced.from, ...displaced.to].every(isAllowed)) return [];
  return [
    {
      subject: `keep ${user.name} on ${displaced.to} and leave ${displaced.from}`,
      problem: describeDisplacement(user.name, displaced),
      advice: `to return to that data, add node.hostname==${displaced.from[0]} under deploy.placement.constraints of ${[...new Set(leftCopies.flatMap(({ users }) => users))].join(' and ')}, and then confirm leaving the copy on ${displaced.to.join(', ')}`,
      copies: leftCopies,
      givesUp: true,
    },
  ];
}

/**
 * A finding if the service's files exclude a node that has its data. Empty if they exclude none, or only nodes with a
 * cache or with an unused alternative copy.
 */
export function stranded(user: DataUser, locations: readonly Location[], change: DataChange): readonly DataFinding[] {
  const { situation } = change;
  const left = locations.flatMap(({ source, nodes, isUsed }) => {
    const excluded = isScratch(source, change) ? [] : nodes.filter((node) => !allows(user, node, situation));
    return isUsed || excluded.length === nodes.length ? excluded.map((node) => ({ source, node })) : [];
  });
  if (left.length === 0) return [];
  const nodes = [...new Set(left.map(({ node }) => node))];
  const description = nodes
    .map(
      (node) =>
        `${user.name} without ${left.flatMap((one) => (one.node === node ? one.source : [])).join(', ')} of ${node}`,
    )
    .join(', and ');
  const copies = copiesOfSources(change.copies, user.sources).filter(
    (copy) => isCurrent(copy) && left.some(({ source, node }) => source === copy.source && node === copy.disk?.node),
  );
  const finding = { subject: `strand ${description} ${user.constraints}`, copies, givesUp: true } as const;
  const stranding = { user, left, nodes, description };
  const { displaced } = liveServiceOf(user, change) ?? {};
  const details = displaced
    ? strandedWhileDisplaced(stranding, displaced, change)
    : describeStranding(stranding, change);
  return [{ ...finding, ...details }];
}

interface Stranding {
  readonly user: DataUser;
  /** Each source that the service leaves, with its node. */
  readonly left: readonly { readonly source: string; readonly node: string }[];
  /** The host names in `left`. */
  readonly nodes: readonly string[];
  /** `shop_db without shop_data of w1`. */
  readonly description: string;
}

/**
 * The details of a `stranded` finding for a service that is already displaced. The volume left behind may be an empty
 * copy, so do not advise staying on that node.
 */
function strandedWhileDisplaced(
  { user, left, nodes, description }: Stranding,
  displaced: NonNullable<ServiceView['displaced']>,
  { situation }: DataChange,
): Pick<DataFinding, 'abandons' | 'problem' | 'advice' | 'outcome'> {
  const from = displaced.from.join(', ');
  const to = nodes.join(', ');
  const isReturning = displaced.from.every((node) => allows(user, node, situation));
  const abandons = left.flatMap(({ source, node: hostname }) => {
    const node = displaced.volumes.includes(source) && nodeNamed(hostname, situation);
    return node ? ({ source, disk: diskOf(node), users: [user.name], mark: 'abandoned' } as const) : [];
  });
  return {
    abandons,
    problem: `${describeDisplacement(user.name, displaced)}, and its files would start ${description}`,
    advice: `if you need what ${user.name} has written on ${to}, copy it from there`,
    ...(isReturning && {
      outcome: `returns ${user.name} to its data on ${from}, and leaves the copy on ${to} in place`,
    }),
  };
}

/** The problem and the advice of a `stranded` finding for a service that is not displaced. */
function describeStranding(
  { user, left, nodes, description }: Stranding,
  { situation, copies }: DataChange,
): Pick<DataFinding, 'problem' | 'advice' | 'command'> {
  const targetHostname = pinnedNodeFromConstraints(user);
  const targetNode = nodeNamed(targetHostname ?? undefined, situation);
  const isEmptied = (source: string): boolean =>
    copiesOfSources(copies, [source]).some(({ mark, disk }) => mark === 'emptied' && disk?.node === targetHostname);
  const sourcesOnTarget = left.flatMap(({ source }) =>
    targetNode && hasLocally(targetNode, source) && !isEmptied(source) ? source : [],
  );
  const otherCopy =
    sourcesOnTarget.length > 0
      ? `, on the other copy of ${[...new Set(sourcesOnTarget)].join(', ')} that ${targetHostname} has`
      : '';
  const problem = `its files would start ${description}${otherCopy}`;
  const retainedDisk = situation.infrastructure.keptDisks?.find(({ machine }) => nodes.includes(machine));
  if (retainedDisk)
    return {
      problem,
      advice: `${retainedDisk.machine} was terminated, so confirm only if you have copied the data from ${retainedDisk.volume} to ${targetHostname ?? `the node that will run ${user.name}`}`,
    };
  // That copy may be the one that the operator wants, and a move would replace it.
  if (otherCopy) return { problem, advice: `to keep the current data, let ${user.name} run on ${nodes.join(' and ')}` };
  // A move requires a backup repository.
  const command =
    targetHostname && targetNode && !user.isGlobal && situation.desired.spec.spec.backups
      ? SKEP.move(situation.desired.cluster, user.name, targetHostname)
      : undefined;
  const moveHint = command ? `, or move the data: ${command}` : '';
  return {
    problem,
    advice: `to keep the data, let ${nodes.map((node) => `${user.name} run on ${node}`).join(' and ')}${moveHint}`,
    command,
  };
}

/**
 * Findings for a global service that takes over one node's volume, or may run on more nodes than before. It would get
 * an empty volume on each of those.
 */
export function spread(user: DataUser, change: DataChange): readonly DataFinding[] {
  const live = liveUserOf(user, change);
  const addedNodes = change.situation.swarm.members.filter(
    (member) =>
      meetsConstraints(user.constraints, member) && !(live?.isGlobal && meetsConstraints(live.constraints, member)),
  );
  return user.writes.flatMap((source) => {
    const [copy, second] = copiesOfSources(change.known, [source]);
    if (!copy?.disk || second || !isPrecious(copy, change) || !allows(user, copy.disk.node, change.situation))
      return [];
    const emptyNodes = addedNodes.flatMap(({ hostname }) => (hostname === copy.disk?.node ? [] : hostname));
    if (emptyNodes.length === 0 || change.future.some(({ name, isGlobal }) => !isGlobal && copy.users.includes(name)))
      return [];
    return {
      subject: `global ${user.name} ${describeCopy(copy)} ${emptyNodes}`,
      problem: `its files would also start ${user.name} on ${emptyNodes.join(', ')}, without the data in ${describeCopy(copy)}`,
      advice: `to keep the data in one place, add node.hostname==${copy.disk.node} under deploy.placement.constraints of ${user.name}`,
      copies: [copy],
    };
  });
}

/**
 * A finding if the files give the service volumes on different disks, or connect it to a service whose data is on
 * another disk. Empty if one node has all of that data, the files add no source, or the service has several replicas
 * and no `skep.data: home`.
 */
export function apart(
  user: DataUser,
  locations: readonly Location[],
  group: DataGroup,
  change: DataChange,
): readonly DataFinding[] {
  const live = liveUserOf(user, change);
  const added = user.sources.filter((source) => !live?.sources.includes(source));
  if (added.length === 0 || (user.replicas > 1 && !user.hasHome)) return [];
  const hasCommonNode = (list: readonly Location[]): boolean =>
    list.length === 0 ||
    list.some(({ nodes }) => nodes.some((node) => list.every((other) => other.nodes.includes(node))));
  // A shared volume that does not exist yet would be created on both nodes.
  const uncreated = added.filter(
    (source) => group.shared.includes(source) && !locations.some((one) => one.source === source),
  );
  const sharers = group.members.filter(
    (other) => other !== user && other.sources.some((source) => uncreated.includes(source)),
  );
  const allLocations = [...locations, ...sharers.flatMap((other) => locate(other, change))].filter(
    ({ source }) => !isScratch(source, change),
  );
  if (hasCommonNode(allLocations)) return [];
  const places = [...new Set(allLocations.map(({ source, nodes }) => `${source} on ${nodes.join(' and ')}`))]
    .sort()
    .join(', ');
  const names = [user, ...sharers].map(({ name }) => name).sort();
  const targetNode = allLocations[0]?.nodes[0] ?? '';
  const sourcesElsewhere = allLocations.flatMap(({ source, nodes }) => (nodes.includes(targetNode) ? [] : source));
  const [serviceToMove] = copiesOfSources(change.known, sourcesElsewhere).flatMap(({ users }) => users);
  // A move requires a backup repository, and takes no bind mount.
  const canMove =
    serviceToMove && change.situation.desired.spec.spec.backups && !allLocations.some(({ source }) => isBind(source));
  const command = canMove ? SKEP.move(change.situation.desired.cluster, serviceToMove, targetNode) : undefined;
  const moveHint = command ? `, or first bring the volumes to one node: ${command}` : '';
  return [
    {
      subject: `apart ${names} ${places}`,
      problem: `${names.join(' and ')} would need volumes on different nodes (${places}), and would get an empty volume in place of one`,
      advice: `to keep the data, leave out ${added.join(', ')}${moveHint}`,
      command,
    },
  ];
}
