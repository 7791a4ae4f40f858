import { describe, expect, it } from 'vitest';
import { deviceOf } from '../../../../src/model/data/device.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { rollbackRequestOf } from '../../../../src/model/stack.ts';
import { aDataCluster, app, BACKUPS, HEALTHY, HOME, held, labelled, mount, postgres, shop } from './data-cluster.ts';

const nfs = (device = ':/pg', o = 'addr=nas') => ({ driver_opts: { type: 'nfs', o, device } });
const BOUND = { driver_opts: { type: 'none', o: 'bind', device: '/srv/pg/' } };
const on = (node: string | undefined, deploy: object = {}) => ({
  deploy: { placement: { constraints: [`node.hostname==${node}`] }, ...deploy },
});
const WEB = { image: 'web:1' };

describe('the device of a volume', () => {
  it.each<[string | undefined, Record<string, string>, unknown]>([
    [undefined, { size: '1G' }, undefined],
    [undefined, BOUND.driver_opts, '/srv/pg'],
    [undefined, nfs(':/pg/', 'rw,addr=nas,soft').driver_opts, 'nas:/pg'],
    [undefined, { type: 'cifs', device: '//bob:secret@nas/pg', o: 'password=secret' }, '//nas/pg'],
    [undefined, { type: 'btrfs', device: '/dev/sdb', o: 'noatime,subvol=pg' }, '/dev/sdb/pg'],
    ['nfs', { share: 'nas:/volumes', create: 'true' }, 'nfs:shop_data'],
    ['ebs', { size: '10' }, 'ebs:shop_data'],
    ['rclone', { remote: ':s3,secret_access_key=secret:bucket' }, expect.stringMatching(/^rclone:[\da-f]{8}$/)],
  ])('has no password and no mount flag: %s %j', (driver, options, device) => {
    expect(deviceOf('shop_data', driver, options)).toEqual(device);
  });

  it.each([
    [{}, nfs()],
    [{}, BOUND],
    [nfs(), {}],
    [nfs(), nfs(':/other')],
  ])('cannot change from %j to %j, but the volume can get a new name', async (before, after) => {
    const cluster = await aDataCluster(shop({ db: postgres() }, { volumes: { data: before } }));
    const stack = await cluster.commit(shop({ db: postgres() }, { volumes: { data: after } }), 4);
    expect(stack).toMatchObject(held('restore the driver and driver_opts of shop_data'));
    expect(stack).not.toHaveProperty('change');
    await cluster.commit(shop({ db: postgres('moved') }, { volumes: { moved: after } }), 4);
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
  });
});

describe('a directory that gets the name of the volume that it replaced', () => {
  it.each([
    [{}, nfs()],
    [nfs(), nfs(':/other')],
    [{}, BOUND],
  ])('is held, because a node still has %j under that name in place of %j', async (before, after) => {
    const named = (name: string, volume: object) => shop({ db: postgres(name) }, { volumes: { [name]: volume } });
    const cluster = await aDataCluster(named('data', before));
    await cluster.commit(named('moved', after), 4);
    await cluster.confirm();
    expect(await cluster.commit(named('data', after), 4)).toMatchObject(held('use another name than shop_data'));
    expect(await cluster.commit(named('rows', after))).toMatchObject(HEALTHY);
  });
});

