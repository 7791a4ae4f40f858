import { fail, type Result } from '../base/result.ts';
import { type Diagnosis, sentenceOf } from './diagnosis.ts';
import type { UnreachableCause } from './hosts/unreachable-cause.ts';

/** Every failure that a provider or swarm can return. Providers use `unreachable` for anything not covered. */
export type Problem =
  /** The resource no longer exists: the observation was stale. */
  | { readonly kind: 'gone'; readonly what: string }
  /** The resource changed after it was observed ("update out of sequence", a failed compare-and-set). Plan again. */
  | { readonly kind: 'conflict'; readonly what: string }
  /**
   * The request was rate limited. `what` names the service and its message if it specified the delay. Otherwise the
   * delay is skep's estimate.
   */
  | { readonly kind: 'throttled'; readonly retryAfterMs: number; readonly what?: string }
  /** Out of addresses, disk space or instances. */
  | { readonly kind: 'no-capacity'; readonly what: string }
  /**
   * No response, or a timeout. The request may still have taken effect. `silence`: the SSH diagnosis, if skep connects
   * over SSH. `isAnswer`: there was a response, but it was an error. `isTimeout`: a Docker API request timed out, which
   * does not show that the daemon is down.
   */
  | {
      readonly kind: 'unreachable';
      readonly what: string;
      readonly detail: string;
      readonly silence?: UnreachableCause;
      readonly isAnswer?: true;
      readonly isTimeout?: true;
    }
  /** The swarm reported that it has no leader: the quorum is lost or an election is in progress. */
  | { readonly kind: 'no-leader'; readonly detail: string }
  /** The resource exists but cannot be read: a newer skep wrote it, or it is corrupt. */
  | { readonly kind: 'unreadable'; readonly what: string; readonly detail: string }
  /**
   * The request was understood and rejected. Retrying does not help until `field` (a spec path) or something external
   * changes. `diagnosis`: the parts of `detail`, if it has advice.
   */
  | {
      readonly kind: 'refused';
      readonly field: string | null;
      readonly detail: string;
      readonly diagnosis?: Diagnosis;
    };

/** The return type of provider and swarm calls. */
export type AsyncResult<T = void> = Promise<Result<T, Problem>>;

/** @param field see `Problem` */
export const refusalProblem = (why: string | Diagnosis, field: string | null): Problem =>
  typeof why === 'string'
    ? { kind: 'refused', field, detail: why }
    : { kind: 'refused', field, detail: sentenceOf(why), diagnosis: why };

export const refused = (why: string | Diagnosis, field: string | null = null): Result<never, Problem> =>
  fail(refusalProblem(why, field));

export type Retry =
  | { readonly when: 'now' }
  /** `isExact`: retry after exactly this delay, not after a longer backoff. */
  | { readonly when: 'after'; readonly ms: number; readonly isExact: boolean }
  | { readonly when: 'backoff' };

/** The retry policy for each kind of problem. The compiler requires a case for every new kind. */
export function retryFor(problem: Problem): Retry {
  switch (problem.kind) {
    case 'gone':
    case 'conflict':
      return { when: 'now' };
    case 'throttled':
      return { when: 'after', ms: problem.retryAfterMs, isExact: problem.what !== undefined };
    case 'no-capacity':
    case 'unreachable':
    case 'no-leader':
    case 'unreadable':
    case 'refused':
      return { when: 'backoff' };
  }
}

export const isTimeout = (problem: Problem | null): boolean =>
  problem?.kind === 'unreachable' && problem.isTimeout === true;

/** The remote side's message, for sentences that already name the remote side. */
export const detailOf = (problem: Problem): string => ('detail' in problem ? problem.detail : describeProblem(problem));

/** A one-line description. Contains no secrets, because adapters put none in a problem. */
export function describeProblem(problem: Problem): string {
  switch (problem.kind) {
    case 'gone':
      return `${problem.what} no longer exists`;
    case 'conflict':
      return `${problem.what} was changed concurrently by something else`;
    case 'throttled': {
      const wait = `${Math.ceil(problem.retryAfterMs / 1000)} s`;
      if (problem.what) return `${problem.what}; skep retries in ${wait}`;
      return `skep was rate limited and must wait ${wait}`;
    }
    case 'no-capacity':
      return `insufficient capacity: ${problem.what}`;
    case 'unreachable':
      return `${problem.what} ${problem.isAnswer ? 'returned an error' : 'is unreachable'}: ${problem.detail}`;
    case 'no-leader':
      // Docker's own message only repeats this.
      return `the swarm has no leader${problem.detail === 'The swarm does not have a leader.' ? '' : `: ${problem.detail}`}`;
    case 'unreadable':
      return `${problem.what} cannot be read: ${problem.detail}`;
    case 'refused':
      return problem.field ? `${problem.field}: ${problem.detail}` : problem.detail;
  }
}
