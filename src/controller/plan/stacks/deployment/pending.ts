import { formatUtcTime } from '../../../../model/iso-time.ts';
import type { StackState } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { isJobStranded } from '../../data/jobs-on-data.ts';
import { CHECKS, firstObstacle } from '../checks/before-submission.ts';
import { checkDeployment, type PassedCheck } from '../checks/checks.ts';
import { changedServices, describeChangedServices } from '../diff/differences.ts';
import { baselineAfter } from '../drift/baseline.ts';
import { unhealthyServices } from '../health/old-tasks.ts';
import { awaitingJobs, hasJobFailed } from '../jobs/one-shot.ts';
import { commitOf } from '../rollback/releases.ts';
import {
  backoffKeyOf,
  deploying,
  isOrdered,
  isRetryRequested,
  remainingBackoffMs,
  requeued,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { deploy, isScheduledJobRunning } from './deploying.ts';
import { deployNextWave, isSubmitted, withRetryQueued } from './order.ts';
import { attemptOf, emptyRecord, hasStarted, isSubmissionOpen } from './progress.ts';

/** Takes the outstanding services through their checks to a submission. From then on, deployed.ts evaluates the stack. */

/**
 * After this many failed attempts (about 7 s) the stack is Failed, although retries continue. Earlier failures may be
 * transient.
 */
const ATTEMPTS_BEFORE_FAILED = 4;
/** On AWS, the swarm's state comes from the agents' reports, which may be this much older than a deployment. */
export const MAX_REPORT_DELAY_MS = 30_000;

/**
 * Plans a stack whose files are undeployed or partly deployed, or for which a retry was requested. An ordered stack
 * whose deployment has started queues the retried services on its record, so that they follow the dependency order.
 */
export function evaluatePendingDeployment(
  stack: StackSituation,
  previous: StackRecord | undefined,
  earlierStacks: readonly StackState[],
): StackPlan {
  const { observed, desired, situation } = stack;
  const isRetry = previous !== undefined && isRetryRequested(previous, stack);
  const retried = isRetry ? [...servicesToRetry(stack), ...Object.keys(previous.mismatches ?? {})] : [];
  if (!isOrdered(stack) || !previous || !hasStarted(stack, previous) || observed.inProgress?.kind === 'deploy')
    return evaluateOutstanding(stack, previous, retried, earlierStacks);
  // The health of a wave is timed from the end of its submission.
  const { isSubmitting, ...attempt } = attemptOf(stack, previous) ?? { hash: desired.hash };
  const timed = isSubmitting ? { ...previous, at: situation.now, attempt } : previous;
  const stackRecord = isRetry ? withRetryQueued(stack, timed, retried) : timed;
  return { nextRecord: stackRecord, ...evaluateOutstanding(stack, stackRecord, [], earlierStacks) };
}

/**
 * Finds the services that still have to be submitted, checks them and submits the next wave. If none is left, records
 * the stack as deployed.
 * @param retried the services that an operator's retry redeploys, unless they are queued on the record
 */
function evaluateOutstanding(
  stack: StackSituation,
  stackRecord: StackRecord | undefined,
  retried: readonly string[],
  earlierStacks: readonly StackState[],
): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const isOutstanding = (name: string): boolean => !isSubmitted(name, stack, stackRecord);
  const isRunningJob = (name: string): boolean => isScheduledJobRunning(name, stack);
  const changed = changedServices(stack, stackRecord?.services).filter(({ name }) => isOutstanding(name));
  const deployable = changed.filter(({ name }) => !isRunningJob(name));
  const queued = (attemptOf(stack, stackRecord)?.queued ?? []).filter(
    (name) => isOutstanding(name) && !isRunningJob(name),
  );
  // An unhealthy service that the files have removed is never submitted, so nothing may wait for it.
  const isDeclared = (name: string): boolean => desired.services.some((service) => service.name === name);
  const names = [...new Set([...deployable.map(({ name }) => name), ...queued, ...retried])].filter(isDeclared);
  const wasInLastSubmission = (name: string): boolean => lastSubmissionOf(stack, stackRecord)?.includes(name) === true;
  const isAllSent =
    !isOrdered(stack) &&
    lastSubmissionOf(stack, stackRecord) &&
    deployable.every(({ name }) => wasInLastSubmission(name));
  // The controller may have died right after deploying. The services' labels then show that the deployment is done.
  const isDeployed = names.length === 0 || (isAllSent && queued.length === 0);
  // A check of files that have since been reverted changes nothing, so it need not finish.
  const isReverted = names.length === 0 && observed.inProgress?.kind === 'check-deployment';
  if (isReverted || (observed.inProgress === null && isDeployed)) {
    const cause = isReverted ? 'its files were reverted' : 'its services were updated';
    const busy = changed.map(({ name }) => name).filter(isRunningJob);
    return awaitingJobs(busy) ?? requeued(cause, deployedRecordOf(stack, stackRecord));
  }
  if (isAwaitingDocker(stack, stackRecord, names.filter(wasInLastSubmission)))
    return deploying('Docker is updating the services');
  const obstacle = firstObstacle(CHECKS.deployment, { stack, names, record: stackRecord, earlierStacks });
  if (obstacle) return obstacle;
  const reason =
    deployable.length === 0
      ? 'an operator requested a retry'
      : describeChangedServices(deployable, desired, liveServices, stackRecord);
  const checked = checkDeployment(stack, stackRecord, reason);
  if ('plan' in checked) {
    // A forecast ends with the check, so it asks now what would hold the deployment afterwards.
    const afterwards =
      situation.facts.isForecast && checked.plan.steps ? deploy(stack, names, reason, stackRecord) : null;
    return afterwards?.dataHold || afterwards?.alternativeChange ? afterwards : checked.plan;
  }
  const extras = [...unhealthyServices(stack), ...servicesTouchedByOperation(stack)].filter(isDeclared);
  return withBackoff(stack, withWarnings(deployNextWave(stack, names, reason, checked.record, extras), checked));
}

