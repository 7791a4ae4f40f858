import { type CronTimes, startsOf } from '../../../model/cluster-spec/cron.ts';
import { type Schedule, timesOf } from '../../../model/jobs/schedule.ts';

/** Parsed schedules, by text and time zone. Parsing takes a few ms, and every reconciliation needs the result. */
const scheduleCache = new Map<string, CronTimes>();
const MAX_CACHED_SCHEDULES = 1_000;

/** The start times of a job's schedule, in its own time zone or else in `timeZone`. */
export const cachedStartTimes = (schedule: Schedule, timeZone: string): CronTimes =>
  cachedTimesOf([schedule.timeZone ?? timeZone, schedule.text, schedule.isCronjobs].join(' '), () =>
    timesOf(schedule, timeZone),
  );

/** The start times of a schedule in the cluster spec. */
export const cachedStartsOf = (schedule: string, timeZone: string): CronTimes =>
  cachedTimesOf(`${timeZone} ${schedule}`, () => startsOf(schedule, timeZone));

/**
 * The start times of a schedule, parsed once for each `key`. The results of `last` and `next` are cached too, until the
 * next start time.
 */
function cachedTimesOf(key: string, parse: () => CronTimes): CronTimes {
  const cached = scheduleCache.get(key);
  if (cached) return cached;
  if (scheduleCache.size >= MAX_CACHED_SCHEDULES) scheduleCache.clear();
  const times = parse();
  let interval: { readonly last: number | null; readonly next: number | null } | null = null;
  const intervalAround = (timestamp: number) => {
    const isCacheValid =
      interval !== null &&
      (interval.last ?? timestamp) <= timestamp &&
      timestamp < (interval.next ?? Number.POSITIVE_INFINITY);
    if (!interval || !isCacheValid) interval = { last: times.last(timestamp), next: times.next(timestamp) };
    return interval;
  };
  const cachedTimes: CronTimes = {
    last: (timestamp) => intervalAround(timestamp).last,
    next: (timestamp) => intervalAround(timestamp).next,
  };
  scheduleCache.set(key, cachedTimes);
  return cachedTimes;
}

/**
 * The number of scheduled starts after `from`, up to and including `to`. Counting stops at one above
 * `MAX_COUNTED_RUNS`, because callers subtract the run that they start.
 */
export function countBetween(times: CronTimes, from: number, to: number): number {
  let count = 0;
  for (
    let timestamp = times.next(from);
    timestamp !== null && timestamp <= to && count <= MAX_COUNTED_RUNS;
    timestamp = times.next(timestamp)
  )
    count += 1;
  return count;
}

/**
 * Caps the count shown to users. After a night of controller downtime, a job that runs every minute has missed hundreds
 * of runs.
 */
export const MAX_COUNTED_RUNS = 100;
