import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { BACKUPS, createDataCluster, type Files, HEALTHY, HOME, held, labelled, PGDATA } from './data-cluster.ts';

/** Each edit that a hold advises, applied in both formats and to each kind of mount. Those for renames are in `advice.test.ts`. */

type Service = {
  readonly volumes?: readonly { readonly type: string; readonly source?: string }[];
  readonly [field: string]: unknown;
};
type Services = Readonly<Record<string, Service>>;

const FORMS = ['a stack file', 'a named volume', 'a data directory', 'an anonymous volume'] as const;
type Form = (typeof FORMS)[number];
const SHARABLE = FORMS.slice(0, 3);
const NAMED = FORMS.slice(0, 2);

const WEB = { image: 'web:1' };
const NFS = { driver_opts: { type: 'nfs', o: 'addr=nas', device: ':/pg' } };
const named = (source: string, target: string) => ({ type: 'volume', source, target });
const on = (node: string, deploy: object = {}) => ({
  deploy: { placement: { constraints: [`node.hostname==${node}`] }, ...deploy },
});

async function aCluster(form: Form, spec: object = {}) {
  const cluster = createDataCluster(spec);
  const mount = (key: string, target: string) =>
    form === 'a data directory'
      ? { type: 'bind', source: `./${key}`, target }
      : form === 'an anonymous volume'
        ? { type: 'volume', target }
        : named(key, target);
  function filesOf(services: Services, volumes: object = {}): Files {
    const sources = Object.values(services).flatMap((one) => one.volumes?.flatMap(({ source }) => source ?? []) ?? []);
    const declared = sources.flatMap((source) => (source.includes('/') ? [] : [[source, {}]]));
    const stack = { format: 'Compose', data: sources.filter((source) => source.startsWith('./')) };
    return { services, volumes: { ...Object.fromEntries(declared), ...volumes }, ...(form !== FORMS[0] && { stack }) };
  }
  async function settle() {
    for (let i = 0; i < 20 && !['Healthy', 'Held'].includes(cluster.stack()?.state ?? ''); i++)
      await cluster.reconcile(2);
    return cluster.stack();
  }
  async function deploy(services: Services, volumes?: object) {
    await cluster.commit({ shop: filesOf(services, volumes) }, 2);
    return settle();
  }
  await cluster.commit({ shop: filesOf({ web: WEB }) }, 12);
  return {
    ...{ ...cluster, mount, deploy },
    db: (more: object = {}, target = PGDATA) => ({ image: 'postgres:17', volumes: [mount('data', target)], ...more }),
    app: (more: object = {}, target = '/data') => ({ image: 'app:1', volumes: [mount('data', target)], ...more }),
    /** Deploys the services, and waits until the record has their volumes. */
    async start(services: Services, volumes?: object) {
      expect(await deploy(services, volumes)).toMatchObject(HEALTHY);
      await cluster.reconcile(3);
      const { node = '', writes = [] } = cluster.containers().find((one) => one.writes.length > 0) ?? {};
      return {
        node,
        source: writes[0] ?? '',
        other: cluster.status().nodes.findLast(({ name }) => name !== node)?.name ?? '',
      };
    },
  };
}

type Cluster = Awaited<ReturnType<typeof aCluster>>;
type Start = Awaited<ReturnType<Cluster['start']>>;

interface Case {
  readonly forms?: readonly Form[];
  readonly spec?: object;
  before(cluster: Cluster): Services;
  /** The held edit, its advice, and the files after following that. */
  edit(cluster: Cluster, start: Start): readonly [Services, string, Services, object?];
}

const REDIS = { image: 'redis:7' };
const VECTOR = { image: 'pgvector/pgvector:pg17' };
const VARIABLE = { environment: { A: 'b' } };
const aDatabase = ({ db }: Cluster) => ({ db: db() });

