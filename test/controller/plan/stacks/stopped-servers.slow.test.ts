import { describe, expect, it } from 'vitest';
import { readServiceDetails } from '../../../../src/operations/services/details.ts';
import { failUpdate } from '../../../../src/providers/simulated/updates.ts';
import { migration } from './release-cluster.ts';
import { aSingleServer, POSTGRES as db } from './single-server.ts';

type Cluster = Awaited<ReturnType<typeof aSingleServer>>;
const runningIn = (cluster: Cluster) =>
  cluster.status().services?.flatMap(({ name, running }) => (running ? name : []));
const project = (job: string, web: string) => ({
  ...{ db, migrate: migration(job, { depends_on: ['db'] }), seed: { image: 'postgres:finishes-1s' } },
  web: { image: `web:${web}`, depends_on: ['migrate'] },
});

describe('after an engine was killed', () => {
  it('the database and then the application return, the stack is not Healthy meanwhile, and no script runs', async () => {
    const cluster = await aSingleServer(project('1', '1'));
    const { shop_seed, shop_migrate } = await cluster.versions();
    await cluster.restartEngine('kill');
    const seen = new Set<string>();
    for (let second = 0; second < 30; second += 2) {
      await cluster.reconcileFor(2_000);
      seen.add(`${cluster.stack()?.state}: ${runningIn(cluster)}`);
    }
    expect([...seen]).toEqual([
      'Degraded: ',
      'Degraded: shop_db',
      'Degraded: shop_db,shop_web',
      'Healthy: shop_db,shop_web',
    ]);
    expect(await cluster.versions()).toMatchObject({ shop_seed, shop_migrate });
  });

  it('all replicas return although the first exits as it starts, which pauses the update', async () => {
    const cluster = await aSingleServer({ web: { image: 'web:1', deploy: { replicas: 2 } } }, { watch: '30s' });
    await cluster.restartEngine('kill');
    while (!(await cluster.service('shop_web')).updating) await cluster.reconcileFor(100, 100);
    await cluster.change('web', failUpdate);
    await cluster.reconcileFor(2_000);
    await cluster.exit('web', 1);
    await cluster.reconcileFor(40_000);
    expect(cluster.stack()).toMatchObject({ state: 'Healthy', running: 2 });
  });

  it.each([
    ['RolledBack', project('2', 'fails')],
    ['Held', { ...project('2', '2'), db: { ...db, image: 'postgres:16' } }],
  ])('the versions that were running return in a stack that is %s', async (state, files) => {
    const cluster = await aSingleServer(project('1', '1'));
    await cluster.deploy(files, 40_000);
    await cluster.restartEngine('kill');
    await cluster.reconcileFor(40_000);
    expect([cluster.stack()?.state, runningIn(cluster)]).toEqual([state, ['shop_db', 'shop_web']]);
    expect([await cluster.imageOf('db'), await cluster.imageOf('web')]).toEqual(['postgres:17', 'web:1']);
  });

  it('a service stays down, and is reported, if it could start on a node without its data', async () => {
    const volumes = [{ type: 'volume', source: 'data', target: '/data' }];
    const notes = { image: 'notes:1', volumes, deploy: { restart_policy: { condition: 'on-failure' } } };
    const cluster = await aSingleServer({ notes }, { format: undefined, edition: undefined }, 2);
    await cluster.restartEngine('kill');
    await cluster.reconcileFor(20_000);
    expect([cluster.stack()?.state, runningIn(cluster)]).toEqual(['Degraded', []]);
    expect(cluster.status().services?.[0]?.cause?.nextStep).toContain('restart: unless-stopped');
    const details = await readServiceDetails(cluster.access(), 'shop_notes', cluster.signal);
    expect(details).toMatchObject({ health: 'Down', cause: { reason: 'Exited' } });
  });
});

describe('a service that exits with 0 by itself', () => {
  const routes = [{ host: 'shop.test', service: 'web', port: 80 }];

  it.each([
    ["returns only if it is a route's target", 0, 'Healthy', ['shop_web']],
    ['stays down if that was over an hour ago', 3_600_000, 'Degraded', []],
  ])('%s', async (_, awayMs, state, running) => {
    const cluster = await aSingleServer({ web: { image: 'web:1' }, script: { image: 'script:1' } }, { routes });
    await cluster.clock.step(60_000);
    for (const key of ['web', 'script']) await cluster.exit(key, 0);
    await cluster.clock.step(awayMs);
    await cluster.reconcileFor(20_000);
    expect([cluster.stack()?.state, runningIn(cluster)]).toEqual([state, running]);
  });
});

it('a database returns although the record has its finished move', async () => {
  const cluster = await aSingleServer(project('1', '1'));
  const { sim } = cluster;
  const counters = { asked: 1, limitMs: 0, since: 1, roundAt: 1, rounds: 0, failures: 0 };
  const move = { service: 'shop_db', from: 'a', to: 'b', sources: [], replicas: 1, phase: 'over', ...counters };
  await sim.worlds.change(sim.cluster, null, cluster.signal, ({ world }) => {
    Object.assign(world?.record ?? {}, { backups: { services: {}, move } });
  });
  await cluster.restartEngine('kill');
  await cluster.reconcileFor(60_000);
  expect(sim.worlds.read(sim.cluster)?.record?.backups?.move?.phase).toBe('over');
  expect(runningIn(cluster)).toEqual(['shop_db', 'shop_web']);
});
