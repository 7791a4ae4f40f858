import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { shippedImageName } from '../../../../src/model/shipped-images.ts';
import { rollbackRequestOf } from '../../../../src/model/stack.ts';
import {
  aDataCluster,
  app,
  BACKUPS,
  createDataCluster,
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

const COMPOSE = { stack: { format: 'Compose' } };
const withData = (...data: string[]) => ({ stack: { format: 'Compose', data } });
const mounting = (...volumes: string[]) => ({ image: 'app:1', volumes });
const database = (source: string) => ({ image: 'postgres:17', volumes: [`${source}:${PGDATA}`] });

/** Makes the edit that the advice describes, for the one service of a stack. It reads nothing but the advice. */
function follow(advice: string, files: Files): Files {
  const [, name, key] = /set "name: (\S+)" on the volume (\w+)/.exec(advice) ?? [];
  if (key) return { ...files, volumes: { ...files.volumes, [key]: { name } } };
  const [, declared, target, service = ''] =
    /declare a volume with "name: (\S+)", and mount it at (\S+) in [a-z]+_(\w+)/.exec(advice) ?? [];
  const replaced = { ...(files.services as Record<string, object>)[service], volumes: [`kept:${target}`] };
  return { ...files, services: { [service]: replaced }, volumes: { kept: { name: declared } } };
}

describe('the advice for a rename', () => {
  const gitea = (volume: string, image: string) => app(volume, { image, ...labelled(HOME) });

  it.each<[string, Files, string, Files, string]>([
    [
      'a service, its volume and its registry',
      { services: { gitea: gitea('repos', 'gitea/gitea:1.22') } },
      'shop',
      { services: { server: gitea('data', 'docker.gitea.com/gitea:1.22') } },
      'shop_repos',
    ],
    ['everything', { services: { db: postgres() } }, 'store', { services: { main: postgres('rows') } }, 'shop_data'],
    [
      'a named volume of a Compose project',
      { services: { db: database('data') }, volumes: { data: {} }, ...COMPOSE },
      'shop',
      { services: { db: database('rows') }, volumes: { rows: {} }, ...COMPOSE },
      'shop_data',
    ],
    [
      'a data directory',
      { services: { db: database('./pgdata') }, ...withData('./pgdata') },
      'shop',
      { services: { db: database('./volumes/db') }, ...withData('./volumes/db') },
      'shop_pgdata',
    ],
    [
      'a stack with a data directory',
      { services: { db: database('./pgdata') }, ...withData('./pgdata') },
      'store',
      { services: { db: database('./pgdata') }, ...withData('./pgdata') },
      'shop_pgdata',
    ],
    [
      'a service with an anonymous volume',
      { services: { web: mounting('/uploads') }, ...COMPOSE },
      'shop',
      { services: { site: mounting('/uploads') }, ...COMPOSE },
      'shop_web_uploads',
    ],
    [
      'an anonymous volume by scaling down',
      { services: { web: { ...mounting('/uploads'), scale: 2 } }, ...COMPOSE },
      'shop',
      { services: { web: mounting('/uploads') }, ...COMPOSE },
      'shop_web_uploads-1',
    ],
  ])('of %s passes the loader and the gate, and keeps the data', async (_, before, name, after, source) => {
    const cluster = await aDataCluster({ shop: before });
    const nodes = cluster.containers().map(({ node }) => node);
    const { dataHold } = (await cluster.commit({ [name]: after }, 6)) ?? {};
    expect(dataHold?.advice).toHaveLength(1);
    expect(await cluster.commit({ [name]: follow(dataHold?.advice[0] ?? '', after) })).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ writes: [source] }]);
    // The simulated swarm does not expand the names of volumes.
    if (nodes.length === 1) expect(cluster.containers()).toMatchObject([{ node: nodes[0] }]);
  });

  it('is not needed if the removed service returns', async () => {
    const cluster = await aDataCluster(shop({ web: { image: 'web:1' }, worker: app('jobs') }));
    await cluster.commit(shop({ web: { image: 'web:1' } }), 8);
    expect(await cluster.commit(shop({ wiki: app('pages') }), 4)).toMatchObject(held('may be shop_worker'));
    expect(await cluster.commit(shop({ wiki: app('pages'), worker: app('jobs') }))).toMatchObject(HEALTHY);
  });

  it('is given under deletionPolicy Retain too, and only once', async () => {
    const cluster = await aDataCluster(shop({ db: postgres() }), { deletionPolicy: 'Retain' });
    expect(await cluster.commit({ store: { services: { db: postgres() } } }, 4)).toMatchObject(held('name: shop_data'));
    expect(await cluster.confirm('store')).toMatchObject(HEALTHY);
    expect(await cluster.commit({ store: { services: { db: postgres(), web: app('files') } } })).toMatchObject(HEALTHY);
  });
});

