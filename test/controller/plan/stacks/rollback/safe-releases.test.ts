import { describe, expect, it } from 'vitest';
import { untilTimeout } from '../../../../../src/controller/plan/stacks/health/stopped-updates.ts';
import { SKEP } from '../../../../../src/model/commands.ts';
import { startServiceUpdate } from '../../../../../src/providers/simulated/updates.ts';
import { runAdvice } from '../../../../support/run-advice.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

const SAFE = { format: 'Compose', edition: 2, onFailure: 'Rollback', timeout: '2m' };
const healthcheck = { test: ['CMD', 'curl', 'http://localhost:8080/'], interval: '1s' };
const web = (tag: string, more: object = {}) => ({ image: `web:${tag}`, ports: ['80:8080'], healthcheck, ...more });
const worker = (tag: string, more: object = {}) => ({ image: `worker:${tag}`, ...more });
const db = { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] };
const uploads = { volumes: ['data:/media'] };
const labelled = (name: string) => ({ deploy: { labels: { [name]: 'true' } } });
const RELEASE_MS = 24_000;

async function withRelease(services: object, fields: object = {}) {
  const cluster = await aReleaseCluster({ ...SAFE, ...fields });
  await cluster.deploy(services, 60_000);
  expect(cluster.stack()).toMatchObject({ state: 'Healthy' });
  /** The IDs of the tasks of `web` that are in this state, and are meant to run. */
  async function tasks(state = 'running'): Promise<readonly string[]> {
    const [{ id }, { swarm }] = await Promise.all([cluster.service('shop_web'), cluster.sim.world()]);
    const own = swarm?.tasks.filter((task) => task.serviceId === id && task.desired === 'running') ?? [];
    return own.flatMap((task) => (task.state === state ? task.id : []));
  }
  const typeIn = (line: string) => cluster.operate(...line.split(' ').slice(1));
  const passHealthCheck = (tag = '') =>
    cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      const task = world?.swarms[0]?.tasks.find(({ state, image = '' }) => state === 'starting' && image.endsWith(tag));
      Object.assign(task ?? {}, { state: 'running', startedAt: world?.at });
    });
  return { ...cluster, tasks, typeIn, passHealthCheck, old: await tasks() };
}

it('a stack with released: true is retried with skep deploy, because a commit does not change it', () => {
  const stack = {
    declared: { name: 'shop', released: true, timeout: '1s' },
    liveServices: [],
    situation: { record: { cluster: 'demo' } },
  };
  const { nextSteps } = untilTimeout({ cause: 'no task runs' }, 1_000, stack as never);
  expect(nextSteps?.map(({ command }) => command)).toEqual([
    'skep deploy demo --name shop',
    'skep retry demo --stack shop',
  ]);
});

