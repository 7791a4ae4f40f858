// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { createBackupListings } from '../../../../../src/controller/backup-listings.ts';
import type { BackupStores } from '../../../../../src/controller/backup-stores.ts';
import { SKEP } from '../../../../../src/model/commands.ts';
import { withFirstCause } from '../../../../../src/model/status/service-causes.ts';
import type { Stacks } from '../../../../../src/providers/stacks.ts';
import { removeFolder } from '../../../../support/remove-folder.ts';
import { runAdvice } from '../../../../support/run-advice.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

type Cluster = Awaited<ReturnType<typeof aReleaseCluster>>;

const RERUN = ['retry', 'demo', '--job', 'shop_migrate', '--yes-i-know', 'demo'];
const LABELLED_JOB = { image: 'migrate:1', deploy: { labels: { 'skep.one-shot': 'true' } } };
const shop = (tag: string, job: object = migration('1')) => ({
  web: { image: `web:${tag}`, depends_on: ['migrate'] },
  migrate: job,
});

/** Counts the tasks that the job has had, from now on. */
function watchRuns({ sim }: Cluster): () => number {
  const idsNow = () => {
    const swarm = sim.worlds.read(sim.cluster)?.swarms[0];
    const job = swarm?.services.find(({ name }) => name === 'shop_migrate');
    return swarm?.tasks.flatMap(({ id, service }) => (service === job?.id ? id : [])) ?? [];
  };
  const seen = new Set(idsNow());
  const before = seen.size;
  sim.worlds.watch(() => {
    for (const id of idsNow()) seen.add(id);
  });
  return () => seen.size - before;
}

const askForRerun = (cluster: Cluster, until = cluster.clock.now() + 120_000) =>
  cluster.ask('retry', { subject: 'rerun/shop_migrate', change: cluster.stack()?.hash ?? '', until });
const rerunOf = (cluster: Cluster) => cluster.stack()?.jobs?.[0]?.rerun;

describe.each([
  ['DependsOn', 'a Docker job', migration('1')],
  ['DependsOn', 'a labelled service', LABELLED_JOB],
  ['Parallel', 'a Docker job', migration('1')],
  ['Parallel', 'a labelled service', LABELLED_JOB],
])('with order: %s, skep retry --job for %s that has completed', (order, _, job) => {
  it('runs it once for each request, changes no other service, and waits for the result', async () => {
    const cluster = await aReleaseCluster({ order });
    await cluster.deploy(shop('1', job));
    const [runs, { shop_web: web }] = [watchRuns(cluster), await cluster.versions()];
    expect(await cluster.operate(...RERUN)).toMatchObject({ code: 0, stdout: expect.stringContaining('migrate:1') });
    expect([runs(), rerunOf(cluster)?.state]).toEqual([1, 'Completed']);
    await cluster.reconcileFor(20_000);
    expect((await cluster.operate(...RERUN)).code).toBe(0);
    await cluster.reconcileFor(60_000, 10_000);
    expect([runs(), (await cluster.versions()).shop_web, cluster.stack()?.state]).toEqual([2, web, 'Healthy']);
  });

  it('runs it once if the controller is replaced after every reconciliation', async () => {
    const cluster = await aReleaseCluster({ order });
    await cluster.deploy(shop('1', job));
    const runs = watchRuns(cluster);
    askForRerun(cluster);
    for (let i = 0; i < 25; i++) {
      await cluster.reconcileFor(2_000);
      cluster.restartController();
    }
    expect([runs(), rerunOf(cluster)?.state, cluster.stack()?.state]).toEqual([1, 'Completed', 'Healthy']);
  });
});

it('a failed job is named by --job, and is no longer the cause while its correction deploys', async () => {
  const cluster = await aReleaseCluster({ order: 'DependsOn' });
  await cluster.deploy(shop('1', migration('fails')));
  expect(await cluster.operate(...RERUN)).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/shop_migrate has not completed.*skep retry demo --stack shop/),
  });
  const message = () => withFirstCause(cluster.status(), cluster.stack() ?? expect.fail('no stack'));
  expect(message()).toContain('Cause in shop_migrate');
  await cluster.deploy(shop('1', migration('2')), 2_000);
  expect([cluster.stack()?.state, message()]).toEqual(['Deploying', expect.not.stringContaining('Cause in')]);
});

