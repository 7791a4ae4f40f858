import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { createDatabase, sqlFile } from '../support/databases/database.ts';
import { type DatabaseHarness, startDatabaseHarness } from '../support/databases/database-harness.ts';
import { releasedProvider } from '../support/databases/released-provider.ts';
import { importServer, isMariadb, isPostgres, type Server, volumeOf } from '../support/databases/servers.ts';

/** Older servers, data from skep 0.6, damaged dumps and major upgrades, on the provider of one node. */

let harness: DatabaseHarness;
let released: Awaited<ReturnType<typeof releasedProvider>>;
const imported = new Set<Server>();
const ORDERS = 'CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2), (3);';
/** Before PostgreSQL 16, a role with CREATEROLE is recorded as the grantor of a role that it does not hold. */
const GRANTED_BY_MANAGER = `CREATE ROLE manager CREATEROLE; CREATE ROLE auditors; CREATE ROLE alice;
  SET ROLE manager; GRANT auditors TO alice; RESET ROLE;`;

async function use(server: Server): Promise<void> {
  if (!imported.has(server)) await importServer(harness, server);
  imported.add(server);
}

async function start(server: Server, service: string, sql = '') {
  await use(server);
  const db = await createDatabase(harness, server, service, { hasDefaultAddress: true });
  await db.ready();
  await db.sql(ORDERS + sql);
  return db;
}

beforeAll(async () => {
  released = await releasedProvider();
  harness = await startDatabaseHarness('db-versions', []);
});
afterAll(async () => {
  await harness?.down();
  released?.remove();
});

describe('an older server', () => {
  it.each(['mysql-5.7', 'mariadb-10.5', 'postgres-13', 'postgres-15', 'mysql-8.0'] as const)(
    'is backed up, and restored from a backup of skep 0.6: %s',
    async (server) => {
      const service = server.replace(/\W/g, '');
      const routine = 'CREATE PROCEDURE total() SELECT COUNT(*) FROM orders;';
      const db = await start(server, service, isPostgres(server) ? GRANTED_BY_MANAGER : routine);
      const original = await db.dump();
      harness.replaceProvider(released);
      const old = await harness.backup(db).finally(() => harness.replaceProvider());
      if (!isPostgres(server) && !isMariadb(server)) await db.sql(sqlFile('mysql-only.sql'));
      const { made, ...backup } = await harness.work(service, { kind: 'backup', way: db.way, countRows: true });
      expect.soft(backup.problem).toBeNull();
      const test = await harness.work(service, { kind: 'prove', way: db.way, backup: (made ?? old).id });
      expect(test).toEqual({ problem: null, proof: backup.proof });
      expect(Object.values(test.proof?.tables ?? {})).toContain(3);

      await db.sql('DELETE FROM orders');
      await harness.restore(db, old);
      expect(await db.dump()).toBe(original);
      await harness.docker('service', 'rm', service);
    },
  );
});

describe('data from skep 0.6', () => {
  afterEach(() => harness.replaceProvider());

  it.each(['postgres-17', 'mariadb-11', 'mysql-8.4'] as const)(
    'can be restored, and its restores can be undone: %s',
    async (server) => {
      const service = server.replace(/\W/g, '');
      await use(server);
      const db = await createDatabase(harness, server, service, { hasDefaultAddress: true });
      await db.ready();
      await db.sql(`CREATE TABLE orders (id INT); INSERT INTO orders VALUES (1), (2), (3);
      CREATE VIEW totals AS SELECT COUNT(*) AS n FROM orders;
      ${isPostgres(server) ? '' : 'CREATE TRIGGER t BEFORE INSERT ON orders FOR EACH ROW SET @a = 1;'}`);
      const original = await db.dump();
      harness.replaceProvider(released);
      let snapshot = await harness.backup(db);

      // skep 0.6 could not restore MySQL.
      if (server !== 'mysql-8.4') {
        await db.sql('INSERT INTO orders VALUES (4)');
        const changed = await db.dump();
        const [first, second] = ['_before_20260101_000001', '_before_20260101_000002'];
        const { way } = db;
        expect(
          (await harness.work(service, { kind: 'restore', way, backup: snapshot.id, mark: first })).problem,
        ).toBeNull();
        expect(await db.sql('SELECT n FROM totals')).toBe('3');
        harness.replaceProvider();
        // The same work may run twice.
        for (const _ of [1, 2])
          expect((await harness.work(service, { kind: 'undo', way, before: first, mark: second })).problem).toBeNull();
        expect(await db.dump()).toBe(changed);
        const again = await harness.work(service, {
          kind: 'undo',
          way,
          before: first,
          mark: '_before_20260101_000003',
        });
        expect(again.problem).toBe(`nothing was changed: no database ends with ${first}`);
        await db.sql('DELETE FROM orders WHERE id = 4');
      }
      if (server === 'mariadb-11') {
        await db.sh('install -d -o mysql -m 700 /var/lib/mysql/lost+found');
        harness.replaceProvider(released);
        snapshot = await harness.backup(db);
        expect(await harness.sh(`restic --no-cache dump ${snapshot.id} /${service}.sql | grep ^USE`)).toContain(
          'lost+found',
        );
      }

      harness.replaceProvider();
      await db.sql('DELETE FROM orders');
      await harness.restore(db, snapshot);
      expect(await db.dump()).toBe(original);
      await harness.docker('service', 'rm', service);
    },
  );
});

