import { describe, expect, it } from 'vitest';
import { summarize } from '../../../../src/cli/render/summary.ts';
import { snapshotsWithFormerNames } from '../../../../src/model/data/snapshot.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { rollbackRequestOf } from '../../../../src/model/stack.ts';
import { snapshotsIn } from '../../../../src/providers/simulated/data-work.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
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
} from './data-cluster.ts';

const KEPT = { volumes: { data: { name: 'shop_data' } } };

describe('a service that takes over a volume', () => {
  it.each(['Parallel', 'DependsOn'])(
    'starts on its node after the old container has exited, in the order %s',
    async (order) => {
      const cluster = await aDataCluster(shop({ db: postgres() }, { stack: { order } }));
      const node = cluster.nodeOf('shop_db');
      expect(await cluster.commit(shop({ pg: postgres() }, { stack: { order } }))).toMatchObject(HEALTHY);
      expect(cluster.containers()).toMatchObject([{ service: 'shop_pg', node }]);
      await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash: cluster.stack()?.hash ?? '' }));
      expect(cluster.containers()).toMatchObject([{ service: 'shop_db', node }]);
      expect(cluster.mostWriters).toEqual({ shop_data: 1 });
      expect(cluster.status().volumes).toMatchObject([
        { state: 'Bound', users: ['shop_db'], contents: 'PostgreSQL 17' },
      ]);
    },
  );

  it('stops nothing if its image fails the check', async () => {
    const cluster = await aDataCluster(shop({ web: app('uploads') }));
    expect(await cluster.commit(shop({ site: app('uploads', { image: 'app:no-image' }) }))).toMatchObject({
      state: 'Failed',
    });
    expect(cluster.containers()).toMatchObject([{ service: 'shop_web' }]);
  });

  it('waits until the service of another stack is removed, and skep removes nothing early', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }), { deletionPolicy: 'Confirm' });
    const node = cluster.nodeOf('shop_db');
    expect(await cluster.commit({ store: { services: { db: postgres() }, ...KEPT } })).toMatchObject({
      state: 'Waiting',
      waitsFor: 'Stacks',
    });
    expect(cluster.containers()).toMatchObject([{ service: 'shop_db' }]);
    await cluster.confirm('shop');
    expect(cluster.stack('store')).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ service: 'store_db', node }]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });

  it('continues the backups of its predecessor', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }), BACKUPS);
    await cluster.reconcile(80);
    const [before] = cluster.status().backups ?? [];
    expect(before).toMatchObject({ service: 'shop_db', state: 'Good' });
    await cluster.commit(shop({ pg: postgres() }), 10);
    expect(cluster.status().backups).toMatchObject([
      { service: 'shop_pg', lastGoodAt: before?.lastGoodAt, renamedFrom: 'shop_db' },
    ]);
    await cluster.ask('save', '', 20, { service: 'shop_pg' });
    const repository = snapshotsIn(cluster.sim.worlds.read(cluster.sim.cluster) as World);
    expect(
      snapshotsWithFormerNames(repository, 'shop_pg')
        .map(({ service }) => service)
        .slice(0, 2),
    ).toEqual(['shop_db', 'shop_pg']);
  });
});

describe('a second server on a data directory', () => {
  it.each<[string, object, string]>([
    ['another service', { db: postgres(), copy: postgres() }, 'skep.database: client'],
    ['a replica', { db: postgres('data', { deploy: { replicas: 2 } }) }, 'replicas of shop_db to 1'],
  ])('is held without a confirmation if it is %s', async (_, services, advice) => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    const stack = await cluster.commit(shop(services), 6);
    expect(stack).toMatchObject(held(advice));
    expect(stack).not.toHaveProperty('change');
  });

  it('is not started by an update with start-first, which keeps that setting afterwards', async () => {
    const first = { deploy: { update_config: { order: 'start-first' } } };
    const cluster = await aDataCluster(shop({ db: postgres('data', first) }));
    expect(await cluster.commit(shop({ db: postgres('data', { ...first, image: 'postgres:17.2' }) }))).toMatchObject(
      HEALTHY,
    );
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
    expect((await cluster.sim.world()).swarm?.services).toMatchObject([{ updateOrder: 'start-first' }]);
  });

  it('is reported if it was started by hand, and does not hold other changes', async () => {
    const pinned = postgres('data', labelled(HOME));
    const cluster = await aDataCluster(shop({ db: pinned }));
    const { constraints = [] } = (await cluster.sim.world()).swarm?.services[0] ?? {};
    const container = {
      Image: 'postgres:17',
      Env: [],
      Mounts: [{ Type: 'volume', Source: 'shop_data', Target: PGDATA }],
    };
    await cluster.sim.acts.deployService(cluster.sim.cluster, {
      name: 'stray',
      replicas: 1,
      localData: ['shop_data'],
      constraints: [...constraints],
      container,
    });
    expect(await cluster.commit(shop({ db: pinned, web: { image: 'web:1' } }))).toMatchObject(HEALTHY);
    expect(cluster.status().notices).toContainEqual(expect.objectContaining({ kind: 'TwoWriters' }));
  });
});

