import type { DataAction } from '../../../model/data/data-work.ts';
import type { DatabaseWay } from '../../../model/data/snapshot.ts';
import { loginVariables, TASK_ACCESS } from './database-login.ts';
import type { Job, JobContext } from './job.ts';
import { backupTags } from './snapshots.ts';
import { findTask } from './task-container.ts';

/** Jobs that run the database's own client against the server of the service's task. */

export const dumpJob = (
  way: DatabaseWay,
  act: Extract<DataAction, { kind: 'backup' }>,
  context: JobContext,
): Promise<Job> => taskJob('backup-database.sh', way, { SKEP_TAGS: backupTags(act) }, context);

/** Undoes a restore of skep 0.6. Later restores are undone by a swap. */
export const legacyUndoJob = (
  { way, before, mark }: Extract<DataAction, { kind: 'undo'; way: DatabaseWay }>,
  context: JobContext,
): Promise<Job> => taskJob(`undo-${way}.sh`, way, { SKEP_BEFORE: before, SKEP_MARK: mark }, context);

async function taskJob(
  script: string,
  way: DatabaseWay,
  variables: Readonly<Record<string, string>>,
  { engine, service, signal }: JobContext,
): Promise<Job> {
  const task = await findTask(engine, service, signal);
  return { script, variables: { SKEP_WAY: way, ...loginVariables(way, task), ...variables }, hostConfig: TASK_ACCESS };
}
