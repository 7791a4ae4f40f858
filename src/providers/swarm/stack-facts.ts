import { groupedBy } from '../../base/grouped-by.ts';
import { createRecentResults } from '../../base/memoize.ts';
import { oneLine } from '../../docker/problems.ts';
import { redactTaskError } from '../../docker/redact-values.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import { splitImage } from '../../model/image-reference.ts';
import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { withoutPinnedNode } from '../../model/policy/pinned-node.ts';
import { withoutStopFirst } from '../../model/policy/stop-first.ts';
import { excludedNodesOf, withSurge } from '../../model/policy/surge.ts';
import { crashedTasksOf } from '../../model/service/failure.ts';
import { recyclingOf } from '../../model/service/recycling.ts';
import { isStartCanceled } from '../../model/service/task-failure.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { digestOf, specFieldsOf } from '../../model/swarm/spec-fields.ts';
import type { StackFacts } from '../../model/swarm/swarm-view.ts';
import type { ApiService, ApiServiceSpec, ApiTask } from './api.ts';
import type { ExitHealthByTask } from './exit-health.ts';
import { comparableTaskSpec, jobFactsOf } from './job-facts.ts';
import { hasHealthCheck, isLongRunning, restartConditionOf } from './long-running.ts';
import { runFactsOf } from './run-facts.ts';
import { parseService } from './service-view.ts';
import { parseTaskDetails, UNHEALTHY } from './task-details.ts';

/** Derives the deployment state of the services of Compose stacks. Pure. */

/** Docker's default update monitor period, after which a started task counts as successful. */
const MONITOR_MS = 5_000;

export const monitorMsOf = ({ UpdateConfig }: ApiServiceSpec): number =>
  (UpdateConfig?.Monitor ?? 0) / 1e6 || MONITOR_MS;

/** Returns the IDs of the services whose exited tasks are needed to explain why they differ from their spec. */
export function degradedServiceIds(services: readonly ApiService[], tasks: readonly ApiTask[]): readonly string[] {
  const tasksByService = groupedBy(tasks, ({ ServiceID }) => ServiceID);
  const isUnderReplicated = (service: ApiService): boolean => {
    const { ID, Spec } = service;
    const serviceTasks = tasksByService.get(ID) ?? [];
    const { Mode } = Spec;
    if (isScheduled(Spec.Labels ?? {})) return true;
    // A global job may have completed on some nodes, and failed on others.
    if (isJob(Spec) && isStackService(service))
      return Boolean(Mode.GlobalJob) || jobFactsOf(service, serviceTasks)?.state !== 'complete';
    if (isJob(Spec)) return serviceTasks.some(({ Status }) => Status.State !== 'complete');
    // If a task may exit permanently, no desired task remains to show that it is missing.
    if (Mode.Global && (mayExitPermanently(Spec) || serviceTasks.length === 0)) return true;
    return runningOf(ID, serviceTasks).length < (Mode.Global ? serviceTasks.length : (Mode.Replicated?.Replicas ?? 0));
  };
  return services
    .filter((service) => (isStackService(service) && haltedUpdateOf(service) !== null) || isUnderReplicated(service))
    .map(({ ID }) => ID);
}

export const isStackService = ({ Spec }: ApiService): boolean => Spec.Labels?.[STACK_LABEL] !== undefined;
const isJob = ({ Mode, Labels }: ApiServiceSpec): boolean =>
  Boolean(Mode.ReplicatedJob ?? Mode.GlobalJob) || isScheduled(Labels ?? {}) || hasOneShotLabel(Labels ?? {});
const runningOf = (service: string, tasks: readonly ApiTask[]): readonly ApiTask[] =>
  tasks.filter(({ ServiceID, Status }) => ServiceID === service && Status.State === 'running');

const mayExitPermanently = (spec: ApiServiceSpec): boolean =>
  restartConditionOf(spec) !== 'any' || (spec.TaskTemplate?.RestartPolicy?.MaxAttempts ?? 0) > 0;

/** The replicas of a service that are not restarted: those that have finished, and those that should still run. */
export function exitedReplicasOf(
  service: ApiService,
  tasks: readonly ApiTask[],
  schedulableNodes: ReadonlySet<string>,
): Pick<StackFacts, 'done' | 'givenUp'> {
  const serviceTasks = tasks.filter(({ ServiceID }) => ServiceID === service.ID);
  const { done, givenUp } = countExitedReplicas(serviceTasks, service, schedulableNodes, null, 0);
  return { ...(done > 0 && { done }), ...(givenUp > 0 && { givenUp }) };
}

