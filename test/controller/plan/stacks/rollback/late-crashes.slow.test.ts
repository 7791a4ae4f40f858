import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../../src/model/commands.ts';
import { readServiceDetails } from '../../../../../src/operations/services/details.ts';
import { startServiceUpdate } from '../../../../../src/providers/simulated/updates.ts';
import { migration } from '../release-cluster.ts';
import { aSingleServer, POSTGRES as db } from '../single-server.ts';

const afterJob = { depends_on: ['migrate'] };
const project = (job: string, web = job, worker = job, more: object = {}) => ({
  ...{ db, migrate: migration(job, { depends_on: ['db'] }) },
  web: { image: `web:${web}`, ...afterJob },
  worker: { image: `worker:${worker}`, ...afterJob },
  ...more,
});

describe('a version that crashes after its stack was healthy', () => {
  it('returns to the one that was serving, as does a worker that fails later with code 255, until a retry', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy(project('2', 'crashes-20s', 'crashes-100s-255'), 28_000);
    expect(cluster.stack()?.state).toBe('Healthy');
    cluster.restartController();
    await cluster.reconcileFor(50_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:1', 'worker:crashes-100s-255']);
    await cluster.reconcileFor(320_000, 5_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:1', 'worker:1']);
    expect(cluster.stack()).toMatchObject({
      state: 'RolledBack',
      lateFailure: 'tasks of shop_web crashed after the deployment',
      rollback: { by: null, services: ['shop_web', 'shop_worker'], isComplete: true },
      deployment: { phase: 'done', result: 'RolledBack' },
    });

    const { shop_migrate: job } = await cluster.versions();
    await cluster.operate('retry', 'demo', '--stack', 'shop');
    await cluster.reconcileFor(14_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { phase: 'watch', result: 'Succeeded' } });
    await cluster.reconcileFor(50_000);
    expect([await cluster.imageOf('web'), (await cluster.versions()).shop_migrate]).toEqual(['web:1', job]);
  });

  it('is withdrawn if another service has kept the stack from becoming healthy', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy(project('2', 'fails', 'crashes-10s'), 60_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:1', 'worker:1']);
  });

  it('returns to a version that belongs to no release, whose saved files the cleanup has retained', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy(project('2', '2', 'fails'), 40_000);
    await cluster.deploy(project('3', 'crashes-20s'), 40_000);
    cluster.restartController();
    await cluster.reconcileFor(40_000);
    expect(await cluster.imageOf('web')).toBe('web:2');
  });

  it('is undone by a whole rollback if that has no risk, which then holds that version', async () => {
    const app = (web: string, api: string) => ({
      web: { image: `web:${web}`, environment: { API_KEY: 'key' } },
      api: { image: `api:${api}` },
    });
    const cluster = await aSingleServer(app('1', '1'));
    await cluster.deploy(app('crashes-20s', '2'), 80_000);
    expect(await cluster.images()).toEqual(['api:1', 'web:1']);
    const { command = '' } = cluster.stack()?.nextSteps?.[0] ?? {};
    expect(command).toBe(SKEP.explain('demo', 'shop_web'));
    expect((await cluster.skep(...command.split(' ').slice(1))).stdout).toMatch(/Last .*lines of/);
    await cluster.deploy(app('crashes-20s', '3'), 10_000);
    expect(cluster.stack()?.state).toBe('Held');
  });

  it('returns beside a new worker that has restart: unless-stopped, and a revert is watched like any release', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy(
      project('2', 'crashes-20s', '2', { mail: { image: 'mail:1', restart: 'unless-stopped' } }),
      80_000,
    );
    expect(await cluster.imageOf('web')).toBe('web:1');
    await cluster.clock.step(300_000);
    await cluster.deploy(project('1'), 30_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { phase: 'watch' } });
  });

  const script = (version: string) => ({ seed: { image: 'seed:finishes-1s', command: [version] } });
  const later = (tag: string) => ({ drop: migration(tag, { depends_on: ['web'] }) });
  it.each<[string, object, object, object?]>([
    ['its second crash comes after the watch', {}, {}, { watch: '30s' }],
    ['a job has run after it', later('1'), later('2')],
    ['a changed script has run', script('1'), script('2')],
    ['a changed script is still running', script('1'), { seed: { image: 'seed:finishes-200s' } }],
    ['a new script is still running', {}, { seed: { image: 'seed:finishes-200s' } }],
    [
      'a changed script is still running, and had finished only after its last release was healthy',
      { seed: { image: 'seed:finishes-40s' } },
      { seed: { image: 'seed:finishes-200s' } },
    ],
    ['its job has no access to the database', { migrate: migration('1') }, { migrate: migration('2') }],
    ['the release has removed a service', { old: { image: 'old:1' } }, {}],
  ])('stays if %s', async (_, before, after, fields) => {
    const cluster = await aSingleServer(project('1', '1', '1', before), fields);
    await cluster.deploy(project('2', 'crashes-20s', '2', after), 100_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.lateFailure !== undefined]).toEqual([
      'web:crashes-20s',
      !fields,
    ]);
  });

  it.each<[string, object, object]>([
    ['that skep does not know', { db: { image: 'mssql/server', volumes: ['data:/var/opt/mssql'] } }, {}],
    ['outside the cluster', {}, { environment: { STORE: 'postgres://rds/shop' } }],
  ])('stays if it may have migrated a database %s', async (_, others, keys) => {
    const cluster = await aSingleServer({ ...others, web: { image: 'web:1', ...keys } });
    await cluster.deploy({ ...others, web: { image: 'web:crashes-20s', ...keys } }, 70_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.because]).toEqual([
      'web:crashes-20s',
      expect.stringContaining('may have migrated the database'),
    ]);
  });

  it.each([
    ['removed it', {}],
    ['made its mount read-only', { notes: { image: 'notes:3', volumes: ['data:/files:ro'], depends_on: ['web'] } }],
  ])('does not bring back an older version on SQLite after a release that %s', async (_, last) => {
    const notes = (tag: string) => ({ image: `notes:${tag}`, volumes: ['data:/files'], depends_on: ['web'] });
    const cluster = await aSingleServer({ web: { image: 'web:1' }, notes: notes('1') });
    await cluster.deploy({ web: { image: 'web:1' }, notes: notes('crashes-2s') }, 20_000);
    await cluster.deploy({ web: { image: 'web:crashes-30s' }, ...last }, 140_000);
    expect(cluster.stack()?.lateFailure).toContain('shop_web');
    expect(await cluster.images()).not.toContain('notes:1');
  });
});

