import { describe, expect, it } from 'vitest';
import { defaultSnapshot } from '../../../../src/model/data/snapshot.ts';
import { AWAITING_RESTORE, isAwaitingRestore } from '../../../../src/model/policy/pinned-node.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { BACKUPS, DAY, HOME, MINUTE } from './support/backup-world.ts';
import { changing, type Files, NEW_MOUNT, OLD_MOUNT, ROWS, SAME_ROWS } from './support/upgrade-world.ts';

const ON_NFS = { service: { localData: [], networkData: ['shop_pg'] } };
const CLIENT = { databaseData: undefined as never, database: { image: 'postgres:17', targets: { shop_pg: '/dumps' } } };

describe('a deployment', () => {
  const pg = (current: string, pulled: string) => ({
    env: { current: { PG_MAJOR: current }, pulled: { PG_MAJOR: pulled } },
  });

  it.each<[string, string, Files, string]>([
    ['postgres:17.2-alpine', 'postgres:18', {}, 'from PostgreSQL 17 to PostgreSQL 18'],
    ['postgres:latest@sha256:a', 'postgres:latest', pg('17', '18'), 'from PostgreSQL 17 to PostgreSQL 18'],
    ['mysql:8.0.36', 'mysql:8.4', {}, 'from MySQL 8.0 to MySQL 8.4'],
    ['mariadb:11.4', 'mariadb:11', { env: { pulled: { MARIADB_VERSION: '1:11.8.2+maria' } } }, 'to MariaDB 11.8'],
    ['postgres:17', 'postgres:18', ON_NFS, 'network volume'],
    ['mysql:8.0', 'mysql:8.4', ON_NFS, 'back it up'],
    ['postgres:18', 'postgres:17', {}, 'cannot be downgraded'],
    ['postgres:17', 'postgres:18', { targets: OLD_MOUNT }, 'change the mount'],
    ['postgres:17', 'postgres:18', { backups: null }, 'no spec.backups'],
  ])('from %s to %s is held', (from, to, files, reason) => {
    const { stack, deploys } = changing(from, to, files);
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(reason) });
    expect(deploys()).toBe(false);
  });

  it.each<[string, string, Files]>([
    ['postgres:17.2', 'postgres:17.6', { targets: OLD_MOUNT }],
    ['mysql:8.4.2', 'mysql:8', {}],
    ['postgres:17', 'postgres:latest', { ...pg('17', '17'), targets: OLD_MOUNT }],
    ['postgres:17', 'postgres:18', { service: CLIENT, targets: CLIENT.database.targets }],
  ])('from %s to %s is not held, if it changes no server', (from, to, files) =>
    expect(changing(from, to, files).deploys()).toBe(true),
  );

  it('is held while the disk of the service is missing, because the disk may return', () => {
    const { world, stack } = changing('postgres:17', 'postgres:18');
    world.update('shop_db', { home: AWAITING_RESTORE });
    const disk = {
      node: HOME,
      nodeId: 'gone',
      volumes: ['shop_pg'],
      missing: { wasPinned: true, hasSameEngine: true },
    };
    world.store({ ...world.record(), data: undefined, disks: { shop_db: disk } });
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining('is waiting for its data') });
  });

  it('is held in skep plan too, with the digest that the controller will accept', () => {
    const { world, stack } = changing('postgres:17', 'postgres:18');
    const change = stack()?.change;
    world.stacks = world.stacks.map(({ pulled, ...unchecked }) => unchecked);
    expect(world.forecast().holds).toMatchObject([{ reason: 'MajorUpgrade', change }]);
  });

  it.each([BACKUPS, null])(
    'is deployed as it is after that confirmation, even if the first attempt is lost',
    (backups) => {
      const { world, stack, confirm, deploys } = changing('postgres:17', 'postgres:18', { backups });
      confirm(stack()?.alternativeChange);
      world.reconcile(null, ({ kind }) => kind === 'write-record');
      expect(world.record().intents).toEqual([]);
      expect(deploys()).toBe(true);
      expect(world.begun).toEqual([]);
    },
  );
});

