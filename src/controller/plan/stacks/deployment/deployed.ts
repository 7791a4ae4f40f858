import { SKEP } from '../../../../model/commands.ts';
import { commandStep, withNextSteps } from '../../../../model/diagnosis.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { restingReplicasOf } from '../../../../model/service/recycling.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isJobStranded } from '../../data/jobs-on-data.ts';
import { recheckAfter, SLOW_RECHECK_MS } from '../../situation.ts';
import { undeclaredServicesOf } from '../diff/differences.ts';
import { evaluateDrift } from '../drift/drift.ts';
import { awaitSecondCrash, evaluateCrashes } from '../health/crashes.ts';
import {
  firstHealthProblem,
  firstJobProblem,
  isServing,
  mayLackLogin,
  needsForceUpdate,
  taskCountsOf,
} from '../health/health.ts';
import { awaitRoutes } from '../health/route-starts.ts';
import { evaluateStoppedUpdates, rollbackReasonsOf, untilTimeout } from '../health/stopped-updates.ts';
import { firstFailedJob, firstRunningJob } from '../jobs/one-shot.ts';
import { releasesOf } from '../rollback/release-list.ts';
import { withCurrentRelease } from '../rollback/releases.ts';
import {
  deploying,
  isRetryRequested,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { lastRestoredAt } from './awaiting-data.ts';
import { deployAtOnce } from './order.ts';
import { servicesAwaitingPin } from './pinned-nodes.ts';
import { withUnpinning } from './pins.ts';
import { isCleanedUp, withCleanupDone } from './progress.ts';

/** How often registry credentials are resent to nodes that cannot pull an image. Registry logins last a few hours. */
const LOGIN_RENEWAL_MS = 3_600_000;

/**
 * Resends registry credentials, because a node that joins later cannot pull a private image once the credentials from
 * the deployment have expired. Null if this is not needed or not due yet.
 */
export function renewLogin(stack: StackSituation, stackRecord: StackRecord): StackPlan | null {
  const { observed, declared, liveServices, situation } = stack;
  // Docker still lists the failed tasks of earlier versions. A needless update would replace the service's previous spec.
  const services = liveServices.flatMap(({ name, deployment: { error, stopped } = {} }) =>
    error?.isOfThis && !stopped && mayLackLogin(error.why) ? name : [],
  );
  // A retry also covers stopped updates, which only a deployment fixes. A task that lacks its image spends half its
  // time in the restart delay, which is no reason to restart the running ones.
  const isRetry = isRetryRequested(stackRecord, stack);
  const isStuck = (service: ServiceView) =>
    services.includes(service.name) ? Boolean(service.deployment?.givenUp) : needsForceUpdate(service, situation.swarm);
  if (isRetry && liveServices.some((service) => service.deployment?.stopped || isStuck(service))) return null;
  const isDue = isRetry || situation.now - (stackRecord.loginAt ?? 0) >= LOGIN_RENEWAL_MS;
  const usesRegistryAuth =
    declared.registryAuth || liveServices.some(({ labels }) => labels['swarm.cronjob.registry-auth'] === 'true');
  if (!usesRegistryAuth || services.length === 0 || !isDue || observed.inProgress !== null) return null;
  const reason = `nodes have no image for ${services.join(', ')}; sending them the registry credentials from skep's host`;
  return {
    state: isCleanedUp(stackRecord) ? 'Degraded' : 'Deploying',
    cause: reason,
    recheckMs: STACK_RECHECK_MS,
    steps: [{ kind: 'renew-login', stack: observed.name, hash: stackRecord.hash, services, why: reason }],
    nextRecord: { ...stackRecord, at: situation.now, loginAt: situation.now },
  };
}

/** Evaluates the health and drift of a stack whose current files have been deployed. */
export function evaluateDeployedStack(stack: StackSituation, previous: StackRecord): StackPlan {
  const { rolledBack: _, ...rest } = previous;
  const rolledBack = rollbackReasonsOf(stack, previous);
  const stackRecord = Object.keys(rolledBack).length > 0 ? { ...rest, rolledBack } : rest;
  return { nextRecord: stackRecord, ...withUnpinning(stack, evaluateServices(stack, stackRecord)) };
}

/**
 * Plans a stack whose services have all been submitted. Reports the first problem among stopped updates, failed jobs,
 * drift and unhealthy tasks. Once there is none, the cleanup step removes undeclared services and saves the release,
 * and its success is recorded.
 */
function evaluateServices(stack: StackSituation, stackRecord: StackRecord): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const declaredServices = liveServices.filter(({ name }) => desired.services.some((service) => service.name === name));
  const scheduledJobs = declaredServices.filter(({ labels }) => isScheduled(labels));
  const longRunning = declaredServices.filter((service) => !scheduledJobs.includes(service));
  const stoppedUpdatePlan = evaluateStoppedUpdates(stack, longRunning, stackRecord);
  if (stoppedUpdatePlan !== null) return stoppedUpdatePlan;
  const driftPlan = evaluateDrift(stack, stackRecord);
  const failedJob = firstFailedJob(longRunning, stack);
  if (failedJob !== null && !driftPlan?.steps) return { ...driftPlan, ...failedJob };
  if (driftPlan !== null) return driftPlan;
  const pinPlan = pinToFirstNode(stack, declaredServices, stackRecord);
  if (pinPlan !== null) return pinPlan;
  const crashPlan = evaluateCrashes(longRunning, stack, stackRecord);
  if (crashPlan !== null) return crashPlan;
  const taskCounts = taskCountsOf(longRunning, situation.swarm);
  const elapsedMs = situation.now - Math.max(stackRecord.at, lastRestoredAt(stack));
  // A global job runs again on every new node, which does not affect a finished deployment.
  const runningJob = isCleanedUp(stackRecord) ? null : firstRunningJob(longRunning, stack);
  const healthProblem = firstHealthProblem(longRunning, stackRecord.at, stack) ?? runningJob;
  if (healthProblem !== null) {
    const recheckMs = updateRecheckMs(longRunning, stackRecord.at) ?? recheckAfter(elapsedMs);
    if (!isCleanedUp(stackRecord)) return { ...untilTimeout(healthProblem, elapsedMs, stack), recheckMs };
    if (!longRunning.some(({ deployment }) => deployment?.givenUp))
      return { state: 'Degraded', ...healthProblem, recheckMs, awaitsTasks: true };
    const retry = commandStep('', SKEP.retry(situation.record.cluster, `stack/${observed.name}`), ' starts them');
    return { state: 'Degraded', ...withNextSteps(healthProblem, retry), recheckMs, isRetryable: true };
  }
  const unfinished =
    replaceStaleTasks(stack, longRunning, stackRecord) ??
    awaitRoutes(stack, stackRecord) ??
    awaitSecondCrash(stack, stackRecord);
  if (unfinished !== null) return unfinished;
  const { running, declared: desiredCount } = taskCounts;
  const idle = longRunning.some(restingReplicasOf)
    ? 'its workers are between two runs'
    : 'no long-running tasks are expected';
  const summary = desiredCount === 0 ? idle : `${running} of ${desiredCount} tasks running`;
  const jobProblem = firstJobProblem(scheduledJobs, stack);
  const healthy =
    jobProblem === null
      ? ({ state: 'Healthy', cause: summary } as const)
      : ({ state: 'Degraded', ...jobProblem } as const);
  if (isCleanedUp(stackRecord)) return { ...healthy, ...saveInheritedDeployment(stack, stackRecord) };
  const { last, inProgress } = observed;
  const services = undeclaredServicesOf(stack).map(({ name }) => name);
  // A rollback that is extended to more services has the same hash as before.
  const isCovered = services.every((name) => last?.services?.includes(name) ?? true);
  const lastCleanup = last?.kind === 'clean-deployment' && last.hash === desired.hash && isCovered ? last : null;
  if (lastCleanup?.problem === null) {
    const notices = [...(stackRecord.notices ?? []), ...(lastCleanup.notices ?? [])];
    return { ...healthy, nextRecord: withCleanupDone({ ...stackRecord, ...(notices.length > 0 && { notices }) }) };
  }
  const dueMs = lastCleanup ? remainingBackoffMs(observed.name, desired.hash, situation) : 0;
  const state = services.length > 0 ? awaitingRemoval(services, lastCleanup?.problem) : healthy;
  if (inProgress !== null || dueMs > 0) return { ...state, recheckMs: inProgress ? STACK_RECHECK_MS : dueMs };
  const reason =
    services.length > 0 ? `the compose files no longer declare ${services.join(', ')}` : 'the stack is healthy';
  // The step saves the release. It is recorded first, because the next deployment may start before the result is seen.
  const nextRecord = withCurrentRelease(stack, stackRecord);
  const step = {
    kind: 'clean-deployment',
    stack: observed.name,
    hash: desired.hash,
    services,
    ...retentionOf(nextRecord),
    why: reason,
  } as const;
  return {
    ...state,
    recheckMs: STACK_RECHECK_MS,
    steps: [step],
    isAgain: lastCleanup !== null,
    nextRecord,
  };
}

