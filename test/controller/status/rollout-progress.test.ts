import { describe, expect, it } from 'vitest';
import type { Call } from '../../../src/providers/simulated/faults.ts';
import { nodesReady } from '../../../src/report/cluster-branch.ts';
import { isRolloutProgressing, rolloutOf } from '../../../src/report/rollout.ts';
import { aCluster } from '../../support/planner/healing.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const overrides = { managers: 1, workers: { web: 3 } } as const;

describe('the status of a successful rollout', () => {
  it('counts nodes awaiting replacement as ready, and reports progress, duration and what changed', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare(overrides);
    await sim.keep();
    sim.declare({ ...overrides, spec: { engine: { config: { debug: true, 'log-driver': 'secret' } } } });
    const told: { readonly updated: number; readonly text: string }[] = [];
    const ready: number[] = [];
    for (let passes = 0; passes < 2_000; passes++) {
      const outcome = await sim.pass();
      const { status } = sim.status();
      // A new leader has not heard of all nodes yet.
      if (status.nodes.every(({ state }) => state !== 'unknown'))
        ready.push(status.pools.find(({ name }) => name === 'web')?.ready ?? 0);
      const rollout = rolloutOf(status);
      if (rollout) told.push(rollout);
      if (rollout)
        expect(rollout.changes).toEqual(['engine.config.debug: changed', 'engine.config.log-driver: changed']);
      if (outcome.rest && !outcome.failed) break;
      await sim.clock.step(outcome.nextMs ?? 1_000);
    }
    expect(nodesReady(sim.status().status)).toBe('4 of 4 nodes ready');
    expect(Math.min(...ready)).toBe(3);
    const renewed = told.map((one) => one.updated);
    expect([...new Set(renewed)]).toEqual([0, 1, 2, 3]);
    expect(told.map(({ text }) => text)).toContainEqual(
      expect.stringMatching(/^1 of 4 nodes up to date, about \d+[ms] left$/),
    );
    expect(rolloutOf(sim.status().status)).toBeNull();
  });

  it('does not report a write conflict as a problem', async () => {
    let isLate = false;
    const CONFLICT = { kind: 'refuse', problem: { kind: 'conflict', what: 'node' } } as const;
    const faults = { before: ({ method }: Call) => (isLate && method === 'setNode' ? CONFLICT : null) };
    const sim = createSimulatedController(1, { faults });
    sim.declare(overrides);
    await sim.keep();
    isLate = true;
    sim.declare({ ...overrides, spec: { engine: { config: { debug: true } } } });
    const said: string[] = [];
    for (let passes = 0; passes < 20; passes++) {
      const { nextMs } = await sim.pass();
      const { status } = sim.status();
      said.push(status.because);
      expect(isRolloutProgressing(status)).toBe(rolloutOf(status) !== null);
      await sim.clock.step(nextMs ?? 1_000);
    }
    expect(said.join('\n')).not.toMatch(/could not|something else/);
  });

  it('ignores the changes of an earlier cluster with the same name', async () => {
    const sim = await aCluster({ managers: 1, workers: { web: 1 } });
    sim.declare({ managers: 1, workers: { web: 2 } });
    await sim.keep();
    expect(sim.status().status.change).toMatchObject({ lines: ['workers.web.count: 1 → 2'] });
  });
});
