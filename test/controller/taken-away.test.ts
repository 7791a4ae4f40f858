import { describe, expect, it } from 'vitest';
import type { Leaving } from '../../src/model/swarm/leaving.ts';
import { aCluster, expectWhole, namesOf, one, stepsOf } from '../support/planner/healing.ts';

const MINUTE = 60_000;

describe('a node that its provider reclaims', () => {
  it.each([
    ['web', 'terminating'],
    ['web', 'rebalance'],
    ['managers', 'terminating'],
    ['managers', 'rebalance'],
  ] as const)('is replaced first, then drained and released: %s, %s', async (pool, cause) => {
    const keeper = await aCluster();
    await keeper.acts.deployService(keeper.cluster, { name: 'shop', replicas: 4 });
    await keeper.keep();
    const id = await one(keeper, pool);
    await keeper.acts.announce(keeper.cluster, id, { cause, at: null });
    const way = (await keeper.keep(2 * MINUTE)).map(({ status }) => status);
    expect(await namesOf(keeper)).not.toContain(id);
    await expectWhole(keeper, 3, 2);
    // Whoever reads the status learns which node, why, and what it waits for.
    const told = way.flatMap(({ nodes }) => nodes.flatMap((n) => (n.name === id ? (n.message ?? []) : [])));
    expect(told[0]).toMatch(/^its provider (is terminating it|expects to reclaim it soon)$/);
    expect(way.some(({ because }) => because.includes(id))).toBe(true);
    const least = Math.min(...way.flatMap(({ pools }) => pools.find((p) => p.name === pool)?.ready ?? []));
    expect(least).toBeGreaterThanOrEqual(pool === 'web' ? 2 : 3);
  });

  it.each(['web', 'managers'])(
    'is drained immediately if it is a spot instance, and is not terminated by skep: %s',
    async (pool) => {
      const keeper = await aCluster();
      const id = await one(keeper, pool);
      const leaving: Leaving = { cause: 'spot', at: keeper.clock.now() + 2 * MINUTE };
      await keeper.acts.announce(keeper.cluster, id, leaving);
      await keeper.clock.step(MINUTE);
      await expect(keeper.keep(30_000)).rejects.toThrow(id);
      expect(await namesOf(keeper)).toContain(id);
      expect(keeper.status().status.because).toContain(`${id} is drained, and its provider will reclaim it at`);
      const about = stepsOf(keeper).filter((step) => step.includes(id) && /^(demote|drain) /.test(step));
      expect(about).toEqual(pool === 'web' ? [`drain ${id}`] : [`demote ${id}`, `drain ${id}`]);
      await keeper.keep(3 * MINUTE);
      expect(await namesOf(keeper)).not.toContain(id);
      await expectWhole(keeper, 3, 2);
    },
  );
});