describe('a version that crashes', () => {
  it('is withdrawn although a job has run, and its old task keeps serving', async () => {
    const app = (tag: string, next: string) => ({
      ...{ db, migrate: migration(next), worker: worker(next, { depends_on: ['migrate'] }) },
      web: web(tag, { depends_on: ['migrate'] }),
    });
    const cluster = await withRelease(app('1', '1'));
    await cluster.deploy(app('fails', '2'), 50_000);
    expect(cluster.stack()).toMatchObject({
      state: 'RolledBack',
      rollback: { by: null, services: ['shop_web'], isComplete: true },
    });
    expect([await cluster.tasks(), await cluster.tasks('starting')]).toEqual([cluster.old, []]);
    expect(await cluster.images()).toEqual(['migrate:2', 'postgres:17', 'web:1', 'worker:2']);

    expect(cluster.stack()?.because.split('; ')).toEqual([
      'skep withdrew the new version of shop_web (task: non-zero exit (1)), and the old tasks kept running',
      'the new version of shop_worker stays deployed',
      'read the log of web: skep logs demo shop_web --tail 100 --previous',
      "correct the stack's files, or retry the deployment unchanged with skep retry demo --stack shop",
      'to roll back the other services too, which has risks, run skep rollback demo shop',
    ]);
    await runAdvice(cluster.stack()?.because ?? '', SKEP.rollback('demo', 'shop'), cluster.typeIn);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([
      expect.arrayContaining(['worker:1']),
      cluster.old,
    ]);
    await cluster.deploy(app('3', '3'), 50_000);
    expect(cluster.stack()?.state).toBe('Healthy');
  });

  it('is withdrawn while another service may be migrating, which keeps its new version', async () => {
    const cluster = await withRelease({ db, web: web('1'), worker: worker('1', { healthcheck }) });
    await cluster.deploy({ db, web: web('fails'), worker: worker('not-listening', { healthcheck }) }, RELEASE_MS);
    expect(await cluster.images()).toEqual(['postgres:17', 'web:1', 'worker:not-listening']);
  });

  it.each([
    ['its correction', '3', true],
    ['a revert', '1', false],
  ])('is withdrawn although it mounts a new volume, and %s is not held', async (_, tag, keepsVolume) => {
    const cluster = await withRelease({ web: web('1'), worker: worker('1') });
    const keys = { ...uploads, ...labelled('skep.plain-files') };
    await cluster.deploy({ web: web('fails', keys), worker: worker('2') }, 50_000);
    expect([cluster.stack()?.state, await cluster.tasks()]).toEqual(['RolledBack', cluster.old]);
    expect(await cluster.images()).toEqual(['web:1', 'worker:1']);
    await cluster.deploy({ web: web(tag, keepsVolume ? keys : {}), worker: worker('3') }, 30_000);
    expect(cluster.stack()?.state).toBe('Healthy');
  });

  it('is withdrawn without onFailure, but only in edition 2', async () => {
    const startsFirst = { deploy: { update_config: { order: 'start-first' } } };
    for (const [edition, state] of [
      [2, 'RolledBack'],
      [undefined, 'Failed'],
    ] as const) {
      const cluster = await withRelease({ web: web('1', startsFirst) }, { edition, onFailure: undefined });
      await cluster.deploy({ web: web('fails', startsFirst) }, RELEASE_MS);
      expect([cluster.stack()?.state, await cluster.tasks()]).toEqual([state, cluster.old]);
    }
  });

  it('is withdrawn after another broken version, and after a restart of the controller', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-listening') }, RELEASE_MS);
    cluster.restartController();
    await cluster.deploy({ db, web: web('fails') }, RELEASE_MS);
    expect([cluster.stack()?.state, await cluster.tasks()]).toEqual(['RolledBack', cluster.old]);
  });

  it('is withdrawn to a slow version that became healthy after the files had changed, and not past it', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-listening') }, 50_000);
    await cluster.deploy({ db, web: web('fails') }, 2_000);
    await cluster.passHealthCheck();
    await cluster.clock.step(20_000);
    const serving = await cluster.tasks();
    expect(serving).not.toEqual(cluster.old);
    await cluster.reconcileFor(RELEASE_MS);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:not-listening'], serving]);
  });

  it('is withdrawn to the version that serves, although the release of that had another failure', async () => {
    const cluster = await withRelease({ db, web: web('1'), worker: worker('1') });
    await cluster.deploy({ db, web: web('2'), worker: worker('fails') }, RELEASE_MS);
    const serving = await cluster.tasks();
    cluster.restartController();
    await cluster.deploy({ db, web: web('fails'), worker: worker('3') }, 40_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', rollback: { services: ['shop_web'] } });
    expect(cluster.stack()?.rollback?.to).toBeUndefined();
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:2', 'worker:3'], serving]);
  });

  it('is withdrawn while later files are held', async () => {
    const cluster = await withRelease({ db, web: web('1') }, { timeout: '1m' });
    await cluster.deploy({ db, web: web('not-listening') }, RELEASE_MS);
    await cluster.deploy({ db: { ...db, image: 'postgres:16' }, web: web('3') }, 70_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Held', ['postgres:17', 'web:1']]);
    expect(await cluster.tasks()).toEqual(cluster.old);
    await cluster.deploy({ db, web: web('3') }, 40_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['postgres:17', 'web:3']]);
  });

  it.each(['new files', '--cancel'])('is withdrawn after the rollback of another service ends with %s', async (end) => {
    const app = (tag: string, next: string) => ({ db, web: web(tag), worker: worker(next) });
    const cluster = await withRelease(app('1', '1'));
    await cluster.deploy(app('not-listening', '2'), RELEASE_MS);
    const change = `shop.${cluster.stack()?.hash}`;
    cluster.ask('rollback', { change, services: ['shop_worker'] });
    await cluster.reconcileFor(40_000);
    expect(await cluster.images()).toEqual(['postgres:17', 'web:not-listening', 'worker:1']);
    cluster.restartController();
    if (end === 'new files') await cluster.deploy(app('fails', '3'), 0);
    else cluster.ask('rollback', { change, cancel: true });
    await cluster.reconcileFor(200_000);
    expect([(await cluster.service('shop_web')).image, await cluster.tasks()]).toEqual(['web:1', cluster.old]);
  });

  it('is withdrawn during the rollback of another service, also to a version that belongs to no release', async () => {
    const cluster = await withRelease({ db, web: web('1'), worker: worker('1') });
    await cluster.deploy({ db, web: web('2'), worker: worker('fails') }, RELEASE_MS);
    const serving = await cluster.tasks();
    await cluster.deploy({ db, web: web('not-listening'), worker: worker('3') }, RELEASE_MS);
    cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}`, services: ['shop_worker'] });
    await cluster.reconcileFor(160_000);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:2', 'worker:1'], serving]);
    expect(cluster.stack()).toMatchObject({
      state: 'RolledBack',
      because: expect.stringContaining('withdrew the new version of shop_web'),
      rollback: { by: 'ops', services: ['shop_worker'], isComplete: true },
    });
  });

  it('is replaced by the previous version during the rollback of another service', async () => {
    const stopsFirst = { deploy: { update_config: { order: 'stop-first' } } };
    const cluster = await withRelease({ web: web('1', stopsFirst), worker: worker('1') });
    await cluster.deploy({ web: web('not-listening', stopsFirst), worker: worker('2') }, RELEASE_MS);
    cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}`, services: ['shop_worker'] });
    await cluster.reconcileFor(160_000);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['web:1', 'worker:1'], [expect.anything()]]);
  });

  it('is withdrawn while its correction waits for a job that has failed', async () => {
    const app = (tag: string, job: string) => ({
      db,
      migrate: migration(job),
      web: web(tag, { depends_on: ['migrate'] }),
    });
    const cluster = await withRelease(app('1', '1'), { timeout: '1m' });
    await cluster.deploy(app('not-listening', '2'), RELEASE_MS);
    await cluster.deploy(app('3', 'fails'), 90_000);
    expect([(await cluster.service('shop_web')).image, await cluster.tasks()]).toEqual(['web:1', cluster.old]);
  });

  it('is not withdrawn if it has served since its deployment, and only a later restart fails', async () => {
    const cluster = await withRelease({ db, web: web('1'), worker: worker('1') }, { timeout: '1m' });
    await cluster.deploy({ db, web: web('2'), worker: worker('fails') }, 140_000);
    const serving = await cluster.tasks();
    await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      const [swarm] = world?.swarms ?? [];
      const service = swarm?.services.find(({ name }) => name === 'shop_web');
      if (swarm && service) startServiceUpdate(swarm, Object.assign(service, { forceUpdate: 1, broken: true }));
    });
    await cluster.reconcileFor(RELEASE_MS);
    expect(await cluster.service('shop_web')).toMatchObject({ image: 'web:2', deployment: { stopped: 'paused' } });
    expect(await cluster.tasks()).toEqual(serving);
  });

  it('is withdrawn although it lowers the replicas', async () => {
    const cluster = await withRelease({ db, web: web('1', { deploy: { replicas: 3 } }) });
    await cluster.deploy({ db, web: web('fails', { deploy: { replicas: 2 } }) }, 40_000);
    const tasks = await cluster.tasks();
    expect([await cluster.images(), tasks.length]).toEqual([['postgres:17', 'web:1'], 3]);
    expect(tasks.filter((id) => cluster.old.includes(id))).toHaveLength(2);
  });

  it('is withdrawn although it raises the replicas', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('fails', { deploy: { replicas: 2 } }) }, 40_000);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:1'], cluster.old]);
  });

  it.each([
    ['a replica', { placement: { constraints: ['node.role==manager'] }, replicas: 2 }],
    ['a global task', { mode: 'global' }],
  ])('is not withdrawn if that would start %s on files that it may have converted', async (_, deploy) => {
    const keys = { ...uploads, deploy: { ...deploy, update_config: { order: 'stop-first' } } };
    const cluster = await withRelease({ web: web('1', keys) });
    await cluster.deploy({ web: web('fails', keys) }, 40_000);
    expect(cluster.old.length).toBeGreaterThan(1);
    expect(await cluster.tasks()).toHaveLength(cluster.old.length - 1);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Failed', ['web:fails']]);
  });

  it('does not hide that another service hangs, which is withdrawn too', async () => {
    const api = (tag: string) => web(tag, { image: `api:${tag}`, ports: ['81:8080'] });
    const cluster = await withRelease({ db, web: web('1'), api: api('1') });
    await cluster.deploy({ db, web: web('fails'), api: api('not-ready') }, 70_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['api:1', 'postgres:17', 'web:1']]);
  });

  it('names a service that the failed release was to remove', async () => {
    const cluster = await withRelease({ db, migrate: migration('1'), web: web('1'), cron: worker('1') });
    await cluster.deploy({ db, migrate: migration('2'), web: web('fails'), scheduler: worker('1') }, 40_000);
    expect(cluster.stack()?.because).toContain('shop_cron still runs');
  });

  it('says why it stays if the swarm has lost the saved files of the version that serves', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      Object.assign(world?.swarms[0] ?? {}, { releases: {} });
    });
    await cluster.deploy({ db, web: web('fails') }, 90_000);
    expect(cluster.stack()).toMatchObject({ state: 'Failed', because: expect.stringContaining('could not withdraw') });
    expect(await cluster.tasks()).toEqual(cluster.old);
  });

  it.each([
    [SKEP.retry('demo', 'stack/shop'), {}],
    [SKEP.retry('demo', 'stack/shop'), { order: 'Parallel' }],
    [SKEP.rollback('demo', 'shop', { cancel: true }), {}],
  ])('is tried again, once and without its job, by %s %j', async (command, fields) => {
    const needs = 'order' in fields ? {} : { depends_on: ['migrate'] };
    const app = (tag: string, next: string) => ({ db, migrate: migration(next), web: web(tag, needs) });
    const cluster = await withRelease(app('1', '1'), fields);
    await cluster.deploy(app('not-ready', '2'), 80_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', isRetryable: true });
    const { shop_migrate: job } = await cluster.versions();
    const failedAt = cluster.stack()?.rollback?.at;

    await cluster.typeIn(command);
    await cluster.reconcileFor(70_000);
    const [again, versions] = [cluster.stack(), await cluster.versions()];
    expect(again?.rollback?.at).not.toBe(failedAt);
    expect([again?.state, versions.shop_migrate, await cluster.tasks()]).toEqual(['RolledBack', job, cluster.old]);
    await cluster.reconcileFor(60_000);
    expect(await cluster.versions()).toEqual(versions);
  });
});