describe('a completed job', () => {
  it('is not run by a retry of everything or of its stack, or without a confirmation', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    const runs = watchRuns(cluster);
    await cluster.operate('retry', 'demo');
    await cluster.operate('retry', 'demo', '--stack', 'shop');
    expect(await cluster.operate(...RERUN.slice(0, 4))).toMatchObject({ code: 1, queued: [] });
    await cluster.reconcileFor(30_000);
    expect(runs()).toBe(0);
  });

  it('is still run if a retry of everything follows the request at once', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    askForRerun(cluster);
    cluster.ask('retry');
    await cluster.reconcileFor(30_000);
    expect(rerunOf(cluster)?.state).toBe('Completed');
  });

  it('is shown with its command as written, without the values of variables', async () => {
    const entry = { format: 'Compose', env: 'shop.env' };
    const cluster = await aReleaseCluster(entry);
    const services = shop('1', migration('1', { command: ['migrate', '--password=${PASSWORD}'] }));
    Object.assign(cluster.files, { 'shop.env': 'PASSWORD=hunter2\n' });
    await cluster.deploy(services);
    const specs = await mkdtemp(join(tmpdir(), 'skep-'));
    onTestFinished(() => removeFolder(specs));
    const spec = {
      provider: 'simulated',
      managers: { count: 1 },
      stacks: [{ name: 'shop', compose: ['shop.yaml'], ...entry }],
    };
    const document = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec };
    await writeFile(join(specs, 'demo.yaml'), JSON.stringify(document));
    await writeFile(join(specs, 'shop.yaml'), JSON.stringify({ services }));
    await writeFile(join(specs, 'shop.env'), 'PASSWORD=hunter2\n');
    const ask = async () => (await cluster.operate(...RERUN.slice(0, 4), '--specs', specs)).stdout;
    expect(await ask()).toContain('the command: migrate --password=${PASSWORD}');
    await writeFile(
      join(specs, 'shop.yaml'),
      JSON.stringify({ services: shop('1', migration('1', { command: ['other'] })) }),
    );
    expect(await ask()).not.toContain('other');
  });

  it('becomes a risk for a rollback to a release that has the same version of it', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    await cluster.deploy(shop('2'));
    const jobsSince = () => cluster.stack()?.rollbackTargets?.[0]?.jobs;
    expect(jobsSince()).toEqual([]);
    await cluster.operate(...RERUN);
    expect(jobsSince()).toEqual([{ name: 'shop_migrate' }]);
  });

  it.each<[string, (cluster: Cluster) => Promise<unknown>]>([
    ['rolled back', (cluster) => cluster.operate('rollback', 'demo')],
    ['being deployed', (cluster) => cluster.deploy(shop('3'), 2_000)],
  ])('is refused by the command and by the controller while its stack is %s', async (state, prepare) => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    await cluster.deploy(shop('2'));
    await prepare(cluster);
    const runs = watchRuns(cluster);
    expect(await cluster.operate(...RERUN)).toMatchObject({
      code: 1,
      queued: [],
      stderr: expect.stringContaining(state),
    });
    askForRerun(cluster);
    await cluster.reconcileFor(40_000);
    expect([runs(), rerunOf(cluster)]).toMatchObject([
      0,
      { state: 'Refused', because: expect.stringContaining(state) },
    ]);
  });

  it.each(['DependsOn', 'Parallel'])('is not reported as run if its forced update is lost: %s', async (order) => {
    const cluster = await aReleaseCluster({ order });
    await cluster.deploy(shop('1', LABELLED_JOB));
    const stacks = cluster.sim.provider.stacks as Stacks;
    const deploy = stacks.deploy.bind(stacks);
    vi.spyOn(stacks, 'deploy').mockImplementationOnce((name, services, signal) =>
      deploy(
        name,
        services.map((service) => ({ ...service, forceRestart: false })),
        signal,
      ),
    );
    const runs = watchRuns(cluster);
    expect(await cluster.operate(...RERUN)).toMatchObject({ code: 1, stderr: expect.stringContaining('was not run') });
    await cluster.reconcileFor(20_000);
    expect([runs(), (await cluster.operate(...RERUN)).code, runs()]).toEqual([0, 0, 1]);
  });

  it.each(['DependsOn', 'Parallel'])('is run once if a Raft election changes its version first: %s', async (order) => {
    const cluster = await aReleaseCluster({ order });
    await cluster.deploy(shop('1'));
    const stacks = cluster.sim.provider.stacks as Stacks;
    const deploy = stacks.deploy.bind(stacks);
    vi.spyOn(stacks, 'deploy').mockImplementationOnce(async (name, services, signal) => {
      await cluster.sim.worlds.change(name, null, signal, ({ world }) => {
        for (const swarm of world?.swarms ?? []) for (const service of swarm.services) service.version = ++swarm.index;
        return ok(undefined);
      });
      return deploy(name, services, signal);
    });
    const runs = watchRuns(cluster);
    expect((await cluster.operate(...RERUN)).code).toBe(0);
    await cluster.reconcileFor(20_000);
    expect([runs(), rerunOf(cluster)?.state]).toEqual([1, 'Completed']);
  });

  it('is not run for a request that has expired', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(shop('1'));
    const runs = watchRuns(cluster);
    askForRerun(cluster, cluster.clock.now() - 1);
    await cluster.reconcileFor(20_000);
    expect([runs(), rerunOf(cluster)?.state]).toEqual([0, 'Refused']);
  });

  it('is refused while an older controller may lead', async () => {
    const cluster = await aReleaseCluster();
    cluster.sim.ports.writer = '0.8';
    await cluster.deploy(shop('1'));
    expect(await cluster.operate(...RERUN)).toMatchObject({
      code: 1,
      queued: [],
      stderr: expect.stringContaining('0.8'),
    });
  });
});

