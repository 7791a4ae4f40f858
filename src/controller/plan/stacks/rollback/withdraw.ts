import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { userOf } from '../../../../model/data/data-users.ts';
import type { DeploymentRecord, ServiceChangeRecord } from '../../../../model/deployment.ts';
import { hasDigest, withDigest } from '../../../../model/image-reference.ts';
import { isoTime } from '../../../../model/iso-time.ts';
import { pinOf, withPin } from '../../../../model/policy/pin.ts';
import { pinnedNodeFromLabels, withPinnedNode } from '../../../../model/policy/pinned-node.ts';
import { versionedMountsOf } from '../../../../model/restart-risks.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { StackStep } from '../../../../model/step.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { preservedSettingsOf } from '../deployment/deploying.ts';
import { obstacleOf } from '../deployment/order.ts';
import { MAX_REPORT_DELAY_MS } from '../deployment/pending.ts';
import { servicePairsOf } from '../diff/comparison.ts';
import { undeclaredServicesOf } from '../diff/differences.ts';
import { firstHealthProblem } from '../health/health.ts';
import { runsOnlyOldTasks, withdrawalOf } from '../health/old-tasks.ts';
import { outageExplaining } from '../health/outages.ts';
import { awaitRoutes } from '../health/route-starts.ts';
import { migrationWaitOf, withSlowStarts } from '../health/slow-starts.ts';
import {
  attemptOf,
  isOrdered,
  isRetryRequested,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { releasesOf, withReleases } from './release-list.ts';
import { currentRelease } from './releases.ts';
import { unpassedChecksOf } from './rollback-routes.ts';
import { restartRisksIn } from './rollback-steps.ts';
import { cancelStepsOf } from './rollback-targets.ts';

/**
 * In edition 2, a service whose new version fails before its stack is healthy returns to the version that was serving, if
 * that has already run on the data as it is now. A withdrawal starts no task or changes no mount, so it needs no gate. It
 * is decided again until the service has that version, so it needs no cancellation either.
 */

type Recorded = StackRecord & { readonly deployment: DeploymentRecord };

/** A failure at the stack's timeout shows only with the next check of a route, or once a node has responded. */
const VERDICT_GRACE_MS = 60_000;

/** As in a rollback, the step's hash differs from that of any files. */
const stepHashOf = ({ serving }: ServiceChangeRecord): string => `back${serving}`;

/** @param advance plans the deployment of the stack's files */
export function withWithdrawals(
  stack: StackSituation,
  previous: StackRecord,
  advance: (stack: StackSituation, record: StackRecord) => StackPlan,
): StackPlan {
  const running = runningWithdrawalOf(stack, previous);
  if (running) return { ...withdrawing(running, stack, previous), nextRecord: previous };
  const record = (isRetryRequested(previous, stack) && withWithdrawalsRetried(stack, previous)) || previous;
  const plan = advance(stack, record);
  if (!plan.nextRecord?.deployment) return plan;
  const nextRecord = { ...plan.nextRecord, deployment: plan.nextRecord.deployment };
  if (plan.state === 'Healthy')
    return {
      ...plan,
      nextRecord: { ...nextRecord, deployment: without(nextRecord.deployment, 'withdrawal', 'servingState') },
    };
  if (nextRecord.deployment.phase === 'check') return withEarlierWithdrawal(stack, nextRecord, plan);
  return withNextWithdrawal(stack, record, withWithdrawn(stack, nextRecord, plan));
}

/** The service whose step runs, or has ended and does not show yet. Any other step would cancel it. */
function runningWithdrawalOf(stack: StackSituation, { deployment }: StackRecord): string | undefined {
  const { inProgress, last } = stack.observed;
  if (deployment?.hash !== stack.desired.hash) return undefined;
  return stack.liveServices.find((service) => {
    const change = deployment.services[service.name];
    if (!change?.withdrawal) return false;
    const isRecent = stack.situation.now - change.withdrawal.at < MAX_REPORT_DELAY_MS;
    const isUnreported =
      last?.hash === stepHashOf(change) && !last.problem && !withdrawalOf(service, stack, deployment);
    return inProgress?.hash === stepHashOf(change) || (isUnreported && isRecent);
  })?.name;
}

/** While a withdrawal is repeated, the stack stays Failed. */
function withdrawing(name: string, { observed, situation }: StackSituation, { deployment }: StackRecord): StackPlan {
  const change = deployment?.services[name] ?? {};
  const isRepeated = remainingBackoffMs(observed.name, stepHashOf(change), situation) > 0;
  const because = `withdrawing the new version of ${name}: ${change.withdrawal?.why}`;
  return { state: isRepeated ? 'Failed' : 'Deploying', because, recheckMs: STACK_RECHECK_MS };
}

function without(deployment: DeploymentRecord, ...fields: readonly (keyof ServiceChangeRecord)[]): DeploymentRecord {
  const services = Object.entries(deployment.services).map(([name, change]) => [
    name,
    Object.fromEntries(Object.entries(change).filter(([field]) => !fields.some((one) => one === field))),
  ]);
  return { ...deployment, services: Object.fromEntries(services) };
}

/** The record with which the withdrawn services are submitted again. Null if there are none. */
export function withWithdrawalsRetried(stack: StackSituation, record: StackRecord): StackRecord | null {
  if (!record.deployment || !stack.liveServices.some((one) => withdrawalOf(one, stack, record.deployment))) return null;
  const { result: _, failure: __, ...deployment } = without(record.deployment, 'withdrawal');
  const attempt = attemptOf(stack, record) ?? { hash: stack.desired.hash };
  return { ...record, hash: '', attempt, deployment: { ...deployment, phase: 'submit' } };
}

/** The record for a plan whose steps are not executed, which must not have what the plan wrote for them. */
export function withoutSteps(
  { steps = [], nextRecord }: StackPlan & { nextRecord: StackRecord },
  previous: StackRecord,
): StackRecord {
  const { deployment } = nextRecord;
  return steps.length > 0
    ? withReleases({ ...previous, ...(deployment && { deployment }) }, releasesOf(nextRecord))
    : nextRecord;
}

function withNextWithdrawal(
  stack: StackSituation,
  previous: StackRecord,
  plan: StackPlan & { nextRecord: Recorded },
): StackPlan {
  const { observed, situation } = stack;
  const { nextRecord } = plan;
  if (nextRecord.deployment.failure === undefined || currentRelease(stack, nextRecord)) return plan;
  const candidates = servicePairsOf(stack).flatMap(([{ name, hash, job }, service]) => {
    const change = nextRecord.deployment.services[name];
    const isSubmitted =
      service.labels[LABEL.deployed] === hash && change?.serving !== undefined && change.serving !== hash;
    return isSubmitted && !job && mayWithdraw(service, stack, nextRecord) ? { service, change } : [];
  });
  let waiting = candidates.length > 0 ? { ...plan, recheckMs: STACK_RECHECK_MS } : plan;
  for (const { service, change } of candidates) {
    const { name } = service;
    const why = failureOf(service, stack, nextRecord);
    if (why === undefined) continue;
    const wait = migrationWaitOf([name], stack, nextRecord);
    if (wait) {
      waiting = {
        ...waiting,
        state: 'Failed',
        because: `${waiting.because}; skep withdraws it ${wait}`,
        awaitsWithdrawal: true,
      };
    } else if (remainingBackoffMs(observed.name, stepHashOf(change), situation) > 0) {
      const problem = observed.last?.hash === stepHashOf(change) && observed.last.problem;
      waiting = {
        ...waiting,
        because: `${waiting.because}; skep could not withdraw ${name}${problem ? `: ${problem}` : ''}`,
      };
    } else {
      const services = {
        ...nextRecord.deployment.services,
        [name]: { ...change, withdrawal: { at: situation.now, why } },
      };
      const next = { ...withoutSteps(plan, previous), deployment: { ...nextRecord.deployment, services } };
      const steps = [stepOf(service, stack, nextRecord, why)];
      return {
        ...withdrawing(name, stack, next),
        cause: why,
        steps,
        isAgain: change.withdrawal !== undefined,
        nextRecord: next,
      };
    }
  }
  return waiting;
}

/**
 * Files that are held may have arrived before an earlier version failed. Its withdrawal is not recorded, because the held
 * files have not been tried.
 */
function withEarlierWithdrawal(stack: StackSituation, record: Recorded, plan: StackPlan): StackPlan {
  const { observed, declared, liveServices, situation } = stack;
  if (plan.state === 'Deploying' || plan.steps?.length || observed.inProgress !== null) return plan;
  const candidates = liveServices.flatMap((service) => {
    const change = record.deployment.services[service.name];
    const isUnfinished = change?.serving && change.serving !== service.labels[LABEL.deployed];
    return isUnfinished && mayWithdraw(service, stack, record) ? { service, change } : [];
  });
  if (candidates.length === 0) return plan;
  const isOverdue = situation.now - record.at >= durationMs(declared.timeout);
  const due = candidates.find(
    ({ service, change }) =>
      (isOverdue || service.deployment?.stopped === 'paused') &&
      remainingBackoffMs(observed.name, stepHashOf(change), situation) <= 0,
  );
  const steps = due ? [stepOf(due.service, stack, record, 'an earlier version has failed')] : [];
  return { ...plan, steps, isAgain: true, recheckMs: STACK_RECHECK_MS };
}

/** Whether the new version has replaced none of the tasks that were serving. */
function hasItsOldTasks(service: ServiceView, { servingState }: ServiceChangeRecord, stack: StackSituation): boolean {
  const { id, deployment } = service;
  const tasks = stack.situation.swarm.tasks.filter((task) => task.serviceId === id && task.desired !== 'shutdown');
  const running = tasks.filter(({ desired, state }) => desired === 'running' && state === 'running');
  // A global service needs a task on each of its nodes.
  const declared = service.replicas ?? new Set(tasks.map(({ nodeId }) => nodeId)).size + (deployment?.givenUp ?? 0);
  const { replicas: before = declared, mayRestart } = servingState ?? {};
  // The replicas that the new version has removed start again, so no node may have files that it has converted.
  const mayScaleUp = mayRestart && versionedMountsOf(userOf(service)).length === 0;
  const replicas = mayScaleUp ? Math.min(before, declared) : before;
  return runsOnlyOldTasks(service, stack) && running.length >= replicas;
}

function mayWithdraw(service: ServiceView, stack: StackSituation, record: Recorded): boolean {
  const change = record.deployment.services[service.name] ?? {};
  const { name, image = '', deployment } = service;
  const { mayRestart, image: oldImage } = change.servingState ?? {};
  if (hasItsOldTasks(service, change, stack)) return true;
  // A version that has been running since the deployment has not failed by losing a task, although its stack is unhealthy.
  const isEarly = stack.situation.now - record.at < durationMs(stack.declared.timeout) + VERDICT_GRACE_MS;
  const isUnfinished = isEarly || service.updating || deployment?.stopped === 'paused';
  if (!mayRestart || !isUnfinished || stack.declared.onFailure !== 'Rollback') return false;
  // Without an order, a job runs beside the new version, when the old one has already stopped.
  const completedJobs = Object.entries(record.deployment.services).flatMap(([other, { job }]) =>
    job === 'complete' && isOrdered(stack) ? other : [],
  );
  const hasNewImage = oldImage !== withDigest(image, deployment?.spec?.digest);
  const risks = restartRisksIn(name, change.serving ?? '', stack, { hasNewImage, completedJobs });
  return risks.mounts.length === 0 && risks.database === undefined && !risks.restoresSecret;
}

/** How the service itself has failed. A plan reports only its first problem, which may be that of another service. */
function failureOf(service: ServiceView, stack: StackSituation, record: Recorded): string | undefined {
  const { name } = service;
  const { deployment } = record;
  const { now, swarm } = stack.situation;
  if (!deployment.services[name]?.failure && outageExplaining({ service: name, at: now }, deployment, swarm))
    return undefined;
  const obstacle = obstacleOf([service], stack, record);
  const own =
    obstacle && withSlowStarts({ ...stack, liveServices: [service] }, { ...obstacle, nextRecord: record }).failure;
  const routed = awaitRoutes(stack, record)?.failure;
  return own?.summary ?? (routed?.services?.includes(name) ? routed.summary : undefined);
}

/** With another digest or pin, Docker would replace the tasks that serve, or start them away from their data. */
function stepOf({ name, labels }: ServiceView, stack: StackSituation, record: Recorded, why: string): StackStep {
  const change = record.deployment.services[name] ?? {};
  const { serving = '', servingState: state } = change;
  // For a deployment that skep 0.9 has started.
  const { images = {}, verified = {} } = releasesOf(record).find(({ services }) => services[name] === serving) ?? {};
  const image = state?.image ?? (images[name] && withDigest(images[name], verified[name]?.digest));
  const hasLivePins = !state || state.mayRestart;
  const node = hasLivePins ? pinnedNodeFromLabels(labels) : state.pinnedNode;
  const live = preservedSettingsOf(stack)[name] ?? { constraints: [], labels: {} };
  const pin = node ? withPinnedNode(live, node) : withPin(live, hasLivePins ? pinOf(labels) : []);
  return {
    kind: 'deploy',
    stack: stack.observed.name,
    hash: stepHashOf(change),
    services: [name],
    kept: { [name]: { ...live, ...pin } },
    first: [],
    ...(image !== undefined && hasDigest(image) && { images: { [name]: image } }),
    release: serving,
    isWithdrawal: true,
    why: `withdrawal; ${why}`,
  };
}

/** Reports the withdrawn services as a rollback of those services, which is complete once they are healthy. */
function withWithdrawn(stack: StackSituation, record: Recorded, plan: StackPlan): StackPlan & { nextRecord: Recorded } {
  const { deployment } = record;
  const withdrawn = stack.liveServices.filter((service) => withdrawalOf(service, stack, deployment));
  if (withdrawn.length === 0) return { ...plan, nextRecord: record };
  const services = withdrawn.map(({ name }) => name).sort();
  const at = Math.max(...services.map((name) => deployment.services[name]?.withdrawal?.at ?? 0));
  const problem = firstHealthProblem(withdrawn, at, stack);
  const release = releasesOf(record).find(
    (one) =>
      one.failure === undefined && services.every((name) => one.services[name] === deployment.services[name]?.serving),
  );
  const isComplete = problem === null && unpassedChecksOf({ ...stack, liveServices: withdrawn }).length === 0;
  const cancelSteps = cancelStepsOf(stack, record);
  const rollback = {
    at: isoTime(at),
    by: null,
    isComplete,
    services,
    cancelSteps,
    ...(release && { to: release.hash }),
  };
  // The baseline is that of the failed version, with which a later deployment would submit the service again.
  const baseline = Object.fromEntries(withdrawn.map(({ name, deployment: facts }) => [name, facts?.specHash ?? '']));
  const nextRecord = { ...record, services: { ...record.services, ...baseline } };
  if (plan.state !== 'RolledBack' && plan.state !== 'Failed') return { ...plan, rollback, nextRecord };
  if (problem !== null) {
    const isLate = stack.situation.now - at >= durationMs(stack.declared.timeout);
    const because = `${services.join(', ')} returned to the previous version, but ${problem}`;
    const progress: Pick<StackPlan, 'state' | 'because'> = isLate
      ? { state: 'Failed', because: `${because}; ${plan.because}` }
      : { state: 'Deploying', because };
    return { ...plan, ...progress, recheckMs: STACK_RECHECK_MS, rollback, nextRecord };
  }
  const left = undeclaredServicesOf(stack).map(({ name }) => name);
  const because = `${plan.because}${left.length > 0 ? `; ${left.join(', ')} still runs, although the files no longer declare it` : ''}`;
  const result = plan.state === 'RolledBack' ? 'RolledBack' : 'Failed';
  return { ...plan, because, rollback, nextRecord: { ...nextRecord, deployment: { ...deployment, result } } };
}
