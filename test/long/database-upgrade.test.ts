import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createDatabase } from '../support/databases/database.ts';
import { type DatabaseHarness, startDatabaseHarness } from '../support/databases/database-harness.ts';
import { releasedProvider } from '../support/databases/released-provider.ts';
import { isPostgres } from '../support/databases/servers.ts';

const SERVERS = ['postgres-17', 'mariadb-11', 'mysql-8.4'] as const;

/** Runs the provider of skep 0.6 from the git history. */
describe('data from skep 0.6', () => {
  let harness: DatabaseHarness;
  let old: Awaited<ReturnType<typeof releasedProvider>>;

  beforeAll(async () => {
    old = await releasedProvider();
    harness = await startDatabaseHarness('db-upgrade', SERVERS);
  });
  afterAll(async () => {
    await harness?.down();
    old?.remove();
  });

  it.each(SERVERS)('can be restored, and its restores can be undone: %s', async (server) => {
    const service = server.replace(/\W/g, '');
    const db = await createDatabase(harness, server, service, { hasDefaultAddress: true });
    await db.ready();
    await db.sql(`CREATE TABLE orders (id INT); INSERT INTO orders VALUES (1), (2), (3);
      CREATE VIEW totals AS SELECT COUNT(*) AS n FROM orders;
      ${isPostgres(server) ? '' : 'CREATE TRIGGER t BEFORE INSERT ON orders FOR EACH ROW SET @a = 1;'}`);
    const original = await db.dump();
    harness.replaceProvider(old);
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
      const again = await harness.work(service, { kind: 'undo', way, before: first, mark: '_before_20260101_000003' });
      expect(again.problem).toBe(`nothing was changed: no database ends with ${first}`);
      await db.sql('DELETE FROM orders WHERE id = 4');
    }
    if (server === 'mariadb-11') {
      await db.sh('install -d -o mysql -m 700 /var/lib/mysql/lost+found');
      harness.replaceProvider(old);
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
  });
});
