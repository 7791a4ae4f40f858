import { memberOf } from './reach.ts';
import { isDesired, isGlobal, isJob, satisfiesConstraints, tasksOf } from './scheduler.ts';
import { MONITOR_MS, TASK_STOP_MS } from './times.ts';
import { matchesServiceSpec, NON_ZERO_EXIT, type WorldService, type WorldTask } from './workload.ts';
import { nextId, type World, type WorldSwarm } from './world.ts';

/**
 * Starts an update after a service change, superseding any running or paused update. If a replica then has two tasks,
 * Docker keeps either one (SwarmKit, orchestrator/update, worker). The simulation keeps the newer, which may not be
 * running yet.
 */
export function startServiceUpdate(swarm: WorldSwarm, service: WorldService): void {
  swarm.index += 1;
  Object.assign(service, { version: swarm.index, update: null });
  delete service.paused;
  delete service.stack?.rolledBack; // Docker clears this on update
  const upToDate = tasksOf(swarm, service).filter((task) => isDesired(task) && !isOutdated(swarm, service, task));
  for (const [i, task] of upToDate.entries())
    if (upToDate.slice(i + 1).some(({ slot }) => slot === task.slot)) stop(task);
}

/** A replica that has an up-to-date task keeps only that one, even if it has never run (SwarmKit, useExistingTask). */
export function useExistingTasks(world: World, swarm: WorldSwarm, service: WorldService): void {
  const tasks = tasksOf(swarm, service).filter(isDesired);
  const slots = tasks.flatMap((task) => (isOutdated(swarm, service, task) ? [] : task.slot));
  for (const task of tasks) if (slots.includes(task.slot) && isOutdated(swarm, service, task)) terminate(world, task);
}

/**
 * Performs a rolling update (SwarmKit, orchestrator/update). A task is replaced if its spec is outdated or its node no
 * longer satisfies the changed constraints. The update completes a few seconds after the last task. If a task fails to
 * start, the update pauses, or rolls back if the compose file specifies that.
 */
export function settleUpdate(world: World, swarm: WorldSwarm, service: WorldService): void {
  if (isJob(service) || service.paused) return;
  const tasks = tasksOf(swarm, service).filter(isDesired);
  for (const task of tasks) if (isPending(task) && isOutdated(swarm, service, task)) task.desired = 'shutdown';
  const outdated = tasks.filter((task) => isDesired(task) && isOutdated(swarm, service, task));
  const replacement = tasks.find(({ id }) => id === service.update?.task);
  if (replacement && hasFailed(replacement)) {
    failUpdate(swarm, service);
    return;
  }
  if (replacement?.state === 'running') {
    for (const old of outdated) if (old.slot === replacement.slot) terminate(world, old);
  } else if (replacement && isDesired(replacement)) return; // wait for this replica to run before updating the next
  const next = outdated.find(isDesired);
  if (next) {
    const created = successor(world, service, next);
    if (service.updateOrder === 'stop-first') terminate(world, next);
    swarm.tasks.push(created);
    service.update = { task: created.id, until: null };
  } else if (service.update) {
    service.update = { task: null, until: service.update.until ?? world.at + MONITOR_MS };
    if ((service.update.until ?? 0) <= world.at) service.update = null;
  }
}

/** Call when a new task fails within its monitor period. */
export function failUpdate(swarm: WorldSwarm, service: WorldService): void {
  if (service.stack?.before) rollBack(swarm, service, service.stack.before);
  else Object.assign(service, { update: null, paused: true });
}

/** The next update then restores the previous version's tasks. A second failure cannot be rolled back. */
function rollBack(swarm: WorldSwarm, service: WorldService, previous: WorldService): void {
  const { id, name, image, stack: failed } = service;
  delete service.broken;
  delete service.container;
  Object.assign(service, previous, { id, name });
  startServiceUpdate(swarm, service);
  if (service.stack) service.stack.rolledBack = failed?.failure ?? NON_ZERO_EXIT;
  if (service.stack && image) service.stack.rolledBackImage = image;
}

/**
 * Creates the replacement task for a replica. It starts after its predecessor stops, or immediately with start-first.
 */
function successor(world: World, service: WorldService, { slot, state }: WorldTask): WorldTask {
  const mustWait = service.updateOrder === 'stop-first' && state === 'running';
  return newTask(world, service, slot, { notBefore: world.at + (mustWait ? TASK_STOP_MS : 0), restarts: 0 });
}

export function newTask(
  world: World,
  service: WorldService,
  slot: string,
  overrides: Pick<WorldTask, 'notBefore' | 'restarts'>,
): WorldTask {
  return {
    id: nextId(world),
    service: service.id,
    slot,
    node: null,
    desired: isJob(service) ? 'complete' : 'running',
    state: 'pending',
    changesAt: null,
    startedAt: null,
    detail: 'no suitable node',
    constraints: [...service.constraints],
    ...(service.hostPorts.length > 0 ? { hostPorts: [...service.hostPorts] } : {}),
    forceUpdate: service.forceUpdate,
    ...(service.broken ? { broken: true } : {}),
    ...(service.stack ? { program: service.stack.program } : {}),
    ...(service.image ? { image: service.image } : {}),
    ...(service.container?.Mounts.length ? { container: service.container } : {}),
    ...overrides,
  };
}

function terminate(world: World, task: WorldTask): void {
  stop(task);
  if (task.state === 'running') task.changesAt = world.at + TASK_STOP_MS;
}

/** Tells a task to stop. A task that has not started never will. */
export function stop(task: WorldTask): void {
  Object.assign(task, { desired: 'shutdown', changesAt: null });
  if (task.state !== 'running') task.state = 'shutdown';
}

/** A task with a broken spec crash-loops, so it stays `starting`. */
const hasFailed = ({ broken, state, changesAt }: WorldTask): boolean =>
  broken === true && state === 'starting' && changesAt === null;

const isPending = ({ state, node }: WorldTask): boolean => state === 'pending' && node === null;

function isOutdated(swarm: WorldSwarm, service: WorldService, task: WorldTask): boolean {
  if (!matchesServiceSpec(task, service)) return true;
  if (isPending(task)) return task.constraints.join() !== service.constraints.join();
  const member = task.node === null ? undefined : memberOf(swarm, task.node);
  return member !== undefined && !isGlobal(service) && !satisfiesConstraints(swarm, service.constraints, member);
}
