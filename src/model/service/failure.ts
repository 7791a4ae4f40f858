import { groupedBy } from '../../base/grouped-by.ts';
import { meetsConstraints } from '../swarm/constraints.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { hasExited, isServing, newestFirst, type ServiceInspection, type TaskDetail } from './inspection.ts';
import {
  isContainerLost,
  isHostPortInUse,
  isStartCanceled,
  REBOOT_EXIT_CODE,
  type TaskFailure,
} from './task-failure.ts';

/** A replica that failed twice within this time is in a crash loop, until it has not failed for this long. */
export const CRASH_LOOP_MS = 120_000;
/**
 * A replica that runs for longer than `CRASH_LOOP_MS` each time, but has crashed this often, each time within `ms` of the
 * next crash, keeps crashing until it has run for that long. Docker's default history retains four exited tasks.
 */
export const RECURRING_CRASHES = { count: 3, ms: 3_600_000 } as const;
/** A service may still crash for this long after its dependency has returned. */
export const RECOVERY_MS = 30_000;
/** A process that exits with 0 may do so on purpose. It is a problem if the replica is then down for this share of the time. */
const MAX_DOWN_SHARE = 0.1;
export const SIGKILL_EXIT_CODE = 137;
/** Docker's default task history for one replica. */
const MAX_COMPARED_EXITS = 5;

type Subject = Pick<ServiceInspection, 'update' | 'tasks' | 'nodes'> & {
  readonly service: Pick<ServiceView, 'mode' | 'restart' | 'replicas' | 'constraints'>;
};

/**
 * The task that explains why a service is not running as declared. Null if there is none. Old failures of a replica
 * that has recovered do not count.
 * @param now if omitted, a replica with a running task counts as recovered
 */
export function failingTaskOf(subject: Subject, now?: number): TaskDetail | null {
  const latest = lastFailureOf(subject, now);
  const last = (latest && isStartCanceled(latest) && failureBefore(latest, subject)) || latest;
  if (last?.exitCode !== SIGKILL_EXIT_CODE || last.oomKilled || last.unhealthy) return last;
  // Docker misses an out-of-memory kill if the container exits before the kernel's event is handled.
  return exitedLike(last, subject.tasks).find(({ oomKilled }) => oomKilled) ?? last;
}

/** The latest failure of the same version that was not a canceled start. */
const failureBefore = ({ isCurrentSpec, image }: TaskDetail, { service, tasks }: Subject): TaskDetail | undefined =>
  newestFirst(tasks).find(
    (task) =>
      task.isCurrentSpec === isCurrentSpec &&
      task.image === image &&
      hasFailed(service, task) &&
      !isStartCanceled(task),
  );

/** The latest tasks of the same version that exited like this one, newest first. */
export const exitedLike = (
  { isCurrentSpec, image, state, exitCode }: TaskDetail,
  tasks: readonly TaskDetail[],
): readonly TaskDetail[] =>
  newestFirst(tasks)
    .filter((task) => task.state === state && task.exitCode === exitCode)
    .filter((task) => task.isCurrentSpec === isCurrentSpec && task.image === image)
    .slice(0, MAX_COMPARED_EXITS);

const isJobService = ({ mode }: Subject['service']): boolean => mode.endsWith('-job');

const hasFailed = (service: Subject['service'], { state, unhealthy }: TaskDetail): boolean =>
  state === 'failed' ||
  state === 'rejected' ||
  (state === 'complete' && !isJobService(service) && (service.restart === 'any' || unhealthy === true));

/**
 * Some workers exit with 0 on purpose, and rely on Docker to start them again. A task without an exit code never
 * started or was lost in a reboot, so a successor that runs has recovered.
 */
const exitedWithError = (service: Subject['service'], task: TaskDetail): boolean =>
  hasFailed(service, task) && (task.unhealthy === true || (task.exitCode !== null && task.exitCode !== 0));

