import { describe, expect, it } from 'vitest';
import { isoTime } from '../../../../../src/model/iso-time.ts';
import type { HttpCheck } from '../../../../../src/model/sites/http-check.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

const ENTRY = {
  ...{ format: 'Compose', edition: 2, onFailure: 'Rollback', watch: '1m' },
  routes: [{ host: 'shop.test', service: 'web', port: 8080 }],
};
const healthcheck = { test: ['CMD', 'curl', 'http://localhost:8080/'], interval: '1s' };
const app = (tag: string, more: object = {}) => ({ web: { image: `web:${tag}`, ...more } });

/**
 * A stack with one release. A simulated cluster has no proxy, so its route responds with the last part of the tag of an
 * image such as `web:2-502`, until `site.isUp` is set.
 */
async function withRelease(services: object, fields: object = {}) {
  const cluster = await aReleaseCluster({ ...ENTRY, ...fields });
  const site = { isUp: false, isChecked: true };
  let check: HttpCheck | undefined;
  function observe(): readonly HttpCheck[] {
    if (check && !site.isChecked) return [check];
    const images = cluster.sim.worlds.read(cluster.sim.cluster)?.swarms[0]?.services.map(({ image }) => image);
    const error = site.isUp ? undefined : /-(50\d)/.exec(`${images}`)?.[1];
    const [state, checkedAt] = [error ? 'Failing' : 'Passing', isoTime(cluster.clock.now())] as const;
    check = {
      ...{ stack: 'shop', url: 'https://shop.test/', route: true, because: `status ${error}`, state, checkedAt },
      since: check?.state === state ? check.since : checkedAt,
      ...(error === '502' && { upstream: 'shop_web:8080' }),
    };
    return [check];
  }
  Object.assign(cluster.sim.ports, { httpChecks: { observe, refresh() {} } });
  cluster.files['app.env'] = 'A=1\n';
  const deploy = (next: object, ms: number) => cluster.deploy(next, ms, { volumes: { data: {}, uploads: {} } });
  await deploy(services, 60_000);
  expect(cluster.stack()?.state).toBe('Healthy');
  return { ...cluster, site, deploy };
}

describe('a routed service without a health check', () => {
  it('may start slowly, and its release succeeds once the route responds', async () => {
    const cluster = await withRelease(app('1'));
    await cluster.deploy(app('2-502'), 100_000);
    expect(cluster.stack()).toMatchObject({ state: 'Deploying', because: expect.stringContaining('healthcheck') });
    cluster.site.isUp = true;
    await cluster.reconcileFor(12_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { result: 'Succeeded' } });
    expect(await cluster.images()).toEqual(['web:2-502']);
  });

  it("is rolled back after the stack's timeout if it never listens, and was never healthy", async () => {
    const cluster = await withRelease(app('1'));
    const states = new Set<unknown>();
    await cluster.deploy(app('2-502'), 0);
    for (let i = 0; i < 80; i++) {
      await cluster.reconcileFor(2_000);
      states.add(cluster.stack()?.state);
    }
    expect([[...states], await cluster.images()]).toEqual([['Deploying', 'RolledBack'], ['web:1']]);
  });

  it.each([
    ['passed before the new task started', 0],
    ['failed before the controller was down', 40_000],
  ])('gets no verdict from a check that %s', async (_, ms) => {
    const cluster = await withRelease(app('1'));
    await cluster.deploy(app('2-502'), ms);
    Object.assign(cluster.site, { isUp: true, isChecked: false });
    await cluster.reconcileFor(140_000);
    expect(cluster.stack()?.state).toBe('Deploying');
    cluster.site.isChecked = true;
    await cluster.reconcileFor(6_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['web:2-502']]);
  });

  it.each<[string, object, object]>([
    ['it responds with errors of its own', app('2-500'), {}],
    ['it gets a health check, which passes', app('2-502', { healthcheck }), {}],
    ['its entry has no edition', app('2-502'), { edition: undefined }],
  ])('fails within a minute if %s', async (_, services, fields) => {
    const cluster = await withRelease(app('1'), fields);
    await cluster.deploy(services, 70_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['web:1']]);
  });

  it('counts as restored only once its route has been checked after the restart', async () => {
    const cluster = await withRelease(app('1'));
    cluster.site.isChecked = false;
    await cluster.deploy(app('fails'), 50_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { isComplete: false } });
    cluster.site.isChecked = true;
    await cluster.reconcileFor(4_000);
    expect(cluster.stack()?.rollback?.isComplete).toBe(true);
  });

  it('is withdrawn after its second crash, although a job has run, and is never healthy in between', async () => {
    const project = (tag: string) => ({
      db: { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] },
      migrate: migration(tag.slice(0, 1), { depends_on: ['db'] }),
      ...app(tag, { depends_on: ['migrate'], deploy: { replicas: 2 } }),
    });
    const cluster = await withRelease(project('1'), { timeout: '5m' });
    await cluster.deploy(project('2-502'), 50_000);
    for (const image of ['web:2-502', 'web:1']) {
      expect(cluster.stack()?.state).toBe('Deploying');
      await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
        const task = world?.swarms[0]?.tasks.find((one) => one.state === 'running' && one.image === 'web:2-502');
        Object.assign(task ?? {}, { state: 'failed', desired: 'shutdown', crashedAt: world?.at });
      });
      await cluster.reconcileFor(30_000);
      expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', image]);
    }
  });
});

describe('after a rollback', () => {
  const labels = { 'skep.plain-files': 'true' };
  const needs = { depends_on: ['migrate'] };
  const django = (tags: { web: string; api: string; worker: string; migrate: string }) => ({
    db: { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] },
    migrate: migration(tags.migrate, { depends_on: ['db'] }),
    api: { image: `api:${tags.api}`, ...needs },
    worker: { image: `worker:${tags.worker}`, ...needs },
    ...app(tags.web, {
      ...{ healthcheck, env_file: ['app.env'], depends_on: ['migrate', 'api'] },
      ...{ volumes: ['uploads:/media'], deploy: { labels } },
    }),
  });
  const all = (tag: string) => ({ web: tag, api: tag, worker: tag, migrate: tag });

  it.each<[string, object, string]>([
    ['the routed service', { web: '3' }, 'Healthy'],
    ['the routed service back', { web: '1' }, 'Healthy'],
    ['a dependency of the routed service', { api: '3' }, 'Healthy'],
    ['only a service that gets no requests', { worker: '3' }, 'Held'],
  ])('for a failed check, only an unrelated commit is held: one that changes %s', async (_, change, state) => {
    const cluster = await withRelease(django(all('1')));
    const broken = { ...all('2'), web: '2-500' };
    await cluster.deploy(django(broken), 90_000);
    expect((await cluster.operate('rollback', 'demo')).code).toBe(0);
    cluster.site.isUp = true;
    await cluster.deploy(django({ ...broken, ...change }), 60_000);
    expect(cluster.stack()?.state).toBe(state);
  });

  it('that withdrew a version, any new files try that version again', async () => {
    const cluster = await withRelease(django(all('1')));
    const broken = { ...all('2'), web: 'fails' };
    await cluster.deploy(django(broken), 70_000);
    const { services, at } = cluster.stack()?.rollback ?? {};
    expect(services).toEqual(['shop_web']);
    await cluster.deploy(django({ ...broken, worker: '3' }), 50_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { services } });
    expect(cluster.stack()?.rollback?.at).not.toBe(at);
  });
});