const CASES: Readonly<Record<string, Case>> = {
  'a removed mount': {
    before: aDatabase,
    edit: (_, { source }) => [
      { db: { image: 'postgres:17' } },
      `mount ${source} again, as before or as a volume with "name: ${source}"`,
      { db: { image: 'postgres:17', volumes: [named('kept', PGDATA)] } },
      { kept: { name: source } },
    ],
  },
  'a subdirectory in place of the volume': {
    forms: SHARABLE,
    before: ({ app }) => ({ app: app(labelled({ 'skep.backup': 'files' })) }),
    spec: BACKUPS,
    edit: ({ app, mount }, { source }) => [
      { app: app({ ...labelled({ 'skep.backup': 'files' }), volumes: [mount('part', '/data/part')] }) },
      'mount it at /data in shop_app',
      { app: app({ ...labelled({ 'skep.backup': 'files' }), volumes: [named('kept', '/data')] }) },
      { kept: { name: source } },
    ],
  },
  'a bind in place of the volume': {
    before: aDatabase,
    edit: ({ db }, { source }) => [
      { db: db({ volumes: [{ type: 'bind', source: '/srv/pg', target: PGDATA }] }) },
      `mount ${source} again, as before`,
      { db: db(VARIABLE) },
    ],
  },
  'a volume for each replica': {
    forms: ['an anonymous volume'],
    before: ({ app }) => ({ app: app() }),
    edit: ({ app }) => [{ app: app({ scale: 2 }) }, 'set the replicas of shop_app to 1', { app: app({ scale: 1 }) }],
  },
  'a constraint on another node': {
    before: aDatabase,
    edit: ({ db }, { node, other }) => [{ db: db(on(other)) }, `let shop_db run on ${node}`, { db: db(on(node)) }],
  },
  'a global database': {
    before: aDatabase,
    edit: ({ db }, { node }) => [
      { db: db({ deploy: { mode: 'global' } }) },
      `add node.hostname==${node} under deploy.placement.constraints of shop_db`,
      { db: db(on(node, { mode: 'global' })) },
    ],
  },
  'another data directory': {
    before: aDatabase,
    edit: ({ db }) => [
      { db: db({ environment: { PGDATA: `${PGDATA}/pg` } }) },
      'restore the target of the mount and PGDATA',
      { db: db({ environment: { PGDATA } }) },
    ],
  },
  'another major version under a new name': {
    forms: SHARABLE,
    before: aDatabase,
    edit: ({ db }) => [{ pg: db({ image: 'postgres:16' }) }, 'deploy shop_pg with postgres:17 first', { pg: db() }],
  },
  'another major version': {
    before: aDatabase,
    edit: ({ db }) => [
      { db: db({ image: 'postgres:16' }) },
      'return the image to PostgreSQL 17',
      { db: db({ image: 'postgres:17.2' }) },
    ],
  },
  'an unknown version': {
    before: aDatabase,
    edit: ({ db }) => [
      { db: db({ image: 'acme/db:5' }) },
      'use postgres:17, or a tag that names the same version',
      { db: db({ image: 'postgres:17.2' }) },
    ],
  },
  'another C library': {
    before: aDatabase,
    edit: ({ db }) => [
      { db: db({ image: 'postgres:17-alpine' }) },
      'use a Debian image',
      { db: db({ image: 'postgres:17-bookworm' }) },
    ],
  },
  'another mount target of Redis': {
    forms: SHARABLE,
    before: ({ app }) => ({ kv: app(REDIS) }),
    edit: ({ app }) => [
      { kv: app(REDIS, '/redis') },
      'mount it at /data again',
      { kv: app({ ...REDIS, ...VARIABLE }) },
    ],
  },
  'an image that is not backed up': {
    spec: BACKUPS,
    before: aDatabase,
    edit: ({ db }) => [
      { db: db(VECTOR) },
      'add skep.backup: postgres to the deploy.labels of shop_db',
      { db: db({ ...VECTOR, ...labelled({ 'skep.backup': 'postgres' }) }) },
    ],
  },
  'a reader of a service that stops for its backups': {
    forms: SHARABLE,
    spec: BACKUPS,
    before: ({ app }) => ({ app: app(labelled({ 'skep.backup': 'stop' })) }),
    edit: ({ app, mount }) => {
      const proxy = { image: 'nginx', volumes: [{ ...mount('data', '/www'), read_only: true }] };
      const files = (method: string) => ({ app: app(labelled({ 'skep.backup': method })), proxy });
      return [files('stop'), 'set skep.backup: freeze in the deploy.labels of shop_app', files('freeze')];
    },
  },
  'a second replica of a database': {
    forms: SHARABLE,
    before: aDatabase,
    edit: ({ db }) => [
      { db: db({ deploy: { replicas: 2 } }) },
      'set the replicas of shop_db to 1',
      { db: db({ deploy: { replicas: 1 } }) },
    ],
  },
  'a second server, which gets its own volume': {
    forms: SHARABLE,
    before: aDatabase,
    edit: ({ db, mount }) => [
      { db: db(), twin: db() },
      'give shop_twin its own volume',
      { db: db(), twin: db({ volumes: [mount('twin', PGDATA)] }) },
    ],
  },
  'a second server, which replaces the first': {
    forms: SHARABLE,
    before: aDatabase,
    edit: ({ db }) => [{ db: db(), twin: db() }, 'remove shop_db', { twin: db() }],
  },
  'a second server, which is a client': {
    forms: SHARABLE,
    before: aDatabase,
    edit: ({ db }) => [
      { db: db(), twin: db() },
      'add skep.database: client to the deploy.labels',
      { db: db(), twin: db(labelled({ 'skep.database': 'client' })) },
    ],
  },
  'a second Redis': {
    forms: SHARABLE,
    before: ({ app }) => ({ kv: app(REDIS) }),
    edit: ({ app }) => [{ kv: app(REDIS), twin: app(REDIS) }, 'remove shop_kv first', { twin: app(REDIS) }],
  },
};