describe('services that share a volume', () => {
  const nightly = labelled({ 'skep.schedule': '@daily' });

  it.each([[HOME], [{}]])('start on one node, with the labels %j on one of them', async (labels) => {
    const reader = {
      image: 'nginx',
      volumes: [mount('uploads', '/srv', { read_only: true })],
      deploy: { replicas: 2 },
    };
    const services = { web: app('uploads', labelled(labels)), worker: app('uploads'), proxy: reader };
    const cluster = await aDataCluster(shop(services));
    expect(cluster.stack()).toMatchObject(HEALTHY);
    expect(new Set(cluster.containers().map(({ node }) => node)).size).toBe(1);
    const live = (await cluster.sim.world()).swarm?.services ?? [];
    expect(live.map(({ constraints }) => constraints.length)).toEqual(live.map(() => Object.keys(labels).length));
  });

  it.each([[HOME], [{}]])('include a scheduled job that is added later, with the labels %j', async (labels) => {
    const web = app('uploads', labelled(labels));
    const cluster = await aDataCluster(shop({ web }));
    expect(await cluster.commit(shop({ web, cleanup: app('uploads', nightly) }))).toMatchObject(HEALTHY);
    const job = (await cluster.sim.world()).swarm?.services.find(({ name }) => name === 'shop_cleanup');
    expect(job?.constraints).toEqual([`node.hostname==${cluster.nodeOf('shop_web')}`]);
  });

  it('include a reader of the host directory of a database', async () => {
    const reader = { image: 'exporter:1', volumes: [mount('/srv/pg', '/pg', { read_only: true })] };
    const cluster = await aDataCluster(shop({ db: postgres('/srv/pg'), reader }));
    expect(cluster.containers().map(({ node }) => node)).toEqual([0, 1].map(() => cluster.nodeOf('shop_db')));
  });

  it('are held if their other volumes are on different nodes', async () => {
    const cluster = await aDataCluster(shop({ a: app('a'), b: app('b') }));
    const both = (own: string) => app(own, { volumes: [mount(own), mount('shared', '/shared')] });
    expect(await cluster.commit(shop({ a: both('a'), b: both('b') }), 6)).toMatchObject(held('different nodes'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.status().notices).toContainEqual(expect.objectContaining({ kind: 'VolumeSplit' }));
  });
});

describe('an edit that would start a service on other data', () => {
  const DB = postgres('data', labelled(HOME));
  const OTHER = postgres('pg', labelled(HOME));

  it.each<[string, Readonly<Record<string, Files>>, string]>([
    ['renames the volume', shop({ db: OTHER }), 'set "name: shop_data" on the volume pg'],
    ['renames the service and its volume', shop({ pg: OTHER }), 'set "name: shop_data" on the volume pg'],
    ['renames the stack', { store: { services: { db: DB } } }, 'set "name: shop_data" on the volume data'],
    ['turns the volume into a bind mount', shop({ db: postgres('/srv/pg') }), 'mount shop_data again'],
    ['removes the volume', shop({ db: { image: 'postgres:17' } }), 'mount shop_data again'],
    [
      'moves the mount',
      shop({ db: { ...DB, volumes: [mount('data', '/var/lib/postgresql')] } }),
      'empty data directory',
    ],
    [
      'moves the mount, and gives the directory to a new server',
      shop({ db: { ...DB, volumes: [mount('data', '/var/lib/postgresql')] }, pg: DB }),
      'empty data directory',
    ],
    ['sets PGDATA', shop({ db: { ...DB, environment: { PGDATA: `${PGDATA}/pg` } } }), 'empty data directory'],
    ['changes the C library', shop({ db: { ...DB, image: 'postgres:17-alpine' } }), 'musl'],
    ['renames the service and changes the version', shop({ pg: { ...DB, image: 'postgres:16' } }), 'PostgreSQL 16'],
    ['changes to an unknown image', shop({ db: { ...DB, image: 'acme/db:5' } }), 'unknown'],
  ])('is held until it is confirmed if it %s', async (_, files, advice) => {
    const cluster = await aDataCluster(shop({ db: DB }));
    const [name] = Object.keys(files);
    const stack = await cluster.commit(files, 8);
    expect(stack).toMatchObject(held(advice));
    expect(stack?.because).toContain(`shop_data on ${cluster.status().volumes?.[0]?.node}`);
    expect((await cluster.confirm(name))?.state).not.toMatch(/Held|Waiting/);
  });

  it('is held if a renamed service would get the volume of other software', async () => {
    const ledger = app('books', labelled(HOME));
    const cluster = await aDataCluster(shop({ db: DB, ledger }));
    const stack = await cluster.commit(shop({ db: DB, books: { ...ledger, volumes: [mount('data')] } }), 8);
    expect(stack).toMatchObject(held('mount shop_books again'));
  });

  it('is held if a service leaves a shared volume for one that another service leaves', async () => {
    const cluster = await aDataCluster(shop({ web: app('uploads'), worker: app('uploads'), wiki: app('pages') }));
    const stack = await cluster.commit(shop({ web: app('pages'), worker: app('uploads') }), 8);
    expect(stack).toMatchObject(held('mount shop_uploads again'));
  });

  it('is held if another version would open a copy that was given up', async () => {
    const cluster = await aDataCluster(shop({ db: DB }));
    await cluster.commit(shop({ db: OTHER }), 8);
    await cluster.confirm();
    const stack = await cluster.commit(shop({ db: OTHER, old: { ...DB, image: 'postgres:16' } }), 8);
    expect(stack).toMatchObject(held('PostgreSQL 17 wrote'));
  });

  it('keeps the data with the advised name', async () => {
    const cluster = await aDataCluster(shop({ db: DB }));
    const node = cluster.nodeOf('shop_db');
    await cluster.commit(shop({ pg: OTHER }), 6);
    expect(await cluster.commit(shop({ pg: OTHER }, { volumes: { pg: { name: 'shop_data' } } }))).toMatchObject(
      HEALTHY,
    );
    expect(cluster.containers()).toMatchObject([{ service: 'shop_pg', node, writes: ['shop_data'] }]);
  });

  it('is held when a removed database returns with another version', async () => {
    const web = { image: 'web:1' };
    const cluster = await aDataCluster(shop({ db: DB, web }));
    await cluster.commit(shop({ web }));
    expect(cluster.status().volumes).toMatchObject([{ state: 'Released', users: [], lastUser: 'shop_db' }]);
    expect(await cluster.commit(shop({ db: { ...DB, image: 'postgres:16' }, web }), 8)).toMatchObject(
      held('PostgreSQL 17 wrote'),
    );
  });

  it('is held when two databases exchange their volumes, and then gives each the data that it names', async () => {
    const cluster = await aDataCluster(shop({ a: DB, b: OTHER }));
    const [nodeA, nodeB] = [cluster.nodeOf('shop_a'), cluster.nodeOf('shop_b')];
    expect(await cluster.commit(shop({ a: OTHER, b: DB }), 6)).toMatchObject(held('instead of'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect([cluster.nodeOf('shop_a'), cluster.nodeOf('shop_b')]).toEqual([nodeB, nodeA]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1, shop_pg: 1 });
  });

  it('keeps its digest through an unrelated commit, and abandons the old copy', async () => {
    const cluster = await aDataCluster(shop({ db: DB }));
    const { change } = (await cluster.commit(shop({ pg: OTHER }), 6)) ?? {};
    expect(await cluster.commit(shop({ pg: OTHER, web: { image: 'web:1' } }), 6)).toMatchObject({ change });
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.status().volumes).toMatchObject([
      { name: 'shop_data', state: 'Superseded' },
      { name: 'shop_pg', state: 'Bound' },
    ]);
    expect(await cluster.commit(shop({ pg: OTHER, extra: postgres('extra') }))).toMatchObject(HEALTHY);
  });

  it('does not hold the return to the version that wrote the data', async () => {
    const cluster = await aDataCluster(shop({ db: DB }));
    const crashing = { ...DB, image: 'postgres:16', ...labelled({ ...HOME, 'skep.simulated': 'fails' }) };
    await cluster.ask('confirm-change', (await cluster.commit(shop({ db: crashing }), 6))?.alternativeChange);
    expect(await cluster.commit(shop({ db: DB }))).toMatchObject(HEALTHY);
  });
});

describe('a major version that is deployed without a conversion', () => {
  const files = (image: string) =>
    shop({
      db: postgres('data', { image, volumes: [mount('data', /mysql/.test(image) ? '/var/lib/mysql' : PGDATA)] }),
    });

  const crash = ({ sim }: Awaited<ReturnType<typeof aDataCluster>>) =>
    sim.worlds.change(sim.cluster, null, new AbortController().signal, ({ world }) => {
      const task = world?.swarms[0]?.tasks.find(({ state }) => state === 'running');
      Object.assign(task ?? {}, { state: 'failed', desired: 'shutdown', crashedAt: world?.at });
    });

  /** The new version runs for half a minute, which is longer than Docker monitors an update. */
  async function deployAsIs(from: string, to: string) {
    const cluster = await aDataCluster(files(from));
    await cluster.ask('confirm-change', (await cluster.commit(files(to), 6))?.alternativeChange, 12);
    expect(cluster.containers()).toMatchObject([{ image: expect.stringContaining(to) }]);
    return cluster;
  }

  it.each([
    ['postgres:17', 'postgres:15', 'PostgreSQL 17'],
    ['mysql:8.4', 'mysql:8.0', 'MySQL 8.4'],
  ])('can return to %s while %s may still refuse the data', async (from, to, contents) => {
    const cluster = await deployAsIs(from, to);
    expect(cluster.status().volumes).toMatchObject([{ contents }]);
    expect(await cluster.commit(files(from))).toMatchObject(HEALTHY);
  });

  it.each([0, 8])(
    'is not recorded as the writer if a newer PostgreSQL exits after %i reconciliations, although its next task runs for a while',
    async (passes) => {
      const cluster = await aDataCluster(files('postgres:15'));
      await cluster.ask('confirm-change', (await cluster.commit(files('postgres:17'), 6))?.alternativeChange, 0);
      while (!cluster.containers()[0]?.image.includes('17')) await cluster.reconcile(1);
      await cluster.reconcile(passes);
      await crash(cluster);
      await cluster.reconcile(10);
      expect(cluster.status().volumes).toMatchObject([{ contents: 'PostgreSQL 15' }]);
      expect(await cluster.commit(files('postgres:15'))).toMatchObject(HEALTHY);
    },
  );

  it('stays the writer if a newer PostgreSQL crashes after its first minute', async () => {
    const cluster = await deployAsIs('postgres:15', 'postgres:17');
    await cluster.reconcile(40);
    await crash(cluster);
    expect(await cluster.commit(files('postgres:15'), 3)).toMatchObject(held('cannot be downgraded'));
  });

  it('is recorded as the writer after a downgrade once it has kept running', async () => {
    const cluster = await deployAsIs('postgres:17', 'postgres:15');
    await cluster.reconcile(40); // until the resync that follows its first minute
    expect(cluster.status().volumes).toMatchObject([{ contents: 'PostgreSQL 15' }]);
  });

  it.each([
    ['postgres:15', 'postgres:17'],
    ['mysql:8.0', 'mysql:8.4'],
  ])('cannot return to %s once %s may have converted the data', async (from, to) => {
    const cluster = await deployAsIs(from, to);
    expect(await cluster.commit(files(from), 3)).toMatchObject(held('cannot be downgraded'));
  });
});

describe('an edit that would end the backups', () => {
  const VECTOR = postgres('data', { image: 'pgvector/pgvector:pg17' });

  it.each(['postgres', 'none'])('is held until the service has skep.backup: %s', async (method) => {
    const cluster = await aDataCluster(shop({ db: postgres() }), BACKUPS);
    expect(await cluster.commit(shop({ db: VECTOR }), 8)).toMatchObject(held('end the backups of shop_data'));
    expect(await cluster.commit(shop({ db: { ...VECTOR, ...labelled({ 'skep.backup': method }) } }))).toMatchObject(
      HEALTHY,
    );
  });

  it('is held if it only removes the service that backs up the volume', async () => {
    const web = app('uploads');
    const cluster = await aDataCluster(
      shop({ web, saver: app('uploads', labelled({ 'skep.backup': 'files' })) }),
      BACKUPS,
    );
    expect(await cluster.commit(shop({ web }), 10)).toMatchObject(held('end the backups'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ service: 'shop_web' }]);
  });
});