describe('a volume that an operator gave up', () => {
  it('is named as older data, also if another stack was asked about it meanwhile', async () => {
    const before = { ...shop({ web: app('old') }), blog: { services: { web: WEB } } };
    const cluster = await aDataCluster(before);
    const blog = { services: { web: WEB, wiki: app('pages', { image: 'wiki:1' }) } };
    await cluster.commit({ ...shop({ site: app('new') }), blog }, 4);
    await cluster.confirm('shop', 12);
    expect(await cluster.confirm('blog', 8)).toMatchObject(HEALTHY);
    const stack = await cluster.commit({ ...shop({ site: app('new'), web: app('old') }), blog }, 4);
    expect(stack).toMatchObject(held('older than shop_new'));
  });

  it.each(['db', 'main'])(
    'holds only another version if %s still mounts it beside its data directory',
    async (name) => {
      const beside = { [name]: postgres('data', { volumes: [mount('data', '/var/lib/postgresql')] }) };
      const cluster = await aDataCluster(shop({ db: postgres() }));
      await cluster.commit(shop(beside), 4);
      await cluster.confirm('shop', 12);
      const other = postgres('rows');
      expect(await cluster.commit(shop({ ...beside, other }), 10)).toMatchObject(HEALTHY);
      const older = postgres('data', { image: 'postgres:16' });
      expect(await cluster.commit(shop({ older, other }), 4)).toMatchObject(held('PostgreSQL 17 wrote'));
    },
  );

  it('is named as older data, also if the commit loses other data', async () => {
    const wiki = app('pages');
    const cluster = await aDataCluster(shop({ web: app('old'), wiki }));
    await cluster.commit(shop({ web: app('new'), wiki }), 6);
    await cluster.confirm();
    const stack = await cluster.commit(shop({ web: app('new'), archive: app('old'), wiki: app('texts') }), 6);
    expect(stack?.dataHold?.problems).toEqual([
      expect.stringContaining('instead of shop_pages'),
      expect.stringMatching(/shop_archive on shop_old .* older than shop_new/),
    ]);
  });
});

describe('the same bound path on another node', () => {
  it.each([
    ['one', 'one', 'postgres:17'],
    ['one', 'two', 'postgres:16'],
    ['/srv/pg', 'two', 'postgres:17'],
    ['one', '/srv/pg', 'postgres:17'],
  ])('is another directory, also if %s is in use before %s of %s is added', async (first, second, image) => {
    const cluster = await aDataCluster(shop({ web: WEB }));
    const [, node, other] = cluster.status().nodes.map(({ name }) => name);
    const [db, more] = [postgres(first, on(node, { labels: HOME })), { volumes: { one: BOUND, two: BOUND } }];
    await cluster.commit(shop({ db }, more), 10);
    const standby = postgres(second, { image, ...on(other, { labels: HOME }) });
    expect(await cluster.commit(shop({ db, standby }, more), 10)).toMatchObject(HEALTHY);
    const moved = shop({ main: postgres(second, on(cluster.status().nodes[3]?.name)), standby }, more);
    expect(await cluster.commit(moved, 4)).toMatchObject(held(` ${node}`));
  });

  it('does not keep a directory in use', async () => {
    const cluster = await aDataCluster(shop({ web: WEB }));
    const [, node, other] = cluster.status().nodes.map(({ name }) => name);
    const [standby, more] = [postgres('two', on(other)), { volumes: { one: BOUND, two: BOUND } }];
    expect(await cluster.commit(shop({ db: postgres('one', on(node)), standby }, more))).toMatchObject(HEALTHY);
    const renamed = shop({ main: postgres('rows', on(node)), standby }, more);
    expect(await cluster.commit(renamed, 4)).toMatchObject(held('instead of shop_one'));
  });
});

describe("a stack that names another stack's volume without its options", () => {
  it('is not held for a change that leaves the volume as it is', async () => {
    const owner = { services: { vault: app('data', labelled(HOME)) }, volumes: { data: { name: 'vault', ...BOUND } } };
    const other = (image: string, more = {}) => ({
      services: { saver: app('data', { image }) },
      volumes: { data: { name: 'vault', ...more } },
    });
    const cluster = await aDataCluster({ shop: owner });
    // This starts the service without the options, as skep 0.8 also did without `external`.
    expect(await cluster.commit({ tools: other('saver:1', { external: true }), shop: owner })).toMatchObject(HEALTHY);
    expect(await cluster.commit({ tools: other('saver:2'), shop: owner })).toMatchObject(HEALTHY);
  });
});

describe('a new stack that has nothing in common with one that is being removed', () => {
  it('is asked once whether it should have the old data', async () => {
    const cluster = await aDataCluster(shop({ db: postgres(), web: app('media') }), { deletionPolicy: 'Confirm' });
    const services = { saver: { image: 'busybox', volumes: [mount('exports', '/out')] } };
    const stack = await cluster.commit({ tools: { services } }, 4);
    expect(stack?.dataHold?.advice).toEqual([expect.stringMatching(/^if tools_saver should have that data/)]);
    expect(await cluster.confirm('tools', 10)).toMatchObject(HEALTHY);
    expect(await cluster.commit({ tools: { services: { ...services, more: app('more') } } }, 10)).toMatchObject(
      HEALTHY,
    );
  });
});

