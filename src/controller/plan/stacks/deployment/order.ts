import { withDetails } from '../../../../model/diagnosis.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { type DesiredService, requiredPortsOf } from '../../../../model/stack.ts';
import type { DeploymentAttempt, StackRecord } from '../../../../model/stack-record.ts';
import type { StackStep } from '../../../../model/step.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { servicesToHoldBack } from '../../backups/awaiting.ts';
import { recheckAfter } from '../../situation.ts';
import { evaluateCrashes } from '../health/crashes.ts';
import { firstHealthProblem } from '../health/health.ts';
import { withdrawalOf } from '../health/old-tasks.ts';
import { evaluateStoppedUpdates, rollbackReasonsOf, untilTimeout } from '../health/stopped-updates.ts';
import { withBackupFirst } from '../jobs/backup-first.ts';
import { firstFailedJob, firstRunningJob, isRerunUnsent } from '../jobs/one-shot.ts';
import {
  dependenciesOf,
  hasDesiredVersion,
  isOrdered,
  retryRequestedAt,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { lastRestoredAt } from './awaiting-data.ts';
import { deploy } from './deploying.ts';
import { asDependency, isFreshStack } from './fresh-stack.ts';
import { attemptOf, emptyRecord, reopen } from './progress.ts';

/**
 * With `order: DependsOn`, a deployment runs in waves. Each wave has the queued services whose dependencies, direct or
 * indirect, are healthy or complete. An attempt is the deployment of one version of the stack's files, and records
 * which services are queued and which have been submitted to Docker.
 */

/**
 * Whether Docker has received this attempt's update of the service, so that it must not be sent again. Also true if
 * Docker has since rolled the update back, or skep has withdrawn it.
 */
export function isSubmitted(name: string, stack: StackSituation, record: StackRecord | undefined): boolean {
  const versionBefore = attemptOf(stack, record)?.submitted?.[name];
  const service = stack.liveServices.find((candidate) => candidate.name === name);
  if (service && withdrawalOf(service, stack, record?.deployment)) return true;
  if (!service || versionBefore === undefined || service.version === versionBefore) return false;
  if (isRerunUnsent(service, record)) return false;
  return hasDesiredVersion(service, stack) || service.deployment?.stopped === 'rolled back';
}

/** Queues these services again and marks the retry request as handled, so that each request reruns a job only once. */
export function withRetryQueued(stack: StackSituation, record: StackRecord, names: readonly string[]): StackRecord {
  const { queued = [], submitted = {}, ...attempt } = attemptOf(stack, record) ?? { hash: stack.desired.hash };
  return {
    ...reopen(record, 'retry', {
      ...attempt,
      queued: [...new Set([...queued, ...names])],
      submitted: Object.fromEntries(Object.entries(submitted).filter(([name]) => !names.includes(name))),
    }),
    askedAt: retryRequestedAt(stack),
    ...(record.mismatches && {
      mismatches: Object.fromEntries(Object.keys(record.mismatches).map((name) => [name, 0])),
    }),
  };
}

/**
 * Plans the deployment of these services: all at once, or the next wave of an ordered stack. A backup that one of the
 * jobs requires comes first.
 * @param extras unhealthy services whose files did not change, which are redeployed with the first wave
 */
export const deployNextWave = (
  stack: StackSituation,
  names: readonly string[],
  reason: string,
  previous: StackRecord | undefined,
  extras: readonly string[] = [],
): StackPlan => withBackupFirst(stack, previous, nextWave(stack, names, reason, previous, extras));

/**
 * Submits the queued services that no dependency blocks, and records them as this attempt's next wave. If all are
 * blocked, reports why. A stack without an order submits all services at once.
 */
function nextWave(
  stack: StackSituation,
  names: readonly string[],
  reason: string,
  previous: StackRecord | undefined,
  extras: readonly string[],
): StackPlan {
  if (!isOrdered(stack)) return deploy(stack, [...names, ...extras], reason, previous);
  const { desired, liveServices, situation } = stack;
  const record = previous ?? emptyRecord(situation);
  const startedAttempt = attemptOf(stack, record);
  const liveOf = (name: string) => liveServices.find((service) => service.name === name);
  // What a superseded attempt has submitted must still become healthy.
  const inherited = Object.entries(record.attempt?.submitted ?? {}).filter(([name]) => {
    const service = liveOf(name);
    return service && hasDesiredVersion(service, stack) && !extras.includes(name);
  });
  const hasFailedBefore = (name: string) =>
    liveOf(name)?.deployment?.stopped || record.attempt?.submitted?.[name] !== undefined;
  // Extras count only in a new attempt. Those that failed before wait for their dependencies; the rest go at once.
  const queued = startedAttempt ? names : [...new Set([...names, ...extras.filter(hasFailedBefore)])];
  const submitted = startedAttempt?.submitted ?? Object.fromEntries(inherited);
  // A dependency blocks while it is missing or queued. A submitted one or a one-shot job also blocks until it is
  // healthy or complete. Scheduled jobs and services without replicas never block.
  const blocks = ({ name, job, isIdle }: DesiredService): boolean => {
    if (job || isIdle) return false;
    const service = liveOf(name);
    if (!service || queued.includes(name)) return true;
    const isWatched = name in submitted || service.deployment?.job !== undefined;
    return isWatched && obstacleOf([service], stack, record) !== null;
  };
  const blockersOf = (name: string) => dependenciesOf(name, desired.services).filter(blocks);
  // A service that awaits a restore has no task, so it needs no dependency yet. In a later wave, it would find the empty
  // volume that a dependency has created meanwhile, and one `skep restore` would not cover it.
  const awaitingRestore = (servicesToHoldBack(stack.observed.name, desired, situation) ?? []).filter(
    (name) => !liveOf(name) && desired.services.some((service) => service.name === name && service.data?.isBackedUp),
  );
  const wave = queued.filter((name) => blockersOf(name).length === 0 || awaitingRestore.includes(name));
  if (wave.length === 0) {
    const blockers = queued.flatMap(blockersOf).map(({ name }) => name);
    const services = liveServices.filter(({ name }) => blockers.includes(name) && !queued.includes(name));
    const obstacle = obstacleOf(services, stack, record) ?? { state: 'Failed', cause: `${blockers[0]} is missing` };
    return withDetails(obstacle, `not deployed yet: ${queued.join(', ')}`);
  }
  const waveWithExtras = startedAttempt ? wave : [...wave, ...extras.filter((name) => !queued.includes(name))];
  // Holds apply to all queued services, so that none stops the deployment after a migration has run.
  const plan = deploy(stack, [...queued, ...waveWithExtras], reason, previous, waveWithExtras);
  // A step without services only removes those whose volumes the wave takes over.
  if (!plan.steps?.some((step) => step.kind === 'deploy' && step.services.length > 0) || !plan.nextRecord) return plan;
  // A forecast ends with a stack's first deployment step, so that step stands for all waves.
  if (situation.facts.isForecast && wave.length < queued.length) {
    const why = `${reason}; in the order ${inDependencyOrder(queued, desired.services).join(', ')}`;
    return { ...plan, steps: plan.steps.map((step) => ({ ...step, why })) };
  }
  const why = wave.length < queued.length && `${reason}; starting with ${waveWithExtras.join(', ')}`;
  const steps = plan.steps.map((step) => limitStepToWave(waveWithExtras, { ...step, ...(why && { why }) }, stack));
  const attemptSoFar = { queued: [...new Set([...(startedAttempt?.queued ?? []), ...queued])], submitted };
  // The submission of an unhealthy service may change its spec, which must not look like a change by hand.
  const services = Object.entries(plan.nextRecord.services).filter(
    ([name]) => wave.includes(name) || !waveWithExtras.includes(name),
  );
  const nextRecord = { ...plan.nextRecord, services: Object.fromEntries(services) };
  return { ...plan, steps, nextRecord: withWaveSubmitted(stack, nextRecord, wave, attemptSoFar) };
}

/** Deploys these services at once, whatever their dependencies. For changes that restart no task. */
export function deployAtOnce(
  stack: StackSituation,
  names: readonly string[],
  reason: string,
  previous: StackRecord,
): StackPlan {
  const plan = deploy(stack, names, reason, previous);
  if (!isOrdered(stack) || !plan.steps || !plan.nextRecord) return plan;
  return { ...plan, nextRecord: withWaveSubmitted(stack, plan.nextRecord, names, { queued: names, submitted: {} }) };
}

/**
 * Records that the wave is being submitted. Stores each service's version before the update (0 if it is new), from
 * which `isSubmitted` later tells that the update has arrived.
 */
function withWaveSubmitted(
  stack: StackSituation,
  record: StackRecord,
  wave: readonly string[],
  { queued, submitted }: Required<Pick<DeploymentAttempt, 'queued' | 'submitted'>>,
): StackRecord {
  const { desired, liveServices, situation } = stack;
  const versions = wave.map((name) => [name, liveServices.find((service) => service.name === name)?.version ?? 0]);
  const attempt: DeploymentAttempt = {
    ...(record.attempt ?? { hash: desired.hash }),
    queued,
    submitted: { ...submitted, ...Object.fromEntries(versions) },
    isSubmitting: true,
    ...(isFreshStack(stack) && { isFresh: true }),
  };
  return { ...record, at: situation.now, attempt };
}

/**
 * Sorts services so that each follows its dependencies, which always have fewer transitive dependencies than it has.
 */
const inDependencyOrder = (names: readonly string[], services: readonly DesiredService[]): readonly string[] =>
  [...names].sort((a, b) => dependenciesOf(a, services).length - dependenciesOf(b, services).length);

/**
 * Returns a plan that reports why these dependencies are not healthy or complete: a stopped update, a failed job,
 * crashes, or a wait that fails at the stack's timeout. Null if they all are. Scheduled jobs are ignored.
 */
export function obstacleOf(
  dependencies: readonly ServiceView[],
  stack: StackSituation,
  record: StackRecord,
): StackPlan | null {
  const { situation } = stack;
  const services = dependencies.filter(({ labels }) => !isScheduled(labels));
  const rolledBack = Object.entries(rollbackReasonsOf(stack, record)).filter(([name]) =>
    services.some((service) => service.name === name),
  );
  const stopped = evaluateStoppedUpdates(stack, services, {
    ...record,
    rolledBack: Object.fromEntries(rolledBack),
    services: Object.fromEntries(services.map(({ name, deployment }) => [name, deployment?.specHash ?? ''])),
  });
  if (stopped !== null) return stopped;
  const failedJob = firstFailedJob(services, stack);
  if (failedJob !== null) return failedJob;
  const crashPlan = evaluateCrashes(services, stack, record);
  if (crashPlan !== null) return crashPlan;
  // A job's result belongs to its current version, so there is no need to wait for Docker to start an update.
  const longRunning = services.flatMap((service) =>
    service.deployment?.job ? [] : asDependency(service, stack, record),
  );
  const healthProblem = longRunning.length > 0 ? firstHealthProblem(longRunning, record.at, stack) : null;
  const problem = healthProblem ?? firstRunningJob(services, stack);
  if (problem === null) return null;
  const elapsedMs = situation.now - Math.max(record.at, lastRestoredAt(stack));
  const monitorRemainingMs = Math.max(
    ...longRunning.map(({ deployment }) => (deployment?.startedAt ?? 0) + (deployment?.monitorMs ?? 0) - situation.now),
  );
  // The next wave is due when the last monitor period ends, which no event reports.
  const recheckMs = Math.min(
    recheckAfter(elapsedMs),
    monitorRemainingMs > 0 ? monitorRemainingMs : Number.POSITIVE_INFINITY,
  );
  return { ...untilTimeout(problem, elapsedMs, stack), recheckMs };
}

/**
 * Restricts a deploy step to the services of one wave. An undeclared service is removed first only if it has a port
 * that this wave needs.
 */
function limitStepToWave(
  wave: readonly string[],
  step: StackStep,
  { desired, liveServices }: StackSituation,
): StackStep {
  if (step.kind !== 'deploy') return step;
  const inWave = (names: readonly string[] = []) => names.filter((name) => wave.includes(name));
  const ports = desired.services.flatMap((service) => (wave.includes(service.name) ? requiredPortsOf(service) : []));
  const holdsPort = (name: string): boolean =>
    liveServices.some((service) => service.name === name && service.ports?.some((port) => ports.includes(port)));
  const { services, forceRestart, pinFirst, missing, first } = step;
  return {
    ...step,
    services: inWave(services),
    forceRestart: inWave(forceRestart),
    pinFirst: inWave(pinFirst),
    missing: inWave(missing),
    first: first.filter(holdsPort),
  };
}