describe('a harmless edit', () => {
  const cache = (volume: string) => app(volume, labelled({ 'skep.data': 'discard' }));
  const agent = (volume: string) => app(volume, { deploy: { mode: 'global' } });
  const perNode = (replicas: number) =>
    postgres('data', { deploy: { replicas, placement: { max_replicas_per_node: 1 } } });
  const NFS = { volumes: { files: { driver_opts: { type: 'nfs' } } } };
  const sidecar = postgres('data', labelled({ 'skep.database': 'client' }));

  it.each<[string, object, object, Partial<Files>?]>([
    ['a minor version', { db: postgres() }, { db: postgres('data', { image: 'postgres:17.6-trixie' }) }],
    [
      'a second mount of the data',
      { db: postgres() },
      { db: postgres('data', { volumes: [mount('data', PGDATA), mount('data')] }) },
    ],
    ['a second database', { db: postgres() }, { db: postgres(), other: postgres('other') }],
    ['a sidecar with the label', { db: postgres() }, { db: postgres(), dump: sidecar }],
    ['another volume for a cache', { cache: cache('a') }, { cache: cache('b') }],
    ['another volume for a global service', { agent: agent('a') }, { agent: agent('b') }],
    ['more replicas with a volume each', { db: perNode(2) }, { db: perNode(3) }],
    [
      'more users of network storage',
      { a: app('files') },
      { b: app('files', { deploy: { replicas: 3 } }), c: app('files') },
      NFS,
    ],
  ])('deploys without a hold or a warning: %s', async (_, before, after, more) => {
    const cluster = await aDataCluster(shop(before, more));
    expect(await cluster.commit(shop(after, more), 30)).toMatchObject(HEALTHY);
    const kinds = cluster.status().notices?.map(({ kind }) => kind) ?? [];
    expect(kinds.filter((kind) => !['NoHome', 'NotBackedUp'].includes(kind))).toEqual([]);
  });
});

