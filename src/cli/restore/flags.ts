import type { RestoreQuery } from '../../operations/restore/plan-restores.ts';
import type { WaitFlags } from '../backup/wait-flags.ts';

export interface RestoreFlags extends WaitFlags, RestoreQuery {
  readonly dropDatabases?: true;
  readonly ignoreErrors?: true;
  readonly empty?: true;
  readonly undo?: true;
  readonly yesIKnow?: string;
}
