import { type DataUser, userOf } from '../../../model/data/data-users.ts';
import {
  type Copy,
  copiesOfSources,
  isBind,
  isCurrent,
  isTemplate,
  nodesOfCopies,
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
import { isJoining, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { type Change, liveServiceOf, nodesWithEmptyCopies } from './change.ts';
import { canShareNode, isPermanentlyPinned } from './groups.ts';
import { isJobLeftBehind } from './jobs-on-data.ts';
import { discardsData, hasLocally, isRemote, isRetained, itemsOf, liveServicesBySource, nodeNamed } from './users.ts';

/** The nodes that have one source of a service. */
export interface Location {
  readonly source: string;
  /** Host names. Never empty. */
  readonly nodes: readonly string[];
  /** True: tasks of the service use it on all these nodes. Otherwise any of them is acceptable. */
  readonly isUsed: boolean;
}

export type MemberNode = Node & { readonly member: Member };

/** The nodes on which the service's data is worth keeping. Its label overrides a node's discard setting. */
export const dataNodesFor = ({ hasHome }: DataUser, { nodes }: LiveSituation): readonly MemberNode[] =>
  nodes.filter(
    (node): node is MemberNode => node.member !== null && !isJoining(node.member) && (hasHome || !discardsData(node)),
  );

/** The host name in the service's permanent pin. Null if it has none, or its files remove it. */
export function permanentPinOf(user: DataUser, service: ServiceView | undefined): string | null {
  const hostname = service && isPermanentlyPinned(user, service) ? pinnedNodeFromLabels(service.labels) : null;
  return hostname === NOWHERE ? null : hostname;
}

/** If the node has left the swarm, only a constraint on the host name can tell whether the files still allow it. */
export function allows({ constraints }: DataUser, hostname: string, situation: LiveSituation): boolean {
  const member = nodeNamed(hostname, situation)?.member;
  if (member) return meetsConstraints(constraints, member);
  const isExcluded = constraints.some((constraint) => constraint.replaceAll(' ', '') === `node.hostname!=${hostname}`);
  return !isExcluded && (pinnedNodeFromConstraints({ constraints }) ?? hostname) === hostname;
}

/**
 * Locates each local source that exists: where the service runs with it or is pinned, else by the record, else where other
 * services use it, else wherever a node lists it.
 */
export function locate(user: DataUser, change: Change): readonly Location[] {
  const { situation } = change;
  const service = liveServiceOf(user, change);
  const isGlobal = user.isGlobal || (service !== undefined && userOf(service).isGlobal);
  if (isGlobal || (service && isJobLeftBehind(service, situation))) {
    // A global service has its own copy wherever it runs, apart from those of the services that stay.
    const retained = situation.swarm.services.flatMap((other) => (isRetained(other, situation) ? other.name : []));
    const isTaken = ({ users }: Copy) =>
      change.future.some(({ name }) => name !== user.name && users.includes(name) && !retained.includes(name));
    return (user.isGlobal ? user.writes : user.sources).flatMap((source) => {
      const current = copiesOfSources(change.copies, [source]).filter(isCurrent);
      const nodes = nodesOfCopies(
        current.filter((copy) => !user.isGlobal || !isTaken(copy) || copy.users.includes(user.name)),
      );
      return nodes.length > 0 ? { source, nodes, isUsed: user.isGlobal } : [];
    });
  }
  const nodes = dataNodesFor(user, situation);
  const hostnames = (list: readonly MemberNode[]) => list.map(({ member }) => member.hostname);
  // A task may have started after its engine was queried.
  const nodesUsing = ({ id }: ServiceView, source: string) =>
    nodes.filter(
      (node) =>
        !itemsOf(node, source).some(({ kind }) => kind === 'free') &&
        tasksOn(node.member.id, situation.swarm).some(
          (task) => task.serviceId === id && task.desired === 'running' && occupiesNode(task),
        ),
    );
  const pin = permanentPinOf(user, service);
  return user.sources.flatMap((source): readonly Location[] => {
    if (isRemote(source, [user], situation)) return [];
    const at = (list: readonly string[], isUsed = false) =>
      list.length > 0 ? [{ source, nodes: [...new Set(list)], isUsed }] : [];
    const copies = copiesOfSources(change.copies, [source]);
    const own = nodesOfCopies(copies.filter((copy) => isCurrent(copy) && copy.users.includes(user.name)));
    const services = liveServicesBySource(situation).get(source) ?? [];
    if (service && services.includes(service)) {
      const running = hostnames(nodesUsing(service, source));
      // A replica that is down right now still has its data.
      const down = running.length > 0 && own.length > 1 && !service.displaced ? own : [];
      // The label of a pin whose constraint was removed does not show where the service has run since.
      const strayed = lacksPinConstraint(service) ? own : [];
      if (running.length > 0 || pin !== null)
        return at([...running, ...(pin === null ? down : [...strayed, pin])], running.length > 0);
    }
    if (own.length > 0) return at(own);
    const others = services.filter((other) => other !== service && !userOf(other).isGlobal);
    const isShared = !isBind(source) || user.hasHome || others.every((other) => userOf(other).stack === user.stack);
    const recorded = nodesOfCopies(copies.filter((copy) => isCurrent(copy) && isShared));
    const inUse =
      isBind(source) || isTemplate(source) ? [] : others.flatMap((other) => hostnames(nodesUsing(other, source)));
    const emptied = nodesWithEmptyCopies(copies);
    const listed = hostnames(nodes.filter((node) => hasLocally(node, source))).filter(
      (node) => !emptied.includes(node),
    );
    const found =
      [recorded, inUse, isBind(source) && !user.hasHome && !service ? [] : listed].find((list) => list.length > 0) ??
      [];
    // Services whose constraints exclude each other are meant to have a copy each.
    const apart = change.future.filter(
      (other) => other.name !== user.name && other.sources.includes(source) && !canShareNode([user, other], situation),
    );
    return at(found.filter((node) => !apart.some((other) => allows(other, node, situation))));
  });
}
