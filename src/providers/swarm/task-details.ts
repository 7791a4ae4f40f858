import { oneLine } from '../../docker/problems.ts';
import { redactTaskError } from '../../docker/redact-values.ts';
import { withoutDigest } from '../../model/image-reference.ts';
import type { TaskDetail, UpdateState } from '../../model/service/inspection.ts';
import type { ApiNode, ApiService, ApiTask } from './api.ts';
import type { ExitHealthByTask } from './exit-health.ts';
import { comparableTaskSpec } from './job-facts.ts';

/** moby, daemon/cluster/executor/container/errors.go: ErrContainerUnhealthy. */
export const UNHEALTHY = /unhealthy container/;

/** Converts the tasks of one service for display and diagnosis. Pure. */
export function parseTaskDetails(
  { ID, Spec }: ApiService,
  tasks: readonly ApiTask[],
  nodes: readonly ApiNode[],
  health: ExitHealthByTask | null = null,
): readonly TaskDetail[] {
  const hostnames = new Map(nodes.map((node) => [node.ID, node.Description?.Hostname]));
  const currentSpec = comparableTaskSpec(Spec.TaskTemplate);
  return tasks
    .filter(({ ServiceID }) => ServiceID === ID)
    .map((task): TaskDetail => {
      const { State, Timestamp, Err = '', ContainerStatus } = task.Status;
      const { status, isRemoved: _, ...fromNode } = health?.get(task.ID) ?? {};
      return {
        id: task.ID,
        name: `${Spec.Name}.${task.Slot ?? task.NodeID ?? 0}`,
        node: hostnames.get(task.NodeID ?? '') ?? null,
        desired: task.DesiredState,
        state: State,
        image: withoutDigest(task.Spec?.ContainerSpec?.Image ?? ''),
        createdAt: Date.parse(task.CreatedAt),
        changedAt: Date.parse(Timestamp),
        containerId: ContainerStatus?.ContainerID || null,
        exitCode: exitCodeOf(task),
        error: oneLine(redactTaskError(Err)) || null,
        isCurrentSpec: comparableTaskSpec(task.Spec) === currentSpec,
        forceUpdate: task.Spec?.ForceUpdate ?? 0,
        memoryLimitBytes: task.Spec?.Resources?.Limits?.MemoryBytes || null,
        constraints: task.Spec?.Placement?.Constraints ?? [],
        ...fromNode,
        ...((status === 'unhealthy' || UNHEALTHY.test(Err)) && { unhealthy: true }),
      };
    });
}

/** A container that failed to start also has an exit code, such as 128, although no process ran. */
function exitCodeOf({ Status: { State, Err = '', ContainerStatus } }: ApiTask): number | null {
  const reported = /non-zero exit \((\d+)\)/.exec(Err)?.[1];
  if (reported !== undefined) return Number(reported);
  if (State === 'complete') return 0;
  const code = ContainerStatus?.ContainerID ? (ContainerStatus.ExitCode ?? -1) : -1;
  return State === 'shutdown' && code >= 0 ? code : null;
}

export function updateStateOf({ UpdateStatus, PreviousSpec }: ApiService): UpdateState | null {
  // An automatic rollback clears the previous spec, and a requested one swaps the two (swarmkit, UpdateService).
  const states: Readonly<Record<string, UpdateState>> = {
    updating: 'updating',
    completed: 'completed',
    paused: 'paused',
    rollback_paused: 'paused',
    rollback_started: PreviousSpec ? 'updating' : 'rolling-back',
    rollback_completed: PreviousSpec ? 'completed' : 'rolled-back',
  };
  return states[UpdateStatus?.State ?? ''] ?? null;
}
