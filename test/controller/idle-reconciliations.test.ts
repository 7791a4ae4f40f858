import { describe, expect, it } from 'vitest';
import { aDataCluster, HEALTHY, held, postgres, shop } from './plan/data/data-cluster.ts';
import { aReleaseCluster, migration } from './plan/stacks/release-cluster.ts';

/** Other scenarios reconcile only when that is due. In production, any event of Docker causes a further reconciliation. */
describe.each([
  ['only when it is due', false],
  ['at every step of the clock', true],
])('a cluster that is reconciled %s', (_, reconcilesIdly) => {
  it('holds an edit that loses data, and gives a renamed database its volume', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    Object.assign(cluster.sim.hooks, { reconcilesIdly });
    const node = cluster.nodeOf('shop_db');
    expect(await cluster.commit(shop({ db: postgres('other') }))).toMatchObject(held('shop_data'));
    expect(await cluster.commit(shop({ pg: postgres() }))).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ service: 'shop_pg', node }]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });

  it('releases after a migration, stops at one that fails, and then changes nothing', async () => {
    const cluster = await aReleaseCluster({ order: 'DependsOn' });
    Object.assign(cluster.sim.hooks, { reconcilesIdly });
    const release = (web: string, job: string) =>
      cluster.deploy({ migrate: migration(job), web: { image: `web:${web}`, depends_on: ['migrate'] } });
    await release('1', '1');
    expect(cluster.stack()).toMatchObject(HEALTHY);
    await release('2', 'fails');
    expect(cluster.stack()).toMatchObject({ state: 'Failed' });
    expect(await cluster.images()).toContain('web:1');
    const versions = await cluster.versions();
    await cluster.reconcileFor(20_000);
    expect(await cluster.versions()).toEqual(versions);
  });
});
