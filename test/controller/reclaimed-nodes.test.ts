import { describe, expect, it } from 'vitest';
import type { Leaving } from '../../src/model/swarm/leaving.ts';
import { aCluster, expectConverged, namesOf, one, stepsOf } from '../support/planner/healing.ts';

const MINUTE = 60_000;

describe('a node that its provider reclaims', () => {
  it.each([
    ['web', 'terminating'],
    ['web', 'rebalance'],
    ['managers', 'terminating'],
    ['managers', 'rebalance'],
  ] as const)('is replaced first, then drained and released: %s, %s', async (pool, cause) => {
    const sim = await aCluster();
    await sim.acts.deployService(sim.cluster, { name: 'shop', replicas: 4 });
    await sim.keep();
    const id = await one(sim, pool);
    await sim.acts.announce(sim.cluster, id, { cause, at: null });
    const way = (await sim.keep(2 * MINUTE)).map(({ status }) => status);
    expect(await namesOf(sim)).not.toContain(id);
    await expectConverged(sim, 3, 2);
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
      const sim = await aCluster();
      const id = await one(sim, pool);
      const leaving: Leaving = { cause: 'spot', at: sim.clock.now() + 2 * MINUTE };
      await sim.acts.announce(sim.cluster, id, leaving);
      await sim.clock.step(MINUTE);
      await expect(sim.keep(30_000)).rejects.toThrow(id);
      expect(await namesOf(sim)).toContain(id);
      expect(sim.status().status.because).toContain(`${id} is drained, and its provider will reclaim it at`);
      const about = stepsOf(sim).filter((step) => step.includes(id) && /^(demote|drain) /.test(step));
      expect(about).toEqual(pool === 'web' ? [`drain ${id}`] : [`demote ${id}`, `drain ${id}`]);
      await sim.keep(3 * MINUTE);
      expect(await namesOf(sim)).not.toContain(id);
      await expectConverged(sim, 3, 2);
    },
  );
});
