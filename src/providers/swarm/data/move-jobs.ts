import type { DataAct } from '../../../model/data/data-work.ts';
import type { Job, JobContext } from './job.ts';
import { quoted } from './quoted.ts';
import { GENERATED_PRELUDE } from './scripts.ts';
import { mountsFor } from './sources.ts';
import { asideScript, copyScript, filesRestoreScript, filesUndoScript, MOVING } from './volume-scripts.ts';

type MoveAct = Extract<DataAct, { kind: 'copy' | 'aside' } | { kind: 'restore' | 'undo'; way: 'files' }>;

export function moveJob(act: MoveAct, context: JobContext): Job {
  const { sources } = act;
  const mayBeInUse = act.kind === 'copy' && act.round !== 'last';
  return {
    script: 'generated.sh',
    generated: `${GENERATED_PRELUDE}${scriptOf(act, context)}`,
    mounts: mountsFor(sources),
    ...(!mayBeInUse && { exclusive: { sources, ...('isAhead' in act && { except: context.service }) } }),
  };
}

function scriptOf(act: MoveAct, { cluster, service }: JobContext): string {
  const tag = `cluster=${cluster}`;
  switch (act.kind) {
    case 'restore':
      return filesRestoreScript(act);
    case 'undo':
      return filesUndoScript(act);
    case 'copy':
      return `contact create\n${copyScript(act, service, tag)}`;
    case 'aside': {
      // This is the last act of a move, so its copies are no longer needed. The repository may refuse to remove them.
      const forget = `forget --host ${quoted(service)} --tag ${quoted(`${tag},${MOVING}`)} --unsafe-allow-remove-all`;
      return `${asideScript(act.sources, act.mark)}\ntimeout 60 restic --quiet --no-cache ${forget} >/dev/null 2>&1\nexit 0`;
    }
  }
}
