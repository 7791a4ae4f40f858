import { groupedBy } from '../../../../base/grouped-by.ts';
import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../../model/commands.ts';
import type { Withdrawal } from '../../../../model/deployment.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  type NextStep,
  prefixed,
  withNextSteps,
} from '../../../../model/diagnosis.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { isReleased } from '../../../../model/stack-source.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isJob } from '../../drains/placement.ts';
import { isCleanedUp } from '../deployment/progress.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';
import { hasDesiredVersion } from '../stack-plan.ts';
import { explainTaskError, isUnderReplicated, loginAdvice, taskCountsOf } from './health.ts';
import { runsOnlyOldTasks, unhealthyServices, withdrawalOf } from './old-tasks.ts';

/** Updates that Docker paused or rolled back, or that skep withdrew. */

/** The summary names this many services, and counts the rest. */
const MAX_NAMED_SERVICES = 3;
/** A version counts as failing for this long after one of its tasks failed. */
const RECENT_FAILURE_MS = 3_600_000;
/** The task that a withdrawal starts normally runs within this time. */
const RESTART_MS = 120_000;

/**
 * Why Docker rolled back each service, by name. The reason is empty if no failed task is known. Includes the reasons on
 * the record, because Docker forgets a rollback on any later update, even scaling. Omits a service that matches its
 * files again, and a manual rollback that followed no failure.
 */
export function rollbackReasonsOf(
  { desired, liveServices, situation }: StackSituation,
  stackRecord: StackRecord,
): Readonly<Record<string, string>> {
  const entries = desired.services.flatMap(({ name, hash }) => {
    const { labels = {}, deployment } = liveServices.find((service) => service.name === name) ?? {};
    const isAsDeclared =
      labels[LABEL.deployed] === hash &&
      deployment?.specHash === stackRecord.services[name] &&
      !stackRecord.mismatches?.[name];
    // A requested rollback is drift, unless it ends a deployment whose tasks failed: that one would fail again.
    const { error } = deployment ?? {};
    const isRecent = error && !error.isOfThis && error.at > Math.max(stackRecord.at, situation.now - RECENT_FAILURE_MS);
    const isDrift = deployment?.isManualRollback && !(isCleanedUp(stackRecord) ? isRecent : error);
    const currentReason = deployment?.stopped === 'rolled back' && !isDrift ? (deployment.error?.why ?? '') : undefined;
    const recordedReason = stackRecord.rolledBack?.[name];
    const reason = (recordedReason || currentReason) ?? recordedReason;
    return reason === undefined || isAsDeclared ? [] : [[name, reason] as const];
  });
  return Object.fromEntries(entries);
}

/** Whether Docker is replacing the service's tasks, and none has failed. With `stop-first`, it then lacks one for a while. */
export const isUpdatingNormally = ({ updating, failure, deployment }: ServiceView): boolean =>
  updating && !failure && !deployment?.error?.isOfThis;

/**
 * Reports updates that were paused, rolled back or withdrawn, together with the other services that lack tasks. The
 * service with the smallest share of running tasks comes first. Null if there is no such update. A paused manual update
 * does not count if drift correction will revert it.
 */
export function evaluateStoppedUpdates(
  stack: StackSituation,
  services: readonly ServiceView[],
  { rolledBack = {}, services: specHashes, deployment: current }: StackRecord,
): StackPlan | null {
  const { swarm } = stack.situation;
  // A failed manual update is ordinary drift.
  const isCorrected = (service: ServiceView): boolean =>
    stack.declared.drift === 'Correct' &&
    service.deployment?.specHash !== specHashes[service.name] &&
    hasDesiredVersion(service, stack);
  const paused = services.filter((service) => service.deployment?.stopped === 'paused' && !isCorrected(service));
  const hasWithdrawals = services.some((service) => withdrawalOf(service, stack, current));
  if (paused.length === 0 && Object.keys(rolledBack).length === 0 && !hasWithdrawals) return null;
  const withCause = (summary: string, error = ''): string =>
    error === '' ? summary : `${summary}: ${explainTaskError(error)}`;
  const problems = services.flatMap((service): Problem | [] => {
    const { name, deployment } = service;
    const { running, declared: wanted } = taskCountsOf([service], swarm);
    const isShort = !isJob(service) && isUnderReplicated(service, swarm);
    const share = isShort ? running / wanted : 1;
    const counts = `${running} of ${wanted} tasks running`;
    const withdrawal = withdrawalOf(service, stack, current);
    if (withdrawal) return { share, withdrawn: name, text: describeWithdrawal(service, withdrawal, isShort) };
    if (name in rolledBack) return { share, text: withCause(`${name} was rolled back`, rolledBack[name]) };
    // Above any share, so that it comes last.
    if (isShort && isUpdatingNormally(service))
      return { share: 2, text: `${name} is still being updated, with ${counts}` };
    if (!paused.includes(service)) return isShort ? { share, text: `${name} has ${counts}` } : [];
    // A task that started after the last failure may be about to crash too.
    const hasSurvived = (deployment?.startedAt ?? Number.POSITIVE_INFINITY) < (deployment?.error?.at ?? 0);
    const suffix = isShort ? `; it has ${counts}` : hasSurvived ? '; all its tasks are still running' : '';
    return {
      share,
      text: withCause(`the update of ${name} stopped`, deployment?.error?.why ?? 'its tasks failed') + suffix,
    };
  });
  const removed = Object.entries(rolledBack)
    .filter(([name]) => !services.some((service) => service.name === name))
    .map(([name, error]) => withCause(`${name} was rolled back`, error));
  const texts = [...describeProblems(problems), ...removed];
  const more = texts.length > MAX_NAMED_SERVICES ? [`${texts.length - MAX_NAMED_SERVICES} more affected`] : [];
  const clauses = [...texts.slice(0, MAX_NAMED_SERVICES), ...more];
  const errors = [
    ...Object.values(rolledBack),
    ...paused.map(({ deployment }) => deployment?.error?.why),
    ...services.map((service) => withdrawalOf(service, stack, current)?.why),
  ];
  return {
    state: paused.length > 0 ? 'Failed' : 'RolledBack',
    ...withRetry(diagnosed(clauses.join('; '), loginAdvice(stack, ...errors)), stack),
    failure: { reason: 'UpdateStopped' },
  };
}

