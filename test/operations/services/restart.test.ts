import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { RestartUpdate } from '../../../src/model/service/restart.ts';
import { readServiceDetails } from '../../../src/operations/services/details.ts';
import { dataWorkBlocking, startRestart } from '../../../src/operations/services/restart.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { aTask, CRASHED } from '../../model/service/support.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aStackCluster, failing } from './support/stack-cluster.ts';

const web = { image: 'web:1', deploy: { replicas: 3 } };
const db = {
  image: 'db:1',
  volumes: [{ type: 'volume', source: 'data', target: '/data' }],
  deploy: { update_config: { order: 'start-first' } },
};

type Cluster = Awaited<ReturnType<typeof aStackCluster>>;

async function runningTasks(cluster: Cluster, name: string) {
  const details = await readServiceDetails(cluster.access(), name, cluster.signal);
  return details?.tasks.filter(({ state }) => state === 'running') ?? [];
}

const deployments = ({ sim }: Cluster): number =>
  sim.events.filter(({ code, data }) => code === 'SKP302' && /^deploy/.test(String(data?.what))).length;

describe("a service's details", () => {
  it('show an update as Down once the status calls it overdue', async () => {
    const cluster = await aStackCluster((services) => ({
      ...services,
      async inspect(...args) {
        const result = await services.inspect(...args);
        return result.ok
          ? ok({ ...result.value, service: { ...result.value.service, updating: true }, tasks: [] })
          : result;
      },
    }));
    await cluster.deploy({ web });
    async function healthWith(fields: object) {
      const access = cluster.access();
      const services = [{ name: 'shop_web', running: 0, declared: 3, ...fields }];
      const file = { ...access.file, status: { ...access.file.status, services } };
      return (await readServiceDetails({ ...access, file }, 'shop_web', cluster.signal))?.health;
    }
    expect([await healthWith({}), await healthWith({ downtime: 'overdue' })]).toEqual(['Updating', 'Down']);
  });
});

