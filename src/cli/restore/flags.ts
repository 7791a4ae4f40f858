import type { WaitFlags } from '../backup/wait-flags.ts';

export interface RestoreFlags extends WaitFlags {
  /** In ms since the epoch. */
  readonly at?: number;
  readonly to?: string;
  readonly lostNode?: string;
  readonly fromCluster?: string;
  readonly fromService?: string;
  readonly dropDatabases?: true;
  readonly ignoreErrors?: true;
  readonly exclude?: readonly string[];
  readonly empty?: true;
  readonly undo?: true;
  readonly yesIKnow?: string;
}