describe('a version that crashes after its old task has stopped', () => {
  const files = { ...uploads, ...labelled('skep.plain-files') };
  const app = (tag: string, job: string, keys: object) => ({
    db: { ...db, volumes: ['/srv/db:/var/lib/postgresql/data'] },
    migrate: migration(job, { depends_on: ['db'] }),
    web: web(tag, { healthcheck: undefined, ...keys }),
  });
  const afterJob = { depends_on: ['migrate'] };

  it('is replaced by the previous version on the same node, if that has run on the data as it is', async () => {
    const cluster = await withRelease(app('1', '1', { ...files, ...afterJob }));
    const { constraints } = await cluster.service('shop_web');
    await cluster.deploy(app('fails', '2', { ...files, ...afterJob }), 70_000);
    expect(cluster.stack()).toMatchObject({
      state: 'RolledBack',
      because: expect.stringContaining('the previous version was restarted'),
      rollback: { by: null, services: ['shop_web'], isComplete: true },
      deployment: { result: 'RolledBack' },
    });
    expect(await cluster.service('shop_web')).toMatchObject({ image: 'web:1', constraints });
    expect([constraints, await cluster.tasks()]).toEqual([[expect.stringContaining('hostname')], [expect.anything()]]);
  });

  it('is not reported as replaced while the previous version starts', async () => {
    const cluster = await withRelease(app('1', '1', { ...files, ...afterJob }));
    await cluster.deploy(app('fails', '2', { ...files, ...afterJob }), 0);
    const messages = new Set<string | undefined>();
    for (let second = 0; second < 70; second += 2) {
      await cluster.reconcileFor(2_000);
      messages.add(cluster.stack()?.because);
    }
    expect([...messages]).toContainEqual(
      expect.stringMatching(/^the previous version of shop_web is not healthy yet: /),
    );
  });

  it('is replaced by a version that belongs to no release, by a new controller, if only other variables differ', async () => {
    const project = (tag: string, job: string, workerTag: string) => ({
      ...app(tag, job, { ...afterJob, environment: { TOKEN: 'same', VERSION: tag } }),
      worker: worker(workerTag),
    });
    const cluster = await withRelease(project('1', '1', '1'));
    await cluster.deploy(project('2', '2', 'fails'), 70_000);
    await cluster.deploy(project('fails', '3', '3'), 0);
    cluster.restartController();
    await cluster.reconcileFor(70_000);
    expect([cluster.stack()?.state, (await cluster.service('shop_web')).image]).toEqual(['RolledBack', 'web:2']);
  });

  it('is reported as down, with the rollback that restores it before the retry', async () => {
    const cluster = await withRelease(app('1', '1', uploads));
    await cluster.deploy(app('fails', '1', uploads), 70_000);
    const because = cluster.stack()?.because ?? '';
    expect(because).toMatch(
      /; shop_web is down; .*not rolled back .*; to return .*skep rollback demo shop; .*skep retry demo --stack shop$/,
    );
    await runAdvice(because, SKEP.rollback('demo', 'shop'), (line) => cluster.typeIn(`${line} --yes-i-know demo`));
    expect((await cluster.service('shop_web')).image).toBe('web:1');
  });

  it.each<[string, object, object, string, object?]>([
    ['may have SQLite on its volume', { ...uploads, ...afterJob }, {}, '2'],
    ['does not depend on the job', files, {}, '2'],
    ['depends on a job that did not run', { ...files, ...afterJob }, {}, '1'],
    ['has other mounts', { ...files, ...afterJob }, { volumes: ['data:/files'] }, '2'],
    ['rotates a secret', { ...afterJob, environment: { TOKEN: 'a' } }, { environment: { TOKEN: 'b' } }, '2'],
    ['lacks onFailure', { ...files, ...afterJob }, {}, '2', { onFailure: undefined }],
  ])('stays down if it %s', async (_, keys, changed, job, fields) => {
    const cluster = await withRelease(app('1', '1', keys), fields);
    await cluster.deploy(app('fails', job, { ...keys, ...changed }), 70_000);
    expect([cluster.stack()?.state, (await cluster.service('shop_web')).image]).toEqual(['Failed', 'web:fails']);
  });
});