describe('the advice for a rename over two releases', () => {
  const front = { image: 'front:1' };
  const notes = (db: string, uploads: string) => ({
    image: 'app:1',
    volumes: [mount(db, '/var/lib/notes'), mount(uploads, '/srv/uploads')],
  });
  const volumesIn = (advice: string): object => parse(/"(volumes: .*?)"/.exec(advice)?.[1] ?? '').volumes;

  /** Removes the old services, and adds the new ones two days later. */
  async function rename(before: object, after: object) {
    const cluster = await aDataCluster(shop({ front, ...before }));
    const writers = cluster.containers().filter(({ writes }) => writes.length > 0);
    await cluster.commit(shop({ front }), 8);
    await cluster.sim.clock.step(2 * 24 * 3_600_000);
    const { dataHold } = (await cluster.commit(shop({ front, ...after }), 5)) ?? {};
    expect(dataHold).toMatchObject({ problems: [expect.any(String)], advice: [expect.not.stringContaining('again')] });
    /** The new services must write the old volumes, on their nodes. */
    async function expectData(services: object, volumes: object): Promise<void> {
      expect(await cluster.commit(shop({ front, ...services }, { volumes }))).toMatchObject(HEALTHY);
      for (const { node, writes } of writers)
        expect(cluster.containers()).toContainEqual(expect.objectContaining({ node, writes }));
    }
    return { cluster, problem: dataHold?.problems[0], advice: dataHold?.advice[0] ?? '', expectData };
  }

  it.each<[string, object, object]>([
    ['one volume', { app: app('db') }, { api: app('apidb') }],
    ['a database and files', { db: postgres(), app: app('up') }, { api: app('media'), pg: postgres('rows') }],
  ])('shows the edit for %s', async (_, before, after) => {
    const { advice, expectData } = await rename(before, after);
    await expectData(after, volumesIn(advice));
  });

  it('leads with the empty volumes, and does not guess which old volume belongs at which path', async () => {
    const after = { api: notes('apidb', 'media') };
    const { cluster, problem, advice, expectData } = await rename({ app: notes('db', 'uploads') }, after);
    expect(problem).toMatch(
      /^shop_api would start with the empty volumes shop_apidb and shop_media, without the data in shop_db on \S+ and shop_uploads on \S+, which shop_app wrote until it was removed at .* UTC, although shop_api may be shop_app under a new name$/,
    );
    expect(advice).toBe(
      'if shop_api should have that data, edit the Compose file: set "volumes: {apidb: {name: OLD}, media: {name: OLD}}", where each OLD is the volume that shop_app mounted at the same path, if any: shop_db or shop_uploads (apidb is at /var/lib/notes, media is at /srv/uploads)',
    );
    // Neither the placeholder itself nor half of the edit starts the service.
    for (const volumes of [volumesIn(advice), { media: { name: 'shop_uploads' } }])
      expect(await cluster.commit(shop({ front, ...after }, { volumes }), 5)).toMatchObject(held('shop_db'));
    await expectData(after, volumesIn(advice.replace('OLD', 'shop_db').replace('OLD', 'shop_uploads')));
  });

  it('names every service that would start empty', async () => {
    const { problem, advice } = await rename({ app: app('db') }, { api: app('apidb'), wiki: app('pages') });
    expect(problem).toContain('shop_apidb, and shop_wiki would start with the empty volume shop_pages');
    expect(volumesIn(advice)).toEqual({ apidb: { name: 'OLD' }, pages: { name: 'OLD' } });
  });

  it('shows the volume to add if the new service has none', async () => {
    const { problem, advice, expectData } = await rename({ db: postgres() }, { pg: { image: 'postgres:17' } });
    expect(problem).toMatch(/^shop_pg would start with no volume/);
    const [, key = ''] = /mount (\S+) where shop_db did/.exec(advice) ?? [];
    await expectData({ pg: postgres(key) }, volumesIn(advice));
  });
});

