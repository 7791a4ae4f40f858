import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { desiredFrom } from '../../../../../src/compose/stack-file.ts';
import { composeHold } from '../../../../../src/controller/plan/stacks/checks/compose-holds.ts';
import type { StackSituation } from '../../../../../src/controller/plan/stacks/stack-plan.ts';
import { sentenceOf } from '../../../../../src/model/diagnosis.ts';
import type { StackRecord } from '../../../../../src/model/stack-record.ts';
import { localDataOf } from '../../../../../src/providers/swarm/list-local-data.ts';
import { translated } from '../../../../simulation/search/edits/application.ts';
import { aService, aSwarm } from '../../../../support/planner/builders.ts';
import { aReleaseCluster } from '../release-cluster.ts';

const VOLUME = { Type: 'volume', Name: 'shop_data', Destination: '/data', RW: true };
const container = (project: string, State: string, Mounts: readonly object[] = [VOLUME], service = 'db') =>
  ({
    Id: '1',
    Names: [`/${project}-db-1`],
    State,
    Mounts,
    Labels: { 'com.docker.compose.project': project, 'com.docker.compose.service': service },
  }) as never;
const volume = (Name: string, project?: string) =>
  ({
    Name,
    Driver: 'local',
    Labels: project ? { 'com.docker.compose.project': project, 'com.docker.compose.volume': 'data' } : {},
  }) as never;

/** Plans the first deployment of `shop`, whose service `db` has the volume `data`, on one node. */
function planFirst(
  volumes: never[],
  containers: never[],
  {
    confirmed = [] as unknown[],
    previous = undefined as StackRecord | undefined,
    data = {},
    db = {},
    paths = [] as string[],
    others = {},
  } = {},
) {
  const services = { db: { image: 'db', volumes: ['data:/data'], ...db } };
  const file = JSON.parse(translated('shop', { services, volumes: { data } } as never, paths));
  const situation = {
    ...{
      now: 0,
      desired: { cluster: 'demo', spec: { spec: { backups: { restoreBeforeStart: true } } } },
      stacks: [],
      swarm: aSwarm(),
      ...others,
      record: { intents: confirmed.map((change) => ({ kind: 'confirm-change', change })) },
    },
    nodes: [{ machine: { localData: localDataOf(volumes, containers) }, member: { hostname: 'm1' } }],
  };
  const stack = {
    observed: { name: 'shop' },
    declared: { format: 'Compose', data: paths },
    desired: desiredFrom('shop', file, file.written),
    liveServices: [],
    situation,
  };
  const hold = composeHold(stack as unknown as StackSituation, previous);
  return hold && { ...hold, because: sentenceOf(hold) };
}

