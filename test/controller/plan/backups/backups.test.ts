import { describe, expect, it } from 'vitest';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../support/planner/builders.ts';
import { aBackedUpWorld, aBackupWorld, BACKUPS, DAY, DB, FILES, HOME, MINUTE, STOPS } from './support/backup-world.ts';

describe('scheduled backups', () => {
  it('start nothing and record nothing without spec.backups', () => {
    const world = aBackupWorld([DB], null);
    world.now += 3 * DAY;
    expect(world.reconcile().batch).toEqual([]);
    expect(world.record()).not.toHaveProperty('backups');
  });

  it('run for a new service and then each night, tagged with the swarm and the node', () => {
    const world = aBackupWorld();
    world.settle();
    const marks = [`swarm=${world.swarm}`, `node=${HOME}`, 'volume=shop_pg'];
    expect(world.begun[0]).toEqual({ kind: 'backup', way: 'postgres', marks, on: HOME });
    expect(world.state()).toMatchObject({ state: 'Good', snapshot: { bytes: 1e6 }, node: HOME });
    world.repeat(1, {}, world.reconcile().requeueAfterMs ?? 0);
    expect(world.kinds()).toEqual(['backup', 'prove', 'backup']);
    expect(new Date(world.now).toISOString()).toMatch(/T02:00:00/);
  });

  it('dump databases before they copy files, also the first time', () => {
    const uploads = aService('shop_app', { localData: ['pictures'], labels: FILES.labels });
    const world = aBackupWorld([uploads, DB]);
    world.storeBackups({ services: { shop_app: { since: world.now - MINUTE }, shop_db: { since: world.now } } });
    world.now += 1.5 * MINUTE;
    world.repeat(1, {}, 0);
    world.repeat(1, {}, MINUTE);
    world.repeat(1, {}, DAY);
    const ways = world.begun.flatMap((action) => (action.kind === 'backup' ? action.way : []));
    expect(ways).toEqual(['postgres', 'files', 'postgres', 'files']);
  });

  it.each(['requested', 'restored'])('dump a database before the files that were %s just before it', (how) => {
    const world = aBackedUpWorld([aService('shop_app', { localData: ['pictures'], labels: FILES.labels }), DB]);
    for (const service of ['shop_app', 'shop_db']) {
      const { services = {} } = world.record().backups ?? {};
      if (how === 'requested') world.request('save', { service });
      else world.storeBackups({ services: { ...services, [service]: { ...services[service], swappedAt: world.now } } });
      world.now += 20_000;
    }
    world.settle();
    world.repeat(1, {}, MINUTE);
    expect(world.begun.flatMap((action) => (action.kind === 'backup' ? action.way : []))).toEqual([
      'postgres',
      'files',
    ]);
  });

  it('are not overdue before the first one was due', () => {
    const world = aBackupWorld([DB], { ...BACKUPS, at: '* * * * *' });
    world.tasksRun = false;
    world.storeBackups({ services: { shop_db: { since: world.now } } });
    world.now += 3 * MINUTE;
    expect(world.state()?.state).toBe('Waiting');
    world.now += 2 * MINUTE;
    expect(world.state()).toMatchObject({ state: 'Old', because: expect.stringContaining('no task') });
  });

  it('are retried with backoff, and become overdue after two nights', () => {
    const world = aBackedUpWorld();
    const endings = { backup: { problem: 'no space left' } };
    world.repeat(1, endings);
    expect(world.state()).toMatchObject({ state: 'Failed', snapshot: { bytes: 1e6 } });
    expect(world.reconcile().requeueAfterMs).toBe(10 * MINUTE);
    world.repeat(1, endings, 10 * MINUTE);
    expect(world.reconcile().requeueAfterMs).toBe(20 * MINUTE);
    world.repeat(1, endings);
    expect(world.state()).toMatchObject({ state: 'Old', because: 'no space left' });
    world.repeat(1);
    expect(world.state()).toMatchObject({ state: 'Good' });
  });

  it('fail within a minute when their node is lost', () => {
    const world = aBackedUpWorld();
    world.repeat(1, { backup: null });
    world.lose(HOME);
    world.repeat(1, { backup: null }, 30_000);
    expect(world.state()?.state).toBe('Running');
    world.repeat(1, { backup: null }, MINUTE);
    expect(world.state()).toMatchObject({ state: 'Failed', because: expect.stringContaining('no answer') });
  });

  it('are abandoned after a day, and stay overdue during the next attempt', () => {
    const world = aBackedUpWorld();
    world.repeat(2, { backup: null }, DAY + MINUTE);
    world.repeat(1, { backup: null }, 10 * MINUTE);
    expect(world.kinds()).toEqual(['backup', 'backup']);
    expect(world.state()).toMatchObject({ state: 'Old', because: 'the work did not finish within a day' });
  });

  it('do not start with unreadable repository settings, and report why', () => {
    const world = aBackupWorld();
    world.reconcile();
    world.reconcile('backup.env has no RESTIC_PASSWORD');
    world.settle();
    expect(world.begun).toEqual([]);
    expect(world.state()?.because).toMatch('backup.env has no RESTIC_PASSWORD');
  });

  it.each<[string, Partial<ServiceView>, string | undefined]>([
    ['a mirror of an official image', { image: 'registry.example.com/library/mariadb:11' }, 'mysql'],
    ['a label', { labels: { 'skep.backup': 'files' } }, 'files'],
    ['volumes without a label', { localData: ['pictures'] }, 'None'],
    ['an invalid label', { labels: { 'skep.backup': 'fils' } }, 'None'],
    ['the label none', { image: 'postgres:17', labels: { 'skep.backup': 'none' } }, undefined],
    ['no volume', { image: 'nginx' }, undefined],
    [
      'a job that only uses the client of a database image',
      { image: 'postgres:17', mode: 'replicated-job' },
      undefined,
    ],
  ])('choose the method for %s', (_, service, expected) => {
    const world = aBackupWorld([aService('shop_db', service)]);
    world.settle();
    const [act] = world.begun;
    expect(act?.kind === 'backup' ? act.way : world.state()?.state).toBe(expected);
  });
});

