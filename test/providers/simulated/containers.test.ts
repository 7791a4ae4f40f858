import { describe, expect, it } from 'vitest';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { containersOn } from '../../../src/providers/simulated/containers.ts';
import { databaseImageOf } from '../../../src/providers/simulated/images.ts';
import { generatedComposeRenderer } from '../../../src/simulation/stacks/compose.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const DATA = { type: 'volume', source: 'data', target: '/var/lib/postgresql/data' };

async function aStack(services: object, volumes: object = {}) {
  const sim = createSimulatedController();
  const run = () => Promise.reject(new Error('there is no program'));
  Object.assign(sim.ports, { stacks: createStacks({ specs: '/', env: {}, run, renderer: generatedComposeRenderer }) });
  async function deploy(next: object) {
    const compose = [JSON.stringify({ services: next, volumes })];
    sim.declare({ managers: 1, spec: { stacks: [{ name: 'shop', compose }] } });
    for (let i = 0; i < 15; i++) {
      await sim.pass();
      await new Promise((done) => setImmediate(done));
      await sim.clock.step(3_000);
    }
    return sim.status().status.stacks?.[0];
  }
  await deploy(services);
  const running = () => {
    const world = sim.worlds.read(sim.cluster);
    return (world?.machines ?? []).flatMap((machine) => (world ? containersOn(world, machine) : []));
  };
  return { ...sim, deploy, running };
}

describe('a simulated service', () => {
  it('reports its mounts as a real engine does, and stores no secret variable', async () => {
    const volumes = [
      DATA,
      { type: 'bind', source: '/srv/wal', target: '/wal' },
      { type: 'bind', source: '/srv/conf', target: '/conf', read_only: true },
      { type: 'volume', source: 'nfs', target: '/archive' },
      { type: 'volume', target: '/tmp' },
    ];
    const environment = { PGDATA: `${DATA.target}/pg`, POSTGRES_PASSWORD: '/secret' };
    const sim = await aStack(
      { db: { image: 'postgres:17', volumes, environment } },
      { nfs: { driver_opts: { type: 'nfs' } } },
    );
    const { swarm, machines } = await sim.world();
    expect(swarm?.services[0]).toMatchObject({
      localData: ['shop_data', '/srv/wal', '/tmp'],
      anonymousData: ['/tmp'],
      readOnlyData: ['/srv/conf'],
      networkData: ['shop_nfs'],
      databaseData: ['shop_data'],
      database: { dataDirectory: environment.PGDATA },
    });
    expect(machines.flatMap(({ localData }) => localData ?? [])).toMatchObject([
      { kind: 'volume', name: 'shop_data' },
      { kind: 'folder', name: '/srv/wal' },
      { kind: 'free', name: 'shop_nfs' },
    ]);
    expect(sim.running()[0]?.spec.Env).toEqual([`PGDATA=${environment.PGDATA}`]);
  });

  it.each([
    ['postgres:16', 'postgres:17'],
    ['pgvector/pgvector:pg16', 'pgvector/pgvector:pg17'],
  ])('is held when %s becomes %s', async (from, to) => {
    const sim = await aStack({ db: { image: from, volumes: [DATA] } });
    expect(await sim.deploy({ db: { image: to, volumes: [DATA] } })).toMatchObject({ state: 'Held' });
    expect(sim.running().map(({ spec }) => spec.Image)).toEqual([from]);
  });

  it('has a container that outlives its removal', async () => {
    const sim = await aStack({ db: { image: 'postgres:17', volumes: [DATA] } });
    await sim.acts.removeService(sim.cluster, 'shop_db');
    await sim.clock.step(9_000);
    expect((await sim.world()).swarm).toMatchObject({ services: [], tasks: [] });
    expect(sim.running()).toMatchObject([{ service: 'shop_db', isRunning: true }]);
    await sim.clock.step(1_000);
    expect(sim.running()).toEqual([]);
  });
});

describe('the table of images', () => {
  it.each([
    ['postgres:17.6-alpine3.22', { major: '17', libc: 'musl', directory: '/var/lib/postgresql/data' }],
    ['docker.io/library/postgres@sha256:00', { major: '18', libc: 'glibc', volume: '/var/lib/postgresql' }],
    ['postgres:alpine3.22', { major: '18', libc: 'musl' }],
    ['pgvector/pgvector:0.8.0-pg16', { env: { PG_MAJOR: '16' } }],
    ['mysql:8', { product: 'MySQL', major: '8.4' }],
    ['bitnami/mariadb:10.11', { major: '10.11', directory: '/bitnami/mariadb/data' }],
  ])('describes %s', (image, expected) => expect(databaseImageOf(image)).toMatchObject(expected));

  it('does not have other images', () => expect(databaseImageOf('constructor:1')).toBeNull());
});
