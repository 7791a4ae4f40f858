import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromIsoTime } from '../../src/model/iso-time.ts';
import { windowAt } from '../../src/model/policy/maintenance.ts';

const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;
/** In minutes. */
const DAY = 1_440;

/** Minute of the day that the clock on the wall shows, in another way than the program's. */
const shown = new Map<string, number>();
function wall(at: number, timeZone: string): number {
  const key = `${timeZone} ${at}`;
  const known = shown.get(key);
  if (known !== undefined) return known;
  const time = new Intl.DateTimeFormat('en-GB', { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' });
  for (let minute = -DAY; minute < 2 * DAY; minute++) {
    const [hours, minutes] = time.format(at + minute * MINUTE_MS).split(':');
    shown.set(`${timeZone} ${at + minute * MINUTE_MS}`, Number(hours) * 60 + Number(minutes));
  }
  return wall(at, timeZone);
}

/** When a daily window begins: the wall shows its time for the first time that day, or has jumped over it. */
function startsBetween(from: number, to: number, timeZone: string, wanted: number): number[] {
  const found: number[] = [];
  let was = wall(from - MINUTE_MS, timeZone);
  for (let at = from; at <= to; at += MINUTE_MS) {
    const is = wall(at, timeZone);
    const isJumpedOver = is > was + 1 && was < wanted && wanted < is;
    const isAgain = at - (found.at(-1) ?? 0) < 3 * HOUR_MS;
    if ((is === wanted || isJumpedOver) && !isAgain) found.push(at);
    was = is;
  }
  return found;
}

describe('maintenance, compared with a minute-by-minute reference', () => {
  /** Nights in which clocks are changed, and one in which they are not. */
  const nights = fc.constantFrom(
    ['Europe/Paris', '2026-03-29T01:00:00Z'],
    ['Europe/Paris', '2026-10-25T01:00:00Z'],
    ['America/New_York', '2026-03-08T07:00:00Z'],
    ['America/New_York', '2026-11-01T06:00:00Z'],
    ['Australia/Lord_Howe', '2026-04-04T15:00:00Z'],
    ['Asia/Kolkata', '2026-05-05T00:00:00Z'],
  );
  const window = fc.record({ hour: fc.nat(23), minute: fc.nat(59), minutes: fc.integer({ min: 1, max: 600 }) });

  it('is open if a window started less than its duration ago, and reports the next change', () => {
    const property = fc.property(
      nights,
      fc.array(window, { minLength: 1, maxLength: 3 }),
      fc.integer({ min: -600, max: 600 }),
      ([timeZone, night], windows, shift) => {
        const now = fromIsoTime(night) + shift * MINUTE_MS;
        const maintenance = {
          timeZone,
          windows: windows.map((w) => ({ start: `${w.minute} ${w.hour} * * *`, durationMs: w.minutes * MINUTE_MS })),
        };
        const end = now + 40 * HOUR_MS;
        const spans = windows.flatMap(({ hour, minute, minutes }) =>
          startsBetween(now - 20 * HOUR_MS, end, timeZone, hour * 60 + minute).map((start) => [
            start,
            start + minutes * MINUTE_MS,
          ]),
        ) as [number, number][];
        const isOpen = (at: number) => spans.some(([from, to]) => from <= at && at < to);
        const { open, changesAt } = windowAt(maintenance, now);
        expect(open).toBe(isOpen(now));
        const edges = spans
          .flat()
          .filter((at) => now < at && at <= end)
          .sort((a, b) => a - b);
        const edge = edges.find((at) => isOpen(at) !== open);
        if (edge === undefined) expect(changesAt).toBeGreaterThan(now + DAY * MINUTE_MS);
        else expect(changesAt).toBe(edge);
      },
    );
    fc.assert(property, { numRuns: 60 });
  });
});