describe('a server whose held files would take it to another node', () => {
  it('keeps a second one off its directory', async () => {
    const cluster = await aDataCluster(shop({ web: WEB }));
    const [, node, other] = cluster.status().nodes.map(({ name }) => name);
    const files = (at?: string) => ({ services: { db: postgres('data', on(at)) }, volumes: { data: BOUND } });
    await cluster.commit({ shop: files(node) }, 10);
    expect(await cluster.commit({ staging: files(node), shop: files(other) }, 6)).toMatchObject(held('two servers'));
  });
});

describe('a held rename', () => {
  it('names the volume of the running service, rather than that of a removed one', async () => {
    const cluster = await aDataCluster(shop({ db: postgres(), old: postgres('archive') }));
    await cluster.commit(shop({ db: postgres() }), 8);
    expect(await cluster.commit(shop({ main: postgres('rows') }), 4)).toMatchObject(held('instead of shop_data'));
  });

  it('holds another stack only if that has a similar service', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }));
    const renamed = shop({ main: postgres('rows') });
    expect(await cluster.commit({ wiki: { services: { site: app('pages') } }, ...renamed }, 12)).toMatchObject(HEALTHY);
    expect(cluster.stack()).toMatchObject(held('instead of shop_data'));
    const wiki = { services: { site: app('pages'), db: postgres() } };
    expect(await cluster.commit({ wiki, ...renamed }, 4)).toMatchObject(held('instead of shop_data'));
  });
});

describe('a copy of a stack', () => {
  it('is held if its service would write the same network volume', async () => {
    const files = { services: { vault: app('data') }, volumes: { data: { name: 'vault', ...nfs() } } };
    const cluster = await aDataCluster({ shop: files });
    const stack = await cluster.commit({ staging: files, shop: files }, 4);
    expect(stack).toMatchObject(held('next to shop_vault'));
    expect(stack?.dataHold?.advice).toEqual([expect.stringMatching(/^give staging_vault its own volume/)]);
    const separate = { ...files, volumes: { data: {} } };
    expect(await cluster.commit({ staging: separate, shop: files })).toMatchObject(HEALTHY);
  });
});

