import type { Engine } from '../../../docker/engine.ts';
import type { DataAction } from '../../../model/data/data-work.ts';
import { dumpJob, legacyUndoJob } from './database-jobs.ts';
import { loadDumpJob } from './database-stage.ts';
import { fileBackupJob } from './file-backup.ts';
import { proveFilesJob, stageFilesJob } from './file-restore.ts';
import { removeWatchdog } from './freeze.ts';
import type { Job, JobContext } from './job.ts';
import { moveJob } from './move-jobs.ts';
import { discardJob } from './staging.ts';
import { swapJob } from './swap.ts';
import { removeTwin } from './twin.ts';

/** Prepares what the act needs on the node, and returns the script to run. Rejects with a message for the user. */
export async function prepareJob(act: DataAction, context: JobContext): Promise<Job> {
  switch (act.kind) {
    case 'backup':
      return act.way === 'files' ? fileBackupJob(act, context) : dumpJob(act.way, act, context);
    case 'prove':
      return act.way === 'files' ? proveFilesJob(act, context) : loadDumpJob(act.way, act, context);
    case 'stage':
      return act.way === 'files' ? stageFilesJob(act, context) : loadDumpJob(act.way, act, context);
    case 'restore':
      if (act.way === 'files') return moveJob(act, context);
      throw new Error('skep no longer restores a dump into the running server. Run the restore again');
    case 'undo':
      return act.way === 'files' ? moveJob(act, context) : legacyUndoJob(act, context);
    case 'copy':
    case 'aside':
      return moveJob(act, context);
    case 'swap':
      return swapJob(act, context);
    case 'discard':
      return discardJob(act, context);
    case 'forget':
      return { script: 'forget.sh', variables: { SKEP_SNAPSHOTS: act.backups.join(' ') } };
  }
}

/** Removes what jobs create besides the data container, except staged data. Runs in `begin` and `end`. */
export async function removeJobResources(engine: Engine, manager: Engine, signal: AbortSignal): Promise<void> {
  await removeWatchdog(engine, signal);
  await removeTwin(engine, manager, signal);
}
