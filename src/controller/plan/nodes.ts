import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import type { DesiredPool } from '../../model/desired.ts';
import { describeUnreachableServers } from '../../model/hosts/unreachable-cause.ts';
import type { InfrastructureView, Machine } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import { isFenced, LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded, type LocalDataItem, MAX_LISTED_ITEMS } from '../../model/swarm/local-data-item.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { isReassignedWorker } from './reassigned-worker.ts';

/** Node labels record what skep has done to a node, and let operators tell skep which nodes to leave alone. */

/** The intent label of an outdated node that skep paused so that tasks move only once. */
export const HOLD_BACK = 'hold-back';

/**
 * What skep is doing to the member, from its intent label: e.g. `remove` for `remove:7`. Null if it has no such label.
 */
export const intentOf = (member: Member): string | null => member.labels[LABEL.intent]?.split(':')[0] ?? null;

/**
 * Whether the member has joined the swarm but is not admitted yet. Admission gives it its pool label and activates it.
 */
export const isJoining = (member: Member): boolean => member.labels[LABEL.pool] === undefined;

/**
 * The reason in the label `skep.hold=<reason>`, with which an operator stops skep from changing the node. Null if
 * unset.
 */
export const holdLabelOf = (member: Member | null): string | null => member?.labels[LABEL.hold] ?? null;

/**
 * The complete set of labels to write to an admitted node: `managedLabels`, plus the labels that others have added.
 * Labels from skep and the spec override those with the same key, and any other `skep.*` label is dropped.
 * @param retired keys that have been removed from the spec
 */
export function labelsFor(
  pool: DesiredPool,
  machine: Machine,
  member: Member,
  retired: readonly string[] = [],
): Readonly<Record<string, string>> {
  const isForeign = (key: string): boolean => !key.startsWith('skep.') && !retired.includes(key);
  const foreign = Object.fromEntries(Object.entries(member.labels).filter(([key]) => isForeign(key)));
  return { ...foreign, ...managedLabels(pool, machine, member) };
}

/** The labels set by skep and the spec, plus the `skep.hold` and `skep.data` labels set by operators. */
export function managedLabels(
  pool: DesiredPool,
  machine: Pick<Machine, 'zone'>,
  member: Pick<Member, 'labels'>,
): Readonly<Record<string, string>> {
  const { [LABEL.hold]: hold, [LABEL.data]: data } = member.labels;
  // Spec labels cannot use skep's keys, so the order does not affect the result. They come last because V8 was 20 times
  // slower with keys written after a spread.
  return {
    [LABEL.pool]: pool.name,
    [LABEL.zone]: machine.zone,
    [LABEL.lifecycle]: pool.machine.spot ? 'spot' : 'on-demand',
    ...(pool.availability === 'drain' ? { [LABEL.availability]: 'drain' } : {}),
    ...(hold === undefined ? {} : { [LABEL.hold]: hold }),
    ...(data === undefined ? {} : { [LABEL.data]: data }),
    ...pool.nodeLabels,
  };
}

/** A machine and the swarm member that its own engine reports (safety.md 1). */
export interface Node {
  readonly machine: Machine;
  /** Null if the swarm lists no member for the machine, or the member cannot be identified. */
  readonly member: Member | null;
  /** Null if the machine's pool is not in the spec. */
  readonly pool: DesiredPool | null;
  readonly stage: Stage;
  /** A worker that awaits its promotion in place: see `isReassignedWorker`. */
  readonly isReassigned?: true;
}

interface JoinedNode extends Omit<Node, 'stage' | 'member'> {
  readonly member: Member;
}

/**
 * The lifecycle stages of a node. The first matching row wins. The first table checks the machine, the second the
 * member as listed by the swarm.
 */
const MACHINE_STAGES = [
  ['unseen', 'its machine could not be observed', ({ state }) => state === 'unknown'],
  ['stopped', 'its machine is stopped', ({ state }) => state === 'stopped'],
  ['booting', 'its machine is booting', ({ state }) => state === 'booting'],
  ['silent', 'its machine is running, but its engine is unreachable', ({ engine }) => engine === null],
] as const satisfies readonly StageRule<Machine>[];

