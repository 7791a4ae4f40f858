import { ON_SERVER } from '../commands.ts';
import { commandStep, type NextStep } from '../diagnosis.ts';

/** Reads the final snapshot of a move, which `skep restore` cannot use. */
export const saveSnapshotStep = (condition: string, snapshot: string): NextStep =>
  commandStep(
    `${condition} save that snapshot: `,
    ON_SERVER.saveSnapshot(snapshot),
    ' (docs/guides/moves.md#recover-the-final-snapshot)',
  );