/**
 * The saved deployments that the cleanup retains, with their configs and secrets: the releases. If a withdrawal may need
 * a version that belongs to none of them, all are retained until the next cleanup.
 */
function retentionOf(record: StackRecord): { readonly keep?: readonly string[] } {
  const releases = releasesOf(record);
  const needsOthers = Object.entries(record.deployment?.services ?? {}).some(
    ([name, { serving, servingState }]) =>
      servingState?.mayRestart && !releases.some(({ services }) => services[name] === serving),
  );
  return needsOthers ? {} : { keep: releases.map(({ hash }) => hash) };
}

/**
 * Saves a healthy stack that has no recorded release as its first release. Empty if there is nothing to do now. Earlier
 * versions of skep saved no releases. Without this, the first release after an upgrade could not be rolled back.
 */
function saveInheritedDeployment(stack: StackSituation, stackRecord: StackRecord): Partial<StackPlan> {
  const { observed, desired, situation } = stack;
  if (stackRecord.releases || observed.inProgress !== null || situation.facts.isForecast) return {};
  const { name, last } = observed;
  const attempt = last?.kind === 'save-release' && last.hash === desired.hash ? last : null;
  if (attempt?.problem === null) {
    // Its watch period started with the deployment, not now.
    const saved = withCurrentRelease(stack, stackRecord, stackRecord.at);
    const notices = [...(stackRecord.notices ?? []), ...(attempt.notices ?? [])];
    return { nextRecord: { ...saved, ...(notices.length > 0 && { notices }) } };
  }
  const dueMs = attempt ? remainingBackoffMs(name, desired.hash, situation) : 0;
  if (dueMs > 0) return { recheckMs: dueMs };
  const why = 'an earlier version of skep deployed it';
  return { steps: [{ kind: 'save-release', stack: name, hash: desired.hash, why }], isAgain: attempt !== null };
}

