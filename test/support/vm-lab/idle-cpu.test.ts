import { expect, it } from 'vitest';
import { wasSaturated } from './idle-cpu.ts';

it('a time counts as saturated only if samples show no idle CPU around it', () => {
  // Half a core is idle for a minute, and then none.
  const samples = Array.from({ length: 120 }, (_, i) => ({ at: i * 1_000, idleMs: Math.min(i, 60) * 500 }));
  const seconds = [30, 65, 90, 115];
  expect(seconds.map((second) => wasSaturated(samples, second * 1_000))).toEqual([false, false, true, false]);
});
