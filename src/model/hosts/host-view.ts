import { type Keeper, whoseItIs } from '../another-owner.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { bringIn, CURES, ON_SERVER, SKEP } from '../commands.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId, type SwarmId } from '../ids.ts';
import { machineHashOf } from '../machine-hash.ts';
import type { EngineView, InfrastructureView, Machine, RefusedMachine, Stranger } from '../observed.ts';
import { LABEL } from '../swarm/labels.ts';
import { majority } from '../swarm/quorum.ts';
import type { SshMachine } from './host-places.ts';
import type { InventoryWords } from './inventory.ts';
import type { Silence } from './silence.ts';

/**
 * Judges which hosts are machines of a cluster, when the hosts were there before skep. It uses what each engine says
 * about itself, what the swarm lists, and which cluster claims the host. Pure, so that real and simulated hosts are
 * judged by the same code.
 */

/** A host as its own engine describes it. */
export interface SeenHost {
  readonly place: SshMachine;
  readonly id: MachineId;
  /** Null: the engine does not answer, and `detail` says why. */
  readonly engine: EngineView | null;
  readonly detail: string | null;
  /** What ssh tells of a silent host. Missing: the engine answers, or ssh has not said anything yet. */
  readonly silence?: Silence;
  /** skep stopped its engine. Missing: it did not. */
  readonly isOff?: true;
  /** Set when the host has no Docker and never had one. Missing: it has Docker, or skep cannot tell. */
  readonly isBare?: true;
  /** The swarm that the host is in, as only managers say it. Null: the host is not a manager, or in no swarm. */
  readonly swarm: SwarmId | null;
  /** The host's own name. Null: skep has not heard it. */
  readonly hostname: string | null;
  /** The ids by which its engine knows the managers of its swarm. */
  readonly managers: readonly string[];
  /** Whose record its swarm has. Null: the swarm has none. Missing: skep does not know. */
  readonly keeper?: Keeper | null;
  /** How many containers run there, whatever started them. Missing: skep did not count them. */
  readonly containers?: number;
}

/** A member as a manager of the record's swarm lists it. */
export interface ListedMember {
  readonly id: NodeId;
  readonly hostname: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly address: string | null;
  /** Null: the member is not a manager. Missing: skep did not ask. */
  readonly manager?: { readonly reachability: string } | null;
}

/** The mark that a host serves a cluster before it is in the cluster's swarm. */
export interface Claim {
  readonly owner: string;
  readonly cluster: string;
  readonly pool: string;
  readonly zone: string;
  readonly hash: string;
  /** ms since the epoch. */
  readonly since: number;
}

interface Case {
  readonly host: SeenHost;
  /** The swarm that the record names. */
  readonly swarm: SwarmId | null;
  /** Null: no manager of this swarm answers. */
  readonly members: readonly ListedMember[] | null;
  readonly claim: Claim | null;
  readonly owner: string;
  readonly cluster: ClusterName;
}

/**
 * Whether a host serves this cluster. `ours`: it does. `nobody`: it stands by. Any other text says why the host belongs
 * elsewhere. skep does nothing to a host that does not serve it.
 */
