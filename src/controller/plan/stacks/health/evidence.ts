import { type FailureReason, isChangedBy } from '../../../../model/deployment.ts';
import { hasJobFailed, isJobRunning } from '../jobs/one-shot.ts';
import type { DeploymentPlan, StackSituation } from '../stack-plan.ts';
import { dependenciesOf, hasDesiredVersion, hasSafeDefaults } from '../stack-plan.ts';
import { crashesOf, crashVerdictsOf, isGivenUp } from './crashes.ts';
import { firstHealthProblem, taskCountsOf } from './health.ts';
import { failedChecks } from './http-checks.ts';
import { runsOnlyOldTasks, withdrawalOf } from './old-tasks.ts';
import { downNodesOf } from './outages.ts';
import { rollbackReasonsOf } from './stopped-updates.ts';

/** What shows that a service has failed. blame.ts decides whether that counts against the deployment. */

export interface Evidence {
  readonly service: string;
  readonly reason: FailureReason;
  /** When the service failed, in ms since the epoch. */
  readonly at: number;
  /** If one task failed: the ID of its node, or null if that is unknown. */
  readonly node?: string | null;
  /** True: it may be an accident, and counts only together with other evidence. */
  readonly isWeak?: boolean;
}

type Source = (stack: StackSituation, plan: DeploymentPlan) => readonly Evidence[];

/** Completes "… after the deployment", for a failure within the watch. */
export const LATE_FAILURES: Readonly<Record<FailureReason, (services: string) => string>> = {
  Crashed: (services) => `tasks of ${services} crashed`,
  UpdateStopped: (services) => `${services} was rolled back`,
  JobFailed: (services) => `job ${services} failed`,
  CheckFailed: () => 'an HTTP check got error responses',
  Timeout: (services) => `${services} became unhealthy`,
};

/**
 * One piece of evidence for each crashed task. It is weak as long as Docker still restarts the service's tasks. Edition 2
 * judges each service by itself instead: see crashes.ts.
 */
const crashes: Source = (stack) =>
  (hasSafeDefaults(stack) ? [] : stack.liveServices).flatMap((service) =>
    crashesOf(service).map((crash) => ({ ...crash, reason: 'Crashed', isWeak: !isGivenUp(service) })),
  );

/** In edition 2: evidence against the services that have failed by their crashes. */
const crashLoops: Source = (stack, { nextRecord, deployment }) =>
  (nextRecord ? crashVerdictsOf(stack.liveServices, stack, { ...nextRecord, deployment }) : []).flatMap(
    ({ service, isDecided }) => (isDecided ? { service, reason: 'Crashed', at: stack.situation.now } : []),
  );

/**
 * When the service last failed. Docker may have discarded the error of the last task, which is then at least as old as
 * the submission.
 */
const failedAt = (name: string, { liveServices }: StackSituation, { nextRecord }: DeploymentPlan): number =>
  Math.max(liveServices.find((service) => service.name === name)?.deployment?.error?.at ?? 0, nextRecord?.at ?? 0);

/** Evidence against the services that the record lists as rolled back by Docker. */
const dockerRollbacks: Source = (stack, { nextRecord }) =>
  Object.keys(nextRecord?.rolledBack ?? {}).map((service) => ({
    service,
    reason: 'UpdateStopped',
    at: stack.situation.now,
  }));

/** The services that Docker has received in this deployment. Those of later waves still have an earlier version. */
const submittedServices = (stack: StackSituation) =>
  stack.liveServices.filter((service) => hasDesiredVersion(service, stack));

/** Evidence against the submitted services whose update Docker has paused or rolled back. */
const stoppedUpdates: Source = (stack, plan) => {
  const { nextRecord } = plan;
  const paused = submittedServices(stack).filter(({ deployment }) => deployment?.stopped === 'paused');
  const rolledBack = Object.keys(nextRecord ? rollbackReasonsOf(stack, nextRecord) : {}).filter(
    (name) => nextRecord?.hash === stack.desired.hash || nextRecord?.attempt?.submitted?.[name] !== undefined,
  );
  // Without a healthy new task, the update is failing now, so an outage that has ended no longer explains it.
  const stillFailing = paused.filter(
    (service) =>
      runsOnlyOldTasks(service, stack) ||
      (hasSafeDefaults(stack) && taskCountsOf([service], stack.situation.swarm).running === 0),
  );
  return [...paused.map(({ name }) => name), ...rolledBack].map((service) => ({
    service,
    reason: 'UpdateStopped',
    at: stillFailing.some(({ name }) => name === service) ? stack.situation.now : failedAt(service, stack, plan),
  }));
};

/**
 * Evidence against the services that skep has withdrawn, that is, returned to their previous version. The failed
 * version has no task left that could show its failure.
 */
const withdrawals: Source = (stack, { deployment }) =>
  stack.liveServices.flatMap((service) => {
    const { at } = withdrawalOf(service, stack, deployment) ?? {};
    const { reason = 'UpdateStopped' } = deployment.services[service.name]?.failure ?? {};
    return at === undefined ? [] : { service: service.name, reason, at };
  });

const failedJobs: Source = (stack, plan) =>
  submittedServices(stack)
    .filter(hasJobFailed)
    .map(({ name }) => ({ service: name, reason: 'JobFailed', at: failedAt(name, stack, plan) }));

/**
 * Evidence against the services that the plan's failure names or, after a timeout, that are still unhealthy. An
 * unhealthy service that the deployment did not change is evidence against the dependencies that it did change. That
 * does not apply while a node is down.
 */
const timeouts: Source = (stack, { failure, nextRecord, deployment }) => {
  const { desired, situation } = stack;
  if (failure?.services)
    return failure.services.map((service) => ({ service, reason: failure.reason, at: situation.now }));
  if (failure?.reason !== 'Timeout') return [];
  return submittedServices(stack)
    .filter(
      (service) => isJobRunning(service, situation.swarm) || firstHealthProblem([service], nextRecord?.at ?? 0, stack),
    )
    .flatMap(({ name }) => {
      if (isChangedBy(deployment, name)) return [name];
      const isNodeDown = downNodesOf(situation.swarm).length > 0;
      return isNodeDown ? [] : dependenciesOf(name, desired.services).map((dependency) => dependency.name);
    })
    .map((service) => ({ service, reason: 'Timeout', at: situation.now }));
};

/**
 * The sources of evidence in each phase. Without edition 2, crashes before the stack was healthy do not count: an
 * application may exit until its database is up.
 */
const SOURCES = {
  early: [withdrawals, stoppedUpdates, failedJobs, crashLoops, timeouts],
  late: [crashes, dockerRollbacks, failedChecks],
} satisfies Record<string, readonly Source[]>;

/**
 * The signs of failure in the services that the deployment changed: `early` before it has been healthy, and `late`
 * during the watch period afterwards. Against a service with an inherited watch, only crashes count.
 */
export const evidenceOf = (when: keyof typeof SOURCES, stack: StackSituation, plan: DeploymentPlan): Evidence[] =>
  SOURCES[when]
    .flatMap((source) => source(stack, plan))
    .filter(({ service, reason }) =>
      reason === 'Crashed' ? service in plan.deployment.services : isChangedBy(plan.deployment, service),
    );
