import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../../src/model/commands.ts';
import { rollbackRequestOf } from '../../../../../src/model/stack.ts';
import { runAdvice } from '../../../../support/run-advice.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

type Cluster = Awaited<ReturnType<typeof aReleaseCluster>>;

const web = (tag: string, more: object = {}) => ({ image: `web:${tag}`, ...more });
const api = (tag: string) => ({ image: `api:${tag}` });
const db = (image: string, more: object = {}) => ({
  image,
  volumes: [{ type: 'volume', source: 'data', target: '/var/lib/postgresql/data' }],
  ...more,
});
const rollBack = (cluster: Cluster, ...options: string[]) => cluster.operate('rollback', 'demo', ...options);
const typeIn = (cluster: Cluster) => (line: string) => cluster.operate(...line.split(' ').slice(1));
const HEALTHY_MS = 24_000;

async function withReleases(...versions: readonly object[]): Promise<Cluster> {
  const cluster = await aReleaseCluster();
  for (const [i, version] of versions.entries()) await cluster.deploy(version, i === 0 ? 40_000 : HEALTHY_MS);
  return cluster;
}

describe('skep rollback', () => {
  it('shows the images, and asks nothing if there is no risk', async () => {
    const cluster = await withReleases({ web: web('1'), old: api('1') }, { web: web('2'), added: api('2') });
    cluster.terminal.answer = 'no';
    const { code, stderr } = await rollBack(cluster);
    expect([code, cluster.terminal.questions]).toEqual([0, 0]);
    for (const step of ['update shop_web: image web:2 → web:1', 'remove shop_added', 'create shop_old: image api:1'])
      expect(stderr).toContain(step);
  });

  it('asks in a terminal if a job has run, also one that has been removed since, and only warns a script', async () => {
    const cluster = await withReleases({ web: web('1') }, { web: web('fails'), migrate: migration('1') });
    await cluster.deploy({ web: web('3') });
    cluster.terminal.answer = 'no';
    const warning = expect.stringContaining('Risk: job shop_migrate has run');
    expect(await rollBack(cluster)).toMatchObject({ code: 1, queued: [], stderr: warning });
    expect(await rollBack(cluster, '--yes-i-know', 'prod')).toMatchObject({ code: 2, queued: [] });
    cluster.terminal.answer = null;
    expect(await rollBack(cluster)).toMatchObject({ code: 0, stderr: warning });
    expect(await cluster.images()).toEqual(['web:1']);
  });

  it('changes the image of a service with data only if the operator has accepted that risk', async () => {
    const cluster = await withReleases(
      { db: db('postgres:17.1'), web: web('1') },
      { db: db('postgres:17.2'), web: web('2') },
    );
    const held = await rollBack(cluster);
    expect([held.code, await cluster.images()]).toEqual([1, ['postgres:17.2', 'web:2']]);
    const before = await cluster.versions();
    await runAdvice(held.stderr, SKEP.rollback('demo', 'shop', { cancel: true }), typeIn(cluster));
    expect([cluster.stack()?.state, await cluster.versions()]).toEqual(['Healthy', before]);
    await rollBack(cluster);
    cluster.terminal.answer = 'no';
    expect((await rollBack(cluster, '--yes-i-know', 'demo')).code).toBe(0);
    expect([cluster.terminal.questions, await cluster.images()]).toEqual([0, ['postgres:17.1', 'web:1']]);
  });

  it('refuses another major version of a database, and offers the other services', async () => {
    const mysql = (tag: string) =>
      db(`mysql:${tag}`, { volumes: [{ type: 'volume', source: 'data', target: '/var/lib/mysql' }] });
    const cluster = await withReleases({ db: mysql('8.0'), web: web('1') }, { db: mysql('8.4'), web: web('2') });
    cluster.ask('confirm-change', { change: cluster.stack()?.alternativeChange ?? '' });
    await cluster.reconcileFor(40_000);
    const refused = await rollBack(cluster, '--yes-i-know', 'demo');
    expect(refused).toMatchObject({ code: 1, queued: [], stderr: expect.stringContaining('MySQL 8.4 wrote') });
    cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }) });
    await cluster.reconcileFor(6_000);
    expect(cluster.stack(), 'the controller refuses it too').toMatchObject({
      rollbackRequest: { refusal: expect.stringContaining('MySQL 8.4 wrote') },
    });
    expect(cluster.stack()?.rollback).toBeUndefined();
    await runAdvice(refused.stderr, SKEP.rollback('demo', 'shop', { services: ['shop_web'] }), typeIn(cluster));
    expect(await cluster.images()).toEqual(['mysql:8.4', 'web:1']);
  });

  it('returns a database to the version that wrote its data, if the newer one never started', async () => {
    const refusing = db('postgres:17', { deploy: { labels: { 'skep.simulated': 'fails' } } });
    const cluster = await withReleases({ db: db('postgres:15') }, { db: refusing });
    cluster.ask('confirm-change', { change: cluster.stack()?.alternativeChange ?? '' });
    await cluster.reconcileFor(40_000);
    expect([cluster.stack()?.running, await cluster.images()]).toEqual([0, ['postgres:17']]);
    expect([(await rollBack(cluster, '--yes-i-know', 'demo')).code, await cluster.images()]).toEqual([
      0,
      ['postgres:15'],
    ]);
  });

  it('--to selects one of the last five healthy deployments, and later rollbacks skip those in between', async () => {
    const cluster = await withReleases(...['1', '2', '3', '4', '5', '6', '7'].map((tag) => ({ web: web(tag) })));
    const targets = cluster.stack()?.rollbackTargets ?? [];
    expect(targets.map(({ steps }) => steps[0]?.to)).toEqual(['web:6', 'web:5', 'web:4', 'web:3', 'web:2']);
    const [, , four = '', , two = ''] = targets.map(({ id }) => id.slice(0, 8));
    expect((await cluster.operate('deployments', 'demo', 'shop')).stderr).toContain(two);
    expect(await rollBack(cluster, '--to', 'abcdef')).toMatchObject({ code: 2, stderr: expect.stringContaining(two) });
    expect([(await rollBack(cluster, '--to', two)).code, await cluster.images()]).toEqual([0, ['web:2']]);
    expect([(await rollBack(cluster, '--to', four)).code, await cluster.images()]).toEqual([0, ['web:4']]);
    expect((await rollBack(cluster)).queued).toEqual([]);
    await cluster.deploy({ web: web('fails') });
    await rollBack(cluster);
    expect(await cluster.images()).toEqual(['web:4']);
  });

  it('--service leaves all other services alone, until the rollback is extended', async () => {
    const cluster = await withReleases(
      { web: web('1'), api: api('1') },
      { web: web('2'), api: api('2'), added: api('3') },
    );
    const { shop_web: _, ...others } = await cluster.versions();
    expect(await rollBack(cluster, '--service', 'wbe')).toMatchObject({ code: 2, queued: [] });
    expect((await rollBack(cluster, '--service', 'web')).code).toBe(0);
    cluster.restartController();
    await cluster.reconcileFor(20_000);
    expect(await cluster.images()).toEqual(['api:2', 'api:3', 'web:1']);
    expect(await cluster.versions()).toMatchObject(others);
    await rollBack(cluster, '--service', 'api');
    expect(await cluster.images()).toEqual(['api:1', 'api:3', 'web:1']);
    expect([(await rollBack(cluster)).code, await cluster.images()]).toEqual([0, ['api:1', 'web:1']]);
  });

  it('--cancel returns to the files, runs no job again, and makes them a target again', async () => {
    const cluster = await withReleases(
      { web: web('1'), migrate: migration('1') },
      { web: web('2'), migrate: migration('2') },
    );
    expect(await rollBack(cluster, '--cancel')).toMatchObject({ code: 1, queued: [] });
    const { shop_migrate: job } = await cluster.versions();
    const { stdout } = await rollBack(cluster);
    expect((await runAdvice(stdout, SKEP.rollback('demo', 'shop', { cancel: true }), typeIn(cluster))).code).toBe(0);
    expect([await cluster.images(), (await cluster.versions()).shop_migrate]).toEqual([['migrate:2', 'web:2'], job]);
    expect([cluster.stack()?.lateFailure, cluster.status().deployments?.[0]?.result]).toEqual([undefined, 'Succeeded']);
    await cluster.deploy({ web: web('3'), migrate: migration('2') });
    expect(cluster.stack()?.rollbackTargets?.[0]).toMatchObject({ steps: [{ to: 'web:2' }], jobs: [] });
  });

  it('--cancel asks before it deploys a version that has failed', async () => {
    const cluster = await withReleases({ web: web('1') }, { web: web('fails') });
    await rollBack(cluster);
    cluster.terminal.answer = 'no';
    const asked = await rollBack(cluster, '--cancel');
    expect(asked).toMatchObject({ code: 1, queued: [], stderr: expect.stringContaining('shop_web has failed') });
    cluster.terminal.answer = 'yes';
    expect([(await rollBack(cluster, '--cancel')).code, await cluster.images()]).toEqual([1, ['web:fails']]);
  });

  it('sends a controller of 0.7 only the plain request', async () => {
    const cluster = await aReleaseCluster();
    cluster.sim.ports.writer = '0.7';
    for (const tag of ['1', '2']) await cluster.deploy({ web: web(tag) });
    for (const options of [
      ['--cancel'],
      ['--service', 'web'],
      ['--to', cluster.stack()?.rollbackTargets?.[0]?.id ?? ''],
    ])
      expect(await rollBack(cluster, ...options)).toMatchObject({ code: 1, queued: [] });
    const { code, queued } = await rollBack(cluster);
    expect([
      code,
      Object.keys(queued[0] ?? {})
        .sort()
        .join(),
    ]).toEqual([0, 'at,by,change,id,kind,reason,until']);
  });
});

