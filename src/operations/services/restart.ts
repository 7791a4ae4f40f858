import { fail, ok, type Result } from '../../base/result.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import { type Cause, diagnose } from '../../model/service/diagnosis.ts';
import { failingTaskOf } from '../../model/service/failure.ts';
import { hasExited, isServing, type ServiceInspection, type TaskDetail } from '../../model/service/inspection.ts';
import { hasExitedCleanly } from '../../model/service/recycling.ts';
import { planRestart, type RestartPlan, type RestartUpdate } from '../../model/service/restart.ts';
import { exitsOnPurpose } from '../../model/status/expected-exits.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import { clusterOf, type ServiceAccess } from './access.ts';
import { withExitReasons } from './inspect.ts';

/** A restart that Docker has accepted. Docker completes it even if this process dies. */
export interface StartedRestart extends RestartPlan {
  readonly service: string;
  /** The counter that the new tasks have. */
  readonly forceUpdate: number;
  /** The tasks that existed before. After a rollback, some of them have that counter too. */
  readonly earlierTasks: readonly string[];
  /** True if the service has a temporary pin or update order. */
  readonly hasTemporarySettings: boolean;
}

export interface RestartProgress {
  readonly restarted: number;
  readonly total: number;
}

export type RestartOutcome =
  /** All tasks were replaced, and have run for the service's monitor period. */
  | { readonly kind: 'restarted'; readonly tasks: readonly TaskDetail[]; readonly isCleanedUp: boolean }
  | {
      readonly kind: 'failed';
      readonly message: string;
      readonly cause: Cause | null;
      readonly task: TaskDetail | null;
    }
  /** The result was not observed in time. Docker may still finish. */
  | { readonly kind: 'unknown'; readonly message: string };

/** For a restart with `hasTemporarySettings` that did not clean up. Without a final period. */
export const TEMPORARY_SETTINGS_REMAIN =
  'The temporary pin or stop-first order remains until the next successful restart, or until the controller finds its stack healthy';

const POLL_MS = 500;
/** The controller may update the service at the same moment, e.g. to remove a pin. */
const MAX_ATTEMPTS = 4;
/** An unschedulable task may only be waiting for its predecessor's port or reservation. */
const UNSCHEDULABLE_MS = 30_000;

/** Why the service must not be restarted now, according to the status. Null if nothing is in progress. */
export function dataWorkBlocking(
  name: string,
  { backups = [], backupRequests = [], move }: ClusterStatus,
): string | null {
  const isMoving = move && (move.state === 'Copying' || move.state === 'Away');
  if (isMoving && [move.service, ...(move.with ?? [])].includes(name)) return `${name} is being moved to ${move.to}`;
  const isBusy = [...backups, ...backupRequests].some(({ service, state }) => service === name && state === 'Running');
  return isBusy ? `a backup or restore of ${name} is running` : null;
}

/** Asks Docker to replace all tasks under the service's update policy. A failure says why nothing was restarted. */
export async function startRestart(
  access: ServiceAccess,
  name: string,
  signal: AbortSignal,
): Promise<Result<StartedRestart, string>> {
  const blocked = dataWorkBlocking(name, access.file.status);
  if (blocked !== null) return fail(blocked);
  const progress = { isProtectionSent: false };
  const started = await sendUpdates(access, name, progress, signal);
  if (started.ok || !progress.isProtectionSent || (await removeProtection(access, name, signal))) return started;
  return fail(`${started.problem}. ${TEMPORARY_SETTINGS_REMAIN}`);
}

