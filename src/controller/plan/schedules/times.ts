import type { CronTimes } from '../../../model/cluster-spec/cron.ts';
import { type Schedule, timesOf } from '../../../model/jobs/schedule.ts';

/** Parsed schedules, by text and time zone. Parsing takes a few ms, and every reconciliation needs the result. */
const scheduleCache = new Map<string, CronTimes>();
const MAX_CACHED_SCHEDULES = 1_000;

/** The start times of a schedule. Results are cached until the next start time. */
export function cachedStartTimes(schedule: Schedule, timeZone: string): CronTimes {
  const key = [schedule.timeZone ?? timeZone, schedule.text, schedule.isCronjobs].join(' ');
  const before = scheduleCache.get(key);
  if (before) return before;
  if (scheduleCache.size >= MAX_CACHED_SCHEDULES) scheduleCache.clear();
  const times = timesOf(schedule, timeZone);
  let kept: { readonly last: number | null; readonly next: number | null } | null = null;
  const around = (at: number) => {
    const isSame = kept !== null && (kept.last ?? at) <= at && at < (kept.next ?? Number.POSITIVE_INFINITY);
    if (!kept || !isSame) kept = { last: times.last(at), next: times.next(at) };
    return kept;
  };
  const starts: CronTimes = { last: (at) => around(at).last, next: (at) => around(at).next };
  scheduleCache.set(key, starts);
  return starts;
}

/** The number of starts after `from`, up to `to`. Stops at one above `MAX_COUNTED_RUNS`, because callers subtract the run that they start. */
export function countBetween(times: CronTimes, from: number, to: number): number {
  let count = 0;
  for (let at = times.next(from); at !== null && at <= to && count <= MAX_COUNTED_RUNS; at = times.next(at)) count += 1;
  return count;
}

/**
 * Caps the count shown to users. After a night of controller downtime, a job that runs every minute has missed hundreds
 * of runs.
 */
export const MAX_COUNTED_RUNS = 100;