describe('one server writes at a time', () => {
  it('also if the old one is scaled to zero in a later wave of the same commit', async () => {
    const stack = { order: 'DependsOn' };
    const cluster = await aDataCluster(shop({ db: postgres() }, { stack }));
    const db = postgres('data', { deploy: { replicas: 0 }, depends_on: ['pg'] });
    expect(await cluster.commit(shop({ db, pg: postgres() }, { stack }), 30)).toMatchObject(HEALTHY);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });

  it('also if the data of the second one may be discarded', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    const copy = postgres('data', labelled({ 'skep.data': 'discard' }));
    expect(await cluster.commit(shop({ db: postgres(), copy }), 6)).toMatchObject(held('two servers'));
  });

  it('also while the one in the old stack is stopped for its backup', async () => {
    const db = postgres('data', labelled({ 'skep.backup': 'stop' }));
    const cluster = await aDataCluster(shop({ db }), { ...BACKUPS, deletionPolicy: 'Confirm' });
    expect(await cluster.commit({ store: { services: { db }, ...KEPT } }, 80)).toMatchObject({ state: 'Waiting' });
    expect(cluster.status().backups).toMatchObject([{ service: 'shop_db', state: 'Good' }]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });

  it('and two stacks that wait for each other continue once the old service is removed by hand', async () => {
    const cluster = await aDataCluster(shop({ db: postgres(), web: { image: 'web:1' } }));
    const files = {
      data: { services: { db: postgres() }, ...KEPT },
      ...shop({ web: { image: 'web:2' } }, { stack: { after: ['data'] } }),
    };
    expect(await cluster.commit(files, 8)).toMatchObject({
      state: 'Waiting',
      because: expect.stringContaining('by hand'),
    });
    await cluster.sim.acts.removeService(cluster.sim.cluster, 'shop_db');
    await cluster.reconcile(25);
    expect(cluster.status().stacks).toMatchObject([HEALTHY, HEALTHY]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });
});

describe('missing data', () => {
  const onWorkers = (labels = {}) =>
    postgres('data', labelled(labels, { placement: { constraints: ['node.role==worker'] } }));

  it.each([[HOME], [{}]])(
    'stays in the record when its machine vanishes, and holds a rename, with the labels %j',
    async (labels) => {
      const cluster = await aDataCluster(shop({ db: onWorkers(labels) }));
      const node = cluster.nodeOf('shop_db');
      await cluster.sim.acts.removeMachine(cluster.sim.cluster, node as MachineId);
      await cluster.reconcile();
      expect(cluster.status().volumes).toMatchObject([{ node, state: 'Unreachable' }]);
      expect(await cluster.commit(shop({ pg: onWorkers(labels) }), 8)).toMatchObject(held('keep the name shop_db'));
      expect(await cluster.confirm('shop', 30)).toMatchObject(HEALTHY);
    },
  );

  it('still holds a database that moves to another stack while its old stack is rolled back', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    await cluster.commit({ ...shop({ web: { image: 'web:fails' } }), store: { services: { db: postgres() } } }, 8);
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash: cluster.stack()?.hash ?? '' }));
    expect(cluster.status().stacks).toMatchObject([{ state: 'RolledBack' }, held('instead of shop_data')]);
  });

  it('holds the return to a volume that an operator gave up, also under another service name', async () => {
    const before = shop({ web: app('old', labelled(HOME)) });
    const cluster = await aDataCluster(before);
    await cluster.commit(shop({ site: app('new', labelled(HOME)) }), 6);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(await cluster.commit(before, 6)).toMatchObject(held('instead of shop_new'));
  });
});

