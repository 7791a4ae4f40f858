import type { Declared } from '../../model/declared.ts';
import { describeSteps } from '../../model/diagnosis.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import { otherRegionHold } from '../../model/other-region.ts';
import type { Plan, Wait } from '../../model/plan.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { planStoppedServices } from './backups/paused.ts';
import { advanceData } from './data/advance.ts';
import { planFenceRemovals } from './data/fencing.ts';
import { planDeletion } from './lifecycle/deletion.ts';
import {
  conflictHold,
  differencesOf,
  effectiveSpec,
  harmfulEngineHold,
  pauseHold,
  specErrorsHold,
  specPause,
} from './lifecycle/effective-spec.ts';
import { evaluateDeletion } from './lifecycle/may-be-deleted.ts';
import { machinesOfLostRecord, missingRecordHold } from './lifecycle/missing-record.ts';
import { assignedToManagers, otherWriter, unreadableRecord } from './lifecycle/other-writer.ts';
import { planActiveCluster } from './plan-active-cluster.ts';
import {
  ACCEPTED,
  firstRecord,
  nextRecord,
  pruneIntents,
  REBUILT,
  recordStep,
  recordWriteReason,
  stamp,
} from './record.ts';
import { planBackupStop } from './recovery/backup-stop.ts';
import { holdOldManagersStopped, withoutRemovedManagers } from './recovery/old-managers.ts';
import { planRecovery } from './recovery/recovery.ts';
import { planReturned } from './recovery/returned.ts';
import { isLive, type PlanFacts, type Situation, situationOf, sortObserved } from './situation.ts';

/**
 * Plans one cluster: the next safe batch of steps, the holds and the waits. Pure function.
 *
 * The stages run in order. The first one that produces a result ends planning.
 *
 * 1. **Record**: check that it exists, is readable, was not written by a newer skep or a later term, and is not marked
 * for deletion. `record.ts`, `lifecycle/other-writer.ts`, `lifecycle/missing-record.ts`
 * 2. **Spec**: use the spec file, or the last valid spec if the file is invalid, lagging or duplicated.
 * `lifecycle/effective-spec.ts`
 * 3. **Situation**: classify nodes by stage and correct the swarm's view, so that a member whose machine is gone counts
 * as down. This is the input of all later stages. `situation.ts`, `nodes.ts`
 * 4. **Pause**: if the cluster is paused, only accept the spec, and resume the services and nodes that skep stopped to
 * protect their data. `lifecycle/effective-spec.ts`, `backups/paused.ts`
 * 5. **Recovery**: handle managers that return after being declared lost, a confirmed recovery, or a requested backup.
 * `recovery/returned.ts`, `recovery/recovery.ts`
 * 6. **Absence**: if the spec is missing, wait, hold or delete. Until deletion, keep managing the cluster but remove
 * nothing. `lifecycle/may-be-deleted.ts`, `lifecycle/deletion.ts`
 * 7. **Normal operation**: merge the steps, holds and waits of the parts below. A batch changes each member at most
 * once, and the first part wins. `plan-active-cluster.ts`
 *    - **Healing**: start stopped machines and replace unhealthy nodes, limited by the circuit breaker.
 *      `healing/heal.ts`, `healing/circuit-breaker.ts`
 *    - **Rollout**: replace or upgrade outdated nodes, reboot servers, remove surplus nodes. `rollout/rollout.ts`
 *    - **Data moves**: with `rollout.moveData`, give an outdated node with data an extra node, and order its moves.
 *      `data-moves/data-moves.ts`
 *    - **Pools**: update shared infrastructure and create missing machines. `pools/machines.ts`
 *    - **Members**: initialize the swarm, join and admit nodes, promote and demote managers, reconcile labels,
 *      availability and options. `members/members.ts`, `members/managers.ts`, `drift-correction.ts`
 *    - **Drains**: safely drain and remove nodes. `members/removal.ts`, `drains/drain.ts`
 *    - **Sizes**: choose the size of autoscaled pools for the next reconciliation. `pools/sizes.ts`
 *    - **Services**: rebalance when the cluster is idle, open published ports, and replace tasks that Docker no longer
 *      schedules. `services/rebalance.ts`, `services/ports.ts`, `services/dropped-tasks.ts`
 *    - **Stacks**: deploy changed stacks and evaluate their health. The Docker CLI runs in the background, and a later
 *      observation reports the result. The label `skep.deployed` holds each service's declared hash, so nothing is
 *      redeployed after a crash. `stacks/stacks.ts`
 *    - **Stopped servers**: restart the services of stacks that Docker stopped with code 0. `stacks/stopped-servers.ts`
 *    - **Data**: record which disk has each volume. Its gate admits the deployments. `data/advance.ts`, `data/admit.ts`
 *    - **Fencing**: pause a node that is down with a database, until its old container has exited. `data/fencing.ts`
 *    - **Jobs**: start scheduled jobs that are due. Each run is persisted before it starts. `jobs/jobs.ts`
 *    - **Backups**: advance the backup, restore or move in progress, or start the next one. `backups/backups.ts`,
 *      `moves/moves.ts`
 *    - **Network repair**: restore missing overlay entries and DNS records, with `care.network: Mend`.
 *      `network/repair.ts`
 * 8. **Record** again: the accepted spec and updated state are written as the first step of the batch. `record.ts`
 */
