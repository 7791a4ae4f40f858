import { beforeAll, describe, expect, it } from 'vitest';
import { sha256 } from '../../src/model/hash.ts';
import type { MachineId } from '../../src/model/ids.ts';
import {
  aDataCluster,
  app,
  BACKUPS,
  type Files,
  HEALTHY,
  HOME,
  held,
  labelled,
  mount,
  PGDATA,
  postgres,
  shop,
} from '../controller/plan/data/data-cluster.ts';

const DB = postgres('data', labelled(HOME));
const redis = (target = '/data', deploy: object = {}) => ({ image: 'redis:7', volumes: [mount('kv', target)], deploy });
const SERVICES = { db: DB, kv: redis(), web: app('files', labelled({ 'skep.backup': 'stop' })) };
const edited = (services: object, more?: Partial<Files>) => shop({ ...SERVICES, ...services }, more);
const WEB = { image: 'web:1' };

describe('the data gate', () => {
  // A held edit changes nothing, so the cases share one cluster.
  let cluster: Awaited<ReturnType<typeof aDataCluster>>;
  let running: unknown;
  beforeAll(async () => {
    cluster = await aDataCluster(edited({}), { ...BACKUPS, deletionPolicy: 'Confirm' });
    expect(cluster.stack()).toMatchObject(HEALTHY);
    running = cluster.containers();
  });
  async function holdOf(edit: Readonly<Record<string, Files>>) {
    await cluster.commit(edit, 0);
    // Hardly any time passes, so that no backup starts.
    for (let pass = 0; pass < 3; pass++) {
      await cluster.sim.pass();
      await cluster.sim.clock.step(1);
    }
    expect(cluster.containers()).toEqual(running);
    // A forecast omits every confirmation.
    return { why: cluster.sim.lastForecast()?.holds[0]?.why, change: cluster.stack()?.change };
  }

  it.each<[string, Readonly<Record<string, Files>>, string]>([
    ['a second server', edited({ copy: DB }), 'two servers'],
    [
      'a second server with disposable data',
      edited({ copy: postgres('data', labelled({ 'skep.data': 'discard' })) }),
      'two servers',
    ],
    ['a second replica', edited({ db: postgres('data', { deploy: { replicas: 2 } }) }), 'several replicas'],
    [
      'another device',
      edited({}, { volumes: { data: { driver_opts: { type: 'nfs', o: 'addr=nas', device: ':/pg' } } } }),
      'driver_opts',
    ],
  ])('offers no confirmation for %s on a database', async (_, edit, cause) => {
    const hold = await holdOf(edit);
    expect([hold.why, hold.change]).toEqual([expect.stringContaining(cause), undefined]);
  });

  it('accepts no confirmation for a second replica of a database, even with the digest that it would have', async () => {
    const digestOf = (service: string, source: string) =>
      sha256(`${cluster.sim.cluster} deploy shop ${sha256(`replicas ${service} 2 ${source}`).slice(0, 8)}`).slice(
        0,
        12,
      );
    const confirmable = await holdOf(edited({ kv: redis('/data', { replicas: 2 }) }));
    expect(confirmable.change).toBe(digestOf('shop_kv', 'shop_kv'));
    const edit = edited({ db: postgres('data', labelled(HOME, { replicas: 2 })) });
    await holdOf(edit);
    await cluster.ask('confirm-change', digestOf('shop_db', 'shop_data'), 0);
    expect((await holdOf(edit)).why).toContain('several replicas');
  });

  it.each<[string, Readonly<Record<string, Files>>, string]>([
    ['renames a volume', edited({ db: postgres('rows') }), 'instead of shop_data'],
    ['renames a service and its volume', edited({ db: undefined, pg: postgres('rows') }), 'instead of shop_data'],
    ['renames the stack', { store: { services: SERVICES } }, 'instead of shop_data'],
    [
      'copies a writer into another stack',
      { ...edited({}), staging: { services: { web: app('files') }, volumes: { files: { name: 'shop_files' } } } },
      'next to shop_web',
    ],
    ['removes a mount', edited({ web: { image: 'app:1' } }), 'without shop_files'],
    [
      'moves the data directory',
      edited({ db: { ...DB, environment: { PGDATA: `${PGDATA}/pg` } } }),
      'empty data directory',
    ],
    ['changes the C library', edited({ db: { ...DB, image: 'postgres:17-alpine' } }), 'musl'],
    ['changes the major version', edited({ db: { ...DB, image: 'postgres:16' } }), 'PostgreSQL 16'],
    [
      'changes the major version under a new name',
      edited({ db: undefined, pg: { ...DB, image: 'postgres:16' } }),
      'PostgreSQL 16',
    ],
    ['changes to an unknown version', edited({ db: { ...DB, image: 'acme/db:5' } }), 'is unknown'],
    [
      'spreads a database over all nodes',
      edited({ db: undefined, pg: postgres('data', { deploy: { mode: 'global' } }) }),
      'would also start',
    ],
    ['adds a replica of Redis', edited({ kv: redis('/data', { replicas: 2 }) }), 'several replicas'],
    ['adds a second Redis', edited({ twin: redis() }), 'next to shop_kv'],
    ['moves the mount of Redis', edited({ kv: redis('/redis') }), 'instead of /data'],
    ['removes a backup label', edited({ web: app('files') }), 'end the backups'],
    [
      'keeps a service from stopping for its backups',
      edited({ cdn: { ...WEB, volumes: [mount('files', '/www', { read_only: true })] } }),
      'end the backups',
    ],
    [
      'needs the volumes of two nodes',
      edited({ cdn: { ...WEB, volumes: ['data', 'kv'].map((name) => mount(name, `/${name}`, { read_only: true })) } }),
      'different nodes',
    ],
  ])('holds an edit that %s', async (_, edit, cause) => {
    expect((await holdOf(edit)).why).toContain(cause);
  });
});