describe('a mount for a cache, logs or temporary files', () => {
  const project = (services: object) => shop(services, { volumes: { cache: {} }, ...COMPOSE });
  const WEB = { image: 'app:1' };

  it.each<[string, object, object]>([
    ['removing a cache', mounting('cache:/var/cache/app'), { web: WEB }],
    ['removing a bind for logs', mounting('/srv/logs:/app/logs'), { web: WEB }],
    ['a tmpfs in its place', mounting('/app/tmp'), { web: { ...WEB, tmpfs: ['/app/tmp'] } }],
    ['a rename', mounting('/app/tmp'), { site: mounting('/app/tmp') }],
    ['scaling', mounting('/app/tmp'), { web: { ...mounting('/app/tmp'), scale: 2 } }],
  ])('is only reported after %s', async (_, web, after) => {
    const cluster = await aDataCluster(project({ web }));
    expect(await cluster.commit(project(after))).toMatchObject({
      ...HEALTHY,
      notices: expect.arrayContaining([expect.stringContaining('is no longer used')]),
    });
  });

  it.each<[string, object]>([
    ['the label skep.data: home', labelled(HOME)],
    ['backups', labelled({ 'skep.backup': 'files' })],
    ['backups that freeze its service', labelled({ 'skep.backup': 'freeze' })],
    ['backups that stop its service', labelled({ 'skep.backup': 'stop' })],
    ['a database', { image: 'redis:7' }],
    ['a broker', { image: 'apache/kafka:3.9.0' }],
  ])('stays guarded with %s', async (_, fields) => {
    const cluster = await aDataCluster(project({ web: { ...mounting('cache:/cache'), ...fields } }));
    expect(await cluster.commit(project({ web: { ...WEB, ...fields } }), 4)).toMatchObject(held('without shop_cache'));
  });

  it('with the label skep.data: home is kept through the rename of its stack', async () => {
    const { shop: files } = project({ web: { ...mounting('cache:/cache'), ...labelled(HOME) } });
    const cluster = await aDataCluster({ shop: files });
    const { dataHold } = (await cluster.commit({ store: files }, 6)) ?? {};
    expect(await cluster.commit({ store: follow(dataHold?.advice[0] ?? '', files) })).toMatchObject(HEALTHY);
    expect(cluster.containers()).toMatchObject([{ service: 'store_web', writes: ['shop_cache'] }]);
  });

  it('is not asked about when a renamed stack is retained', async () => {
    const files = { ...project({ web: mounting('cache:/cache', 'up:/up') }).shop, volumes: { cache: {}, up: {} } };
    const cluster = await aDataCluster({ shop: files }, { deletionPolicy: 'Retain' });
    const stack = await cluster.commit({ store: files }, 6);
    expect(stack?.dataHold?.advice).toEqual([expect.stringContaining('"name: shop_up" on the volume up')]);
  });

  it('is not advised to take the name of other data', async () => {
    const cluster = await aDataCluster(shop({ web: app('uploads') }));
    const stack = await cluster.commit(shop({ web: { ...WEB, volumes: [mount('cache', '/var/cache')] } }), 4);
    expect(stack?.dataHold?.advice).toEqual([expect.stringContaining('mount shop_uploads again')]);
  });
});

it('the hold for a removed volume names it once, with each service that has shared it', async () => {
  const sharing = (target: string) => ({ image: 'app:1', volumes: [mount('uploads', target)], ...labelled(HOME) });
  const cluster = await aDataCluster(shop({ web: sharing('/media'), worker: sharing('/files') }));
  const stack = await cluster.commit(shop({ web: { image: 'app:1' }, worker: { image: 'app:1' } }), 4);
  expect(stack?.dataHold).toMatchObject({
    problems: [expect.stringContaining('shop_web and shop_worker without shop_uploads')],
    advice: [expect.stringContaining('which shop_web mounts at /media and shop_worker mounts at /files')],
  });
  expect(stack?.because.match(/would start/g)).toHaveLength(1);
});

it('a built service in a renamed stack is held while the retained stack writes its volume', async () => {
  const imageOf = (stack: string) => shippedImageName(stack, 'amd64', '1'.repeat(16));
  const files = (stack: string) => ({
    services: { ledger: app('data', { image: imageOf(stack) }) },
    volumes: { data: { name: 'rows' } },
  });
  const cluster = createDataCluster({ deletionPolicy: 'Retain' });
  await cluster.commit({}, 15);
  await cluster.sim.worlds.change(cluster.sim.cluster, null, AbortSignal.any([]), ({ world, now }) => {
    for (const machine of world?.machines ?? [])
      machine.shippedImages = { [imageOf('shop')]: now, [imageOf('store')]: now };
  });
  expect(await cluster.commit({ shop: files('shop') })).toMatchObject(HEALTHY);
  expect(await cluster.commit({ store: files('store') }, 6)).toMatchObject(held('next to shop_ledger'));
});

