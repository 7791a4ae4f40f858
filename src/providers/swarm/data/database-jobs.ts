import type { DataAction } from '../../../model/data/data-work.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { loginVariables, TASK_ACCESS } from './database-login.ts';
import { asLines, type JobContext, type ScriptJob } from './job.ts';
import { backupTags } from './snapshots.ts';
import { isAnonymousVolume } from './sources.ts';
import { findTask, type TaskContainerDetails } from './task-container.ts';

/** Jobs that run the database's own client against the server of the service's task. */

export async function dumpJob(
  method: DatabaseMethodName,
  action: Extract<DataAction, { kind: 'backup' }>,
  { engine, service, signal }: JobContext,
): Promise<ScriptJob> {
  const task = await findTask(engine, service, signal);
  const mounts = [
    ...task.mountPoints.map(({ source, target }) => ({ target: target ?? '', isVolatile: isAnonymousVolume(source) })),
    { target: '/', isVolatile: true },
  ].sort((a, b) => b.target.length - a.target.length);
  return taskJob('backup-database.sh', method, task, {
    SKEP_TAGS: backupTags(action),
    SKEP_MOUNTS: asLines(mounts.map(({ target, isVolatile }) => `${isVolatile ? 'volatile' : 'persistent'} ${target}`)),
    ...(action.countRows && { SKEP_COUNT_ROWS: '1' }),
  });
}

/** Undoes a restore of skep 0.6. Later restores are undone by a swap. */
export async function legacyUndoJob(
  { way: method, before, mark }: Extract<DataAction, { kind: 'undo'; way: DatabaseMethodName }>,
  { engine, service, signal }: JobContext,
): Promise<ScriptJob> {
  const task = await findTask(engine, service, signal);
  return taskJob(`undo-${method}.sh`, method, task, { SKEP_BEFORE: before, SKEP_MARK: mark });
}

const taskJob = (
  script: string,
  method: DatabaseMethodName,
  task: TaskContainerDetails,
  variables: Readonly<Record<string, string>>,
): ScriptJob => ({
  script,
  variables: { SKEP_WAY: method, ...loginVariables(method, task), ...variables },
  hostConfig: TASK_ACCESS,
});