describe('a job of a stack with backups', () => {
  const volume = (source: string, target: string) => [{ type: 'volume', source, target }];
  const application = (tag: string, replicas = 1) => ({
    db: {
      image: 'postgres:17',
      volumes: volume('data', '/var/lib/postgresql/data'),
      deploy: { labels: { 'skep.data': 'home' } },
    },
    migrate: migration(tag, {
      depends_on: ['db'],
      deploy: { ...migration(tag).deploy, labels: { 'skep.backup-first': 'db' } },
    }),
    web: {
      image: 'web:1',
      depends_on: ['migrate'],
      volumes: volume('uploads', '/uploads'),
      deploy: { replicas, labels: { 'skep.data': 'home', 'skep.backup': 'files' } },
    },
  });

  async function aBackedUpCluster() {
    const cluster = await aReleaseCluster();
    const stores: BackupStores = { read: async () => ok({ to: 'rest:http://r/', env: {} } as never) };
    Object.assign(cluster.sim.ports, { stores, listings: createBackupListings(stores, cluster.clock) });
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', order: 'DependsOn' }];
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks, backups: { to: 'rest:http://r/', env: 'b.env' } } });
    const release = (...args: Parameters<typeof application>) =>
      cluster.deploy(application(...args), 70_000, { volumes: { data: {}, uploads: {} } });
    await release('1');
    const lastBackupAt = () =>
      cluster.sim.worlds.read(cluster.sim.cluster)?.record?.backups?.services.shop_db?.good?.at;
    const restore = (service: string) => cluster.operate('restore', 'demo', service, '--yes-i-know', 'demo');
    return { ...cluster, release, lastBackupAt, restore };
  }

  it('is named by a restore from before it, whose advice runs it again after a new backup', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.release('2');
    const { code, stdout } = await cluster.restore('shop_db');
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /Run no job\. shop_migrate ran after the backup.*\n.*other data as it is now: that of shop_web/,
    );
    const [runs, askedAt] = [watchRuns(cluster), cluster.clock.now()];
    const type = (line: string) => cluster.operate(...line.split(' ').slice(1), '--yes-i-know', 'demo');
    expect((await runAdvice(stdout, SKEP.retry('demo', 'job/shop_migrate'), type)).code).toBe(0);
    expect(runs()).toBe(1);
    expect(cluster.lastBackupAt()).toBeGreaterThan(askedAt);
  });

  it('is advised only for the time after a rollback, during which skep refuses it', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.release('2');
    expect((await cluster.operate('rollback', 'demo')).code).toBe(0);
    const { stdout } = await cluster.restore('shop_db');
    expect(stdout).toContain('once the rollback of shop has ended');
    expect((await cluster.operate('rollback', 'demo', '--cancel')).code).toBe(0);
    const type = (line: string) => cluster.operate(...line.split(' ').slice(1), '--yes-i-know', 'demo');
    expect((await runAdvice(stdout, SKEP.retry('demo', 'job/shop_migrate'), type)).code).toBe(0);
  });

  it('is not named by a restore from after it', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.operate('backup', 'demo', 'shop_db');
    expect(await cluster.restore('shop_db')).toMatchObject({
      code: 0,
      stdout: expect.not.stringContaining('shop_migrate'),
    });
  });

  it('is refused while a service of its stack is being restored', async () => {
    const cluster = await aBackedUpCluster();
    await cluster.release('2');
    await cluster.operate('restore', 'demo', 'shop_db', '--yes-i-know', 'demo', '--no-wait');
    expect(await cluster.operate(...RERUN)).toMatchObject({ code: 1, queued: [] });
    const runs = watchRuns(cluster);
    askForRerun(cluster);
    await cluster.reconcileFor(90_000);
    expect([runs(), rerunOf(cluster)?.state]).toEqual([0, 'Refused']);
  });

  it('lets the database and the uploads be restored while the application has no replicas, as the guide says', async () => {
    const cluster = await aBackedUpCluster();
    for (const service of ['shop_db', 'shop_web']) await cluster.operate('backup', 'demo', service);
    await cluster.release('1', 0);
    for (const service of ['shop_web', 'shop_db']) {
      expect(await cluster.restore(service)).toMatchObject({ code: 0 });
      expect((await cluster.service('shop_web')).replicas).toBe(0);
    }
    await cluster.release('1');
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', running: 2 });
  });
});
