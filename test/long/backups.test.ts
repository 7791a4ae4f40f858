import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BackupBench, backupBench } from '../support/engine/backup-bench.ts';
import { eventually } from '../support/engine/docker-oracle.ts';

/** Backups of real databases, from Debian's packages. */
describe('the backup of a database', () => {
  let bench: BackupBench;
  beforeAll(async () => {
    bench = await backupBench('bak-long');
    await bench.image('postgres', 'postgres:17');
    await bench.image('mariadb', 'mariadb:11');
  }, 600_000);
  afterAll(() => bench?.down());

  it('of PostgreSQL is restored beside it, and in its place while a program writes', async () => {
    await bench.task('pg', '-e', 'POSTGRES_PASSWORD=x', 'postgres:17');
    const sql = (db: string, text: string) =>
      bench.docker('exec', 'pg', 'psql', '-U', 'postgres', '-d', db, '-Atc', text);
    await eventually('it answers', 60_000, async () => (await sql('postgres', 'select 1')) === '1');
    await sql('postgres', 'create database app');
    await sql('app', 'create table t as select i, md5(i::text) from generate_series(1, 100000) i');
    const { made } = await bench.work('pg', { kind: 'backup', way: 'postgres' });
    const backup = made?.id ?? '';
    const proof = { of: 'rows', count: 100_000 };
    expect(await bench.work('pg', { kind: 'prove', way: 'postgres', backup })).toEqual({ problem: null, proof });
    await sql('app', 'delete from t where i > 7');
    const writes = 'while :; do psql -U postgres -d app -c "insert into t values (0)"; done';
    await bench.docker('exec', '-d', 'pg', 'sh', '-c', writes);
    const mark = '_before_20260101_000001';
    const restore = { kind: 'restore', way: 'postgres', backup, mark } as const;
    const count = (db: string) => sql(db, 'select count(*) from t where i > 0');
    expect((await bench.work('pg', restore)).problem).toBeNull();
    expect([await count('app'), await count(`app${mark}`)]).toEqual(['100000', '7']);
    // The same work may come twice.
    expect((await bench.work('pg', restore)).problem).toBeNull();
    const lost = { ...restore, backup: 'f00', mark: '_before_20260101_000002' };
    expect((await bench.work('pg', lost)).problem).toMatch('all is as it was before');
    expect(await count('app')).toBe('100000');
    const undo = { kind: 'undo', way: 'postgres', before: mark, mark: lost.mark } as const;
    expect((await bench.work('pg', undo)).problem).toBeNull();
    expect([await count('app'), await count(`app${lost.mark}`)]).toEqual(['7', '100000']);
    await sql(
      'template1',
      "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'psql' and pid <> pg_backend_pid()",
    );
  });

  it('of PostgreSQL has databases whose names look like those of skep, and none goes for a restore that cannot be taken back', async () => {
    const sql = (text: string) => bench.docker('exec', 'pg', 'psql', '-U', 'postgres', '-Atc', text);
    for (const name of ['orders_before_2020', 'half_skep_new']) await sql(`create database ${name}`);
    const { made } = await bench.work('pg', { kind: 'backup', way: 'postgres' });
    const dump = await bench.restic('dump', made?.id ?? '', '/pg.sql');
    expect(dump.match(/(?<=^CREATE DATABASE )\S+/gm)).toEqual(['app', 'orders_before_2020']);
    const before = '_before_20250101_000001';
    const undo = { kind: 'undo', way: 'postgres', before, mark: '_before_20250101_000002' } as const;
    expect((await bench.work('pg', undo)).problem).toBe(`nothing was changed: no database ends with ${before}`);
    await sql(`create database orders_before_2020${before}`);
    expect((await bench.work('pg', undo)).problem).toBeNull();
    expect(await sql("select datname from pg_database where datname = 'app'")).toBe('app');
  });

  it('of PostgreSQL may be removed while it goes on, and the database notices nothing', async () => {
    await bench.begin('pg', { kind: 'backup', way: 'postgres' });
    await eventually('it dumps', 20_000, async () => (await bench.docker('top', 'skep-data')).includes('pg_dump'));
    await bench.docker('rm', '-f', 'skep-data');
    expect(await bench.docker('exec', 'pg', 'psql', '-U', 'postgres', '-Atc', 'select 1')).toBe('1');
    expect(await bench.docker('logs', 'pg')).not.toMatch('terminated by signal');
    await bench.end();
  });

  it('of PostgreSQL is restored by a second try, when the task did not live through the first', async () => {
    const sql = (db: string, text: string) =>
      bench.docker('exec', 'pg', 'psql', '-U', 'postgres', '-d', db, '-Atc', text);
    // Each restore takes this long, so that nobody misses its beginning.
    await sql('app', 'create materialized view slow as select 1 from pg_sleep(15)');
    const { made } = await bench.work('pg', { kind: 'backup', way: 'postgres' });
    const mark = '_before_20260101_000003';
    const restore = { kind: 'restore', way: 'postgres', backup: made?.id ?? '', mark } as const;
    await bench.begin('pg', restore);
    const began = "select count(*) from pg_database where datname = 'app_skep_new'";
    await eventually('it began', 20_000, async () => (await sql('template1', began)) === '1');
    await bench.docker('kill', 'pg');
    expect(await bench.ended()).toMatchObject({ isCut: true, problem: expect.stringContaining('task exited') });
    await bench.docker('start', 'pg');
    await eventually('it answers', 60_000, async () => (await sql('template1', 'select 1')) === '1');
    expect((await bench.work('pg', restore)).problem).toBeNull();
    const rows = 'select count(*) from t where i > 0';
    expect([await sql('app', rows), await sql(`app${mark}`, rows)]).toEqual(['7', '7']);
  });

  it('of MariaDB is restored beside it, and in its place while a program writes', async () => {
    await bench.task('maria', '-e', 'MARIADB_ROOT_PASSWORD=geheim', 'mariadb:11');
    const sql = (text: string) => bench.docker('exec', 'maria', 'mariadb', '-uroot', '-pgeheim', '-Ne', text);
    await eventually('it answers', 90_000, async () => (await sql('select 1')) === '1');
    await sql('create database app; use app; create table t as select seq from seq_1_to_50000');
    const { problem, made } = await bench.work('maria', { kind: 'backup', way: 'mysql' });
    expect(problem).toBeNull();
    const proved = await bench.work('maria', { kind: 'prove', way: 'mysql', backup: made?.id ?? '' });
    expect(proved).toEqual({ problem: null, proof: { of: 'rows', count: 50_000 } });

    const writes =
      'n=100000; while :; do n=$((n + 1)); mariadb -uroot -pgeheim app -e "insert into t values ($n)" && echo $n >>/sure; done';
    await sql('delete from app.t where seq > 7; create trigger app.tr before insert on app.t for each row set @a = 1');
    await bench.docker('exec', '-d', 'maria', 'sh', '-c', writes);
    // A program that waits within a transaction.
    await bench.docker(
      'exec',
      '-d',
      'maria',
      'mariadb',
      '-uroot',
      '-pgeheim',
      '-e',
      'begin; select * from app.t; select sleep(1000)',
    );
    const marks = ['_before_20260101_000001', '_before_20260101_000002'] as const;
    const restore = { kind: 'restore', way: 'mysql', backup: made?.id ?? '', mark: marks[0] } as const;
    const count = (db: string) => sql(`select count(*) from ${db}.t where seq <= 100000`);
    for (const _ of [1, 2]) expect((await bench.work('maria', restore)).problem).toBeNull();
    expect([await count('app'), await count(`app${marks[0]}`)]).toEqual(['50000', '7']);
    expect(
      (await bench.work('maria', { kind: 'undo', way: 'mysql', before: marks[0], mark: marks[1] })).problem,
    ).toBeNull();
    expect([await count('app'), await count(`app${marks[1]}`)]).toEqual(['7', '50000']);
    expect(await sql('select trigger_name from information_schema.triggers where trigger_schema = "app"')).toBe('tr');
    const sure = (await bench.docker('exec', 'maria', 'cat', '/sure')).split('\n');
    const rows = (await sql(`select seq from app.t union select seq from app${marks[1]}.t`)).split('\n');
    expect(sure.filter((row) => !rows.includes(row))).toEqual([]);
  });

  it('of MariaDB has databases whose names look like those of skep, and none goes for a restore that cannot be taken back', async () => {
    const sql = (text: string) => bench.docker('exec', 'maria', 'mariadb', '-uroot', '-pgeheim', '-Ne', text);
    await sql('create database orders_before_2020');
    await bench.docker('exec', 'maria', 'mkdir', '/var/lib/mysql/.skep_moved_20260101_000001');
    const { made } = await bench.work('maria', { kind: 'backup', way: 'mysql' });
    const dump = await bench.restic('dump', made?.id ?? '', '/maria.sql');
    expect(dump).toMatch(/^USE `orders_before_2020`/m);
    expect(dump).not.toMatch(/^USE .*(skep|_before_2026)/m);
    const before = '_before_20260101_000002';
    for (const name of (await sql(`show databases like '%${before}'`)).split('\n'))
      if (!name.startsWith('skep')) await sql(`drop database ${name}`);
    const undo = { kind: 'undo', way: 'mysql', before, mark: '_before_20260101_000003' } as const;
    expect((await bench.work('maria', undo)).problem).toBe(`nothing was changed: no database ends with ${before}`);
    expect(await sql('select count(*) from app.t where seq <= 100000')).toBe('7');
  });
});
