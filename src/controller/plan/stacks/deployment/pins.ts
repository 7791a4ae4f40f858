import { nodesRunning } from '../../../../model/data/volume-locations.ts';
import { withDetails } from '../../../../model/diagnosis.ts';
import { pinOf } from '../../../../model/policy/pin.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { meetsConstraints } from '../../../../model/swarm/constraints.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../../model/swarm/local-data-item.ts';
import { REPLICAS_FIELD } from '../../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isJob } from '../../drains/placement.ts';
import type { LiveSituation } from '../../situation.ts';
import { differingFields, isFromOlderAgent, servicePairsOf } from '../diff/comparison.ts';
import { isUnderReplicated } from '../health/health.ts';
import { runsOnlyOldTasks } from '../health/old-tasks.ts';
import { remainingBackoffMs, STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';

/**
 * A temporary pin is a placement constraint that keeps a service on the nodes with its local data while a deployment
 * replaces its tasks. This file decides when none is needed, and when it is removed. See `model/policy/pin.ts`.
 */

/**
 * Whether the deployment only adds replicas to the service. It then replaces no task, and a pin would crowd the new
 * tasks onto the old nodes.
 */
export function isScaleUpOnly(name: string, stack: StackSituation, stackRecord: StackRecord | undefined): boolean {
  const [declared, service] = servicePairsOf(stack).find(([candidate]) => candidate.name === name) ?? [];
  // A new registry login replaces tasks.
  if (!declared || !service || stack.declared.registryAuth || isUnderReplicated(service, stack.situation.swarm))
    return false;
  const isGrowing = (service.replicas ?? 0) > 0 && (declared.data?.replicas ?? 1) > (service.replicas ?? 0);
  return (
    isGrowing && differingFields(declared, service, stack, stackRecord?.verified?.[name]).join() === REPLICAS_FIELD
  );
}

/** Adds the step that removes pins which are no longer needed, unless the stack has other work. */
export function withUnpinning(stack: StackSituation, plan: StackPlan): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const pinned = liveServices.filter(
    (service) => mayUnpin(service, situation) && !isFromOlderAgent(service, stack) && !runsOnlyOldTasks(service, stack),
  );
  if (pinned.length === 0 || plan.steps?.length || observed.inProgress !== null) return plan;
  const isRetry = observed.last?.kind === 'unpin-services';
  const dueMs = isRetry ? remainingBackoffMs(observed.name, desired.hash, situation) : 0;
  const recheckMs = Math.min(plan.recheckMs ?? Number.POSITIVE_INFINITY, dueMs > 0 ? dueMs : STACK_RECHECK_MS);
  const services = pinned.map(({ name }) => name);
  const problem = isRetry && observed.last?.problem;
  const described = problem ? withDetails(plan, `could not unpin ${services.join(', ')}: ${problem}`) : plan;
  if (dueMs > 0) return { ...described, recheckMs };
  const versions = Object.fromEntries(pinned.map(({ name, version }) => [name, version]));
  const reason = 'the deployment has finished';
  const step = {
    kind: 'unpin-services',
    stack: observed.name,
    hash: desired.hash,
    services,
    versions,
    why: reason,
  } as const;
  return { ...described, recheckMs, steps: [step], isAgain: isRetry };
}

/**
 * Whether the service has a temporary pin or stop-first setting that skep may now remove: its new tasks have outlasted
 * the monitor period on the pinned nodes, or those nodes no longer have data to protect. Any update would run a job
 * again and resume a paused update, so such services keep their pin until the next deployment.
 */
function mayUnpin(service: ServiceView, situation: LiveSituation): boolean {
  const { labels, deployment, updating, constraints, replicas } = service;
  if (!(LABEL.pin in labels || LABEL.stopFirst in labels) || isJob(service) || deployment?.stopped === 'paused')
    return false;
  const nodes = situation.nodes.filter(({ member }) => member && meetsConstraints(pinOf(labels), member));
  const protectedHostnames = nodes.flatMap(({ member, pool }) =>
    member && !isDiscarded(member.labels) && pool?.localData !== 'Discard' && meetsConstraints(constraints, member)
      ? member.hostname
      : [],
  );
  if (protectedHostnames.length === 0 || isDiscarded(labels)) return true;
  const ageMs = situation.now - (deployment?.startedAt ?? 0);
  if (updating || (ageMs >= 0 && ageMs < (deployment?.monitorMs ?? 0))) return false;
  const running = situation.swarm.tasks.filter(
    ({ serviceId, desired, state }) => serviceId === service.id && desired === 'running' && state === 'running',
  ).length;
  const desiredCount = (replicas ?? 0) - (deployment?.done ?? 0);
  return running >= desiredCount || nodesRunning(service, situation.swarm).length >= new Set(protectedHostnames).size;
}