describe('the record of skep 0.9', () => {
  type Cluster = Awaited<ReturnType<typeof withRelease>>;
  const asWrittenBy09 = (cluster: Cluster, more: (hash: string, release: string) => object = () => ({})) =>
    cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      const stack = world?.record?.deployments?.shop;
      for (const change of Object.values(stack?.deployment?.services ?? {}))
        Reflect.deleteProperty(change, 'servingState');
      Object.assign(stack ?? {}, more(stack?.deployment?.hash ?? '', stack?.releases?.[0]?.hash ?? ''));
    });

  it('gives a healthy stack no step and no hold', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('2') }, 40_000);
    const versions = await cluster.versions();
    await asWrittenBy09(cluster);
    cluster.restartController();
    await cluster.reconcileFor(30_000);
    expect([cluster.stack()?.state, await cluster.versions()]).toEqual(['Healthy', versions]);
  });

  it('has a withdrawal that has not started, which is decided again', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-ready') }, 28_000);
    const services = ['shop_web'];
    const at = cluster.clock.now();
    await asWrittenBy09(cluster, (from, to) => ({
      rollback: { from, to, at, by: null, why: 'slow', services, withdraws: services },
    }));
    await cluster.reconcileFor(RELEASE_MS);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', because: expect.stringContaining('withdrew') });
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:1'], cluster.old]);
  });
});