export function planCluster(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  const assignmentHold = assignedToManagers(declared, facts);
  if (assignmentHold) return { ...EMPTY, holds: [assignmentHold] };
  const record = observed.record.ok ? observed.record.value : null;
  const orderedPlan = planInOrder(declared, sortObserved(observed), facts);
  const plan =
    record && usesExistingMachines(record.spec.spec.provider) ? markUserProvidedMachines(orderedPlan) : orderedPlan;
  // A spec that is present invalidates earlier deletion confirmations, even if the plan is otherwise blocked.
  if (record === null || record.deletion !== null || declared.kind === 'absent' || otherWriter(record, facts))
    return plan;
  if (plan.batch.some((step) => step.kind === 'write-record')) return plan;
  const intents = pruneIntents(record, facts, {
    now: observed.now,
    infrastructure: observed.infrastructure.ok ? observed.infrastructure.value : null,
  });
  const takesOver = isTakeover(record, facts);
  if (intents === record.intents && !takesOver) return plan;
  const reason = takesOver
    ? 'this controller now manages the cluster'
    : 'the cluster spec exists: earlier confirmations no longer apply';
  const step = recordStep(stamp({ ...record, intents }, facts), reason);
  return { ...plan, batch: [step, ...plan.batch] };
}

/**
 * Whether this controller is taking over from another one. If the other is still running, it detects the takeover from
 * the next write.
 */
const isTakeover = ({ keeper, term }: ClusterRecord, facts: PlanFacts): boolean =>
  facts.takesOver === true && (keeper ? keeper.place !== facts.keeper?.place : term > 0);

/** Marks steps on user-provided servers, so that their descriptions do not claim to create or delete a machine. */
function markUserProvidedMachines(plan: Plan): Plan {
  const batch = plan.batch.map((step): Step => {
    if (step.kind === 'grow-pool') return { ...step, arePreexisting: true };
    return step.kind === 'remove-machine' ? { ...step, isPreexisting: true } : step;
  });
  return { ...plan, batch };
}

/**
 * Runs stages 1 to 3 of `planCluster`, and passes a cluster that exists and is not being deleted to the later stages.
 */
function planInOrder(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  if (!observed.record.ok) {
    const { problem } = observed.record;
    if (problem.kind === 'unreadable') return { ...EMPTY, holds: [unreadableRecord(problem)] };
    return waitingPlan(`cannot read the cluster record: ${describeProblem(problem)}`);
  }
  const record = observed.record.value;
  if (record === null) return planCreation(declared, observed, facts);
  const otherWriterHold = otherWriter(record, facts);
  if (otherWriterHold) return { ...EMPTY, holds: [otherWriterHold] };
  if (!observed.infrastructure.ok) return planWithoutMachines(observed.infrastructure.problem);
  const infrastructure = observed.infrastructure.value;
  if (record.deletion !== null) return { ...EMPTY, ...planDeletion(record, record.deletion.because, infrastructure) };

  const { desired, holds: specHolds } = effectiveSpec(declared, record);
  const situation = situationOf(desired, record, infrastructure, observed, facts, declared.kind !== 'absent');
  const differences = differencesOf(desired, infrastructure, situation, observed.stacks);
  const plan = planExistingCluster({ declared, observed, record, infrastructure, situation, specHolds, differences });
  // An open port matters just as much while the cluster is paused, changing or being recovered.
  const reported = infrastructure.drift?.map((drift) => ({
    ...drift,
    answer: describeSteps(drift.nextSteps),
    count: 0,
  }));
  return reported ? { ...plan, drift: [...plan.drift, ...reported] } : plan;
}

