import { SKEP } from '../../model/commands.ts';
import type { FollowedAdvice, Invariant, Violation } from '../trace.ts';

/** A suggested command may be refused because the state has changed. skep must then stop suggesting it. */
const MAX_REFUSALS = 3;
/** Maximum age of a status if one more observation fails after the swarm recovers (`controller/loop/backoff.ts`). */
const STALE_MS = 120_000;

/** skep repeatedly suggests a command, refuses it each time, and offers no alternative. */
const refusedAdvice: Invariant = ({ entries }) => {
  /** The times at which each command was refused since it was last accepted. */
  const refused = new Map<string, readonly number[]>();
  return entries
    .filter((entry): entry is FollowedAdvice => entry.kind === 'followed')
    .flatMap(({ at, command, refusal, offersAlternative }): readonly Violation[] => {
      const times = refusal === null || offersAlternative ? [] : [...(refused.get(command) ?? []), at];
      refused.set(command, times);
      const isPersistent = (refusals: readonly number[]): boolean =>
        refusals.length >= MAX_REFUSALS && (refusals.at(-1) ?? 0) - (refusals[0] ?? 0) >= STALE_MS;
      return isPersistent(times) && !isPersistent(times.slice(0, -1))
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

/** An operator has set `moveData` as a hold advised, and the rollout does not finish. Those schedules fail no machine. */
const unfinishedRollouts: Invariant = ({ entries, end }) =>
  end?.worlds.flatMap(({ cluster, record }) => {
    const optIn = SKEP.update(cluster, 'spec.rollout.moveData', true);
    const isFollowed = entries.some(
      (entry) => entry.kind === 'followed' && entry.command === optIn && entry.refusal === null,
    );
    const why = `${cluster}: the rollout does not finish after the advised ${optIn}`;
    return isFollowed && record?.rollout ? [{ invariant: 'L5', at: end.at, why }] : [];
  }) ?? [];

/** L5: following skep's advice leads nowhere. */
export const L5: Invariant = (trace) => [...refusedAdvice(trace), ...unfinishedRollouts(trace)];
