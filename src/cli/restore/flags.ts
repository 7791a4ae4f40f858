import type { SnapshotQuery } from '../../restore/choose-snapshot.ts';
import type { WaitFlags } from '../backup/wait-flags.ts';

export interface RestoreFlags extends WaitFlags, SnapshotQuery {
  readonly to?: string;
  readonly lostNode?: string;
  readonly dropDatabases?: true;
  readonly ignoreErrors?: true;
  readonly exclude?: readonly string[];
  readonly empty?: true;
  readonly undo?: true;
  readonly yesIKnow?: string;
}