describe('a sidecar with a writable mount', () => {
  const JOB = labelled({ 'skep.one-shot': 'true' });
  const GLOBAL = { deploy: { mode: 'global' } };
  const pinned = (volume: string) => app(volume, labelled(HOME));

  it.each<[string, object, (volume: string) => object]>([
    ['a job beside a database', JOB, postgres],
    ['a service beside a database', {}, postgres],
    ['a job beside other software', JOB, pinned],
    ['a global service beside other software', GLOBAL, pinned],
  ])('does not hide the rename of a service and its volume: %s', async (_, fields, owner) => {
    const saver = { image: 'saver:1', volumes: [mount('data', '/source')], ...fields };
    const cluster = await aDataCluster(shop({ db: owner('data') }));
    await cluster.commit(shop({ db: owner('data'), saver }), 10);
    expect(await cluster.commit(shop({ main: owner('rows'), saver }), 4)).toMatchObject(held('"name: shop_data"'));
    const kept = shop({ main: owner('rows'), saver, wiki: app('pages') }, { volumes: { rows: { name: 'shop_data' } } });
    expect(await cluster.commit(kept)).toMatchObject(HEALTHY);
  });

  describe('in another stack', () => {
    const tools = (fields: object, more: object = {}) => ({
      services: { saver: { image: 'app:1', volumes: [mount('data', '/source', more)], ...fields } },
      volumes: { data: { name: 'shop_data', external: true } },
    });
    const files = { services: { web: pinned('data') } };

    it.each([
      ['a job', tools(JOB)],
      ['a global service', tools(GLOBAL)],
      ['a pinned reader', tools(labelled(HOME), { read_only: true })],
    ])('does not hide the rename of a stack that is removed at once: %s', async (_, sidecar) => {
      const cluster = await aDataCluster({ shop: files });
      const node = cluster.nodeOf('shop_web');
      await cluster.commit({ shop: files, tools: sidecar }, 4);
      // A global service with the same image is held as a second writer.
      expect(await cluster.confirm('tools', 10)).toMatchObject(HEALTHY);
      expect(await cluster.commit({ store: files, tools: sidecar })).toMatchObject({ state: 'Held' });
      expect(cluster.nodeOf('shop_web')).toBeUndefined();
      const kept = { ...files, volumes: { data: { name: 'shop_data' } } };
      expect(await cluster.commit({ store: kept, tools: sidecar })).toMatchObject(HEALTHY);
      expect(cluster.nodeOf('store_web')).toBe(node);
    });

    it('becomes the writer of the volume once the operator has confirmed the rename', async () => {
      const cluster = await aDataCluster({ shop: files });
      await cluster.commit({ shop: files, tools: tools(JOB) }, 10);
      expect(await cluster.commit({ store: files, tools: tools(JOB) })).toMatchObject(held('"name: shop_data"'));
      expect(await cluster.confirm('store')).toMatchObject(HEALTHY);
      const store = { services: { ...files.services, wiki: app('pages') } };
      expect(await cluster.commit({ store, tools: tools(JOB) })).toMatchObject(HEALTHY);
      expect(await cluster.commit({ tools: { ...tools(JOB), volumes: {} }, store }, 4)).toMatchObject(
        held('instead of shop_data'),
      );
    });
  });

  it('does not take over the copy of a removed service if it is global', async () => {
    const saver = { image: 'saver:1', volumes: [mount('data', '/source')], ...GLOBAL };
    const cluster = await aDataCluster(shop({ db: pinned('data') }));
    const node = cluster.nodeOf('shop_db');
    await cluster.commit(shop({ db: pinned('data'), saver }), 10);
    await cluster.commit(shop({ saver }), 10);
    expect(cluster.status().volumes).toMatchObject([{ node }]);
    expect(await cluster.commit(shop({ main: pinned('rows'), saver }), 4)).toMatchObject(held(`shop_data on ${node}`));
    expect(await cluster.commit(shop({ main: pinned('data'), saver }))).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_main')).toBe(node);
  });
});

describe.each([nfs(), BOUND])('two names for the directory %j', (volume) => {
  const files = { services: { db: postgres() }, volumes: { data: volume } };

  it('never run two servers', async () => {
    const cluster = await aDataCluster({ shop: files }, { deletionPolicy: 'Confirm' });
    expect(await cluster.commit({ staging: files, shop: files }, 4)).toMatchObject(held('two servers'));
    expect(await cluster.commit({ staging: files }, 6)).toMatchObject({ state: 'Waiting' });
    const node = volume === BOUND ? cluster.nodeOf('shop_db') : expect.any(String);
    await cluster.confirm('shop');
    expect(cluster.containers()).toMatchObject([{ service: 'staging_db', node }]);
    expect(cluster.status().volumes).toMatchObject([{ name: 'staging_data', contents: 'PostgreSQL 17' }]);
  });

  it('need no restore, although no node has the new name', async () => {
    const cluster = await aDataCluster({ shop: files }, BACKUPS);
    await cluster.ask('save', '', 15, { service: 'shop_db' });
    expect(cluster.status().backups).toMatchObject([{ state: 'Good' }]);
    expect(await cluster.commit({ store: files }, 25)).toMatchObject(HEALTHY);
  });
});