export function judge({ host, swarm, members, claim, owner, cluster }: Case): string {
  const { engine, id, place } = host;
  const isClaimed = claim?.owner === owner && claim.cluster === cluster;
  if (engine === null) {
    // A cloud says it also of a machine that is silent.
    if (isClaimed) return 'ours';
    // The swarm knows a silent host. While the swarm is silent too, skep has only the document.
    const isListed = members === null ? place.line.pool !== null : members.some((m) => m.hostname === id);
    return swarm !== null && isListed && place.benchedAt === undefined ? 'ours' : 'nobody';
  }
  if (engine.nodeId === null) {
    if (claim && !isClaimed)
      return `${whoseItIs(claim)}; if that skep is gone for good, run ${ON_SERVER.removeVolume('skep-host')} on ${id}`;
    // The engine is locked, or its certificate expired. While the swarm is silent too, skep has only the document.
    const isListed = members === null ? place.line.pool !== null : members.some((m) => m.hostname === id);
    const isMute = engine.holdsSwarm === true || (engine.swarm !== 'inactive' && isListed);
    return claim || (swarm !== null && isMute) ? 'ours' : 'nobody';
  }
  // skep founded this swarm a moment ago, and the record does not name it yet.
  if (swarm === null) return isClaimed ? 'ours' : inSwarmOf(host, cluster);
  const elsewhere = host.keeper
    ? `it is in another swarm: ${whoseItIs(host.keeper)}`
    : engine.swarm === 'active'
      ? 'it is in another swarm, and skep takes only servers that are in none'
      : `it is in another swarm, which it does not reach: if that swarm is gone for good, run ${ON_SERVER.forceLeaveSwarm()} on ${id}`;
  if (host.swarm !== null && host.swarm !== swarm) return elsewhere;
  if (members === null) {
    // A worker cannot say which swarm it is in: skep saw it in this one, or took it a moment ago.
    const isSame = place.node === undefined ? isClaimed : place.node === engine.nodeId;
    // A manager into which a backup was put is another member than before.
    if (isSame || place.line.pool === MANAGERS) return 'ours';
    // It may have joined this swarm again.
    return host.keeper ? elsewhere : 'skep cannot tell in which swarm it is while no manager answers';
  }
  const isListed = members.some((m) => m.id === engine.nodeId);
  const wasOurs = host.managers.some((manager) => members.some((m) => m.id === manager));
  return isListed || wasOurs ? 'ours' : elsewhere;
}

/** Why a host stays as it is whose swarm this skep does not keep. Nobody is told to leave that swarm: it may live. */
function inSwarmOf({ keeper, place }: SeenHost, cluster: ClusterName): string {
  if (keeper) return `it is in a swarm: ${whoseItIs(keeper)}`;
  const withManager = keeper === null ? '' : ' with a manager of that swarm';
  return `it is in a swarm that skep does not keep yet: to keep that swarm as it is, run ${SKEP.adopt(place.line.ssh, cluster, place.ssh)}${withManager}`;
}

/**
 * Tells the other members of a swarm whose record it has, since only its managers know: `keepers` by the ids of their
 * nodes.
 */
export const withKeepers = (
  hosts: readonly SeenHost[],
  keepers: ReadonlyMap<string, Keeper | null>,
): readonly SeenHost[] =>
  hosts.map((host) => {
    const [knows] = [host.engine?.nodeId ?? '', ...host.managers].filter((id) => keepers.has(id));
    return knows === undefined ? host : { ...host, keeper: keepers.get(knows) ?? null };
  });

/**
 * Whether a member was away when its swarm removed it from the node list. Its engine asks for that swarm for ever, and
 * can only leave. This does not hold for managers that were left behind when a swarm was begun again: they could go on
 * with the old swarm if they are a majority of the managers that they know.
 */
function isForgotten({ engine, managers }: SeenHost, members: readonly ListedMember[] | null): boolean {
  if (members === null || !engine || engine.nodeId === null || engine.swarm === 'active') return false;
  const isOut = (id: string): boolean => members.every((m) => m.id !== id);
  return isOut(engine.nodeId) && (!engine.isManager || managers.filter(isOut).length < majority(managers.length));
}

/**
 * If the way to a host leads to another host that has a line of its own, the answer says nothing about the first host.
 */
function asItself(host: SeenHost, hosts: readonly SeenHost[], words: InventoryWords): SeenHost {
  const { id, hostname } = host;
  if (hostname === null || hostname === id || hosts.every((other) => other.id !== hostname)) return host;
  const detail = words.leadsTo(hostname);
  return { ...host, engine: null, detail, swarm: null, hostname: null, managers: [], containers: 0 };
}

/** Set when a host has another name than it is listed by, with what the operator can do. Null: the names agree. */
const misnomerOf = ({ id, hostname }: SeenHost, words: InventoryWords): string | null =>
  hostname === null || hostname === id ? null : words.isNamed(hostname, id);

