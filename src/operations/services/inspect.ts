import { withTimeout } from '../../base/limit.ts';
import { ok } from '../../base/result.ts';
import type { AsyncResult } from '../../model/problem.ts';
import { failingTaskOf } from '../../model/service/failure.ts';
import {
  hasExited,
  newestFirst,
  type ServiceInspection,
  type TaskDetail,
  withContainerState,
} from '../../model/service/inspection.ts';
import type { ContainerRef } from '../../providers/services.ts';
import { clusterOf, type ServiceAccess } from './access.ts';

/** The number of exited tasks whose nodes are asked about out-of-memory kills and health checks. */
const MAX_INSPECTED_CONTAINERS = 12;
/** A node that takes longer is skipped, so that it does not delay the manager's information. */
const CONTAINER_TIMEOUT_MS = 5_000;

/** Null if the task has no container, or its node is down or has left the swarm. */
export function containerOf(task: TaskDetail, { nodes }: Pick<ServiceInspection, 'nodes'>): ContainerRef | null {
  const { node, containerId } = task;
  const isUp = nodes.some(({ hostname, state }) => hostname === node && state !== 'down');
  return node !== null && containerId !== null && isUp ? { node, containerId } : null;
}

/** Inspects a service, and asks the nodes why its latest tasks exited. */
export async function inspectService(
  access: ServiceAccess,
  name: string,
  signal: AbortSignal,
): AsyncResult<ServiceInspection> {
  const inspected = await access.services.inspect(clusterOf(access), name, signal);
  return inspected.ok ? ok(await withExitReasons(access, inspected.value, signal)) : inspected;
}

export async function withExitReasons(
  access: ServiceAccess,
  inspection: ServiceInspection,
  signal: AbortSignal,
): Promise<ServiceInspection> {
  const { services, clock } = access;
  const exited = newestFirst(inspection.tasks).filter((task) => hasExited(task) && task.state !== 'shutdown');
  const wanted = [failingTaskOf(inspection, clock.now()), ...exited.slice(0, MAX_INSPECTED_CONTAINERS)];
  async function complete(task: TaskDetail): Promise<TaskDetail> {
    const container = wanted.includes(task) && task.exitCode !== null ? containerOf(task, inspection) : null;
    if (!container) return task;
    const state = await withTimeout(clock, CONTAINER_TIMEOUT_MS, signal, (inner) =>
      services.containerState(clusterOf(access), container, inner),
    ).catch(() => {
      signal.throwIfAborted();
      return null;
    });
    return state?.ok ? withContainerState(task, state.value) : task;
  }
  return { ...inspection, tasks: await Promise.all(inspection.tasks.map(complete)) };
}
