import type { DataUser } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { isBind, isTemplate } from '../../../model/data/volumes.ts';
import { lacksPinConstraint, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { DeclaredStack } from '../../../model/stack.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { type Member, PLAIN_SERVICE, type ServiceView, type SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, canPlace, capacitiesOf, capacityAfterPlacing, tasksOn } from '../drains/placement.ts';
import { discardsData, isJoining, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { type DataChange, liveServiceOf } from './change.ts';
import { isRemote } from './users.ts';

/**
 * Services that share a local source (a volume or host directory) must run on one node, and form a group. Groups are
 * derived from the services, and are not stored.
 */

export interface DataGroup {
  readonly members: readonly DataUser[];
  /** The sources that connect them. */
  readonly shared: readonly string[];
}

/** Whether some node meets the placement constraints of all these services. */
export const canShareNode = (users: readonly DataUser[], { swarm }: Pick<LiveSituation, 'swarm'>): boolean =>
  swarm.members.some((member) => users.every(({ constraints }) => meetsConstraints(constraints, member)));

/** Whether its files pin the service, or a restore, backup or move has. Removing `skep.data: home` unpins it. */
export const isPermanentlyPinned = ({ hasHome }: DataUser, service: ServiceView | undefined): boolean =>
  hasHome || (service !== undefined && !lacksPinConstraint(service) && service.labels[LABEL.data] !== 'home');

/**
 * The services that must run on one node because they share this source. Empty if they need not or cannot: the source
 * is remote, disposable or has no writer, a global or unpinned multi-replica writer has a copy on each node, or no node
 * suits them all. A host directory ties only the services of this stack, and only if one of them is pinned or a
 * database.
 */
function sharersOf(source: string, change: DataChange): readonly DataUser[] {
  const mounters = change.future.filter(({ mounts }) => mounts.includes(source));
  const writers = mounters.filter(({ writes }) => writes.includes(source));
  // A reader with one task on each node, such as a log shipper, reads whatever its node has.
  const users = mounters.filter(
    (user) => !user.isGlobal && (writers.includes(user) || !user.isOnePerNode || user.replicas < 2),
  );
  if (users.length < 2 || writers.length === 0 || writers.some(({ isGlobal }) => isGlobal) || isTemplate(source))
    return [];
  if (users.every(({ isDiscarded }) => isDiscarded) || isRemote(source, users, change.situation)) return [];
  const isPinned = users.some((user) => isPermanentlyPinned(user, liveServiceOf(user, change)));
  if (!isPinned && writers.some(({ replicas, isJob }) => replicas > 1 && !isJob)) return [];
  if (!isBind(source)) return canShareNode(users, change.situation) ? users : [];
  // The same path on every node may be shared storage.
  const inStack = users.filter(({ stack }) => stack === change.observed.name);
  const isLocal = inStack.some(
    (user) =>
      isPermanentlyPinned(user, liveServiceOf(user, change)) ||
      pinnedNodeFromConstraints(user) !== null ||
      user.database?.location ||
      user.kinds[source] === 'exclusive',
  );
  return isLocal && inStack.length > 1 && canShareNode(inStack, change.situation) ? inStack : [];
}

/** The service, and all that are connected to it by shared sources. */
export function groupOf(user: DataUser, change: DataChange): DataGroup {
  const members = new Set([user]);
  const shared = new Set<string>();
  for (const { name, mounts } of members)
    for (const source of mounts) {
      const sharers = shared.has(source) ? [] : sharersOf(source, change);
      if (!sharers.some((sharer) => sharer.name === name)) continue;
      shared.add(source);
      for (const sharer of sharers) members.add(sharer);
    }
  return { members: [...members], shared: [...shared] };
}

/** The swarm as if these services had no tasks, so that their own reservations do not count against a node. */
function withoutTasksOf(users: readonly DataUser[], change: DataChange): SwarmView {
  const { swarm } = change.situation;
  const ids = users.map((user) => liveServiceOf(user, change)?.id);
  return { ...swarm, tasks: swarm.tasks.filter(({ serviceId }) => !ids.includes(serviceId)) };
}

/** Whether the node has room for all tasks of these services, as their files declare them. */
export function fitsOn(member: Member, users: readonly DataUser[], change: DataChange): boolean {
  const stacks = change.situation.stacks.flatMap(({ desired }) => (desired?.ok ? desired.value : []));
  const declaredIn = ({ services }: DeclaredStack, name: string) => services.find((one) => one.name === name);
  let [capacity] = capacitiesOf([member], withoutTasksOf(users, change));
  for (const { name, replicas } of users) {
    const declared = declaredIn(change.desired, name) ?? stacks.map((stack) => declaredIn(stack, name)).find(Boolean);
    const service = { ...PLAIN_SERVICE, ...declared?.needs, id: name, name };
    for (let i = 0; i < replicas; i++)
      capacity = capacity && canPlace(capacity, service) ? capacityAfterPlacing(capacity, service) : undefined;
  }
  return capacity !== undefined;
}

/**
 * Chooses the node for a group that has no data yet. In order, it prefers a node that accepts tasks, that a member is
 * already pinned to, that has room, that runs a member, that retains its data, that has fewer tasks, and that has more
 * free disk space. Until the data exists, the pin of the first member is the only record of the choice. Undefined if no
 * eligible node allows all members.
 */
export function chooseNode(
  { members }: DataGroup,
  change: DataChange,
  isEligible: (node: Node) => boolean = () => true,
): Member | undefined {
  const { nodes, swarm } = change.situation;
  const liveMembers = members.flatMap((user) => liveServiceOf(user, change) ?? []);
  const swarmWithoutGroup = withoutTasksOf(members, change);
  const ranked = nodes.filter(isEligible).flatMap((node) => {
    const { member, machine } = node;
    if (!member || isJoining(member) || !members.every(({ constraints }) => meetsConstraints(constraints, member)))
      return [];
    const isChosen = liveMembers.some(
      ({ labels, constraints }) =>
        (LABEL.pin in labels || LABEL.home in labels) && meetsConstraints(constraints, member),
    );
    const hasMember = liveMembers.some((service) => nodesRunning(service, swarm).includes(member.hostname));
    const taskCount = tasksOn(member.id, swarmWithoutGroup).filter(({ desired }) => desired === 'running').length;
    const preferences = [
      acceptsTasks(member),
      isChosen,
      fitsOn(member, members, change),
      hasMember,
      !discardsData(node),
    ].map(Number);
    return { member, rank: [...preferences, -taskCount, machine.disk?.free ?? 0] };
  });
  const byRankDescending = (a: readonly number[], b: readonly number[]): number =>
    a.map((value, i) => (b[i] ?? 0) - value).find((difference) => difference !== 0) ?? 0;
  return ranked.sort((a, b) => byRankDescending(a.rank, b.rank))[0]?.member;
}