describe('a service with skep.data: home', () => {
  it.each(['Parallel', 'DependsOn'])('is pinned by one deployment after its first, in the order %s', async (order) => {
    const cluster = await aDataCluster(shop({ db: postgres('data', labelled(HOME)) }, { stack: { order } }));
    expect(cluster.stack()).toMatchObject(HEALTHY);
    const reasons = cluster.sim.events.flatMap(
      ({ data }) => /^deploy stack shop \((.*)\)$/.exec(`${data?.what}`)?.[1] ?? [],
    );
    expect(reasons).toEqual(['new: shop_db', 'pinning shop_db to the node with the data']);
  });
});

describe('a service without a backup method', () => {
  const backer = app('uploads', labelled({ 'skep.backup': 'files' }));
  const notBackedUp = async (volumes: readonly object[]) => {
    const cluster = await aDataCluster(shop({ web: backer, cdn: { image: 'nginx', volumes } }), BACKUPS);
    return cluster.status().backups?.flatMap(({ service, state }) => (state === 'None' ? service : []));
  };

  it('is not reported if another service backs up all its volumes', async () => {
    expect(await notBackedUp([mount('uploads')])).toEqual([]);
  });

  it('is reported if it has another volume too', async () => {
    expect(await notBackedUp([mount('uploads'), mount('cache', '/cache')])).toEqual(['shop_cdn']);
  });
});

describe('the status of a held stack', () => {
  it('has the edit that keeps the data, and what a confirmation does', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    expect((await cluster.commit(shop({ db: postgres('rows') }), 5))?.dataHold).toEqual({
      problems: [expect.stringContaining('instead of shop_data')],
      advice: [expect.stringContaining('name: shop_data')],
      outcome: expect.stringContaining('without the data'),
    });
  });
});

describe('the plan of a renamed service', () => {
  it('names the volume that it takes over, and counts the removal', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    await cluster.commit(shop({ pg: postgres() }), 1);
    const forecast = cluster.sim.lastForecast();
    expect(forecast?.differences[0]?.change).toContain('takes over shop_data from shop_db');
    expect(forecast?.differences[0]?.detail).toBe('takes over shop_data from shop_db, which stops first');
    expect(forecast && summarize(forecast)).toEqual({ make: 1, change: 0, takeAway: 1 });
  });
});