/**
 * Whether a restart of the engine or the node may have ended the task. Only the engine's last start is known, so any
 * task that is older may have been interrupted. If even that is unknown, the exit code of a reboot decides. PHP, for
 * example, has the same code after a fatal error, so it counts as a crash if it is close to another one.
 */
function isLikelyReboot(service: Subject['service'], task: TaskDetail, replica: Replica): boolean {
  if (task.engineRestart) return task.engineRestart !== 'before';
  if (task.unhealthy || task.oomKilled) return false;
  const isNearbyError = (other: TaskDetail): boolean =>
    other !== task &&
    other.isCurrentSpec &&
    exitedWithError(service, other) &&
    Math.abs(task.changedAt - other.changedAt) < CRASH_LOOP_MS;
  return task.exitCode === REBOOT_EXIT_CODE && !replica.some(isNearbyError);
}

/** The one definition of a crash, for deployments, the diagnosis and alerts. */
const hasCrashed = (service: Subject['service'], task: TaskDetail, replica: Replica): boolean =>
  exitedWithError(service, task) && !isLikelyReboot(service, task, replica);

/** The tasks of the service's current version that have crashed, in the order of their exits. Empty for a job. */
export function crashedTasksOf({ service, tasks }: Pick<Subject, 'service' | 'tasks'>): readonly TaskDetail[] {
  if (isJobService(service)) return [];
  return [...groupedBy(tasks, ({ name }) => name).values()]
    .flatMap((replica) => replica.filter((task) => task.isCurrentSpec && hasCrashed(service, task, replica)))
    .sort((a, b) => a.changedAt - b.changedAt);
}

/**
 * The last exit of a replica that keeps stopping, although it is in no crash loop: it crashes too rarely, or exits with 0.
 * Null if there is none.
 */
export function recurringCrashOf(
  { service, tasks }: Pick<Subject, 'service' | 'tasks'>,
  now: number,
): TaskDetail | null {
  if (isJobService(service)) return null;
  /** The newest task, if `count` of them exited, each within `ms` of the next exit or of now. */
  function lastOfSeries(exited: Replica, count: number, ms: number): TaskDetail | undefined {
    const series = exited.slice(0, count);
    const isClose = series.every(({ changedAt }, i) => (series[i - 1]?.changedAt ?? now) - changedAt < ms);
    return series.length === count && isClose ? series[0] : undefined;
  }
  /** Only the latest gap is known, because an exited task does not show when it started to run. */
  function isOftenDown(replica: Replica, [last, earlier]: Replica): boolean {
    if (!last || !earlier) return false;
    const downMs = (replica.find(isServing)?.changedAt ?? now) - last.changedAt;
    return downMs >= (last.changedAt - earlier.changedAt) * MAX_DOWN_SHARE;
  }
  // Only the latest exits are inspected, and the others probably failed the same health check.
  const failsHealthCheck = tasks.some(({ isCurrentSpec, unhealthy }) => isCurrentSpec && unhealthy);
  const lastExits = [...groupedBy(newestFirst(tasks), ({ name }) => name).values()].flatMap((replica) => {
    const failed = replica.some(isDesired)
      ? replica.filter((task) => task.isCurrentSpec && hasFailed(service, task))
      : [];
    const lateCrashes = failed.filter(
      (task) => hasCrashed(service, task, replica) && task.changedAt - task.createdAt >= CRASH_LOOP_MS,
    );
    const cleanExits = failed.filter(
      (task) => task.state === 'complete' && !failsHealthCheck && !isLikelyReboot(service, task, replica),
    );
    return (
      lastOfSeries(lateCrashes, RECURRING_CRASHES.count, RECURRING_CRASHES.ms) ??
      lastOfSeries(cleanExits, 2, isOftenDown(replica, cleanExits) ? RECURRING_CRASHES.ms : CRASH_LOOP_MS) ??
      []
    );
  });
  return newestFirst(lastExits)[0] ?? null;
}

const isDesired = (task: TaskDetail): boolean => task.desired !== 'shutdown' && !hasExited(task);

