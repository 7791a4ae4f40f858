import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../../model/commands.ts';
import { commandStep, type Diagnosis, diagnosed } from '../../../../model/diagnosis.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { meetsConstraints } from '../../../../model/swarm/constraints.ts';
import type { ServiceView, SwarmView } from '../../../../model/swarm/swarm-view.ts';
import { acceptsTasks, occupiesNode } from '../../drains/placement.ts';
import { wasHealthyInAnyRelease } from '../deployment/progress.ts';
import { explainTaskError, type HealthContext, loginAdvice } from '../health/health.ts';
import type { StackPlan } from '../stack-plan.ts';
import { deploying, isOrdered, type StackSituation } from '../stack-plan.ts';

/** One-shot jobs, such as migrations, which must complete before their stack is deployed. */

/**
 * Fills in the result of a one-shot job if Docker has lost it: complete if the stack has been healthy with this version
 * of the job, and otherwise failed. Earlier versions of skep recorded no releases, so without that list the job counts
 * as complete. Any other service is returned unchanged.
 */
export function withRecordedResult(service: ServiceView, record: StackRecord | undefined): ServiceView {
  const { deployment } = service;
  if (deployment?.job?.state !== 'lost') return service;
  const result = wasHealthyInAnyRelease(service, record)
    ? ({ state: 'complete' } as const)
    : ({ state: 'failed', why: 'Docker has lost its result, as when its node is removed' } as const);
  return { ...service, deployment: { ...deployment, job: { ...deployment.job, ...result } } };
}

export const hasJobFailed = ({ deployment }: ServiceView): boolean => deployment?.job?.state === 'failed';

/**
 * Whether a one-shot job has yet to finish. False for a global job without an eligible node, which has nothing to run.
 */
export const isJobRunning = ({ deployment, replicas, constraints }: ServiceView, { members }: SwarmView): boolean =>
  deployment?.job?.state === 'running' &&
  (replicas !== null || members.some((member) => acceptsTasks(member) && meetsConstraints(constraints, member)));

/** Whether the job runs or is about to start. False once an attempt has failed, or if Docker finds no node for it. */
function isJobInProgress(service: ServiceView, swarm: SwarmView): boolean {
  if (!isJobRunning(service, swarm) || service.deployment?.job?.why) return false;
  const tasks = swarm.tasks.filter((task) => task.serviceId === service.id && occupiesNode(task));
  return tasks.length === 0 || tasks.some(({ detail }) => !detail?.startsWith('no suitable node'));
}

/**
 * The jobs among these services whose previous version is still running, and which the deployment must wait for. Docker
 * would start the new version next to it and then kill it, which can leave a migration half applied. Empty for a stack
 * without `order: DependsOn`, and after the stack's timeout, so that a job that hangs is replaced.
 */
export function unfinishedJobs(
  stack: StackSituation,
  names: readonly string[],
  record: StackRecord | undefined,
): readonly string[] {
  const { declared, liveServices, situation } = stack;
  if (!isOrdered(stack) || !record || situation.now - record.at >= durationMs(declared.timeout)) return [];
  return names.filter((name) =>
    liveServices.some((service) => service.name === name && isJobInProgress(service, situation.swarm)),
  );
}

/** The plan that waits for these running jobs. Null if there are none. */
export const awaitingJobs = (names: readonly string[]): StackPlan | null =>
  names.length > 0 ? deploying(`waiting for the current job run to finish before updating: ${names.join(', ')}`) : null;

/** Reports the first job that Docker no longer retries, or returns null. */
export function firstFailedJob(services: readonly ServiceView[], stack: HealthContext): StackPlan | null {
  const { declared, situation } = stack;
  const failed = services.find(hasJobFailed);
  if (!failed) return null;
  const cause = `job ${failed.name} failed (${explainTaskError(failed.deployment?.job?.why ?? '')})`;
  const retry = SKEP.retry(situation.record.cluster, `stack/${declared.name}`);
  const diagnosis = diagnosed(
    cause,
    loginAdvice(stack, failed.deployment?.job?.why),
    commandStep('a change to the job or ', retry, ' runs it again'),
  );
  return { state: 'Failed', ...diagnosis, isRetryable: true, failure: { reason: 'JobFailed' } };
}

/** Describes the first job that has yet to complete, or returns null. */
export function firstRunningJob(services: readonly ServiceView[], stack: HealthContext): Diagnosis | null {
  const { swarm } = stack.situation;
  const job = services.find((service) => isJobRunning(service, swarm));
  if (!job) return null;
  const why = job.deployment?.job?.why;
  if (why)
    return diagnosed(
      `job ${job.name} failed (${explainTaskError(why)}), and Docker is retrying it`,
      loginAdvice(stack, why),
    );
  const pending = swarm.tasks.find((task) => task.serviceId === job.id && occupiesNode(task) && task.nodeId === null);
  return { cause: `waiting for job ${job.name} to complete${pending?.detail ? ` (${pending.detail})` : ''}` };
}

/** Whether Docker is known not to have received the queued rerun of a Docker job, whatever the service's version says. */
export function isRerunUnsent({ name, deployment }: ServiceView, record: StackRecord | undefined): boolean {
  const { state, jobIteration } = record?.jobRuns?.[name]?.rerun ?? {};
  return state === 'Queued' && jobIteration !== undefined && jobIteration === deployment?.jobIteration;
}
