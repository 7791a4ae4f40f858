import { sha256 } from '../../model/hash.ts';
import { CRASH_LOOP_PERIOD_MS, TASK_START_MS } from './times.ts';
import type { WorldTask } from './workload.ts';

/** Docker's default `task-history-limit`. */
export const TASK_HISTORY_LIMIT = 5;

/** Docker creates a new task for each restart. */
const idOfAttempt = (id: string, restart: number): string =>
  restart === 0 ? id : sha256(`${id} ${restart}`).slice(0, id.length);

export const currentIdOf = ({ id, crashLoop }: WorldTask): string => idOfAttempt(id, crashLoop?.restarts ?? 0);

/** The tasks that Docker would list for a stored task, oldest first. */
export function attemptsOf(task: WorldTask): readonly WorldTask[] {
  if (!task.crashLoop) return [task];
  const { since, restarts } = task.crashLoop;
  const count = Math.min(restarts + 1, TASK_HISTORY_LIMIT);
  return Array.from({ length: count }, (_, index) => {
    const restart = restarts - count + 1 + index;
    return {
      ...task,
      id: idOfAttempt(task.id, restart),
      notBefore: since + restart * CRASH_LOOP_PERIOD_MS - TASK_START_MS,
    };
  });
}
