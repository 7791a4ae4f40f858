import {
  CRASH_LOOP_MS,
  failingTaskOf,
  killedLike,
  SIGKILL_EXIT_CODE,
  toTaskFailure,
} from '../../model/service/failure.ts';
import { type TaskDetail, withContainerState } from '../../model/service/inspection.ts';
import type { TaskFailure } from '../../model/service/task-failure.ts';
import type { ApiNode, ApiService, ApiTask } from './api.ts';
import type { ExitHealthByTask } from './exit-health.ts';
import { parseService } from './service-view.ts';
import { isStackService } from './stack-facts.ts';
import { parseMember } from './swarm-view.ts';
import { parseTaskDetails, updateStateOf } from './task-details.ts';

/** Finds the task that explains each failing service, for the status. Pure. */

interface SwarmObjects {
  /** The services whose exited tasks were read. */
  readonly services: readonly ApiService[];
  readonly tasks: readonly ApiTask[];
  readonly nodes: readonly ApiNode[];
  /** In ms since the epoch. */
  readonly now: number;
}

/** The IDs of the services with a task so new that it may be part of a crash loop, which only the exited tasks show. */
export const recentlyStartedServiceIds = (desired: readonly ApiTask[], now: number): readonly string[] =>
  desired.flatMap(({ ServiceID, CreatedAt }) => (now - Date.parse(CreatedAt) < CRASH_LOOP_MS ? ServiceID : []));

/** By service ID. */
export function failuresOf(objects: SwarmObjects, health: ExitHealthByTask | null): ReadonlyMap<string, TaskFailure> {
  return new Map([...failingTasksOf(objects, health)].map(([id, task]) => [id, toTaskFailure(task)]));
}

/** The failing tasks that may have run out of memory, or were stopped as unhealthy, which only their nodes know. */
export function ambiguousExits(objects: SwarmObjects): readonly ApiTask[] {
  const ids = objects.services.flatMap((service) => {
    const tasks = parseTaskDetails(service, objects.tasks, objects.nodes);
    const failing = findFailingTask(service, tasks, objects);
    if (failing?.exitCode === SIGKILL_EXIT_CODE) return [failing, ...killedLike(failing, tasks)].map(({ id }) => id);
    if (!failing || failing.exitCode === null) return [];
    return failing.exitCode === 0 || failing.memoryLimitBytes !== null ? [failing.id] : [];
  });
  return objects.tasks.filter(({ ID }) => ids.includes(ID));
}

function findFailingTask(service: ApiService, tasks: readonly TaskDetail[], { nodes, now }: SwarmObjects) {
  const state = updateStateOf(service);
  // A service outside a stack has no declared version, so after a rollback it runs what it should.
  const update = state === 'rolled-back' && !isStackService(service) ? null : state;
  return failingTaskOf({ service: parseService(service), update, tasks, nodes: nodes.map(parseMember) }, now);
}

function failingTasksOf(objects: SwarmObjects, health: ExitHealthByTask | null): ReadonlyMap<string, TaskDetail> {
  const { services, tasks, nodes } = objects;
  const withHealth = (task: TaskDetail): TaskDetail => {
    const { status, oomKilled = false } = health?.get(task.id) ?? {};
    return withContainerState(task, { oomKilled, unhealthy: status === 'unhealthy' });
  };
  return new Map(
    services.flatMap((service) => {
      const own = parseTaskDetails(service, tasks, nodes).map(withHealth);
      const failing = findFailingTask(service, own, objects);
      return failing ? [[service.ID, failing] as const] : [];
    }),
  );
}
