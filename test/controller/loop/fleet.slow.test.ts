import { describe, expect, it } from 'vitest';
import { aStatus } from '../store/a-status.ts';
import { aRecord, createLoopWorld, RESTS } from './support/loop-world.ts';
import { specText } from './support/specs.ts';

const CLUSTERS = Array.from({ length: 100 }, (_, i) => `c${i}`);
/** What a pass takes here; with two workers a sweep takes 25 s. */
const PASS_MS = 500;

/** Clusters that were accepted as they stand. */
function aFleet() {
  const world = createLoopWorld();
  for (const name of CLUSTERS) {
    world.files.set(`${name}.yaml`, specText(name));
    world.records.set(name, aRecord(name));
  }
  const run = world.start(async () => {
    await world.clock.sleep(PASS_MS);
    return RESTS;
  });
  return { world, run };
}

describe('a fleet whose full resync takes 30 seconds', () => {
  it('reconciles a spec that changed during downtime before unchanged specs', async () => {
    const world = createLoopWorld();
    for (const name of CLUSTERS) {
      world.files.set(`${name}.yaml`, specText(name, name === 'c99' ? 5 : 1));
      world.records.set(name, aRecord(name));
    }
    world.statuses.set('c50', aStatus('c50', { phase: 'Updating' }));
    world.statuses.set('c51', aStatus('c51', { phase: 'Ready' }));
    const run = world.start(async () => RESTS);
    await world.clock.step(1_000);
    const order = world.passes.map(({ key, context }) => [key, context.priority]);
    expect(order.slice(0, 2)).toEqual([
      ['c99', 'spec'],
      ['c50', 'operation'],
    ]);
    expect(new Set(order.slice(2).map(([, priority]) => priority))).toEqual(new Set(['resync']));
    expect(order).toHaveLength(CLUSTERS.length);
    await run.finish();
  });

  it('reconciles a new commit immediately, both at startup and during a resync', async () => {
    const { world, run } = aFleet();
    for (const [at, name] of [
      [1_000, 'c90'],
      [20_000, 'c1'],
      [70_000, 'c95'],
    ] as const) {
      await world.clock.step(at - world.clock.monotonic());
      world.files.set(`${name}.yaml`, specText(name, 5));
      world.hint();
      await world.clock.step(PASS_MS + 150);
      const pass = world.passes.find(({ key, context }) => key === name && context.priority === 'spec');
      expect(pass?.at).toBeLessThanOrEqual(at + 50 + PASS_MS);
    }
    await run.finish();
  });

  it('adds ±10% jitter to the next resync, so that clusters spread out', async () => {
    const { world, run } = aFleet();
    await world.clock.step(100_000);
    const waits = CLUSTERS.map((name) => {
      const [first = 0, second = 0] = world.times(name);
      return second - first - PASS_MS;
    });
    // A look is due up to a sixtieth of the period earlier, so that several come together.
    expect(Math.min(...waits)).toBeGreaterThanOrEqual(53_000);
    // At most the spread and what waits for a worker meanwhile.
    expect(Math.max(...waits)).toBeLessThan(66_000 + 25_000);
    expect(new Set(waits.map((ms) => Math.round(ms / 1_000))).size).toBeGreaterThan(5);
    await run.finish();
  });
});
