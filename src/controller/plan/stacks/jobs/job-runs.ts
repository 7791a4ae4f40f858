import type { JobRun } from '../../../../model/jobs/job-runs.ts';
import { isAwaitingRestore } from '../../../../model/policy/pinned-node.ts';
import type { Intent } from '../../../../model/record.ts';
import { isDeclaredCompatible } from '../../../../model/restart-risks.ts';
import { rerunSubjectOf } from '../../../../model/retry.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import { filesHashOf } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { attemptOf, reopen } from '../deployment/progress.ts';
import { releasesOf } from '../rollback/release-list.ts';
import { mapReleases } from '../rollback/releases.ts';
import type { DeploymentPlan, StackSituation } from '../stack-plan.ts';
import { isOrdered } from '../stack-plan.ts';
import { isRerunUnsent, withRecordedResult } from './one-shot.ts';

/**
 * Records when each one-shot job last completed, and queues a completed job when an operator asks for it. The request's ID
 * is recorded together with the queue, so that the job runs once whichever controller continues.
 */

export function withJobRuns(stack: StackSituation, previous: StackRecord): StackRecord {
  // During a rollback, `liveServices` lacks the jobs.
  const jobs = servicesOf(stack.observed.name, stack.situation.swarm)
    .filter(({ deployment }) => deployment?.job)
    .map((job) => withRecordedResult(job, previous));
  const jobRuns = Object.fromEntries(jobs.map((job) => [job.name, observedRunOf(job, stack, previous)]));
  const isUnchanged = isSameJson(jobRuns, previous.jobRuns ?? {});
  return jobs.reduce(
    (record, job) => withRerunRequest(job, stack, record),
    isUnchanged ? previous : { ...previous, jobRuns },
  );
}

/** The entry to record for a one-shot job: its version, when that version completed, and the progress of a rerun. */
function observedRunOf(job: ServiceView, stack: StackSituation, record: StackRecord): JobRun {
  const hash = job.labels[LABEL.deployed] ?? '';
  const recordedRun = record.jobRuns?.[job.name];
  // Before skep 0.9, only the first release with this version shows when it ran.
  const releasedAt = releasesOf(record).findLast(({ services }) => services[job.name] === hash)?.at;
  const recordedCompletionAt = recordedRun
    ? recordedRun.hash === hash
      ? recordedRun.completedAt
      : undefined
    : releasedAt;
  const rerun = recordedRun?.rerun && progressOf(recordedRun.rerun, job, stack, record);
  const hasJustCompleted = rerun?.state === 'Completed' && recordedRun?.rerun?.state !== 'Completed';
  const completedAt = (hasJustCompleted ? undefined : recordedCompletionAt) ?? stack.situation.now;
  return { hash, ...(job.deployment?.job?.state === 'complete' && { completedAt }), ...(rerun && { rerun }) };
}

type Rerun = NonNullable<JobRun['rerun']>;

/**
 * Updates the state of a queued or running rerun from the live job. A rerun that has left the deployment's queue
 * without having started is Refused.
 */
function progressOf(rerun: Rerun, job: ServiceView, stack: StackSituation, record: StackRecord): Rerun {
  if (rerun.state !== 'Queued' && rerun.state !== 'Running') return rerun;
  const isUpdated = job.version !== rerun.version && !isRerunUnsent(job, record);
  // A service with `skep.one-shot` gets two updates. Until the forced one, it shows the result of its previous run.
  const awaitsForce = rerun.forcedUpdates !== undefined && rerun.forcedUpdates === job.deployment?.forcedUpdates;
  if (!isUpdated || awaitsForce) {
    const because = isUpdated ? 'its submission was interrupted' : 'another deployment of the stack started first';
    return attemptOf(stack, record)?.queued?.includes(job.name) ? rerun : { ...rerun, state: 'Refused', because };
  }
  const { state, why } = job.deployment?.job ?? {};
  if (state === 'failed') return { ...rerun, state: 'Failed', ...(why && { because: why }) };
  return { ...rerun, state: state === 'complete' ? 'Completed' : 'Running' };
}

