import { type Keeper, whoseItIs } from '../another-owner.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { bringIn, CURES, ON_SERVER, SKEP } from '../commands.ts';
import { type ClusterName, MANAGERS, type SwarmId } from '../ids.ts';
import type { RefusedMachine, Stranger } from '../observed.ts';
import { majority } from '../swarm/quorum.ts';
import { machineOf, type WhoseHosts } from './host-view.ts';
import type { InventoryWords } from './inventory.ts';
import {
  type Claim,
  type HostsSeen,
  type ListedMember,
  memberOf,
  misnomerOf,
  poolLabel,
  type SeenHost,
} from './seen-host.ts';

/**
 * Judges which hosts are machines of a cluster, when the hosts were there before skep. It uses what each engine says
 * about itself, what the swarm lists, and which cluster claims the host. Pure, so that real and simulated hosts are
 * judged by the same code.
 */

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

/** Whether only a claim can say that a host serves here, or in which pool. */
export function needsClaim(host: SeenHost, { members, swarm }: Pick<HostsSeen, 'members' | 'swarm'>): boolean {
  const isMet = members !== null || host.place.node !== undefined;
  const isKnown = host.engine?.nodeId != null && swarm !== null && isMet;
  return host.engine !== null && !(isKnown && (host.place.line.pool ?? poolLabel(memberOf(host, members))) !== null);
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
