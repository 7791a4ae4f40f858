import { ON_SERVER } from '../commands.ts';
import { commandStep, type NextStep } from '../diagnosis.ts';

/** Stands for the ID of a final copy that a canceled move had started, and whose result skep did not observe. */
export const UNKNOWN_SNAPSHOT = 'unknown';

const GUIDE = ' (docs/guides/moves.md#recover-the-final-snapshot)';

/** Reads the snapshot of the last round of a move that was canceled before its final copy. */
export const saveRoundStep = (snapshot: string): NextStep =>
  commandStep(
    'the canceled move left a copy of the files of the running service. It is later than any backup, but may be inconsistent. Before you use older data or none, save that snapshot: ',
    ON_SERVER.saveSnapshot(snapshot),
    ' (docs/guides/moves.md#recover-an-earlier-snapshot)',
  );

/** Reads the final snapshot of a move, which `skep restore` cannot use. If its ID is unknown, the step looks for it instead. */
export const saveSnapshotStep = (condition: string, snapshot: string): NextStep =>
  snapshot === UNKNOWN_SNAPSHOT
    ? commandStep(
        'the canceled move may have uploaded a final copy with later writes. Before you use older data or none, look for that snapshot: ',
        ON_SERVER.listFinalCopies(),
        GUIDE,
      )
    : commandStep(`${condition} save that snapshot: `, ON_SERVER.saveSnapshot(snapshot), GUIDE);