describe('a copy that only a reader has mounted', () => {
  it('does not take the place of the written one', async () => {
    const db = postgres('data', labelled(HOME));
    const deploy = { replicas: 4, placement: { max_replicas_per_node: 1 } };
    const exporter = { image: 'exporter:1', volumes: [mount('data', '/pg', { read_only: true })], deploy };
    const cluster = await aDataCluster(shop({ db, exporter }));
    const node = cluster.nodeOf('shop_db');
    const other = cluster.status().nodes.find(({ name }) => name !== node)?.name;
    expect(await cluster.commit(shop({ pg: postgres('data', on(other)), exporter }), 4)).toMatchObject(
      held(`of ${node}`),
    );
    expect(await cluster.commit(shop({ pg: db, exporter }))).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_pg')).toBe(node);
  });

  it('does not supersede the written one while that has no writer', async () => {
    const cluster = await aDataCluster(shop({ web: WEB }));
    const [, node, other] = cluster.status().nodes.map(({ name }) => name);
    const sidecar = { image: 'saver:1', volumes: [mount('data', '/pg', { read_only: true })], ...on(other) };
    await cluster.commit(shop({ db: postgres('data', on(node)), sidecar }));
    await cluster.commit(shop({ sidecar }), 10);
    expect(cluster.status().volumes).toContainEqual(expect.objectContaining({ node, state: 'Released' }));
  });

  it('is guarded if no other was written', async () => {
    const services = { site: { image: 'nginx', volumes: [mount('pages', '/www', { read_only: true })] } };
    const cluster = await aDataCluster({ shop: { services } });
    expect(await cluster.commit({ store: { services } }, 4)).toMatchObject(held('"name: shop_pages"'));
  });
});

describe('a global database with a node constraint', () => {
  it('is held if it would start elsewhere in a renamed stack, while the old one is retained', async () => {
    const cluster = await aDataCluster(shop({ web: WEB }), { deletionPolicy: 'Retain' });
    const [node, other] = cluster.status().nodes.map(({ name }) => name);
    const files = (name: string | undefined) => ({
      services: { db: postgres('data', on(name, { mode: 'global' })) },
      volumes: { data: { name: 'rows' } },
    });
    await cluster.commit({ shop: files(node) }, 10);
    expect(await cluster.commit({ store: files(other) }, 6)).toMatchObject(held(`without rows of ${node}`));
  });

  it('is held if it would start elsewhere, and stays on its node when it becomes replicated', async () => {
    const cluster = await aDataCluster(shop({ web: WEB }));
    const [, node, other] = cluster.status().nodes.map(({ name }) => name);
    await cluster.commit(shop({ db: postgres('data', on(node, { mode: 'global' })) }));
    const moved = shop({ db: postgres('data', on(other, { mode: 'global' })) });
    expect(await cluster.commit(moved, 4)).toMatchObject(held(`without shop_data of ${node}`));
    const everywhere = shop({ db: postgres('data', { deploy: { mode: 'global' } }) });
    expect(await cluster.commit(everywhere, 4)).toMatchObject(held(`add node.hostname==${node}`));
    expect(await cluster.commit(shop({ main: postgres('data', on(node, { mode: 'global' })) }))).toMatchObject(HEALTHY);
    expect(await cluster.commit(shop({ pg: postgres('data', labelled(HOME)) }))).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_pg')).toBe(node);
  });
});

describe('a job that alone writes a volume', () => {
  it('is held if the volume is renamed', async () => {
    const job = (volume: string) => shop({ web: WEB, report: app(volume, labelled({ 'skep.one-shot': 'true' })) });
    const cluster = await aDataCluster(job('data'));
    expect(await cluster.commit(job('other'), 4)).toMatchObject(held('"name: shop_data" on the volume other'));
  });
});

describe.each([
  ['Redis', { image: 'redis:7' }],
  ['a service that is frozen for its backups', labelled({ 'skep.backup': 'freeze' })],
])('a second writer next to %s', (_, fields) => {
  it('is held in the files and in a partial rollback', async () => {
    const kv = app('data', fields);
    const cluster = await aDataCluster(shop({ kv }));
    expect(await cluster.commit(shop({ kv, twin: kv }), 4)).toMatchObject(held('next to shop_kv'));
    const { hash = '' } = (await cluster.commit(shop({ queue: kv }))) ?? {};
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash }), 6, { services: ['shop_kv'] });
    expect(cluster.stack()).toMatchObject(held('roll back shop_queue too'));
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash }), 20, { services: ['shop_queue'] });
    expect(cluster.containers()).toMatchObject([{ service: 'shop_kv' }]);
    expect(cluster.mostWriters).toEqual({ shop_data: 1 });
  });
});

