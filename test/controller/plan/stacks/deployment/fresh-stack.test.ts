import { describe, expect, it } from 'vitest';
import { aReleaseCluster } from '../release-cluster.ts';

const shop = (db: object = {}, tag = '1') => ({
  db: { image: `db:${tag}`, volumes: ['data:/var/lib/postgresql/data'], healthcheck: { test: 'check' }, ...db },
  web: { image: `web:${tag}`, depends_on: ['db'] },
});
const aCluster = (entry: object = { edition: 2 }) => aReleaseCluster({ format: 'Compose', ...entry });

/** Whether web is submitted within the monitor period of db. */
async function overlaps(cluster: Awaited<ReturnType<typeof aCluster>>, services: ReturnType<typeof shop>) {
  const before = await cluster.versions();
  await cluster.deploy(services, 0);
  for (let i = 0; i < 100 && (await cluster.versions()).shop_web === before.shop_web; i++)
    await cluster.reconcileFor(1_000, 1_000);
  const { startedAt, monitorMs = 0 } = (await cluster.service('shop_db')).deployment ?? {};
  const isEarly = cluster.clock.now() <= (startedAt ?? 0) + monitorMs;
  await cluster.reconcileFor(20_000);
  expect(cluster.stack()?.state).toBe('Healthy');
  return isEarly;
}

describe("the next wave starts within a dependency's monitor period", () => {
  it('in the first deployment, but not in a later one', async () => {
    const cluster = await aCluster();
    expect([await overlaps(cluster, shop()), await overlaps(cluster, shop({}, '2'))]).toEqual([true, false]);
  });

  it.each([
    ['has no health check', { healthcheck: undefined }, false],
    ['is PostgreSQL, checked through its socket', { image: 'postgres:17', healthcheck: { test: 'pg_isready' } }, false],
    [
      'is PostgreSQL, checked over TCP',
      { image: 'postgres:17', healthcheck: { test: 'pg_isready -h localhost' } },
      true,
    ],
  ])('if the dependency %s: %j, %s', async (_, db, expected) => {
    expect(await overlaps(await aCluster(), shop(db))).toBe(expected);
  });

  it('only with edition 2', async () => {
    expect(await overlaps(await aCluster({}), shop())).toBe(false);
  });

  it('only if no node has a volume of the stack', async () => {
    const cluster = await aCluster();
    await cluster.deploy(shop(), 40_000);
    await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      for (const swarm of world?.swarms ?? []) Object.assign(swarm, { services: [], tasks: [] });
      return { ok: true, value: undefined };
    });
    expect(await cluster.versions()).toEqual({});
    expect(await overlaps(cluster, shop({}, '2'))).toBe(false);
  });
});