describe('skep.backup.every', () => {
  const every = (text: string, service = DB) => ({
    ...service,
    labels: { ...service.labels, 'skep.backup.every': text },
  });

  it('adds backups between the scheduled ones, and prunes only after a scheduled one', () => {
    const world = aBackedUpWorld([every('30m')]);
    world.repeat(4 * 48, {}, 30 * MINUTE);
    expect(world.kinds().filter((kind) => kind === 'backup')).toHaveLength(4 * 48);
    expect(world.kinds().filter((kind) => kind === 'forget')).toHaveLength(2);
    expect(world.repository.filter(({ at }) => world.now - at < 2 * DAY)).toHaveLength(2 * 48);
    expect(world.repository.length).toBeLessThan(3 * 48 + 5);
    expect(world.record().backups?.services.shop_db?.kept).toHaveLength(60);
  });

  it('makes backups overdue after three missed intervals', () => {
    const world = aBackedUpWorld([every('15m')]);
    world.repeat(2, { backup: { problem: 'refused' } }, 15 * MINUTE);
    expect(world.state()?.state).toBe('Failed');
    world.repeat(1, { backup: { problem: 'refused' } }, 15 * MINUTE);
    expect(world.state()?.state).toBe('Old');
  });

  it('is lengthened to ten times the duration of a backup', () => {
    const world = aBackedUpWorld([every('15m')]);
    world.repeat(1, { backup: null }, 15 * MINUTE);
    world.repeat(1, {}, 4 * MINUTE);
    expect(world.reconcile().requeueAfterMs).toBe(36 * MINUTE);
    expect(world.state()?.warnings).toEqual([
      { reason: 'IntervalAdjusted', message: expect.stringContaining('every 40m instead of 15m') },
    ]);
  });

  it.each([
    ['an invalid value', every('often')],
    ['a service that stops for its backups', every('15m', STOPS)],
  ])('is ignored with a warning for %s', (_, service) => {
    const world = aBackedUpWorld([service]);
    world.repeat(3, {}, 15 * MINUTE);
    expect(world.begun).toEqual([]);
    expect(world.state()?.warnings).toMatchObject([{ reason: 'IntervalAdjusted' }]);
  });
});