it('the reader of a host directory starts on the node on which Redis writes it', async () => {
  const bind = { type: 'bind', source: '/srv/kv', target: '/data' };
  const kv = { image: 'redis:7', volumes: [bind] };
  const reader = { ...WEB, volumes: [{ ...bind, read_only: true }] };
  const cluster = await aDataCluster(shop({ kv, reader }));
  expect(cluster.nodeOf('shop_kv')).toBeDefined();
  expect(cluster.nodeOf('shop_reader')).toBe(cluster.nodeOf('shop_kv'));
});

describe('a renamed writer of a volume that a job writes too, and that a service reads on every node', () => {
  it('starts on the node with the data', async () => {
    const job = app('data', labelled({ 'skep.one-shot': 'true' }));
    const exporter = {
      ...{ image: 'exporter:1', volumes: [mount('data', '/files', { read_only: true })] },
      deploy: { replicas: 3, placement: { max_replicas_per_node: 1 } },
    };
    const cluster = await aDataCluster(shop({ web: app('data', labelled(HOME)), job, exporter }));
    const node = cluster.nodeOf('shop_web');
    expect(await cluster.commit(shop({ site: app('data', labelled(HOME)), job, exporter }))).toMatchObject(HEALTHY);
    expect(cluster.nodeOf('shop_site')).toBe(node);
  });
});

describe('a partial rollback to a volume that an operator has called unrelated', () => {
  it('is held, because the service that replaced its writer keeps running on newer data', async () => {
    const cluster = await aDataCluster(shop({ kv: app('data', { image: 'redis:7' }) }));
    const main = { image: 'valkey/valkey:8', volumes: [mount('other', '/store')] };
    const { hash = '' } = (await cluster.commit(shop({ main }), 4)) ?? {};
    expect(cluster.stack()).toMatchObject(held('may be shop_kv under a new name'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash }), 6, { services: ['shop_kv'] });
    expect(cluster.stack()).toMatchObject(held('may have newer data'));
    await cluster.confirm();
    expect(cluster.nodeOf('shop_kv')).toBeDefined();
  });
});

describe('a partial rollback of a database that was renamed and left its node', () => {
  it.each(['global', 'replicated'])(
    'is held in mode %s, because it would start on the copy that was given up',
    async (mode) => {
      const { commit, confirm, ask, stack, status } = await aDataCluster(shop({ web: WEB }));
      const [first, second] = status().nodes.map(({ name }) => name);
      const db = (node?: string) => postgres('data', { deploy: { mode, ...on(node).deploy } });
      await commit(shop({ db: db(first) }));
      const { hash = '' } = (await commit(shop({ main: db(second) }), 4)) ?? {};
      expect(await confirm()).toMatchObject(HEALTHY);
      await ask('rollback', rollbackRequestOf({ name: 'shop', hash }), 6, { services: ['shop_db'] });
      expect(stack()).toMatchObject(held(`start shop_db on shop_data on ${first}, and a service`));
    },
  );
});

describe("a renamed stack that constrains a service to another node, and adds a second one on its data's node", () => {
  it('is held, because the first service would start without its data', async () => {
    const { commit, confirm, status, nodeOf } = await aDataCluster(shop({ web: WEB }));
    const [first, second] = status().nodes.map(({ name }) => name);
    const volumes = { data: { name: 'rows' } };
    await commit(shop({ db: postgres('data', on(first)) }, { volumes }), 10);
    const services = { db: postgres('data', on(second)), standby: postgres('data', on(first)) };
    expect(await commit({ store: { services, volumes } }, 6)).toMatchObject(held(`store_db without rows of ${first}`));
    expect(await confirm('store')).toMatchObject(HEALTHY);
    expect([nodeOf('store_standby'), nodeOf('store_db')]).toEqual([first, second]);
  });
});

describe('a directory whose database was given up', () => {
  it('holds another major version that mounts it under a new volume name', async () => {
    const { commit, confirm } = await aDataCluster(shop({ db: postgres() }, { volumes: { data: BOUND } }));
    await commit(shop({ db: postgres('fresh') }), 4);
    expect(await confirm()).toMatchObject(HEALTHY);
    const services = { db: postgres('fresh'), archive: postgres('old', { image: 'postgres:16' }) };
    expect(await commit(shop(services, { volumes: { old: BOUND } }), 6)).toMatchObject(held('PostgreSQL 17 wrote'));
  });
});