/** Waits for the next observation, unless no retry can succeed. */
function planWithoutMachines(problem: Problem): Plan {
  const hold = otherRegionHold(problem);
  return hold ? { ...EMPTY, holds: [hold] } : waitingPlan(`cannot observe the machines: ${describeProblem(problem)}`);
}

/** A cluster that has a record, and is not being deleted. */
interface ExistingCluster {
  readonly declared: Declared;
  readonly observed: Observed;
  readonly record: ClusterRecord;
  readonly infrastructure: InfrastructureView;
  readonly situation: Situation;
  /** Why the last valid spec is used in place of the declared one. */
  readonly specHolds: Plan['holds'];
  readonly differences: Plan['differences'];
}

/** Runs stages 4 to 7 of `planCluster`: pause, recovery, a missing spec, and normal operation. */
function planExistingCluster(cluster: ExistingCluster): Plan {
  const { declared, record, situation, specHolds, differences } = cluster;
  const pause = pauseHold(declared, situation.desired, record, situation);
  if (pause) return restrictedPlan(cluster, acceptSpecSteps(cluster), [...specHolds, pause]);

  const returnedManagersPlan = planReturned(situation);
  const recoveryPlan = planRecoveryStage(cluster, returnedManagersPlan);
  if (recoveryPlan) return recoveryPlan;
  if (declared.kind === 'conflict') return restrictedPlan(cluster, [], specHolds);
  if (declared.kind === 'absent') return planAbsence(cluster, declared);
  const plan = planNormalOperation(cluster);
  return {
    ...plan,
    batch: [...plan.batch, ...(returnedManagersPlan?.batch ?? [])],
    holds: [...specHolds, ...plan.holds],
    asDeclared: plan.asDeclared && specHolds.length === 0 && returnedManagersPlan === null,
    differences: [...differences, ...heldStacks(plan)],
  };
}

/**
 * The step that writes the spec to the record, or none if the record is up to date. The spec is accepted even if
 * nothing else is done. Otherwise a later deletion would use the previous spec's policy.
 */
function acceptSpecSteps({ record, situation }: ExistingCluster): readonly Step[] {
  const next = nextRecord(situation, { ready: false });
  return next ? [recordStep(next, recordWriteReason(record, next))] : [];
}

/**
 * The plan for a cluster that is paused or whose spec is duplicated. It only resumes the services and nodes that skep
 * itself has stopped. `fallbackSteps` run if no stopped service needs attention; otherwise the plan writes the record
 * itself.
 */
function restrictedPlan(cluster: ExistingCluster, fallbackSteps: readonly Step[], holds: Plan['holds']): Plan {
  const { record, situation, differences } = cluster;
  const resumePlan = planStoppedServices(situation);
  const { steps, waits } = planFenceRemovals(situation);
  if (resumePlan === null) return { ...EMPTY, batch: [...fallbackSteps, ...steps], waits, differences, holds };
  // Only the phase that starts the services shows where a restore or a move has put their data.
  const copies = isLive(situation) && { copies: advanceData(situation, record.deployments ?? {}) };
  const next = nextRecord(situation, { ready: false, backups: resumePlan.nextRecord, ...copies });
  const recordSteps = next ? [recordStep(next, recordWriteReason(record, next))] : [];
  const batch = [...recordSteps, ...steps, ...resumePlan.steps];
  const { wait, hold } = resumePlan;
  return { ...EMPTY, batch, waits: [wait, ...waits], differences, holds: hold ? [...holds, hold] : holds };
}

/**
 * The plan that comes before all other work: for managers that have returned after being declared lost, for a recovery
 * from quorum loss, or for a backup of the swarm's state. Null if there is none. A changed spec is accepted first, in a
 * batch of its own.
 */
function planRecoveryStage(
  cluster: ExistingCluster,
  returnedManagersPlan: ReturnType<typeof planReturned>,
): Plan | null {
  const { declared, record, situation, specHolds, differences } = cluster;
  // A manager that cannot leave its old swarm must not block all other work.
  const isNonBlocking =
    declared.kind === 'document' && returnedManagersPlan?.batch.every(({ kind }) => kind === 'leave') === true;
  const plan = (isNonBlocking ? null : returnedManagersPlan) ?? planRecovery(situation) ?? planBackupStop(situation);
  if (!plan) return null;
  const batch = record.specHash === situation.desired.specHash ? plan.batch : acceptSpecSteps(cluster);
  return { ...plan, batch, holds: [...plan.holds, ...specHolds], differences };
}

