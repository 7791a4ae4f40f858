import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../../../src/base/result.ts';
import { migrationErrors } from '../../../../../src/compose/refusals/migration-rules.ts';
import { createBackupListings } from '../../../../../src/controller/backup-listings.ts';
import type { BackupStores } from '../../../../../src/controller/backup-stores.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

const labelled = (tag: string, labels: object, more: object = {}) => {
  const job = migration(tag, more);
  return { ...job, deploy: { ...job.deploy, labels } };
};
const COMPATIBLE = { 'skep.backward-compatible': 'true' };
const BACKUP_FIRST = { 'skep.backup-first': 'db' };
const FIELDS = { order: 'DependsOn', onFailure: 'Rollback' };

describe('a job that declares its changes backward compatible', () => {
  const shop = (tag: string, job: object) => ({ web: { image: `web:${tag}`, depends_on: ['migrate'] }, migrate: job });

  it('lets skep roll back by itself', async () => {
    const cluster = await aReleaseCluster(FIELDS);
    await cluster.deploy(shop('1', labelled('1', COMPATIBLE)));
    await cluster.deploy(shop('fails', labelled('2', COMPATIBLE)), 60_000);
    expect([cluster.stack()?.rollback?.isComplete, await cluster.images()]).toEqual([true, ['migrate:2', 'web:1']]);
  });

  it('does not vouch for an earlier run without the label', async () => {
    const cluster = await aReleaseCluster(FIELDS);
    await cluster.deploy(shop('1', migration('1')));
    await cluster.deploy(shop('fails', migration('2')));
    await cluster.deploy(shop('fails', labelled('2', COMPATIBLE)));
    expect([cluster.stack()?.rollback, await cluster.images()]).toEqual([undefined, ['migrate:2', 'web:fails']]);
  });

  it('does not vouch for a run that failed', async () => {
    const cluster = await aReleaseCluster({ onFailure: 'Rollback' });
    await cluster.deploy(shop('1', labelled('1', COMPATIBLE)));
    await cluster.deploy(shop('2', labelled('fails', COMPATIBLE)));
    expect(cluster.stack()?.because).toContain('not rolled back automatically, because job shop_migrate has run');
  });
});

describe('a job that needs a backup first', () => {
  const shop = (job: string, web = job) => ({
    db: {
      image: 'postgres:17',
      volumes: [{ type: 'volume', source: 'data', target: '/var/lib/postgresql/data' }],
      deploy: { labels: { 'skep.data': 'home' } },
    },
    migrate: labelled(job, BACKUP_FIRST, { depends_on: ['db'] }),
    web: { image: `web:${web}`, depends_on: ['migrate'] },
  });

  async function aBackedUpCluster() {
    const cluster = await aReleaseCluster();
    const repository = { problem: null as string | null };
    const stores: BackupStores = {
      read: async () =>
        repository.problem ? fail(repository.problem) : ok({ to: 'rest:http://r/', env: {} } as never),
    };
    Object.assign(cluster.sim.ports, { stores, listings: createBackupListings(stores, cluster.clock) });
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', ...FIELDS }];
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks, backups: { to: 'rest:http://r/', env: 'b.env' } } });
    const backups = () => cluster.sim.worlds.read(cluster.sim.cluster)?.record?.backups?.services.shop_db;
    await cluster.deploy(shop('1'), 70_000);
    return { ...cluster, repository, backups };
  }

  it('names the backup that its own has to wait for', async () => {
    const cluster = await aBackedUpCluster();
    const operation = () => cluster.sim.worlds.read(cluster.sim.cluster)?.record?.backups?.operation;
    for (let seconds = 0; seconds < 200 && !operation(); seconds += 1) await cluster.reconcileFor(1_000);
    await cluster.deploy(shop('2'), 0);
    const causes = new Set<string | undefined>();
    for (let pass = 0; pass < 20; pass += 1) {
      await cluster.reconcileFor(1_000);
      causes.add(cluster.stack()?.because);
    }
    expect([...causes]).toEqual(
      expect.arrayContaining([
        expect.stringContaining('starts when skep has finished backing up shop_db on'),
        'backing up shop_db before job shop_migrate',
      ]),
    );
  });

  it('runs after that backup, whatever happens to the controller, and a later failure names it', async () => {
    const cluster = await aBackedUpCluster();
    expect([cluster.stack()?.state, cluster.backups()?.good], 'a new service has no data').toEqual([
      'Healthy',
      undefined,
    ]);
    await cluster.deploy(shop('2', 'fails'), 0);
    for (let i = 0; i < 30 && !(await cluster.images()).includes('migrate:2'); i++) {
      cluster.restartController();
      await cluster.reconcileFor(4_000);
    }
    const { good } = cluster.backups() ?? {};
    expect([await cluster.images(), good?.id]).toEqual([expect.arrayContaining(['migrate:2']), expect.any(String)]);
    await cluster.reconcileFor(240_000, 10_000);
    expect(cluster.stack()?.because).toContain(`snapshot ${good?.id.slice(0, 8)}`);
    const { stderr } = await cluster.operate('rollback', 'demo');
    expect(stderr).toContain(`skep restore demo shop_db --at ${new Date(good?.at ?? 0).toISOString()}`);
  });

  it('does not run if the backup fails, until a retry succeeds', async () => {
    const cluster = await aBackedUpCluster();
    cluster.repository.problem = 'the password is missing';
    await cluster.deploy(shop('2'));
    expect(cluster.stack()).toMatchObject({ state: 'Failed', because: expect.stringContaining('password is missing') });
    expect(await cluster.images()).toEqual(['migrate:1', 'postgres:17', 'web:1']);
    cluster.repository.problem = null;
    await cluster.operate('retry', 'demo', '--stack', 'shop');
    await cluster.reconcileFor(90_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual([
      'Healthy',
      ['migrate:2', 'postgres:17', 'web:2'],
    ]);
  });

  it('runs after a backup that an earlier migration has made much smaller', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.deploy(shop('2'), 120_000);
    await cluster.sim.worlds.change(cluster.sim.cluster, null, AbortSignal.any([]), ({ world }) => {
      if (world) world.dumpBytes = 1_000;
    });
    await cluster.deploy(shop('3'), 120_000);
    expect([cluster.backups()?.shrunk?.bytes, await cluster.images()]).toEqual([
      1_000,
      ['migrate:3', 'postgres:17', 'web:3'],
    ]);
  });

  it('runs once an operator has taken the backup that failed', async () => {
    const cluster = await aBackedUpCluster();
    cluster.repository.problem = 'the password is missing';
    await cluster.deploy(shop('2'));
    cluster.repository.problem = null;
    await cluster.operate('backup', 'demo', 'shop_db');
    await cluster.reconcileFor(90_000);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:2']);
  });

  it('is an error without spec.backups', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    expect(cluster.stack()).toMatchObject({ state: 'Failed', because: expect.stringContaining('no spec.backups') });
    expect(await cluster.images()).toEqual([]);
  });

  it.each([
    ['an unknown service', labelled('1', { 'skep.backup-first': 'bd' }), 'not another service'],
    ['a service that is no job', { deploy: { labels: BACKUP_FIRST } }, 'not a one-shot job'],
    ['a container label', migration('1', { labels: BACKUP_FIRST }), 'move it under deploy.labels'],
  ])('is an error for %s', (_, migrate, message) => {
    const errors = [...migrationErrors({ services: { db: {}, migrate } } as never)];
    expect(errors).toMatchObject([{ message: expect.stringContaining(message) }]);
  });
});
