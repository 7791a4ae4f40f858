import type { Engine } from '../../../docker/engine.ts';
import type { DataAct } from '../../../model/data/data-work.ts';
import { databaseJob } from './database-jobs.ts';
import { fileBackupJob } from './file-backup.ts';
import type { Job, JobContext } from './job.ts';
import { moveJob } from './move-jobs.ts';
import { discardJob } from './staging.ts';
import { swapJob } from './swap.ts';
import { removeTrial } from './trial.ts';

/** Prepares what the act needs on the node, and returns the script to run. Rejects with a message for the user. */
export async function prepareJob(act: DataAct, context: JobContext): Promise<Job> {
  switch (act.kind) {
    case 'backup':
      return act.way === 'files' ? fileBackupJob(act, context) : databaseJob(act, context);
    case 'prove':
      return databaseJob(act, context);
    case 'restore':
    case 'undo':
      return act.way === 'files' ? moveJob(act, context) : databaseJob(act, context);
    case 'copy':
    case 'aside':
      return moveJob(act, context);
    case 'stage':
      throw new Error(`${act.kind} is not supported`);
    case 'swap':
      return swapJob(act, context);
    case 'discard':
      return discardJob(act, context);
    case 'forget':
      return { script: 'forget.sh', variables: { SKEP_SNAPSHOTS: act.backups.join(' ') } };
  }
}

/** Removes what jobs create besides the data container, except staged data. Runs in `begin` and `end`. */
export async function removeJobResources(engine: Engine, _manager: Engine, signal: AbortSignal): Promise<void> {
  await removeTrial(engine, signal);
}
