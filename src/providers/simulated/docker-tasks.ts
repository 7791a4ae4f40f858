import type { StackFacts } from '../../model/swarm/swarm-view.ts';
import type { ApiService, ApiTask, ApiTaskSpec } from '../swarm/api.ts';
import { type ExitHealth, engineRestartOf } from '../swarm/exit-health.ts';
import { recentlyStartedServiceIds } from '../swarm/service-failures.ts';
import { crashesOf, degradedServiceIds, exitFactsOf, recyclingFactsOf } from '../swarm/stack-facts.ts';
import { machineOfNode } from './reach.ts';
import { isDesired, isGlobal, isJob } from './scheduler.ts';
import { TASK_HISTORY_LIMIT } from './task-attempts.ts';
import { CRASH_LOOP_PERIOD_MS, TASK_START_MS } from './times.ts';
import { failsToStart, NON_ZERO_EXIT, type WorldService, type WorldTask } from './workload.ts';
import type { World, WorldSwarm } from './world.ts';

/**
 * Lists a simulated service and its tasks as the Engine API does, so that the reader of real swarms decides what has
 * crashed, finished or been given up. Pure.
 */

/** The facts that a real observation derives from the service's exited tasks. */
export function readExits(
  world: World,
  swarm: WorldSwarm,
  service: WorldService,
  stored: readonly WorldTask[],
): Partial<StackFacts> {
  if (!stored.some((task) => task.broken || failsToStart(task) || task.state === 'failed' || task.state === 'complete'))
    return {};
  const api = apiServiceOf(service);
  const tasks = stored.flatMap((task, i) => {
    // A task that was replaced during its restart delay was still created before its successor.
    const starts = stored.slice(i).flatMap(({ slot, notBefore }) => (slot === task.slot ? notBefore : []));
    return apiTasksOf({ ...task, notBefore: Math.min(...starts) }, service, world.at);
  });
  const history = tasks.filter(({ DesiredState }) => DesiredState === 'shutdown');
  const desired = tasks.filter((task) => !history.includes(task));
  // A real observation fetches the history only in these cases.
  const isDegraded = service.restartMaxAttempts > 0 || degradedServiceIds([api], desired).length > 0;
  const isUnsettled = isDegraded || recentlyStartedServiceIds(desired, world.at).length > 0;
  const known = exitHealthOf(world, stored);
  const health = new Map(history.map(({ ID }) => [ID, known.get(ID) ?? ({ status: 'none' } as const)]));
  const nodes = swarm.members.filter(({ availability, state }) => availability === 'active' && state === 'ready');
  return {
    ...exitFactsOf(api, isDegraded ? tasks : desired, new Set(nodes.map(({ id }) => id)), health, world.at),
    ...(isUnsettled && crashesOf(api, history, health, world.at)),
    ...(isUnsettled && recyclingFactsOf(api, tasks, health, world.at)),
  };
}

/** What their nodes report about those of the tasks that have run and exited, by ID. */
export const exitHealthOf = (world: World, tasks: readonly WorldTask[]): ReadonlyMap<string, ExitHealth> =>
  new Map(
    tasks.flatMap(({ id, node, startedAt, reportedAt }) => {
      if (node === null || startedAt === null || reportedAt === undefined) return [];
      const engineRestart = engineRestartOf(startedAt, reportedAt, machineOfNode(world, node)?.bootedAt ?? 0);
      return [[id, { status: 'none', engineRestart }] as const];
    }),
  );

function apiServiceOf(service: WorldService): ApiService {
  const { id, version, name, labels, mode, replicas, stack, paused, forceUpdate } = service;
  const count = replicas ?? 0;
  const Mode = {
    replicated: { Replicated: { Replicas: count } },
    'replicated-job': { ReplicatedJob: { TotalCompletions: count } },
    global: { Global: {} },
    'global-job': { GlobalJob: {} },
  }[mode];
  const ports = [...(service.ports ?? []), ...service.hostPorts];
  const EndpointSpec = { Ports: ports.map((port) => ({ PublishedPort: Number.parseInt(port, 10) })) };
  const TaskTemplate = taskSpecOf(service, stack?.program, service.broken, forceUpdate);
  const State = paused ? 'paused' : stack?.rolledBack === undefined ? 'completed' : 'rollback_completed';
  return {
    ID: id,
    Version: { Index: version },
    Spec: { Name: name, Labels: labels, Mode, EndpointSpec, TaskTemplate },
    UpdateStatus: { State },
  };
}

const taskSpecOf = (
  { restart, restartMaxAttempts }: WorldService,
  program: string | undefined,
  isBroken: boolean | undefined,
  ForceUpdate: number,
): ApiTaskSpec => ({
  ContainerSpec: { Image: `${program}${isBroken ? ':broken' : ''}` },
  RestartPolicy: { Condition: restart, MaxAttempts: restartMaxAttempts },
  ForceUpdate,
});

/** A stored task with a broken spec stands for all of Docker's attempts to start it. Any other is one task. */
function apiTasksOf(task: WorldTask, service: WorldService, now: number): readonly ApiTask[] {
  const { id, node, slot, state, notBefore, startedAt, reportedAt, broken } = task;
  const Spec = taskSpecOf(service, task.program, broken, task.forceUpdate);
  const listed = (ID: string, DesiredState: string, State: string, from: number, to: number, Err = ''): ApiTask => ({
    ...{ ID, ServiceID: service.id, Spec, DesiredState, CreatedAt: new Date(from).toISOString() },
    ...(isGlobal(service) ? { NodeID: slot } : { Slot: Number(slot), ...(node && { NodeID: node }) }),
    Status: { State, Err, Timestamp: new Date(to).toISOString() },
  });
  const hasFailedToStart =
    (broken || failsToStart(task)) && (reportedAt !== undefined || (state === 'starting' && task.changesAt === null));
  if (!hasFailedToStart) {
    const desired = state === 'complete' && !isJob(service) ? 'shutdown' : task.desired;
    const error = state === 'failed' ? (task.detail ?? NON_ZERO_EXIT) : '';
    return [listed(id, desired, state, notBefore, reportedAt ?? startedAt ?? notBefore, error)];
  }
  const error = service.stack?.rolledBack ?? service.stack?.failure ?? NON_ZERO_EXIT;
  const firstAt = reportedAt ?? notBefore + TASK_START_MS;
  const limit = !isDesired(task) || service.restart === 'none' ? 0 : service.restartMaxAttempts || Infinity;
  const restarts = Math.min(limit, Math.max(0, Math.floor((now - firstAt) / CRASH_LOOP_PERIOD_MS)));
  const lastAt = firstAt + restarts * CRASH_LOOP_PERIOD_MS;
  const failed = Array.from({ length: Math.min(restarts + 1, TASK_HISTORY_LIMIT - 1) }, (_, back) => {
    const at = lastAt - back * CRASH_LOOP_PERIOD_MS;
    const State = error.startsWith('No such image') ? 'rejected' : 'failed';
    return listed(`${id}.${restarts - back}`, 'shutdown', State, at - TASK_START_MS, at, error);
  });
  return restarts < limit ? [...failed, listed(id, 'ready', 'ready', lastAt, lastAt)] : failed;
}
