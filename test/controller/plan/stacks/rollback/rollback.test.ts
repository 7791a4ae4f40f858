import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { desiredFrom } from '../../../../../src/compose/stack-file.ts';
import { encodeRelease } from '../../../../../src/controller/stacks/saved-release.ts';
import { rollbackRequestOf } from '../../../../../src/model/stack.ts';
import { isActionApplicable } from '../../../../../src/web/actions.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

type Cluster = Awaited<ReturnType<typeof aReleaseCluster>>;

async function rollBack(cluster: Cluster): Promise<void> {
  cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }) });
  await cluster.reconcileFor(40_000);
}
const web = (tag: string, more: object = {}) => ({
  image: `web:${tag}`,
  environment: { PASSWORD: 'hunter2' },
  ...more,
});
const db = (tag: string) => ({ image: `db:${tag}`, volumes: [{ type: 'volume', source: 'data', target: '/data' }] });

describe('a rollback', () => {
  it('returns to the last healthy deployment, runs no job, and lasts until the files change', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ web: web('1'), old: web('1'), migrate: migration('1') });
    await cluster.deploy({ web: web('fails'), added: web('2'), migrate: migration('2') });
    expect(cluster.stack()?.because).toMatch(
      /to return to the last healthy deployment, although job shop_migrate has run[^;]*, run skep rollback demo shop;/,
    );
    const { shop_migrate: jobVersion } = await cluster.versions();
    await rollBack(cluster);
    cluster.restartController();
    await cluster.reconcileFor(60_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'web:1', 'web:1']);
    expect((await cluster.versions()).shop_migrate).toBe(jobVersion);
    expect(cluster.stack()).toMatchObject({
      state: 'RolledBack',
      because: expect.stringContaining('the stack stays there until its files change'),
      rollback: { by: 'ops', isComplete: true },
      lastHealthy: { changedJobs: ['shop_migrate'] },
    });
    expect(cluster.status().deployments?.map(({ result }) => result)).toEqual(['RolledBack', 'Succeeded']);
    const record = cluster.sim.worlds.read(cluster.sim.cluster)?.record;
    expect(JSON.stringify([record, cluster.status()])).not.toContain('hunter2');
    expect(record?.intents).toEqual([]);
    const { code, stdout } = await cluster.skep('rollback', 'demo');
    expect([code, stdout]).toEqual([0, expect.stringContaining('would run the old version of shop_migrate again')]);
    expect((await cluster.skep('deployments', 'demo')).stdout).toMatch(/shop +RolledBack .*\n.* shop +Succeeded/);

    await cluster.deploy({ web: web('3'), migrate: migration('2') });
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['migrate:2', 'web:3']]);
    expect((await cluster.versions()).shop_migrate).toBe(jobVersion);
  });

  it('after a failed migration ends once the job is corrected, as its advice says', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ web: web('1'), migrate: migration('1') });
    await cluster.deploy({ web: web('2'), migrate: migration('fails') });
    await rollBack(cluster);
    expect((await cluster.skep('rollback', 'demo')).stdout).toContain('correct that definition if the job failed');
    await cluster.deploy({ web: web('1'), migrate: migration('2') });
    expect(cluster.stack()?.state).toBe('Healthy');
  });

  it('is advised after a failed check only if an earlier failure changed a service', async () => {
    const cluster = await aReleaseCluster();
    const unplaceable = web('3', { deploy: { placement: { constraints: ['node.labels.gpu==yes'] } } });
    const advice = async () => (await cluster.skep('deployments', 'demo')).stderr;
    await cluster.deploy({ web: web('1') });
    await cluster.deploy({ web: unplaceable });
    expect(await advice()).toBe('shop still runs its last healthy deployment.\n');
    await cluster.deploy({ web: web('fails') });
    await cluster.deploy({ web: unplaceable });
    expect(await advice()).toContain('skep rollback demo shop');
    const history = cluster.status().deployments?.filter(({ result }) => result === 'Failed');
    expect(history?.map(({ cause }) => cause)).toContainEqual(expect.stringMatching(/shop_web.*exit/));
    expect((await cluster.skep('deployments', 'demo')).stdout, 'old advice').not.toMatch(
      /skep (retry|confirm|rollback)/,
    );
  });

  it('undoes a healthy deployment too, and never returns to that one afterwards', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ web: web('1') });
    expect(await cluster.skep('rollback', 'demo')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no earlier'),
    });
    await cluster.deploy({ web: web('2') });
    await rollBack(cluster);
    expect(await cluster.images()).toEqual(['web:1']);
    await cluster.deploy({ web: web('fails') });
    await rollBack(cluster);
    expect(await cluster.images()).toEqual(['web:1']);
  });

  it('returns to a deployment that an earlier version of skep did not save', async () => {
    const cluster = await aReleaseCluster();
    const { worlds, cluster: name } = cluster.sim;
    await cluster.deploy({ web: web('1') });
    await worlds.change(name, null, cluster.signal, ({ world }) => {
      for (const swarm of world?.swarms ?? []) delete swarm.releases;
      Reflect.deleteProperty(world?.record?.deployments?.shop ?? {}, 'releases');
      return ok(undefined);
    });
    expect(worlds.read(name)?.record?.deployments?.shop?.releases).toBeUndefined();
    const before = await cluster.versions();
    cluster.restartController();
    await cluster.reconcileFor(6_000);
    expect([cluster.stack()?.state, await cluster.versions()]).toEqual(['Healthy', before]);
    await cluster.deploy({ web: web('fails') });
    await rollBack(cluster);
    expect(await cluster.images()).toEqual(['web:1']);
  });

  it('retains a live replica count, and the node of a pinned service', async () => {
    const cluster = await aReleaseCluster();
    const { worlds, cluster: name } = cluster.sim;
    const shop = (tag: string) => ({
      web: web(tag, { deploy: { replicas: 2, labels: { 'skep.replicas': 'live' } } }),
      db: { ...db('1'), environment: { TAG: tag }, deploy: { labels: { 'skep.data': 'home' } } },
    });
    await cluster.deploy(shop('1'));
    await cluster.deploy(shop('2'));
    await worlds.change(name, null, cluster.signal, ({ world }) => {
      const services = world?.swarms.flatMap((swarm) => swarm.services) ?? [];
      for (const service of services.filter((other) => other.name === 'shop_web')) service.replicas = 5;
      return ok(undefined);
    });
    const before = await cluster.service('shop_db');
    expect(before.constraints).toHaveLength(1);
    await rollBack(cluster);
    expect(await cluster.service('shop_web')).toMatchObject({ image: 'web:1', replicas: 5 });
    const after = await cluster.service('shop_db');
    expect(after.labels['skep.deployed']).not.toBe(before.labels['skep.deployed']);
    expect(after.constraints).toEqual(before.constraints);
  });

  it('saves no value that the services do not have', () => {
    const service = { image: 'web:1', build: { args: { TOKEN: 'hunter2' } }, 'x-stackRecord': 'hunter2' };
    const file = { services: { web: service }, 'x-common': { PASSWORD: 'hunter2' } };
    const rendered = { file, desired: desiredFrom('shop', file), notices: [], values: { TOKEN: 'hunter2' } };
    const saved = gunzipSync(Buffer.from(encodeRelease('shop', rendered), 'base64')).toString();
    expect(saved).toContain('web:1');
    expect(saved).not.toContain('hunter2');
  });

  it('ignores a request for files that have changed since', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ web: web('1') });
    await cluster.deploy({ web: web('2') });
    cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }) });
    const request = cluster.sim.intents[0]?.change;
    expect(isActionApplicable('rollback', cluster.status(), request)).toBe(true);
    await cluster.deploy({ web: web('3') });
    expect(await cluster.images()).toEqual(['web:3']);
    expect(isActionApplicable('rollback', cluster.status(), request), 'the web UI refuses it too').toBe(false);
  });

  it('needs a confirmation to change the image of a service with local data, and a retry cancels it', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ db: db('1') });
    await cluster.deploy({ db: db('2') });
    await rollBack(cluster);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Held', ['db:2']]);
    cluster.ask('retry');
    await cluster.reconcileFor(6_000);
    expect(cluster.stack()?.state).toBe('Healthy');
    await rollBack(cluster);
    cluster.ask('confirm-change', { change: cluster.stack()?.change ?? '' });
    await cluster.reconcileFor(40_000);
    expect([cluster.stack()?.rollback?.isComplete, await cluster.images()]).toEqual([true, ['db:1']]);
  });
});