const MEMBER_STAGES = [
  [
    'down',
    'the swarm reports it as down or disconnected',
    ({ member }) => member.state === 'down' || member.state === 'disconnected',
  ],
  [
    'unsure',
    'the swarm has a new leader, which has no heartbeat from it yet',
    ({ member }) => member.state === 'unknown',
  ],
  ['joining', 'it has joined, and skep has not activated it yet', ({ member }) => isJoining(member)],
  [
    'unreachable',
    'it is a manager that the other managers cannot reach',
    ({ member }) => member.role === 'manager' && member.manager?.reachability !== 'reachable',
  ],
  [
    'demoted',
    'it is in the manager pool, but not in Raft',
    ({ member, pool }) => pool?.role === 'manager' && !member.manager,
  ],
  ['leaving', 'skep is draining it before removal', ({ member }) => hasRemovalIntent(member)],
  [
    'apart',
    'its engine reports that it is not in the swarm, which has not detected this yet',
    ({ machine }) => machine.engine !== null && machine.engine.swarm !== 'active',
  ],
  [
    'held-back',
    'it is outdated and runs its tasks, but accepts no new ones',
    ({ member }) => intentOf(member) === HOLD_BACK,
  ],
  [
    'fenced',
    'it was down, and accepts no tasks until its old containers have exited',
    ({ member }) => isFenced(member),
  ],
  ['unsettled', 'its labels do not match its pool yet', (node) => isUnsettled(node)],
  [
    'aside',
    'an operator drained or paused it',
    ({ member, pool }) => member.availability !== 'active' && pool?.availability !== 'drain',
  ],
] as const satisfies readonly StageRule<JoinedNode>[];

type StageRule<T> = readonly [stage: string, means: string, fits: (subject: T) => boolean];
export type Stage = (typeof MACHINE_STAGES)[number][0] | (typeof MEMBER_STAGES)[number][0] | 'outside' | 'serving';

/**
 * The node's lifecycle stage, from the first matching row of the tables above. `outside` means that the engine responds
 * but the swarm lists no member for it. `serving` means that no row matches and the node is healthy.
 */
function stageOf(machine: Machine, member: Member | null, pool: DesiredPool | null): Stage {
  const machineRule = MACHINE_STAGES.find(([, , matches]) => matches(machine));
  if (machineRule) return machineRule[0];
  if (member === null) return 'outside';
  return MEMBER_STAGES.find(([, , matches]) => matches({ machine, member, pool }))?.[0] ?? 'serving';
}

const hasRemovalIntent = (member: Member): boolean => ['remove', 'replace'].includes(intentOf(member) ?? '');

/**
 * Whether skep has yet to update the node: its pool's `drain` availability is not applied, or it has an intent label
 * that no earlier stage recognizes, as one written by another skep.
 */
const isUnsettled = ({ member, pool }: JoinedNode): boolean =>
  intentOf(member) !== null || (pool?.availability === 'drain' && member.labels[LABEL.availability] === undefined);

/**
 * Whether the node is healthy and in service, which is what disruption budgets count. Includes an outdated node that a
 * rollout has paused, because it still runs its tasks.
 */
export const isAvailable = ({ stage }: Node): boolean => stage === 'serving' || stage === 'held-back';

export const isAdmitted = ({ member }: Node): boolean => member !== null && !isJoining(member);

/** skep has started draining the node, regardless of its current stage. */
export const isLeaving = ({ member }: Pick<Node, 'member'>): boolean => member !== null && hasRemovalIntent(member);

/**
 * Whether skep has taken the machine out of service to upgrade it in place, so that its engine may be stopped for any
 * length of time. False for an unreachable machine: it is not known to be outdated (`stale`), and is healed like any
 * other.
 */
export const isBeingUpgraded = ({ machine, member }: Pick<Node, 'machine' | 'member'>): boolean =>
  machine.stale !== undefined && isLeaving({ member });

/** Pairs each machine with its swarm member and pool, and classifies its lifecycle stage. Sorted by machine name. */
export function nodesOf(
  { machines }: Pick<InfrastructureView, 'machines'>,
  swarm: SwarmView | null,
  pools: readonly DesiredPool[] = [],
): readonly Node[] {
  const members = swarm?.members ?? [];
  const byId = new Map<string, Member>(members.map((member) => [member.id, member]));
  const claimed = new Set(machines.flatMap((machine) => machine.engine?.nodeId ?? []));
  const byName = new Map(pools.map((pool) => [pool.name, pool]));
  return [...machines]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map((machine): Node => {
      const reportedNodeId = machine.engine?.nodeId;
      const member = reportedNodeId ? (byId.get(reportedNodeId) ?? null) : matchByHostname(machine, members, claimed);
      const pool = byName.get(machine.pool) ?? null;
      const node = { machine, member, pool, stage: stageOf(machine, member, pool) };
      return member && pool && swarm && isReassignedWorker(machine, member, pool, swarm)
        ? { ...node, isReassigned: true }
        : node;
    });
}

