import type { Absence } from '../../../model/declared.ts';
import type { ClusterRecord, Intent } from '../../../model/record.ts';
import type { PlanFacts } from '../situation.ts';

/** Maximum delay between a listing that misses a spec and the status that reports it. */
const MAX_STATUS_DELAY_MS = 2_000;

/**
 * The earliest time at which a cluster whose spec is missing may be deleted, in ms since the epoch. An unconfirmed
 * deletion must be announced in the status for the whole grace period. A pause, a hold or a controller stop restarts
 * that period, so that ending one never triggers an immediate deletion.
 */
export function deletionDueAt(
  record: ClusterRecord,
  { settled, settlesAt, firstMissedAt }: Absence,
  { announced }: Pick<PlanFacts, 'announced'>,
  now: number,
): number {
  const earliest = settled ? 0 : (settlesAt ?? now);
  if (!announced || confirmation(record)) return earliest;
  const { graceMs, deletesAt } = announced;
  const lastPauseEndedAt = pauseEndedAt(record, now);
  // An announced time stands if its whole grace period follows the last pause.
  if (deletesAt !== null && deletesAt - graceMs >= lastPauseEndedAt) return Math.max(deletesAt, earliest);
  const hasJustGoneMissing =
    !settled &&
    firstMissedAt !== null &&
    firstMissedAt >= lastPauseEndedAt &&
    now - firstMissedAt < MAX_STATUS_DELAY_MS;
  return hasJustGoneMissing ? earliest : Math.max(now + graceMs, earliest);
}

/**
 * The active pauses, longest first. Each operator has at most one, so nobody can shorten another's pause. A resume ends
 * them all.
 */
export function activePauses({ intents }: ClusterRecord, now: number): readonly Intent[] {
  const sinceLastResume = intents.slice(intents.findLastIndex(({ kind }) => kind === 'resume') + 1);
  const pauses = sinceLastResume.filter(({ kind }) => kind === 'pause');
  const endOf = ({ until }: Intent): number => until ?? Number.POSITIVE_INFINITY;
  return pauses
    .filter((pause) => pause === pauses.findLast(({ by }) => by === pause.by) && endOf(pause) > now)
    .sort((a, b) => (endOf(a) === endOf(b) ? 0 : endOf(b) - endOf(a)));
}

/** When the most recent pause ended, in ms since the epoch, or 0 if none is recorded. */
function pauseEndedAt({ intents }: ClusterRecord, now: number): number {
  const ends = intents.flatMap(({ kind, at, until }) =>
    kind === 'resume' ? at : kind === 'pause' ? (until ?? []) : [],
  );
  return Math.max(0, ...ends.filter((end) => end <= now));
}

/**
 * The operator's request (intent) that confirms the cluster's deletion. Null if there is none, or a later pause has
 * revoked it.
 */
export function confirmation({ intents }: ClusterRecord): Intent | null {
  const last = intents.findLast(({ kind }) => kind === 'confirm' || kind === 'pause');
  return last?.kind === 'confirm' ? last : null;
}