/** Records an operator's new request to rerun the job, and either queues the job or stores why that is refused. */
function withRerunRequest(job: ServiceView, stack: StackSituation, record: StackRecord): StackRecord {
  const { name, version } = job;
  const intent = stack.situation.record.intents.findLast(({ subject }) => subject === rerunSubjectOf(name));
  const run = record.jobRuns?.[name];
  if (!intent || !run || intent.id === run.rerun?.id) return record;
  // A second request must not hide the result of the first, so it waits.
  if (run.rerun?.state === 'Queued' || run.rerun?.state === 'Running') return record;
  const because = refusalOf(intent, job, stack, record);
  const { forcedUpdates, jobIteration } = job.deployment ?? {};
  const rerun: Rerun = {
    id: intent.id,
    version,
    ...(forcedUpdates !== undefined && { forcedUpdates }),
    ...(jobIteration !== undefined && { jobIteration }),
    ...(because ? { state: 'Refused', because } : { state: 'Queued' }),
  };
  const handled = { ...record, jobRuns: { ...record.jobRuns, [name]: { ...run, rerun } } };
  return because ? handled : withQueued(job, stack, handled);
}

/** Why the operator's request to rerun the job is refused. Null if the job may run again. */
function refusalOf(intent: Intent, job: ServiceView, stack: StackSituation, record: StackRecord): string | null {
  const { desired, liveServices, situation } = stack;
  const { operation } = situation.record.backups ?? {};
  const isRestored = (service: ServiceView): boolean =>
    isAwaitingRestore(service) || (operation?.kind === 'restore' && operation.service === service.name);
  if (situation.now > (intent.until ?? 0)) return 'the request expired before the controller could act on it';
  if (record.rollback) return 'the stack is rolled back';
  if (intent.change !== filesHashOf(desired)) return "the stack's files have changed since the request";
  if (record.hash !== desired.hash || record.deployment?.result === undefined) return 'the stack is being deployed';
  if (liveServices.some(isRestored)) return 'the stack is being restored';
  if (!desired.services.some(({ name }) => name === job.name)) return "the stack's files no longer declare the job";
  return job.deployment?.job?.state === 'complete' ? null : 'the job has not completed';
}

/**
 * Reopens the deployment with only this job queued, and drops the job's earlier backup so that a new one is taken.
 * Unless the job is declared compatible, the other releases record that it has run since, which is a rollback risk.
 */
function withQueued(job: ServiceView, stack: StackSituation, { jobBackups = {}, ...record }: StackRecord): StackRecord {
  const { name, version } = job;
  const { hash, services } = stack.desired;
  const backedUp = services.find((service) => service.name === name)?.backupFirst;
  const otherBackups = Object.entries(jobBackups).filter(([service]) => service !== backedUp);
  const queued = {
    // An ordered stack records the version itself, when the job's wave starts.
    ...reopen(record, 'rerun', { hash, queued: [name], ...(!isOrdered(stack) && { submitted: { [name]: version } }) }),
    ...(otherBackups.length > 0 && { jobBackups: Object.fromEntries(otherBackups) }),
  };
  return mapReleases(queued, (release) =>
    release.hash === hash || isDeclaredCompatible(job) || release.jobsSince?.includes(name)
      ? release
      : { ...release, jobsSince: [...(release.jobsSince ?? []), name] },
  );
}

/**
 * Adds the queued reruns that need a forced update to the plan's deploy steps. Only a Docker job runs again after an
 * update without changes. A service with `skep.one-shot` needs a forced one.
 */
export function withForcedReruns({ liveServices }: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  const names = liveServices.flatMap(({ name, deployment }) =>
    deployment?.job?.isService && plan.nextRecord?.jobRuns?.[name]?.rerun?.state === 'Queued' ? name : [],
  );
  const steps = plan.steps?.map((step) => {
    const forced = step.kind === 'deploy' ? names.filter((name) => step.services.includes(name)) : [];
    return step.kind === 'deploy' && forced.length > 0
      ? { ...step, forceRestart: [...(step.forceRestart ?? []), ...forced] }
      : step;
  });
  return steps ? { ...plan, steps } : plan;
}