/**
 * Returns null if the service is not part of a stack.
 * @param tasks the desired tasks
 * @param exited the exited tasks of degraded services
 * @param schedulableNodes the schedulable nodes
 * @param health null if no node can be queried
 */
export function stackFactsOf(
  service: ApiService,
  tasks: readonly ApiTask[],
  exited: readonly ApiTask[],
  schedulableNodes: ReadonlySet<string>,
  health: ExitHealthByTask | null = null,
  now = 0,
): StackFacts | null {
  if (!isStackService(service)) return null;
  const started = runningOf(service.ID, tasks).map(({ Status }) => Date.parse(Status.Timestamp));
  const exitedTasks = exited.filter(({ ServiceID }) => ServiceID === service.ID);
  const serviceTasks = [...tasks.filter(({ ServiceID }) => ServiceID === service.ID), ...exitedTasks];
  const haltState = isPausedByCompletion(serviceTasks, service, health) ? null : haltedUpdateOf(service);
  const job = jobFactsOf(service, serviceTasks, now);
  const run = runFactsOf(service, serviceTasks);
  return {
    ...specFactsOf(service.Spec),
    monitorMs: monitorMsOf(service.Spec),
    startedAt: started.length > 0 ? Math.max(...started) : null,
    ...(haltState && { stopped: haltState }),
    // An automatic rollback clears the previous spec, and a requested one swaps the two (swarmkit, UpdateService).
    ...(haltState === 'rolled back' && service.PreviousSpec && { isManualRollback: true }),
    ...exitFactsOf(service, serviceTasks, schedulableNodes, health, now),
    ...(run && { run }),
    ...(job && { job }),
    ...(job?.isService && { forcedUpdates: service.Spec.TaskTemplate?.ForceUpdate ?? 0 }),
    ...(job && !job.isService && { jobIteration: service.JobStatus?.JobIteration?.Index ?? 0 }),
  };
}

type SpecFacts = Pick<StackFacts, 'specHash' | 'spec'>;

/** Each entry takes about a kilobyte. The key is a hash, because a spec has the service's variables. */
const recentSpecFacts = createRecentResults<SpecFacts>(2_000);

/** Comparing a spec takes a hash for each field, and most specs are the same in each observation. */
const specFactsOf = (spec: ApiServiceSpec): SpecFacts =>
  recentSpecFacts(sha256(JSON.stringify(spec)), () => ({
    specHash: specHashOf(withoutStopFirst(spec)),
    spec: {
      fields: specFieldsOf(withoutStopFirst(spec)),
      digest: splitImage(spec.TaskTemplate?.ContainerSpec?.Image ?? '').digest ?? '',
      networks: digestOf((spec.TaskTemplate?.Networks ?? []).map(({ Target }) => Target).sort()),
    },
  }));

/** What the exited tasks among all those of a stack's service show. */
export function exitFactsOf(
  service: ApiService,
  serviceTasks: readonly ApiTask[],
  schedulableNodes: ReadonlySet<string>,
  health: ExitHealthByTask | null,
  now: number,
): Pick<StackFacts, 'error' | 'done' | 'givenUp' | 'cleanExits' | 'completedAt'> {
  const { Spec } = service;
  const exited = serviceTasks.filter(({ DesiredState }) => DesiredState === 'shutdown');
  const error = lastError(serviceTasks, exited, service, health);
  const { done, givenUp, last } = countExitedReplicas(serviceTasks, service, schedulableNodes, health, now);
  // After an update, Docker is about to replace the task.
  const isUpToDate = (task: ApiTask): boolean =>
    (task.Spec?.ForceUpdate ?? 0) === (Spec.TaskTemplate?.ForceUpdate ?? 0) &&
    comparableTaskSpec(task.Spec) === comparableTaskSpec(Spec.TaskTemplate);
  const cleanExits = last
    .filter((task) => isComplete(task) && isUpToDate(task))
    .map(({ ID, CreatedAt, Status }) => ({
      at: Date.parse(Status.Timestamp),
      ranMs: Date.parse(Status.Timestamp) - Date.parse(CreatedAt),
      ...(health?.get(ID)?.engineRestart && !health.get(ID)?.isRemoved && { hasContainer: true as const }),
      ...(health?.get(ID)?.engineRestart === 'during' && { isInterrupted: true as const }),
    }));
  const completed = isJob(Spec) && !isScheduled(Spec.Labels ?? {}) ? serviceTasks.filter(isComplete) : [];
  return {
    ...(error && { error }),
    ...(done > 0 && { done }),
    ...(givenUp > 0 && { givenUp }),
    ...(cleanExits.length > 0 && { cleanExits }),
    ...(completed.length > 0 && {
      completedAt: Math.max(...completed.map(({ Status }) => Date.parse(Status.Timestamp))),
    }),
  };
}