/**
 * Plans a cluster whose spec is missing: leaves it alone, marks it for deletion, or manages it until deletion is
 * allowed.
 */
function planAbsence(cluster: ExistingCluster, { absence }: Extract<Declared, { kind: 'absent' }>): Plan {
  const { record, differences } = cluster;
  const { facts, now } = cluster.situation;
  const verdict = evaluateDeletion(record, absence, facts, now);
  if (verdict.kind === 'retained') return { ...EMPTY, differences };
  if (verdict.kind === 'allowed') {
    const deletion = { markedAt: now, because: verdict.because };
    return { ...EMPTY, batch: [recordStep(stamp({ ...record, deletion }, facts), verdict.because)] };
  }
  // Until deletion is allowed, reconcile against the last accepted spec but start no removals.
  const plan = planNormalOperation(cluster);
  const holds = verdict.kind === 'held' ? [verdict.hold, ...plan.holds] : plan.holds;
  const waits = verdict.kind === 'wait' ? [verdict.wait, ...plan.waits] : plan.waits;
  return { ...plan, holds, waits, asDeclared: false, differences };
}

/**
 * Plans the cluster without the machines whose removal a recovery has approved. Adds a hold while the swarm of that
 * recovery's surviving manager is unreachable.
 */
function planNormalOperation({ observed, record, infrastructure, situation }: ExistingCluster) {
  const { desired, facts, hasSpec } = situation;
  const remaining = withoutRemovedManagers(infrastructure, record);
  const active =
    remaining === infrastructure ? situation : situationOf(desired, record, remaining, observed, facts, hasSpec);
  return holdOldManagersStopped(planActiveCluster(active), situation);
}

/** Lists held and refused deployments in the diff, so that the reader of a plan knows in advance what needs an operator. */
const heldStacks = ({ stacks = [] }: Pick<Plan, 'stacks'>): Plan['differences'] =>
  stacks.flatMap(({ name, state, because, change }) =>
    state === 'Held' || change !== undefined
      ? [{ sign: '!', subject: `stack ${name}`, change: state === 'Held' ? `is held: ${because}` : because }]
      : [],
  );

const EMPTY: Plan = { batch: [], holds: [], waits: [], asDeclared: false, differences: [], drift: [] };

/** The retry delay shown to users. The worker's backoff decides when a failed observation is actually retried. */
const RETRY_MS = 2_000;
const waitingPlan = (description: string): Plan => ({
  ...EMPTY,
  waits: [{ what: description, recheckMs: RETRY_MS }] satisfies Wait[],
});

/** Plans a cluster that has no record. If its spec is valid and nothing holds it, writes the first record, or rebuilds a lost one. */
function planCreation(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  if (declared.kind === 'conflict')
    return { ...EMPTY, holds: [conflictHold(declared.places.map((location) => `${location.path}:${location.line}`))] };
  if (declared.kind === 'broken') return { ...EMPTY, holds: [specErrorsHold(declared.errors)] };
  if (declared.kind !== 'document') return EMPTY;
  const { desired } = declared;
  const infrastructure = observed.infrastructure.ok ? observed.infrastructure.value : null;
  const differences = infrastructure ? differencesOf(desired, infrastructure, null, observed.stacks) : [];
  if (desired.spec.spec.paused) return { ...EMPTY, differences, holds: [specPause(desired)] };
  const engineHold = harmfulEngineHold(desired, null);
  if (engineHold) return { ...EMPTY, differences, holds: [engineHold] };
  if (!observed.infrastructure.ok) return planWithoutMachines(observed.infrastructure.problem);
  const recordHold = missingRecordHold(desired, observed);
  if (recordHold) return { ...EMPTY, holds: [recordHold] };
  const record = firstRecord(desired, facts);
  if (machinesOfLostRecord(desired, observed).length === 0)
    return { ...EMPTY, differences, batch: [recordStep(record, ACCEPTED)] };
  // The swarm may not respond to the next observation, and only its ID in the record protects the machines then.
  const swarmId = (observed.swarm.ok && observed.swarm.value?.id) || null;
  // A cluster that has never been ready deploys nothing, reports no lost node, and promotes its managers together.
  const firstReadyAt = swarmId === null ? null : observed.now;
  return { ...EMPTY, differences, batch: [recordStep({ ...record, swarmId, firstReadyAt }, REBUILT)] };
}