describe('an update that does not pass its health check', () => {
  it('is withdrawn after its patience if it listens, and skep explain shows the output of the check', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-ready') }, 28_000);
    expect(cluster.stack()?.state).toBe('Deploying');
    await cluster.reconcileFor(20_000);
    expect(cluster.stack()).toMatchObject({ state: 'RolledBack', because: expect.stringContaining('start_period') });
    expect([await cluster.tasks(), await cluster.tasks('starting')]).toEqual([cluster.old, []]);
    expect((await cluster.skep('explain', 'demo', 'shop_web')).stdout).toMatch(/Health check +wget: .*503/);
  });

  it("fails after its patience, but runs until the stack's timeout if it does not listen", async () => {
    const cluster = await withRelease({ web: web('1') });
    await cluster.deploy({ web: web('not-listening') }, 110_000);
    expect([cluster.stack()?.state, cluster.stack()?.rollback]).toEqual(['Failed', undefined]);
    expect(await cluster.tasks('starting')).toHaveLength(1);
    const run = (line: string) => cluster.skep(...line.split(' ').slice(1));
    const explained = await runAdvice(cluster.stack()?.because ?? '', SKEP.explain('demo', 'shop_web'), run);
    expect(explained.stdout).toMatch(/Health check +wget: .*503/);
    await cluster.reconcileFor(30_000);
    expect([cluster.stack()?.state, await cluster.tasks()]).toEqual(['RolledBack', cluster.old]);
  });

  it('succeeds if its task becomes healthy after all', async () => {
    const cluster = await withRelease({ web: web('1') });
    await cluster.deploy({ web: web('not-listening') }, 50_000);
    expect(cluster.stack()?.state).toBe('Failed');
    await cluster.passHealthCheck();
    await cluster.reconcileFor(16_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', deployment: { result: 'Succeeded' } });
  });

  it('succeeds if its task becomes healthy after a withdrawal that the controller did not live to submit', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-ready') }, 28_000);
    await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      const change = world?.record?.deployments?.shop?.deployment?.services.shop_web;
      Object.assign(change ?? {}, { withdrawal: { at: world?.at, why: 'it is slow' } });
    });
    await cluster.passHealthCheck();
    await cluster.clock.step(20_000);
    const serving = await cluster.tasks();
    await cluster.reconcileFor(RELEASE_MS);
    expect([cluster.stack()?.state, await cluster.tasks()]).toEqual(['Healthy', serving]);
  });

  it('replaces the old task in a reboot before its withdrawal, and the advised rollback then restores that', async () => {
    const cluster = await withRelease({ db, web: web('1') });
    await cluster.deploy({ db, web: web('not-listening') }, 50_000);
    await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
      const task = world?.swarms[0]?.tasks.find(({ id }) => cluster.old.includes(id));
      Object.assign(task ?? {}, { state: 'failed', desired: 'shutdown' });
    });
    await cluster.reconcileFor(90_000);
    expect([cluster.stack()?.state, await cluster.tasks()]).toEqual(['Failed', []]);
    await runAdvice(cluster.stack()?.because ?? '', SKEP.rollback('demo', 'shop'), cluster.typeIn);
    expect([await cluster.images(), await cluster.tasks()]).toEqual([['postgres:17', 'web:1'], [expect.anything()]]);
  });

  it('is only reported without an edition, and not at all in a first start', async () => {
    const cluster = await withRelease({ web: web('1') }, { edition: undefined });
    await cluster.deploy({ web: web('not-ready') }, 50_000);
    expect(cluster.stack()).toMatchObject({ state: 'Deploying', because: expect.stringContaining('start_period') });
    const first = await aReleaseCluster(SAFE);
    await first.deploy({ web: web('not-ready') }, 80_000);
    expect(first.stack()).toMatchObject({ state: 'Deploying', because: expect.not.stringContaining('start_period') });
  });
});

