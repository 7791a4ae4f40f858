import { type ClusterOwnership, managedByOther } from '../another-owner.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { manualJoinHint, ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../commands.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  losingData,
  losslessStep,
  type NextStep,
  sentenceOf,
  withNextSteps,
} from '../diagnosis.ts';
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
export function ownershipOf({
  host,
  swarm,
  members,
  claim,
  owner,
  cluster,
}: OwnershipEvidence): 'ours' | 'nobody' | Diagnosis {
  const { engine, id, sshMachine } = host;
  const isClaimed = claim?.owner === owner && claim.cluster === cluster;
  if (engine === null) {
    // A cloud reports the claim even for an unreachable machine.
    if (isClaimed) return 'ours';
    // The swarm still lists an unreachable host. If the swarm is unreachable too, only the spec is available.
    const isListed = members === null ? sshMachine.line.pool !== null : members.some((m) => m.hostname === id);
    return swarm !== null && isListed && sshMachine.benchedAt === undefined ? 'ours' : 'nobody';
  }
  if (engine.nodeId === null) {
    if (claim && !isClaimed)
      return withNextSteps(
        managedByOther(claim),
        // The volume is an empty marker.
        losslessStep('if that controller is permanently gone, run ', ON_SERVER.removeVolume('skep-host'), ` on ${id}`),
      );
    // The engine is locked, or its certificate expired. If the swarm is unreachable too, only the spec is available.
    const isListed = members === null ? sshMachine.line.pool !== null : members.some((m) => m.hostname === id);
    const hasInactiveSwarmState = engine.holdsSwarm === true || (engine.swarm !== 'inactive' && isListed);
    return claim || (swarm !== null && hasInactiveSwarmState) ? 'ours' : 'nobody';
  }
  // skep has just initialized this swarm, and the record does not name it yet.
  if (swarm === null) return isClaimed ? 'ours' : unmanagedSwarmReason(host, cluster);
  const otherSwarmReason = host.recordOwner
    ? managedByOther(host.recordOwner, 'it is in another swarm: ')
    : engine.swarm === 'active'
      ? diagnosed('it is in another swarm, and skep only adds servers that are not in a swarm')
      : diagnosed('it is in another swarm, which is unreachable', leaveSwarmStep(id));
  if (host.swarm !== null && host.swarm !== swarm) return otherSwarmReason;
  if (members === null) {
    // A worker cannot report its swarm. Rely on having seen it in this one, or having just claimed it.
    const isSame = sshMachine.node === undefined ? isClaimed : sshMachine.node === engine.nodeId;
    // A manager restored from a backup has a different node ID than before.
    if (isSame || sshMachine.line.pool === MANAGERS) return 'ours';
    // The host may have rejoined this swarm.
    return host.recordOwner
      ? otherSwarmReason
      : diagnosed('skep cannot determine which swarm the server is in while no manager is reachable');
  }
  const isListed = members.some((m) => m.id === engine.nodeId);
  const wasMember = host.managers.some((manager) => members.some((m) => m.id === manager));
  return isListed || wasMember ? 'ours' : otherSwarmReason;
}

const leaveSwarmStep = (host: string): NextStep =>
  losingData(
    commandStep(
      'if that swarm is permanently gone, run ',
      ON_SERVER.forceLeaveSwarm(),
      ` on ${host}, which deletes the swarm's state there`,
    ),
  );

/**
 * Why a host in a swarm that this skep does not manage is left alone. Never suggests leaving that swarm, which may be
 * in use.
 */
function unmanagedSwarmReason({ recordOwner, sshMachine }: ObservedHost, cluster: ClusterName): Diagnosis {
  if (recordOwner) return managedByOther(recordOwner, 'it is in a swarm: ');
  const withManager = recordOwner === null ? '' : ' with a manager of that swarm';
  const adopt = SKEP.adopt(sshMachine.line.ssh, cluster, sshMachine.ssh);
  return diagnosed(
    'it is in a swarm that skep does not manage yet',
    commandStep('to adopt that swarm unchanged, run ', adopt, withManager),
  );
}

/**
 * Propagates a swarm's record owner, which only its managers know, to its other members. `recordOwners` is keyed by node ID.
 */
export const withRecordOwners = (
  hosts: readonly ObservedHost[],
  recordOwners: ReadonlyMap<string, ClusterOwnership | null>,
): readonly ObservedHost[] =>
  hosts.map((host) => {
    const [knownId] = [host.engine?.nodeId ?? '', ...host.managers].filter((id) => recordOwners.has(id));
    return knownId === undefined ? host : { ...host, recordOwner: recordOwners.get(knownId) ?? null };
  });

/**
 * Whether the swarm removed a member while it was down. Its engine tries to reconnect forever, and can only leave.
 * Excludes managers left behind by a recovery if they are a majority of the managers they know, since they could
 * continue the old swarm.
 */