describe.each(Object.entries(CASES))('the advice for %s', (_, { forms = FORMS, spec, before, edit }) => {
  it.each(forms)('keeps the data in %s', async (form) => {
    const cluster = await aCluster(form, spec);
    const start = await cluster.start(before(cluster));
    const [edited, advice, advised, volumes] = edit(cluster, start);
    expect(await cluster.deploy(edited)).toMatchObject(held(advice));
    expect(await cluster.deploy(advised, volumes)).toMatchObject(HEALTHY);
    expect(cluster.containers()).toContainEqual(expect.objectContaining({ node: start.node, writes: [start.source] }));
  });
});

describe.each(FORMS)('the advice for a database in %s', (form) => {
  it('deploys a new constraint after the move that it names', async () => {
    const cluster = await aCluster(form, BACKUPS);
    const { other, source } = await cluster.start(aDatabase(cluster));
    expect(await cluster.deploy({ db: cluster.db(on(other)) })).toMatchObject(held(`skep move demo shop_db ${other}`));
    await cluster.ask('move', '', 40, { service: 'shop_db', to: other, limitMs: 300_000 });
    expect(cluster.stack()).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ node: other, writes: [source] }]);
  });

  it('is not needed if it returns after another service has got a new volume', async () => {
    const cluster = await aCluster(form);
    const { node, source } = await cluster.start(aDatabase(cluster));
    await cluster.start({ web: WEB });
    const wiki = { image: 'wiki:1', volumes: [named('pages', '/pages')] };
    expect(await cluster.deploy({ wiki })).toMatchObject(held('may be shop_db'));
    expect(await cluster.deploy({ wiki, db: cluster.db() })).toMatchObject(HEALTHY);
    expect(cluster.containers()).toContainEqual(expect.objectContaining({ node, writes: [source] }));
  });
});

describe.each(SHARABLE)('the advice for services on two nodes with %s', (form) => {
  it('is to leave out the volume that they would share', async () => {
    const cluster = await aCluster(form);
    const app = (...keys: string[]) => ({ image: 'app:1', volumes: keys.map((key) => cluster.mount(key, `/${key}`)) });
    await cluster.start({ a: app('a'), b: app('b') });
    expect(await cluster.deploy({ a: app('a', 'both'), b: app('b', 'both') })).toMatchObject(
      held('leave out shop_both'),
    );
    expect(await cluster.deploy({ a: app('a', 'both'), b: app('b') })).toMatchObject(HEALTHY);
  });
});