/**
 * Finds the member of a machine whose engine cannot report its node ID, by hostname. Null if the engine can report it,
 * or unless exactly one member has that name and belongs to no other machine.
 */
function matchByHostname(machine: Machine, members: readonly Member[], claimed: ReadonlySet<string>): Member | null {
  if (!isNodeIdUnknown(machine)) return null;
  const candidates = members.filter((member) => member.hostname === machine.id && !claimed.has(member.id));
  return candidates.length === 1 ? (candidates[0] ?? null) : null;
}

/**
 * The engine is unreachable or cannot report its node ID: it is locked, is still joining, or has an error such as an
 * expired certificate.
 */
export const isNodeIdUnknown = ({ engine }: Machine): boolean =>
  engine === null || (engine.nodeId === null && engine.swarm !== 'inactive' && engine.swarm !== 'active');

/**
 * The node's certificate expired while its engine was off and could not renew it. The messages come from swarmkit
 * (ca/certificates.go) and moby (daemon/cluster/errors.go). A certificate that is not yet valid because of clock skew
 * has a different message.
 */
export const isExpired = ({ engine }: Machine): boolean =>
  engine?.swarm === 'error' && /not valid after|certificates have expired/.test(engine.error ?? '');

/**
 * Members that belong to no machine of the cluster. A machine that cannot report its node ID claims all members with
 * its hostname.
 */
export function membersWithoutMachine(nodes: readonly Node[], swarm: SwarmView): readonly Member[] {
  const claimedIds = new Set(nodes.map((node) => node.member?.id));
  const unidentifiedHostnames = new Set<string>(
    nodes.flatMap(({ machine }) => (isNodeIdUnknown(machine) ? machine.id : [])),
  );
  return swarm.members.filter((member) => !claimedIds.has(member.id) && !unidentifiedHostnames.has(member.hostname));
}

/**
 * Whether skep created this member: it has skep's labels, or is still joining under a hostname that skep assigns. All
 * other members are unmanaged.
 */
export function isManagedMember(member: Member, spec: ClusterSpec): boolean {
  if (!isJoining(member) || intentOf(member) !== null) return true;
  return member.availability === 'pause' && traitsOf(spec).isHostname(member.hostname, spec);
}

/**
 * The reason for removing a member that belongs to no machine, as far as skep has observed it. A user-provided server
 * still exists and is only out of service. On AWS, skep sees only the instances of the cluster's groups.
 */
export function memberRemovalReason({ hostname }: Member, spec: ClusterSpec, nodes: readonly Node[]): string {
  if (usesExistingMachines(spec.spec.provider)) return 'it is out of service';
  if (nodes.some(({ machine }) => machine.id === hostname)) return 'its engine no longer reports this node ID';
  return traitsOf(spec).namedBy === 'provider'
    ? 'its instance is no longer in a group'
    : 'its machine no longer exists';
}

/** Describes a running machine whose engine is unreachable. */
export function describeUnreachableEngine(machine: Machine): string {
  const { id, detail, isPaused, silence } = machine;
  if (isPaused) return `${id} is paused; to resume it: ${REMEDIATION_COMMANDS.unpause(id)}`;
  if (silence) return describeUnreachableServers([machine], '').why;
  return `the engine of ${id} is unreachable${detail ? ` (${detail})` : ''}`;
}

/** Whether the node's label or its pool declares its local data disposable. */
export const discardsData = ({ member, pool }: Node): boolean =>
  isDiscarded(member?.labels) || pool?.localData === 'Discard';

/** The node's listing, if it proves that the node has nothing else. One that is missing, stale or cut off does not. */
export function completeListingOf(node: Node | undefined): readonly LocalDataItem[] | null {
  const { engine, localData, hasStaleListing } = node?.machine ?? {};
  return engine && localData && !hasStaleListing && localData.length < MAX_LISTED_ITEMS ? localData : null;
}
