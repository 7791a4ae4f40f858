import { type ClusterOwnership, otherOwnerMessage } from '../another-owner.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { manualJoinHint, ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../commands.ts';
import { type ClusterName, MANAGERS, type SwarmId } from '../ids.ts';
import type { RefusedMachine, UnmanagedResource } from '../observed.ts';
import { majority } from '../swarm/quorum.ts';
import { type ClassifiedHosts, machineOf } from './host-view.ts';
import type { InventoryMessages } from './inventory.ts';
import {
  type Claim,
  hostnameMismatchOf,
  type ListedMember,
  memberOf,
  type ObservedHost,
  type ObservedHosts,
  poolLabel,
} from './observed-host.ts';

/**
 * Decides which existing hosts belong to a cluster, from each engine's own state, the swarm's node list and the host's
 * claim. Pure, so that real and simulated hosts share this code.
 */

interface OwnershipEvidence {
  readonly host: ObservedHost;
  /** The swarm that the record names. */
  readonly swarm: SwarmId | null;
  /** Null if no manager of this swarm is reachable. */
  readonly members: readonly ListedMember[] | null;
  readonly claim: Claim | null;
  readonly owner: string;
  readonly cluster: ClusterName;
}

/**
 * Returns `ours` if the host belongs to this cluster, `nobody` if it is available, and otherwise the reason why it
 * belongs elsewhere. skep never modifies a host that is not its own.
 */
export function ownershipOf({ host, swarm, members, claim, owner, cluster }: OwnershipEvidence): string {
  const { engine, id, place } = host;
  const isClaimed = claim?.owner === owner && claim.cluster === cluster;
  if (engine === null) {
    // A cloud reports the claim even for an unreachable machine.
    if (isClaimed) return 'ours';
    // The swarm still lists an unreachable host. If the swarm is unreachable too, only the spec is available.
    const isListed = members === null ? place.line.pool !== null : members.some((m) => m.hostname === id);
    return swarm !== null && isListed && place.benchedAt === undefined ? 'ours' : 'nobody';
  }
  if (engine.nodeId === null) {
    if (claim && !isClaimed)
      return `${otherOwnerMessage(claim)}; if that controller is permanently gone, run ${ON_SERVER.removeVolume('skep-host')} on ${id}`;
    // The engine is locked, or its certificate expired. If the swarm is unreachable too, only the spec is available.
    const isListed = members === null ? place.line.pool !== null : members.some((m) => m.hostname === id);
    const isMute = engine.holdsSwarm === true || (engine.swarm !== 'inactive' && isListed);
    return claim || (swarm !== null && isMute) ? 'ours' : 'nobody';
  }
  // skep has just initialized this swarm, and the record does not name it yet.
  if (swarm === null) return isClaimed ? 'ours' : unmanagedSwarmReason(host, cluster);
  const elsewhere = host.keeper
    ? `it is in another swarm: ${otherOwnerMessage(host.keeper)}`
    : engine.swarm === 'active'
      ? 'it is in another swarm, and skep only adds servers that are not in a swarm'
      : `it is in another swarm, which is unreachable: if that swarm is permanently gone, run ${ON_SERVER.forceLeaveSwarm()} on ${id}`;
  if (host.swarm !== null && host.swarm !== swarm) return elsewhere;
  if (members === null) {
    // A worker cannot report its swarm. Rely on having seen it in this one, or having just claimed it.
    const isSame = place.node === undefined ? isClaimed : place.node === engine.nodeId;
    // A manager restored from a backup has a different node ID than before.
    if (isSame || place.line.pool === MANAGERS) return 'ours';
    // The host may have rejoined this swarm.
    return host.keeper ? elsewhere : 'skep cannot determine which swarm the server is in while no manager is reachable';
  }
  const isListed = members.some((m) => m.id === engine.nodeId);
  const wasOurs = host.managers.some((manager) => members.some((m) => m.id === manager));
  return isListed || wasOurs ? 'ours' : elsewhere;
}

/**
 * Why a host in a swarm that this skep does not manage is left alone. Never suggests leaving that swarm, which may be
 * in use.
 */
function unmanagedSwarmReason({ keeper, place }: ObservedHost, cluster: ClusterName): string {
  if (keeper) return `it is in a swarm: ${otherOwnerMessage(keeper)}`;
  const withManager = keeper === null ? '' : ' with a manager of that swarm';
  return `it is in a swarm that skep does not manage yet: to adopt that swarm unchanged, run ${SKEP.adopt(place.line.ssh, cluster, place.ssh)}${withManager}`;
}