describe('after the rollback of a failed version', () => {
  it('an edit of another service is held, until it is confirmed', async () => {
    const cluster = await withReleases({ web: web('1'), api: api('1') }, { web: web('fails'), api: api('1') });
    await rollBack(cluster);
    for (const tag of ['2', '3']) {
      await cluster.deploy({ web: web('fails'), api: api(tag) }, 10_000);
      expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Held', ['api:1', 'web:1']]);
    }
    const { because = '', change } = cluster.stack() ?? {};
    await runAdvice(because, SKEP.confirm('demo', change), typeIn(cluster));
    await cluster.reconcileFor(20_000);
    expect(await cluster.images()).toEqual(['api:3', 'web:fails']);
  });

  it('an edit of that service is deployed, with the other changes of the failed deployment', async () => {
    const cluster = await withReleases({ web: web('1'), api: api('1') }, { web: web('fails'), api: api('2') });
    await rollBack(cluster);
    await cluster.deploy({ web: web('3'), api: api('2') });
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['api:2', 'web:3']]);
  });
});

describe('a deployment that skep 0.7 left in progress', () => {
  it('finishes, as does its rollback, and submits its job once', async () => {
    const cluster = await aReleaseCluster({ order: 'DependsOn' });
    const shop = (tag: string) => ({ web: web(tag, { depends_on: ['migrate'] }), migrate: migration(tag) });
    await cluster.deploy(shop('1'));
    const jobVersions = new Set<number | undefined>();
    // Before each reconciliation, the record loses what 0.7 does not know, and the controller restarts.
    async function interrupted(): Promise<void> {
      for (let i = 0; i < 25; i++) {
        await cluster.dropFieldsOf08();
        cluster.restartController();
        await cluster.reconcileFor(4_000);
        jobVersions.add((await cluster.versions()).shop_migrate);
      }
    }
    jobVersions.add((await cluster.versions()).shop_migrate);
    await cluster.deploy(shop('2'), 0);
    await interrupted();
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['migrate:2', 'web:2']]);
    cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }) });
    await interrupted();
    expect([cluster.stack()?.rollback?.isComplete, await cluster.images()]).toEqual([true, ['migrate:2', 'web:1']]);
    expect(jobVersions.size).toBe(2);
  });
});
