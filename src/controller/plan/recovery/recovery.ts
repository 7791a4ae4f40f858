import { SKEP } from '../../../model/commands.ts';
import { type Advice, clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { lostManagersIn, withLost } from '../../../model/hosts/lost.ts';
import { describeUnreachableServers } from '../../../model/hosts/unreachable-cause.ts';
import { MANAGERS, type MachineId } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { describeProblem } from '../../../model/problem.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isRecoveryStarted, type Recovery } from '../../../model/recovery.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../model/swarm/swarm-security.ts';
import { describeUnreachableEngine, isExpired, type Node } from '../nodes.ts';
import { requestFor } from '../pools/machines.ts';
import { latestIntent, recordStep, stamp } from '../record.ts';
import type { Situation } from '../situation.ts';
import { planNewSwarm } from './new-swarm.ts';
import { oldManagers, RECOVERY_ACTION, removalStepsFor, splitBrainRisks, stopStepsFor } from './old-managers.ts';
import { dropIntent, heldBy, type OverridePlan, planWithSteps, waitingFor } from './override-plan.ts';
import { lockedHold, planUnreachableSwarm, unreachableManagerAdvice } from './unreachable-swarm.ts';

/**
 * No new cluster is forced this close to the recovery intent's expiry. After expiry skep restarts stopped old managers,
 * which would form a second swarm. Equals the request's timeout (providers/swarm/membership.ts).
 */
const EXPIRY_MARGIN_MS = 60_000;

const withoutUnstartedRecoveries = ({ intents }: ClusterRecord): ClusterRecord['intents'] =>
  intents.filter(({ kind, recovery }) => kind !== 'recover' || isRecoveryStarted(recovery));

/**
 * Whether an approved recovery still applies to the record. The record must name the swarm for which it was approved,
 * or show the recovery's own progress: the restored swarm's ID, or the old swarm abandoned.
 */
export const isRecoveryForSwarm = (recovery: Recovery, record: ClusterRecord): boolean =>
  record.swarmId === recovery.swarmId ||
  (recovery.how === 'restore' && record.swarmId === recovery.restored) ||
  isSwarmAbandoned(recovery, record);

/** Whether a `--start-over` recovery has abandoned its swarm, and the new one is not on the record yet. */
const isSwarmAbandoned = (recovery: Recovery, { swarmId, givenUp = [] }: ClusterRecord): boolean =>
  recovery.how === 'start-over' && swarmId === null && givenUp.includes(recovery.swarmId);

/**
 * Plans an operator-approved recovery from a lost quorum or lost managers (safety.md 3). Nothing that may be needed
 * again is removed before the swarm responds. Until then, old managers that cannot be kept are only stopped, where the
 * provider can stop them. The recovery ends when the swarm responds and they are gone.
 *
 * Returns null if no recovery was approved, or normal planning does the rest: after the old swarm was abandoned, or
 * after a started recovery has expired. A recovery that needs a new manager also waits until one can be created.
 */
export function planRecovery(situation: Situation): OverridePlan | null {
  const { desired, record, swarm, nodes, now, facts } = situation;
  const intent = latestIntent(record, 'recover');
  if (intent === null) return null;
  const recovery = intent.recovery;
  const finish = (reason: string) => dropIntent(record, 'recover', reason, facts);
  if (recovery === undefined || !isRecoveryForSwarm(recovery, record))
    return finish('the approved recovery was for another swarm');
  const isAbandoned = isSwarmAbandoned(recovery, record);
  const isUserProvided = usesExistingMachines(desired.spec.spec.provider);
  if (swarm !== null) {
    // A swarm responds, so only the cleanup remains: remove the old managers, then drop the intent.
    const isOldSwarm = isAbandoned && swarm.id === recovery.swarmId;
    const removalSteps = isOldSwarm || isUserProvided ? [] : removalStepsFor(nodes, recovery.removes);
    return removalSteps.length > 0
      ? planWithSteps(removalSteps)
      : dropIntent(
          withLost({ ...record, recoveredAt: now }, isOldSwarm ? record.lost : lostManagersIn(record)),
          'recover',
          'the swarm is reachable',
          facts,
        );
  }
  if (isAbandoned) return null;
  if (intent.until !== null && now >= intent.until) {
    const reason = 'the approved recovery has expired';
    if (!isRecoveryStarted(recovery))
      return planWithSteps([
        recordStep(stamp({ ...record, intents: withoutUnstartedRecoveries(record) }, facts), reason),
      ]);
    // The survivor's disk may hold a swarm that has continued without the others.
    return nodes.some(({ machine }) => machine.id === recovery.survivor)
      ? null
      : finish(`${reason}, and ${recovery.survivor} no longer exists`);
  }
  const isUnlocked = recovery.how === 'survivor' && recovery.isUnlocked === true;
  const lockHold = isUnlocked ? null : lockedHold(nodes, desired.spec);
  if (lockHold) return heldBy([{ ...lockHold, ...clearedBy(commandStep('', recoverWithKeyCommand(record))) }]);
  const electionWait = electionWaitMessage(situation);
  if (electionWait !== null) return waitingFor(electionWait);
  const continuingManager =
    recovery.how === 'survivor' ? recovery.survivor : recovery.how === 'restore' ? recovery.machine : null;
  const formerManagers = oldManagers(nodes, continuingManager);
  if (recovery.how === 'survivor' && intent.until !== null && intent.until - now < EXPIRY_MARGIN_MS) {
    return waitingFor(
      `it is too late to start the approved recovery; after ${formatUtcTime(intent.until)} run ${SKEP.recover(record.cluster)} again`,
    );
  }
  if (recovery.how !== 'survivor' && formerManagers.some(({ machine }) => machine.engine?.isManager)) {
    return finish('a manager of the swarm is reachable again, but the operator approved the recovery while none was');
  }
  // Holding would also stop the creation of a deleted stack, which may be what lets the pool grow again.
  if (recovery.how !== 'survivor' && situation.infrastructure.shared.managersBlocked) return null;
  const risks = splitBrainRisks(formerManagers, recovery.removes, isUserProvided);
  if (risks.length > 0) {
    const unreachable = formerManagers.flatMap(({ machine }) =>
      machine.engine || recovery.removes.includes(machine.id) ? [] : [machine],
    );
    const remediation = isUserProvided
      ? describeUnreachableServers(unreachable, record.cluster).nextSteps
      : [`the old managers respond: ${unreachableManagerAdvice(isManager(nodes, continuingManager))}`];
    return heldBy([splitBrainHold(record, risks, remediation)]);
  }
  // skep cannot stop an unreachable server: see returned.ts.
  const stops = stopStepsFor(
    isUserProvided ? formerManagers.filter(({ machine }) => machine.engine !== null) : formerManagers,
    recovery.removes,
    desired.spec,
  );
  // A termination cannot be undone, and these disks are the last copies of the swarm state if the survivor has failed too.
  const isSurvivorMissing = recovery.how === 'survivor' && !canContinue(nodes, recovery.survivor);
  const safeStops = stops.filter(({ kind }) => kind !== 'remove-machine' || !isSurvivorMissing);
  if (safeStops.length > 0) return planWithSteps(safeStops);
  switch (recovery.how) {
    case 'survivor':
      return record.security?.autolock && !isUnlocked
        ? heldBy([autolockHold(record)])
        : recoverFromSurvivor(situation, recovery);
    case 'restore':
      return prepareRestoreTarget(situation, recovery);
    case 'start-over':
      return planNewSwarm(
        situation,
        nodes.filter(({ machine }) => !recovery.removes.includes(machine.id)),
      );
  }
}

/**
 * The wait message if the swarm may still regain a leader without a recovery, e.g. during an election or a manager's
 * reboot. Null if there is nothing to wait for.
 */
function electionWaitMessage(situation: Situation): string | null {
  if (situation.swarmProblem === null) return null;
  return (
    planUnreachableSwarm(situation, situation.facts.unreachableSince, describeProblem(situation.swarmProblem)).waits[0]
      ?.what ?? null
  );
}

/**
 * The next step toward forcing a new cluster with the survivor as its only manager. The survivor is first started, or
 * restarted if it is locked or its certificate has expired. If old managers must not return, the record first notes
 * that the recovery has begun. Holds if the survivor no longer exists or lacks the swarm state.
 */
function recoverFromSurvivor(
  { record, nodes, facts }: Situation,
  recovery: Extract<Recovery, { how: 'survivor' }>,
): OverridePlan {
  const { survivor, removes } = recovery;
  const machine = nodes.find((node) => node.machine.id === survivor)?.machine;
  const holdForSurvivor = (reason: string) => heldBy([survivorHold(record, survivor, reason)]);
  if (machine === undefined) return holdForSurvivor('it no longer exists');
  const reason = 'it becomes the only manager of its swarm';
  if (machine.state === 'stopped') return planWithSteps([{ kind: 'start-machine', machine: survivor, why: reason }]);
  if (machine.engine === null) return waitingFor(describeUnreachableEngine(machine));
  // An engine reads the keys on its disk only when it starts, so stop it first.
  if (machine.engine.swarm === 'locked')
    return planWithSteps([{ kind: 'stop-machine', machine: survivor, why: 'it was unlocked' }]);
  if (isExpired(machine)) {
    // Docker can force a new cluster from an expired certificate, but only on an engine that is not in a swarm.
    return planWithSteps([
      { kind: 'stop-machine', machine: survivor, setsAside: true, why: 'its certificate expired' },
    ]);
  }
  if (!machine.engine.isManager && !machine.engine.holdsSwarm) return holdForSurvivor('it is not a manager');
  if (removes.length > 0 && !isRecoveryStarted(recovery)) {
    const startedRecovery = { ...recovery, isBegun: true } as const;
    const intents = record.intents.map((intent) =>
      intent === latestIntent(record, 'recover') ? { ...intent, recovery: startedRecovery } : intent,
    );
    const message = `${survivor} continues as the only manager: ${removes.join(', ')} must not return`;
    const recoveries = (record.recoveries ?? 0) + 1;
    return planWithSteps([recordStep(stamp({ ...record, intents, recoveries }, facts), message)]);
  }
  const security = record.security ?? { ...DEFAULT_SWARM_SECURITY, autolock: recovery.wasLocked === true };
  return planWithSteps([{ kind: 'force-new-cluster', machine: survivor, security, why: reason }]);
}

/**
 * The next step toward restoring a swarm backup: persist the restored swarm's ID, create the first manager at an
 * address that the workers know, and stop it. The plan then waits for the backup to be copied onto that machine.
 */
function prepareRestoreTarget(
  { desired, record, infrastructure: { machines, shared }, facts }: Situation,
  recovery: Extract<Recovery, { how: 'restore' }>,
): OverridePlan {
  const { machine: id, address, restored } = recovery;
  if (record.swarmId !== restored) {
    const next = stamp({ ...record, swarmId: restored }, facts);
    return planWithSteps([recordStep(next, `a backup of swarm ${restored} will be restored`)]);
  }
  if (shared.state !== 'ready') {
    const forwardTo = shared.forwardTo ?? [];
    return planWithSteps([{ kind: 'ensure-infrastructure', forwardTo, why: 'the shared infrastructure is not ready' }]);
  }
  const [pool] = desired.pools;
  const machine = machines.find((candidate) => candidate.id === id);
  if (machine === undefined) {
    const request = { ...requestFor(pool, id, pool.zones[0] ?? ''), address };
    const reason = 'a backup will be restored to this machine';
    return planWithSteps([{ kind: 'grow-pool', pool: MANAGERS, count: pool.count, machines: [request], why: reason }]);
  }
  if (machine.state === 'stopped' && !machine.neverStarted) return waitingFor(`${id} is waiting for the backup`);
  if (machine.state === 'stopped')
    return planWithSteps([{ kind: 'start-machine', machine: id, why: 'the machine was never started' }]);
  if (machine.engine === null) return waitingFor(describeUnreachableEngine(machine));
  return planWithSteps([
    { kind: 'stop-machine', machine: id, why: 'the backup is restored while its engine is stopped' },
  ]);
}

const isManager = (nodes: readonly Node[], id: MachineId | null): boolean =>
  nodes.some(({ machine }) => machine.id === id && machine.engine?.isManager);

/** Whether the machine's engine responds, and has the swarm state. */
const canContinue = (nodes: readonly Node[], id: MachineId): boolean =>
  nodes.some(({ machine }) => machine.id === id && (machine.engine?.isManager || machine.engine?.holdsSwarm));

const splitBrainHold = (
  { cluster }: ClusterRecord,
  risks: readonly string[],
  remediation: readonly Advice[],
): Hold => ({
  reason: 'QuorumLost',
  what: RECOVERY_ACTION,
  why: `an old manager may return: ${risks.join('; ')}`,
  ...clearedBy(...remediation, commandStep('then ', SKEP.recover(cluster))),
});

const recoverWithKeyCommand = ({ cluster }: ClusterRecord): string => SKEP.recover(cluster, { unlockKeyFile: 'FILE' });

const autolockHold = (record: ClusterRecord): Hold => ({
  reason: 'QuorumLost',
  what: RECOVERY_ACTION,
  why: 'autolock is on, and Docker cannot force a new cluster from locked keys',
  ...clearedBy(commandStep('', recoverWithKeyCommand(record))),
});

const survivorHold = ({ cluster }: ClusterRecord, survivor: MachineId, reason: string): Hold => ({
  reason: 'QuorumLost',
  what: RECOVERY_ACTION,
  why: `${survivor} should have become the only manager, but ${reason}`,
  ...clearedBy(commandStep('', SKEP.recover(cluster), ' with another survivor')),
});