/**
 * The state of a stack that still has services which its files no longer declare: Deploying, or Degraded if their
 * removal has failed with `problem`.
 */
const awaitingRemoval = (services: readonly string[], problem?: string): StackPlan =>
  problem === undefined
    ? { state: 'Deploying', cause: `removing ${services.join(', ')}, which the compose files no longer declare` }
    : { state: 'Degraded', cause: `could not remove ${services.join(', ')}: ${problem}` };

/**
 * Forces an update of the services whose tasks still have their old ports. The submission does that itself, unless the
 * controller dies first. Null if no task has its old ports, or the deployment has finished.
 */
function replaceStaleTasks(stack: StackSituation, services: readonly ServiceView[], record: StackRecord) {
  const { observed, desired, situation } = stack;
  const names = services.flatMap(({ name, deployment }) => (deployment?.hasStalePorts && !deployment.job ? name : []));
  if (isCleanedUp(record) || names.length === 0) return null;
  const cause = `the tasks of ${names.join(', ')} still have their old ports`;
  return observed.inProgress !== null || remainingBackoffMs(observed.name, desired.hash, situation) > 0
    ? deploying(cause)
    : { ...deployAtOnce(stack, names, cause, record), isAgain: true };
}

/** Pins services with `skep.data: home` to the node where they first started. Null if there is nothing to pin now. */
function pinToFirstNode(
  stack: StackSituation,
  services: readonly ServiceView[],
  stackRecord: StackRecord,
): StackPlan | null {
  const { observed, desired, situation } = stack;
  const names = servicesAwaitingPin(stack);
  // Each run of a scheduled job is an update, which lasts for as long as its task waits for a node.
  const isBusy =
    observed.inProgress !== null || services.some((service) => service.updating && !isJobStranded(service, situation));
  if (names.length === 0 || isBusy || remainingBackoffMs(observed.name, desired.hash, situation) > 0) return null;
  return {
    ...deployAtOnce(stack, names, `pinning ${names.join(', ')} to the node with the data`, stackRecord),
    isAgain: true,
  };
}

/**
 * Docker sends an event when an update ends or pauses. Faster polling would only compete with the new tasks for the CPU,
 * and finds nothing while Docker only monitors them. Null if no service is being updated.
 */
function updateRecheckMs(services: readonly ServiceView[], since: number): number | null {
  const updated = services.filter(({ updating }) => updating);
  if (updated.length === 0) return null;
  return updated.every((service) => isServing(service, since)) ? STACK_RECHECK_MS : SLOW_RECHECK_MS;
}
