import { describe, expect, it } from 'vitest';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

describe('the status during a rollout', () => {
  it('shows the forecast and the cost of each step, even while waiting for a node to settle', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ workers: { web: 2 } });
    await sim.keep();
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 1 });
    await sim.clock.step(60_000);
    await sim.keep();
    sim.declare({ workers: { web: 2 }, spec: { engine: { config: { debug: true } } } });
    const plans: NonNullable<ReturnType<typeof sim.status>['status']['plan']>[] = [];
    for (let i = 0; i < 400 && plans.every((p) => p.nextBatch.length > 0); i++) {
      const { nextMs } = await sim.pass();
      const { plan } = sim.status().status;
      if (plan) plans.push(plan);
      await sim.clock.step(Math.min(nextMs ?? 1_000, 1_000));
    }
    const settling = plans.at(-1);
    expect(settling).toMatchObject({ nextBatch: [], estimate: { basis: 'seen', isCut: false } });
    // It is foreseen once after each batch: while nothing is done it stays as it was told.
    const forecasts = sim.forecasts();
    await sim.pass();
    expect(sim.forecasts()).toBe(forecasts);
    expect(sim.status().status.plan).toEqual(settling);
    expect(settling?.road[0]?.waitMs).toBeGreaterThan(0);
    expect(settling?.road[0]?.waitMs).toBeLessThanOrEqual(30_000);
    expect(settling?.road.map((s) => s.kind)).toContain('promote');
    const costs = plans.flatMap((p) => p.road).filter((s) => s.blinks?.length);
    expect(costs[0]).toMatchObject({ kind: 'set-node', blinks: ['hello'], marginAfter: 0 });
  });
});
