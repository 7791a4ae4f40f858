import { groupedBy } from '../../base/grouped-by.ts';
import type { NodeId } from '../../model/ids.ts';
import { REBOOT_EXIT_CODE } from '../../model/service/task-failure.ts';
import { createSources } from './containers.ts';
import { startCrashLoop } from './crash-loops.ts';
import { recordTaskExit, writeData } from './local-resources.ts';
import { hasAddress } from './network/faults.ts';
import { machineOfNode, machineSpecOf, memberOf } from './reach.ts';
import {
  isDesired,
  isEligibleNode,
  isGlobal,
  isJob,
  nodesFor,
  pendingDetailOf,
  satisfiesConstraints,
  tasksOf,
} from './scheduler.ts';
import { TASK_HISTORY_LIMIT } from './task-attempts.ts';
import { LATE_STOP_MS, MONITOR_MS, RESTART_DELAY_MS, TASK_START_MS, TASK_STOP_MS } from './times.ts';
import { failUpdate, newTask, settleUpdate, stop } from './updates.ts';
import { matchesServiceSpec, neverReadyPortsOf, ownExitOf, type WorldService, type WorldTask } from './workload.ts';
import type { World, WorldMember, WorldSwarm } from './world.ts';

/**
 * The orchestrator. Tasks stay on active and paused nodes, and are evicted from drained and Down ones. They stop first,
 * then restart according to their service's policy. Nothing moves without a leader. Networks and images are not
 * simulated.
 */
export function settleTasks(world: World, swarm: WorldSwarm): void {
  if (swarm.leader === null) return;
  for (const service of swarm.services) {
    for (const task of tasksOf(swarm, service)) {
      settleTask(world, swarm, service, task);
      if (service.stack && (task.state === 'failed' || task.state === 'complete')) task.reportedAt ??= world.at;
    }
    settleUpdate(world, swarm, service);
    const slots = groupedBy(tasksOf(swarm, service), ({ slot }) => slot);
    for (const slot of desiredSlots(swarm, service)) fillSlot(world, swarm, service, slot, slots.get(slot) ?? []);
    assignPendingTasks(world, swarm, service);
  }
  swarm.tasks = swarm.tasks.flatMap((task) => withoutNode(swarm, task));
}

/** Retains some tasks of a removed node as history. Otherwise their replicas would restart. */
function withoutNode(swarm: WorldSwarm, task: WorldTask): readonly WorldTask[] {
  const service = swarm.services.find(({ id }) => id === task.service);
  if (isSurplus(service, task) && task.state !== 'running') return [];
  if (task.node === null || memberOf(swarm, task.node)) return [task];
  if (task.state === 'complete') return [{ ...task, node: null }];
  const isFinal = service?.restart === 'none' || (service?.restartMaxAttempts ?? 0) > 0;
  return isFinal ? [{ ...task, node: null, desired: 'shutdown', state: 'shutdown' }] : [];
}

const isSurplus = (service: WorldService | undefined, { slot }: WorldTask): boolean =>
  service !== undefined && !isGlobal(service) && Number(slot) > (service.replicas ?? 0);

/**
 * Whether an existing task may stay on its node. Constraints are enforced only on active nodes, using those that the
 * task was created with (SwarmKit, constraintenforcer). The updater handles everything else.
 */
function mayStayOnNode(
  swarm: WorldSwarm,
  service: WorldService,
  task: WorldTask,
  member: WorldMember | undefined,
): boolean {
  if (member === undefined || member.state === 'down' || member.availability === 'drain') return false;
  if (isGlobal(service)) return satisfiesConstraints(swarm, service.constraints, member);
  return member.availability !== 'active' || satisfiesConstraints(swarm, task.constraints, member);
}

function desiredSlots(swarm: WorldSwarm, service: WorldService): string[] {
  if (isGlobal(service))
    return swarm.members.filter((member) => isEligibleNode(swarm, service, member)).map((member) => member.id);
  return Array.from({ length: service.replicas ?? 0 }, (_, i) => String(i + 1));
}

