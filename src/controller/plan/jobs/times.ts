import type { Starts } from '../../../model/cluster-spec/cron.ts';
import { type Schedule, timesOf } from '../../../model/jobs/schedule.ts';

/** Parsed schedules, by text and time zone. Parsing takes a few ms, and every reconciliation needs the result. */
const known = new Map<string, Starts>();
const MOST_KNOWN = 1_000;

/** The start times of a schedule. Results are cached until the next start time. */
export function keptTimes(schedule: Schedule, timeZone: string): Starts {
  const key = [schedule.timeZone ?? timeZone, schedule.text, schedule.isCronjobs].join(' ');
  const before = known.get(key);
  if (before) return before;
  if (known.size >= MOST_KNOWN) known.clear();
  const times = timesOf(schedule, timeZone);
  let kept: { readonly last: number | null; readonly next: number | null } | null = null;
  const around = (at: number) => {
    const isSame = kept !== null && (kept.last ?? at) <= at && at < (kept.next ?? Number.POSITIVE_INFINITY);
    if (!kept || !isSame) kept = { last: times.last(at), next: times.next(at) };
    return kept;
  };
  const starts: Starts = { last: (at) => around(at).last, next: (at) => around(at).next };
  known.set(key, starts);
  return starts;
}

/** The number of starts after `from`, up to `to`. Stops at one above `MOST_COUNTED`, because callers subtract the run that they start. */
export function countBetween(times: Starts, from: number, to: number): number {
  let count = 0;
  for (let at = times.next(from); at !== null && at <= to && count <= MOST_COUNTED; at = times.next(at)) count += 1;
  return count;
}

/**
 * Caps the count shown to users. After a night of controller downtime, a job that runs every minute has missed hundreds
 * of runs.
 */
export const MOST_COUNTED = 100;