describe('a dump with an SQL error', () => {
  const ORPHAN = `CREATE TABLE items (order_id INT REFERENCES orders); SET session_replication_role = replica;
    INSERT INTO items VALUES (1), (99);`;

  it('is refused, and loaded on request with its errors listed: PostgreSQL', async () => {
    const db = await start('postgres-17', 'orphan', ORPHAN);
    const snapshot = await harness.backup(db);
    const loadErrors = { count: 1, lines: [expect.stringMatching(/^line \d+: ERROR: .* violates foreign key/)] };
    expect(await harness.stage(db, snapshot)).toEqual({ problem: expect.stringMatching('could not load'), loadErrors });
    await db.sql('DELETE FROM items');
    expect(await harness.restore(db, snapshot, { ignoreErrors: true })).toMatchObject({ loadErrors });
    expect(await db.sql('SELECT COUNT(*) FROM items')).toBe('2');
    const truncated = await harness.store('orphan', "echo 'SELECT nothing;'");
    expect(await harness.stage(db, truncated, { ignoreErrors: true })).toEqual({
      problem: expect.stringMatching('truncated'),
    });
    await harness.docker('service', 'rm', 'orphan');
  });

  it.each(['mariadb-11', 'mysql-8.4'] as const)('is loaded on request with its errors listed: %s', async (server) => {
    const db = await start(server, `damaged${server.replace(/\W/g, '')}`);
    const { id } = await harness.backup(db);
    const damage = `sed 's/^CREATE TABLE .orders. /INSERT INTO missing VALUES (1); &/'`;
    const damaged = await harness.store(db.service, `restic --no-cache dump ${id} /${db.service}.sql | ${damage}`);
    expect(await harness.stage(db, damaged, { ignoreErrors: true })).toMatchObject({
      problem: null,
      loadErrors: { count: 1, lines: [expect.stringContaining('missing')] },
      proof: { tables: { 'shop.orders': 3 } },
    });
    await harness.docker('service', 'rm', db.service);
  });
});

describe('a data directory on an anonymous volume', () => {
  it('is reported by the backup, and refused by a restore and its test', async () => {
    await use('postgres-17');
    const db = await createDatabase(harness, 'postgres-17', 'anonymous', { volumePath: '/var/lib/postgresql' });
    await db.ready();
    await db.sql(ORDERS);
    const { made, volatileDirectory } = await harness.work('anonymous', { kind: 'backup', way: 'postgres' });
    if (!made) throw new Error('the backup failed');
    const problem = expect.stringContaining('Mount a named volume at /var/lib/postgresql/data');
    expect.soft(volatileDirectory).toBe('/var/lib/postgresql/data');
    expect
      .soft(await harness.work('anonymous', { kind: 'prove', way: 'postgres', backup: made.id }))
      .toEqual({ problem });
    expect(await harness.stage(db, made)).toEqual({ problem });

    // What the warning advises.
    const mounts = [
      '--mount-rm=/var/lib/postgresql',
      '--mount-add=source=anonymous_new,target=/var/lib/postgresql/data',
    ];
    await db.scale(0);
    await harness.docker('service', 'update', '-d', ...mounts, 'anonymous');
    await db.scale(1);
    await harness.restore({ ...db, sources: ['anonymous_new'] }, made);
    expect(await db.sql('SELECT COUNT(*) FROM orders')).toBe('3');
    await harness.docker('service', 'rm', 'anonymous');
  });
});

describe('an entrypoint that waits forever', () => {
  it('fails the restore test within minutes, with its last message', async () => {
    await use('postgres-17');
    const args = ['sh', '-c', 'echo waiting for the server; exec sleep 9999'];
    await createDatabase(harness, 'postgres-17', 'stuck', { replicas: 0, args });
    const { id } = await harness.store('stuck', "echo 'SELECT 1;'");
    const { problem } = await harness.work('stuck', { kind: 'prove', way: 'postgres', backup: id });
    expect(problem).toMatch(/made no progress .*: waiting for the server/);
  });
});

describe('a major upgrade', () => {
  it('loads the dump of PostgreSQL 15 into 18 at its new path, and can be undone', async () => {
    const db = await start('postgres-15', 'upgraded', `${GRANTED_BY_MANAGER} ALTER SYSTEM SET work_mem = '7MB';`);
    await use('postgres-18');
    const [from, to] = [volumeOf('postgres-15'), volumeOf('postgres-18')];
    const deploy = async (image: string, removed: string, added: string) => {
      const mounts = ['--mount-rm', removed, '--mount-add', `source=upgraded_data,target=${added}`];
      await harness.docker('service', 'update', '-d', '--no-resolve-image', '--image', image, ...mounts, 'upgraded');
      await db.scale(1);
    };
    const state = `SELECT current_setting('server_version_num')::int / 10000, COUNT(*), current_setting('work_mem'),
      pg_has_role('alice', 'auditors', 'member') FROM orders`;
    const upgrade = { image: 'postgres:18', targets: { upgraded_data: to } };
    expect((await harness.stage(db, await harness.backup(db), { upgrade, mark: '_before_1' })).problem).toBeNull();
    await db.scale(0);
    const swap = { kind: 'swap', sources: db.sources, mark: '_before_1' } as const;
    expect((await harness.work('upgraded', swap)).replaced).toHaveLength(1);
    await deploy('postgres:18', from, to);
    expect([await db.sql(state), await db.sh(`ls -A ${to}`)]).toEqual(['18|3|7MB|t', '18']);

    await db.scale(0);
    expect((await harness.work('upgraded', { ...swap, mark: '_before_2', undoes: '_before_1' })).problem).toBeNull();
    await deploy('postgres:15', to, from);
    expect(await db.sql(state)).toBe('15|3|7MB|t');
  });
});