describe('a requested backup', () => {
  it('runs once, and succeeds only when the repository lists its snapshot', () => {
    const world = aBackedUpWorld();
    world.request('save');
    world.settle({ backup: null });
    expect(world.result()).toBeUndefined();
    world.settle();
    expect(world.kinds()).toEqual(['backup']);
    expect(world.result()).toMatchObject({ kind: 'Backup', hasSucceeded: true });
    expect(world.record().intents).toEqual([]);
  });

  it.each([
    ['the dump fails', { problem: 'Access denied' }, 'Access denied'],
    ['the snapshot is empty', { bytes: 0 }, 'the snapshot is empty'],
    ['the snapshot is much smaller than the last one', { bytes: 2_000 }, 'skep restore demo shop_db'],
  ])('fails when %s', (_, backup, message) => {
    const world = aBackedUpWorld();
    world.request('save');
    world.settle({ backup });
    expect(world.result()).toMatchObject({ hasSucceeded: false, message: expect.stringContaining(message) });
    expect(world.state()?.snapshot?.bytes).toBe(1e6);
  });

  it('fails after two minutes when no task runs', () => {
    const world = aBackedUpWorld();
    world.tasksRun = false;
    world.request('save');
    world.repeat(1, {}, MINUTE);
    expect(world.result()).toBeUndefined();
    world.repeat(1, {}, 2 * MINUTE);
    expect(world.result()).toMatchObject({ hasSucceeded: false, message: expect.stringContaining('no task') });
  });
});

describe('a database whose data directory is on an anonymous volume', () => {
  it('is reported as not restored once a named volume is mounted there', () => {
    const world = aBackupWorld();
    world.settle({ backup: { volatileDirectory: '/var/lib/postgresql/data' } });
    world.update('shop_db', { database: { image: 'postgres:17', targets: { pg2: '/var/lib/postgresql/data/' } } });
    world.settle();
    expect(world.state()?.warnings?.map(({ reason }) => reason)).toEqual(['NotRestored']);
  });

  it('has a warning until a backup finds the directory on a named one', () => {
    const world = aBackupWorld();
    world.settle({ backup: { volatileDirectory: '/var/lib/postgresql/data' } });
    expect(world.state()?.warnings).toEqual([
      {
        reason: 'AnonymousVolume',
        message: expect.stringContaining('/var/lib/postgresql/data is on no named volume'),
        cause: expect.stringMatching(/or bind mount$/),
        nextSteps: ['backup', 'restore'].map((verb) =>
          expect.objectContaining({ command: `skep ${verb} demo shop_db` }),
        ),
      },
    ]);
    world.repeat(1);
    expect(world.state()?.warnings).toEqual([]);
  });
});