describe('a reader next to a service that is stopped for its backups', () => {
  it('is not held in another stack if both have shared the volume before', async () => {
    const proxy = { image: 'proxy:1', volumes: [mount('data', '/www', { read_only: true })] };
    const services = { ledger: app('data', labelled({ 'skep.backup': 'stop' })), proxy };
    const { commit } = await aDataCluster(shop({ web: WEB, ...services }), BACKUPS);
    const books = { services, volumes: { data: { name: 'shop_data' } } };
    expect(await commit({ books, ...shop({ web: WEB }) }, 30)).toMatchObject(HEALTHY);
  });

  it('is held until that service is frozen instead', async () => {
    const web = (method: string) => app('data', labelled({ 'skep.backup': method }));
    const proxy = { image: 'nginx', volumes: [mount('data', '/www', { read_only: true })] };
    const cluster = await aDataCluster(shop({ web: web('stop') }), BACKUPS);
    expect(await cluster.commit(shop({ web: web('stop'), proxy }), 4)).toMatchObject(held('skep.backup: freeze'));
    expect(await cluster.commit(shop({ web: web('freeze'), proxy }))).toMatchObject(HEALTHY);
  });
});

describe('two services on different nodes that start to share a volume', () => {
  it('deploy after the move that the hold names', async () => {
    const cluster = await aDataCluster(shop({ a: app('a'), b: app('b') }), BACKUPS);
    const both = (own: string) => app(own, { volumes: [mount(own), mount('shared', '/shared')] });
    const { because = '' } = (await cluster.commit(shop({ a: both('a'), b: both('b') }), 4)) ?? {};
    const [, service, to] = /skep move \S+ (\w+) (?:--to )?([\w-]+)/.exec(because) ?? [];
    await cluster.ask('move', '', 40, { service, to, limitMs: 300_000 });
    expect(cluster.stack()).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ node: to }, { node: to }]);
  });
});

describe('a displaced service that an operator backs up', () => {
  it('returns to its data and its backups, and leaves a listed copy', async () => {
    const web = (deploy: object = {}) => shop({ web: app('data', labelled({ 'skep.backup': 'files' }, deploy)) });
    const cluster = await aDataCluster(web(), BACKUPS);
    const { sim, status } = cluster;
    const save = () => cluster.ask('save', '', 10, { service: 'shop_web' });
    await save();
    const [node, lastBackupAt] = [cluster.nodeOf('shop_web'), status().volumes?.[0]?.lastBackupAt];
    await sim.acts.drainByHand(sim.cluster, node as MachineId);
    await cluster.reconcile(6);
    await sim.acts.editMember(sim.cluster, node as MachineId, { availability: 'active' });
    const other = cluster.nodeOf('shop_web');
    await save();
    expect(status().backups?.[0]?.snapshot?.at).not.toBe(lastBackupAt);
    expect(status().volumes).toMatchObject([{ node, state: 'Displaced', lastBackupAt }]);
    const stack = await cluster.commit(web(on(node).deploy), 4);
    expect(stack).toMatchObject(
      held(`returns shop_web to its data on ${node}, and leaves the copy on ${other} in place`),
    );
    const confirmedAt = sim.clock.now();
    expect(await cluster.confirm('shop', 25)).toMatchObject(HEALTHY);
    const states = status().volumes?.map((volume) => [volume.node, volume.state]);
    expect(states?.sort()).toEqual(
      [
        [node, 'Bound'],
        [other, 'Superseded'],
      ].sort(),
    );
    expect(Date.parse(status().backups?.[0]?.snapshot?.at ?? '')).toBeGreaterThan(confirmedAt);
  });
});

