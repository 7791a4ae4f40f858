import { fail, type Result } from '../../base/result.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import { BrokenWorld } from './world-store.ts';

/** The only place that converts world file errors to a `Problem`. Any other error is a bug and is rethrown. */
export function problemOf(cluster: ClusterName | null, error: unknown): Problem {
  const subject = cluster === null ? 'the simulated worlds' : `the simulated world of ${cluster}`;
  if (error instanceof BrokenWorld) return { kind: 'unreachable', what: subject, detail: error.message };
  const code = (error as NodeJS.ErrnoException | null)?.code;
  if (code === 'ENOSPC')
    return { kind: 'no-capacity', what: 'no disk space is left for the state file of the simulated cluster' };
  if (typeof code === 'string' && /^E[A-Z]+$/.test(code)) return { kind: 'unreachable', what: subject, detail: code };
  throw error;
}

export const NO_ENGINE = 'a simulated world has no engine';

export const gone = (what: string): Result<never, Problem> => fail({ kind: 'gone', what });
export const conflict = (what: string): Result<never, Problem> => fail({ kind: 'conflict', what });
export const unreachableResult = (what: string, detail: string): Result<never, Problem> =>
  fail({ kind: 'unreachable', what, detail });
export const leaderless = (): Result<never, Problem> =>
  fail({ kind: 'no-leader', detail: 'The swarm does not have a leader.' });