describe('a volume of a service without any label', () => {
  const redis = (volume: string, more: object = {}) => ({ image: 'redis:7', volumes: [mount(volume)], ...more });

  it.each<[string, Record<string, Files>]>([
    ['its volume', shop({ cache: redis('other') })],
    ['the service and its volume', shop({ store: redis('other') })],
    ['its stack', { store: { services: { cache: redis('data') } } }],
    [
      'its stack, with a mistyped volume name',
      { store: { services: { cache: redis('data') }, volumes: { data: { name: 'shop-data' } } } },
    ],
  ])('is not left behind by a new name for %s', async (_, files) => {
    const cluster = await aDataCluster(shop({ cache: redis('data') }));
    expect(await cluster.commit(files, 8)).toMatchObject(held('name: shop_data'));
  });

  it('gets its own old name in the advice, next to the other volumes of its service', async () => {
    const services = { db: postgres('data', { volumes: [mount('logs', '/logs'), mount('data', PGDATA)] }) };
    const cluster = await aDataCluster(shop(services));
    const { because } = (await cluster.commit({ store: { services } }, 8)) ?? {};
    for (const key of ['logs', 'data']) expect(because).toContain(`"name: shop_${key}" on the volume ${key}`);
  });

  it('is asked about once, also days after its service was removed, with the edit that would reuse it', async () => {
    const web = { image: 'web:1' };
    const cluster = await aDataCluster(shop({ web, cache: redis('data') }));
    await cluster.commit(shop({ web }), 8);
    const removedOn = new Date(cluster.sim.clock.now()).toISOString().slice(0, 10);
    await cluster.sim.clock.step(3 * 24 * 3_600_000);
    const stack = await cluster.commit(shop({ web, queue: redis('jobs') }), 5);
    expect(stack).toMatchObject(held('shop_queue would start with the empty volume shop_jobs'));
    for (const fact of [
      `shop_cache wrote until it was removed at ${removedOn}`,
      'shop_queue may be shop_cache',
      'if shop_queue should have that data',
      '"volumes: {jobs: {name: shop_data}}"',
      'deletes nothing',
    ])
      expect(stack?.because).toContain(fact);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(await cluster.commit(shop({ web, queue: redis('jobs'), more: redis('more') }))).toMatchObject(HEALTHY);
    expect(cluster.status().volumes).toContainEqual(expect.objectContaining({ name: 'shop_data', state: 'Released' }));
  });
});

describe('a pinned service', () => {
  const redis = (target = '/data', deploy: object = {}) => ({
    ...{ image: 'redis:7', volumes: [mount('data', target)] },
    ...labelled(HOME, deploy),
  });

  it.each<[string, object, object, string]>([
    ['loses its mount', { web: app('data', labelled(HOME)) }, { web: { image: 'app:1' } }, 'without shop_data'],
    [
      'is Redis and gets a second replica',
      { kv: redis() },
      { kv: redis('/data', { replicas: 2 }) },
      'several replicas',
    ],
    ['is Redis and gets another mount target', { kv: redis() }, { kv: redis('/redis') }, 'instead of /data'],
    ['is renamed Redis with another mount target', { kv: redis() }, { store: redis('/redis') }, 'instead of /data'],
    [
      'is replaced by a global service',
      { db: postgres('data', labelled(HOME)) },
      { pg: postgres('data', { deploy: { mode: 'global' } }) },
      'would also start shop_pg on',
    ],
  ])('is held until a confirmation if it %s', async (_, before, after, text) => {
    const cluster = await aDataCluster(shop(before));
    expect(await cluster.commit(shop(after), 5)).toMatchObject(held(text));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    const mounted = cluster.containers().flatMap(({ writes }) => writes);
    const unused = cluster.status().volumes?.filter(({ state }) => state === 'Released');
    expect(unused?.filter(({ name }) => mounted.includes(name))).toEqual([]);
  });
});

describe('a backed-up database that was removed', () => {
  it('returns to its data without a restore, although it gets a further volume', async () => {
    const web = { image: 'app:1' };
    const cluster = await aDataCluster(shop({ web, db: postgres() }), BACKUPS);
    await cluster.reconcile(80);
    const node = cluster.nodeOf('shop_db');
    expect(cluster.status().backups).toMatchObject([{ service: 'shop_db', state: 'Good' }]);
    await cluster.commit(shop({ web }));
    const db = postgres('', { volumes: [mount('data', PGDATA), mount('logs', '/var/log/postgresql')] });
    expect(await cluster.commit(shop({ web, db }))).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_db')).toBe(node);
  });

  it('awaits a restore if one of its backed-up volumes was deleted meanwhile', async () => {
    const web = { image: 'app:1' };
    const db = postgres('', { volumes: [mount('data', PGDATA), mount('logs', '/var/log/postgresql')] });
    const cluster = await aDataCluster(shop({ web, db }), BACKUPS);
    await cluster.reconcile(80);
    await cluster.commit(shop({ web }));
    await cluster.sim.worlds.change(cluster.sim.cluster, null, AbortSignal.any([]), ({ world }) => {
      for (const machine of world?.machines ?? [])
        machine.things = (machine.things ?? []).filter(({ name }) => name !== 'shop_data');
    });
    await cluster.reconcile();
    await cluster.commit(shop({ web, db }));
    expect(cluster.status().backups).toMatchObject([{ service: 'shop_db', state: 'AwaitingRestore' }]);
    expect(cluster.nodeOf('shop_db')).toBeUndefined();
  });
});