function isForgotten({ engine, managers, sshMachine }: ObservedHost, members: readonly ListedMember[] | null): boolean {
  if (members === null || !engine || engine.nodeId === null) return false;
  // An engine that was only partitioned stays active, and runs its old tasks. Any other active one may have just joined.
  const isRemovedWorker = !engine.isManager && sshMachine.benchedAt !== undefined && sshMachine.node === engine.nodeId;
  if (engine.swarm === 'active' && !isRemovedWorker) return false;
  const isUnlisted = (id: string): boolean => members.every((m) => m.id !== id);
  return (
    isUnlisted(engine.nodeId) && (!engine.isManager || managers.filter(isUnlisted).length < majority(managers.length))
  );
}

/**
 * Whether only the claim remains of a host that was removed while it was unreachable, because an operator has since made it
 * leave the swarm. Its data was checked before that removal, and must not hold the cluster again.
 */
function hasOnlyStaleClaim(
  { id, engine, sshMachine }: ObservedHost,
  claim: Claim | null,
  members: readonly ListedMember[] | null,
): boolean {
  const isUnlisted = members?.every(({ hostname }) => hostname !== id) === true;
  return sshMachine.benchedAt !== undefined && engine?.swarm === 'inactive' && claim !== null && isUnlisted;
}

/** If a host's address points to another listed host, the response says nothing about the first. */
function ignoreIfMisdirected(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  messages: InventoryMessages,
): ObservedHost {
  const { id, hostname } = host;
  if (hostname === null || hostname === id || hosts.every((other) => other.id !== hostname)) return host;
  const detail = messages.misdirected(hostname);
  return { ...host, engine: null, detail, swarm: null, hostname: null, managers: [], containers: 0 };
}

/** Why an available host cannot be used. Null if it can. */
function reasonUnusable(
  host: ObservedHost,
  { metadata, spec }: ClusterSpec,
  messages: InventoryMessages,
): Diagnosis | string | null {
  const { containers = 0, id, engine, detail } = host;
  if (host.isBare)
    return spec.engine.version === null
      ? 'Docker is not installed on the server: install it, or set spec.engine.version to have skep install it'
      : null;
  if (engine === null) return `it is unreachable${detail ? ` (${detail})` : ''}: ${messages.unreachableHint}`;
  // The keys are locked or the certificate expired. No containers run in that state, and the host may be a manager that
  // a swarm needs for its quorum.
  if (engine.swarm === 'locked')
    return `it is in a locked swarm, which cannot be identified until the server is unlocked: ${REMEDIATION_COMMANDS.unlock(id, 'hosts')}`;
  if (engine.swarm !== 'inactive')
    return diagnosed(
      `it is in a swarm that cannot be identified (${engine.error ?? engine.swarm})`,
      leaveSwarmStep(id),
    );
  return containers === 0
    ? hostnameMismatchOf(host, messages)
    : `${containers} containers are running on the host, and skep only adds unused hosts: stop them, or ${manualJoinHint(id, metadata.name)}`;
}

/** Whether only the claim can determine the host's membership or its pool. */
export function needsClaim(host: ObservedHost, { members, swarm }: Pick<ObservedHosts, 'members' | 'swarm'>): boolean {
  const isIdentifiable = members !== null || host.sshMachine.node !== undefined;
  const isKnown = host.engine?.nodeId != null && swarm !== null && isIdentifiable;
  return (
    host.engine !== null && !(isKnown && (host.sshMachine.line.pool ?? poolLabel(memberOf(host, members))) !== null)
  );
}

export function classifyHosts(observed: ObservedHosts): ClassifiedHosts {
  const { hosts, members, claims, swarm, owner, cluster, spec, messages } = observed;
  const unmanaged: UnmanagedResource[] = [];
  const refused: RefusedMachine[] = [];
  const owned = hosts.flatMap((observedHost) => {
    const host = ignoreIfMisdirected(observedHost, hosts, messages);
    const { id, sshMachine } = host;
    // A response from a different host says nothing about this one.
    const claim = (host === observedHost && claims.get(id)) || null;
    const ownership = ownershipOf({ host, swarm, members, claim, owner, cluster });
    if (ownership === 'ours') {
      const machine = machineOf(host, claim, observed);
      const isRemoved = isForgotten(host, members) || hasOnlyStaleClaim(host, claim, members);
      return [{ host, machine: isRemoved ? { ...machine, isForgotten: true as const } : machine }];
    }
    if (ownership !== 'nobody') unmanaged.push({ what: `host ${id}`, why: sentenceOf(ownership) });
    const reason = ownership === 'nobody' ? reasonUnusable(host, spec, messages) : ownership;
    const isUnmanagedSwarm =
      swarm === null && ownership !== 'nobody' && host.recordOwner === null && host.swarm !== null;
    if (reason !== null && sshMachine.isDeclared && sshMachine.benchedAt === undefined)
      refused.push({
        id,
        ...(typeof reason === 'string' ? { why: reason } : { why: sentenceOf(reason), diagnosis: reason }),
        ...(isUnmanagedSwarm && host.swarm && { unkept: host.swarm }),
      });
    return [];
  });
  return { owned, unmanaged: unmanaged, refused };
}
