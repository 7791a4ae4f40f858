import { describe, expect, it } from 'vitest';
import { dependencyErrors } from '../../../../../src/compose/refusals/dependency-rules.ts';
import { unfinishedJobs } from '../../../../../src/controller/plan/stacks/jobs/one-shot.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

const shop = (db: string, migrate: string, web: string) => ({
  db: { image: `db:${db}` },
  migrate: migration(migrate, { depends_on: ['db'] }),
  web: { image: `web:${web}`, depends_on: ['migrate'] },
});
const ORDERED = { order: 'DependsOn' };

describe('a stack with order: DependsOn', () => {
  it('submits each service once, after its dependencies, although its controller keeps restarting', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    for (const tag of ['1', '2']) {
      const updates: string[] = [];
      let before = await cluster.versions();
      await cluster.deploy(shop(tag, tag, tag), 0);
      for (let second = 0; second < 80; second++) {
        await cluster.reconcileFor(1_000, 1_000);
        if (second % 3 === 2) cluster.restartController();
        const now = await cluster.versions();
        const updated = Object.keys(now).filter((name) => now[name] !== before[name]);
        if (updated.length > 0) updates.push(updated.join());
        if (updated.includes('shop_web'))
          expect((await cluster.service('shop_migrate')).deployment?.job?.state).toBe('complete');
        before = now;
      }
      expect(updates).toEqual(['shop_db', 'shop_migrate', 'shop_web']);
      expect(cluster.stack()?.state).toBe('Healthy');
    }
  });

  it('reports which services a wave submits', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    await cluster.deploy(shop('1', '1', '1'), 60_000);
    const waves = cluster.status().done?.filter(({ what }) => /deploy/i.test(what));
    expect(waves?.map(({ why }) => /starting with (.*)/.exec(why)?.[1])).toEqual([
      undefined,
      'shop_migrate',
      'shop_db',
    ]);
  });

  it('leaves the application on its old version after a failed migration, which only a retry runs again', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    await cluster.deploy(shop('1', '1', '1'), 60_000);
    await cluster.deploy(shop('1', 'fails', '2'));
    expect(cluster.stack()).toMatchObject({
      state: 'Failed',
      because: expect.stringMatching(/^job shop_migrate failed .*; not deployed yet: shop_web/),
    });
    const failed = await cluster.versions();
    await cluster.deploy(shop('1', 'fails', '3'));
    expect(await cluster.versions()).toEqual(failed);
    cluster.ask('retry');
    await cluster.reconcileFor(4_000);
    const retried = await cluster.versions();
    expect(retried).toEqual({ ...failed, shop_migrate: expect.toSatisfy((next) => next !== failed.shop_migrate) });
    cluster.restartController();
    await cluster.reconcileFor(40_000);
    expect(await cluster.versions()).toEqual(retried);
    await cluster.deploy(shop('1', '3', '3'));
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['db:1', 'migrate:3', 'web:3']]);
  });

  it('lets a running migration complete before it submits a newer one', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    const migrate = () => cluster.service('shop_migrate');
    async function stateBeforeSubmitting(tag: string): Promise<string | undefined> {
      await cluster.deploy(shop('1', tag, tag), 0);
      let state: string | undefined;
      for (let step = 0; step < 100 && (await migrate()).image !== `migrate:${tag}`; step++) {
        state = (await migrate()).deployment?.job?.state;
        await cluster.reconcileFor(500, 500);
      }
      return state;
    }
    await cluster.deploy(shop('1', '1', '1'), 60_000);
    await stateBeforeSubmitting('2');
    expect(await stateBeforeSubmitting('3')).toBe('complete');
    await cluster.reconcileFor(40_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['db:1', 'migrate:3', 'web:3']]);
  });

  const PENDING = { state: 'pending', nodeId: null };
  it.each<[string, boolean, { task?: object | null; job?: object; order?: string; now?: number }]>([
    ['runs', true, {}],
    ['has no task yet', true, { task: null }],
    ['has no node yet', true, { task: { ...PENDING, detail: 'pending task scheduling' } }],
    ['fits on no node', false, { task: { ...PENDING, detail: 'no suitable node (insufficient resources)' } }],
    ['is being retried', false, { job: { why: 'task: non-zero exit (1)' } }],
    ['has completed', false, { job: { state: 'complete' } }],
    ['has run for the timeout', false, { now: 120_000 }],
    ['is in a stack without an order', false, { order: 'Parallel' }],
  ])(
    'the next version of a job that %s waits: %s',
    (_, waits, { task = {}, job, order = 'DependsOn', now = 119_999 }) => {
      const service = { id: 'id', name: 'migrate', replicas: 1, deployment: { job: { state: 'running', ...job } } };
      const tasks = task ? [{ serviceId: 'id', nodeId: 'w1', state: 'running', detail: 'started', ...task }] : [];
      const stack = {
        declared: { order, timeout: '2m' },
        liveServices: [service],
        situation: { now, swarm: { tasks } },
      };
      expect(unfinishedJobs(stack as never, ['migrate', 'web'], { at: 0 } as never)).toEqual(waits ? ['migrate'] : []);
    },
  );

  it('does not repeat an update that Docker rolled back, and deploys nothing that depends on it', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    const deploy = { update_config: { failure_action: 'rollback' } };
    await cluster.deploy({ ...shop('1', '1', '1'), db: { image: 'db:1', deploy } }, 60_000);
    await cluster.deploy({ ...shop('1', '1', '2'), db: { image: 'db:fails', deploy } });
    const before = await cluster.versions();
    cluster.restartController();
    await cluster.reconcileFor(40_000);
    expect(await cluster.versions()).toEqual(before);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['db:1', 'migrate:1', 'web:1']]);
  });

  it('is not blocked by unchanged, scheduled or idle dependencies', async () => {
    const cluster = await aReleaseCluster(ORDERED);
    const web = (tag: string) => ({ image: `web:${tag}`, depends_on: ['db'] });
    await cluster.deploy({ db: { image: 'db:1' }, web: web('1') });
    await cluster.deploy(
      {
        db: { image: 'db:1' },
        report: { image: 'report:fails', deploy: { labels: { 'skep.schedule': '0 3 * * *' } } },
        spare: { image: 'spare:fails', deploy: { replicas: 0 } },
        web: { ...web('2'), depends_on: ['db', 'report', 'spare'] },
      },
      4_000,
    );
    expect(await cluster.images()).toContain('web:2');
  });

  it('is invalid with a cycle or an unknown dependency', () => {
    const services = { a: { depends_on: ['b'] }, b: { depends_on: ['c', 'x'] }, c: { depends_on: ['b'] } };
    expect([...dependencyErrors({ services })].map(({ message }) => message)).toEqual([
      'depends_on has a cycle: b → c → b, so remove one of these dependencies',
      'service b depends on x, which is not a service of this stack: correct the name, or remove it',
    ]);
  });
});

it('a stack without the field updates all its services at once', async () => {
  const cluster = await aReleaseCluster();
  await cluster.deploy(shop('1', '1', '1'));
  await cluster.deploy(shop('2', '2', '2'), 4_000);
  expect(await cluster.images()).toEqual(['db:2', 'migrate:2', 'web:2']);
});