describe('backups of files', () => {
  const RESTARTED = [{ replicas: 0, home: HOME }, { replicas: 1 }];

  it('warn about database files, and recommend freeze', () => {
    const endings = { backup: { databaseFiles: [{ engine: 'SQLite', path: 'pictures/app.db' }] } };
    const world = aBackupWorld([FILES]);
    world.settle(endings);
    expect(world.placed).toEqual([]);
    expect(world.state()?.warnings).toEqual([
      { reason: 'DatabaseFiles', message: expect.stringMatching(/SQLite \(pictures\/app.db\).*skep.backup: freeze/) },
    ]);
    const frozen = aBackupWorld([{ ...FILES, labels: { 'skep.backup': 'freeze' } }]);
    frozen.settle(endings);
    expect(frozen.begun[0]).toMatchObject({ kind: 'backup', way: 'files', freeze: true });
    expect(frozen.state()?.warnings).toEqual([]);
  });

  it.each([
    ['', STOPS],
    [', also when someone removed its pin', { ...STOPS, labels: { ...STOPS.labels, ...pinToNode(HOME).labels } }],
  ])('stop the service after a first copy, and start it again on its node%s', (_, service) => {
    const world = aBackupWorld([service]);
    world.settle();
    expect(world.kinds()).toEqual(['copy', 'backup', 'prove']);
    expect(world.placed).toEqual(RESTARTED);
    expect(world.state()).toMatchObject({ state: 'Good' });
  });

  it('never stop the service when the first copy fails', () => {
    const world = aBackupWorld([STOPS]);
    world.settle({ copy: { problem: 'no answer' } });
    expect(world.placed).toEqual([]);
    expect(world.state()).toMatchObject({ state: 'Failed' });
  });

  it('wait for a container that the swarm forgot before it exited', () => {
    const world = aBackupWorld([STOPS]);
    world.settle({ backup: { problem: 'the volume is in use', isInUse: true } });
    expect(world.kinds()).toEqual(['copy', 'backup']);
    world.repeat(1, {}, 1_000);
    expect(world.kinds()).toEqual(['copy', 'backup', 'backup', 'prove']);
    expect(world.placed).toEqual(RESTARTED);
  });

  it('fail when someone starts the service during the final copy', () => {
    const world = aBackupWorld([STOPS]);
    world.settle({ backup: null });
    world.update('shop_db', { replicas: 1 });
    world.settle();
    expect(world.state()).toMatchObject({ state: 'Failed', snapshot: null });
  });

  type World = ReturnType<typeof aBackupWorld>;
  it.each<[string, (world: World) => void]>([
    [
      'the repository returns errors for a minute',
      (world) => {
        world.report('it is full');
        world.now += 2 * MINUTE;
      },
    ],
    [
      'the repository is unreachable for ten minutes',
      (world) => {
        world.now += 11 * MINUTE;
      },
    ],
    ['spec.backups is removed', (world) => world.declare(null)],
    [
      'the cluster is paused',
      (world) => {
        world.request('pause');
        world.end();
      },
    ],
  ])('start the service again when %s', (_, happen) => {
    const world = aBackupWorld([STOPS]);
    world.settle({ backup: null });
    expect(world.service().replicas).toBe(0);
    happen(world);
    world.settle({ backup: null });
    expect(world.placed).toEqual(RESTARTED);
  });
});

describe('restore tests', () => {
  const rows = (tables: Record<string, number>) => ({
    prove: { proof: { of: 'rows', count: Object.values(tables).reduce((a, b) => a + b, 0), tables } as const },
  });

  it('run weekly, after the nightly backup', () => {
    const world = aBackupWorld();
    world.settle();
    for (let night = 0; night < 15; night += 1) world.repeat(1, {}, world.reconcile().requeueAfterMs ?? 0);
    expect(world.kinds().filter((kind) => kind === 'prove')).toHaveLength(3);
    expect(world.state()).toMatchObject({ state: 'Good', proof: { of: 'rows', count: 7 } });
  });

  it.each([
    [2, { problem: 'no response within 30 s' }],
    [1, { problem: 'could not load the dump', loadErrors: { count: 1, lines: ['ERROR'] } }],
  ])('run %i times for one backup after %j', (times, prove) => {
    const world = aBackupWorld();
    world.settle({ prove });
    world.repeat(4, { prove }, 31 * MINUTE);
    expect(world.kinds().filter((kind) => kind === 'prove')).toHaveLength(times);
  });

  it('report a failure at once, repeat nightly, and raise an alert after two weeks', () => {
    const world = aBackedUpWorld();
    world.repeat(8, rows({}));
    expect(world.state()).toMatchObject({
      state: 'Good',
      restoreTestFailed: expect.stringMatching(/has no rows.*; skep tests the next regular backup$/),
    });
    world.repeat(8, rows({}));
    expect(world.kinds().filter((kind) => kind === 'prove').length).toBeGreaterThan(8);
    expect(world.state()?.state).toBe('Unproved');
  });

  it('warn when a table has lost most of its rows, and retain the snapshot that has them', () => {
    const world = aBackupWorld([DB], { to: 'rest:http://s/', env: 'e', keep: { daily: 1, weekly: 0, monthly: 0 } });
    world.settle(rows({ 'shop.orders': 50_000, 'shop.items': 7_000, 'shop.gone': 20, 'shop.queue': 4 }));
    const [complete] = world.stored();
    world.repeat(12, rows({ 'shop.orders': 0, 'shop.items': 7_401 }));
    expect(world.state()?.warnings).toEqual([
      { reason: 'RowsLost', message: expect.stringContaining(': shop.orders (50000 to 0), shop.gone (20 to 0).') },
    ]);
    expect(world.stored()).toContain(complete);
  });
});