describe('a version that new files leave unchanged during its watch', () => {
  const WEB = 'crashes-50s';
  async function aWatchedCluster(fields?: object) {
    const cluster = await aSingleServer(project('1'), fields);
    await cluster.deploy(project('2', WEB, '2'), 28_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { phase: 'watch' } });
    return cluster;
  }

  it('still returns to the one that was serving, also after a retry, and its releases are no rollback targets', async () => {
    const cluster = await aWatchedCluster();
    const targets = () => cluster.stack()?.rollbackTargets?.map(({ id }) => id);
    const before = targets();
    await cluster.deploy(project('2', WEB, '3'), 16_000);
    cluster.restartController();
    await cluster.deploy(project('2', WEB, '4'), 100_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:1', 'worker:4']);
    expect(targets()).toEqual(before);
    await cluster.reconcileFor(400_000, 20_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { services: ['shop_web'] } });

    await cluster.operate('retry', 'demo', '--stack', 'shop');
    await cluster.reconcileFor(14_000);
    expect(await cluster.imageOf('web')).toBe(`web:${WEB}`);
    await cluster.reconcileFor(130_000, 5_000);
    expect(await cluster.imageOf('web')).toBe('web:1');
  });

  const stats = { image: 'postgres:17', volumes: ['/srv/stats:/var/lib/postgresql/data'], depends_on: ['web'] };
  it.each<[string, object, string]>([
    ['fail', { worker: { image: 'worker:fails', ...afterJob } }, 'Failed'],
    ['are held', { stats: { ...stats, image: 'postgres:16' } }, 'Held'],
  ])('still returns if those files %s', async (_, change, state) => {
    const cluster = await aSingleServer(project('1', '1', '1', { stats }));
    await cluster.deploy(project('2', WEB, '2', { stats }), 28_000);
    await cluster.deploy(project('2', WEB, '2', { stats, ...change }), 130_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.state]).toEqual(['web:1', state]);
  });

  const held = { stats: { ...stats, image: 'postgres:16' } };
  it('still returns on several nodes while those files are held', async () => {
    const cluster = await aSingleServer(project('1', '1', '1', { stats }), {}, 1);
    await cluster.deploy(project('2', WEB, '2', { stats }), 28_000);
    await cluster.deploy(project('2', WEB, '2', held), 160_000);
    expect([await cluster.imageOf('web'), cluster.stack()?.state]).toEqual(['web:1', 'Held']);
  });

  it.each([
    [8080, 'web:1'],
    [3000, `web:${WEB}`],
  ])('returns while those files are held only if its route still fits: port %i', async (port, image) => {
    const routeTo = (to: number) => ({ routes: [{ host: 'shop.test', service: 'web', port: to }] });
    const cluster = await aSingleServer(project('1', '1', '1', { stats }), routeTo(8080));
    cluster.declare(routeTo(port));
    await cluster.deploy(project('2', WEB, '2', { stats }), 28_000);
    await cluster.deploy(project('2', WEB, '2', held), 130_000);
    expect(await cluster.imageOf('web')).toBe(image);
    await cluster.deploy(project('2', WEB, '3', { stats }), 130_000);
    expect(await cluster.imageOf('web')).toBe('web:1');
  });

  const mssql = (tag: string) => ({ db: { image: `mssql/server:${tag}`, volumes: ['data:/var/opt/mssql'] } });
  it.each<[string, object]>([
    ['those files update it', mssql('2')],
    ['it restarts while those files are held', held],
  ])('may crash without a database that skep does not know, if %s', async (_, change) => {
    const app = (tag: string) => ({
      ...{ ...mssql('1'), stats },
      web: { image: `web:${tag}`, deploy: { labels: { 'skep.backward-compatible': 'true' } } },
    });
    const cluster = await aSingleServer(app('1'));
    await cluster.deploy(app('2'), 28_000);
    await cluster.deploy({ ...app('2'), ...change }, 4_000);
    if (change === held) await cluster.exit('db', 1);
    for (const ms of [8_000, 30_000]) {
      await cluster.exit('web', 1);
      await cluster.reconcileFor(ms);
    }
    expect(await cluster.imageOf('web')).toBe('web:2');
  });

  it.each(['a job', 'the outage of its node'])('is not blamed for earlier crashes that %s explains', async (cause) => {
    const app = (tag: string, job: string) => ({ web: { image: `web:${tag}` }, migrate: migration(job) });
    const cluster = await aSingleServer(app('1', '1'));
    const second = app('2', cause === 'a job' ? 'finishes-40s' : '2');
    await cluster.deploy(second, 16_000);
    if (cause !== 'a job')
      await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
        const downNodes = { [world?.swarms[0]?.members[0]?.id ?? '']: cluster.clock.now() };
        Object.assign(world?.record?.deployments?.shop?.deployment ?? {}, { downNodes });
      });
    for (const ms of [8_000, 40_000]) {
      await cluster.exit('web', 1);
      await cluster.reconcileFor(ms);
    }
    expect(cluster.stack()?.state).toBe('Healthy');
    await cluster.deploy({ ...second, api: { image: 'api:1', restart: 'always' } }, 30_000);
    expect([cluster.stack()?.state, await cluster.imageOf('web')]).toEqual(['Healthy', 'web:2']);
  });

  it('stays after a script whose files were replaced before the controller saw it run', async () => {
    const cluster = await aWatchedCluster();
    await cluster.deploy(project('2', WEB, '2', { seed: { image: 'seed:finishes-1s' } }), 0);
    while (!(await cluster.images()).includes('seed:finishes-1s')) await cluster.reconcileFor(1, 1);
    await cluster.clock.step(10_000);
    cluster.restartController();
    await cluster.deploy(project('2', WEB, '3'), 130_000);
    expect(await cluster.imageOf('web')).toBe(`web:${WEB}`);
  });

  it('retains its previous image for the nodes, but is not listed as a change', async () => {
    const { sim, deploy, stack } = await aWatchedCluster();
    await deploy(project('2', WEB, '3'), 16_000);
    const { deployment } = sim.worlds.read(sim.cluster)?.record?.deployments?.shop ?? {};
    expect(deployment?.services.shop_web?.image?.from).toBe('web:1');
    expect(stack()?.deployment?.services?.map(({ name }) => name)).toEqual(['shop_worker']);
  });

  it('is undone by a whole rollback past its own release, if that has no risk', async () => {
    const app = (web: string, api: string) => ({ web: { image: `web:${web}` }, api: { image: `api:${api}` } });
    const cluster = await aSingleServer(app('1', '1'));
    await cluster.deploy(app(WEB, '1'), 20_000);
    await cluster.deploy(app(WEB, '2'), 130_000);
    expect(await cluster.images()).toEqual(['api:1', 'web:1']);
  });

  it.each<[string, object, object?]>([
    ['its own watch has ended', project('2', WEB, '3'), { watch: '85s' }],
    ['those files run another migration', project('3', WEB, '2')],
    ['those files run a script', project('2', WEB, '2', { seed: { image: 'seed:finishes-1s' } })],
    ['those files change its database', project('2', WEB, '2', { db: { ...db, image: 'postgres:17.1' } })],
  ])('stays if %s', async (_, services, fields) => {
    const cluster = await aWatchedCluster(fields);
    await cluster.deploy(services, 20_000);
    await cluster.reconcileFor(180_000, 5_000);
    expect(await cluster.imageOf('web')).toBe(`web:${WEB}`);
  });

  it('stays if it had not waited for its job, although those files now make it wait', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy({ ...project('2'), web: { image: `web:${WEB}` } }, 28_000);
    await cluster.deploy(project('2', WEB, '3'), 130_000);
    expect(await cluster.imageOf('web')).toBe(`web:${WEB}`);
  });
});

