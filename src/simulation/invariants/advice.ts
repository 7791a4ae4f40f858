import type { FollowedAdvice, Invariant, Violation } from '../trace.ts';

/** A suggested command may be refused because the state has changed. skep must then stop suggesting it. */
const MAX_REFUSALS = 3;
/** Maximum age of a status if one more observation fails after the swarm recovers (`controller/loop/backoff.ts`). */
const STALE_MS = 120_000;

/** L5: skep repeatedly suggests a command, refuses it each time, and offers no alternative. */
export const L5: Invariant = ({ entries }) => {
  /** The times at which each command was refused since it was last accepted. */
  const refused = new Map<string, readonly number[]>();
  return entries
    .filter((entry): entry is FollowedAdvice => entry.kind === 'followed')
    .flatMap(({ at, command, refusal, goesOn }): readonly Violation[] => {
      const times = refusal === null || goesOn ? [] : [...(refused.get(command) ?? []), at];
      refused.set(command, times);
      const isStill = (last: readonly number[]): boolean =>
        last.length >= MAX_REFUSALS && (last.at(-1) ?? 0) - (last[0] ?? 0) >= STALE_MS;
      return isStill(times) && !isStill(times.slice(0, -1))
        ? [
            {
              invariant: 'L5',
              at,
              why: `skep advises ${command} and then refuses it, without an alternative: ${refusal}`,
            },
          ]
        : [];
    });
};
