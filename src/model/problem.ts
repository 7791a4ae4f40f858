import { fail, type Result } from '../base/result.ts';
import type { Silence } from './hosts/silence.ts';

/**
 * All answers of providers and swarms other than yes. The list is complete: a provider uses `unreachable` for anything
 * else.
 */
export type Problem =
  /** The thing is gone: what skep saw was old. */
  | { readonly kind: 'gone'; readonly what: string }
  /** Something else changed it after skep looked ("update out of sequence", a lost compare-and-set). Plan again. */
  | { readonly kind: 'conflict'; readonly what: string }
  /**
   * The receiver asks for fewer requests. `what`: who that is and what it said, where it named the time itself. Without it the
   * time is skep's guess.
   */
  | { readonly kind: 'throttled'; readonly retryAfterMs: number; readonly what?: string }
  /** There is no room: no addresses, disk or instances. */
  | { readonly kind: 'no-capacity'; readonly what: string }
  /**
   * There was no answer, or none in time. The request may still have taken effect. `silence`: what ssh tells of the
   * server, if skep goes there by ssh. `isAnswer`: it did answer, with an error of its own.
   */
  | {
      readonly kind: 'unreachable';
      readonly what: string;
      readonly detail: string;
      readonly silence?: Silence;
      readonly isAnswer?: true;
    }
  /** The swarm answered that it has no leader: its quorum is lost or an election runs. */
  | { readonly kind: 'no-leader'; readonly detail: string }
  /** The thing is there and this skep cannot read it: a newer skep wrote it, or it is damaged. */
  | { readonly kind: 'unreadable'; readonly what: string; readonly detail: string }
  /**
   * The receiver understood the request and refused it. Asking again does not help until `field` (a spec path) or
   * something outside changes.
   */
  | { readonly kind: 'refused'; readonly field: string | null; readonly detail: string };

/** What calls of providers and swarms return. */
export type Answer<T = void> = Promise<Result<T, Problem>>;

/** @param field see `Problem` */
export const refused = (detail: string, field: string | null = null): Result<never, Problem> =>
  fail({ kind: 'refused', field, detail });

export type Retry =
  | { readonly when: 'now' }
  /** `isExact`: then, and not after a longer back-off. */
  | { readonly when: 'after'; readonly ms: number; readonly isExact: boolean }
  | { readonly when: 'backoff' };

/** When to try again after each kind of problem. The compiler asks for an answer here for every new kind. */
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

/** How such a problem begins, for people. */
export const NO_LEADER = 'the swarm has no leader';

/** What the other side said. For sentences that name by themselves who was asked. */
export const detailOf = (problem: Problem): string => ('detail' in problem ? problem.detail : describeProblem(problem));

/** One line for people. It never has a secret in it, since adapters put none into a problem. */
export function describeProblem(problem: Problem): string {
  switch (problem.kind) {
    case 'gone':
      return `${problem.what} is gone`;
    case 'conflict':
      return `${problem.what} was changed by something else meanwhile`;
    case 'throttled': {
      const wait = `${Math.ceil(problem.retryAfterMs / 1000)} s`;
      if (problem.what) return `${problem.what}; skep asks again in ${wait}`;
      return `skep was asked to send fewer requests and to wait ${wait}`;
    }
    case 'no-capacity':
      return `no room: ${problem.what}`;
    case 'unreachable':
      return `${problem.what} ${problem.isAnswer ? 'answers' : 'does not answer'}: ${problem.detail}`;
    case 'no-leader':
      return `${NO_LEADER}: ${problem.detail}`;
    case 'unreadable':
      return `${problem.what} cannot be read: ${problem.detail}`;
    case 'refused':
      return problem.field ? `${problem.field}: ${problem.detail}` : problem.detail;
  }
}