describe('a confirmed upgrade of PostgreSQL', () => {
  function confirmed() {
    const upgrade = changing('postgres:17@sha256:a', 'postgres:18');
    upgrade.confirm();
    return upgrade;
  }
  const isRunning = (service: ServiceView) => service.replicas === 1 && !isAwaitingRestore(service);

  it.each([
    ['without a crash', () => false],
    ['when the controller crashes after every other write of the record', (n: number) => n % 2 === 0],
  ])('dumps the stopped service, loads and swaps, and only then deploys, %s', (_, isLost) => {
    const { world, run, deploys } = confirmed();
    run(SAME_ROWS, isLost);
    expect(world.begun).toMatchObject([
      { kind: 'prove', upgrade: { image: 'postgres:18' } },
      { kind: 'backup', isolated: true, countRows: true },
      { kind: 'stage', backup: world.stored().at(-1), upgrade: { image: 'postgres:18', targets: NEW_MOUNT } },
      { kind: 'swap' },
    ]);
    expect(world.placed).toMatchObject([
      { replicas: 0 },
      { home: HOME, replicas: 1, database: { targets: NEW_MOUNT } },
    ]);
    expect(world.record().backups?.operation).toBeUndefined();
    expect(deploys()).toBe(true);
  });

  it.each([
    ['the dump fails', { backup: { problem: 'no space' } }, 'no space'],
    ['the load fails', { backup: ROWS, stage: { problem: 'unknown extension' } }, 'unknown extension'],
    [
      'a table has other rows',
      { backup: ROWS, stage: { proof: { ...ROWS.proof, tables: { a: 4, b: 3 } } } },
      'counts differ',
    ],
    ['no data container can start', { backup: { problem: 'no image' }, discard: { problem: 'no image' } }, 'no image'],
  ])('leaves the old version running, and needs a new confirmation, when %s', (_, endings, reason) => {
    const { world, run, stack } = confirmed();
    const [{ change }] = world.record().intents as unknown as [{ change: string }];
    run(endings);
    expect(world.kinds()).not.toContain('swap');
    expect(isRunning(world.service())).toBe(true);
    expect(world.service().database?.image).toBe('postgres:17@sha256:a');
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(reason) });
    expect(stack()?.change).not.toBe(change);
  });

  it('does not start the service while the isolated server may be running on its data', () => {
    const { world, run } = confirmed();
    const endings = { backup: { problem: 'no space' }, discard: { problem: 'busy', isInUse: true } } as const;
    run(endings);
    world.now += 11 * MINUTE;
    run(endings);
    expect(isAwaitingRestore(world.service())).toBe(true);
    expect(world.state()?.state).toBe('AwaitingRestore');
  });

  it('cancels a running restore test', () => {
    const { world, run, confirm } = changing('postgres:17', 'postgres:18');
    world.repeat(1, { prove: null }, 8 * DAY);
    confirm();
    const first = world.record().backups?.work?.id;
    run({ prove: null });
    run({ prove: null });
    expect(world.record().backups?.work?.id).not.toBe(first);
    expect(world.record().backups?.operation).toMatchObject({ kind: 'restore' });
  });

  it('fails if someone starts the service after the dump', () => {
    const { world, run, stack } = confirmed();
    run({ backup: ROWS, stage: null });
    world.update('shop_db', { home: HOME, replicas: 1 });
    run();
    expect(world.kinds()).not.toContain('swap');
    expect(stack()?.because).toContain('was started');
  });

  it('returns to the old version and its data if the new one does not run', () => {
    const { world, run, stack } = confirmed();
    world.brokenImage = 'postgres:18';
    run();
    expect(stack()?.state).toBe('Deploying');
    world.now += 6 * MINUTE;
    run();
    expect(world.begun.at(-1)).toMatchObject({ kind: 'swap', undoes: expect.any(String) });
    expect(world.service().database).toEqual({ image: 'postgres:17@sha256:a', targets: OLD_MOUNT });
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining('did not keep running') });
  });

  it('does not accept the data of a service that started without its own', () => {
    const { world, run } = confirmed();
    const { services } = world.record().backups ?? {};
    const lost = services?.shop_db?.good;
    world.storeBackups({ services: { shop_db: { ...services?.shop_db, notRestored: lost } } });
    run();
    expect(world.kinds()).toContain('swap');
    world.repeat(2, {}, MINUTE);
    expect(world.state()).toMatchObject({ notRestored: { id: lost?.id }, warnings: [{ reason: 'NotRestored' }] });
    expect(defaultSnapshot(world.repository)?.id).toBe(lost?.id);
  });

  it('does not accept a dump that is much smaller than the last good backup', () => {
    const { world, run } = confirmed();
    const [good] = world.stored();
    const shrunken = { ...SAME_ROWS, backup: { ...ROWS, bytes: 2_000 } };
    run(shrunken);
    expect(world.kinds()).toContain('swap');
    expect(world.state()).toMatchObject({ state: 'Shrank', snapshot: { id: good } });
    world.repeat(2, shrunken, MINUTE);
    expect(world.state()).toMatchObject({ state: 'Shrank', snapshot: { id: good } });
    expect(defaultSnapshot(world.repository)?.id).toBe(good);
  });

  it('can be undone, and is then held again', () => {
    const { world, run, stack } = confirmed();
    run();
    world.reconcile();
    expect(world.state()?.undoImage).toBe('postgres:17@sha256:a');
    world.request('restore');
    run();
    expect(world.result()).toMatchObject({ kind: 'Undo', hasSucceeded: true });
    expect(world.service().database).toEqual({ image: 'postgres:17@sha256:a', targets: OLD_MOUNT });
    expect(stack()?.state).toBe('Held');
  });
});

