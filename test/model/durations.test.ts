import { describe, expect, it } from 'vitest';
import { type Durations, durationsAfter } from '../../src/model/policy/durations.ts';

const startups = (...seen: number[]) =>
  durationsAfter(
    {},
    seen.map((ms) => ({ kind: 'startup', ms })),
  ).startup;

describe('an observed duration', () => {
  it('is absent until first observed, and then an average', () => {
    expect(durationsAfter({}, [])).toEqual({});
    expect(startups(3_000)).toEqual({ ms: 3_000, count: 1 });
    expect(startups(3_000, 6_000, 9_000)).toEqual({ ms: 6_000, count: 3 });
  });

  it('adapts to changes, regardless of the number of earlier samples', () => {
    const long = startups(...Array(200).fill(2_000), ...Array(30).fill(8_000));
    expect(long?.count).toBe(230);
    expect(long?.ms).toBeGreaterThan(7_500);
  });

  it('is tracked separately for each kind', () => {
    const before: Durations = { startup: { ms: 1, count: 1 } };
    expect(durationsAfter(before, [{ kind: 'drain', ms: 9 }])).toEqual({ ...before, drain: { ms: 9, count: 1 } });
  });
});
