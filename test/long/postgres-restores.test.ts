import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { createDatabase, type Database } from '../support/databases/database.ts';
import { type DatabaseHarness, startDatabaseHarness } from '../support/databases/database-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';

const SERVER = 'postgres-17';

describe('restoring PostgreSQL', () => {
  let harness: DatabaseHarness;
  let db: Database;
  let snapshot: Snapshot;
  const prove = (backup: string) => harness.work('db', { kind: 'prove', way: 'postgres', backup });

  beforeAll(async () => {
    harness = await startDatabaseHarness('pg-restores', [SERVER]);
    db = await createDatabase(harness, SERVER, 'db', {
      args: ['shared_preload_libraries=pg_cron', 'cron.database_name=shop', 'cron.use_background_workers=on'].flatMap(
        (setting) => ['-c', setting],
      ),
    });
    await db.ready();
    await db.sql(`CREATE TABLE orders AS SELECT generate_series(1, 1000) id; CREATE ROLE readers;
      CREATE ROLE app LOGIN PASSWORD 'production'; GRANT readers TO app; GRANT SELECT ON orders TO readers`);
    snapshot = await harness.backup(db);
  });
  afterEach(() => harness.end());
  afterAll(() => harness?.down());

  it('rejects a truncated dump and a damaged one, and swaps in neither', async () => {
    const cases = [
      [`sed '/^-- PostgreSQL database dump complete/q'`, 'the dump in this backup is truncated'],
      [`sed '/^500$/q'`, 'the dump in this backup is truncated'],
      [`sed 's/^500$/5x0/'`, 'invalid input syntax for type integer'],
      [`sed 's/^CREATE ROLE app;/&&/'`, 'role "app" already exists'],
    ] as const;
    for (const [damage, problem] of cases) {
      const damaged = await harness.store('db', `restic --no-cache dump ${snapshot.id} /db.sql | ${damage}`);
      expect((await harness.stage(db, damaged)).problem).toContain(problem);
    }
    await db.scale(0);
    expect(await harness.swap(db)).toMatchObject({ problem: expect.any(String), isUnchanged: true });
    await db.scale(1);
    expect(await db.sql('SELECT count(*) FROM orders')).toBe('1000');
  });

  it.each([
    ['an SQL error', 'SELECT nothing;', 'could not load the dump'],
    ['a command that quits', '\\q', 'exited before it had read the whole dump'],
  ])('rejects a large dump that starts with %s, and leaves no repository lock', async (_, first, problem) => {
    const end = '-- PostgreSQL database cluster dump complete';
    const large = await harness.store('db', `{ echo '${first}'; yes 'SELECT 1;' | head -n 5000000; echo '${end}'; }`);
    expect((await harness.stage(db, large)).problem).toContain(problem);
    expect(await harness.sh('restic --no-cache --no-lock list locks')).toBe('');
  });

  it('refuses to lose a database that the backup lacks, except those left by skep 0.6', async () => {
    await db.sql('CREATE DATABASE newer; CREATE DATABASE shop_before_20260101_000001');
    expect((await harness.stage(db, snapshot)).problem).toMatch(/these databases: newer\. Add --drop-databases/);
    const { replaced } = await harness.restore(db, snapshot, { dropDatabases: true });
    expect(await db.sql("SELECT count(*) FROM pg_database WHERE datname ~ 'newer|before'")).toBe('0');
    const read = `echo 'SELECT datname FROM pg_database' | gosu postgres postgres --single postgres`;
    const volume = `--volume=${replaced?.[0]}:/var/lib/postgresql/data`;
    expect(await harness.docker('run', '--rm', volume, 'postgres:17', 'sh', '-c', read)).toContain('newer');
  });

  it('refuses when the live server cannot report its accounts, and restores damaged data with --drop-databases', async () => {
    await db.scale(0);
    await harness.sh('rm -r /data/global /data/PG_VERSION', '--volume=db_data:/data');
    expect((await harness.stage(db, snapshot)).problem).toMatch(/cannot read the current accounts.*--drop-databases/);
    await harness.restore(db, snapshot, { dropDatabases: true });
    expect(await db.sql('SELECT count(*) FROM orders')).toBe('1000');
    expect([await db.accepts('app', 'production'), await db.accepts('owner', 'db-password')]).toEqual([true, true]);
  });

  it('fills a new service of another superuser, which keeps its own password and can be backed up and restored', async () => {
    const staging = await createDatabase(harness, SERVER, 'staging', {
      user: 'tester',
      replicas: 0,
      // The script fails after it has created the role, as scripts do that need the network.
      initScript: "CREATE ROLE app LOGIN PASSWORD 'staging'; CREATE TABLE orders (); SELECT 1 / 0",
      flags: ['--user=999:999', '--read-only', '--mount=type=tmpfs,target=/tmp', '--mount=target=/run/postgresql'],
    });
    expect((await harness.restore(staging, snapshot)).caveat).toMatch('An init script failed');
    expect(await staging.sql('SELECT count(*) FROM orders')).toBe('1000');
    const logins = [staging.accepts('tester', 'staging-password'), staging.accepts('app', 'staging')];
    expect(await Promise.all(logins)).toEqual([true, true]);
    expect((await harness.stage(staging, await harness.backup(staging))).problem).toBeNull();
    await harness.docker('service', 'rm', 'staging');
  });

  it('restores into a bind mount, with a shell command and writable configuration mounts', async () => {
    const files = `mkdir -p /host/data /host/conf; echo 'work_mem = 9MB' >/host/conf/extra.conf
      printf "listen_addresses = '*'\\ninclude '/conf/extra.conf'\\n" >/host/main.conf`;
    await harness.sh(files, '--volume=/srv/bound:/host');
    const bound = await createDatabase(harness, SERVER, 'bound', {
      mounts: {
        '/var/lib/postgresql/data': '/srv/bound/data',
        '/conf': '/srv/bound/conf',
        '/etc/main.conf': '/srv/bound/main.conf',
      },
      args: ['sh', '-c', 'docker-entrypoint.sh postgres -c config_file=/etc/main.conf; exit'],
      flags: ['--stop-grace-period=1s'],
    });
    await bound.ready();
    await harness.restore(bound, snapshot);
    expect(await bound.sql('SELECT count(*) FROM orders; SHOW work_mem')).toBe('1000\n9MB');
    expect([await bound.accepts('owner', 'bound-password'), await bound.accepts('owner', 'db-password')]).toEqual([
      true,
      false,
    ]);
    const proved = await harness.work('bound', { kind: 'prove', way: 'postgres', backup: snapshot.id });
    expect(proved.problem).toBeNull();
    await harness.docker('service', 'rm', 'bound');
  });

  it('refuses a service whose data directory is not on a volume', async () => {
    const flags = ['--env=PGDATA=/elsewhere'];
    const ephemeral = await createDatabase(harness, SERVER, 'ephemeral', { replicas: 0, flags });
    expect((await harness.stage(ephemeral, snapshot)).problem).toMatch('/elsewhere is not on a volume or bind mount');
  });

  it('does not run the jobs of pg_cron', async () => {
    await db.sql(`CREATE EXTENSION pg_cron; ALTER SYSTEM SET cron.launch_active_jobs = off; SELECT pg_reload_conf();
      SELECT pg_sleep(2); SELECT cron.schedule('1 seconds', 'DELETE FROM orders');
      CREATE MATERIALIZED VIEW slow AS SELECT 1 FROM pg_sleep(4)`);
    const { id } = await harness.backup(db);
    // The twin copies this file, and the live server does not read it again.
    await db.sql('ALTER SYSTEM RESET cron.launch_active_jobs');
    expect((await prove(id)).proof?.tables).toEqual({ 'shop.public.orders': 1000 });
  });

  it('reports a twin that was killed as an interruption', async () => {
    await harness.begin('db', { kind: 'prove', way: 'postgres', backup: (await harness.backup(db)).id });
    await eventually('the load', 120_000, async () => (await harness.look())?.progress === 'loading the dump');
    await harness.docker('kill', await harness.docker('ps', '-q', '-f', 'name=skep-twin'));
    expect(await harness.ended()).toMatchObject({ isCut: true, problem: expect.stringContaining('unexpectedly') });
  });
});
