import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import type { Move } from '../../../model/data/move.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Limits the waits of a rollout's move, which nobody watches, and which blocks every backup in the cluster. skep cannot
 * measure the progress of a copy, so a running container counts as progress.
 */

/** Longer than a reboot, or a restart of an engine or of sshd. */
const MAX_UNOBSERVED_MS = 10 * 60_000;
/** The same limit as for a backup. */
const MAX_PHASE_MS = 86_400_000;

/** The move with the result of this reconciliation's attempt to observe its work. The same object if nothing changes. */
export function withObservation(move: Move, { record, data, now }: LiveSituation): Move {
  if (!move.rollout || !record.backups?.work || !data) return move;
  const { unobservedSince, ...observed } = move;
  if (data.helper.ok) return unobservedSince === undefined ? move : observed;
  return unobservedSince === undefined ? { ...move, unobservedSince: now } : move;
}

/**
 * Why the move no longer waits for its phase, or null. `unobservedSince` outlasts a cancellation, so the cleanup on a
 * node that was already unobservable ends at once.
 */
export function reasonToStopWaiting(move: Move, isAborted: boolean, situation: LiveSituation): string | null {
  const { record, data, now } = situation;
  const { rollout, unobservedSince, since } = move;
  const work = record.backups?.work;
  if (!rollout || !work) return null;
  if (data && !data.helper.ok && unobservedSince !== undefined) {
    const cause = describeProblem(data.helper.problem);
    if (now - unobservedSince >= MAX_UNOBSERVED_MS)
      return `skep could not observe the work on ${work.machine} for ${describeDuration(MAX_UNOBSERVED_MS)}: ${cause}`;
    if (isAborted) return `skep cannot observe the work on ${work.machine}: ${cause}`;
  }
  return now - since >= MAX_PHASE_MS ? `the work on ${work.machine} did not finish within a day` : null;
}

/** The move of a phase that has timed out. Its cleanup does not wait for an unobservable node either. */
export const withoutPatience = (move: Move): Move => ({ ...move, unobservedSince: move.unobservedSince ?? move.since });
