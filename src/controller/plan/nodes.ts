import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { CURES } from '../../model/commands.ts';
import type { DesiredPool } from '../../model/desired.ts';
import { tellSilent } from '../../model/hosts/silence.ts';
import type { InfrastructureView, Machine } from '../../model/observed.ts';
import { areTheirs, traitsOf } from '../../model/provider-traits.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';

/**
 * The node labels in which skep notes what it did with a node, and in which operators tell skep what to leave alone.
 */

/** The intent of an outdated node that skep paused so that tasks move only once. */
export const HOLD_BACK = 'hold-back';

/** The intent that skep wrote on a member: `remove` of `remove:7`. */
export const intentOf = (member: Member): string | null => member.labels[LABEL.intent]?.split(':')[0] ?? null;

/** The member joined and skep has not admitted it yet: it has no labels and is not active. */
export const isJoining = (member: Member): boolean => member.labels[LABEL.pool] === undefined;

/** `skep.hold=<why>`: an operator wants skep to leave this node alone. */
export const keptByLabel = (member: Member | null): string | null => member?.labels[LABEL.hold] ?? null;

/**
 * The labels of an admitted node of this pool. Labels of skep and the spec replace labels of the same name that others
 * put there.
 * @param retired keys that the spec declared and no longer declares
 */
export function labelsFor(
  pool: DesiredPool,
  machine: Machine,
  member: Member,
  retired: readonly string[] = [],
): Readonly<Record<string, string>> {
  const isForeign = (key: string): boolean => !key.startsWith('skep.') && !retired.includes(key);
  const foreign = Object.fromEntries(Object.entries(member.labels).filter(([key]) => isForeign(key)));
  return { ...foreign, ...ownLabels(pool, machine, member) };
}