/** Advances one task's state: it starts, is told to stop, stops, or fails because its engine restarted. */
function settleTask(world: World, swarm: WorldSwarm, service: WorldService, task: WorldTask): void {
  const member = task.node === null ? undefined : memberOf(swarm, task.node);
  const evicted = task.node !== null && !mayStayOnNode(swarm, service, task, member);
  if (isDesired(task) && task.state !== 'complete' && (isSurplus(service, task) || evicted)) stop(task);
  if (task.state === 'running' && isSurplus(service, task)) task.isScaledAway = true;
  if (task.node === null || !member?.inTouch) return;
  const bootedAt = machineOfNode(world, task.node)?.bootedAt ?? 0;
  if (task.state === 'running' && task.startedAt !== null && bootedAt > task.startedAt) {
    const exitsCleanly = machineOfNode(world, task.node)?.killedAt === bootedAt && !isJob(service);
    exit(service, task, exitsCleanly ? 0 : REBOOT_EXIT_CODE);
    recordTaskExit(machineOfNode(world, task.node), service, bootedAt);
  }
  if (task.state === 'running' && !isDesired(task)) {
    const toldAt = member.state === 'down' ? (member.changesAt ?? world.at) + LATE_STOP_MS : world.at;
    task.changesAt ??= toldAt + (service.stopMs ?? TASK_STOP_MS);
  }
  if (task.changesAt === null || task.changesAt > world.at) return;
  task.changesAt = null;
  if (task.state === 'starting' && neverReadyPortsOf(task)) return;
  const defect = defectOf(world, service, task.node);
  const ownExit = defect === 'data-crashes' ? LATE_CRASH : ownExitOf(task);
  if (task.state === 'starting' && (task.broken || defect === 'data-never-starts')) {
    task.detail = 'task: non-zero exit (1)';
    if (service.stack) task.reportedAt = world.at;
    startCrashLoop(service, task, world.at);
  } else if (task.state === 'starting') {
    Object.assign(task, { state: 'running', startedAt: world.at });
    if (task.container) createSources(machineOfNode(world, task.node), task.container.Mounts, world.at);
    else writeData(machineOfNode(world, task.node), service, world.at);
    const runTimeMs = ownExit?.afterMs ?? (isJob(service) ? service.jobMs : service.stack?.endsAfterMs);
    if (runTimeMs !== undefined) task.changesAt = world.at + runTimeMs;
  } else {
    const { code, afterMs = Infinity } = (isDesired(task) && ownExit) || {};
    if (code === undefined) task.state = isDesired(task) ? 'complete' : 'shutdown';
    else exit(service, task, code);
    if (code) task.crashedAt = world.at;
    // Docker also pauses an update for exit code 0.
    if (
      (code || service.restart === 'any') &&
      afterMs < MONITOR_MS &&
      service.update &&
      matchesServiceSpec(task, service)
    )
      failUpdate(swarm, service);
    if (task.container) task.exitedAt = world.at;
    recordTaskExit(machineOfNode(world, task.node), service, world.at);
  }
}

/** Long after a move has ended, but before it is verified. */
const LATE_CRASH = { afterMs: 100_000, code: 1 };

/** Two values of `spec.simulated.machines` break the services that have data. */
function defectOf(world: World, { localData }: WorldService, node: NodeId): string | undefined {
  if (localData.length === 0) return undefined;
  return machineSpecOf(world, machineOfNode(world, node));
}

/** A completed task stays desired unless Docker restarts it, so that its slot is not filled again. */
function exit(service: WorldService, task: WorldTask, code: number): void {
  Object.assign(task, { state: code === 0 ? 'complete' : 'failed', changesAt: null });
  if (code !== 0) task.detail = `task: non-zero exit (${code})`;
  if (code !== 0 || (service.restart === 'any' && !isJob(service))) task.desired = 'shutdown';
}

/**
 * Creates a task for an empty slot. Retains the last terminated predecessor as history. Within Docker's limit, a compose
 * service also retains its failed tasks, and those whose containers mounted data, because they may show an overlap.
 * @param slotTasks the slot's tasks
 */
function fillSlot(
  world: World,
  swarm: WorldSwarm,
  service: WorldService,
  slot: string,
  slotTasks: readonly WorldTask[],
): void {
  if (slotTasks.some(isDesired)) return;
  const last = slotTasks.at(-1);
  const restartCount = last && matchesServiceSpec(last, service) ? last.restarts + 1 : 0;
  // An update replaces terminated tasks, unless it is paused.
  if (last && (restartCount > 0 || service.paused) && !shouldRestartTask(service, last.restarts + 1)) return;
  const history = slotTasks
    .slice(1 - TASK_HISTORY_LIMIT)
    .filter(({ state, exitedAt }) => service.stack && (state === 'failed' || exitedAt !== undefined));
  const terminated = slotTasks
    .filter((task) => task.state !== 'running')
    .slice(0, -1)
    .filter((task) => !history.includes(task));
  if (terminated.length > 0) swarm.tasks = swarm.tasks.filter((task) => !terminated.includes(task));
  const delayMs = last && restartCount > 0 && ownExitOf(last) ? RESTART_DELAY_MS : 0;
  const exits = slotTasks.map(({ changesAt, isScaledAway }) => (isScaledAway ? 0 : (changesAt ?? 0)));
  const notBefore = Math.max(world.at + delayMs, ...exits);
  swarm.tasks.push(newTask(world, service, slot, { notBefore, restarts: restartCount }));
}

/** Whether a new task replaces the last one. A failed or stopped job restarts regardless of its restart condition. */
const shouldRestartTask = (service: WorldService, restartCount: number): boolean =>
  (service.restart !== 'none' || isJob(service)) &&
  (service.restartMaxAttempts === 0 || restartCount <= service.restartMaxAttempts);

function assignPendingTasks(world: World, swarm: WorldSwarm, service: WorldService): void {
  const unassigned = tasksOf(swarm, service).filter(
    (task) => task.node === null && task.state === 'pending' && isDesired(task),
  );
  if (unassigned.length === 0) return;
  const nodeFor = nodesFor(swarm, service);
  for (const task of unassigned) {
    const target = nodeFor(task);
    const changesAt = Math.max(world.at, task.notBefore) + TASK_START_MS;
    if (target && hasAddress(world, swarm))
      Object.assign(task, { node: target.id, state: 'starting', changesAt, detail: null });
    else task.detail = pendingDetailOf(swarm, service);
  }
}
