import type { Engine } from '../../../docker/engine.ts';
import type { DataAction } from '../../../model/data/data-work.ts';
import { dumpJob, legacyUndoJob } from './database-jobs.ts';
import { loadDumpJob } from './database-stage.ts';
import { fileBackupJob } from './file-backup.ts';
import { stageFilesJob, verifyFilesJob } from './file-restore.ts';
import { removeWatchdog } from './freeze.ts';
import { isolatedDumpJob } from './isolated-dump.ts';
import type { JobContext, ScriptJob } from './job.ts';
import { moveJob } from './move-jobs.ts';
import { discardJob } from './staging.ts';
import { swapJob } from './swap.ts';
import { removeTwin } from './twin.ts';

const SHARING_CACHE: readonly DataAction['kind'][] = ['backup', 'copy', 'forget'];

/** Creates the action's resources on the node, and returns the script to run. Rejects with a user-facing message. */
export async function prepareJob(action: DataAction, context: JobContext): Promise<ScriptJob> {
  const job = await jobFor(action, context);
  return SHARING_CACHE.includes(action.kind) ? { ...job, sharesCache: true } : job;
}

async function jobFor(action: DataAction, context: JobContext): Promise<ScriptJob> {
  switch (action.kind) {
    case 'backup':
      if (action.way === 'files') return fileBackupJob(action, context);
      return (action.isolated ? isolatedDumpJob : dumpJob)(action.way, action, context);
    case 'prove':
      return action.way === 'files' ? verifyFilesJob(action, context) : loadDumpJob(action.way, action, context);
    case 'stage':
      return action.way === 'files' ? stageFilesJob(action, context) : loadDumpJob(action.way, action, context);
    case 'restore':
      if (action.way === 'files') return moveJob(action, context);
      throw new Error('skep no longer restores a dump into the running server. Run the restore again');
    case 'undo':
      return action.way === 'files' ? moveJob(action, context) : legacyUndoJob(action, context);
    case 'copy':
    case 'aside':
      return moveJob(action, context);
    case 'swap':
      return swapJob(action, context);
    case 'discard':
      return discardJob(action, context);
    case 'forget':
      return {
        script: 'forget.sh',
        variables: { SKEP_SNAPSHOTS: action.backups.join(' '), ...(action.skipsPrune && { SKEP_SKIPS_PRUNE: '1' }) },
      };
  }
}

/** Removes what jobs create besides the data container, except staged data. Runs in `begin` and `end`. */
export async function removeJobResources(engine: Engine, manager: Engine, signal: AbortSignal): Promise<void> {
  await removeWatchdog(engine, signal);
  await removeTwin(engine, manager, signal);
}