const isComplete = ({ Status }: ApiTask): boolean => Status.State === 'complete';

/**
 * Docker pauses an update whose new task exits within the monitor period, even with code 0. That is no failure if every
 * replica of the new version has completed.
 */
function isPausedByCompletion(
  serviceTasks: readonly ApiTask[],
  { Spec, UpdateStatus }: ApiService,
  health: ExitHealthByTask | null,
): boolean {
  if (UpdateStatus?.State !== 'paused') return false;
  const replicas = Spec.Mode.Replicated?.Replicas ?? Number.POSITIVE_INFINITY;
  const newest = [...newestOf(serviceTasks).values()].filter(({ Slot = 0 }) => Slot <= replicas);
  const hasCompleted = (task: ApiTask): boolean =>
    task.Status.State === 'complete' &&
    !isLongRunning(task, Spec, health) &&
    comparableTaskSpec(task.Spec) === comparableTaskSpec(Spec.TaskTemplate);
  return newest.length > 0 && newest.every(hasCompleted);
}

/**
 * Counts the replicas that have finished or failed permanently. Docker creates the replacement task when it records an
 * exit, so a replica whose newest task has exited will not be restarted. It has finished if it exited cleanly and is
 * not long-running.
 */
function countExitedReplicas(
  serviceTasks: readonly ApiTask[],
  { Spec }: ApiService,
  schedulableNodes: ReadonlySet<string>,
  health: ExitHealthByTask | null,
  now: number,
) {
  if (isJob(Spec)) return { done: 0, givenUp: 0, last: [] };
  const replicas = Spec.Mode.Replicated?.Replicas ?? Number.POSITIVE_INFINITY;
  const last = [...newestOf(serviceTasks).values()].filter(({ Slot, NodeID = '', DesiredState }) => {
    const isDesired = DesiredState !== 'shutdown' && DesiredState !== 'remove';
    return !isDesired && (Spec.Mode.Global ? schedulableNodes.has(NodeID) : (Slot ?? 0) <= replicas);
  });
  const isDone = (task: ApiTask): boolean => task.Status.State === 'complete' && !isLongRunning(task, Spec, health);
  const hasFailed = (task: ApiTask): boolean =>
    ['failed', 'rejected', 'complete'].includes(task.Status.State) && !isDone(task);
  const done = last.filter((task) => isDone(task) && !awaitsNode(task, health, now)).length;
  return { done, givenUp: last.filter(hasFailed).length, last };
}

/** The newest task of each replica, or of each node for a global service. */
function newestOf(tasks: readonly ApiTask[]): ReadonlyMap<string, ApiTask> {
  const newest = new Map<string, ApiTask>();
  for (const task of tasks) {
    const key = String(task.Slot ?? task.NodeID);
    const other = newest.get(key);
    if (!other || Date.parse(other.CreatedAt) <= Date.parse(task.CreatedAt)) newest.set(key, task);
  }
  return newest;
}

/**
 * @param serviceTasks all tasks of the service
 * @param exited those that are no longer desired
 */
function lastError(
  serviceTasks: readonly ApiTask[],
  exited: readonly ApiTask[],
  { Spec }: ApiService,
  health: ExitHealthByTask | null,
): StackFacts['error'] | null {
  const newest = newestOf(serviceTasks);
  // A completed job has no error, even if earlier attempts failed.
  const isCompletedJob = (task: ApiTask): boolean =>
    isJob(Spec) && newest.get(String(task.Slot ?? task.NodeID))?.Status.State === 'complete';
  const errors = exited.flatMap((task) => {
    const isOfCurrentSpec = comparableTaskSpec(task.Spec) === comparableTaskSpec(Spec.TaskTemplate);
    const reason = isCompletedJob(task) ? '' : exitReasonOf(task, Spec, health);
    return reason
      ? [{ why: reason, at: Date.parse(task.Status.Timestamp), ...(isOfCurrentSpec && { isOfThis: isOfCurrentSpec }) }]
      : [];
  });
  const last = errors.sort((a, b) => a.at - b.at).at(-1) ?? null;
  if (!last?.isOfThis) return last;
  const { why } = errors.findLast((one) => one.isOfThis && !isStartCanceled({ error: one.why })) ?? last;
  return { ...last, why };
}

