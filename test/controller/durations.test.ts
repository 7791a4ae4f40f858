import { describe, expect, it } from 'vitest';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;
const recordOf = ({ worlds, cluster }: SimulatedController) => worlds.read(cluster)?.record;

async function aCluster(): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 2 } });
  await sim.keep();
  return sim;
}

describe('the durations in a cluster record', () => {
  it('exclude cluster creation, when all machines boot at once', async () => {
    expect(recordOf(await aCluster())?.durations).toEqual({});
  });

  it('are updated by each new node, and cause no other writes', async () => {
    const sim = await aCluster();
    sim.declare({ workers: { web: 3 } });
    await sim.keep();
    const { startup, drain } = recordOf(sim)?.durations ?? {};
    expect(startup?.count).toBe(1);
    expect(startup?.ms).toBeGreaterThanOrEqual(2_000); // simulated.bootTime
    expect(startup?.ms).toBeLessThan(30_000);
    expect(drain).toBeUndefined();
    const before = recordOf(sim)?.revision;
    await sim.keep();
    expect(recordOf(sim)?.revision).toBe(before);
  });
});
