import { groupedBy } from '../../base/grouped-by.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { hasExited, isServing, newestFirst, type ServiceInspection, type TaskDetail } from './inspection.ts';
import type { TaskFailure } from './task-failure.ts';

/** A replica that failed twice within this time is in a crash loop, even while its newest task is running. */
export const CRASH_LOOP_MS = 120_000;
export const SIGKILL_EXIT_CODE = 137;
/** Docker's default task history for one replica. */
const MAX_COMPARED_KILLS = 5;

type Subject = Pick<ServiceInspection, 'update' | 'tasks'> & {
  readonly service: Pick<ServiceView, 'mode' | 'restart' | 'replicas'>;
};

/**
 * The task that explains why a service is not running as declared. Null if there is none. Old failures of a replica
 * that has recovered do not count.
 * @param now if omitted, a replica with a running task counts as recovered
 */
export function failingTaskOf(subject: Subject, now?: number): TaskDetail | null {
  const last = lastFailureOf(subject, now);
  if (last?.exitCode !== SIGKILL_EXIT_CODE || last.oomKilled || last.unhealthy) return last;
  // Docker misses an out-of-memory kill if the container exits before the kernel's event is handled.
  return killedLike(last, subject.tasks).find(({ oomKilled }) => oomKilled) ?? last;
}

/** The latest tasks of the same version that were killed like this one, newest first. */
export const killedLike = ({ isCurrentSpec, image }: TaskDetail, tasks: readonly TaskDetail[]): readonly TaskDetail[] =>
  newestFirst(tasks)
    .filter((task) => task.state === 'failed' && task.exitCode === SIGKILL_EXIT_CODE)
    .filter((task) => task.isCurrentSpec === isCurrentSpec && task.image === image)
    .slice(0, MAX_COMPARED_KILLS);

function lastFailureOf({ service, update, tasks }: Subject, now: number | undefined): TaskDetail | null {
  const isJob = service.mode.endsWith('-job');
  const hasFailed = (task: TaskDetail): boolean =>
    task.state === 'failed' ||
    task.state === 'rejected' ||
    (task.state === 'complete' && !isJob && (service.restart === 'any' || task.unhealthy === true));
  // Some workers exit with 0 on purpose, and rely on Docker to start them again.
  const hasCrashed = (task: TaskDetail): boolean =>
    hasFailed(task) && (task.state !== 'complete' || task.unhealthy === true);
  const all = newestFirst(tasks).filter(({ desired }) => desired !== 'remove');
  const unscheduled = all.find(({ state, desired, error }) => state === 'pending' && desired !== 'shutdown' && error);
  if (unscheduled) return unscheduled;
  if (isJob) {
    const last = all.find(hasExited);
    return last && hasFailed(last) ? last : null;
  }
  if (service.replicas === 0) return null;
  const failing = [...groupedBy(all, ({ name }) => name).values()].flatMap((replica) => {
    const [last, earlier] = replica.filter(hasExited);
    if (!last?.isCurrentSpec || !hasFailed(last)) return [];
    const isRecovered = replica.some((task) => isServing(task) && task.createdAt >= last.createdAt);
    const isRecent = now !== undefined && earlier?.isCurrentSpec && now - earlier.changedAt < CRASH_LOOP_MS;
    const isLooping = isRecent && hasCrashed(earlier) && hasCrashed(last);
    return !isRecovered || isLooping ? [last] : [];
  });
  if (failing.length > 0) return newestFirst(failing)[0] ?? null;
  if (update === 'paused') return all.find((task) => task.isCurrentSpec && hasFailed(task)) ?? null;
  if (update !== 'rolled-back' && update !== 'rolling-back') return null;
  return all.find((task) => !task.isCurrentSpec && hasFailed(task)) ?? null;
}

export function toTaskFailure(task: TaskDetail): TaskFailure {
  const { node, state, image, exitCode, error, memoryLimitBytes, constraints, oomKilled, unhealthy } = task;
  const flags = { ...(oomKilled && { oomKilled }), ...(unhealthy && { unhealthy }) };
  return { node, state, image, exitCode, error, memoryLimitBytes, constraints, ...flags };
}