describe('a good version in its watch', () => {
  it('survives two reboots, in which it exits until its database is up, and is not reported as crashing', async () => {
    const cluster = await aSingleServer(project('1'));
    await cluster.deploy(project('2', '2', '2', { db: { ...db, image: 'postgres:17.1' } }), 70_000);
    for (const _ of [1, 2]) {
      await cluster.restartEngine('reboot');
      for (const _ of [1, 2]) {
        await cluster.reconcileFor(4_000);
        await cluster.exit('web', 1);
      }
    }
    await cluster.reconcileFor(40_000);
    expect((await cluster.service('shop_web')).deployment?.crashedAt).toHaveLength(2);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { phase: 'watch', result: 'Succeeded' } });
    expect(cluster.status().services?.filter(({ cause }) => cause)).toEqual([]);
    const explain = () => readServiceDetails(cluster.access(), 'shop_web', cluster.signal);
    expect(await explain()).toMatchObject({ health: 'Healthy', cause: null });
    await cluster.exit('web', 1);
    await cluster.clock.step(10_000);
    expect(await explain(), 'a crash that the controller has not seen yet').toMatchObject({ health: 'Failing' });
  });

  it('is not blamed if the node with its data has left the swarm', async () => {
    const deploy = { placement: { constraints: ['node.role==worker'] }, labels: { 'skep.data': 'home' } };
    const cluster = await aSingleServer({ db: { ...db, deploy } }, {}, 1);
    const { sim } = cluster;
    const { id } = sim.worlds.read(sim.cluster)?.machines.find(({ pool }) => pool === 'web') ?? {};
    if (id) await sim.acts.removeMachine(sim.cluster, id);
    await cluster.change('db', (swarm) => Object.assign(swarm, { members: swarm.members.slice(0, 1) }));
    await cluster.reconcileFor(10_000);
    expect(cluster.stack()?.deployment?.outage).toBe(`shop_db lost its node ${id}`);
  });

  it('may crash while a job runs beside it', async () => {
    const app = (tag: string, job: string) => ({ web: { image: `web:${tag}` }, migrate: migration(job) });
    const cluster = await aSingleServer(app('1', '1'));
    await cluster.deploy(app('2', 'finishes-40s'), 16_000);
    for (const ms of [8_000, 40_000]) {
      await cluster.exit('web', 1);
      await cluster.reconcileFor(ms);
    }
    expect([cluster.stack()?.state, await cluster.imageOf('web')]).toEqual(['Healthy', 'web:2']);
  });

  it('is not replaced by the previous one if a manual update fails while its own tasks serve', async () => {
    const web = (tag: string) => ({ image: `web:${tag}`, deploy: { update_config: { order: 'start-first' } } });
    const cluster = await aSingleServer({ db, web: web('1') }, { drift: 'Report' });
    await cluster.deploy({ db, web: web('2') }, 30_000);
    await cluster.change('web', (swarm, service) =>
      startServiceUpdate(swarm, Object.assign(service, { broken: true })),
    );
    await cluster.reconcileFor(30_000);
    expect(await cluster.imageOf('web')).toBe('web:2');
    await cluster.deploy({ db, web: web('fails') }, 30_000);
    expect(await cluster.imageOf('web')).not.toBe('web:1');
  });
});