describe('a database whose data may now be discarded', () => {
  it('gets another volume without a hold', async () => {
    const cluster = await aDataCluster(shop({ db: postgres('data', labelled(HOME)) }));
    expect(await cluster.commit(shop({ db: postgres('other', labelled({ 'skep.data': 'discard' })) }))).toMatchObject(
      HEALTHY,
    );
  });
});

describe('a database whose service, volume and mount target all change', () => {
  it('is held', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    const main = postgres('', { volumes: [mount('other', '/var/lib/postgresql')] });
    expect(await cluster.commit(shop({ main }), 5)).toMatchObject(held('instead of shop_data'));
  });
});

describe('a removed database that is added again with another mount target', () => {
  it('is held, although another server opens its data directory', async () => {
    const web = { image: 'web:1' };
    const cluster = await aDataCluster(shop({ db: postgres(), web }));
    await cluster.commit(shop({ web }));
    const db = postgres('', { volumes: [mount('data', '/var/lib/postgresql')] });
    expect(await cluster.commit(shop({ db, twin: postgres(), web }), 8)).toMatchObject(held('empty data directory'));
  });
});

describe('a volume that its database still mounts, but no longer opens after a confirmation', () => {
  it('holds no new server, and keeps the version that wrote it', async () => {
    const db = (target: string, image = 'postgres:16') => ({ image, volumes: [mount('data', target)] });
    const cluster = await aDataCluster(shop({ db: db(PGDATA) }));
    await cluster.commit(shop({ main: db('/var/lib/postgresql') }), 4);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    const services = { main: db('/var/lib/postgresql'), other: postgres('rows') };
    expect(await cluster.commit(shop(services))).toMatchObject(HEALTHY);
    const stack = await cluster.commit(shop({ ...services, main: db(PGDATA, 'postgres:17') }), 6);
    expect(stack).toMatchObject(held('PostgreSQL 16'));
  });
});

describe('a sidecar with a database image', () => {
  it('gets no dump once it is labelled as a client', async () => {
    const dump = { image: 'postgres:17', volumes: [mount('dumps')], ...labelled({ 'skep.database': 'client' }) };
    const cluster = await aDataCluster(shop({ dump }), BACKUPS);
    expect(cluster.status().backups).toMatchObject([{ service: 'shop_dump', state: 'None' }]);
  });
});

describe('the plan of an edit that would lose data', () => {
  it('has the hold, although the nodes have not checked the new image yet', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    await cluster.commit(shop({ pg: { image: 'postgres:18', volumes: [mount('data', '/var/lib/postgresql')] } }), 1);
    expect(cluster.sim.lastForecast()?.holds).toMatchObject([
      { reason: 'DataAtRisk', release: expect.stringContaining('with postgres:17 first') },
    ]);
  });
});

describe('a service that has moved to another stack with its volume', () => {
  it('is not started a second time by a rollback of the old stack', async () => {
    const web = { image: 'web:1' };
    const cluster = await aDataCluster(shop({ web, ledger: app('data') }));
    await cluster.commit({ ...shop({ web }), books: { services: { main: app('data') }, ...KEPT } });
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash: cluster.stack()?.hash ?? '' }));
    expect(cluster.stack()).toMatchObject(held('next to books_main'));
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });
});

describe('a declared drain of the node of a pinned service', () => {
  it('is held until the service accepts the downtime', async () => {
    const db = (labels: object) =>
      postgres('data', labelled({ ...HOME, ...labels }, { placement: { constraints: ['node.role==manager'] } }));
    const spec = {};
    const cluster = await aDataCluster(shop({ db: db({}) }), spec);
    Object.assign(spec, { managers: { count: 1, availability: 'Drain' } });
    expect(await cluster.commit(shop({ db: db({}) }))).toMatchObject(HEALTHY);
    expect(cluster.status().holds).toMatchObject([{ reason: 'Unplaceable' }]);
    await cluster.commit(shop({ db: db({ 'skep.drain': 'force' }) }));
    expect([cluster.status().holds, cluster.containers()]).toEqual([[], []]);
  });
});

