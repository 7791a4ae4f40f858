import { SKEP } from '../../../../model/commands.ts';
import { commandStep, type NextStep, safestFirst, withDetails, withNextSteps } from '../../../../model/diagnosis.ts';
import { formatUtcTime, fromIsoTime } from '../../../../model/iso-time.ts';
import { limitedTo, refusalOf, risksOf } from '../../../../model/rollback-risks.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import type { RollbackTarget } from '../../../../model/status/rollback-status.ts';
import { isJob } from '../../drains/placement.ts';
import { SLOW_RECHECK_MS } from '../../situation.ts';
import { taskCountsOf } from '../health/health.ts';
import { watchOf } from '../health/outages.ts';
import { migrationWaitOf } from '../health/slow-starts.ts';
import { isUpdatingNormally } from '../health/stopped-updates.ts';
import { hasDesiredVersion, STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { currentRelease, describeRelease, targetsOf, withLastCommit } from './releases.ts';
import { startRollback } from './rollback-requests.ts';
import { withRoutesRecorded } from './rollback-routes.ts';
import { rollbackStatusOf } from './rollback-targets.ts';
import { withoutSteps } from './withdraw.ts';
import { objectionsTo } from './worse-versions.ts';

/**
 * After a failed deployment, rolls the stack back or tells the operator how to. A release is a healthy deployment that
 * skep has saved, and a target describes what returning to one would change. A risk is a reason why the older version
 * may not work with today's data, such as a migration job that has run since.
 */

/**
 * Adds the rollback targets to the plan. After a failure, starts the rollback if the stack has `onFailure: Rollback`
 * and there is no risk, and otherwise tells the operator how to roll back.
 * @param plan the plan for the stack's current files
 */
export function withAutomaticRollback(stack: StackSituation, previous: StackRecord, plan: StackPlan): StackPlan {
  if (!plan.nextRecord) return plan;
  const nextRecord = withRoutesRecorded(stack, withLastCommit(stack, plan.nextRecord), plan);
  const { deployment } = nextRecord;
  const deployedRelease = currentRelease(stack, nextRecord);
  const status = rollbackStatusOf(stack, nextRecord);
  const described = {
    ...withRecentCrashes(stack, nextRecord, plan),
    nextRecord,
    ...(deployedRelease?.failure && { lateFailure: deployedRelease.failure }),
    ...status,
  };
  const [release] = targetsOf(nextRecord, stack.desired.hash);
  const { lastHealthy, rollbackTargets: [target] = [] } = status;
  if (!release || !target || !lastHealthy) return described;

  const isAutomatic = stack.declared.onFailure === 'Rollback';
  const hasFailed = deployedRelease
    ? deployedRelease.failure !== undefined
    : plan.state === 'Failed' || plan.state === 'RolledBack';
  // A rollback would cancel a withdrawal that has been sent. After a late failure, it replaces one that is only planned.
  const isWithdrawing = plan.state === 'Deploying' && (plan.awaitsWithdrawal || plan.rollback !== undefined);
  if (!hasFailed || isWithdrawing || plan.outage || plan.isUndecided)
    return isAutomatic && deployment?.phase === 'watch' ? { recheckMs: STACK_RECHECK_MS, ...described } : described;
  if (target.steps.length === 0) {
    const jobs = target.jobs.map(({ name }) => name).join(', ');
    const since = jobs && `, but job ${jobs} has run since, and may have changed the data`;
    const unchanged = release.commit || jobs ? [`the stack still has ${describeRelease(release)}${since}`] : [];
    return {
      ...withDetails(described, ...unchanged, ...describeBackups(target)),
      lastHealthy: { ...lastHealthy, isRunning: true },
    };
  }
  const why = deployedRelease?.failure ?? deployment?.failure;
  const isDue = isAutomatic && why !== undefined && !plan.awaitsWithdrawal && !hasVerdictExpired(stack, previous);
  const objections = objectionsTo(release, stack, nextRecord);
  if (isDue && risksOf(target).length + objections.length === 0) {
    const wait = migrationWaitOf(
      target.steps.map(({ service }) => service),
      stack,
      nextRecord,
    );
    if (wait) {
      const { details, step } = adviceOf(target, release, stack, { isDue: false, objections });
      return {
        ...withNextSteps(withDetails(described, `skep rolls back ${wait}`, ...details), step),
        recheckMs: SLOW_RECHECK_MS,
      };
    }
    return startRollback(stack, withoutSteps({ ...plan, nextRecord }, previous), release, { by: null, why });
  }
  if (described.state === 'Healthy' || described.state === 'Deploying') return described;
  const advice = manualRollbackOf(stack, plan, release, target, { isDue, objections });
  return withRollbackAdvice(described, advice, stack, target);
}

/** Whether the release had already failed, and its watch is over. It has served since, so only an operator undoes it. */
function hasVerdictExpired(stack: StackSituation, record: StackRecord): boolean {
  const release = currentRelease(stack, record);
  if (release?.failure === undefined || !record.deployment) return false;
  return stack.situation.now > watchOf(stack, release, record.deployment).endsAt;
}

interface Decision {
  /** True: skep would have rolled back by itself, if there were no risk and no objection. */
  readonly isDue: boolean;
  readonly objections: readonly string[];
}

interface RollbackAdvice {
  readonly details: readonly string[];
  /** Omitted if no service can be rolled back. */
  readonly step?: NextStep;
}

/** If a service that the rollback would change is down, the rollback restores it, so that advice precedes the retry. */
function withRollbackAdvice(
  plan: StackPlan,
  { details, step }: RollbackAdvice,
  stack: StackSituation,
  target: RollbackTarget,
): StackPlan {
  const down = servicesChangedBy(target, stack).filter((service) => {
    const { running, declared } = taskCountsOf([service], stack.situation.swarm);
    return running === 0 && declared > 0 && !(plan.failure?.reason === 'UpdateStopped' && isUpdatingNormally(service));
  });
  const isRetryNext =
    plan.isRetryable && (plan.failure?.reason === 'UpdateStopped' || plan.failure?.reason === 'Timeout');
  if (down.length === 0 || !isRetryNext) return withNextSteps(withDetails(plan, ...details), step);
  const outage = `${down.map(({ name }) => name).join(', ')} ${down.length === 1 ? 'is' : 'are'} down`;
  return { ...withDetails(plan, outage, ...details), nextSteps: safestFirst(step, ...(plan.nextSteps ?? [])) };
}

/** The long-running services that run the stack's files, and that a rollback to `target` would change. */
function servicesChangedBy({ steps }: RollbackTarget, stack: StackSituation) {
  const names = stack.desired.services.flatMap(({ name, isOneShot, job }) =>
    !isOneShot && !job && steps.some(({ service }) => service === name) ? name : [],
  );
  return stack.liveServices.filter(
    (service) => names.includes(service.name) && !isJob(service) && hasDesiredVersion(service, stack),
  );
}

/**
 * The advice for a failed stack that skep does not roll back itself: the command to run, and the backups that exist.
 */
function manualRollbackOf(
  stack: StackSituation,
  plan: StackPlan,
  release: HealthyRelease,
  target: RollbackTarget,
  decision: Decision,
): RollbackAdvice {
  // Once every failed service is withdrawn, nothing is urgent. The command lists the risks and the backups.
  if (plan.rollback && plan.state === 'RolledBack' && risksOf(target).length > 0 && !refusalOf(target)) {
    const updated = servicesChangedBy(target, stack).map(({ name }) => name);
    return {
      details: updated.length > 0 ? [`the new version of ${updated.join(', ')} stays deployed`] : [],
      step: commandStep(
        'to roll back the other services too, which has risks, run ',
        SKEP.rollback(stack.situation.record.cluster, stack.observed.name),
      ),
    };
  }
  const advice = adviceOf(target, release, stack, decision);
  return { ...advice, details: [...advice.details, ...describeBackups(target)] };
}

/** Tells the operator how to roll back to `release`, with the risks and any service that cannot return. */
function adviceOf(
  target: RollbackTarget,
  release: HealthyRelease,
  stack: StackSituation,
  { isDue, objections }: Decision,
): RollbackAdvice {
  const refusal = refusalOf(target);
  const details = refusal ? [`the whole stack cannot be rolled back, because ${refusal.why}`] : [];
  if (refusal?.others.length === 0) return { details };
  const risks = [...risksOf(limitedTo(target, refusal?.others)), ...objections].join(', and ');
  const command = SKEP.rollback(stack.situation.record.cluster, stack.observed.name, { services: refusal?.others });
  const goal = `to return ${refusal ? 'the other services ' : ''}to ${describeRelease(release)}`;
  if (risks === '') return { details, step: commandStep(`${goal}, run `, command) };
  if (!isDue || refusal) return { details, step: commandStep(`${goal}, although ${risks}, run `, command) };
  return {
    details: [`the stack was not rolled back automatically, because ${risks}`],
    step: commandStep(`${goal} despite its risks, run `, command),
  };
}

const describeBackups = ({ backups }: RollbackTarget): readonly string[] =>
  backups.map(
    ({ service, id, at }) =>
      `${service} was backed up before the job: snapshot ${id.slice(0, 8)} of ${formatUtcTime(fromIsoTime(at))}`,
  );

/**
 * Reports a failed release as Degraded instead of Healthy until its tasks have stopped crashing. Between two crashes
 * all tasks run.
 */
function withRecentCrashes(stack: StackSituation, record: StackRecord, plan: StackPlan): StackPlan {
  const { failure, at: healthyAt = 0 } = currentRelease(stack, record) ?? {};
  if (failure === undefined || plan.state !== 'Healthy') return plan;
  const isCrashing = stack.liveServices.some(({ deployment }) => deployment?.crashedAt?.some((at) => at > healthyAt));
  return isCrashing ? { ...plan, state: 'Degraded', cause: failure, recheckMs: STACK_RECHECK_MS } : plan;
}
