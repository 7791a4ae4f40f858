import { describe, expect, it } from 'vitest';
import { createKeeper } from '../support/planner/keeper.ts';

type Keeper = ReturnType<typeof createKeeper>;
const recordOf = ({ worlds, cluster }: Keeper) => worlds.read(cluster)?.record;

async function aCluster(): Promise<Keeper> {
  const keeper = createKeeper();
  keeper.declare({ workers: { web: 2 } });
  await keeper.keep();
  return keeper;
}

describe('the durations in a cluster record', () => {
  it('exclude cluster creation, when all machines boot at once', async () => {
    expect(recordOf(await aCluster())?.durations).toEqual({});
  });

  it('are updated by each new node, and cause no other writes', async () => {
    const keeper = await aCluster();
    keeper.declare({ workers: { web: 3 } });
    await keeper.keep();
    const { startup, drain } = recordOf(keeper)?.durations ?? {};
    expect(startup?.count).toBe(1);
    expect(startup?.ms).toBeGreaterThanOrEqual(2_000); // simulated.bootTime
    expect(startup?.ms).toBeLessThan(30_000);
    expect(drain).toBeUndefined();
    const before = recordOf(keeper)?.revision;
    await keeper.keep();
    expect(recordOf(keeper)?.revision).toBe(before);
  });
});
