import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep, losingData } from '../../../model/diagnosis.ts';
import { type Hold, isSwarmWideHold } from '../../../model/hold.ts';
import { MANAGERS, type MachineId } from '../../../model/ids.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isRecoveryStarted } from '../../../model/recovery.ts';
import type { Step } from '../../../model/step.ts';
import { describeUnreachableEngine, type Node } from '../nodes.ts';
import { latestIntent, recoveriesIn } from '../record.ts';
import type { Situation } from '../situation.ts';
import type { OverridePlan } from './override-plan.ts';
import { unreachableServersAdvice } from './unreachable-swarm.ts';

/**
 * A recovery continues from one manager, the survivor, or from none. The other, old managers still have the previous
 * swarm state. `approvedRemovals` are those whose removal the operator confirmed in `skep recover`.
 */

/** Every machine that was or may have been a manager, except the survivor. */
export const oldManagers = (nodes: readonly Node[], survivor: MachineId | null): readonly Node[] =>
  nodes.filter(({ machine }) => {
    const wasManager = machine.pool === MANAGERS || machine.engine?.isManager === true;
    return wasManager && machine.id !== survivor && !machine.neverStarted;
  });

/**
 * One reason for each old manager that could return with the old swarm state. Enough of them would form a second quorum
 * (split brain). Empty if each is reachable or approved for removal.
 * @param isUserProvided the machines are user-provided servers
 */
export function splitBrainRisks(
  formerManagers: readonly Node[],
  approvedRemovals: readonly MachineId[],
  isUserProvided = false,
): readonly string[] {
  return formerManagers.flatMap(({ machine }) => {
    const { id, state, engine, detail } = machine;
    if (approvedRemovals.includes(id)) return [];
    if (state === 'stopped') return [`${id} is stopped, and its disk holds the swarm state`];
    if (state === 'unknown') return [`${id} could not be observed`];
    if (engine !== null) return [];
    // skep cannot tell whether a user-provided server is running.
    return [
      isUserProvided
        ? describeUnreachableEngine(machine)
        : `${id} is running, but its engine is unreachable${detail ? ` (${detail})` : ''}`,
    ];
  });
}

/**
 * The steps that keep the old managers from returning during a recovery. Until the swarm responds without them,
 * machines approved for removal are only stopped, and retain their disks. Where skep cannot stop a machine, it removes
 * it at once, as the operator confirmed.
 */
export const stopStepsFor = (
  formerManagers: readonly Node[],
  approvedRemovals: readonly MachineId[],
  spec: ClusterSpec,
): readonly Step[] =>
  formerManagers.flatMap(({ machine: { id, state } }) =>
    approvedRemovals.includes(id) && (state !== 'stopped' || !traitsOf(spec).hasDiskAccess)
      ? [
          {
            kind: traitsOf(spec).hasDiskAccess ? 'stop-machine' : 'remove-machine',
            machine: id,
            why: 'it would return as a manager with the old swarm state',
          },
        ]
      : [],
  );

/** Removes old managers once the swarm responds without them, except any that rejoined Raft. */
export const removalStepsFor = (nodes: readonly Node[], approvedRemovals: readonly MachineId[]): readonly Step[] =>
  nodes.flatMap(({ machine: { id }, member }) =>
    approvedRemovals.includes(id) && !member?.manager
      ? [{ kind: 'remove-machine', machine: id, why: 'it would return as a manager with the old swarm state' }]
      : [],
  );

/**
 * The infrastructure without the machines whose removal an operator approved in a recovery, so that nothing else is
 * planned for them.
 */
export function withoutRemovedManagers(infrastructure: InfrastructureView, record: ClusterRecord): InfrastructureView {
  const approvedRemovals = recoveriesIn(record).flatMap(({ recovery }) => recovery?.removes ?? []);
  if (approvedRemovals.length === 0) return infrastructure;
  return { ...infrastructure, machines: infrastructure.machines.filter(({ id }) => !approvedRemovals.includes(id)) };
}

/**
 * Returns `plan`, with a hold added if the survivor of a forced new cluster is still unreachable after the recovery has
 * expired. The old managers stay stopped: they would form a quorum of the old swarm, and the survivor may return with
 * its own.
 */
export function holdOldManagersStopped(plan: OverridePlan, { record, swarm, nodes }: Situation): OverridePlan {
  const recovery = latestIntent(record, 'recover')?.recovery;
  if (swarm !== null || !isRecoveryStarted(recovery)) return plan;
  const { survivor, removes: approvedRemovals } = recovery;
  const machine = nodes.find((node) => node.machine.id === survivor)?.machine;
  const hold: Hold = {
    reason: 'QuorumLost',
    what: RECOVERY_ACTION,
    why: `${survivor} was chosen to continue as the only manager, and its swarm is unreachable; ${approvedRemovals.join(', ')} would form a second swarm (split brain), and stay stopped`,
    ...clearedBy(
      ...(machine?.engine
        ? [commandStep('', SKEP.recover(record.cluster))]
        : usesExistingMachines(record.spec.spec.provider)
          ? unreachableServersAdvice(record, [machine ?? { id: survivor, detail: null }]).nextSteps
          : [
              `${survivor} responds: restart its machine`,
              losingData('only if it is permanently lost, remove its machine: skep then starts the old managers'),
            ]),
    ),
  };
  // Drop holds that would advise waiting for the old managers.
  const otherHolds = plan.holds.filter((candidate) => !isSwarmWideHold(candidate));
  return { ...plan, holds: [hold, ...otherHolds], asDeclared: false };
}

export const RECOVERY_ACTION = 'recover the swarm';
