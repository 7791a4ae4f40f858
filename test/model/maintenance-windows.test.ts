import { describe, expect, it } from 'vitest';
import { fromIsoTime, isoTime } from '../../src/model/iso-time.ts';
import { type Maintenance, windowAt } from '../../src/model/policy/maintenance.ts';

const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;
const paris = (...windows: readonly [start: string, hours: number][]): Maintenance => ({
  timeZone: 'Europe/Paris',
  windows: windows.map(([start, hours]) => ({ start, durationMs: hours * HOUR_MS })),
});
/** `open until …`, `closed until …`. */
const said = (maintenance: Maintenance, at: string): string => {
  const { open, changesAt } = windowAt(maintenance, fromIsoTime(at));
  return `${open ? 'open' : 'closed'} until ${changesAt === null ? 'ever' : isoTime(changesAt).slice(0, 16)}`;
};

describe('a maintenance window', () => {
  it.each<[string, Maintenance, string, string]>([
    ['no window', { timeZone: 'UTC', windows: [] }, '2026-06-01T00:00Z', 'open until ever'],
    ['just before', paris(['0 2 * * 2,4', 3]), '2026-06-01T23:59:59.999Z', 'closed until 2026-06-02T00:00'],
    ['at its start', paris(['0 2 * * 2,4', 3]), '2026-06-02T00:00:00Z', 'open until 2026-06-02T03:00'],
    ['just before its end', paris(['0 2 * * 2,4', 3]), '2026-06-02T02:59:59.999Z', 'open until 2026-06-02T03:00'],
    ['at its end', paris(['0 2 * * 2,4', 3]), '2026-06-02T03:00:00Z', 'closed until 2026-06-04T00:00'],
    [
      'the next of two',
      paris(['0 6 * * *', 1], ['0 4 * * *', 1]),
      '2026-06-02T00:30:00Z',
      'closed until 2026-06-02T02:00',
    ],
    ['over midnight', paris(['0 23 * * *', 3]), '2026-06-02T23:30:00Z', 'open until 2026-06-03T00:00'],
    [
      'two that overlap',
      paris(['0 2 * * *', 3], ['0 4 * * *', 3]),
      '2026-06-02T01:00:00Z',
      'open until 2026-06-02T05:00',
    ],
    [
      'two that touch',
      paris(['0 2 * * *', 2], ['0 4 * * *', 2]),
      '2026-06-02T00:30:00Z',
      'open until 2026-06-02T04:00',
    ],
    [
      'one within another',
      paris(['0 2 * * *', 5], ['0 3 * * *', 1]),
      '2026-06-02T01:30:00Z',
      'open until 2026-06-02T05:00',
    ],
    // Spring: 02:00 → 03:00 local, at 01:00 UTC on 29 March 2026.
    ['a start in the skipped hour', paris(['30 2 * * *', 1]), '2026-03-29T00:59Z', 'closed until 2026-03-29T01:00'],
    [
      'a start in the skipped hour, once open',
      paris(['30 2 * * *', 1]),
      '2026-03-29T01:00Z',
      'open until 2026-03-29T02:00',
    ],
    ['one that spans the skipped hour', paris(['0 1 * * *', 3]), '2026-03-29T02:30Z', 'open until 2026-03-29T03:00'],
    // Autumn: 03:00 → 02:00 local, at 01:00 UTC on 25 October 2026.
    ['the repeated hour', paris(['30 2 * * *', 0.5]), '2026-10-25T00:30Z', 'open until 2026-10-25T01:00'],
    [
      'the second pass of the repeated hour',
      paris(['30 2 * * *', 0.5]),
      '2026-10-25T01:30Z',
      'closed until 2026-10-26T01:30',
    ],
    ['one that spans the repeated hour', paris(['0 1 * * *', 3]), '2026-10-25T01:59Z', 'open until 2026-10-25T02:00'],
    ['every hour, both times', paris(['30 * * * *', 0.5]), '2026-10-25T01:45Z', 'open until 2026-10-25T02:00'],
    [
      'south of the equator',
      { ...paris(['30 2 * * *', 1]), timeZone: 'Australia/Lord_Howe' },
      '2026-10-03T15:30Z',
      'open until 2026-10-03T16:30',
    ],
    [
      '29 February',
      { timeZone: 'UTC', windows: [{ start: '0 2 29 2 *', durationMs: HOUR_MS }] },
      '2026-06-01T00:00Z',
      'closed until 2028-02-29T02:00',
    ],
  ])('%s', (_, maintenance, at, answer) => {
    expect(said(maintenance, at)).toBe(answer);
  });

  it('is evaluated again for a different time', () => {
    const nightly = paris(['0 2 * * *', 3]);
    expect(said(nightly, '2026-06-02T01:00:00Z')).toBe('open until 2026-06-02T03:00');
    expect(said(nightly, '2026-06-02T04:00:00Z')).toBe('closed until 2026-06-03T00:00');
  });

  it('that is longer than its period is always open, and is rechecked periodically', () => {
    const now = fromIsoTime('2026-03-28T00:00:00Z');
    for (let at = now; at < now + 48 * HOUR_MS; at += 97 * MINUTE_MS) {
      const { open, changesAt } = windowAt(paris(['0 * * * *', 1.5]), at);
      expect(open).toBe(true);
      expect(changesAt).toBeGreaterThan(at);
    }
    expect(said(paris(['0 * * * *', 1.5]), '2026-06-02T00:00Z')).toBe('open until 2026-06-02T11:30');
  });

  it('is evaluated only once for the same time', () => {
    const nightly = paris(['0 2 * * *', 3]);
    expect(windowAt(nightly, HOUR_MS)).toBe(windowAt(nightly, HOUR_MS));
  });
});