describe('with onFailure: Rollback', () => {
  it('skep rolls a failed deployment back once, and never reports it as healthy', async () => {
    const cluster = await aReleaseCluster({ onFailure: 'Rollback' });
    await cluster.deploy({ web: web('1'), api: web('1') });
    await cluster.deploy({ web: web('fails'), api: web('2') }, 2_000);
    for (let i = 0; i < 30; i++) {
      expect(cluster.stack()?.state).not.toBe('Healthy');
      if (i % 3 === 0) cluster.restartController();
      await cluster.reconcileFor(2_000);
    }
    expect(cluster.stack()?.because).toContain('automatically, because the update of shop_web stopped');
    const before = await cluster.versions();
    cluster.ask('retry');
    await cluster.reconcileFor(60_000);
    expect([await cluster.images(), await cluster.versions()]).toEqual([['web:1', 'web:1'], before]);
  });

  it.each([
    ['job shop_other has run', migration],
    ['shop_other has data and would restart', db],
  ])('skep only reports a failure if %s', async (reason, other) => {
    const cluster = await aReleaseCluster({ onFailure: 'Rollback' });
    await cluster.deploy({ web: web('1'), other: other('1') });
    await cluster.deploy({ web: web('fails'), other: other('2') });
    expect(cluster.stack()).toMatchObject({
      state: 'Failed',
      because: expect.stringContaining(`not rolled back automatically, because ${reason}`),
    });
    expect(await cluster.images()).toContain('web:fails');
  });
});
