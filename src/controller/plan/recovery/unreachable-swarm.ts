import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { REMEDIATION_COMMANDS, type RecoverOptions, SKEP } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import {
  describeUnreachableServers,
  outageEvidenceOf,
  type UnreachableServer,
} from '../../../model/hosts/unreachable-cause.ts';
import { MANAGERS, type MachineId } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { EngineView, Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isOverdue, restartWait } from '../healing/symptoms.ts';
import { describeUnreachableEngine, isExpired, type Node } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';

/** Returns a hold for the first reason to doubt the identity of the swarm or of a member. */
export function identityHold({ record, nodes, swarm }: LiveSituation): Hold | null {
  const what = 'every change to the swarm';
  if (record.swarmId !== null && record.swarmId !== swarm.id) {
    const runs = swarm.services.length;
    const why = `the cluster record names swarm ${record.swarmId} but ${swarm.through} is in swarm ${swarm.id}${runs > 0 ? `, with ${runs} service(s)` : ''}`;
    // Never advise leaving a swarm that runs services.
    const orLeave =
      runs > 0
        ? ''
        : `; or, because nothing runs in ${swarm.id}, on each of its machines: ${REMEDIATION_COMMANDS.leave(swarm.through, record.spec.spec.provider)}`;
    return { reason: 'IdentityConflict', what, why, release: `swarm ${record.swarmId} responds again${orLeave}` };
  }
  const seen = new Map<string, string>();
  for (const { machine } of nodes) {
    const id = machine.engine?.nodeId;
    if (!id) continue;
    const other = seen.get(id);
    if (other) {
      const why = `${other} and ${machine.id} both report node ID ${id}`;
      return { reason: 'IdentityConflict', what, why, release: 'remove the duplicate' };
    }
    seen.set(id, machine.id);
  }
  for (const { machine, member } of nodes) {
    if (!machine.engine?.isManager || machine.engine.nodeId === null || member !== null) continue;
    const why = `${machine.id} reports that it is a swarm manager with node ID ${machine.engine.nodeId}, but ${swarm.through} does not list it`;
    return {
      reason: 'IdentityConflict',
      what,
      why,
      release: `if the swarm of ${machine.id} runs nothing that the other swarm lacks: ${REMEDIATION_COMMANDS.leave(machine.id, record.spec.spec.provider)}, or remove its machine`,
    };
  }
  const locked = lockedHold(nodes, record.spec);
  if (locked || !swarm.rootRotationInProgress) return locked;
  const down = swarm.members.filter((m) => m.state === 'down');
  return {
    reason: 'MembershipUnsettled',
    what,
    why: 'the certificate authority is being rotated',
    release: [
      'the rotation completes',
      ...down.map((m) => `if ${m.hostname} never returns: ${REMEDIATION_COMMANDS.removeMember(m.hostname)}`),
    ].join('; '),
  };
}

export function lockedHold(nodes: readonly Node[], { spec }: ClusterSpec): Hold | null {
  const id = nodes.find((n) => n.machine.engine?.swarm === 'locked')?.machine.id;
  if (!id) return null;
  const why = `${id} is locked (autolock)`;
  return {
    reason: 'Locked',
    what: 'every change to the swarm',
    why,
    release: REMEDIATION_COMMANDS.unlock(id, spec.provider),
  };
}

const RECHECK_MS = 1_000;
/**
 * Reachable managers that have not elected a leader after this long never will. An election takes seconds, and a host
 * reboot a minute or two.
 */
const ELECTION_TIMEOUT_MS = 5 * 60_000;
const WHAT = 'every change to the swarm';