/** Why skep cannot take a host that stands by. Null: it can. */
function unfitnessOf(host: SeenHost, { metadata, spec }: ClusterSpec, words: InventoryWords): string | null {
  const { containers = 0, id, engine, detail } = host;
  if (host.isBare)
    return spec.engine.version === null
      ? 'there is no Docker: install it, or declare spec.engine.version, and skep does'
      : null;
  if (engine === null) return `it does not answer${detail ? ` (${detail})` : ''}: ${words.wakeUp}`;
  // Its keys are locked, or its certificate ended. No container runs there then, and it may be a manager that a swarm
  // needs for its majority.
  if (engine.swarm === 'locked')
    return `it is in a swarm, and its keys are locked, so it cannot say in which: ${CURES.unlock(id, 'hosts')}`;
  if (engine.swarm !== 'inactive')
    return `it is in a swarm, and cannot say in which (${engine.error ?? engine.swarm}): if that swarm is gone for good, run ${ON_SERVER.forceLeaveSwarm()} on ${id}`;
  return containers === 0
    ? misnomerOf(host, words)
    : `${containers} containers run there, and skep takes only unused hosts: stop them, or ${bringIn(id, metadata.name)}`;
}

/** What skep asks only of hosts that serve the cluster. */
export type MoreOfHost = Pick<Machine, 'things' | 'stale' | 'signs' | 'restart' | 'disk'>;

export interface HostsSeen {
  readonly hosts: readonly SeenHost[];
  readonly members: readonly ListedMember[] | null;
  /** The claims that skep read, see `needsClaim`. */
  readonly claims: ReadonlyMap<MachineId, Claim | null>;
  /** The swarm that the record names. */
  readonly swarm: SwarmId | null;
  readonly owner: string;
  readonly cluster: ClusterName;
  readonly spec: ClusterSpec;
  readonly words: InventoryWords;
}

/** Whether only a claim can say that a host serves here, or in which pool. */
export function needsClaim(host: SeenHost, { members, swarm }: Pick<HostsSeen, 'members' | 'swarm'>): boolean {
  const isMet = members !== null || host.place.node !== undefined;
  const isKnown = host.engine?.nodeId != null && swarm !== null && isMet;
  return host.engine !== null && !(isKnown && (host.place.line.pool ?? poolLabel(memberOf(host, members))) !== null);
}

export interface WhoseHosts {
  readonly ours: readonly { readonly host: SeenHost; readonly machine: Machine }[];
  /** The hosts of the document that no pool can take. */
  readonly refused: readonly RefusedMachine[];
  readonly strangers: readonly Stranger[];
}

export function whoseHosts(all: HostsSeen): WhoseHosts {
  const { hosts, members, claims, swarm, owner, cluster, spec, words } = all;
  const strangers: Stranger[] = [];
  const refused: RefusedMachine[] = [];
  const ours = hosts.flatMap((seen) => {
    const host = asItself(seen, hosts, words);
    const { id, place } = host;
    // An answer of another host tells nothing of this one.
    const claim = (host === seen && claims.get(id)) || null;
    const whose = judge({ host, swarm, members, claim, owner, cluster });
    if (whose === 'ours') {
      const machine = machineOf(host, claim, all);
      return [{ host, machine: isForgotten(host, members) ? { ...machine, isForgotten: true as const } : machine }];
    }
    if (whose !== 'nobody') strangers.push({ what: `host ${id}`, why: whose });
    const why = whose === 'nobody' ? unfitnessOf(host, spec, words) : whose;
    const isUnkept = swarm === null && whose !== 'nobody' && host.keeper === null && host.swarm !== null;
    if (why !== null && place.isDeclared && place.benchedAt === undefined)
      refused.push({ id, why, ...(isUnkept && host.swarm && { unkept: host.swarm }) });
    return [];
  });
  return { ours, strangers, refused };
}

/** @param more what skep asked of the hosts that serve the cluster */
export function viewHosts(
  seen: HostsSeen,
  { ours, strangers, refused }: WhoseHosts,
  more: ReadonlyMap<MachineId, MoreOfHost>,
): InfrastructureView {
  const benched = seen.hosts
    .filter(({ place }) => place.isDeclared && place.benchedAt !== undefined)
    .map(({ id }) => id);
  const machines = ours.map(({ machine }) => ({ ...machine, ...more.get(machine.id) }));
  const all = [...machines, ...withoutPlace(seen)];
  return {
    machines: all.sort((a, b) => (a.id < b.id ? -1 : 1)),
    // Hosts have no infrastructure of skep's.
    shared: { state: 'ready', differences: [], forwardTo: null, leftovers: 0, images: {} },
    strangers,
    ...(benched.length > 0 && { benched }),
    ...(refused.length > 0 && { refused }),
  };
}

