import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createDatabase, type Database } from '../support/databases/database.ts';
import { type DatabaseHarness, startDatabaseHarness } from '../support/databases/database-harness.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';

const IP = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
/** Refreshing this view waits until the test creates the file, so the twin stays in the middle of its load. */
const BLOCKING_VIEW = `CREATE FUNCTION wait() RETURNS int LANGUAGE plpgsql AS $$
  BEGIN WHILE pg_stat_file('/tmp/continue', true) IS NULL LOOP PERFORM pg_sleep(0.2); END LOOP; RETURN 1; END $$;
  CREATE MATERIALIZED VIEW blocking AS SELECT wait();`;

describe('the twin that loads a dump', () => {
  let harness: DatabaseHarness;
  let db: Database;
  let twin: string;
  let live: string;
  const serve = 'nc -ll -p 7000 -e echo reached';
  const probe = (address: string): string => `nc -w 1 ${address} 7000 </dev/null 2>/dev/null || true`;

  beforeAll(async () => {
    harness = await startDatabaseHarness('twin', ['postgres-17']);
    await harness.docker('network', 'create', '--driver=overlay', 'shop');
    await harness.sh('chown 999 /mnt/*', '--volume=fast:/mnt/fast', '--volume=archive:/mnt/archive');
    db = await createDatabase(harness, 'postgres-17', 'db', {
      mounts: { '/mnt/fast': 'fast', '/mnt/archive': 'archive' },
      flags: ['--network=shop', '--mount=type=bind,source=/var/run/docker.sock,target=/docker.sock,readonly'],
      args: ['-c', 'archive_mode=on', '-c', 'archive_command=cp %p /mnt/archive/%f'],
    });
    await db.ready();
    await db.sh('touch /tmp/continue');
    await db.sql(`CREATE TABLESPACE fast LOCATION '/mnt/fast';
      CREATE TABLE orders TABLESPACE fast AS SELECT generate_series(1, 1000) id; ${BLOCKING_VIEW}`);
    const { id, bytes } = await harness.backup(db);
    live = await harness.docker('ps', '-q', '-f', 'name=db.1');
    const { sources } = db;
    await harness.begin('db', { kind: 'stage', way: 'postgres', backup: id, bytes, sources, mark: '_before_1' });
    await eventually(
      'the load has started',
      120_000,
      async () => (await harness.look())?.progress === 'loading the dump',
    );
    twin = await harness.docker('ps', '-q', '-f', 'name=skep-twin');
  });
  afterAll(() => harness?.down());

  it('has no network access in either direction', async () => {
    await harness.docker('run', '-d', '--name=on-node', '--network=host', RESTIC_IMAGE, 'sh', '-c', serve);
    await harness.docker('run', '-d', '--name=on-bridge', RESTIC_IMAGE, 'sh', '-c', serve);
    for (const container of [live, twin]) await harness.docker('exec', '-d', container, 'sh', '-c', serve);
    const addressOf = (container: string) => harness.docker('inspect', '-f', IP, container);
    const node = (await harness.sh('ip -4 -o address | awk \'$2 != "lo" { print $4 }\' | cut -d / -f 1')).split('\n');
    const [own, others] = [await addressOf(twin), [...node, await addressOf('on-bridge'), await addressOf(live)]];
    const from = (container: string, addresses: readonly string[]) =>
      harness.docker('exec', container, 'sh', '-c', addresses.map(probe).join('; '));

    // The probes work where there is a route.
    expect(await from(twin, [own])).toBe('reached');
    expect(await from(live, node.slice(0, 1))).toBe('reached');
    expect(await from(twin, others)).toBe('');
    for (const container of ['on-node', 'on-bridge', live]) expect(await from(container, [own])).toBe('');
    expect(await harness.docker('exec', twin, 'ip', 'route')).not.toContain('default');
  });

  it("has the service's secret, and none of its volumes or sockets", async () => {
    expect(await harness.docker('exec', twin, 'cat', '/run/secrets/password')).toBe('db-password');
    await harness.docker(
      'exec',
      twin,
      'sh',
      '-ec',
      'test ! -e /docker.sock; touch /mnt/fast/twin /mnt/archive/twin $PGDATA/twin',
    );
    expect(await db.sh('find /mnt $PGDATA -name twin')).toBe('');
  });

  it('finishes without the controller, and is removed by the next one', async () => {
    harness.replaceProvider();
    await harness.docker('exec', twin, 'touch', '/tmp/continue');
    const proof = { of: 'rows', count: 1000, tables: { 'shop.public.orders': 1000 } };
    expect(await harness.ended()).toEqual({ problem: null, proof });
    await harness.end();
    const left = [
      ['service', 'ls'],
      ['network', 'ls'],
      ['volume', 'ls'],
      ['ps', '-a'],
    ].map((list) => harness.docker(...list));
    expect((await Promise.all(left)).join()).not.toContain('skep-twin');
  });

  it('rejects a dump that ends early without an SQL error', async () => {
    const truncated = await harness.store('db', "echo 'CREATE ROLE app;'");
    expect((await harness.stage(db, truncated)).problem).toMatch('the dump in this backup is truncated');
  });
});