interface Silence {
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

/**
 * The plan when machines report swarm membership but no manager responds: an election is in progress, the engines are
 * unreachable, or the quorum is lost.
 */
export function planUnreachableSwarm(at: Situation, silentSince: number | null, detail: string): Silence {
  const { desired, record, nodes, now } = at;
  const locked = lockedHold(nodes, desired.spec);
  if (locked) {
    if (desired.pools[0].count === 1) return held(locked);
    const alone = `if the other managers are permanently lost: ${SKEP.recover(record.cluster, { unlockKeyFile: 'FILE' })}`;
    return held({
      ...locked,
      release: `${locked.release}, and repeat on a majority of the managers, because the swarm needs a quorum; ${alone}`,
    });
  }
  const managers = nodes.filter((n) => n.machine.pool === MANAGERS);
  const restart = restartWait(managers, at);
  if (restart) return waitingFor(restart);
  // A machine that has joined but is not promoted yet has no vote.
  const alive = managers.filter((n) => n.machine.engine?.isManager).map((n) => n.machine.id);
  const silent = managers.filter(({ machine }) => machine.engine === null && machine.state !== 'stopped');
  const [pool] = desired.pools;
  // Raft also counts managers that are no longer declared or are permanently gone.
  const peers = managers.map((n) => n.machine.engine?.peers?.length ?? 0);
  // A leader that has just been demoted is a worker already, while its successor is still being elected.
  const voters = managers.filter(({ machine: { engine } }) => engine?.swarm !== 'active' || engine.isManager);
  const total = Math.max(voters.length, pool.count, ...peers);
  // In a new cluster all managers are promoted together, and briefly none responds.
  const youngest = Math.max(0, ...managers.map((n) => n.machine.createdAt));
  const isBeingMade =
    record.firstReadyAt === null && now - youngest < pool.health.startupTimeoutMs && !isMajorityGone(managers);
  const mayElect = alive.length > total / 2 && canElect(managers);
  const leaderlessSince = mayElect ? silentSince : null;
  const isOver = leaderlessSince !== null && now - leaderlessSince >= ELECTION_TIMEOUT_MS;
  if (isBeingMade || (mayElect && !isOver)) {
    const what = isBeingMade ? detail : 'the managers are electing a leader';
    return waitingFor({ what, recheckMs: RECHECK_MS });
  }
  if (silent.length > 0 && alive.length + silent.length > total / 2) {
    const machines = silent.map(({ machine }) => machine);
    const count = `${silent.length} of ${total} managers`;
    if (usesExistingMachines(record.spec.spec.provider)) {
      const { why, release } = silentServers(record, machines);
      return held({ reason: 'SwarmUnreachable', what: WHAT, why: `${why}; ${count} are unreachable`, release });
    }
    const why = `${count} are running but unreachable: ${machines.map(describeUnreachableEngine).join('; ')}`;
    const release = machines.every(({ isPaused }) => isPaused)
      ? REMEDIATION_COMMANDS.unpause(machines.map(({ id }) => id).join(' '))
      : `their engines respond: ${unreachableManagerAdvice(false)}`;
    return held({ reason: 'SwarmUnreachable', what: WHAT, why, release });
  }
  const expired = managers.filter(({ machine }) => isExpired(machine)).map(({ machine }) => machine.id);
  if (expired.length > 0 && alive.length + expired.length > total / 2) {
    const why = `${expired.join(', ')}: the certificate expired while the node was offline, and cannot be renewed without a quorum`;
    return held({ reason: 'QuorumLost', what: WHAT, why, release: recoverCommand(record) });
  }
  const what =
    leaderlessSince === null
      ? 'the swarm has no quorum'
      : `the swarm has had no leader since ${formatUtcTime(leaderlessSince)}`;
  // Docker's no-leader error would only repeat this message.
  const said = at.silence?.kind === 'no-leader' ? '' : ` (${detail})`;
  const why = `${alive.length} of ${total} managers respond and ${what}${said}`;
  return held({ reason: 'QuorumLost', what: WHAT, why, release: quorumLossRemedy(record, alive, managers) });
}

/**
 * Advice for unreachable managers, which is usually to wait: an engine that has just lost its leader is unresponsive
 * for up to 20 s.
 * @param isSaved true if a reachable manager also has the swarm state. Otherwise an unreachable one may have the last
 *   copy.
 */
export const unreachableManagerAdvice = (isSaved: boolean): string =>
  `wait half a minute; restart the machine of a manager that stays unreachable${isSaved ? ', or remove it' : ': its disk may hold the last copy of the swarm state'}`;

/**
 * Why user-provided servers are unreachable, and the remediation. Suggests declaring them lost only if the SSH errors
 * indicate that all of them may be powered off.
 */
export function silentServers(
  record: ClusterRecord,
  silent: readonly UnreachableServer[],
): Pick<Hold, 'why' | 'release'> {
  const { why, cure } = describeUnreachableServers(silent, record.cluster);
  const mayBeLost = silent.every((machine) => outageEvidenceOf(machine) === 'off');
  const giveUp = recoverCommand(record, { lost: silent.map(({ id }) => id) });
  return { why, release: mayBeLost ? `${cure}; only if they are permanently off: ${giveUp}` : cure };
}

const held = (hold: Hold): Silence => ({ holds: [hold], waits: [] });
const waitingFor = (wait: Wait): Silence => ({ holds: [], waits: [wait] });

/** Whether at least half of the Raft peers no longer have a machine. Machines created since have no vote. */
function isMajorityGone(managers: readonly Node[]): boolean {
  const engines = managers.map(({ machine }) => machine.engine);
  const peers = engines
    .map((engine) => engine?.peers ?? [])
    .reduce((one, other) => (other.length > one.length ? other : one), []);
  const there = engines.filter(
    (engine) => engine === null || (engine.nodeId !== null && peers.includes(engine.nodeId)),
  );
  return peers.length > 0 && there.length <= peers.length / 2;
}

/**
 * Whether some reachable managers form a majority of the Raft peers that they know. A manager that was removed from
 * Raft while partitioned still counts itself, but the others do not count it.
 */
function canElect(managers: readonly Node[]): boolean {
  const voters = managers.flatMap(({ machine: { engine } }) => (engine?.isManager ? [engine] : []));
  const knows = (one: EngineView, other: EngineView): boolean =>
    one.peers === undefined || other.nodeId === null || one.peers.includes(other.nodeId);
  return voters.some((one) => {
    const votes = voters.filter((other) => knows(one, other) && knows(other, one)).length;
    return one.peers === undefined || votes > one.peers.length / 2;
  });
}

/**
 * The plan when no engine reports swarm membership and some managers have been unreachable for longer than the startup
 * timeout.
 */
export function planUnreachableManagers(at: Situation): Silence {
  const { desired, record, nodes } = at;
  const [pool] = desired.pools;
  const managers = nodes.filter((n) => n.machine.pool === MANAGERS);
  const silent = managers.flatMap(({ machine }) =>
    machine.engine === null && machine.state !== 'stopped' ? [machine] : [],
  );
  const machines = silent.filter((machine) => isOverdue(machine, pool, at));
  const restart = restartWait(managers, at);
  if (restart) return waitingFor(restart);
  if (machines.length === 0) return { holds: [], waits: [] };
  const others = 'no other machine reports being in the swarm';
  if (usesExistingMachines(record.spec.spec.provider)) {
    // Include recently started managers, because an operator who declares managers lost must name all unreachable ones.
    const { why, release } = silentServers(record, silent);
    return held({ reason: 'SwarmUnreachable', what: WHAT, why: `${why}; ${others}`, release });
  }
  const why = `the engine of ${machines.map(({ id }) => id).join(', ')} is unreachable, and ${others}`;
  const release = `their engines respond: ${unreachableManagerAdvice(false)}; if they are permanently lost: ${recoverCommand(record)}`;
  return held({ reason: 'SwarmUnreachable', what: WHAT, why, release });
}

function quorumLossRemedy(record: ClusterRecord, [survivor]: readonly MachineId[], managers: readonly Node[]): string {
  if (managers.length === 0) return noSurvivorRemedy(record.cluster);
  return `enough managers return (skep starts stopped ones); if they are permanently lost: ${recoverCommand(record, { survivor })}`;
}

const recoverCommand = ({ cluster, security }: ClusterRecord, options: RecoverOptions = {}): string =>
  SKEP.recover(cluster, { ...options, ...(security?.autolock && { unlockKeyFile: 'FILE' }) });

/** The release text when no manager survives. */
const noSurvivorRemedy = (cluster: string): string =>
  `the managers return with their disks; if they are permanently lost: ${SKEP.recover(cluster, { from: 'BACKUP', keyFile: 'FILE' })}, or without a backup: ${SKEP.recover(cluster, { startOver: true })}`;

export function swarmGoneHold(record: ClusterRecord, machines: readonly Machine[]): Hold {
  const holders = machines.filter(({ engine }) => engine?.holdsSwarm).map(({ id }) => id);
  const [rest, release] =
    holders.length > 0
      ? [`the disk of ${holders.join(', ')} holds that swarm's state`, recoverCommand(record)]
      : ['skep never creates a second swarm automatically', noSurvivorRemedy(record.cluster)];
  const why = `the cluster record names swarm ${record.swarmId} but no machine is in a swarm; ${rest}`;
  return { reason: 'SwarmUnreachable', what: WHAT, why, release };
}
