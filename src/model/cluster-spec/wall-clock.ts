const DAY_MS = 86_400_000;

/** A time zone's local time, represented as if it were UTC, in ms since the epoch. */
export interface WallClock {
  /** The latest local time reached by `at`. It stays constant for an hour after clocks are set back. */
  readonly reached: (at: number) => number;
  /** The first instant with this local time, or with a later one if clocks skipped it. */
  readonly firstAt: (shown: number) => number;
}

/** Pure. Throws on an invalid time zone. Assumes at most one offset change per day, which holds for every zone. */
export function wallClockOf(timeZone: string): WallClock {
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  /** The UTC offset, in ms. */
  function aheadAt(at: number): number {
    const [, sign, hours, minutes] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(at)) ?? [];
    return hours === undefined ? 0 : (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  }
  /** The instant at which the offset changes to its value at `to`. */
  function changeBetween(from: number, to: number): number {
    const after = aheadAt(to);
    let [low, high] = [from, to];
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (aheadAt(middle) === after) high = middle;
      else low = middle;
    }
    return high;
  }
  return {
    reached(at) {
      const [before, now] = [aheadAt(at - DAY_MS), aheadAt(at)];
      return before > now ? Math.max(at + now, changeBetween(at - DAY_MS, at) + before - 1) : at + now;
    },
    firstAt(shown) {
      const [from, to] = [shown - DAY_MS, shown + DAY_MS];
      const [before, after] = [aheadAt(from), aheadAt(to)];
      if (before === after) return shown - before;
      const change = changeBetween(from, to);
      return shown - before < change ? shown - before : Math.max(change, shown - after);
    },
  };
}
