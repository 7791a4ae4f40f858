import type { DataAct } from '../../../model/data/data-work.ts';
import { asLines, type Job, type JobContext } from './job.ts';
import { backupTags } from './snapshots.ts';
import { mountsFor, pathOf } from './sources.ts';
import { findTask } from './task-container.ts';

type Backup = Extract<DataAct, { kind: 'backup' }>;

/** Backs up the mounts of the running task, or `sources` while the service is stopped. */
export async function fileBackupJob(act: Backup, { engine, service, signal }: JobContext): Promise<Job> {
  const script = 'backup-files.sh';
  const variables = { SKEP_TAGS: backupTags(act) };
  const { sources } = act;
  if (!sources) return { script, variables, mounts: (await findTask(engine, service, signal)).mounts };
  return {
    script,
    variables: { ...variables, SKEP_SOURCES: asLines(sources.map(pathOf)) },
    mounts: mountsFor(sources),
    exclusive: { sources },
  };
}