describe('the whole stack', () => {
  const compatible = labelled('skep.backward-compatible');
  const job = { migrate: migration('1', { deploy: { mode: 'replicated-job', ...compatible.deploy } }) };
  it.each<[string, object, object, string | null]>([
    ['has no data', {}, {}, null],
    ['has a volume', {}, uploads, 'shop_worker has data'],
    ['has plain files', {}, { ...uploads, ...labelled('skep.plain-files') }, null],
    ['may have migrated a database', { db }, {}, 'may have migrated the database'],
    ['declares its migrations compatible', { db }, compatible, null],
    ['has a job that does so', { db, ...job }, { depends_on: ['migrate'] }, null],
  ])('returns by itself unless that has a risk: the failed service %s', async (_, others, keys, risk) => {
    const cluster = await withRelease({ ...others, web: web('1'), worker: worker('1', keys) });
    await cluster.deploy({ ...others, web: web('1'), worker: worker('fails', keys) }, 30_000);
    const expected = risk ? { state: 'Failed', because: expect.stringContaining(risk) } : { state: 'RolledBack' };
    expect(cluster.stack()).toMatchObject(expected);
  });

  it('does not remove a new service that may be migrating, until that is healthy', async () => {
    const cluster = await withRelease({ web: web('1') });
    await cluster.deploy({ web: web('fails'), wiki: { image: 'wiki:not-listening', healthcheck } }, 50_000);
    expect(cluster.stack()?.because).toContain('may be migrating');
    await cluster.passHealthCheck('not-listening');
    await cluster.reconcileFor(RELEASE_MS);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['web:1']]);
  });

  it.each<[string, (value: string) => object, boolean]>([
    ['a password in a URL', (value) => ({ environment: { API_URL: `http://:${value}@api` } }), true],
    ['a password in a connection string', (value) => ({ environment: { DB: `Host=db;Password=${value}` } }), true],
    ['a password in its command', (value) => ({ command: ['work', `--broker=amqp://app:${value}@mq`] }), true],
    ['a mounted env file', () => ({ volumes: ['./app.env:/app/settings:ro'] }), true],
    ['an env file as a config', () => ({ configs: [{ source: 'settings', target: '/app/.env' }] }), true],
    ['the URL of a database', (value) => ({ environment: { REDIS_URL: `redis://${value}:6379/0` } }), true],
    ['only a URL', (value) => ({ environment: { API_URL: `http://${value}:8080/` } }), false],
  ])('counts older secrets as a risk: another service has %s', async (_, keysWith, isRisk) => {
    const cluster = await aReleaseCluster(SAFE);
    for (const tag of ['1', 'fails']) {
      cluster.files['app.env'] = `KEY=${tag}\n`;
      const configs = { settings: { file: './app.env' } };
      await cluster.deploy({ web: web(tag), worker: worker('1', keysWith(tag)) }, 40_000, { configs });
    }
    const { state, because } = cluster.stack() ?? {};
    expect([state, because?.includes('has risks')]).toEqual(['RolledBack', isRisk]);
  });

  it('has the same risks if it would create a service again that was renamed', async () => {
    const keys = { environment: { API_TOKEN: 'old' } };
    const cluster = await withRelease({ db, web: web('1'), worker: worker('1', keys) });
    await cluster.deploy({ db, web: web('1'), queue: worker('2') }, 30_000);
    expect(cluster.stack()?.rollbackTargets?.[0]?.steps).toContainEqual(
      expect.objectContaining({ service: 'shop_worker', action: 'create', database: 'shop_db', restoresSecret: true }),
    );
  });

  it('does not get an older secret by itself, and the preview names every change without its value', async () => {
    const cluster = await aReleaseCluster(SAFE);
    const release = (tag: string, value: string, more: object = {}) => {
      Object.assign(cluster.files, { key: value, 'app.conf': value, 'app.env': `DB_HOST=${value}\nSAME=1\n` });
      const keys = { secrets: ['key'], env_file: ['app.env'], volumes: ['./app.conf:/etc/app.conf:ro'], ...more };
      return cluster.deploy({ web: web(tag === '1' ? tag : 'fails'), worker: worker(tag, keys) }, 40_000, {
        secrets: { key: { file: './key' } },
      });
    };
    await release('1', 'hunter1');
    await release('2', 'hunter2', { command: ['work'] });
    cluster.restartController();
    // The first reconciliation only starts to read the saved releases.
    for (const _ of [1, 2]) await cluster.reconcileFor(2_000);
    const { stderr } = await cluster.operate('rollback', 'demo');
    expect(stderr).toContain('an older secret');
    expect(stderr).toContain(
      'update shop_worker: image worker:2 → worker:1, command, file /etc/app.conf, secret key, variable DB_HOST\n',
    );
    expect(
      stderr + JSON.stringify([cluster.status(), cluster.sim.worlds.read(cluster.sim.cluster)?.record]),
    ).not.toContain('hunter');
  });
});