describe('a database that awaits a restore after a confirmation', () => {
  it.each([[HOME], [{}]])('starts on its old volume once that is mounted again, with the labels %j', async (labels) => {
    const files = (volume: string) => shop({ web: { image: 'web:1' }, db: postgres(volume, labelled(labels)) });
    const cluster = await aDataCluster(files('data'), BACKUPS);
    const [node, at] = [cluster.nodeOf('shop_db'), cluster.sim.clock.now()];
    cluster.sim.intents.push({ id: 's', kind: 'save', service: 'shop_db', by: 'ops', at, reason: null, until: null });
    await cluster.reconcile();
    await cluster.commit(shop({ web: { image: 'web:1' } }));
    expect(await cluster.commit(files('other'), 8)).toMatchObject(held('waits for a restore after the confirmation'));
    expect(await cluster.confirm()).toMatchObject(held('will not start without a restore'));
    expect(cluster.status().volumes).toMatchObject([{ name: 'shop_data', state: 'Released' }]);
    expect(await cluster.commit(files('data'))).toMatchObject(HEALTHY);
    expect(cluster.status().volumes).toMatchObject([{ name: 'shop_data', state: 'Bound', node }]);
    expect(cluster.nodeOf('shop_db')).toBe(node);
  });
});

describe('two servers on one volume', () => {
  const server = (directory: string, image = 'postgres:17') =>
    postgres('data', { image, environment: { PGDATA: `${PGDATA}/${directory}` } });

  it('are held if the directory of one contains that of the other', async () => {
    const cluster = await aDataCluster(shop({ db: postgres(), twin: server('twin') }));
    expect(cluster.stack()).toMatchObject(held('two servers'));
    expect(cluster.containers()).toEqual([]);
  });

  it('run in separate directories, and a confirmation renames the one that the record does not describe', async () => {
    const [db, old] = [server('17'), server('16', 'postgres:16')];
    const cluster = await aDataCluster(shop({ db, old }));
    expect(await cluster.commit(shop({ db, older: old }))).toMatchObject({ state: 'Held' });
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_older')).toBe(cluster.nodeOf('shop_db'));
    expect(cluster.status().volumes).toMatchObject([{ state: 'Bound', contents: 'PostgreSQL 17' }]);
  });
});

describe('two changes in one commit', () => {
  it('remove a service whose update Docker rolled back, and update another', async () => {
    const files = (services: object) => shop(services, { stack: { order: 'DependsOn', onFailure: 'Report' } });
    const api = app('files', labelled(HOME));
    const cluster = await aDataCluster(files({ web: app('uploads', labelled(HOME)), api }));
    const failing = labelled({ ...HOME, 'skep.simulated': 'fails' }, { update_config: { failure_action: 'rollback' } });
    const web = app('uploads', { ...failing, image: 'app:2' });
    expect(await cluster.commit(files({ web, api }))).toMatchObject({ state: 'RolledBack' });
    expect(await cluster.commit(files({ api: { ...api, image: 'app:2' } }))).toMatchObject(HEALTHY);
  });

  it('give a new reader the node that a confirmation sends its writer to', async () => {
    const cluster = await aDataCluster(shop({ web: app('uploads') }));
    const other = cluster.status().nodes.find(({ name }) => name !== cluster.nodeOf('shop_web'))?.name;
    const web = app('uploads', { deploy: { placement: { constraints: [`node.hostname==${other}`] } } });
    await cluster.commit(
      shop({ web, proxy: { image: 'proxy:1', volumes: [mount('uploads', '/www', { read_only: true })] } }),
      8,
    );
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.containers().map(({ node }) => node)).toEqual([other, other]);
  });

  it('keep a reader with its writer, which gets a volume on a node that it may not run on', async () => {
    const proxy = (volume: string) => ({ image: 'proxy:1', volumes: [mount(volume, '/www', { read_only: true })] });
    const cluster = await aDataCluster(shop({ web: app('a'), proxy: proxy('a'), wiki: app('b') }));
    const node = cluster.nodeOf('shop_web');
    expect(cluster.nodeOf('shop_wiki')).not.toBe(node);
    const web = app('b', { deploy: { placement: { constraints: [`node.hostname==${node}`] } } });
    await cluster.commit(shop({ web, proxy: proxy('b'), wiki: app('a') }), 8);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect([cluster.nodeOf('shop_web'), cluster.nodeOf('shop_proxy')]).toEqual([node, node]);
  });

  it('give a pinned reader a new volume on the node of its writer', async () => {
    const proxy = (volume: string) => ({ image: 'proxy:1', volumes: [mount(volume, '/www', { read_only: true })] });
    const cluster = await aDataCluster(shop({ web: app('uploads', labelled(HOME)), proxy: proxy('uploads') }));
    const other = cluster.status().nodes.find(({ name }) => name !== cluster.nodeOf('shop_web'))?.name;
    const site = app('files', labelled(HOME, { placement: { constraints: [`node.hostname==${other}`] } }));
    await cluster.commit(shop({ site, proxy: proxy('files') }), 8);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.containers().map(({ node }) => node)).toEqual([other, other]);
  });

  it('rename a backed-up stack that keeps its volume, and add a volume', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }), BACKUPS);
    await cluster.reconcile(60);
    const db = { ...postgres(), volumes: [...postgres().volumes, mount('logs', '/logs')] };
    await cluster.commit({ store: { services: { db }, ...KEPT } });
    await cluster.confirm('shop', 40);
    expect(cluster.stack('store')).toMatchObject(HEALTHY);
  });
});