/** Those labels that skep sets, with those of the spec, and the labels in which operators tell skep something. */
export function ownLabels(
  pool: DesiredPool,
  machine: Pick<Machine, 'zone'>,
  member: Pick<Member, 'labels'>,
): Readonly<Record<string, string>> {
  const { [LABEL.hold]: hold, [LABEL.data]: data } = member.labels;
  // The spec's labels cannot have skep's keys, so the order changes nothing. They come last, since V8 took twenty times
  // as long for keys that are written after a spread.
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

/** A machine and the member that its own engine names (safety.md 1). */
export interface Node {
  readonly machine: Machine;
  /** Null: the swarm lists no member for the machine, or skep cannot tell which one it is. */
  readonly member: Member | null;
  /** Null: its pool is not declared. */
  readonly pool: DesiredPool | null;
  readonly stage: Stage;
}

interface Joined extends Omit<Node, 'stage' | 'member'> {
  readonly member: Member;
}

/**
 * The stages of a node between its first boot and its end. The first row that fits counts. The first table asks the
 * machine, the second one the member as the swarm lists it.
 */
const MACHINE_STAGES = [
  ['unseen', 'the look at its machine failed', ({ state }) => state === 'unknown'],
  ['stopped', 'its machine is stopped', ({ state }) => state === 'stopped'],
  ['booting', 'its machine boots', ({ state }) => state === 'booting'],
  ['silent', 'its machine runs and its engine does not answer', ({ engine }) => engine === null],
] as const satisfies readonly Row<Machine>[];

const MEMBER_STAGES = [
  ['down', 'the swarm does not hear of it', ({ member }) => member.state === 'down' || member.state === 'disconnected'],
  ['unsure', 'the swarm has a new leader and has not heard of it yet', ({ member }) => member.state === 'unknown'],
  ['joining', 'it joined and skep has not admitted it yet', ({ member }) => isJoining(member)],
  [
    'unreachable',
    'it is a manager that the others do not reach',
    ({ member }) => member.role === 'manager' && member.manager?.reachability !== 'reachable',
  ],
  ['demoted', 'it was a manager and is out of raft', ({ member, pool }) => pool?.role === 'manager' && !member.manager],
  ['leaving', 'skep drains it, and then it goes', ({ member }) => isGoing(member)],
  [
    'apart',
    'its engine says that it takes no part in the swarm, which has not noticed yet',
    ({ machine }) => machine.engine !== null && machine.engine.swarm !== 'active',
  ],
  ['held-back', 'it is outdated, serves, and takes no new tasks', ({ member }) => intentOf(member) === HOLD_BACK],
  ['unsettled', 'its labels are not those of its pool yet', (node) => isUnsettled(node)],
  [
    'aside',
    'an operator drained or paused it',
    ({ member, pool }) => member.availability !== 'active' && pool?.availability !== 'drain',
  ],
] as const satisfies readonly Row<Joined>[];

type Row<T> = readonly [stage: string, means: string, fits: (one: T) => boolean];
export type Stage = (typeof MACHINE_STAGES)[number][0] | (typeof MEMBER_STAGES)[number][0] | 'outside' | 'serving';

/**
 * `outside`: the engine answers and the swarm lists no member for it. `serving`: no row fits, and nothing is wrong with
 * the node.
 */
function stageOf(machine: Machine, member: Member | null, pool: DesiredPool | null): Stage {
  const ofMachine = MACHINE_STAGES.find(([, , fits]) => fits(machine));
  if (ofMachine) return ofMachine[0];
  if (member === null) return 'outside';
  return MEMBER_STAGES.find(([, , fits]) => fits({ machine, member, pool }))?.[0] ?? 'serving';
}

const isGoing = (member: Member): boolean => ['remove', 'replace'].includes(intentOf(member) ?? '');

/** The declared drain is not set on the node yet, or another skep wrote its intent. */
const isUnsettled = ({ member, pool }: Joined): boolean =>
  intentOf(member) !== null || (pool?.availability === 'drain' && member.labels[LABEL.availability] === undefined);

/** The node serves, or would serve if it had tasks. Budgets count such nodes. */
export const isAvailable = ({ stage }: Node): boolean => stage === 'serving' || stage === 'held-back';

export const isAdmitted = ({ member }: Node): boolean => member !== null && !isJoining(member);

/** skep began to drain the node, whatever happened to it since. */
export const isLeaving = ({ member }: Pick<Node, 'member'>): boolean => member !== null && isGoing(member);

/**
 * skep is bringing the machine up to date. Its engine stops for that, for as long as it takes. While such a machine
 * cannot be reached, it is not known as stale, and heals like any other.
 */
export const isBeingUpgraded = ({ machine, member }: Pick<Node, 'machine' | 'member'>): boolean =>
  machine.stale !== undefined && isLeaving({ member });

/** All machines with their members, by name. */
export function nodesOf(
  { machines }: Pick<InfrastructureView, 'machines'>,
  swarm: SwarmView | null,
  pools: readonly DesiredPool[] = [],
): readonly Node[] {
  const members = swarm?.members ?? [];
  const byId = new Map<string, Member>(members.map((m) => [m.id, m]));
  const claimed = new Set(machines.flatMap((m) => m.engine?.nodeId ?? []));
  const byName = new Map(pools.map((pool) => [pool.name, pool]));
  return [...machines]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map((machine) => {
      const said = machine.engine?.nodeId;
      const member = said ? (byId.get(said) ?? null) : byHint(machine, members, claimed);
      const pool = byName.get(machine.pool) ?? null;
      return { machine, member, pool, stage: stageOf(machine, member, pool) };
    });
}

/**
 * While an engine cannot say which member it is, the host name tells it, if exactly one member has that name and no
 * engine claims that member.
 */
function byHint(machine: Machine, members: readonly Member[], claimed: ReadonlySet<string>): Member | null {
  if (!isMute(machine)) return null;
  const named = members.filter((m) => m.hostname === machine.id && !claimed.has(m.id));
  return named.length === 1 ? (named[0] ?? null) : null;
}

/**
 * The engine does not answer, or cannot say which member it is: it is locked, has an error such as an expired
 * certificate, or is on its way into the swarm.
 */
export const isMute = ({ engine }: Machine): boolean =>
  engine === null || (engine.nodeId === null && engine.swarm !== 'inactive' && engine.swarm !== 'active');

/**
 * The node's certificate ended while its engine was off, so it was not renewed. These words are from swarmkit
 * (ca/certificates.go) and moby (daemon/cluster/errors.go). They use other words for a certificate that is not valid
 * yet because a clock is behind.
 */
export const isExpired = ({ engine }: Machine): boolean =>
  engine?.swarm === 'error' && /not valid after|certificates have expired/.test(engine.error ?? '');

/**
 * Members that belong to no machine of the cluster. A machine that cannot say which member it is keeps all members of
 * its name.
 */
export function membersWithoutMachine(nodes: readonly Node[], swarm: SwarmView): readonly Member[] {
  const owned = new Set(nodes.map((n) => n.member?.id));
  const mute = new Set<string>(nodes.flatMap(({ machine }) => (isMute(machine) ? machine.id : [])));
  return swarm.members.filter((m) => !owned.has(m.id) && !mute.has(m.hostname));
}

/**
 * Whether skep made this member: it has skep's labels, or it still joins under a name that skep gives. Other members
 * are strangers.
 */
export function isOurs(member: Member, spec: ClusterSpec): boolean {
  if (!isJoining(member) || intentOf(member) !== null) return true;
  return member.availability === 'pause' && traitsOf(spec).isHostname(member.hostname, spec);
}

/** Why the swarm is to forget a member without a machine. A server that was there before skep is only out of service. */
export const whyGone = ({ spec }: ClusterSpec): string =>
  areTheirs(spec.provider) ? 'it is out of service' : 'its machine is gone';

/** The text for a machine that runs while its engine is silent. */
export function describeSilence(machine: Machine): string {
  const { id, detail, isPaused, silence } = machine;
  if (isPaused) return `${id} is paused, and ${CURES.unpause(id)} ends that`;
  if (silence) return tellSilent([machine], '').why;
  return `the engine of ${id} does not answer${detail ? ` (${detail})` : ''}`;
}
