import { describeDuration } from '../model/cluster-spec/duration.ts';

/** `14:02:11+01:00`, in the local time zone. The offset is shown because nearby messages use UTC. */
export const timeOfDay = (ms: number, minutesEast?: number): string =>
  (/ (.+)/.exec(dayAndTime(ms, minutesEast))?.[1] ?? '').replace(/ UTC$/, 'Z').replace(' UTC', '');

/** `2026-11-21 14:02:11 UTC+01:00`. `minutesEast` is the UTC offset, and defaults to the local time zone. */
export function dayAndTime(ms: number, minutesEast = -new Date(ms).getTimezoneOffset()): string {
  const [day, time] = new Date(ms + minutesEast * 60_000).toISOString().split(/[T.]/);
  const hours = Math.floor(Math.abs(minutesEast) / 60);
  const minutes = Math.abs(minutesEast) % 60;
  const offset = [hours, minutes].map((n) => String(n).padStart(2, '0')).join(':');
  return `${day} ${time} UTC${minutesEast === 0 ? '' : `${minutesEast < 0 ? '-' : '+'}${offset}`}`;
}

/** `3m20s`; the two largest units are enough. */
export function span(since: number, now: number): string {
  const units = describeDuration(Math.max(0, now - since)).match(/\d+[a-z]+/g) ?? [];
  return units.slice(0, 2).join('');
}

/** `3m20s ago` */
export const ago = (since: number, now: number): string =>
  now - since < 1_000 ? 'just now' : `${span(since, now)} ago`;
