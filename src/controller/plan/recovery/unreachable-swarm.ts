import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { REMEDIATION_COMMANDS, type RecoverArguments, SKEP } from '../../../model/commands.ts';
import { type Advice, clearedBy, commandStep, losingData, type NextStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import {
  describeDockerTimeout,
  describeUnreachableServers,
  outageEvidenceOf,
  type UnreachableServer,
} from '../../../model/hosts/unreachable-cause.ts';
import { MANAGERS, type MachineId } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { EngineView, Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import { isTimeout } from '../../../model/problem.ts';
import { traitsOf, usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isOverdue, restartWait } from '../healing/symptoms.ts';
import { describeUnreachableEngine, isExpired, type Node } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';

/**
 * The hold on every change to the swarm while its identity is in doubt: its ID differs from the record's, two machines
 * report the same node ID, or it does not list a machine that claims to be a manager. A locked manager and a CA
 * rotation also hold every change. Null if the swarm may be changed.
 */
export function identityHold({ record, nodes, swarm }: LiveSituation): Hold | null {
  const action = 'every change to the swarm';
  if (record.swarmId !== null && record.swarmId !== swarm.id) {
    const serviceCount = swarm.services.length;
    const reason = `the cluster record names swarm ${record.swarmId} but ${swarm.through} is in swarm ${swarm.id}${serviceCount > 0 ? `, with ${serviceCount} service(s)` : ''}`;
    // Never advise leaving a swarm that runs services.
    const leaveAdvice =
      serviceCount === 0 &&
      commandStep(
        `or, because nothing runs in ${swarm.id}, on each of its machines: `,
        REMEDIATION_COMMANDS.leave(swarm.through, record.spec.spec.provider),
      );
    return {
      reason: 'IdentityConflict',
      what: action,
      why: reason,
      ...clearedBy(`swarm ${record.swarmId} responds again`, leaveAdvice),
    };
  }
  const machineByNodeId = new Map<string, string>();
  for (const { machine } of nodes) {
    const id = machine.engine?.nodeId;
    if (!id) continue;
    const duplicate = machineByNodeId.get(id);
    if (duplicate) {
      const reason = `${duplicate} and ${machine.id} both report node ID ${id}`;
      return { reason: 'IdentityConflict', what: action, why: reason, ...clearedBy('remove the duplicate') };
    }
    machineByNodeId.set(id, machine.id);
  }
  for (const { machine, member } of nodes) {
    if (!machine.engine?.isManager || machine.engine.nodeId === null || member !== null) continue;
    const reason = `${machine.id} reports that it is a swarm manager with node ID ${machine.engine.nodeId}, but ${swarm.through} does not list it`;
    return {
      reason: 'IdentityConflict',
      what: action,
      why: reason,
      ...clearedBy(
        losingData(
          commandStep(
            `if the swarm of ${machine.id} runs nothing that the other swarm lacks: `,
            REMEDIATION_COMMANDS.leave(machine.id, record.spec.spec.provider),
            ', or remove its machine',
          ),
        ),
      ),
    };
  }
  const lockHold = lockedHold(nodes, record.spec);
  if (lockHold || !swarm.rootRotationInProgress) return lockHold;
  const downMembers = swarm.members.filter((member) => member.state === 'down');
  return {
    reason: 'MembershipUnsettled',
    what: action,
    why: 'the certificate authority is being rotated',
    ...clearedBy(
      'the rotation completes',
      ...downMembers.map((member) =>
        commandStep(
          `if ${member.hostname} never returns: `,
          REMEDIATION_COMMANDS.removeMember(record.cluster, member.hostname),
        ),
      ),
    ),
  };
}

/** The hold for the first node that is waiting for the swarm's unlock key, or null. */
export function lockedHold(nodes: readonly Node[], { spec }: ClusterSpec): Hold | null {
  const id = nodes.find((node) => node.machine.engine?.swarm === 'locked')?.machine.id;
  if (!id) return null;
  const reason = `${id} is locked (autolock)`;
  return {
    reason: 'Locked',
    what: 'every change to the swarm',
    why: reason,
    ...clearedBy(commandStep('', REMEDIATION_COMMANDS.unlock(id, spec.provider))),
  };
}

const RECHECK_MS = 1_000;
/**
 * Reachable managers that have not elected a leader after this long never will. An election takes seconds, and a host
 * reboot a minute or two.
 */
const ELECTION_TIMEOUT_MS = 5 * 60_000;
const BLOCKED_ACTION = 'every change to the swarm';

interface UnreachablePlan {
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

/**
 * Decides what to report when machines are in a swarm but no manager answers for it. Returns a wait if a leader is
 * expected: during an election, a manager's reboot or the cluster's creation. Otherwise returns a hold, for a locked
 * manager, unreachable engines, expired certificates or a lost quorum.
 * @param unreachableSince since when the swarm has not responded, in ms since the epoch. Null if unknown
 * @param detail the error of the failed request
 */
export function planUnreachableSwarm(
  situation: Situation,
  unreachableSince: number | null,
  detail: string,
): UnreachablePlan {
  const { desired, record, nodes, now } = situation;
  const lockHold = lockedHold(nodes, desired.spec);
  if (lockHold) {
    if (desired.pools[0].count === 1) return heldPlan(lockHold);
    const recoveryAdvice = commandStep(
      'if the other managers are permanently lost: ',
      SKEP.recover(record.cluster, { unlockKeyFile: 'FILE' }),
    );
    return heldPlan({
      ...lockHold,
      ...clearedBy(
        ...lockHold.nextSteps.map((step) => ({
          ...step,
          text: `${step.text}, and repeat on a majority of the managers, because the swarm needs a quorum`,
        })),
        recoveryAdvice,
      ),
    });
  }
  const managers = nodes.filter((node) => node.machine.pool === MANAGERS);
  const restart = restartWait(managers, situation);
  if (restart) return waitingFor(restart);
  // A machine that has joined but is not promoted yet has no vote.
  const reachable = managers.filter((node) => node.machine.engine?.isManager).map((node) => node.machine.id);
  const unreachable = managers.filter(({ machine }) => machine.engine === null && machine.state !== 'stopped');
  const [pool] = desired.pools;
  // Raft also counts managers that are no longer declared or are permanently gone.
  const peerCounts = managers.map((node) => node.machine.engine?.peers?.length ?? 0);
  // A leader that has just been demoted is a worker already, while its successor is still being elected.
  const voters = managers.filter(({ machine: { engine } }) => engine?.swarm !== 'active' || engine.isManager);
  const total = areOthersUnpromoted(managers) ? reachable.length : Math.max(voters.length, pool.count, ...peerCounts);
  // In a new cluster all managers are promoted together, and briefly none responds.
  const newestCreatedAt = Math.max(0, ...managers.map((node) => node.machine.createdAt));
  const isBeingCreated =
    record.firstReadyAt === null && now - newestCreatedAt < pool.health.startupTimeoutMs && !isMajorityGone(managers);
  const mayElect = reachable.length > total / 2 && canElect(managers);
  const leaderlessSince = mayElect ? unreachableSince : null;
  const hasElectionTimedOut = leaderlessSince !== null && now - leaderlessSince >= ELECTION_TIMEOUT_MS;
  // The cases follow from the most to the least hopeful: a leader is expected, unreachable managers could complete a
  // quorum, expired certificates prevent one, or the quorum is lost.
  if (isBeingCreated || (mayElect && !hasElectionTimedOut)) {
    const description = isBeingCreated ? detail : describeElectionWait(situation, reachable, total, detail);
    return waitingFor({ what: description, recheckMs: RECHECK_MS });
  }
  if (unreachable.length > 0 && reachable.length + unreachable.length > total / 2) {
    const machines = unreachable.map(({ machine }) => machine);
    const count = `${unreachable.length} of ${total} managers`;
    if (usesExistingMachines(record.spec.spec.provider)) {
      const { why: reason, ...advice } = unreachableServersAdvice(record, machines);
      return heldPlan({
        reason: 'SwarmUnreachable',
        what: BLOCKED_ACTION,
        why: `${reason}; ${count} are unreachable`,
        ...advice,
      });
    }
    const lostHold = lostInstancesHold(situation, machines);
    if (lostHold) return heldPlan(lostHold);
    const reason = `${count} are running but unreachable: ${machines.map(describeUnreachableEngine).join('; ')}`;
    const release = machines.every(({ isPaused }) => isPaused)
      ? commandStep('', REMEDIATION_COMMANDS.unpause(machines.map(({ id }) => id).join(' ')))
      : `their engines respond: ${unreachableManagerAdvice(false)}`;
    return heldPlan({ reason: 'SwarmUnreachable', what: BLOCKED_ACTION, why: reason, ...clearedBy(release) });
  }
  const expired = managers.filter(({ machine }) => isExpired(machine)).map(({ machine }) => machine.id);
  if (expired.length > 0 && reachable.length + expired.length > total / 2) {
    const reason = `${expired.join(', ')}: the certificate expired while the node was offline, and cannot be renewed without a quorum`;
    return heldPlan({
      reason: 'QuorumLost',
      what: BLOCKED_ACTION,
      why: reason,
      ...clearedBy(commandStep('', recoverCommand(record))),
    });
  }
  const condition =
    leaderlessSince === null
      ? 'the swarm has no quorum'
      : `the swarm has had no leader since ${formatUtcTime(leaderlessSince)}`;
  // Docker's no-leader error would only repeat this message.
  const detailSuffix = situation.swarmProblem?.kind === 'no-leader' ? '' : ` (${detail})`;
  const reason = `${reachable.length} of ${total} managers respond and ${condition}${detailSuffix}`;
  return heldPlan({
    reason: 'QuorumLost',
    what: BLOCKED_ACTION,
    why: reason,
    ...clearedBy(...quorumLossRemedy(record, reachable, managers)),
  });
}

/**
 * The wait message while the reachable managers have no leader. A sole manager has no election to wait for, so its
 * failed request is reported as what it is.
 */
function describeElectionWait(
  { swarmProblem }: Situation,
  reachable: readonly MachineId[],
  managerCount: number,
  detail: string,
): string {
  if (managerCount > 1) return 'the managers are electing a leader';
  return isTimeout(swarmProblem) ? describeDockerTimeout(reachable.join(', ')) : detail;
}

/**
 * Advice for unreachable managers, which is usually to wait: an engine that has just lost its leader is unresponsive
 * for up to 20 s.
 * @param hasOtherCopy true if a reachable manager also has the swarm state. Otherwise an unreachable one may have the last
 *   copy.
 */
export const unreachableManagerAdvice = (hasOtherCopy: boolean): string =>
  `wait half a minute; restart the machine of a manager that stays unreachable${hasOtherCopy ? ', or remove it' : ': its disk may hold the last copy of the swarm state'}`;

/**
 * Why user-provided servers are unreachable, and the remediation. Suggests declaring them lost only if the SSH errors
 * indicate that all of them may be powered off.
 */
export function unreachableServersAdvice(
  record: ClusterRecord,
  unreachable: readonly UnreachableServer[],
): Pick<Hold, 'why' | 'release' | 'nextSteps'> {
  const { why: reason, nextSteps } = describeUnreachableServers(unreachable, record.cluster);
  const mayBeLost = unreachable.every((machine) => outageEvidenceOf(machine) === 'off');
  const declareLostCommand = recoverCommand(record, { lost: unreachable.map(({ id }) => id) });
  return {
    why: reason,
    ...clearedBy(...nextSteps, mayBeLost && commandStep('only if they are permanently off: ', declareLostCommand)),
  };
}

const heldPlan = (hold: Hold): UnreachablePlan => ({ holds: [hold], waits: [] });
const waitingFor = (wait: Wait): UnreachablePlan => ({ holds: [], waits: [wait] });

/** Whether every Raft member responds as a manager, so that the rest of the pool is still to be promoted. */
function areOthersUnpromoted(managers: readonly Node[]): boolean {
  const engines = managers.map(({ machine }) => machine.engine);
  const peers = engines.flatMap((engine) => engine?.peers ?? []);
  const responds = (id: string): boolean => engines.some((engine) => engine?.isManager && engine.nodeId === id);
  return !engines.includes(null) && peers.length > 0 && peers.every(responds);
}

/** Whether at least half of the Raft peers no longer have a machine. Machines created since have no vote. */
function isMajorityGone(managers: readonly Node[]): boolean {
  const engines = managers.map(({ machine }) => machine.engine);
  const peers = engines
    .map((engine) => engine?.peers ?? [])
    .reduce((longest, candidate) => (candidate.length > longest.length ? candidate : longest), []);
  const remainingPeers = engines.filter(
    (engine) => engine === null || (engine.nodeId !== null && peers.includes(engine.nodeId)),
  );
  return peers.length > 0 && remainingPeers.length <= peers.length / 2;
}

/**
 * Whether some reachable managers form a majority of the Raft peers that they know. A manager that was removed from
 * Raft while partitioned still counts itself, but the others do not count it.
 */
function canElect(managers: readonly Node[]): boolean {
  const voters = managers.flatMap(({ machine: { engine } }) => (engine?.isManager ? [engine] : []));
  const listsPeer = (voter: EngineView, peer: EngineView): boolean =>
    voter.peers === undefined || peer.nodeId === null || voter.peers.includes(peer.nodeId);
  return voters.some((voter) => {
    const votes = voters.filter((peer) => listsPeer(voter, peer) && listsPeer(peer, voter)).length;
    return voter.peers === undefined || votes > voter.peers.length / 2;
  });
}

/**
 * Decides what to report when the record names a swarm but no reachable engine is in one. Returns a wait while a
 * manager reboots, and a hold if an unreachable manager is past its startup timeout. Otherwise returns neither.
 */
export function planUnreachableManagers(situation: Situation): UnreachablePlan {
  const { desired, record, nodes } = situation;
  const [pool] = desired.pools;
  const managers = nodes.filter((node) => node.machine.pool === MANAGERS);
  const unreachable = managers.flatMap(({ machine }) =>
    machine.engine === null && machine.state !== 'stopped' ? [machine] : [],
  );
  const machines = unreachable.filter((machine) => isOverdue(machine, pool, situation));
  const restart = restartWait(managers, situation);
  if (restart) return waitingFor(restart);
  if (machines.length === 0) return { holds: [], waits: [] };
  const detail = 'no other machine reports being in the swarm';
  if (usesExistingMachines(record.spec.spec.provider)) {
    // Include recently started managers, because an operator who declares managers lost must name all unreachable ones.
    const { why: reason, ...advice } = unreachableServersAdvice(record, unreachable);
    return heldPlan({ reason: 'SwarmUnreachable', what: BLOCKED_ACTION, why: `${reason}; ${detail}`, ...advice });
  }
  const lostHold = lostInstancesHold(situation, unreachable);
  if (lostHold) return heldPlan(lostHold);
  const reason = `the engine of ${machines.map(({ id }) => id).join(', ')} is unreachable, and ${detail}`;
  const advice = clearedBy(
    `their engines respond: ${unreachableManagerAdvice(false)}`,
    commandStep('if they are permanently lost: ', recoverCommand(record)),
  );
  return heldPlan({ reason: 'SwarmUnreachable', what: BLOCKED_ACTION, why: reason, ...advice });
}

/**
 * Whether an unreachable manager must be terminated, rather than stopped, to keep it out of a recovery: it is an EC2
 * instance that is stopped, unhealthy or already terminating. Auto Scaling keeps counting such an instance, and skep
 * cannot stop one.
 */
export const canOnlyBeTerminated = ({ state, engine, unhealthy, leaving }: Machine, spec: ClusterSpec): boolean =>
  !traitsOf(spec).hasDiskAccess &&
  engine === null &&
  (state === 'stopped' || unhealthy === true || leaving?.cause === 'terminating');

/** The hold for managers that Auto Scaling reports as lost. Null unless all of `unreachable` are. */
function lostInstancesHold({ record, nodes }: Situation, unreachable: readonly Machine[]): Hold | null {
  if (!unreachable.every((machine) => canOnlyBeTerminated(machine, record.spec))) return null;
  const hasSurvivor = nodes.some(({ machine }) => machine.engine?.isManager);
  const ifLost = 'if the managers are permanently lost: ';
  const recovery = hasSurvivor ? commandStep(ifLost, recoverCommand(record)) : startOverStep(ifLost, record.cluster);
  return {
    reason: 'SwarmUnreachable',
    what: BLOCKED_ACTION,
    why: `no report from the manager ${unreachable.map(({ id }) => id).join(', ')}, which Auto Scaling lists as unhealthy or terminating`,
    ...clearedBy('start any instance that is only stopped, in the EC2 console', recovery),
  };
}

/**
 * Tells the operator how to regain a lost quorum. Suggests the first reachable manager as the survivor, or a restore or
 * a new swarm if no manager machine exists.
 */
function quorumLossRemedy(
  record: ClusterRecord,
  [survivor]: readonly MachineId[],
  managers: readonly Node[],
): readonly Advice[] {
  if (managers.length === 0) return noSurvivorRemedy(record);
  return [
    'enough managers return (skep starts stopped ones)',
    commandStep('if they are permanently lost: ', recoverCommand(record, { survivor })),
  ];
}

/** The `skep recover` command to suggest, with the unlock key option if autolock is on. */
const recoverCommand = ({ cluster, security }: ClusterRecord, options: RecoverArguments = {}): string =>
  SKEP.recover(cluster, { ...options, ...(security?.autolock && { unlockKeyFile: 'FILE' }) });

/** Tells the operator what to do when no manager survives: restore a backup, if skep can write to a disk, or start over. */
function noSurvivorRemedy({ cluster, spec }: ClusterRecord): readonly Advice[] {
  const [waiting, ifLost] = ['the managers return with their disks', 'if they are permanently lost: '];
  if (!traitsOf(spec).hasDiskAccess) return [waiting, startOverStep(ifLost, cluster)];
  const restore = SKEP.recover(cluster, { from: 'BACKUP', keyFile: 'FILE' });
  return [
    waiting,
    losingData(commandStep(ifLost, restore, ' (later changes to the swarm are lost)')),
    startOverStep('or without a backup: ', cluster),
  ];
}

const startOverStep = (condition: string, cluster: string): NextStep =>
  losingData(
    commandStep(
      condition,
      SKEP.recover(cluster, { startOver: true }),
      " (the swarm's services, secrets and configs are lost)",
    ),
  );

/** The hold for a cluster whose record names a swarm although no machine is in one. */
export function swarmGoneHold(record: ClusterRecord, machines: readonly Machine[]): Hold {
  const holders = machines.filter(({ engine }) => engine?.holdsSwarm).map(({ id }) => id);
  const [detail, advice] =
    holders.length > 0
      ? [`the disk of ${holders.join(', ')} holds that swarm's state`, [commandStep('', recoverCommand(record))]]
      : ['skep never creates a second swarm automatically', noSurvivorRemedy(record)];
  const reason = `the cluster record names swarm ${record.swarmId} but no machine is in a swarm; ${detail}`;
  return { reason: 'SwarmUnreachable', what: BLOCKED_ACTION, why: reason, ...clearedBy(...advice) };
}