/** @param progress `isProtectionSent` is set while the protection may be in place and no restart can be under way */
async function sendUpdates(
  access: ServiceAccess,
  name: string,
  progress: { isProtectionSent: boolean },
  signal: AbortSignal,
): Promise<Result<StartedRestart, string>> {
  const { services } = access;
  const cluster = clusterOf(access);
  let prepared: string | null = null;
  for (let attempt = 0; attempt <= MAX_ATTEMPTS; attempt++) {
    const inspected = await services.inspect(cluster, name, signal);
    if (!inspected.ok) return fail(describeProblem(inspected.problem));
    const { service } = inspected.value;
    // A new pin makes Docker replace a task that is waiting on another node. That update is this restart's own.
    const planned = planRestart(
      cluster,
      prepared === null ? inspected.value : { ...inspected.value, update: null },
      access.file.status.services,
      access.file.status.backups,
    );
    if (!planned.ok) return planned;
    const { dataNodes, pin, mustStopFirst } = planned.value;
    const protection = dataNodes.length > 0 ? { pin, ...(mustStopFirst && { stopFirst: true }) } : {};
    // Docker rolls back to the previous spec, so the protection is applied on its own first. That replaces no task.
    const isProtected =
      dataNodes.length === 0 ||
      (prepared === pin.join() &&
        pin.every((constraint) => service.constraints.includes(constraint)) &&
        (!mustStopFirst || service.updateOrder === 'stop-first'));
    const updated = await services.update(cluster, service, { ...protection, force: isProtected }, signal);
    const started = {
      ...planned.value,
      service: name,
      forceUpdate: service.forceUpdate + 1,
      earlierTasks: inspected.value.tasks.map(({ id }) => id),
      hasTemporarySettings: dataNodes.length > 0 && hasProtection(service),
    };
    const mayHaveStarted = isProtected && !updated.ok && updated.problem.kind === 'unreachable';
    progress.isProtectionSent = dataNodes.length > 0 && !mayHaveStarted;
    if (updated.ok && isProtected) return ok(started);
    if (updated.ok) prepared = pin.join();
    else if (updated.problem.kind !== 'conflict')
      return isProtected
        ? recoverLostResponse(access, started, updated.problem, signal)
        : fail(describeProblem(updated.problem));
  }
  return fail(`${name} keeps being changed by something else`);
}

/** A request that got no response may still have taken effect. */
async function recoverLostResponse(
  access: ServiceAccess,
  started: StartedRestart,
  problem: Problem,
  signal: AbortSignal,
): Promise<Result<StartedRestart, string>> {
  if (problem.kind === 'refused' || problem.kind === 'gone') return fail(describeProblem(problem));
  const inspected = await access.services.inspect(clusterOf(access), started.service, signal);
  if (inspected.ok && inspected.value.service.forceUpdate >= started.forceUpdate) return ok(started);
  const remainder = started.hasTemporarySettings ? `. ${TEMPORARY_SETTINGS_REMAIN}` : '';
  return fail(`${describeProblem(problem)}; Docker may still have received the request${remainder}`);
}

/** Observes a restart until it has succeeded or failed, then removes its temporary pin and update order. */
export async function awaitRestart(
  access: ServiceAccess,
  started: StartedRestart,
  { timeoutMs, onProgress }: { readonly timeoutMs: number; readonly onProgress?: (progress: RestartProgress) => void },
  signal: AbortSignal,
): Promise<RestartOutcome> {
  const { services, clock } = access;
  const deadline = clock.monotonic() + timeoutMs;
  /** When each new task was first seen in its state, by this host's clock. */
  const firstSeen = new Map<string, number>();
  const ageOf = ({ id, state }: TaskDetail): number => {
    const key = `${id} ${state}`;
    if (!firstSeen.has(key)) firstSeen.set(key, clock.monotonic());
    return clock.monotonic() - (firstSeen.get(key) ?? 0);
  };
  const mayExit = exitsOnPurpose(started.service, access.file.status);
  let last = '';
  for (; ; await clock.sleep(POLL_MS, signal)) {
    const inspected = await services.inspect(clusterOf(access), started.service, signal);
    if (!inspected.ok && inspected.problem.kind === 'gone') return failed(`${started.service} was removed`);
    if (inspected.ok) {
      const inspection = mayExit ? await withExitReasons(access, inspected.value, signal) : inspected.value;
      const { progress, outcome } = evaluateRestart(inspection, started, ageOf, mayExit);
      const text = `${progress.restarted} of ${progress.total} tasks were restarted`;
      if (text !== last) onProgress?.(progress);
      last = text;
      if (outcome?.kind === 'failed') return withCause(access, inspected.value, outcome, signal);
      if (outcome?.kind === 'restarted') {
        const isCleanedUp = !started.hasTemporarySettings || (await removeProtection(access, started.service, signal));
        return { ...outcome, isCleanedUp };
      }
    }
    if (clock.monotonic() >= deadline)
      return { kind: 'unknown', message: inspected.ok ? last : describeProblem(inspected.problem) };
  }
}