describe('data on a bind mount', () => {
  /** Docker moves the task of shop_db to another node. */
  async function afterDrain(services: object, spec: object = {}) {
    const cluster = await aDataCluster(shop(services), spec);
    const { sim } = cluster;
    const node = cluster.nodeOf('shop_db') as MachineId;
    if ('backups' in spec) await cluster.ask('save', '', 10, { service: 'shop_db' });
    await sim.acts.drainByHand(sim.cluster, node);
    await cluster.reconcile(6);
    await sim.acts.editMember(sim.cluster, node, { availability: 'active' });
    await cluster.reconcile(2);
    const left = () => cluster.status().notices?.filter(({ kind }) => kind === 'VolumeLeft') ?? [];
    return { ...cluster, node, left };
  }

  it('is reported when Docker moves its database, which can return to it', async () => {
    const { node, left, commit, confirm, nodeOf } = await afterDrain({ db: postgres('/srv/pg') });
    expect(left()).toMatchObject([{ what: expect.stringContaining(`/srv/pg is on ${node}, unless that is shared`) }]);
    await commit(shop({ db: postgres('/srv/pg', on(node)) }), 4);
    expect(await confirm()).toMatchObject(HEALTHY);
    expect([nodeOf('shop_db'), left()]).toEqual([node, []]);
  });

  it('is no longer reported after the advised constraint on the new node', async () => {
    const db = (deploy: object = {}) => app('/srv/files', labelled({ 'skep.backup': 'files' }, deploy));
    const { left, commit } = await afterDrain({ db: db() }, BACKUPS);
    const [, node] =
      /to continue on \S+, constrain shop_db with node.hostname==(\S+)$/.exec(left()[0]?.cure ?? '') ?? [];
    expect(await commit(shop({ db: db(on(node).deploy) }))).toMatchObject(HEALTHY);
    expect(left()).toEqual([]);
  });

  it('holds no release after that move, but a pin that would end the report', async () => {
    const { left, commit } = await afterDrain({ db: postgres('/srv/pg') });
    expect(await commit(shop({ db: postgres('/srv/pg', { image: 'postgres:17.2' }) }))).toMatchObject(HEALTHY);
    expect(left()).toHaveLength(1);
    expect(await commit(shop({ db: postgres('/srv/pg', labelled(HOME)) }), 4)).toMatchObject(held('/srv/pg is on'));
  });

  it('is not reported if its service declares it shared', async () => {
    const { node, nodeOf, status } = await afterDrain({ db: postgres('/srv/pg', labelled({ 'skep.data': 'shared' })) });
    expect(nodeOf('shop_db')).not.toBe(node);
    expect(status().notices?.filter(({ what }) => what.includes('shared storage')) ?? []).toEqual([]);
  });

  it('can be declared shared after the move, as the notice advises, and then has good backups', async () => {
    const db = (labels: object = {}) => app('/srv/files', labelled({ 'skep.backup': 'files', ...labels }));
    const { left, commit, status } = await afterDrain({ db: db() }, BACKUPS);
    const kinds = () => status().notices?.map(({ kind }) => kind) ?? [];
    const warnings = () => JSON.stringify(status().backups);
    expect(left()[0]?.cure).toContain('add skep.data: shared to the deploy.labels of shop_db');
    expect(warnings()).toContain('NotRestored');
    expect(await commit(shop({ db: db({ 'skep.data': 'shared' }) }))).toMatchObject(HEALTHY);
    expect(kinds().filter((kind) => ['VolumeLeft', 'NoHome'].includes(kind))).toEqual([]);
    expect(warnings()).not.toContain('NotRestored');
  });

  it('counts as shared storage if its service has several replicas', async () => {
    const deploy = { replicas: 2, placement: { max_replicas_per_node: 1 } };
    const { left } = await afterDrain({ db: app('/srv/files', labelled({ 'skep.backup': 'files' }, deploy)) }, BACKUPS);
    expect(left()).toEqual([]);
  });
});

describe('a released volume whose node is lost', () => {
  it('holds the service that returns, until an operator accepts an empty start', async () => {
    const db = postgres('data', labelled(HOME, { placement: { constraints: ['node.role==worker'] } }));
    const cluster = await aDataCluster(shop({ db, web: WEB }));
    const node = cluster.nodeOf('shop_db');
    await cluster.commit(shop({ web: WEB }), 10);
    await cluster.sim.acts.removeMachine(cluster.sim.cluster, node as MachineId);
    await cluster.reconcile();
    expect(await cluster.commit(shop({ db, web: WEB }), 4)).toMatchObject(held('has left the swarm with its node'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.status().volumes).toMatchObject([{ state: 'Bound', node: cluster.nodeOf('shop_db') }]);
  });
});
