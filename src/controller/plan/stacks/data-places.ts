import type { NodeId } from '../../../model/ids.ts';
import { homeOf, isAway, NOWHERE } from '../../../model/policy/home.ts';
import type { DeclaredData } from '../../../model/stack.ts';
import { type ConstrainedNode, meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-thing.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isNamed } from '../drains/local-data.ts';
import { isThere, tasksOn } from '../drains/placement.ts';
import { isJoining, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/** A node that has data of a service. */
interface Place {
  readonly hostname: string;
  readonly sources: readonly string[];
  /** Whether the new version of the files lets the service run there. */
  readonly isAllowed: boolean;
}

export interface Places {
  /** True: its tasks run with the data. Otherwise any copy of it will do. */
  readonly isUsed: boolean;
  readonly places: readonly Place[];
  /** Nodes on which it may run and whose engines never said what is on their disks, when it may run on others too. */
  readonly unknown: readonly string[];
}

/** Its files ask for a home, or a restore, a backup or a move gave it one. Removing `skep.data: home` releases it. */
export const hasHome = (data: DeclaredData, service: ServiceView | undefined): boolean =>
  data.hasHome === true || (service !== undefined && !isAway(service) && service.labels[LABEL.data] !== 'home');

type MemberNode = Node & { readonly member: Member };

/**
 * Where the data of a service is: where its tasks run and where it has its home, or else on all disks that have it.
 * @param service as it lives now. Left out: it is new
 */
export function placesOf(
  data: DeclaredData,
  service: ServiceView | undefined,
  { nodes, swarm }: LiveSituation,
): Places {
  if (service?.mode === 'global' || service?.mode === 'global-job') return { isUsed: false, places: [], unknown: [] };
  const keeping = nodes.filter(
    (node): node is MemberNode =>
      node.member !== null &&
      !isJoining(node.member) &&
      // The word of the service itself counts more than that of its node.
      (data.hasHome === true || (!isDiscarded(node.member.labels) && node.pool?.localData !== 'Discard')),
  );
  const isUser = ({ member }: MemberNode): boolean =>
    tasksOn(member.id, swarm).some(
      (task) => task.serviceId === service?.id && task.desired === 'running' && isThere(task),
    );
  const using = keeping.filter(isUser);
  const home = service && hasHome(data, service) && homeOf(service.labels) !== NOWHERE ? homeOf(service.labels) : null;
  const placeAt = (node: MemberNode, sources: readonly string[]): readonly Place[] =>
    sources.length === 0
      ? []
      : [{ hostname: node.member.hostname, sources, isAllowed: meetsConstraints(data.constraints, node.member) }];
  const used = using.flatMap((node) =>
    placeAt(
      node,
      data.sources.filter((one) => uses(node, one, service)),
    ),
  );
  const atHome =
    home === null || used.some(({ hostname }) => hostname === home) ? [] : [placeNamed(home, data, keeping)];
  if (used.length + atHome.length > 0) return { isUsed: used.length > 0, places: [...used, ...atHome], unknown: [] };
  const stored = keeping.flatMap((node) =>
    placeAt(
      node,
      data.sources.filter((one) => kindsOf(node, one).some(isKept)),
    ),
  );
  const allowed = keeping.filter(({ member }) => meetsConstraints(data.constraints, member));
  const silent = allowed.filter(({ machine }) => machine.things === null).map(({ member }) => member.hostname);
  return { isUsed: false, places: stored, unknown: allowed.length > 1 ? silent : [] };
}

/** A node of which nothing is known. */
const NAMELESS: ConstrainedNode = {
  id: '' as NodeId,
  hostname: '',
  address: null,
  manager: null,
  labels: {},
  engineLabels: {},
  platform: { os: '', arch: '' },
};

/** The node may be gone from the swarm. Then only its name can tell whether the files still mean it. */
function placeNamed(hostname: string, { constraints, sources }: DeclaredData, nodes: readonly MemberNode[]): Place {
  const node = nodes.find(({ member }) => member.hostname === hostname);
  const named = constraints.filter((constraint) => /^\s*node\.hostname\b/i.test(constraint));
  const isAllowed = node
    ? meetsConstraints(constraints, node.member)
    : meetsConstraints(named, { ...NAMELESS, hostname });
  return { hostname, sources, isAllowed };
}

const kindsOf = ({ machine }: Pick<Node, 'machine'>, source: string) =>
  (machine.things ?? []).flatMap(({ kind, name }) => (isNamed(name, source) ? [kind] : []));

const isKept = (kind: string): boolean => kind === 'volume' || kind === 'folder';

/** A task may have begun after its engine was asked, so what it uses counts unless the engine calls it free. */
function uses(node: Pick<Node, 'machine'>, source: string, service: ServiceView | undefined): boolean {
  const kinds = kindsOf(node, source);
  return kinds.some(isKept) || (!kinds.includes('free') && service?.localData.includes(source) === true);
}