interface Problem {
  /** The share of the service's tasks that run. */
  readonly share: number;
  /** The service's name, if it is withdrawn. `text` then follows that name. */
  readonly withdrawn?: string;
  readonly text: string;
}

/** Worst first. Services that were withdrawn for the same cause, and with the same result, share one clause. */
function describeProblems(problems: readonly Problem[]): readonly string[] {
  const sorted = problems.toSorted((a, b) => a.share - b.share);
  return [...groupedBy(sorted, ({ text }) => text)].map(([text, same]) => {
    const names = same.flatMap(({ withdrawn }) => withdrawn ?? []);
    return names.length > 0 ? `skep withdrew the new version of ${names.join(', ')} ${text}` : text;
  });
}

function describeWithdrawal({ deployment }: ServiceView, { at, why }: Withdrawal, isShort: boolean): string {
  // A task that started much later may have replaced an old one that had kept running.
  const isRestarted = (deployment?.startedAt ?? 0) - at < RESTART_MS && !deployment?.crashedAt?.some((one) => one > at);
  const isCrashing = (deployment?.crashedAt ?? []).filter((one) => one > at).length > 1;
  const result =
    (deployment?.startedAt ?? 0) <= at && !deployment?.recycling
      ? 'the old tasks kept running'
      : `the previous version ${isRestarted ? 'was restarted' : isCrashing ? 'crashes too' : 'is running'}`;
  return `(${why}), and ${isShort ? 'the previous version lacks tasks' : result}`;
}

/** The plan for a deployment that has had this problem for `elapsedMs`. It fails after the stack's timeout. */
export function untilTimeout(problem: Diagnosis, elapsedMs: number, stack: StackSituation): StackPlan {
  if (elapsedMs < durationMs(stack.declared.timeout)) return { state: 'Deploying', ...problem };
  const cause = `not healthy after ${stack.declared.timeout}: ${problem.cause}`;
  return { state: 'Failed', ...withRetry({ ...problem, cause }, stack), failure: { reason: 'Timeout' } };
}

/**
 * Appends to the problem what the operator can do next. Suggests no retry if it would redeploy nothing: a retry leaves
 * a service alone while only its old tasks serve.
 */
function withRetry(problem: Diagnosis, stack: StackSituation): Diagnosis & Pick<StackPlan, 'isRetryable'> {
  const skipped = stack.liveServices.flatMap((service) => (runsOnlyOldTasks(service, stack) ? service.name : []));
  if (skipped.length > 0 && unhealthyServices(stack).length === 0)
    return withNextSteps(
      problem,
      `the old tasks of ${skipped.join(', ')} serve until a new task is healthy: deploy a corrected version`,
    );
  return { ...withNextSteps(problem, ...retryStepsOf(stack)), isRetryable: true };
}

/** How to retry a failed deployment. Only `skep deploy` changes the files of a stack with `released: true`. */
function retryStepsOf({ declared, situation }: StackSituation): readonly NextStep[] {
  const { cluster } = situation.record;
  const retry = commandStep('retry the deployment unchanged with ', SKEP.retry(cluster, `stack/${declared.name}`));
  const newImage = declared.images === 'Follow' ? 'push a new image for the tag, or ' : '';
  return isReleased(declared)
    ? [
        commandStep(`${newImage}release a correction with `, SKEP.deploy(cluster, declared.name)),
        ...prefixed('or ', [retry]),
      ]
    : prefixed(`${newImage}correct the stack's files, or `, [retry]);
}
