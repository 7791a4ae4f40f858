import { isStoppedByMove, servicesInMove } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import { storedDiagnosis } from '../../../model/diagnosis.ts';
import type { Drift } from '../../../model/plan.ts';
import { filesHashOf, type ObservedStack, type StackState } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import type { StackStep, Step } from '../../../model/step.ts';
import { servicesOf } from '../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { describePhase } from '../backups/outcome.ts';
import { stateNodeNotices } from '../data/state-node.ts';
import { jobsInMove } from '../moves/may-move.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { withConfirmations } from './checks/confirmations.ts';
import { imageNoticesOf, lostImageNoticesOf, withLostImages } from './checks/image-gate.ts';
import { undoneReleaseHold, unusableFilesPlan, withUndoneRelease } from './checks/release-hold.ts';
import { advanceDeployment } from './deployment/deployment.ts';
import { deploymentStatusOf } from './deployment/deployment-record.ts';
import { taskCountsOf } from './health/health.ts';
import { withRecyclingWorkers } from './health/recycling-workers.ts';
import { withBackupResults } from './jobs/backup-first.ts';
import { withRecordedResult } from './jobs/one-shot.ts';
import { evaluateRemovedStack } from './removed.ts';
import { withAutomaticRollback } from './rollback/automatic-rollback.ts';
import { withEventsSince } from './rollback/releases.ts';
import { evaluateRollback } from './rollback/rollback.ts';
import { afterRollback, applyRollbackRequest } from './rollback/rollback-requests.ts';
import { withWithdrawals, withWithdrawalsInRollback } from './rollback/withdraw.ts';
import { withCrashingVersions } from './rollback/worse-versions.ts';
import { backoffKeyOf, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './stack-plan.ts';

/** The steps and states of a cluster's stacks. */
export interface StacksPlan {
  readonly steps: readonly StackStep[];
  readonly states: readonly StackState[];
  /** The state to persist, by stack. */
  readonly records: Readonly<Record<string, StackRecord>>;
  readonly drift: readonly Drift[];
  /** The subjects that the steps correct, for the record. */
  readonly corrected: readonly string[];
  /** A deployment waits for a listing of the backup repository. */
  readonly needsListing: boolean;
}

/**
 * Evaluates each stack independently, in spec order. Stacks do not affect the Ready condition, which covers only nodes.
 * @param hasBeenReady the cluster has been Ready at least once
 * @param dataSteps the data operation steps in this batch
 */
export function planStacks(situation: Situation, hasBeenReady: boolean, dataSteps: readonly Step[] = []): StacksPlan {
  const records: Record<string, StackRecord> = { ...situation.record.deployments };
  const states: StackState[] = [];
  const plans = situation.stacks.map((observed) => {
    const plan = hasBeenReady
      ? withConfirmations(observed, situation, (current) => evaluateStack(observed, current, states, dataSteps))
      : AWAITING_CLUSTER;
    const { nextRecord, state, recheckMs = null, change, waitsFor, lastHealthy, rollback } = plan;
    if (nextRecord === null) delete records[observed.name];
    else if (nextRecord) records[observed.name] = nextRecord;
    const taskCounts = isLive(situation)
      ? taskCountsOf(servicesOf(observed.name, situation.swarm), situation.swarm)
      : { running: 0, declared: 0 };
    const commit = (rollback?.to && state !== 'Held' ? lastHealthy : records[observed.name])?.commit ?? null;
    const hash = observed.desired?.ok ? filesHashOf(observed.desired.value) : null;
    const notices = [
      ...(observed.notices ?? []),
      ...(records[observed.name]?.attempt?.warnings ?? records[observed.name]?.notices ?? []),
      ...(plan.notices ?? []),
      ...(isLive(situation) ? stateNodeNotices(observed, situation) : []),
      ...imageNoticesOf(observed, situation),
    ];
    const rolledBack = isLive(situation)
      ? rolledBackIn(servicesOf(observed.name, situation.swarm), records[observed.name])
      : [];
    const deployment = withCause(deploymentIn(plan), plan);
    const { rollbackRequest } = records[observed.name] ?? {};
    const optionalFields = {
      ...(deployment && { deployment }),
      ...(plan.isRetryable && ({ isRetryable: true } as const)),
      ...(state === 'Degraded' &&
        plan.awaitsTasks &&
        !plan.outage &&
        !plan.isUndecided && { awaitsTasks: plan.awaitsTasks }),
      ...(change && { change }),
      ...(plan.alternativeChange && { alternativeChange: plan.alternativeChange }),
      ...(state === 'Held' && plan.dataHold && { dataHold: plan.dataHold }),
      ...(rolledBack.length > 0 && { rolledBack }),
      ...(waitsFor && { waitsFor }),
      ...(plan.isUnseen && { isUnseen: plan.isUnseen }),
      ...(lastHealthy && { lastHealthy }),
      ...(rollback && { rollback }),
      ...(plan.rollbackTargets && { rollbackTargets: withLostImages(observed.name, plan.rollbackTargets, situation) }),
      ...(rollbackRequest && { rollbackRequest }),
      ...(plan.lateFailure && { lateFailure: plan.lateFailure }),
      ...(notices.length > 0 && { notices }),
      ...lostImageNoticesOf(observed, plan, situation),
    };
    if (state !== null)
      states.push({
        name: observed.name,
        state,
        ...storedDiagnosis(plan),
        ...taskCounts,
        hash,
        commit,
        recheckMs,
        ...optionalFields,
      });
    return plan;
  });
  const steps = plans.flatMap((plan) => plan.steps ?? []);
  return {
    steps,
    states,
    records,
    needsListing: plans.some((plan) => plan.needsListing),
    drift: plans.flatMap((plan) => plan.drift ?? []),
    corrected: plans.flatMap(({ isAgain, steps: planSteps = [] }) => (isAgain ? planSteps.map(backoffKeyOf) : [])),
  };
}

/**
 * The deployment to show in the stack's status. Undefined if the plan writes no record of one. A rollback is shown as
 * part of the deployment that it undoes.
 */
function deploymentIn({ nextRecord, rollback, outage }: StackPlan): StackState['deployment'] {
  const { deployment, rollback: undoing } = nextRecord ?? {};
  if (!deployment) return undefined;
  if (!undoing || deployment.hash === undoing.from) return deploymentStatusOf(deployment, outage);
  return { hash: undoing.from, phase: deployment.phase, ...(rollback?.isComplete && { result: 'RolledBack' }) };
}

/** Adds the cause to the status of a deployment that has failed or was rolled back. */
const withCause = (deployment: StackState['deployment'], plan: StackPlan): StackState['deployment'] =>
  deployment?.result === 'Failed' || deployment?.result === 'RolledBack'
    ? { ...deployment, cause: plan.nextRecord?.deployment?.failure ?? plan.cause }
    : deployment;

/**
 * The services that Docker has rolled back. Includes the rollback of a failed manual update, after which the stack
 * matches its files again.
 */
const rolledBackIn = (services: readonly ServiceView[], stackRecord: StackRecord | undefined): string[] =>
  services.flatMap(({ name, deployment }) => {
    const isAutomatic = deployment?.stopped === 'rolled back' && !deployment.isManualRollback;
    return isAutomatic || stackRecord?.rolledBack?.[name] !== undefined ? name : [];
  });

const AWAITING_CLUSTER: StackPlan = {
  state: 'Waiting',
  cause: 'waiting for the cluster to be Ready',
  waitsFor: 'Cluster',
};

/**
 * Plans one stack. First handles an unreachable swarm, a removed stack, unusable files and data operations on its
 * services. Then applies any rollback request, and advances the rollback or else the deployment of the files.
 */
function evaluateStack(
  observed: ObservedStack,
  situation: Situation,
  earlierStacks: readonly StackState[],
  dataSteps: readonly Step[],
): StackPlan {
  const declared = situation.desired.spec.spec.stacks?.find(({ name }) => name === observed.name);
  if (!isLive(situation)) return { state: 'Waiting', cause: 'the swarm is unreachable', isUnseen: true };
  if (!declared || observed.desired === null) return evaluateRemovedStack(observed, situation);
  const liveServices = servicesOf(observed.name, situation.swarm).map((service) =>
    withRecordedResult(service, situation.record.deployments?.[observed.name]),
  );
  if (!observed.desired.ok)
    return unusableFilesPlan(observed.desired, situation.record.cluster, observed.name, liveServices.length > 0);
  const stack: StackSituation = { observed, declared, desired: observed.desired.value, liveServices, situation };
  const blocker = stoppedForDataOperation(situation) ?? placedInBatch(dataSteps);
  // A deployment would start the service while its data must not be used.
  const stoppedService = blocker && liveServices.find(({ name }) => blocker.services.includes(name));
  if (stoppedService) {
    const reason = `${stoppedService.name} ${blocker.what}`;
    return { state: 'Waiting', cause: reason, recheckMs: STACK_RECHECK_MS };
  }
  const advance = (current: StackSituation, record?: StackRecord) => advanceDeployment(current, record, earlierStacks);
  const recorded = situation.record.deployments?.[observed.name];
  if (!recorded) return advance(stack);
  const isRolledBack = observed.rollback !== undefined || recorded.rollback?.from === stack.desired.hash;
  const hold = isRolledBack ? null : undoneReleaseHold(stack, recorded);
  if (hold) return hold;
  const current = isRolledBack ? withUndoneRelease(stack, recorded) : afterRollback(recorded);
  const updated = withCrashingVersions(stack, withEventsSince(stack, withBackupResults(stack, current)));
  const requested = applyRollbackRequest(stack, withRecyclingWorkers(stack, updated));
  if ('plan' in requested) return requested.plan;
  const { record } = requested;
  if (record.rollback)
    return withWithdrawalsInRollback(stack, record, evaluateRollback(stack, record, record.rollback, advance));
  return withAutomaticRollback(stack, record, withWithdrawals(stack, record, advance));
}

/**
 * The services that skep has stopped for a backup, restore, database upgrade or move, which no deployment may start.
 * `what` completes a message that starts with the service's name. Null if there are none.
 */
export function stoppedForDataOperation({
  record,
  swarm,
}: Pick<LiveSituation, 'record' | 'swarm'>): { readonly services: readonly string[]; readonly what: string } | null {
  const { operation, work, move } = record.backups ?? {};
  const stopped = [...servicesStoppedBy(operation), ...(work?.still ? [work.service] : [])];
  if (stopped.length > 0 && operation?.kind === 'restore' && operation.upgrade)
    return { services: stopped, what: `is stopped for a change of its major version: ${describePhase(operation)}` };
  if (stopped.length > 0) return { services: stopped, what: `is stopped for a ${operation?.kind ?? 'backup'}` };
  if (!move || !isStoppedByMove(move)) return null;
  const jobs = jobsInMove(move, swarm).map(({ name }) => name);
  return {
    services: [...servicesInMove(move), ...jobs],
    what: `is moving from ${move.from} to ${move.to} with its data`,
  };
}

/**
 * The services whose placement or replica count a data operation changes in this batch, or null. Their stack waits,
 * because a concurrent deployment would replace their tasks twice.
 */
function placedInBatch(dataSteps: readonly Step[]): ReturnType<typeof stoppedForDataOperation> {
  const services = dataSteps.flatMap((step) => (step.kind === 'place-service' ? [step.name] : []));
  return services.length > 0 ? { services, what: 'is waiting for its placement to be updated' } : null;
}