type Failure = Extract<RestartOutcome, { kind: 'failed' }>;

const failed = (message: string, task: TaskDetail | null = null): Failure => ({
  kind: 'failed',
  message,
  cause: null,
  task,
});

/** @param mayExit the service exits with 0 on purpose, so a replica that has done so counts as restarted */
function evaluateRestart(
  inspection: ServiceInspection,
  { forceUpdate, dataNodes, earlierTasks }: StartedRestart,
  ageOf: (task: TaskDetail) => number,
  mayExit: boolean,
): { readonly progress: RestartProgress; readonly outcome: RestartOutcome | null } {
  const { service, update, tasks, monitorMs } = inspection;
  const fresh = tasks.filter((task) => task.forceUpdate >= forceUpdate && !earlierTasks.includes(task.id));
  const recycled = mayExit ? fresh.filter(hasExitedCleanly) : [];
  const running = fresh.filter((task) => isServing(task) && !recycled.some(({ name }) => name === task.name));
  const serving = [...running, ...new Map(recycled.map((task) => [task.name, task])).values()];
  const wanted = tasks.filter(({ desired }) => desired !== 'shutdown' && desired !== 'remove');
  const total = service.replicas ?? new Set(wanted.map(({ name }) => name)).size;
  const progress = { restarted: serving.length, total };
  const result = (outcome: RestartOutcome | null) => ({ progress, outcome });
  const ages = running.map(ageOf);
  const crashed =
    fresh.find(
      (task) => hasExited(task) && task.state !== 'shutdown' && task.desired !== 'remove' && !recycled.includes(task),
    ) ?? null;
  if (update === 'rolling-back' || update === 'rolled-back' || service.forceUpdate < forceUpdate)
    return result(failed('Docker rolled the restart back', crashed));
  if (crashed?.state === 'complete' && service.restart !== 'any') return result(failed('a new task exited', crashed));
  if (crashed) return result(failed('a new task failed', crashed));
  if (update === 'paused' && recycled.length === 0) return result(failed('Docker paused the restart'));
  const stuck = fresh.find((task) => task.state === 'pending' && task.error && ageOf(task) > UNSCHEDULABLE_MS);
  if (stuck) return result(failed('a new task cannot be scheduled', stuck));
  const isReplaced = total > 0 && serving.length >= total && wanted.every((task) => fresh.includes(task));
  if (!isReplaced || update === 'updating' || ages.some((ms) => ms < monitorMs)) return result(null);
  const abandoned =
    service.mode === 'global' ? [] : dataNodes.filter((node) => !serving.some((task) => task.node === node));
  if (abandoned.length > 0) return result(failed(`no task runs on ${abandoned.join(', ')}, which has local data`));
  return result({ kind: 'restarted', tasks: serving, isCleanedUp: false });
}

async function withCause(
  access: ServiceAccess,
  inspection: ServiceInspection,
  failure: Failure,
  signal: AbortSignal,
): Promise<Failure> {
  const complete = await withExitReasons(access, inspection, signal);
  const task = complete.tasks.find(({ id }) => id === failure.task?.id) ?? failingTaskOf(complete);
  return { ...failure, task, cause: task && diagnose(task, complete.nodes) };
}

const hasProtection = ({ labels }: ServiceView): boolean => LABEL.pin in labels || LABEL.stopFirst in labels;

/**
 * Returns whether the service no longer has a temporary pin or update order. After a failed restart they stay, because
 * Docker keeps creating tasks.
 */
async function removeProtection(access: ServiceAccess, name: string, signal: AbortSignal): Promise<boolean> {
  const update: RestartUpdate = { pin: [], stopFirst: false, force: false };
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const inspected = await access.services.inspect(clusterOf(access), name, signal);
    if (!inspected.ok) return false;
    const { service, update: state } = inspected.value;
    if (!hasProtection(service)) return true;
    // A deployment may have started meanwhile, with a pin of its own.
    if (service.updating || state === 'paused') return false;
    if ((await access.services.update(clusterOf(access), service, update, signal)).ok) return true;
  }
  return false;
}