it('a script that fails late does not run its finished version again', async () => {
  const app = (tag: string) => ({ web: { image: 'web:1' }, seed: { image: `seed:${tag}` } });
  const cluster = await aSingleServer(app('finishes-1s'));
  await cluster.deploy(app('crashes-10s'), 80_000);
  expect(await cluster.imageOf('seed')).toBe('seed:crashes-10s');
});

it('a release is not blamed while skep has stopped its database in another stack', async () => {
  const app = (tag: string) => ({ migrate: migration(tag), web: { image: `web:${tag}`, ...afterJob } });
  const cluster = await aSingleServer(app('1'));
  const { sim } = cluster;
  cluster.files['data.yaml'] = JSON.stringify({ services: { db }, volumes: { data: {} } });
  const entry = (name: string) => ({ name, compose: [`${name}.yaml`], format: 'Compose', edition: 2 });
  const stacks = [entry('data'), { ...entry('shop'), onFailure: 'Rollback', after: ['data'] }];
  sim.declare({ managers: 1, workers: {}, spec: { stacks } });
  await cluster.reconcileFor(70_000);
  await cluster.deploy(app('2'), 60_000);
  const counters = { asked: 1, limitMs: 0, since: 1, roundAt: 1, rounds: 0, failures: 0 };
  const move = { service: 'data_db', from: 'a', to: 'b', sources: [], replicas: 1, phase: 'last-copy', ...counters };
  await sim.worlds.change(sim.cluster, null, cluster.signal, ({ world }) => {
    Object.assign(world?.record ?? {}, { backups: { services: {}, move } });
    Object.assign(world?.swarms[0]?.services.find(({ name }) => name === 'data_db') ?? {}, { replicas: 0 });
  });
  for (const _ of [1, 2]) {
    await cluster.reconcileFor(10_000);
    await cluster.exit('web', 1);
  }
  await cluster.reconcileFor(20_000);
  expect(await cluster.imageOf('web')).toBe('web:2');
  const { cause } = cluster.status().services?.find(({ name }) => name === 'shop_web') ?? {};
  expect(cause?.nextStep).toMatch(/^wait, because it needs data_db, which is moving/);
});

it('a release that crashes once before it is healthy succeeds only after a minute without another crash', async () => {
  const cluster = await aSingleServer({ web: { image: 'web:1' } });
  await cluster.deploy({ web: { image: 'web:2' } }, 6_000);
  await cluster.exit('web', 1);
  await cluster.reconcileFor(30_000);
  expect(cluster.stack()).toMatchObject({ state: 'Deploying', running: 1 });
  await cluster.reconcileFor(40_000);
  expect([cluster.stack()?.state, await cluster.imageOf('web')]).toEqual(['Healthy', 'web:2']);
});
