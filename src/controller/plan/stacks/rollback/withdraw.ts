import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { isInherited, mapChanges, type ServiceChangeRecord } from '../../../../model/deployment.ts';
import { diagnosed, withDetails, withNextSteps } from '../../../../model/diagnosis.ts';
import { hasDigest, withDigest } from '../../../../model/image-reference.ts';
import { isoTime } from '../../../../model/iso-time.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { pinOf, withPin } from '../../../../model/policy/pin.ts';
import { pinnedNodeFromLabels, withPinnedNode } from '../../../../model/policy/pinned-node.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { StackStep } from '../../../../model/step.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { preservedSettingsOf } from '../deployment/deploying.ts';
import { withoutInherited } from '../deployment/deployment-record.ts';
import { MAX_REPORT_DELAY_MS } from '../deployment/pending.ts';
import { attemptOf, reopen } from '../deployment/progress.ts';
import { undeclaredServicesOf } from '../diff/differences.ts';
import { firstHealthProblem } from '../health/health.ts';
import { withdrawalOf } from '../health/old-tasks.ts';
import { outdatedCheckOf } from '../health/server-errors.ts';
import { migrationWaitOf } from '../health/slow-starts.ts';
import {
  hasDesiredVersion,
  hasSafeDefaults,
  isRetryRequested,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { releasesOf, withReleases } from './release-list.ts';
import { changedSince } from './releases.ts';
import { needsOtherRoutes, unpassedChecksOf } from './rollback-routes.ts';
import { cancelStepsOf } from './rollback-targets.ts';
import { failureOf, mayWithdraw, type Recorded, withoutReplacedVersions, withWatchEnds } from './withdrawable.ts';

/**
 * A withdrawal returns one service whose new version fails before the end of the watch to the version that was serving,
 * if that has already run on the data as it is now. Edition 2 only. It starts no task or changes no mount, so it skips
 * the data checks of a deployment. It is decided again in each reconciliation until the service has that version, so it
 * needs no cancellation either.
 */

type RecordedPlan = StackPlan & { readonly nextRecord: Recorded };
const isRecorded = (plan: StackPlan): plan is RecordedPlan => plan.nextRecord?.deployment !== undefined;

/**
 * The hash that identifies the step which withdraws a service. As in a rollback, the step's hash differs from that of
 * any files.
 */
const stepHashOf = ({ serving }: ServiceChangeRecord): string => `back${serving}`;

/**
 * Plans the stack's deployment, and withdraws the next service whose new version has failed. While a withdrawal is in
 * progress, only waits for it.
 * @param advance plans the deployment of the stack's files
 */
export function withWithdrawals(
  stack: StackSituation,
  previous: StackRecord,
  advance: (stack: StackSituation, record: StackRecord) => StackPlan,
): StackPlan {
  const running = runningWithdrawalOf(stack, previous);
  if (running) return { ...withdrawing(running, stack, previous), awaitsWithdrawal: true, nextRecord: previous };
  const isSuperseded = previous.deployment?.hash !== stack.desired.hash;
  const record = isSuperseded
    ? withoutFailedRelease(stack, previous)
    : (isRetryRequested(previous, stack) && withWithdrawalsRetried(stack, previous)) || previous;
  const plan = advance(stack, record);
  return isRecorded(plan) ? withNextWithdrawal(stack, record, withWithdrawn(stack, plan)) : plan;
}

/**
 * Adds to a rollback's plan the withdrawal of a failed service that the rollback leaves alone, or has not started to
 * change. Also names the services that are already withdrawn in the plan's message.
 */
export function withWithdrawalsInRollback(stack: StackSituation, previous: StackRecord, plan: StackPlan): StackPlan {
  if (!isRecorded(plan)) return plan;
  const withdrawn = stack.liveServices.filter((service) => withdrawalOf(service, stack, plan.nextRecord.deployment));
  const names = withdrawn.map(({ name }) => name).sort();
  const clauses = names.length > 0 ? [`skep withdrew the new version of ${names.join(', ')}`] : [];
  return withNextWithdrawal(stack, previous, withDetails(plan, ...clauses));
}

/**
 * The service whose withdrawal step is running, or has finished but does not show in the swarm yet. Undefined if there
 * is none. Any other step would cancel it.
 */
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

/** The plan that reports a withdrawal in progress. While a withdrawal is repeated, the stack stays Failed. */
function withdrawing(name: string, { observed, situation }: StackSituation, { deployment }: StackRecord): StackPlan {
  const change = deployment?.services[name] ?? {};
  const isRepeated = remainingBackoffMs(observed.name, stepHashOf(change), situation) > 0;
  const cause = `withdrawing the new version of ${name}: ${change.withdrawal?.why}`;
  return { state: isRepeated ? 'Failed' : 'Deploying', cause, recheckMs: STACK_RECHECK_MS };
}

/**
 * Reopens the deployment so that the withdrawn services get their new version again, as after `skep retry`. Null if no
 * service is withdrawn.
 */
export function withWithdrawalsRetried(stack: StackSituation, record: StackRecord): StackRecord | null {
  if (!record.deployment || !stack.liveServices.some((one) => withdrawalOf(one, stack, record.deployment))) return null;
  const inherited = Object.entries(record.deployment.services).flatMap(([name, change]) =>
    isInherited(change) && change.withdrawal ? name : [],
  );
  const own = withoutInherited(inherited, stack, record, record.deployment);
  const { result: _, failure: __, ...deployment } = mapChanges(own, ({ withdrawal, failure, ...change }) => change);
  const attempt = attemptOf(stack, record) ?? { hash: stack.desired.hash };
  // Docker still lists the crashed tasks of the last attempt, which must not count against this one.
  const restarted = { ...deployment, startedAt: stack.situation.now };
  return reopen({ ...withoutFailedRelease(stack, record), deployment: restarted }, 'cancelledWithdrawal', attempt);
}

/**
 * Drops the release of the current files if it failed during its watch, and services have left it since. Deploying them
 * again would otherwise count as a repair, which gets no watch and stays Failed. For other files the release stays,
 * because a revert to the one before it would then count as a repair.
 */
function withoutFailedRelease(stack: StackSituation, record: StackRecord): StackRecord {
  const [latest, ...earlier] = releasesOf(record);
  if (!hasSafeDefaults(stack) || latest?.hash !== stack.desired.hash || latest.failure === undefined) return record;
  return changedSince(latest, stack.liveServices).length > 0 ? withReleases(record, earlier) : record;
}

/**
 * The record to write when a rollback or withdrawal discards the plan's steps, so that they do not count as done:
 * `previous` with only the deployment and the releases from the plan. A plan without steps retains its whole record.
 */
export function withoutSteps(
  { steps = [], nextRecord }: StackPlan & { nextRecord: StackRecord },
  previous: StackRecord,
): StackRecord {
  const { deployment } = nextRecord;
  return steps.length > 0
    ? withReleases({ ...previous, ...(deployment && { deployment }) }, releasesOf(nextRecord))
    : nextRecord;
}

interface Candidate {
  readonly service: ServiceView;
  readonly change: ServiceChangeRecord;
  /** False if an earlier deployment submitted the service's live version, and always during a rollback. */
  readonly isFromCurrentDeployment: boolean;
}

/**
 * The services that may be withdrawn if they have failed. A version from the current deployment qualifies once that
 * deployment has failed, and any other version once the stack is idle.
 */
function candidatesOf(stack: StackSituation, { rollback }: StackRecord, plan: RecordedPlan): readonly Candidate[] {
  const { deployment } = plan.nextRecord;
  const hasFailed = deployment.failure !== undefined;
  const isIdle = plan.state !== 'Deploying' && !plan.steps?.length && stack.observed.inProgress === null;
  const rolledBack = rollback?.isStarted ? rollback : rollback?.replaces;
  return Object.entries(deployment.services).flatMap(([name, change]) => {
    const service = stack.liveServices.find((candidate) => candidate.name === name);
    if (!service || !change.serving || change.serving === service.labels[LABEL.deployed]) return [];
    if (isScheduled(service.labels) || (rolledBack && (rolledBack.services?.includes(name) ?? true))) return [];
    const isFromCurrentDeployment = !rollback && deployment.phase !== 'check' && hasDesiredVersion(service, stack);
    // Such a withdrawal is not recorded, so the proxy would not follow it.
    if (!isFromCurrentDeployment && isInherited(change) && needsOtherRoutes(name, change, plan.nextRecord)) return [];
    return (isFromCurrentDeployment ? hasFailed : isIdle) && mayWithdraw(service, stack, plan.nextRecord)
      ? { service, change, isFromCurrentDeployment }
      : [];
  });
}

/**
 * Replaces the plan's steps with the withdrawal of the first failed service that can be withdrawn now. If a possible
 * migration or a backoff delays a withdrawal, adds that to the plan's message.
 */
function withNextWithdrawal(stack: StackSituation, previous: StackRecord, evaluated: RecordedPlan): StackPlan {
  const { observed, situation } = stack;
  const record = withWatchEnds(stack, withoutReplacedVersions(stack, evaluated.nextRecord));
  const plan = { ...evaluated, nextRecord: record };
  const candidates = candidatesOf(stack, previous, plan);
  if (candidates.length === 0) return plan;
  let waiting = { ...plan, recheckMs: STACK_RECHECK_MS };
  for (const candidate of candidates) {
    const { service, change, isFromCurrentDeployment } = candidate;
    const why = failureOf(service, stack, record);
    const migrationWait = migrationWaitOf([service.name], stack, record);
    // An earlier deployment's version must not make the current files Failed.
    if (why === undefined || (migrationWait && !isFromCurrentDeployment)) continue;
    if (migrationWait) {
      waiting = {
        ...withDetails(waiting, `skep withdraws it ${migrationWait}`),
        state: 'Failed',
        awaitsWithdrawal: true,
      };
    } else if (remainingBackoffMs(observed.name, stepHashOf(change), situation) > 0) {
      const problem = observed.last?.hash === stepHashOf(change) && observed.last.problem;
      waiting = withDetails(waiting, `skep could not withdraw ${service.name}${problem ? `: ${problem}` : ''}`);
    } else {
      return startWithdrawal(stack, previous, waiting, candidate, why);
    }
  }
  return waiting;
}

/**
 * The plan whose only step withdraws the candidate. If the failed version is from the current deployment, the stack
 * reports the withdrawal. Otherwise it retains the plan's state and message, which describe other files or a rollback.
 * @param why how the service has failed
 */
function startWithdrawal(
  stack: StackSituation,
  previous: StackRecord,
  plan: RecordedPlan,
  { service, change, isFromCurrentDeployment }: Candidate,
  why: string,
): StackPlan {
  const { deployment } = plan.nextRecord;
  const steps = [withdrawalStepOf(service, stack, plan.nextRecord, why)];
  const withdrawal = { at: stack.situation.now, why };
  const services = { ...deployment.services, [service.name]: { ...change, withdrawal } };
  const nextRecord = { ...withoutSteps(plan, previous), deployment: { ...deployment, services } };
  if (isFromCurrentDeployment) {
    const isAgain = change.withdrawal !== undefined;
    return { ...withdrawing(service.name, stack, nextRecord), steps, isAgain, nextRecord };
  }
  // The baseline is that of the failed version, so the service would seem to have been changed by hand.
  const { [service.name]: _, ...baseline } = plan.nextRecord.services;
  // During a rollback the withdrawal is recorded, because the proxy then restores the service's previous routes.
  if (previous.rollback) return { ...plan, steps, isAgain: true, nextRecord: { ...nextRecord, services: baseline } };
  // The deployment on the record has not submitted this service yet. A withdrawal there would mark its files as tried.
  return { ...plan, steps, isAgain: true, nextRecord: { ...plan.nextRecord, services: baseline } };
}

/**
 * The step that deploys the service's previous version, with the image digest and pin that its tasks had. With another
 * digest or pin, Docker would replace the tasks that serve, or start them away from their data.
 */
function withdrawalStepOf(
  { name, labels }: ServiceView,
  stack: StackSituation,
  record: Recorded,
  why: string,
): StackStep {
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

/**
 * Reports the withdrawn services as a rollback of those services, which is complete once they are healthy and the
 * routes' checks pass. Until they are healthy, a failed stack is Deploying, for at most its timeout. Also records their
 * live spec hashes, so that a later deployment does not see them as changed by hand.
 */
function withWithdrawn(stack: StackSituation, plan: RecordedPlan): RecordedPlan {
  const record = plan.nextRecord;
  const { deployment } = record;
  const withdrawn = stack.liveServices.filter((service) => withdrawalOf(service, stack, deployment));
  if (withdrawn.length === 0) return plan;
  const services = withdrawn.map(({ name }) => name).sort();
  const at = Math.max(...services.map((name) => deployment.services[name]?.withdrawal?.at ?? 0));
  const check = outdatedCheckOf(withdrawn, stack, deployment);
  const problem =
    firstHealthProblem(withdrawn, at, stack) ?? (check ? diagnosed(`waiting for the check of ${check.url}`) : null);
  const release = releasesOf(record).find(
    (one) =>
      one.failure === undefined && services.every((name) => one.services[name] === deployment.services[name]?.serving),
  );
  const isComplete = problem === null && unpassedChecksOf({ ...stack, liveServices: withdrawn }, record).length === 0;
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
    const isTimedOut = stack.situation.now - at >= durationMs(stack.declared.timeout);
    const cause = `the previous version of ${services.join(', ')} is not healthy yet: ${problem.cause}`;
    const progress: StackPlan = isTimedOut
      ? { state: 'Failed', cause: `${cause}; ${plan.cause}` }
      : { state: 'Deploying', ...diagnosed(cause) };
    return {
      ...withNextSteps({ ...plan, ...progress }, ...(problem.nextSteps ?? [])),
      recheckMs: STACK_RECHECK_MS,
      rollback,
      nextRecord,
    };
  }
  const undeclared = undeclaredServicesOf(stack).map(({ name }) => name);
  const details =
    undeclared.length > 0 ? [`${undeclared.join(', ')} still runs, although the files no longer declare it`] : [];
  const result = plan.state === 'RolledBack' ? 'RolledBack' : 'Failed';
  return {
    ...withDetails(plan, ...details),
    rollback,
    nextRecord: { ...nextRecord, deployment: { ...deployment, result } },
  };
}
