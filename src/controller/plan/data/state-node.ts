import { colocatedUsers, isFreelyPlaced } from '../../../model/data/colocation.ts';
import type { DataUser } from '../../../model/data/data-users.ts';
import { pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import type { ObservedStack } from '../../../model/stack.ts';
import { servicesOf } from '../../../model/swarm/stack-services.ts';
import type { Member } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks } from '../drains/placement.ts';
import { discardsData, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { changeOf, type DataChange } from './change.ts';
import { chooseNode, type DataGroup, fitsOn, groupOf } from './groups.ts';
import { locate } from './locate.ts';

/**
 * From edition 2, a Compose project is colocated: it keeps its new data on one node, its state node. The choice has no
 * record: the pin of the first service shows it to the later waves, and to services that are added later. A group is
 * the services that share a local volume.
 */

const isColocating = ({ name }: ObservedStack, { desired }: LiveSituation): boolean =>
  (desired.spec.spec.stacks?.find((stack) => stack.name === name)?.edition ?? 1) >= 2;

/**
 * The groups of the stack whose data belongs on its state node. Omits a group that has a member with a bind mount or
 * with constraints other than on the platform. Empty before edition 2.
 */
function groupsOf(change: DataChange): readonly DataGroup[] {
  if (!isColocating(change.observed, change.situation)) return [];
  const users = colocatedUsers(change.declared);
  return users.map((user) => groupOf(user, change)).filter(({ members }) => members.every(isFreelyPlaced));
}

/** The host names of the nodes that have data of any member of the group. May contain duplicates. */
const nodesOf = ({ members }: DataGroup, change: DataChange): readonly string[] =>
  members.flatMap((user) => locate(user, change).flatMap(({ nodes }) => nodes));

/**
 * The node for the colocated groups that have no data yet, preferably a worker that retains its data. Undefined if they
 * fit on no node, or on none that has data of the other groups.
 */
function chooseStateNode(groups: readonly DataGroup[], change: DataChange): Member | undefined {
  const located = groups.map((group) => ({ group, nodes: nodesOf(group, change) }));
  const nodesWithData = located.flatMap(({ nodes }) => nodes);
  const membersOf = (selected: typeof located) => [...new Set(selected.flatMap(({ group }) => group.members))];
  const withoutData = membersOf(located.filter(({ nodes }) => nodes.length === 0));
  // A node needs room for the groups without data, and for those whose data is all on that node.
  const wouldRunOn = ({ hostname }: Member) =>
    membersOf(located.filter(({ nodes }) => nodes.every((node) => node === hostname)));
  const isEligible = ({ member }: Node): boolean =>
    member !== null &&
    acceptsTasks(member) &&
    (nodesWithData.length === 0 || nodesWithData.includes(member.hostname)) &&
    fitsOn(member, wouldRunOn(member), change);
  const choose = (isPreferred: (node: Node) => boolean) =>
    chooseNode({ members: withoutData, shared: [] }, change, (node) => isEligible(node) && isPreferred(node));
  return choose((node) => node.member?.role === 'worker' && !discardsData(node)) ?? choose(() => true);
}

/** The node for a service whose group has no data yet. Undefined if the service is not colocated, or no node fits. */
export function stateNodeFor(user: DataUser, change: DataChange): Member | undefined {
  const groups = groupsOf(change);
  return groups.some(({ members }) => members.includes(user)) ? chooseStateNode(groups, change) : undefined;
}

/**
 * A notice if a colocating stack has its data on several nodes because its services fit on none of them together.
 * Otherwise empty.
 */
export function stateNodeNotices(observed: ObservedStack, situation: LiveSituation): readonly string[] {
  const liveServices = servicesOf(observed.name, situation.swarm);
  if (!observed.desired?.ok || !isColocating(observed, situation)) return [];
  if (new Set(liveServices.flatMap(({ labels }) => pinnedNodeFromLabels(labels) ?? [])).size < 2) return [];
  const change = changeOf({ observed, desired: observed.desired.value, liveServices, situation });
  const groups = groupsOf(change);
  const users = [...new Set(groups.flatMap(({ members }) => members))];
  const nodes = [...new Set(groups.flatMap((group) => nodesOf(group, change)))];
  const used = situation.swarm.members.filter(({ hostname }) => nodes.includes(hostname));
  if (used.length < 2 || used.some((member) => fitsOn(member, users, change))) return [];
  return [
    `the reservations or host ports of ${users.map(({ name }) => name).join(', ')} do not fit on one node, so the loss of any of ${nodes.sort().join(', ')} stops the application`,
  ];
}