describe('skep restart', () => {
  it('replaces every task, and the controller sees no drift', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web });
    const before = (await runningTasks(cluster, 'shop_web')).map(({ id }) => id);
    const result = await cluster.skep('restart', 'demo', 'shop_web');
    expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Restarted shop_web: 3 tasks on /) });
    const after = await runningTasks(cluster, 'shop_web');
    expect(after.filter(({ id }) => !before.includes(id))).toHaveLength(3);
    await cluster.reconcileFor(20_000);
    expect(cluster.status()).toMatchObject({ drift: [], stacks: [{ state: 'Healthy' }] });
    expect(deployments(cluster)).toBe(1);
  });

  it('pins a service with only plain files, and retains its update order', async () => {
    const updates: RestartUpdate[] = [];
    const cluster = await aStackCluster((services) => ({
      ...services,
      update: (...args) => {
        updates.push(args[2]);
        return services.update(...args);
      },
    }));
    await cluster.deploy({ db: { ...db, deploy: { ...db.deploy, labels: { 'skep.plain-files': 'true' } } } });
    const [before] = await runningTasks(cluster, 'shop_db');
    const { code, stderr } = await cluster.skep('restart', 'demo', 'shop_db');
    expect([code, stderr]).toEqual([0, expect.stringContaining(`it stays on ${before?.node}.`)]);
    const pin = [expect.stringMatching(/^node\.id==/)];
    expect(updates).toEqual([
      { pin, force: false },
      { pin, force: true },
      { pin: [], stopFirst: false, force: false },
    ]);
  });

  it('pins a service with local data and stops it first, before it replaces a task', async () => {
    const updates: RestartUpdate[] = [];
    const cluster = await aStackCluster((services) => ({
      ...services,
      update: (...args) => {
        updates.push(args[2]);
        return services.update(...args);
      },
    }));
    await cluster.deploy({ db });
    const [before] = await runningTasks(cluster, 'shop_db');
    expect((await cluster.skep('restart', 'demo', 'shop_db')).code).toBe(0);
    const protection = { pin: [expect.stringMatching(/^node\.id==/)], stopFirst: true };
    expect(updates.slice(0, 2)).toEqual([
      { ...protection, force: false },
      { ...protection, force: true },
    ]);
    expect(await runningTasks(cluster, 'shop_db')).toMatchObject([{ node: before?.node, forceUpdate: 1 }]);
    expect(await cluster.service('shop_db')).toMatchObject({ constraints: [], updateOrder: 'start-first' });
    expect(deployments(cluster)).toBe(1);
  });

  it('leaves the cleanup to the controller if the command dies', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ db });
    const { labels } = await cluster.service('shop_db');
    expect((await startRestart(cluster.access(), 'shop_db', cluster.signal)).ok).toBe(true);
    expect(await cluster.service('shop_db')).toMatchObject({ updateOrder: 'stop-first' });
    await cluster.reconcileFor(30_000);
    expect(await cluster.service('shop_db')).toMatchObject({ constraints: [], updateOrder: 'start-first' });
    expect((await cluster.service('shop_db')).labels).toEqual(labels);
    expect(deployments(cluster)).toBe(1);
  });

  it('removes the pin again if Docker refuses the restart', async () => {
    const cluster = await aStackCluster((services) => ({
      ...services,
      update: async (...args) =>
        args[2].force ? fail({ kind: 'refused', field: null, detail: 'no' }) : services.update(...args),
    }));
    await cluster.deploy({ db });
    expect(await startRestart(cluster.access(), 'shop_db', cluster.signal)).toEqual(fail('no'));
    expect(await cluster.service('shop_db')).toMatchObject({ constraints: [], updateOrder: 'start-first' });
  });

  it('ignores the failed task of an earlier restart that Docker rolled back', async () => {
    const earlier = aTask(1, { ...CRASHED, name: 'shop_web.1', forceUpdate: 1, containerId: null });
    const cluster = await aStackCluster((services) => ({
      ...services,
      async inspect(...args) {
        const inspected = await services.inspect(...args);
        return inspected.ok ? ok({ ...inspected.value, tasks: [earlier, ...inspected.value.tasks] }) : inspected;
      },
    }));
    await cluster.deploy({ web });
    expect((await cluster.skep('restart', 'demo', 'shop_web')).code).toBe(0);
  });

  it('restarts only once if the response is lost', async () => {
    const cluster = await aStackCluster((services) => ({
      ...services,
      update: (...args) =>
        services.update(...args).then(() => fail({ kind: 'unreachable', what: 'm1', detail: 'EOF' })),
    }));
    await cluster.deploy({ web });
    expect((await cluster.skep('restart', 'demo', 'shop_web')).code).toBe(0);
    expect((await cluster.service('shop_web')).forceUpdate).toBe(1);
  });

  it('fails with the cause if a new task fails', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web: failing('fails') });
    expect(await cluster.skep('restart', 'demo', 'shop_web')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('password authentication failed'),
      stderr: expect.stringContaining('The restart of shop_web failed: a new task failed.'),
    });
  });

  it('reports a timeout as unfinished', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web });
    const { code, stderr } = await cluster.skep('restart', 'demo', 'shop_web', '--timeout', '1s');
    expect(code).toBe(1);
    const tasks = await runAdvice(stderr, SKEP.ps('demo', 'shop_web'), (line) =>
      cluster.skep(...line.split(' ').slice(1)),
    );
    expect(tasks.stdout).toContain('shop_web.3');
  });

  it('refuses jobs, stopped services, and services whose old tasks are the only working ones', async () => {
    const cluster = await aStackCluster();
    const others = {
      job: { image: 'job', deploy: { mode: 'replicated-job' } },
      off: { image: 'off', deploy: { replicas: 0 } },
    };
    await cluster.deploy({ web, ...others });
    await cluster.deploy({ web: failing('fails', web.deploy), ...others });
    for (const [name, why] of [
      ['shop_job', 'is a job'],
      ['shop_off', 'has 0 replicas'],
      ['shop_web', 'would replace its working tasks'],
    ] as const) {
      const { version } = await cluster.service(name);
      expect(await cluster.skep('restart', 'demo', name)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(why),
      });
      expect((await cluster.service(name)).version).toBe(version);
    }
  });

  it('refuses a service during its backup or move', () => {
    const backup = { service: 'shop_db', state: 'Running', because: '', lastGoodAt: null, bytes: null } as const;
    const move = { service: 'a', with: ['b'], from: 'w1', to: 'w2', askedAt: '', state: 'Away', because: '' } as const;
    const { status } = aStatus('demo', { backups: [backup], move: { ...move, with: ['b'] } });
    expect(['shop_db', 'b', 'c'].map((name) => dataWorkBlocking(name, status))).toEqual([
      'a backup or restore of shop_db is running',
      'b is being moved to w2',
      null,
    ]);
  });
});
