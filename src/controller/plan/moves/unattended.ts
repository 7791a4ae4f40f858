import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { describeProblem } from '../../../model/problem.ts';
import { describeUnobserved, MAX_UNOBSERVED_MS, withUnobservedSince } from '../data-work.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Limits the waits of a rollout's move, and of the cleanup after any move. Nobody watches those, and they block every backup
 * in the cluster. skep cannot measure the progress of a copy, so a running container counts as progress.
 */

/** The same limit as for a backup. */
const MAX_PHASE_MS = 86_400_000;
/** Longer than a usual `stop_grace_period`. */
const MAX_RETURN_MS = 10 * 60_000;

/** `skep move` exits before the cleanup, which no request can cancel. */
const isUnattended = ({ rollout, phase }: Move): boolean =>
  rollout !== undefined || phase === 'aside' || phase === 'tidy';

/** The move with the result of this reconciliation's attempt to observe its work. The same object if nothing changes. */
export const withObservation = (move: Move, situation: LiveSituation): Move =>
  isUnattended(move) && situation.record.backups?.work ? withUnobservedSince(move, situation) : move;

/**
 * Why the move no longer waits for its phase, or null. `unobservedSince` outlasts a cancellation, so the cleanup on a
 * node that was already unobservable ends at once.
 */
export function reasonToStopWaiting(move: Move, isAborted: boolean, situation: LiveSituation): string | null {
  const { record, data, now } = situation;
  const { unobservedSince, since } = move;
  const work = record.backups?.work;
  if (!isUnattended(move)) return null;
  if (!work) return now - since >= MAX_PHASE_MS ? `its phase ${move.phase} did not end within a day` : null;
  if (data && !data.helper.ok && unobservedSince !== undefined) {
    if (now - unobservedSince >= MAX_UNOBSERVED_MS) return describeUnobserved(work, data.helper.problem);
    if (isAborted) return `skep cannot observe the work on ${work.machine}: ${describeProblem(data.helper.problem)}`;
  }
  return now - since >= MAX_PHASE_MS ? `the work on ${work.machine} did not finish within a day` : null;
}

/** The move of a phase that has timed out. Its cleanup does not wait for an unobservable node either. */
export const withoutPatience = (move: Move): Move => ({ ...move, unobservedSince: move.unobservedSince ?? move.since });

/**
 * The hold for a rollout's move that no cancellation can end, because it has yet to start its services again. Otherwise
 * null. Every other phase has been canceled or has timed out by then.
 */
export function stalledMoveHold(move: Move, { now }: LiveSituation): Hold | null {
  const { rollout, phase, since, service, from, to, why } = move;
  const limitMs = phase === 'return' ? MAX_RETURN_MS : MAX_PHASE_MS + MAX_RETURN_MS;
  if (!rollout || phase === 'over' || now - since < limitMs) return null;
  const node = why === undefined ? to : from;
  return {
    reason: 'ReplacementHeld',
    what: `end the move of ${service}`,
    why: `skep has tried to start ${servicesInMove(move).join(', ')} on ${node} since ${formatUtcTime(since)}, and no backup runs meanwhile${why === undefined ? '' : `. The move was canceled: ${why}`}`,
    ...clearedBy(
      `make sure that the managers accept updates of services, and that the previous containers on ${from} have exited`,
    ),
  };
}
