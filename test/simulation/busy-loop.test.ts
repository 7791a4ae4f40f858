import { expect, it } from 'vitest';
import { isBusyLooping } from '../../src/simulation/busy-loop.ts';
import type { TraceEntry } from '../../src/simulation/trace.ts';

/** So many effects within a second, in a cluster with so many machines. */
function effects(count: number, machines: number): readonly TraceEntry[] {
  const after = { machines: Array.from({ length: machines }) };
  return Array.from(
    { length: count },
    () => ({ kind: 'change', at: 1_000, cluster: 'demo', after }) as unknown as TraceEntry,
  );
}

it('a busy loop is distinguished from the creation of a large cluster', () => {
  expect(isBusyLooping(effects(1_500, 3), 1_000)).toBe(false);
  expect(isBusyLooping(effects(2_000, 3), 1_000)).toBe(true);
  expect(isBusyLooping(effects(2_000, 3), 9_000)).toBe(false);
  expect(isBusyLooping(effects(7_000, 1_000), 1_000)).toBe(false);
  expect(isBusyLooping(effects(30_000, 1_000), 1_000)).toBe(true);
});
