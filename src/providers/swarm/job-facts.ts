import { oneLine } from '../../docker/problems.ts';
import { redactTaskError } from '../../docker/redact-values.ts';
import { canonicalJson } from '../../model/hash.ts';
import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import type { JobFacts } from '../../model/swarm/swarm-view.ts';
import type { ApiService, ApiTask, ApiTaskSpec } from './api.ts';

/**
 * A comparable form of a task spec, without the placement and the force-update counter. `Runtime` is dropped because
 * Docker sets it on services but not on their tasks.
 */
export const comparableTaskSpec = (spec: ApiTaskSpec | undefined): string =>
  canonicalJson({ ...spec, Placement: undefined, ForceUpdate: undefined, Runtime: undefined });

/** Docker creates a job's tasks at once. The margin covers a change of the leader, and a difference between clocks. */
const TASK_CREATION_MS = 60_000;

/**
 * The result of a one-shot job's current version. Null for other services. Pure.
 * @param tasks the service's desired tasks, followed by its history: a failed task has the desired state `shutdown`
 * @param now in ms since the epoch
 */
export function jobFactsOf(service: ApiService, tasks: readonly ApiTask[], now = 0): JobFacts | null {
  const { Mode, Labels } = service.Spec;
  const isDockerJob = Boolean(Mode.ReplicatedJob ?? Mode.GlobalJob);
  if (isScheduled(Labels ?? {}) || !(isDockerJob || hasOneShotLabel(Labels ?? {}))) return null;
  const kind = isDockerJob ? {} : ({ isService: true } as const);
  const isGlobal = Boolean(Mode.Global ?? Mode.GlobalJob);
  // A task that is listed twice failed between two requests, which may both have missed its successor.
  const oldestFirst = tasks
    .filter((task) => tasks.find(({ ID }) => ID === task.ID) === task)
    .filter(({ DesiredState }) => DesiredState !== 'remove')
    .sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt));
  // A job's first replica has slot 0, which Docker omits.
  const newest = [...new Map(oldestFirst.map((task) => [isGlobal ? task.NodeID : (task.Slot ?? 0), task])).values()];
  const ofRun = newest.filter((task) => isOfCurrentRun(task, service));
  // A global job does not need a node that was removed.
  const current = isGlobal && !ofRun.every(isOrphaned) ? ofRun.filter((task) => !isOrphaned(task)) : ofRun;
  const unfinished = current.filter(({ Status }) => Status.State !== 'complete');
  const { TotalCompletions, MaxConcurrent } = Mode.ReplicatedJob ?? {};
  const required = isGlobal
    ? Math.max(1, current.length)
    : (TotalCompletions ?? MaxConcurrent ?? Mode.Replicated?.Replicas ?? 1);
  if (current.length - unfinished.length >= required) return { state: 'complete', ...kind };
  // A global job has no task while no node is eligible.
  const isForgotten = !isGlobal && current.length === 0 && now - Date.parse(service.UpdatedAt ?? '') > TASK_CREATION_MS;
  if (isForgotten || (unfinished.length > 0 && unfinished.every(isOrphaned))) return { state: 'lost', ...kind };
  const lastError = oldestFirst.findLast((task) => isOfCurrentRun(task, service) && hasFailed(task))?.Status.Err;
  const why = oneLine(redactTaskError(lastError ?? ''));
  // Docker creates the next attempt in the same transaction in which it gives up on a task.
  if (unfinished.length > 0 && unfinished.every(({ DesiredState }) => DesiredState === 'shutdown'))
    return { state: 'failed', why: why || 'its task was stopped', ...kind };
  return { state: 'running', ...(why && { why }), ...kind };
}

const isOrphaned = ({ Status }: ApiTask): boolean => Status.State === 'orphaned';

const hasFailed = ({ Status }: ApiTask): boolean => Status.State === 'failed' || Status.State === 'rejected';

function isOfCurrentRun(task: ApiTask, { Spec, JobStatus }: ApiService): boolean {
  if (Spec.Mode.ReplicatedJob ?? Spec.Mode.GlobalJob)
    return (task.JobIteration?.Index ?? 0) === (JobStatus?.JobIteration?.Index ?? 0);
  return (
    (task.Spec?.ForceUpdate ?? 0) === (Spec.TaskTemplate?.ForceUpdate ?? 0) &&
    comparableTaskSpec(task.Spec) === comparableTaskSpec(Spec.TaskTemplate)
  );
}