it("a built service is not taken for another stack's, and gets one question about all of that stack's data", async () => {
  const built = (stack: string) => ({ image: shippedImageName(stack, 'amd64', '1'.repeat(16)) });
  const cluster = createDataCluster();
  await cluster.commit({}, 15);
  await cluster.sim.worlds.change(cluster.sim.cluster, null, AbortSignal.any([]), ({ world, now }) => {
    for (const machine of world?.machines ?? [])
      machine.shippedImages = { [built('shop').image]: now, [built('notes').image]: now };
  });
  const web = { ...built('shop'), volumes: [mount('media', '/media'), mount('static', '/static')] };
  expect(await cluster.commit(shop({ db: postgres(), web }))).toMatchObject(HEALTHY);
  await cluster.commit({}, 10);
  const stack = await cluster.commit({ notes: { services: { lite: app('sqlite', built('notes')) } } }, 6);
  expect(stack?.dataHold).toEqual({
    problems: [
      expect.stringMatching(
        /^notes_lite would start with the empty volume notes_sqlite, (?=.*shop_data)(?=.*shop_media)(?=.*shop_static)/,
      ),
    ],
    advice: [expect.stringMatching(/^if notes_lite should have that data/)],
    outcome: expect.stringContaining('deletes nothing'),
  });
  expect(await cluster.confirm('notes')).toMatchObject(HEALTHY);
});

describe('a cache that a renamed stack labels skep.data: discard', () => {
  const DISCARD = { 'skep.data': 'discard' };
  const web = (...volumes: string[]) => ({ image: 'app:1', volumes: volumes.map((one) => mount(one, `/${one}`)) });

  it.each<[string, Files]>([
    ['volume', { services: { web: web('thumbs', 'up') }, volumes: { thumbs: { labels: DISCARD } } }],
    ['service', { services: { web: web('up'), resizer: { ...web('thumbs'), ...labelled(DISCARD) } } }],
  ])('on its %s is asked about once, without advice to mount it', async (_, files) => {
    const cluster = await aDataCluster(shop({ web: web('thumbs') }));
    const stack = await cluster.commit({ store: files }, 6);
    expect(stack?.dataHold?.advice).toEqual([
      expect.stringMatching(/^the Compose files now declare that data disposable/),
    ]);
    expect(await cluster.confirm('store')).toMatchObject(HEALTHY);
  });
});

describe('a confirmation', () => {
  it('outlasts the check of a new image, and says that it ends a rollback', async () => {
    const cluster = await aDataCluster(shop({ web: { image: 'web:1' } }));
    const { hash = '' } = (await cluster.commit(shop({ web: { image: 'web:2' } }))) ?? {};
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash }));
    const stack = await cluster.commit(shop({ web: { image: 'web:2' } }, COMPOSE), 4);
    expect(stack).toMatchObject(held('confirming also ends the rollback, and deploys web:2 for shop_web'));
    expect(await cluster.confirm()).toMatchObject(HEALTHY);
    expect(cluster.sim.worlds.read(cluster.sim.cluster)?.record?.deployments?.shop).not.toHaveProperty('allowed');
  });

  it('ends when the files change before they are deployed', async () => {
    const cluster = await aDataCluster(shop({ web: { image: 'web:1' } }));
    await cluster.commit(shop({ web: { image: 'web:no-image' } }, COMPOSE), 4);
    expect(await cluster.confirm('shop', 6)).toMatchObject({ state: 'Failed' });
    expect(await cluster.commit(shop({ web: { image: 'web:2' } }, COMPOSE), 4)).toMatchObject(held('format: Compose'));
  });

  it('of a major version is not retained, so that an undone upgrade does not start again', async () => {
    const cluster = await aDataCluster(shop({ db: postgres('data', { image: 'postgres:16' }) }), BACKUPS);
    await cluster.commit(shop({ db: postgres() }), 8);
    expect(await cluster.confirm('shop', 2)).toMatchObject({ state: 'Deploying' });
    expect(cluster.sim.worlds.read(cluster.sim.cluster)?.record?.deployments?.shop).not.toHaveProperty('allowed');
  });

  it('does not let a rollback return to the volume that it gave up', async () => {
    const web = { image: 'web:1' };
    const cluster = await aDataCluster(shop({ web, db: postgres() }));
    await cluster.commit(
      { store: { services: { db: postgres('data', { volumes: [mount('rows', PGDATA)] }) } }, ...shop({ web }) },
      6,
    );
    expect(await cluster.confirm('store')).toMatchObject(HEALTHY);
    await cluster.ask('rollback', rollbackRequestOf({ name: 'shop', hash: cluster.stack()?.hash ?? '' }), 6);
    expect(cluster.stack()).toMatchObject(held('older than store_rows'));
  });
});