it('an application with SQLite on a volume never has two tasks, in a good release, a bad one or a rollback', async () => {
  const cluster = await withRelease({ web: web('1', uploads) });
  const counts = new Set<number>();
  for (const tag of ['2', 'not-ready', null]) {
    if (tag) await cluster.deploy({ web: web(tag, uploads) }, 0);
    else cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}`, agreed: ['shop_web'] });
    for (let i = 0; i < 80; i++) {
      await cluster.reconcileFor(500, 500);
      const tasks = cluster.sim.worlds.read(cluster.sim.cluster)?.swarms[0]?.tasks ?? [];
      counts.add(tasks.filter(({ state }) => state === 'starting' || state === 'running').length);
    }
  }
  expect([Math.max(...counts), await cluster.images()]).toEqual([1, ['web:2']]);
});

describe('skep deployments', () => {
  it('shows the images of the targets, and does not report a held rollback as done', async () => {
    const cluster = await withRelease({ web: web('1', uploads) });
    for (const tag of ['2', '3']) await cluster.deploy({ web: web(tag, uploads) }, RELEASE_MS);
    expect((await cluster.operate('rollback', 'demo')).code).toBe(1);
    const { stderr } = await cluster.operate('deployments', 'demo', 'shop');
    expect(stderr).toMatch(/The rollback of shop is held.*IMAGES.*web:2.*web:1/s);
    expect(stderr).not.toContain('is rolled back');
  });
});
