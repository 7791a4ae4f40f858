const DAY_MS = 86_400_000;

/** A time zone's local time, represented as if it were UTC, in ms since the epoch. */
export interface WallClock {
  /** The latest local time reached by `time`. It stays constant for an hour after clocks are set back. */
  readonly latestLocalTime: (time: number) => number;
  /** The first instant with this local time, or with a later one if clocks skipped it. */
  readonly firstInstantOf: (localTime: number) => number;
}

/** Creating a format takes longer than the rest of a schedule's evaluation, which every reconciliation does. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** Pure. Throws on an invalid time zone. Assumes at most one offset change per day, which holds for every zone. */
export function wallClockOf(timeZone: string): WallClock {
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  formats.set(timeZone, format);
  /** The UTC offset, in ms. */
  function utcOffsetAt(time: number): number {
    const [, sign, hours, minutes] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(time)) ?? [];
    return hours === undefined ? 0 : (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  }
  /** The instant at which the offset changes to its value at `to`. */
  function changeBetween(from: number, to: number): number {
    const after = utcOffsetAt(to);
    let low = from;
    let high = to;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (utcOffsetAt(middle) === after) high = middle;
      else low = middle;
    }
    return high;
  }
  return {
    latestLocalTime(time) {
      const before = utcOffsetAt(time - DAY_MS);
      const current = utcOffsetAt(time);
      return before > current
        ? Math.max(time + current, changeBetween(time - DAY_MS, time) + before - 1)
        : time + current;
    },
    firstInstantOf(localTime) {
      const from = localTime - DAY_MS;
      const to = localTime + DAY_MS;
      const before = utcOffsetAt(from);
      const after = utcOffsetAt(to);
      if (before === after) return localTime - before;
      const change = changeBetween(from, to);
      return localTime - before < change ? localTime - before : Math.max(change, localTime - after);
    },
  };
}
