import { SKEP } from '../../../../model/commands.ts';
import { formatUtcTime } from '../../../../model/iso-time.ts';
import type { StackState } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { confirmation } from '../../confirmation.ts';
import type { LiveSituation } from '../../situation.ts';
import { checkDeployment } from '../checks/checks.ts';
import { imageGate } from '../checks/image-gate.ts';
import {
  changedServices,
  describeChangedServices,
  servicesOf,
  takeoverRestartsOf,
  undeclaredServicesOf,
} from '../diff/differences.ts';
import { baselineAfter } from '../drift/baseline.ts';
import { unhealthyServices } from '../health/old-tasks.ts';
import { hasJobFailed, isJobRunning } from '../jobs/one-shot.ts';
import { commitOf } from '../rollback/releases.ts';
import {
  backoffKeyOf,
  isRetryRequested,
  REQUEUE_MS,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { deploy, isScheduledJobRunning, isVerifiedTakeover } from './deploying.ts';
import { attemptOf, deployNextWave, isOrdered, isSubmitted, unfinishedJobs, withRetryQueued } from './order.ts';

/**
 * The phases of a deployment, in order: wait for the stacks in `after` and for a takeover's confirmation, check the
 * changed services (checks.ts), hold what could lose data (deploying.ts), and submit the services, in waves if the stack
 * is ordered (order.ts). From then on, deployed.ts evaluates the stack.
 */

/**
 * After this many failed attempts (about 7 s) the stack is Failed, although retries continue. Earlier failures may be
 * transient.
 */
const ATTEMPTS_BEFORE_FAILED = 4;
/** On AWS, the swarm's state comes from the agents' reports, which may be this much older than a deployment. */
export const MAX_REPORT_DELAY_MS = 30_000;

/** Plans a stack whose files are undeployed or partly deployed, or for which a retry was requested. */
export function evaluatePendingDeployment(
  stack: StackSituation,
  previous: StackRecord | undefined,
  earlierStacks: readonly StackState[],
): StackPlan {
  const { observed, desired, situation } = stack;
  const isRetry = previous !== undefined && isRetryRequested(previous, stack);
  const retried = isRetry ? [...servicesToRetry(stack), ...Object.keys(previous.mismatches ?? {})] : [];
  const hasStarted = previous !== undefined && (previous.hash === desired.hash || attemptOf(stack, previous));
  if (!isOrdered(stack) || !hasStarted || observed.inProgress?.kind === 'deploy')
    return evaluateOutstanding(stack, previous, retried, earlierStacks);
  // The health of a wave is timed from the end of its submission.
  const { isSubmitting, ...attempt } = attemptOf(stack, previous) ?? { hash: desired.hash };
  const timed = isSubmitting ? { ...previous, at: situation.now, attempt } : previous;
  const stackRecord = isRetry ? withRetryQueued(stack, timed, retried) : timed;
  return { nextRecord: stackRecord, ...evaluateOutstanding(stack, stackRecord, [], earlierStacks) };
}

/** @param retried the services that an operator's retry redeploys, unless they are queued on the record */
function evaluateOutstanding(
  stack: StackSituation,
  stackRecord: StackRecord | undefined,
  retried: readonly string[],
  earlierStacks: readonly StackState[],
): StackPlan {
  const { observed, declared, desired, liveServices, situation } = stack;
  const { inProgress, last } = observed;
  const attempt = attemptOf(stack, stackRecord);
  const isOutstanding = (name: string): boolean => !isSubmitted(name, stack, stackRecord);
  const changed = changedServices(stack, stackRecord?.services).filter(({ name }) => isOutstanding(name));
  const deployable = changed.filter(({ name }) => !isScheduledJobRunning(name, stack));
  const queued = (attempt?.queued ?? []).filter((name) => isOutstanding(name) && !isScheduledJobRunning(name, stack));
  // An unhealthy service that the files have removed is never submitted, so nothing may wait for it.
  const isDeclared = (name: string): boolean => desired.services.some((service) => service.name === name);
  const names = [...new Set([...deployable.map(({ name }) => name), ...queued, ...retried])].filter(isDeclared);
  // Another controller may have deployed a different version since, in which case the record has that hash.
  const isDone =
    stackRecord?.hash === '' && last?.kind === 'deploy' && last.hash === desired.hash && last.problem === null;
  const isInLast = (name: string): boolean => isDone && (last.services?.includes(name) ?? true);
  // The controller may have died right after deploying. The services' labels then show that the deployment is done.
  const isDeployed =
    names.length === 0 ||
    (!isOrdered(stack) && isDone && queued.length === 0 && deployable.every(({ name }) => isInLast(name)));
  if (inProgress === null && isDeployed) {
    const busy = changed.filter((service) => !deployable.includes(service)).map(({ name }) => name);
    if (busy.length > 0) return awaitingJobs(busy);
    return {
      ...deploying('its services were updated'),
      recheckMs: REQUEUE_MS,
      nextRecord: deployedRecordOf(stack, stackRecord),
    };
  }
  const isUnreported =
    names.some((name) => isInLast(name) && attempt?.submitted?.[name] !== undefined) &&
    situation.now - (stackRecord?.at ?? 0) < MAX_REPORT_DELAY_MS;
  if (isUnreported || (inProgress?.kind === 'deploy' && inProgress.hash === desired.hash))
    return deploying('Docker is updating the services');
  const unfinished = unfinishedJobs(stack, names, stackRecord);
  if (unfinished.length > 0) return awaitingJobs(unfinished);
  const pendingDependencies = declared.after.filter(
    (name) =>
      !isSettled(
        earlierStacks.find((other) => other.name === name),
        situation,
      ),
  );
  if (pendingDependencies.length > 0)
    return {
      state: 'Waiting',
      because: `waiting for ${pendingDependencies.join(', ')} to be healthy`,
      waitsFor: 'Stacks',
    };
  const isUnmanaged =
    !stackRecord && liveServices.length > 0 && liveServices.every(({ labels }) => labels[LABEL.deployed] === undefined);
  const takeoverPlan = isUnmanaged ? takeoverHold(stack) : null;
  if (takeoverPlan !== null) return takeoverPlan;
  const extras = [...unhealthyServices(stack), ...servicesTouchedByOperation(stack)].filter(isDeclared);
  // A check of files that have since been reverted changes nothing, so it need not finish.
  if (names.length === 0 && inProgress?.kind === 'check-deployment')
    return {
      ...deploying('its files were reverted'),
      recheckMs: REQUEUE_MS,
      nextRecord: deployedRecordOf(stack, stackRecord),
    };
  const reason =
    deployable.length === 0
      ? 'an operator requested a retry'
      : describeChangedServices(deployable, desired, liveServices, stackRecord);
  const imageWait = imageGate(stack, names);
  if (imageWait) return imageWait;
  const checked = checkDeployment(stack, stackRecord, reason);
  if ('plan' in checked) {
    // A forecast ends with the check, so it asks now what would hold the deployment afterwards.
    const afterwards =
      situation.facts.isForecast && checked.plan.steps ? deploy(stack, names, reason, stackRecord) : null;
    return afterwards?.dataHold ? afterwards : checked.plan;
  }
  const failure = last?.kind === 'deploy' && last.hash === desired.hash ? last.problem : null;
  const dueMs = failure === null ? 0 : remainingBackoffMs(observed.name, desired.hash, situation);
  if (dueMs > 0) {
    const { count = 0 } =
      situation.record.corrections[backoffKeyOf({ stack: observed.name, hash: desired.hash })] ?? {};
    const message = `${failure}; retrying at ${formatUtcTime(situation.now + dueMs)}`;
    const state = count < ATTEMPTS_BEFORE_FAILED ? 'Deploying' : 'Failed';
    return { state, because: message, ...(failure && { cause: failure }), recheckMs: dueMs };
  }
  const { record, warnings } = checked;
  const plan = deployNextWave(stack, names, reason, record, extras);
  const started = plan.nextRecord?.attempt;
  const nextRecord =
    plan.nextRecord && started && warnings.length > 0
      ? {
          ...plan.nextRecord,
          attempt: { ...started, warnings: [...new Set([...(started.warnings ?? []), ...warnings])] },
        }
      : (plan.nextRecord ?? record);
  return { ...plan, ...(nextRecord && { nextRecord }), isAgain: failure !== null };
}

const deploying = (because: string): StackPlan => ({ state: 'Deploying', because, recheckMs: STACK_RECHECK_MS });

const awaitingJobs = (names: readonly string[]): StackPlan =>
  deploying(`waiting for the current job run to finish before updating: ${names.join(', ')}`);

/** Whether the stacks after this one may be deployed. Drift is reported in preference to a running job. */
function isSettled(stack: StackState | undefined, { swarm }: LiveSituation): boolean {
  if (stack?.state !== 'Drifted') return stack?.state === 'Healthy' || stack?.state === 'Degraded';
  return !servicesOf(stack.name, swarm).some((service) => isJobRunning(service, swarm));
}

/** The services that `skep retry` redeploys. */
export const servicesToRetry = (stack: StackSituation): readonly string[] => [
  ...unhealthyServices(stack),
  ...stack.liveServices.filter(hasJobFailed).map(({ name }) => name),
];

/**
 * The services that the operation in progress, which this deployment cancels, may have changed since they were
 * observed. Excludes one-shot jobs: the label of a changed job shows whether it was submitted.
 */
function servicesTouchedByOperation({ observed: { inProgress }, desired }: StackSituation): readonly string[] {
  if (inProgress?.kind !== 'deploy' && inProgress?.kind !== 'remove-deployment') return [];
  return desired.services.flatMap(({ name, isOneShot }) =>
    !isOneShot && (inProgress.services?.includes(name) ?? true) ? name : [],
  );
}

/** Holds the takeover of a stack that was deployed outside skep. Null once an operator has confirmed it. */
function takeoverHold(stack: StackSituation): StackPlan | null {
  const { name } = stack.observed;
  if (isVerifiedTakeover(stack)) return null;
  const undeclared = undeclaredServicesOf(stack).map((service) => service.name);
  const removalSuffix =
    undeclared.length > 0 ? ` and removes ${undeclared.join(', ')}, which the compose files do not declare` : '';
  const restarts = takeoverRestartsOf(stack);
  const restartSuffix =
    restarts.length > 0 ? `${undeclared.length > 0 ? ',' : ''} and restarts ${restarts.join(', ')}` : '';
  const approval = confirmation(stack.situation, [`take over ${name}`, ...undeclared].join(' '));
  const reason = `stack ${name} has existing services that skep did not deploy; ${SKEP.confirm(stack.situation.record.cluster, approval.change)} lets skep deploy over them${removalSuffix}${restartSuffix}`;
  return approval.isConfirmed ? null : { state: 'Held', because: reason, change: approval.change };
}

function deployedRecordOf(stack: StackSituation, previous: StackRecord | undefined): StackRecord {
  const {
    observed: { last },
    desired,
    situation,
  } = stack;
  const notices = [...(attemptOf(stack, previous)?.warnings ?? []), ...(last?.notices ?? [])];
  return {
    hash: desired.hash,
    at: situation.now,
    commit: commitOf(stack),
    ...baselineAfter(stack, previous),
    isClean: false,
    ...(desired.followed && { images: desired.followed.images }),
    ...(notices.length > 0 && { notices }),
  };
}
