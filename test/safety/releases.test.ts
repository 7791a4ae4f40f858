import { describe, expect, it } from 'vitest';
import { fail } from '../../src/base/result.ts';
import { createBackupListings } from '../../src/controller/backup-listings.ts';
import { shippedImageName } from '../../src/model/shipped-images.ts';
import { rollbackRequestOf } from '../../src/model/stack.ts';
import { BACKUPS } from '../controller/plan/backups/support/backup-world.ts';
import { migration } from '../controller/plan/stacks/release-cluster.ts';
import { aSingleServer, POSTGRES as db } from '../controller/plan/stacks/single-server.ts';
import { one } from '../support/planner/healing.ts';

type Cluster = Awaited<ReturnType<typeof aSingleServer>>;
const web = (tag: string, more: object = {}) => ({ image: `web:${tag}`, ...more });
const AFTER_JOB = { depends_on: ['migrate'] };
const project = (job: string, tag: string) => ({
  db,
  migrate: migration(job, { depends_on: ['db'] }),
  web: web(tag, AFTER_JOB),
});

/** Long steps save reconciliations. */
async function release(cluster: Cluster, services: object, seconds = 40): Promise<void> {
  await cluster.deploy(services, 0);
  await cluster.reconcileFor(seconds * 1_000, 4_000);
}

async function rollBack(cluster: Cluster, more: object = {}): Promise<void> {
  cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }), ...more });
  await cluster.reconcileFor(24_000, 4_000);
}

describe('a failed version', () => {
  it('is withdrawn only if the older one has no risk on its database, its volume or its secrets', async () => {
    const services = (job: string, tag: string) => ({
      ...project(job, tag),
      migrates: web(tag),
      sqlite: web(tag, { ...AFTER_JOB, volumes: ['/srv/notes:/notes'] }),
      rotates: web(tag, { ...AFTER_JOB, environment: { TOKEN: tag } }),
    });
    const cluster = await aSingleServer(services('1', '1'));
    await release(cluster, services('2', 'fails'), 60);
    expect(cluster.stack()?.state).toBe('Failed');
    expect(await Promise.all(['web', 'migrates', 'sqlite', 'rotates'].map(cluster.imageOf))).toEqual([
      'web:1',
      'web:fails',
      'web:fails',
      'web:fails',
    ]);
  });

  it('starts no automatic rollback after a job has run', async () => {
    const cluster = await aSingleServer({ migrate: migration('1'), web: web('1') }, { edition: undefined });
    await release(cluster, { migrate: migration('2'), web: web('fails') });
    expect([cluster.stack()?.state, await cluster.imageOf('web')]).toEqual(['Failed', 'web:fails']);
    expect(cluster.stack()?.because).toContain('not rolled back automatically');
  });

  it('is withdrawn without onFailure only if its old task still serves', async () => {
    const services = (tag: string) => ({
      web: web(tag, { deploy: { update_config: { order: 'start-first' } } }),
      worker: web(tag),
    });
    const cluster = await aSingleServer(services('1'), { onFailure: undefined });
    await release(cluster, services('fails'));
    expect(await Promise.all(['web', 'worker'].map(cluster.imageOf))).toEqual(['web:1', 'web:fails']);
  });

  it('is rolled back at its second crash within the watch, and is then held', async () => {
    const cluster = await aSingleServer({ web: web('1'), api: web('1') });
    await release(cluster, { web: web('crashes-30s'), api: web('2') }, 52);
    expect(await cluster.imageOf('web')).toBe('web:crashes-30s');
    await cluster.reconcileFor(60_000, 4_000);
    expect(await cluster.images()).toEqual(['web:1', 'web:1']);
    await release(cluster, { web: web('crashes-30s'), api: web('3') }, 12);
    expect(cluster.stack()?.state).toBe('Held');
  });

  it('stays if it crashes only after the watch', async () => {
    const cluster = await aSingleServer({ web: web('1') }, { watch: '30s' });
    await release(cluster, { web: web('crashes-30s') }, 100);
    expect(await cluster.imageOf('web')).toBe('web:crashes-30s');
  });
});

