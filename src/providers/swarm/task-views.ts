import { oneLine } from '../../docker/problems.ts';
import { redactTaskError } from '../../docker/redact-values.ts';
import type { NodeId } from '../../model/ids.ts';
import { isFenced } from '../../model/swarm/labels.ts';
import type { Member, TaskView } from '../../model/swarm/swarm-view.ts';
import type { ApiService, ApiTask, ApiTaskSpec } from './api.ts';

/**
 * Converts tasks to the planner's model, including how their history and their service's last update affect their
 * replacements. Pure.
 * @param exited Docker's task history for services with `MaxAttempts`
 */
export function viewTasks(
  tasks: readonly ApiTask[],
  exited: readonly ApiTask[],
  services: readonly ApiService[],
): readonly TaskView[] {
  const byReplica = new Map<string, ApiTask[]>();
  for (const task of exited) byReplica.set(replicaOf(task), [...(byReplica.get(replicaOf(task)) ?? []), task]);
  const failed = new Map(
    services.filter(isPaused).map(({ ID, Spec }) => [ID, specWithoutPlacement(Spec.TaskTemplate)] as const),
  );
  const updatedAt = new Map(services.map(({ ID, UpdatedAt = '' }) => [ID, Date.parse(UpdatedAt)]));
  return tasks
    .map((task): TaskView => {
      const pausedSpec = failed.get(task.ServiceID);
      const isSpared = pausedSpec !== undefined && specWithoutPlacement(task.Spec) !== pausedSpec;
      const restarts = restartsOf(task, byReplica.get(replicaOf(task)) ?? []);
      const isDropped = isPendingSince(task, updatedAt.get(task.ServiceID) ?? Number.NaN);
      return { ...parseTask(task), restarts, ...(isSpared ? { spared: true } : {}), ...(isDropped && { isDropped }) };
    })
    .filter(isCurrent);
}

export function parseTask({ ID, ServiceID, NodeID, DesiredState, Status }: ApiTask): TaskView {
  const detail = oneLine(redactTaskError(Status.Err || Status.Message || ''));
  return {
    id: ID,
    serviceId: ServiceID,
    nodeId: (NodeID || null) as NodeId | null,
    desired: DesiredState,
    state: Status.State,
    detail: detail === '' ? null : detail,
    restarts: 0,
  };
}

/** The scheduler leaves the task's status as it is when it drops the task, so only the task's age shows it. */
const isPendingSince = ({ NodeID, DesiredState, CreatedAt, Status }: ApiTask, at: number): boolean =>
  !NodeID && DesiredState === 'running' && Status.State === 'pending' && Date.parse(CreatedAt) < at;

const replicaOf = ({ ServiceID, Slot, NodeID }: ApiTask): string => `${ServiceID} ${Slot ?? NodeID}`;

/** Whether Docker paused an update or rollback because tasks failed. */
const isPaused = ({ UpdateStatus }: ApiService): boolean =>
  UpdateStatus?.State === 'paused' || UpdateStatus?.State === 'rollback_paused';

/**
 * A comparable form of a task spec. A change of constraints alone does not replace a task (swarmkit,
 * orchestrator/task.go, IsTaskDirty).
 */
const specWithoutPlacement = (spec: ApiTaskSpec | undefined): string =>
  JSON.stringify({ ...spec, Placement: undefined });

/**
 * The restart attempts that a replica has used, as swarmkit counts them (orchestrator/restart, taskinit). Every task
 * with the same spec counts except the first, regardless of why its predecessor exited. With a window, only tasks
 * created within that window before the current task's last status change count. An update that replaces no tasks
 * resets the count, which cannot be detected here.
 */
function restartsOf(task: ApiTask, exited: readonly ApiTask[]): number {
  const { MaxAttempts = 0, Window = 0 } = task.Spec?.RestartPolicy ?? {};
  if (MaxAttempts === 0) return 0;
  const spec = JSON.stringify(task.Spec);
  const createdTimes = [...exited.filter((other) => other.ID !== task.ID && JSON.stringify(other.Spec) === spec), task]
    .map(({ CreatedAt }) => Date.parse(CreatedAt))
    .sort((a, b) => a - b);
  const since = Window === 0 ? Number.NEGATIVE_INFINITY : Date.parse(task.Status.Timestamp) - Window / 1e6;
  return createdTimes.slice(1).filter((createdAt) => createdAt > since).length;
}

/**
 * Whether an observation has the node's tasks that were told to stop. They show when a drain has finished, and which
 * services may have data on a node that is or was down.
 */
export const listsStoppingTasks = (node: Member): boolean =>
  node.availability === 'drain' || node.state === 'down' || isFenced(node);

const TERMINAL_STATES = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);

/** Whether a task is desired, or is still stopping. */
export function isCurrent(task: TaskView): boolean {
  const isDesired = task.desired !== 'shutdown' && task.desired !== 'remove';
  const isFinishedJob = task.desired === 'complete' && TERMINAL_STATES.has(task.state);
  return isDesired ? !isFinishedJob : !TERMINAL_STATES.has(task.state) && task.nodeId !== null;
}
