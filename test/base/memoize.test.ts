import { describe, expect, it, vi } from 'vitest';
import { createRecentResults, memoizeByIdentity } from '../../src/base/memoize.ts';

describe('memoizeByIdentity', () => {
  it('computes once for each object, also if the result is undefined', () => {
    const compute = vi.fn((list: readonly number[]) => list[0]);
    const first = memoizeByIdentity(compute);
    const [empty, full] = [[], [1]];
    expect([empty, full, empty, full, [1]].map(first)).toEqual([undefined, 1, undefined, 1, 1]);
    expect(compute).toHaveBeenCalledTimes(3);
  });
});

describe('recent results', () => {
  it('drop the key that was used least recently', () => {
    const recent = createRecentResults<number>(2);
    let computed = 0;
    expect([...'abacab'].map((key) => recent(key, () => ++computed))).toEqual([1, 2, 1, 3, 1, 4]);
  });

  it('retain no error', () => {
    const recent = createRecentResults<unknown>(2);
    expect(() => recent('a', () => JSON.parse(''))).toThrow();
    expect(recent('a', () => 1)).toBe(1);
  });
});