describe('the first deployment of a Compose project', () => {
  it('is not held by the volumes that the same project left, nor by another application', () => {
    expect(planFirst([volume('shop_data', 'shop')], [container('blog', 'running', [], 'ghost')])).toBeNull();
  });

  it.each([
    ['a running service', { swarm: aSwarm({ services: [aService('notes_db', { localData: ['notes_data'] })] }) }],
    [
      'another stack',
      { stacks: [{ name: 'notes', desired: ok({ services: [{ mountPoints: [{ source: 'notes_data' }] }] }) }] },
    ],
  ])('is not held by a volume that %s has taken over from Compose', (_, others) => {
    const volumes = [volume('notes_data', 'notes')];
    expect(planFirst(volumes, [], { others })).toBeNull();
    const sharing = { data: { name: 'notes_data' }, db: { volumes: ['data:/data', './pg:/rows'] }, paths: ['./pg'] };
    expect(planFirst(volumes, [], { others, ...sharing })).toBeNull();
  });

  it('waits for a container that uses its volume, and offers no confirmation', () => {
    const plan = planFirst([volume('shop_data')], [container('shop', 'running')]);
    expect([plan?.state, plan?.change, plan?.because]).toEqual([
      'Held',
      undefined,
      expect.stringContaining('shop-db-1 on m1'),
    ]);
  });

  describe('beside another environment of the same application', () => {
    const staging = container('staging', 'running', [{ ...VOLUME, Name: 'staging_data' }]);
    const volumes = [volume('shop_data', 'shop'), volume('staging_data', 'staging')];

    it('waits only for its own project', () => {
      const alone = planFirst([volume('shop_data', 'shop')], [container('shop', 'running')]);
      expect(planFirst(volumes, [container('shop', 'running'), staging])).toEqual(alone);
    });

    it('starts after docker compose down of its own project', () => {
      expect(planFirst(volumes, [staging])).toBeNull();
    });

    it('is held if no project has its name, because the other one may be its own', () => {
      expect(planFirst(volumes.slice(1), [staging])?.because).toContain('staging_data on m1');
    });
  });

  it('remembers a hold whose record has only the text', () => {
    const plan = planFirst([volume('old_data', 'old')], []);
    const { isEmptyStart, ...check } = plan?.nextRecord?.check ?? {};
    expect(isEmptyStart).toBe(true);
    expect(planFirst([], [], { previous: { ...plan?.nextRecord, check } as StackRecord })?.because).toBe(plan?.because);
  });

  it('misses no anonymous volume that only hides a part of the source code', () => {
    const source = { Type: 'bind', Source: '/srv/shop', Destination: '/app', RW: true };
    const reasonWith = (Destination: string) =>
      planFirst([], [container('shop', 'exited', [VOLUME, source, { ...VOLUME, Name: 'a'.repeat(64), Destination }])])
        ?.because;
    expect(reasonWith('/app/node_modules')).toContain('docker compose down');
    expect(reasonWith('/app/uploads')).toContain('without the data');
    expect(reasonWith('/cache')).toContain('without the data');
  });

  it("waits for the project's stopped containers, until an operator confirms", () => {
    const containers = [container('shop', 'exited')];
    const plan = planFirst([], containers);
    expect(plan?.because).toContain('docker compose down');
    expect(planFirst([], containers, { confirmed: [plan?.change] })).toBeNull();
  });

  it.each([
    [
      'a directory',
      [],
      [container('shop', 'running', [{ Type: 'bind', Source: '/srv/shop/data', Destination: '/data', RW: true }])],
      '/srv/shop/data',
    ],
    [
      'an anonymous volume',
      [],
      [container('shop', 'running', [VOLUME, { ...VOLUME, Name: 'a'.repeat(64), Destination: '/more' }])],
      'a'.repeat(64),
    ],
    ['the volume of a project with another name', [volume('old_data', 'old')], [], 'old_data'],
  ])('is held if it would start without %s, also after docker compose down', (_, volumes, containers, source) => {
    const plan = planFirst(volumes, containers);
    expect(plan).toMatchObject({ state: 'Held', because: expect.stringContaining(`${source} on m1`) });
    const previous = plan?.nextRecord ?? undefined;
    expect(planFirst([], [], { previous })?.because).toBe(plan?.because);
    expect(planFirst([], [], { previous, confirmed: [plan?.change] })).toBeNull();
    expect(planFirst([], [], { previous, data: { name: 'other' } }), 'other files').toBeNull();
  });

  describe('with a data directory, after docker compose down', () => {
    const LEFT = [volume('shop_data', 'shop')];
    const mounting = (mount: string, path = './pg') => ({ db: { volumes: ['data:/data', mount] }, paths: [path] });

    it.each([
      ['./pg:/rows', './pg'],
      ['./pg:/rows', 'pg/'],
      ['./db/rows:/rows', './db'],
    ])('is held until %s is a bind on the node of the project, or an operator confirms', (mount, path) => {
      const plan = planFirst(LEFT, [], mounting(mount, path));
      expect(plan?.because).toContain('absolute path on m1 at /rows in shop_db, with the constraint node.hostname==m1');
      const previous = plan?.nextRecord ?? undefined;
      expect(planFirst(LEFT, [], { ...mounting(mount, path), previous, confirmed: [plan?.change] })).toBeNull();
      const db = {
        volumes: ['data:/data', '/srv/shop/pg:/rows'],
        deploy: { placement: { constraints: ['node.hostname==m1'] } },
      };
      expect(planFirst(LEFT, [], { db, paths: [path], previous })).toBeNull();
    });

    it('is held if it mounts a volume of a project with another name', () => {
      const data = { external: true, name: 'old_data' };
      expect(planFirst([volume('old_data', 'old')], [], { ...mounting('./pg:/rows'), data })?.state).toBe('Held');
    });

    it.each<[string, never[], string]>([
      ['no node has a volume of the project', [volume('shop_data')], './pg:/rows'],
      ['the volume of the directory exists', [...LEFT, volume('shop_pg')], './pg:/rows'],
      ['the directory has logs', LEFT, './pg:/var/log/app'],
      ['the volume is anonymous, so that Compose would not reuse it either', LEFT, '/rows'],
    ])('is not held if %s', (_, volumes, mount) => expect(planFirst(volumes, [], mounting(mount))).toBeNull());
  });

  it('names a writable directory that the stack takes for configuration', () => {
    const bind = { Type: 'bind', Source: '/srv/shop/files', Destination: '/files', RW: true };
    expect(planFirst([], [container('shop', 'running', [VOLUME, bind])])?.because).toContain('/srv/shop/files');
  });

  it('does not advise creating an empty external volume that a backup may fill', () => {
    const db = { deploy: { labels: { 'skep.backup': 'files' } } };
    expect(planFirst([], [], { data: { external: true }, db })?.because).toContain('wait for a restore');
  });

  it('is held until a node has its external volume', () => {
    const data = { external: true, name: 'rows' };
    expect(planFirst([], [], { data })?.because).toContain('external volume rows');
    expect(planFirst([volume('rows')], [], { data })).toBeNull();
  });
});

describe('a switch of format', () => {
  it('is held in both directions, and names what changes', async () => {
    const cluster = await aReleaseCluster();
    const before = { image: 'db:1', ports: [{ target: 5432, published: 5432 }] };
    await cluster.deploy({ db: before });
    for (const [format, db, change] of [
      ['Compose', { image: 'db:1' }, 'closes port 5432/tcp'],
      ['Stack', before, 'opens port 5432/tcp'],
    ] as const) {
      const versions = await cluster.versions();
      cluster.sim.declare({
        workers: { web: 2 },
        spec: { stacks: [{ name: 'shop', format, compose: ['shop.yaml'] }] },
      });
      await cluster.deploy({ db });
      expect(cluster.stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(`shop_db ${change}`) });
      expect(await cluster.versions()).toEqual(versions);
      cluster.ask('confirm-change', { change: cluster.stack()?.change ?? '' });
      await cluster.reconcileFor(40_000);
      expect(cluster.stack()?.state).toBe('Healthy');
    }
  });
});