/**
 * The services that this controller's last step submitted. Undefined unless that step successfully deployed the current
 * files, and the record does not show the deployment as finished yet.
 */
function lastSubmissionOf({ observed: { last }, desired }: StackSituation, record: StackRecord | undefined) {
  // Another controller may have deployed a different version since, in which case the record has that hash.
  const isDone =
    isSubmissionOpen(record) && last?.kind === 'deploy' && last.hash === desired.hash && last.problem === null;
  return isDone ? (last.services ?? desired.services.map(({ name }) => name)) : undefined;
}

/**
 * Whether a submission of the current files is still running, or is too recent to show in the swarm's state.
 * @param sent the services of the last submission whose update the swarm does not show yet
 */
function isAwaitingDocker(stack: StackSituation, record: StackRecord | undefined, sent: readonly string[]): boolean {
  const { inProgress } = stack.observed;
  const isRecent = stack.situation.now - (record?.at ?? 0) < MAX_REPORT_DELAY_MS;
  const isUnreported = isRecent && sent.some((name) => attemptOf(stack, record)?.submitted?.[name] !== undefined);
  return isUnreported || (inProgress?.kind === 'deploy' && inProgress.hash === stack.desired.hash);
}

/**
 * Returns `plan`, unless the last submission of these files failed and its backoff has not expired. Then reports the
 * error and the time of the next try instead, as Failed after `ATTEMPTS_BEFORE_FAILED` retries.
 */
function withBackoff(
  { observed: { name, last }, desired: { hash }, situation }: StackSituation,
  plan: StackPlan,
): StackPlan {
  const failure = last?.kind === 'deploy' && last.hash === hash ? last.problem : null;
  const dueMs = failure === null ? 0 : remainingBackoffMs(name, hash, situation);
  if (failure === null || dueMs <= 0) return { ...plan, isAgain: failure !== null };
  const { count = 0 } = situation.record.corrections[backoffKeyOf({ stack: name, hash })] ?? {};
  const details = [`retrying at ${formatUtcTime(situation.now + dueMs)}`];
  const state = count < ATTEMPTS_BEFORE_FAILED ? 'Deploying' : 'Failed';
  return { state, cause: failure, details, recheckMs: dueMs };
}

/** Carries a passed check over into the plan: its warnings, or its record if the plan writes none. */
function withWarnings(plan: StackPlan, { record, warnings }: PassedCheck): StackPlan {
  if (!plan.nextRecord) return { ...plan, ...(record && { nextRecord: record }) };
  const { attempt } = plan.nextRecord;
  if (!attempt || warnings.length === 0) return plan;
  const all = [...new Set([...(attempt.warnings ?? []), ...warnings])];
  return { ...plan, nextRecord: { ...plan.nextRecord, attempt: { ...attempt, warnings: all } } };
}

/** The services that `skep retry` redeploys. */
export const servicesToRetry = (stack: StackSituation): readonly string[] => [
  ...unhealthyServices(stack),
  ...stack.liveServices
    .filter((job) => hasJobFailed(job) || isJobStranded(job, stack.situation))
    .map(({ name }) => name),
];

/**
 * The services to submit again because this deployment cancels a deploy or removal step that is still running, and that
 * may have changed them since they were observed. Excludes one-shot jobs: the label of a changed job shows whether it
 * was submitted.
 */
function servicesTouchedByOperation({ observed: { inProgress }, desired }: StackSituation): readonly string[] {
  if (inProgress?.kind !== 'deploy' && inProgress?.kind !== 'remove-deployment') return [];
  return desired.services.flatMap(({ name, isOneShot }) =>
    !isOneShot && (inProgress.services?.includes(name) ?? true) ? name : [],
  );
}

/** The stack's record once all services of the current files have been submitted. Their health is not known yet. */
function deployedRecordOf(stack: StackSituation, previous: StackRecord | undefined): StackRecord {
  const { observed, desired, situation } = stack;
  const notices = [...(attemptOf(stack, previous)?.warnings ?? []), ...(observed.last?.notices ?? [])];
  return {
    ...emptyRecord(situation),
    hash: desired.hash,
    commit: commitOf(stack),
    ...baselineAfter(stack, previous),
    ...(desired.followed && { images: desired.followed.images }),
    ...(notices.length > 0 && { notices }),
  };
}
