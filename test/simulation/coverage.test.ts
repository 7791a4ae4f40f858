import { describe, expect, it } from 'vitest';
import { PAIRS, shortfalls } from './search/coverage.ts';

/** Schedules, each of which met everything so many times in 100,000. */
const met = (schedules: number, per: { guard?: number; pair?: number; ready?: number } = {}) => ({
  schedules,
  guards: { Braked: ((per.guard ?? 100) * schedules) / 100_000, Paused: schedules },
  faults: Object.fromEntries(PAIRS.map((pair) => [pair, ((per.pair ?? 20) * schedules) / 100_000])),
  eligible: 100,
  ready: per.ready ?? 90,
});

describe('the coverage required of a search', () => {
  it('includes each guard, each fault at each call, and enough runs that reach Ready', () => {
    expect(shortfalls(met(100_000))).toEqual([]);
    expect(shortfalls(met(100_000, { guard: 99 }))).toEqual(['Braked: 99, at least 100 needed']);
    expect(shortfalls(met(100_000, { pair: 19 }))).toHaveLength(PAIRS.length);
    expect(shortfalls(met(100_000, { ready: 89 }))).toEqual(['schedules that reached Ready: 89, at least 90 needed']);
  });

  it('is lower for a shorter search, and is not checked for a very short one', () => {
    expect(shortfalls(met(2_000))).toEqual([]);
    expect(shortfalls(met(2_000, { guard: 50 }))).toEqual(['Braked: 1, at least 2 needed']);
    expect(shortfalls(met(1_999, { guard: 0 }))).toEqual([]);
  });

  it('pairs each mutating call with each fault, including a crash before and after it', () => {
    expect(PAIRS).toContain('twice × swarm.rebalance');
    expect(PAIRS).toContain('death after × infrastructure.destroy');
    expect(PAIRS).toContain('stale × swarm.observe');
  });
});
