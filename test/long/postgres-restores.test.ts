import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { createDatabase, type Database } from '../support/databases/database.ts';
import { type DatabaseBench, databaseBench } from '../support/databases/database-bench.ts';
import { eventually } from '../support/engine/docker-oracle.ts';

const SERVER = 'postgres-17';

describe('restoring PostgreSQL', () => {
  let bench: DatabaseBench;
  let db: Database;
  let snapshot: Snapshot;
  const prove = (backup: string) => bench.work('db', { kind: 'prove', way: 'postgres', backup });

  beforeAll(async () => {
    bench = await databaseBench('pg-restores', [SERVER]);
    db = await createDatabase(bench, SERVER, 'db', {
      args: ['shared_preload_libraries=pg_cron', 'cron.database_name=shop', 'cron.use_background_workers=on'].flatMap(
        (setting) => ['-c', setting],
      ),
    });
    await db.ready();
    await db.sql(`CREATE TABLE orders AS SELECT generate_series(1, 1000) id; CREATE ROLE readers;
      CREATE ROLE app LOGIN PASSWORD 'production'; GRANT readers TO app; GRANT SELECT ON orders TO readers`);
    snapshot = await bench.backup(db);
  });
  afterEach(() => bench.end());
  afterAll(() => bench?.down());

  it('rejects a truncated dump and a damaged one, and swaps in neither', async () => {
    const cases = [
      [`sed '/^-- PostgreSQL database dump complete/q'`, 'the dump in this backup is truncated'],
      [`sed '/^500$/q'`, 'the dump in this backup is truncated'],
      [`sed 's/^500$/5x0/'`, 'invalid input syntax for type integer'],
      [`sed 's/^CREATE ROLE app;/&&/'`, 'role "app" already exists'],
    ] as const;
    for (const [damage, problem] of cases) {
      const damaged = await bench.store('db', `restic --no-cache dump ${snapshot.id} /db.sql | ${damage}`);
      expect((await bench.stage(db, damaged)).problem).toContain(problem);
    }
    await db.scale(0);
    expect(await bench.swap(db)).toMatchObject({ problem: expect.any(String), isUnchanged: true });
    await db.scale(1);
    expect(await db.sql('SELECT count(*) FROM orders')).toBe('1000');
  });

  it.each([
    ['an SQL error', 'SELECT nothing;', 'could not load the dump'],
    ['a command that quits', '\\q', 'exited before it had read the whole dump'],
  ])('rejects a large dump that starts with %s, and leaves no repository lock', async (_, first, problem) => {
    const end = '-- PostgreSQL database cluster dump complete';
    const large = await bench.store('db', `{ echo '${first}'; yes 'SELECT 1;' | head -n 5000000; echo '${end}'; }`);
    expect((await bench.stage(db, large)).problem).toContain(problem);
    expect(await bench.sh('restic --no-cache --no-lock list locks')).toBe('');
  });

  it('refuses to lose a database that the backup lacks, except those left by skep 0.6', async () => {
    await db.sql('CREATE DATABASE newer; CREATE DATABASE shop_before_20260101_000001');
    expect((await bench.stage(db, snapshot)).problem).toMatch(/these databases: newer\. Add --drop-databases/);
    const { replaced } = await bench.restore(db, snapshot, { dropDatabases: true });
    expect(await db.sql("SELECT count(*) FROM pg_database WHERE datname ~ 'newer|before'")).toBe('0');
    const read = `echo 'SELECT datname FROM pg_database' | gosu postgres postgres --single postgres`;
    const volume = `--volume=${replaced?.[0]}:/var/lib/postgresql/data`;
    expect(await bench.docker('run', '--rm', volume, 'postgres:17', 'sh', '-c', read)).toContain('newer');
  });

  it('refuses when the live server cannot report its accounts, and restores damaged data with --drop-databases', async () => {
    await db.scale(0);
    await bench.sh('rm -r /data/global /data/PG_VERSION', '--volume=db_data:/data');
    expect((await bench.stage(db, snapshot)).problem).toMatch(/cannot read the current accounts.*--drop-databases/);
    await bench.restore(db, snapshot, { dropDatabases: true });
    expect(await db.sql('SELECT count(*) FROM orders')).toBe('1000');
    expect([await db.accepts('app', 'production'), await db.accepts('owner', 'db-password')]).toEqual([true, true]);
  });

  it('fills a new service of another superuser, which keeps its own password and can be backed up and restored', async () => {
    const staging = await createDatabase(bench, SERVER, 'staging', {
      user: 'tester',
      replicas: 0,
      // The script fails after it has created the role, as scripts do that need the network.
      initScript: "CREATE ROLE app LOGIN PASSWORD 'staging'; CREATE TABLE orders (); SELECT 1 / 0",
      flags: ['--user=999:999', '--read-only', '--mount=type=tmpfs,target=/tmp', '--mount=target=/run/postgresql'],
    });
    expect((await bench.restore(staging, snapshot)).caveat).toMatch('An init script failed');
    expect(await staging.sql('SELECT count(*) FROM orders')).toBe('1000');
    const logins = [staging.accepts('tester', 'staging-password'), staging.accepts('app', 'staging')];
    expect(await Promise.all(logins)).toEqual([true, true]);
    expect((await bench.stage(staging, await bench.backup(staging))).problem).toBeNull();
    await bench.docker('service', 'rm', 'staging');
  });

  it('restores into a bind mount, with a shell command and writable configuration mounts', async () => {
    const files = `mkdir -p /host/data /host/conf; echo 'work_mem = 9MB' >/host/conf/extra.conf
      printf "listen_addresses = '*'\\ninclude '/conf/extra.conf'\\n" >/host/main.conf`;
    await bench.sh(files, '--volume=/srv/bound:/host');
    const bound = await createDatabase(bench, SERVER, 'bound', {
      mounts: {
        '/var/lib/postgresql/data': '/srv/bound/data',
        '/conf': '/srv/bound/conf',
        '/etc/main.conf': '/srv/bound/main.conf',
      },
      args: ['sh', '-c', 'docker-entrypoint.sh postgres -c config_file=/etc/main.conf; exit'],
      flags: ['--stop-grace-period=1s'],
    });
    await bound.ready();
    await bench.restore(bound, snapshot);
    expect(await bound.sql('SELECT count(*) FROM orders; SHOW work_mem')).toBe('1000\n9MB');
    expect([await bound.accepts('owner', 'bound-password'), await bound.accepts('owner', 'db-password')]).toEqual([
      true,
      false,
    ]);
    const proved = await bench.work('bound', { kind: 'prove', way: 'postgres', backup: snapshot.id });
    expect(proved.problem).toBeNull();
    await bench.docker('service', 'rm', 'bound');
  });

  it('refuses a service whose data directory is not on a volume', async () => {
    const flags = ['--env=PGDATA=/elsewhere'];
    const ephemeral = await createDatabase(bench, SERVER, 'ephemeral', { replicas: 0, flags });
    expect((await bench.stage(ephemeral, snapshot)).problem).toMatch('/elsewhere is not on a volume or bind mount');
  });

  it('does not run the jobs of pg_cron', async () => {
    await db.sql(`CREATE EXTENSION pg_cron; ALTER SYSTEM SET cron.launch_active_jobs = off; SELECT pg_reload_conf();
      SELECT pg_sleep(2); SELECT cron.schedule('1 seconds', 'DELETE FROM orders');
      CREATE MATERIALIZED VIEW slow AS SELECT 1 FROM pg_sleep(4)`);
    const { id } = await bench.backup(db);
    // The twin copies this file, and the live server does not read it again.
    await db.sql('ALTER SYSTEM RESET cron.launch_active_jobs');
    expect((await prove(id)).proof?.tables).toEqual({ 'shop.public.orders': 1000 });
  });

  it('reports a twin that was killed as an interruption', async () => {
    await bench.begin('db', { kind: 'prove', way: 'postgres', backup: (await bench.backup(db)).id });
    await eventually('the load', 120_000, async () => (await bench.look())?.progress === 'loading the dump');
    await bench.docker('kill', await bench.docker('ps', '-q', '-f', 'name=skep-twin'));
    expect(await bench.ended()).toMatchObject({ isCut: true, problem: expect.stringContaining('unexpectedly') });
  });
});