/** In a stop-first update, Docker cannot schedule the new task until the old one has released its host-mode port. */
const awaitsOwnPort = ({ name, error }: TaskDetail, { tasks, nodes }: Subject): boolean =>
  isHostPortInUse({ error }) &&
  tasks.some(
    (old) =>
      old.name === name &&
      old.state === 'running' &&
      old.desired === 'shutdown' &&
      nodes.some(({ hostname, state }) => hostname === old.node && state === 'ready'),
  );

function lastFailureOf(subject: Subject, now: number | undefined): TaskDetail | null {
  const { service, update, tasks } = subject;
  const all = newestFirst(tasks).filter(({ desired }) => desired !== 'remove');
  const unscheduled = all.find(
    (task) => task.state === 'pending' && task.desired !== 'shutdown' && task.error && !awaitsOwnPort(task, subject),
  );
  if (unscheduled) return unscheduled;
  if (isJobService(service)) {
    const last = all.find(hasExited);
    return last && hasFailed(service, last) ? last : null;
  }
  if (service.replicas === 0) return null;
  const replicas = [...groupedBy(all, ({ name }) => name).values()];
  const failing = replicas.flatMap((replica) => failureOfReplica(subject, replica, replicas, now) ?? []);
  if (failing.length > 0) return newestFirst(failing)[0] ?? null;
  if (update === 'paused') return all.find((task) => task.isCurrentSpec && hasFailed(service, task)) ?? null;
  if (update !== 'rolled-back' && update !== 'rolling-back') return null;
  return all.find((task) => !task.isCurrentSpec && hasFailed(service, task)) ?? null;
}

/** The tasks of one slot, or of one node for a global service, newest first. */
type Replica = readonly TaskDetail[];

function failureOfReplica(
  subject: Subject,
  replica: Replica,
  replicas: readonly Replica[],
  now: number | undefined,
): TaskDetail | null {
  const { service } = subject;
  const [last, earlier] = replica.filter(hasExited);
  if (!last?.isCurrentSpec || !hasFailed(service, last)) return null;
  const successors = replica.filter((task) => isDesired(task) && task.createdAt >= last.createdAt);
  // After a failed start-first update, the slot's desired task is older than the failed one.
  if (successors.length === 0) return replica.some(isDesired) || isMissing(subject, last, replicas) ? last : null;
  if (isLikelyReboot(service, last, replica)) return null;
  const isRepeated =
    now !== undefined &&
    earlier?.isCurrentSpec &&
    Math.max(last.changedAt - earlier.changedAt, now - last.changedAt) < CRASH_LOOP_MS;
  if (successors.some(isServing))
    return isRepeated && hasCrashed(service, earlier, replica) && hasCrashed(service, last, replica) ? last : null;
  return isRepeated || !isContainerLost(last) ? last : null;
}

/** Docker keeps the history of replicas that it no longer wants: after a scale-down, or on a drained node. */
function isMissing({ service, nodes }: Subject, last: TaskDetail, replicas: readonly Replica[]): boolean {
  if (service.replicas !== null) {
    const isCompleted = (task?: TaskDetail): boolean => task?.state === 'complete' && !hasFailed(service, task);
    return replicas.filter((tasks) => tasks.some(isDesired) || isCompleted(tasks[0])).length < service.replicas;
  }
  // A server that rejoins the swarm keeps its hostname, but gets a new ID.
  const node = nodes.find(({ id }) => last.name.endsWith(`.${id}`));
  return node?.availability === 'active' && node.state !== 'down' && meetsConstraints(service.constraints, node);
}

export function toTaskFailure(task: TaskDetail): TaskFailure {
  const { node, state, image, exitCode, error, memoryLimitBytes, constraints, oomKilled, unhealthy } = task;
  const flags = { ...(oomKilled && { oomKilled }), ...(unhealthy && { unhealthy }) };
  return { node, state, image, exitCode, error, memoryLimitBytes, constraints, ...flags };
}