/**
 * Propagates a swarm's record owner, which only its managers know, to its other members. `keepers` is keyed by node ID.
 */
export const withRecordOwners = (
  hosts: readonly ObservedHost[],
  keepers: ReadonlyMap<string, ClusterOwnership | null>,
): readonly ObservedHost[] =>
  hosts.map((host) => {
    const [knows] = [host.engine?.nodeId ?? '', ...host.managers].filter((id) => keepers.has(id));
    return knows === undefined ? host : { ...host, keeper: keepers.get(knows) ?? null };
  });

/**
 * Whether the swarm removed a member while it was down. Its engine tries to reconnect forever, and can only leave.
 * Excludes managers left behind by a recovery if they are a majority of the managers they know, since they could
 * continue the old swarm.
 */
function isForgotten({ engine, managers }: ObservedHost, members: readonly ListedMember[] | null): boolean {
  if (members === null || !engine || engine.nodeId === null || engine.swarm === 'active') return false;
  const isOut = (id: string): boolean => members.every((m) => m.id !== id);
  return isOut(engine.nodeId) && (!engine.isManager || managers.filter(isOut).length < majority(managers.length));
}

/** If a host's address points to another listed host, the response says nothing about the first. */
function ignoreIfMisdirected(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  words: InventoryMessages,
): ObservedHost {
  const { id, hostname } = host;
  if (hostname === null || hostname === id || hosts.every((other) => other.id !== hostname)) return host;
  const detail = words.leadsTo(hostname);
  return { ...host, engine: null, detail, swarm: null, hostname: null, managers: [], containers: 0 };
}

/** Why an available host cannot be used. Null if it can. */
function reasonUnusable(host: ObservedHost, { metadata, spec }: ClusterSpec, words: InventoryMessages): string | null {
  const { containers = 0, id, engine, detail } = host;
  if (host.isBare)
    return spec.engine.version === null
      ? 'Docker is not installed on the server: install it, or set spec.engine.version to have skep install it'
      : null;
  if (engine === null) return `it is unreachable${detail ? ` (${detail})` : ''}: ${words.wakeUp}`;
  // The keys are locked or the certificate expired. No containers run in that state, and the host may be a manager that
  // a swarm needs for its quorum.
  if (engine.swarm === 'locked')
    return `it is in a locked swarm, which cannot be identified until the server is unlocked: ${REMEDIATION_COMMANDS.unlock(id, 'hosts')}`;
  if (engine.swarm !== 'inactive')
    return `it is in a swarm that cannot be identified (${engine.error ?? engine.swarm}): if that swarm is permanently gone, run ${ON_SERVER.forceLeaveSwarm()} on ${id}`;
  return containers === 0
    ? hostnameMismatchOf(host, words)
    : `${containers} containers are running on the host, and skep only adds unused hosts: stop them, or ${manualJoinHint(id, metadata.name)}`;
}

/** Whether only the claim can determine the host's membership or its pool. */
export function needsClaim(host: ObservedHost, { members, swarm }: Pick<ObservedHosts, 'members' | 'swarm'>): boolean {
  const isMet = members !== null || host.place.node !== undefined;
  const isKnown = host.engine?.nodeId != null && swarm !== null && isMet;
  return host.engine !== null && !(isKnown && (host.place.line.pool ?? poolLabel(memberOf(host, members))) !== null);
}

export function classifyHosts(all: ObservedHosts): ClassifiedHosts {
  const { hosts, members, claims, swarm, owner, cluster, spec, words } = all;
  const strangers: UnmanagedResource[] = [];
  const refused: RefusedMachine[] = [];
  const ours = hosts.flatMap((seen) => {
    const host = ignoreIfMisdirected(seen, hosts, words);
    const { id, place } = host;
    // A response from a different host says nothing about this one.
    const claim = (host === seen && claims.get(id)) || null;
    const whose = ownershipOf({ host, swarm, members, claim, owner, cluster });
    if (whose === 'ours') {
      const machine = machineOf(host, claim, all);
      return [{ host, machine: isForgotten(host, members) ? { ...machine, isForgotten: true as const } : machine }];
    }
    if (whose !== 'nobody') strangers.push({ what: `host ${id}`, why: whose });
    const why = whose === 'nobody' ? reasonUnusable(host, spec, words) : whose;
    const isUnkept = swarm === null && whose !== 'nobody' && host.keeper === null && host.swarm !== null;
    if (why !== null && place.isDeclared && place.benchedAt === undefined)
      refused.push({ id, why, ...(isUnkept && host.swarm && { unkept: host.swarm }) });
    return [];
  });
  return { ours, strangers, refused };
}
