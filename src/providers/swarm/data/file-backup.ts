import type { DataAction } from '../../../model/data/data-work.ts';
import { frozenBackupJob } from './freeze.ts';
import { asLines, type JobContext, type ScriptJob } from './job.ts';
import { readDataMounts } from './service-mounts.ts';
import { backupTags } from './snapshots.ts';
import { mountsFor, pathOf } from './sources.ts';
import { findTask } from './task-container.ts';

type Backup = Extract<DataAction, { kind: 'backup' }>;

const SCRIPT = 'backup-files.sh';

/** Backs up the mounts of the running task, or `sources` while the service is stopped. */
export async function fileBackupJob(action: Backup, context: JobContext): Promise<ScriptJob> {
  const { sources } = action;
  if (!sources) {
    const { mounts, mountPoints } = await findTask(context.engine, context.service, context.signal);
    if (mounts.length === 0) throw new Error(`${context.service} has no volume or writable bind mount to back up`);
    const tags = backupTags(action, mountPoints);
    return action.freeze
      ? frozenBackupJob(mounts, tags, context)
      : { script: SCRIPT, variables: { SKEP_TAGS: tags }, mounts };
  }
  // The service is stopped, so a manager that does not respond must not fail the backup. Restores then match by name.
  const declared = (await readDataMounts(context).catch(() => null)) ?? [];
  const mountPoints = declared
    .filter(({ Source }) => sources.includes(Source))
    .map(({ Source, Target }) => ({ source: Source, target: Target }));
  return {
    script: SCRIPT,
    variables: { SKEP_TAGS: backupTags(action, mountPoints), SKEP_SOURCES: asLines(sources.map(pathOf)) },
    mounts: mountsFor(sources),
    exclusive: { sources },
  };
}
