import { isScheduled } from '../../../model/jobs/schedule.ts';
import type { Release, StackRecord } from '../../../model/stack-record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { REPLICAS_FIELD } from '../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { differingFields, isComparable, servicePairsOf } from './comparison.ts';
import { isUnderReplicated } from './health.ts';
import { hasSafeDefaults, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/** The tasks that keep serving while a new version, which started first, is not healthy. Edition 2 only. */

export const runsOnlyOldTasks = (service: ServiceView, stack: StackSituation): boolean =>
  hasSafeDefaults(stack) && service.deployment?.runsOnlyOldTasks === true;

/** The hash of the version that the service's running tasks have, if that is known. */
export const servingVersionOf = (service: ServiceView, stack: StackSituation, record: StackRecord | undefined) =>
  runsOnlyOldTasks(service, stack)
    ? record?.deployment?.services[service.name]?.serving
    : service.labels[LABEL.deployed];

/** Whether a return to the release would start no task, because all of its tasks still run. */
export const isStillServing = (service: ServiceView, release: Release, stack: StackSituation, record: StackRecord) =>
  runsOnlyOldTasks(service, stack) &&
  !isUnderReplicated(service, stack.situation.swarm) &&
  service.name in release.services &&
  servingVersionOf(service, stack, record) === release.services[service.name];

/**
 * Unhealthy services, which a retry or a new version of the stack redeploys. Excludes jobs, which would run again, and
 * services that would lose their only healthy tasks (see `oldTaskHold`).
 */
export const unhealthyServices = (stack: StackSituation): readonly string[] =>
  stack.liveServices
    .filter((service) => !isJob(service) && !isScheduled(service.labels) && !runsOnlyOldTasks(service, stack))
    .filter((service) => service.deployment?.stopped || isUnderReplicated(service, stack.situation.swarm))
    .map(({ name }) => name);

/** A change to these fields creates no task. */
const SERVICE_FIELDS = [
  REPLICAS_FIELD,
  'deploy.labels',
  'deploy.placement',
  'deploy.update_config',
  'deploy.rollback_config',
];

/**
 * Docker handles an update that creates no task by keeping the replica's new task, healthy or not, and stopping its old
 * one (swarmkit, orchestrator/update, useExistingTask). Null if the submission of these services would not do that.
 */
export function oldTaskHold(
  stack: StackSituation,
  names: readonly string[],
  record: StackRecord | undefined,
): StackPlan | null {
  const [, service] =
    servicePairsOf(stack).find(([declared, live]) => {
      if (!names.includes(live.name) || !runsOnlyOldTasks(live, stack)) return false;
      if (!isComparable(live, stack)) return live.labels[LABEL.deployed] === declared.hash;
      const fields = differingFields(declared, live, stack, record?.verified?.[live.name]);
      return fields.every((field) => SERVICE_FIELDS.includes(field));
    }) ?? [];
  if (!service) return null;
  return {
    state: service.deployment?.stopped ? 'Failed' : 'Deploying',
    because: `${service.name} is not updated until its new task is healthy, because Docker would stop the old one; a version with another image or other settings replaces that task at once`,
    recheckMs: STACK_RECHECK_MS,
  };
}