/** Why a task exited. Docker reports no error when a long-running process exits cleanly. */
function exitReasonOf(task: ApiTask, spec: ApiServiceSpec, health: ExitHealthByTask | null): string {
  const { Err = '', State } = task.Status;
  const status = health?.get(task.ID)?.status;
  // Like logs, the check's output may contain secrets, so it stays out of the status.
  if (status === 'unhealthy' || UNHEALTHY.test(Err)) return 'its health check is failing';
  if (Err !== '' || State !== 'complete' || isJob(spec) || !isLongRunning(task, spec, health))
    return oneLine(redactTaskError(Err));
  if (health?.get(task.ID)?.engineRestart === 'during') return 'a restart of Docker stopped it';
  return status === undefined && hasHealthCheck(spec)
    ? 'the process exited without an error, either on its own or because its health check failed'
    : 'the process exits on its own, without an error';
}

/** Returns the newest exited task of each replica, if only its node knows whether a health check failed. */
export const tasksWithUnknownHealth = (
  services: readonly ApiService[],
  exited: readonly ApiTask[],
): readonly ApiTask[] =>
  services.flatMap((service) => {
    if (!isStackService(service) || isJob(service.Spec)) return [];
    const newest = newestOf(exited.filter(({ ServiceID }) => ServiceID === service.ID));
    return [...newest.values()].filter(({ Status }) => Status.State === 'complete' || UNHEALTHY.test(Status.Err ?? ''));
  });

/**
 * Whether an update was paused or rolled back. Jobs are exempt: each run is an update, which Docker pauses if the
 * process exits immediately.
 */
function haltedUpdateOf({ UpdateStatus, Spec }: ApiService): StackFacts['stopped'] | null {
  if (isJob(Spec)) return null;
  const { State = '' } = UpdateStatus ?? {};
  if (State === 'paused') return 'paused';
  return State.startsWith('rollback') ? 'rolled back' : null;
}

/** swarm-cronjob sets this label briefly when a run has several tasks. */
const SCALED_DOWN = 'swarm.cronjob.scaledown';

/** Excludes the fields that skep itself changes on a running service, and a replica count that others may change. */
function specHashOf(spec: ApiServiceSpec): string {
  const { Labels, TaskTemplate: { ForceUpdate: _, Placement, ...task } = {}, Mode, ...rest } = spec;
  const placementRules = { constraints: Placement?.Constraints ?? [], labels: Labels ?? {} };
  const { constraints, labels } = excludedNodesOf(placementRules.labels).reduce(
    (current, node) => withSurge(current, node, false),
    withoutPinnedNode(placementRules),
  );
  const ignoresReplicas = labels[LABEL.replicas] === 'live' || isScheduled(labels);
  const mode = ignoresReplicas ? Object.keys(Mode) : Mode;
  const { [LABEL.deployed]: _deployed, [LABEL.run]: _run, [SCALED_DOWN]: _scaled, ...others } = labels;
  const placement = { ...Placement, Constraints: constraints };
  return sha256(canonicalJson({ ...rest, task, placement, mode, labels: others })).slice(0, 16);
}

/** When tasks of the service's current version crashed. See `crashedTasksOf`. */
export function crashesOf(
  service: ApiService,
  history: readonly ApiTask[],
  health: ExitHealthByTask | null,
  now: number,
): Pick<StackFacts, 'crashedAt' | 'crashedOn'> {
  const known = history.filter((task) => task.ServiceID === service.ID && !awaitsNode(task, health, now));
  if (known.length === 0) return {};
  const tasks = parseTaskDetails(service, known, [], health);
  const crashes = crashedTasksOf({ service: parseService(service), tasks });
  if (crashes.length === 0) return {};
  return {
    crashedAt: crashes.map(({ changedAt }) => changedAt),
    crashedOn: crashes.map(({ id }) => known.find(({ ID }) => ID === id)?.NodeID ?? ''),
  };
}

/** Whether the service exits with 0, and is restarted. See `recyclingOf`. */
export function recyclingFactsOf(
  service: ApiService,
  tasks: readonly ApiTask[],
  health: ExitHealthByTask | null,
  now: number,
): Pick<StackFacts, 'recycling'> {
  const { ID, Spec } = service;
  const hasCompleted = tasks.some((task) => task.ServiceID === ID && isComplete(task));
  if (!hasCompleted || isJob(Spec) || restartConditionOf(Spec) !== 'any') return {};
  return recyclingOf(
    parseTaskDetails(service, tasks, [], health),
    ({ id }) => hasHealthCheck(Spec) && !health?.has(id),
    now,
  );
}

/** A node that has just started may be too busy to respond. */
const NODE_PATIENCE_MS = 60_000;

/** Whether the task's node may still explain its exit. Until then, the task has neither crashed nor finished. */
const awaitsNode = ({ ID, Status }: ApiTask, health: ExitHealthByTask | null, now: number): boolean =>
  health !== null && !health.has(ID) && Math.abs(now - Date.parse(Status.Timestamp)) < NODE_PATIENCE_MS;
