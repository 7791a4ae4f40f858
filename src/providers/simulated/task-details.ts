import { failingTaskOf, toTaskFailure } from '../../model/service/failure.ts';
import type { TaskDetail, UpdateState } from '../../model/service/inspection.ts';
import type { TaskFailure } from '../../model/service/task-failure.ts';
import type { Member, ServiceView } from '../../model/swarm/swarm-view.ts';
import { exitHealthOf } from './docker-tasks.ts';
import { memberOf } from './reach.ts';
import { tasksOf } from './scheduler.ts';
import { attemptsOf } from './task-attempts.ts';
import { failsToStart, NON_ZERO_EXIT, neverReadyPortsOf, type WorldService, type WorldTask } from './workload.ts';
import type { World, WorldSwarm } from './world.ts';

/** The task history of a simulated service, as a real swarm would report it. */

const OOM_KILL = 'task: non-zero exit (137)';
/** The limit of a service that simulates out-of-memory kills. */
const MEMORY_LIMIT_BYTES = 256 * 2 ** 20;

export function updateStateOf({ update, paused, stack }: WorldService): UpdateState | null {
  if (paused) return 'paused';
  if (stack?.rolledBack !== undefined) return update ? 'rolling-back' : 'rolled-back';
  return update ? 'updating' : null;
}

/** A world stores a crash loop as one task that stays `starting`. Here each attempt is a failed task. */
export function taskDetailsOf(swarm: WorldSwarm, service: WorldService): readonly TaskDetail[] {
  const tasks = swarm.tasks
    .filter((task) => task.service === service.id)
    .flatMap(attemptsOf)
    .map((task) => toTaskDetail(swarm, service, task));
  const { rolledBack } = service.stack ?? {};
  const [first] = tasks;
  if (rolledBack === undefined || !first || tasks.some(({ state }) => state === 'failed')) return tasks;
  // The world no longer has the task that caused the rollback.
  const id = `${first.id}0`;
  const image = service.stack?.rolledBackImage ?? first.image;
  return [{ ...first, id, image, isCurrentSpec: false, ...failedWith(rolledBack, id) }, ...tasks];
}

function toTaskDetail(swarm: WorldSwarm, service: WorldService, task: WorldTask): TaskDetail {
  const { id, slot, node, desired, state, notBefore, startedAt, detail, constraints, forceUpdate } = task;
  const { program, failure, rolledBack } = service.stack ?? {};
  const isCurrentSpec = task.program === program && task.broken === service.broken;
  const hasCrashed =
    (task.broken || failsToStart(task)) && node !== null && state !== 'pending' && task.changesAt === null;
  const exitCode = { complete: 0, shutdown: 0, failed: exitCodeIn(detail ?? NON_ZERO_EXIT) }[state as string] ?? null;
  return {
    id,
    name: `${service.name}.${slot}`,
    node: (node && memberOf(swarm, node)?.hostname) ?? null,
    desired,
    state,
    image: task.image ?? service.image ?? '',
    createdAt: notBefore,
    changedAt: startedAt === null ? notBefore : (task.reportedAt ?? startedAt),
    containerId: startedAt === null && !neverReadyPortsOf(task) ? null : id,
    exitCode: startedAt === null ? null : exitCode,
    error: detail,
    isCurrentSpec,
    forceUpdate,
    memoryLimitBytes: null,
    constraints,
    ...(hasCrashed && failedWith(rolledBack ?? failure ?? NON_ZERO_EXIT, id)),
  };
}

function exitCodeIn(error: string): number | null {
  const code = /non-zero exit \((\d+)\)/.exec(error)?.[1];
  return code === undefined ? null : Number(code);
}

function failedWith(error: string, id: string): Partial<TaskDetail> {
  const exitCode = exitCodeIn(error);
  return {
    desired: 'shutdown',
    state: error.startsWith('No such image') ? 'rejected' : 'failed',
    error,
    exitCode,
    containerId: exitCode === null ? null : id,
    ...(error === OOM_KILL && { oomKilled: true, memoryLimitBytes: MEMORY_LIMIT_BYTES }),
    ...(error.includes('unhealthy') && { unhealthy: true }),
  };
}

/** Null if nothing keeps the service from running. */
export function failureOf(
  world: World,
  swarm: WorldSwarm,
  service: WorldService,
  mode: ServiceView['mode'],
  viewMembers: () => readonly Member[],
): TaskFailure | null {
  const mayFail =
    service.broken ||
    service.paused ||
    service.stack?.rolledBack !== undefined ||
    swarm.tasks.some(
      (task) => task.service === service.id && (task.state === 'pending' || task.crashedAt || failsToStart(task)),
    );
  if (!mayFail) return null;
  const health = exitHealthOf(world, tasksOf(swarm, service));
  const tasks = taskDetailsOf(swarm, service).map((task) => {
    const { engineRestart } = health.get(task.id) ?? {};
    return { ...task, ...(engineRestart && { engineRestart }) };
  });
  const nodes = viewMembers();
  const failing = failingTaskOf(
    { service: { ...service, mode }, update: updateStateOf(service), tasks, nodes },
    world.at,
  );
  return failing && toTaskFailure(failing);
}
