import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { createDatabase, type Database } from '../support/databases/database.ts';
import { type DatabaseHarness, startDatabaseHarness } from '../support/databases/database-harness.ts';

const ORDERS = 'CREATE TABLE orders (id INT); INSERT INTO orders VALUES (1), (2), (3);';

describe.each(['mariadb-11', 'mysql-8.4'] as const)('restoring %s', (server) => {
  let harness: DatabaseHarness;
  let db: Database;
  let snapshot: Snapshot;

  beforeAll(async () => {
    harness = await startDatabaseHarness('my-restores', [server]);
    db = await createDatabase(harness, server, 'db', { args: ['--event-scheduler=ON'] });
    await db.ready();
    await db.sql(`${ORDERS} SET GLOBAL event_scheduler = OFF; ALTER USER shop IDENTIFIED BY 'production';
      CREATE EVENT tidy ON SCHEDULE EVERY 1 SECOND DO DELETE FROM orders;
      ${server === 'mariadb-11' ? '' : 'SET PERSIST_ONLY event_scheduler = ON'}`);
    snapshot = await harness.legacyBackup(db);
  });
  afterEach(() => harness.end());
  afterAll(() => harness?.down());

  it('runs no events, and refuses to lose a database that the backup lacks', async () => {
    await db.sql('CREATE DATABASE newer; CREATE DATABASE skep_before_20260101_000001');
    const { proof } = await harness.work('db', { kind: 'prove', way: 'mysql', backup: snapshot.id });
    expect(proof).toEqual({ of: 'rows', count: 3, tables: { 'shop.orders': 3 } });
    expect((await harness.stage(db, snapshot)).problem).toMatch(/these databases: newer\. Add --drop-databases/);
  });

  it.runIf(server === 'mariadb-11')('rejects a truncated dump and a damaged one', async () => {
    const cases = [
      [`sed '/^USE .shop/q'`, 'the dump in this backup is truncated'],
      [`sed 's/^INSERT INTO .orders./INSERT INTO missing/'`, 'could not load the dump: ERROR'],
    ] as const;
    for (const [damage, problem] of cases) {
      const damaged = await harness.store('db', `restic --no-cache dump ${snapshot.id} /db.sql | ${damage}`);
      expect((await harness.stage(db, damaged, { dropDatabases: true })).problem).toContain(problem);
    }
  });

  it("gives a rebuilt service the passwords of its environment, whether the backup is its own or another's", async () => {
    await db.scale(0);
    await harness.docker('service', 'rm', 'db');
    await harness.docker('secret', 'rm', 'db');
    for (const service of ['db', 'staging']) {
      const mounts = { '/var/lib/mysql': `new_${service}` };
      const target = await createDatabase(harness, server, service, {
        password: 'new-password',
        replicas: 0,
        mounts,
        args: ['--event-scheduler=OFF'],
      });
      await harness.restore(target, snapshot);
      expect(await target.sql('SELECT COUNT(*) FROM orders')).toBe('3');
      const logins = [target.accepts('root', 'new-password'), target.accepts('shop', 'shop-password')];
      expect(await Promise.all(logins)).toEqual([true, true]);
      // The official MariaDB image checks its health with a generated password.
      await target.sh(`cd /var/lib/mysql
        [ ! -e .my-healthcheck.cnf ] || mariadb --defaults-extra-file=.my-healthcheck.cnf --socket=/run/mysqld/other.sock -e 'SELECT 1'`);
      await harness.backup(target);
      await harness.docker('service', 'rm', service);
    }
  });

  const isOfficial = process.env.SKEP_TEST_ENTRYPOINTS !== undefined;
  const hash = 'MARIADB_ROOT_PASSWORD_HASH=*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19';
  const rootSetting = server === 'mariadb-11' && isOfficial ? hash : 'MYSQL_RANDOM_ROOT_PASSWORD=1';

  it(`backs up as MYSQL_USER with ${rootSetting.split('=')[0]}, and restores only with consent`, async () => {
    const blog = await createDatabase(harness, server, 'blog', { rootSetting });
    await blog.ready();
    await blog.sql(ORDERS);
    const { made, caveat, problem } = await harness.work('blog', { kind: 'backup', way: 'mysql' });
    expect({ problem, caveat }).toEqual({ problem: null, caveat: expect.stringContaining('that shop can read') });
    await blog.sql('DELETE FROM orders');
    expect((await harness.stage(blog, made as Snapshot)).problem).toMatch(/without root's password.*--drop-databases/);
    await harness.restore(blog, made as Snapshot, { dropDatabases: true });
    expect(await blog.sql('SELECT COUNT(*) FROM orders')).toBe('3');
    await blog.sql(server === 'mariadb-11' ? "SET PASSWORD = PASSWORD('changed')" : "SET PASSWORD = 'changed'");
    expect((await harness.work('blog', { kind: 'backup', way: 'mysql' })).problem).toMatch(
      'the database denied access to shop. Set MYSQL_ROOT_PASSWORD',
    );
  });
});
