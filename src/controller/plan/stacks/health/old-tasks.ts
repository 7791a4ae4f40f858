import { declaredUserOf, userOf } from '../../../../model/data/data-users.ts';
import type { DeploymentRecord, ServiceChangeRecord, Withdrawal } from '../../../../model/deployment.ts';
import { withDigest } from '../../../../model/image-reference.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { pinnedNodeFromLabels } from '../../../../model/policy/pinned-node.ts';
import { hasSameMounts } from '../../../../model/restart-risks.ts';
import type { DesiredService } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { REPLICAS_FIELD } from '../../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isJob } from '../../drains/placement.ts';
import { wasHealthyInDeployment } from '../deployment/progress.ts';
import { differingFields, isComparable, servicePairsOf } from '../diff/comparison.ts';
import { isCrashingVersion } from '../rollback/worse-versions.ts';
import { hasSafeDefaults, STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { isUnderReplicated } from './health.ts';
import { isDeclaredStopped } from './stopped-services.ts';

/** The tasks that keep serving while a new version, which started first, is not healthy. Edition 2 only. */

/** Whether only tasks of the previous version serve, because no new task is healthy yet. False before edition 2. */
export const runsOnlyOldTasks = (service: ServiceView, stack: StackSituation): boolean =>
  hasSafeDefaults(stack) && service.deployment?.runsOnlyOldTasks === true;

type Serving = Pick<ServiceChangeRecord, 'serving' | 'servingState'>;

/**
 * Captures the version that is serving before `declared` is submitted, so that a failed update can return to it: its
 * hash, image, replicas, pinned node and routes. `mayRestart` is set if it runs fully and its mounts allow a later
 * restart. While only old tasks run, the earlier entry is carried over. Otherwise empty for a job, a service that skep
 * did not deploy, or before edition 2. Always empty if either version has no replicas, so that no withdrawal undoes a
 * stop or a start.
 */
export function servingOf(
  declared: DesiredService,
  service: ServiceView,
  stack: StackSituation,
  record: StackRecord | undefined,
): Serving {
  if (isDeclaredStopped(declared) || service.replicas === 0) return {};
  const previous = record?.deployment?.services[service.name] ?? {};
  if (runsOnlyOldTasks(service, stack)) {
    const { serving, servingState, withdrawal } = previous;
    const isReturning = withdrawal !== undefined && serving === service.labels[LABEL.deployed];
    if (isReturning || (record && wasHealthyInDeployment(service, record))) return {};
    // The version in between may have migrated the data.
    const { mayRestart: _, ...state } = servingState ?? {};
    return { ...(serving && { serving }), ...(servingState && { servingState: state }) };
  }
  const { labels, image, replicas, deployment } = service;
  const serving = labels[LABEL.deployed];
  if (!hasSafeDefaults(stack) || !serving || isJob(service)) return {};
  const pinnedNode = pinnedNodeFromLabels(labels);
  // A finished script lacks no replica either, but must not run again.
  const isRunning =
    deployment?.stopped !== 'paused' && !deployment?.done && !isUnderReplicated(service, stack.situation.swarm);
  const mayRestart =
    isRunning &&
    !isCrashingVersion(service, stack, record) &&
    hasSameMounts(userOf(service), declaredUserOf(stack.observed.name, declared));
  const { routes } = (previous.serving === serving ? previous.servingState : previous) ?? {};
  const servingState = {
    ...(routes && { routes }),
    ...(image && { image: withDigest(image, deployment?.spec?.digest) }),
    ...(replicas !== null && { replicas }),
    ...(pinnedNode && { pinnedNode }),
    ...(mayRestart && { mayRestart }),
  };
  return { serving, servingState };
}

/**
 * When and why skep withdrew the service, that is, returned it to its previous version after the current files failed.
 * Undefined if it did not, or the service does not have that previous version now.
 */
export function withdrawalOf(
  { name, labels }: ServiceView,
  { desired }: StackSituation,
  deployment: DeploymentRecord | undefined,
): Withdrawal | undefined {
  const change = deployment?.hash === desired.hash ? deployment.services[name] : undefined;
  return change?.serving === labels[LABEL.deployed] ? change?.withdrawal : undefined;
}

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
 * Blocks a submission that would stop the only healthy tasks of a service. Docker handles an update that creates no
 * task by keeping the replica's new task, healthy or not, and stopping its old one (swarmkit, orchestrator/update,
 * useExistingTask). Null if the submission of these services would not do that.
 */
export function oldTaskHold(
  stack: StackSituation,
  names: readonly string[],
  record: StackRecord | undefined,
): StackPlan | null {
  const [, service] =
    servicePairsOf(stack).find(([declared, live]) => {
      if (!names.includes(live.name) || !runsOnlyOldTasks(live, stack) || isDeclaredStopped(declared)) return false;
      if (!isComparable(live, stack)) return live.labels[LABEL.deployed] === declared.hash;
      const fields = differingFields(declared, live, stack, record?.verified?.[live.name]);
      return fields.every((field) => SERVICE_FIELDS.includes(field));
    }) ?? [];
  if (!service) return null;
  return {
    state: service.deployment?.stopped ? 'Failed' : 'Deploying',
    cause: `${service.name} is not updated until its new task is healthy, because Docker would stop the old one`,
    nextSteps: [{ text: 'a version with another image or other settings replaces that task at once' }],
    recheckMs: STACK_RECHECK_MS,
  };
}