/** The pool that skep wrote on an admitted member. */
const poolLabel = (member: ListedMember | null): string | null => member?.labels[LABEL.pool] ?? null;

export const memberOf = ({ id, engine }: SeenHost, members: readonly ListedMember[] | null): ListedMember | null =>
  members?.find((m) => (engine?.nodeId ? m.id === engine.nodeId : m.hostname === id)) ?? null;

function machineOf(host: SeenHost, claim: Claim | null, { members, spec, words }: HostsSeen): Machine {
  const { id, place, engine, detail } = host;
  const { line, isDeclared } = place;
  const misnomer = misnomerOf(host, words);
  const member = memberOf(host, members);
  const pool = line.pool ?? poolLabel(member) ?? claim?.pool ?? null;
  // Only a cloud says of a machine that is silent whose it is.
  const isNew = host.isBare === true && claim !== null;
  return {
    id,
    pool: pool ?? '',
    zone: line.zone,
    address: line.address ?? member?.address ?? null,
    hash: machineHashOf(spec, pool ?? ''),
    // skep leaves a spare alone while it does not know the spare's pool. Everything that skep knows about a silent host
    // is found by the host's name.
    state: misnomer !== null || pool === null ? 'unknown' : host.isOff || isNew ? 'stopped' : 'running',
    neverStarted: isNew,
    createdAt: claim?.since ?? 0,
    engine,
    detail: misnomer ?? detail,
    ...(host.silence && { silence: isDeclared ? host.silence : withoutLine(host.silence) }),
    // Another host joins before this one goes.
    ...(!isDeclared && { leaving: { cause: 'undeclared', at: null } }),
  };
}

const withoutLine = (silence: Silence): Silence =>
  silence.kind === 'host-key-changed' ? { kind: 'former-host-key-changed' } : silence;

/**
 * Null: the declared version runs. For `28.5.2+dfsg4` a document has only the numbers, and may leave out the last
 * number.
 */
export function otherEngine({ version }: Pick<EngineView, 'version'>, wanted: string | null): string | null {
  const runs = /^[\d.]+/.exec(version)?.[0] ?? '';
  if (wanted === null || runs === wanted || runs.startsWith(`${wanted}.`)) return null;
  return `its engine is ${runs}, declared ${wanted}`;
}

/**
 * Whether skep drained the member to give it another engine. skep also has to finish that, even after a restart in
 * between.
 */
export const isInHand = (member: ListedMember | null): boolean =>
  member?.labels[LABEL.intent]?.startsWith('replace') ?? false;

/** What differs between a host's engine and the declared version. Null: nothing, or skep cannot tell. */
export function staleEngine(engine: EngineView | null, member: ListedMember | null, wanted: string): string | null {
  if (engine !== null) return otherEngine(engine, wanted);
  return isInHand(member) ? `its engine does not answer, declared ${wanted}` : null;
}

/** Members that skep labelled and cannot reach, because their lines were lost. skep must not take them for gone. */
function withoutPlace({ members, hosts, spec, words }: HostsSeen): readonly Machine[] {
  const ids = new Set(hosts.flatMap(({ engine }) => engine?.nodeId ?? []));
  const names = new Set<string>(hosts.map(({ id }) => id));
  return (members ?? [])
    .flatMap((member) => {
      const pool = poolLabel(member);
      return pool === null || ids.has(member.id) || names.has(member.hostname) ? [] : [{ member, pool }];
    })
    .map(({ member, pool }) => ({
      id: member.hostname as MachineId,
      pool,
      zone: member.labels[LABEL.zone] ?? '',
      address: member.address,
      hash: machineHashOf(spec, pool),
      state: 'unknown',
      neverStarted: false,
      createdAt: 0,
      engine: null,
      detail: words.lacks('it'),
    }));
}