describe('a migration', () => {
  it('that fails blocks its dependents, and is not submitted again by a new controller', async () => {
    const cluster = await aSingleServer(project('1', '1'));
    await release(cluster, project('fails', '2'), 24);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual([
      'Failed',
      ['migrate:fails', 'postgres:17', 'web:1'],
    ]);
    const versions = await cluster.versions();
    cluster.restartController();
    await release(cluster, project('fails', '3'), 24);
    expect(await cluster.versions()).toEqual(versions);
  });

  it('does not run if the backup before it fails', async () => {
    const cluster = await aSingleServer(project('1', '1'));
    const stores = { read: async () => fail('the password is missing') };
    Object.assign(cluster.sim.ports, { stores, listings: createBackupListings(stores, cluster.clock) });
    const stacks = cluster.sim.worlds.read(cluster.sim.cluster)?.record?.spec.spec.stacks;
    cluster.sim.declare({ spec: { stacks, backups: BACKUPS } });
    const next = project('2', '2');
    Object.assign(next.migrate.deploy, { labels: { 'skep.backup-first': 'db' } });
    await release(cluster, next);
    expect([cluster.stack()?.because, await cluster.imageOf('migrate')]).toEqual([
      expect.stringContaining('password is missing'),
      'migrate:1',
    ]);
  });
});

describe('a rollback', () => {
  it('needs a confirmation for a service with data, runs no job, and lasts until it is cancelled', async () => {
    const services = (tag: string) => ({ migrate: migration(tag), web: web(tag, { volumes: ['data:/notes'] }) });
    const cluster = await aSingleServer(services('1'));
    await release(cluster, services('2'));
    expect(cluster.stack()?.rollbackTargets).toMatchObject([
      { steps: [{ service: 'shop_web' }], jobs: [{ name: 'shop_migrate' }] },
    ]);
    await rollBack(cluster);
    expect([cluster.stack()?.state, await cluster.imageOf('web')]).toEqual(['Held', 'web:2']);
    cluster.ask('confirm-change', { change: cluster.stack()?.change ?? '' });
    await cluster.reconcileFor(24_000, 4_000);
    cluster.restartController();
    await cluster.reconcileFor(12_000, 4_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['migrate:2', 'web:1']]);
    await rollBack(cluster, { cancel: true, agreed: ['shop_web'] });
    expect(await cluster.imageOf('web')).toBe('web:2');
  });

  it('ignores a request for earlier files, and never returns to a release that it has undone', async () => {
    const cluster = await aSingleServer({ web: web('1') });
    cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }) });
    await release(cluster, { web: web('2') });
    expect(await cluster.images()).toEqual(['web:2']);
    await rollBack(cluster);
    await release(cluster, { web: web('3') });
    await rollBack(cluster);
    expect(await cluster.images()).toEqual(['web:1']);
  });
});

describe('a built image', () => {
  it('is deployed only once its node has it, and stays for days while an older release names it', async () => {
    const cluster = await aSingleServer({ web: web('1') });
    const { sim, signal } = cluster;
    const images = ['1', '2', '3'].map((digit) => shippedImageName('shop', 'amd64', digit.repeat(16)));
    await release(cluster, { web: { image: shippedImageName('shop', 'amd64', '0'.repeat(16)) } }, 16);
    expect(await cluster.images()).toEqual(['web:1']);
    for (const image of images) {
      const sent = sim.provider.images?.set(sim.cluster, await one(sim, 'managers'), image, true, signal);
      await cluster.during(Promise.resolve(sent), { reconcile: false });
      await release(cluster, { web: { image } });
    }
    await cluster.reconcileFor(3 * 86_400_000, 43_200_000);
    expect(Object.keys(sim.worlds.read(sim.cluster)?.machines[0]?.shippedImages ?? {})).toEqual(images);
  });
});

it('a server that a restart of its engine has stopped runs again, and a finished script does not', async () => {
  const cluster = await aSingleServer({ web: web('1', { ports: ['80:80'] }), seed: { image: 'seed:finishes-1s' } });
  const { shop_seed: version } = await cluster.versions();
  await cluster.restartEngine('kill');
  await cluster.reconcileFor(90_000, 6_000);
  const running = (await cluster.sim.world()).swarm?.tasks.filter(({ state }) => state === 'running');
  expect([running?.length, (await cluster.versions()).shop_seed]).toEqual([1, version]);
});
