import { describe, expect, it } from 'vitest';
import { aDataCluster, BACKUPS, HEALTHY, held, labelled, mount, PGDATA, shop } from './data-cluster.ts';

const entry = (imageVolumes: object) => ({ stack: { format: 'Compose', edition: 2, imageVolumes } });

describe("the volume for an image's VOLUME", () => {
  it('is given up without a hold by skep.data: discard, which also ends the pin', async () => {
    const cluster = await aDataCluster(shop({ redis: { image: 'redis:7' } }, entry({ redis: ['/data'] })));
    const constraints = () => cluster.sim.worlds.read(cluster.sim.cluster)?.swarms[0]?.services[0]?.constraints;
    expect(constraints()).toHaveLength(1);
    const redis = { image: 'redis:7', ...labelled({ 'skep.data': 'discard' }) };
    expect(await cluster.commit(shop({ redis }, entry({})))).toMatchObject(HEALTHY);
    expect(constraints()).toEqual([]);
  });

  it('is named with the edit that keeps it, if PostgreSQL 18 has its VOLUME at another path', async () => {
    const [name, target] = ['shop_db_var_lib_postgresql_data', '/var/lib/postgresql'];
    const cluster = await aDataCluster(shop({ db: { image: 'postgres:17' } }, entry({ db: [PGDATA] })), BACKUPS);
    const db = { image: 'postgres:18' };
    expect(await cluster.commit(shop({ db }, entry({ db: [target] })))).toMatchObject(
      held(`declare a volume with "name: ${name}", and mount it at ${target} in shop_db`),
    );
    const advised = shop(
      { db: { ...db, volumes: [mount('kept', target)] } },
      { ...entry({}), volumes: { kept: { name } } },
    );
    expect(await cluster.commit(advised)).toMatchObject(held('--upgrade'));
  });
});
