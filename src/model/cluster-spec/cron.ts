import { Cron } from 'croner';
import { isoTime } from '../iso-time.ts';
import { shorten } from '../shorten.ts';
import { DESCRIPTORS, fieldsOf, intervalOf, splitTimeZone } from './cron-syntax.ts';
import { nearest } from './suggest.ts';
import { timeZoneError } from './time-zone.ts';
import { type WallClock, wallClockOf } from './wall-clock.ts';

/** The one cron dialect, for jobs, backups and maintenance windows. See docs/reference/cron.md. */

/** The times of a schedule, in ms since the epoch. */
export interface CronTimes {
  /** The last start at or before `time`. Null: there is none. */
  readonly last: (time: number) => number | null;
  /** The first start after `time`. Null: there is none. */
  readonly next: (time: number) => number | null;
}

const ALLOWED = 'allowed: minute, hour, day of month, month and day of week, such as 0 2 * * 2,4; @daily; @every 6h';
/** Validation searches from this fixed time, so that its result does not depend on the date: 1 January 2026, UTC. */
const REFERENCE = 1_767_225_600_000;
/** The smallest unit of time in cron. */
const SECOND_MS = 1_000;

/**
 * Pure: reads no clock. Throws on a schedule that `cronError` rejects. A start in the hour that daylight saving time skips
 * happens right after the change. A start in the repeated hour happens once, unless the hour field is `*`.
 * @param defaultTimeZone used unless the schedule starts with `CRON_TZ=`
 */
export function startsOf(schedule: string, defaultTimeZone: string): CronTimes {
  const { timeZone, expression } = splitTimeZone(schedule);
  const everyMs = intervalOf(expression);
  if (everyMs === null) return calendarStarts(fieldsOf(expression), timeZone ?? defaultTimeZone);
  // Aligned to the epoch, so that a restart of the controller does not shift the times.
  return {
    last: (time) => Math.floor(time / everyMs) * everyMs,
    next: (time) => (Math.floor(time / everyMs) + 1) * everyMs,
  };
}

function calendarStarts(fields: readonly string[], timeZone: string): CronTimes {
  const isHourly = fields.at(-4) === '*';
  const cron = new Cron(fields.join(' '), { timezone: isHourly ? timeZone : 'UTC', paused: true });
  const { latestLocalTime, firstInstantOf } = isHourly ? IDENTITY_WALL_CLOCK : wallClockOf(timeZone);
  const toTimestamp = (start: { getTime(): number } | null | undefined): number | null =>
    start ? firstInstantOf(start.getTime()) : null;
  const nextSecond = (time: number): number => Math.floor(time / SECOND_MS + 1) * SECOND_MS;
  return {
    // The library only finds starts before the second that it is given.
    last: (time) => toTimestamp(cron.previousRuns(1, isoTime(nextSecond(latestLocalTime(time))))[0]),
    next: (time) => toTimestamp(cron.nextRun(isoTime(latestLocalTime(time)))),
  };
}

const IDENTITY_WALL_CLOCK: WallClock = { latestLocalTime: (time) => time, firstInstantOf: (time) => time };

/** Why a schedule is invalid, and what is allowed. Null: it is valid. */
export function cronError(schedule: string): string | null {
  const cached = errorCache.get(schedule);
  if (cached !== undefined) return cached;
  if (errorCache.size >= MAX_CACHED) errorCache.clear();
  const error = findError(schedule);
  errorCache.set(schedule, error);
  return error;
}

/** Validation takes a millisecond, and every reconciliation reads the schedules of all jobs. */
const errorCache = new Map<string, string | null>();
const MAX_CACHED = 1_000;

function findError(schedule: string): string | null {
  const { timeZone, expression } = splitTimeZone(schedule);
  const zoneError = timeZone === null ? null : timeZoneError(timeZone);
  if (zoneError !== null || intervalOf(expression) !== null) return zoneError;
  const quoted = JSON.stringify(shorten(expression));
  if (/^@every\b/.test(expression))
    return `${quoted} has no valid interval (allowed: a duration such as 90s, 15m or 1h30m)`;
  if (expression.startsWith('@') && !DESCRIPTORS.has(expression)) {
    const names = [...DESCRIPTORS.keys()];
    const suggestion = nearest(expression, names);
    return `${quoted} is not a known schedule (allowed: ${names.join(', ')}, @every 6h${suggestion ? `; did you mean ${suggestion}?` : ''})`;
  }
  const { length } = fieldsOf(expression);
  if (length !== 5 && length !== 6) return `${quoted} needs 5 fields, or 6 with seconds first (${ALLOWED})`;
  try {
    const matches = startsOf(expression, 'UTC').next(REFERENCE) !== null;
    return matches ? null : `${quoted} never matches (allowed: a date that exists)`;
  } catch (error) {
    const reason = error instanceof Error ? error.message.replace(/^CronPattern: /, '') : String(error);
    return `${quoted} is not a valid cron expression: ${shorten(reason, 160)} (${ALLOWED})`;
  }
}