describe.each(NAMED)('the advice for %s', (form) => {
  it('restores the options of a volume, also under another key', async () => {
    const cluster = await aCluster(form);
    await cluster.start(aDatabase(cluster), { data: NFS });
    expect(await cluster.deploy(aDatabase(cluster))).toMatchObject(
      held('restore the driver and driver_opts of shop_data'),
    );
    expect(await cluster.deploy({ db: cluster.db(VARIABLE) }, { data: NFS })).toMatchObject(HEALTHY);
    const renamed = { db: cluster.db({ volumes: [named('rows', PGDATA)] }) };
    expect(await cluster.deploy(renamed)).toMatchObject(
      held('set "name: shop_data" on the volume rows, with its earlier driver and driver_opts'),
    );
    expect(await cluster.deploy(renamed, { rows: { name: 'shop_data', ...NFS } })).toMatchObject(HEALTHY);
  });

  it('offers a replica on each node only if the service is not pinned', async () => {
    const cluster = await aCluster(form);
    await cluster.start(aDatabase(cluster));
    const { because = '' } = (await cluster.deploy({ db: cluster.db({ deploy: { replicas: 2 } }) })) ?? {};
    const isOffered = because.includes('deploy.placement.max_replicas_per_node to 1');
    const deploy = { replicas: 2, placement: { max_replicas_per_node: 1 } };
    await cluster.deploy({ db: cluster.db({ deploy }) });
    expect([isOffered, cluster.containers().length]).toEqual(form === 'a stack file' ? [true, 2] : [false, 1]);
  });

  it('replaces mode: global on network storage by one replica', async () => {
    const cluster = await aCluster(form);
    await cluster.start(aDatabase(cluster), { data: NFS });
    const deploy = (fields: object) => cluster.deploy({ db: cluster.db({ deploy: fields }) }, { data: NFS });
    expect(await deploy({ mode: 'global' })).toMatchObject(held('replicas of shop_db to 1, in place of mode: global'));
    expect(await deploy({ replicas: 1 })).toMatchObject(HEALTHY);
  });

  it('takes another name than that of a replaced volume', async () => {
    const cluster = await aCluster(form);
    const deploy = (key: string) =>
      cluster.deploy({ db: cluster.db({ volumes: [named(key, PGDATA)] }) }, { [key]: NFS });
    await cluster.start(aDatabase(cluster));
    await deploy('moved');
    await cluster.confirm();
    expect(await deploy('data')).toMatchObject(held('use another name than shop_data'));
    expect(await deploy('rows')).toMatchObject(HEALTHY);
  });

  it.each<[string, object, boolean]>([
    [
      'mount a new named volume at exactly /var/lib/postgresql/data, confirm',
      { volumes: [named('data', PGDATA)] },
      true,
    ],
    ['add skep.data: discard to its deploy.labels', labelled({ 'skep.data': 'discard' }), false],
  ])('replaces a database without a volume: %s', async (advice, fields, needsConfirmation) => {
    const cluster = await aCluster(form);
    await cluster.start({ db: { image: 'postgres:17' } });
    const db = { image: 'postgres:17', ...VARIABLE };
    expect(await cluster.deploy({ db })).toMatchObject(held(advice));
    const stack = await cluster.deploy({ db: { ...db, ...fields } });
    expect(needsConfirmation ? await cluster.confirm() : stack).toMatchObject(HEALTHY);
  });
});

// `format: Compose` pins every service with local data, so only a stack file gets these holds.
describe('the advice for a service that is not pinned', () => {
  it('returns it to its data under its old name, after Docker has started it elsewhere', async () => {
    const cluster = await aCluster('a stack file');
    const { sim, db, deploy } = cluster;
    const { node } = await cluster.start({ db: db() });
    await sim.acts.drainByHand(sim.cluster, node as MachineId);
    await cluster.reconcile(6);
    await sim.acts.editMember(sim.cluster, node as MachineId, { availability: 'active' });
    expect(await deploy({ pg: db() })).toMatchObject(held('keep the name shop_db'));
    const advice = `add node.hostname==${node} under deploy.placement.constraints of shop_db, and then confirm`;
    expect(await deploy({ db: db(VARIABLE) })).toMatchObject(held(advice));
    await deploy({ db: db(on(node)) });
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_db')).toBe(node);
  });

  it('updates stop-first if a second task cannot start next to the data', async () => {
    const cluster = await aCluster('a stack file');
    const app = (image: string, order: string) => ({
      app: cluster.app({ image, deploy: { placement: { max_replicas_per_node: 1 }, update_config: { order } } }),
    });
    const { node } = await cluster.start(app('app:1', 'start-first'));
    expect(await cluster.deploy(app('app:2', 'start-first'))).toMatchObject(
      held('set deploy.update_config.order to stop-first'),
    );
    expect(await cluster.deploy(app('app:2', 'stop-first'))).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ node, image: expect.stringContaining('app:2') }]);
  });

  it('chooses one node if it gets pinned with data on two', async () => {
    const cluster = await aCluster('a stack file');
    await cluster.start({ app: cluster.app({ deploy: { replicas: 2 } }) });
    const { because = '' } = (await cluster.deploy({ app: cluster.app(labelled(HOME)) })) ?? {};
    const [, node = ''] = /choose one, e.g. node.hostname==(\S+) .* and then confirm/.exec(because) ?? [];
    await cluster.deploy({ app: cluster.app(on(node, { labels: HOME })) });
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ node }]);
  });

  it('chooses one node if it starts again with copies on two', async () => {
    const cluster = await aCluster('a stack file');
    const { node } = await cluster.start({ app: cluster.app({ deploy: { replicas: 2 } }) });
    await cluster.start({ app: cluster.app({ deploy: { replicas: 0 } }) });
    expect(await cluster.deploy({ app: cluster.app() })).toMatchObject(held('choose one with node.hostname==NODE'));
    expect(await cluster.deploy({ app: cluster.app(on(node)) })).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ node }]);
  });
});