describe('the check of an upgrade of PostgreSQL', () => {
  const having = (...slots: string[]) => ({ replication: { slots, subscriptions: ['shop.prices'] } });

  it('runs once for the hold, which then names what the upgrade drops', () => {
    const { world, stack } = changing('postgres:17', 'postgres:18');
    expect(stack()?.because).toContain('not been checked');
    world.repeat(3, { prove: having('standby', 'cdc') }, MINUTE);
    expect(world.kinds()).toEqual(['prove']);
    expect(stack()?.because).toMatch(/slots standby, cdc .*subscription shop\.prices.*--upgrade.*--as-is \w+$/);
    expect(world.state()).toMatchObject({ state: 'Good' });
    expect(world.state()?.restoreTestFailed).toBeUndefined();
  });

  it.each([
    ['an extension is missing', { problem: 'lacks hstore' }, 'lacks hstore'],
    ['there is a slot that the hold did not name', having('standby', 'later'), 'slot later, which'],
  ])('ends a confirmed upgrade before the database stops if %s', (_, prove, reason) => {
    const { world, stack, confirm, run } = changing('postgres:17', 'postgres:18');
    world.repeat(2, { prove: having('standby') }, MINUTE);
    confirm();
    run({ ...SAME_ROWS, prove });
    expect(world.placed).toEqual([]);
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(reason) });
    expect(world.state()?.upgrade).toMatchObject({ state: 'Failed', message: expect.stringContaining('not stopped') });

    confirm();
    const all = 'replication' in prove ? prove : {};
    run({ ...SAME_ROWS, prove: all });
    expect(world.state()?.upgrade?.state).toBe('Succeeded');
  });

  it('is skipped for a database that is down', () => {
    const { world, confirm, run } = changing('postgres:17', 'postgres:18');
    world.brokenImage = 'postgres:17';
    confirm();
    run();
    expect(world.kinds()).toEqual(['backup', 'stage', 'swap']);
  });
});

describe('the result of an upgrade of PostgreSQL', () => {
  it('has the rows, the downtime, the dropped slots and the replaced volume', () => {
    const { world, confirm, run } = changing('postgres:17', 'postgres:18');
    confirm();
    run({ backup: null });
    expect(world.state()?.upgrade).toMatchObject({ state: 'Running' });
    run({ ...SAME_ROWS, backup: { ...ROWS, replication: { slots: ['cdc'], subscriptions: [] } } });
    expect(world.state()?.upgrade).toMatchObject({
      state: 'Succeeded',
      message: expect.stringMatching(
        /17 to PostgreSQL 18, 7 rows in 2 tables, downtime 3\d s.*slot cdc.*shop_pg\.replaced/,
      ),
    });
  });

  it('is a failure after the return to the old version', () => {
    const { world, confirm, run } = changing('postgres:17', 'postgres:18');
    world.brokenImage = 'postgres:18';
    confirm();
    run();
    world.now += 6 * MINUTE;
    run();
    expect(world.state()?.upgrade).toMatchObject({
      state: 'Failed',
      message: expect.stringMatching(/17 to PostgreSQL 18 failed.*old version on its data, after \d{3} s/),
    });
  });

  it('loses its undo to a later restore, whose result says so', () => {
    const { world, confirm, run } = changing('postgres:17', 'postgres:18');
    confirm();
    run();
    world.stacks = [];
    world.restore();
    world.settle();
    expect(world.result()?.message).toMatch(/no longer returns to postgres:17.*shop_pg\.replaced/);
  });
});

describe('a confirmed upgrade of MySQL', () => {
  it('deploys only after a new, good backup', () => {
    const { world, confirm, run, deploys } = changing('mysql:8.0', 'mysql:8.4');
    confirm();
    run({ backup: null });
    expect(deploys()).toBe(false);
    run();
    expect(world.kinds()).toEqual(['backup']);
    expect(deploys()).toBe(true);
  });

  it('is held again if the backup fails', () => {
    const { confirm, run, stack } = changing('mysql:8.0', 'mysql:8.4');
    confirm();
    run({ backup: { problem: 'access denied' } });
    expect(stack()).toMatchObject({ state: 'Held', because: expect.stringContaining('access denied') });
  });
});
