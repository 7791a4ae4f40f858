import {
  CRASH_LOOP_MS,
  exitedLike,
  failingTaskOf,
  RECURRING_CRASHES,
  recurringCrashOf,
  SIGKILL_EXIT_CODE,
  toTaskFailure,
} from '../../model/service/failure.ts';
import type { TaskDetail } from '../../model/service/inspection.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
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

/** The IDs of the services with a task that is neither one of their first, nor from an update, and so may follow a crash. */
export const restartedServiceIds = (
  services: readonly ApiService[],
  desired: readonly ApiTask[],
  now: number,
): readonly string[] => {
  const settledAt = new Map(
    services.map(({ ID, CreatedAt = '', UpdateStatus }) => [
      ID,
      Date.parse(UpdateStatus?.CompletedAt ?? CreatedAt) + CRASH_LOOP_MS,
    ]),
  );
  return desired.flatMap(({ ServiceID, CreatedAt }) => {
    const createdAt = Date.parse(CreatedAt);
    return createdAt > (settledAt.get(ServiceID) ?? now) && now - createdAt < RECURRING_CRASHES.ms ? ServiceID : [];
  });
};

/** By service ID. */
export function failuresOf(
  objects: SwarmObjects,
  health: ExitHealthByTask | null,
): ReadonlyMap<string, Pick<ServiceView, 'failure' | 'recurringCrash'>> {
  const { services, tasks, nodes, now } = objects;
  return new Map(
    services.map((service) => {
      const own = parseTaskDetails(service, tasks, nodes, health);
      const failing = findFailingTask(service, own, objects);
      const crashed = recurringCrashOf({ service: parseService(service), tasks: own }, now);
      return [
        service.ID,
        {
          ...(failing && { failure: toTaskFailure(failing) }),
          ...(crashed && { recurringCrash: toTaskFailure(crashed) }),
        },
      ];
    }),
  );
}

/**
 * The tasks that may have run out of memory, were stopped as unhealthy, or were interrupted by a restart of the engine,
 * which only their nodes know.
 */
export function ambiguousExits(objects: SwarmObjects): readonly ApiTask[] {
  const ids = objects.services.flatMap((service) => {
    const tasks = parseTaskDetails(service, objects.tasks, objects.nodes);
    const failing =
      findFailingTask(service, tasks, objects) ??
      recurringCrashOf({ service: parseService(service), tasks }, objects.now);
    const isJob = parseService(service).mode.endsWith('-job');
    const errors = tasks.filter(
      ({ isCurrentSpec, state, exitCode }) => isCurrentSpec && state === 'failed' && exitCode,
    );
    return [...(isJob ? [] : errors), ...(failing ? tasksExplaining(failing, tasks) : [])].map(({ id }) => id);
  });
  return objects.tasks.filter(({ ID }) => ids.includes(ID));
}

function tasksExplaining(failing: TaskDetail, tasks: readonly TaskDetail[]): readonly TaskDetail[] {
  if (failing.exitCode === SIGKILL_EXIT_CODE || failing.exitCode === 0) return [failing, ...exitedLike(failing, tasks)];
  return failing.exitCode === null || failing.memoryLimitBytes === null ? [] : [failing];
}

function findFailingTask(service: ApiService, tasks: readonly TaskDetail[], { nodes, now }: SwarmObjects) {
  const state = updateStateOf(service);
  // A service outside a stack has no declared version, so after a rollback it runs what it should.
  const update = state === 'rolled-back' && !isStackService(service) ? null : state;
  return failingTaskOf({ service: parseService(service), update, tasks, nodes: nodes.map(parseMember) }, now);
}