describe('a volume', () => {
  it('has one writer, on its node, through a rename and a start-first update', async () => {
    const db = postgres('data', { deploy: { update_config: { order: 'start-first' } } });
    const cluster = await aDataCluster(shop({ db }));
    const node = cluster.nodeOf('shop_db');
    for (const pg of [db, { ...db, image: 'postgres:17.2' }]) {
      expect(await cluster.commit(shop({ pg }), 14)).toMatchObject(HEALTHY);
      expect([cluster.nodeOf('shop_pg'), cluster.mostWriters]).toEqual([node, { shop_data: 1 }]);
    }
  });

  it('is given up only by the confirmation of its own hold, and then counts as older data', async () => {
    const cluster = await aDataCluster(shop({ web: app('old') }));
    await cluster.commit(shop({ web: app('new') }), 3);
    await cluster.ask('confirm-change', '0123abcd', 2);
    expect(cluster.stack()).toMatchObject(held('shop_old'));
    expect(cluster.stack()?.nextSteps?.at(-1)).toMatchObject({ losesData: true });
    expect(await cluster.confirm('shop', 14)).toMatchObject(HEALTHY);
    expect(await cluster.commit(shop({ web: app('new'), archive: app('old') }), 4)).toMatchObject(
      held('older than shop_new'),
    );
  });

  it('holds a new service days after its own was removed, and again once its node is gone', async () => {
    const db = postgres('data', labelled(HOME, { placement: { constraints: ['node.role==worker'] } }));
    const { commit, nodeOf, reconcile, sim } = await aDataCluster(shop({ web: WEB, db }));
    const node = nodeOf('shop_db') as MachineId;
    await commit(shop({ web: WEB }), 8);
    await sim.clock.step(3 * 86_400_000);
    expect(await commit(shop({ web: WEB, pg: postgres('rows') }), 4)).toMatchObject(held('shop_data'));
    await commit(shop({ web: WEB }), 0);
    await sim.acts.removeMachine(sim.cluster, node);
    await reconcile();
    expect(await commit(shop({ web: WEB, db }), 4)).toMatchObject(held('has left the swarm'));
  });
});
