import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { PASSWORD, RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type FileHarness, startFileHarness, succeeded, volume } from '../support/engine/file-harness.ts';

/** Repository faults and SQLite under writes. file-restores.test.ts has the basic cases. */

const BACKUP = { kind: 'backup', way: 'files' } as const;
let harness: FileHarness;
/** The flags with which a container reaches the repository. */
let env: readonly string[];
beforeAll(async () => {
  harness = await startFileHarness('file-long');
  env = ['-e', `RESTIC_PASSWORD=${PASSWORD}`, '-e', `RESTIC_REPOSITORY=${harness.port.store.to}`];
}, 600_000);
afterAll(() => harness?.down());

/** Replaces restic in the data container with a script, which can run the real one as `real`. */
async function imageWith(name: string, script: string): Promise<{ image: string }> {
  const write = 'mv /bin/restic /bin/real; printf "#!/bin/sh\\n%s\\n" "$0" >/bin/restic; chmod +x /bin/restic';
  await harness.docker('run', '--name', name, RESTIC_IMAGE, 'sh', '-ec', write, script);
  await harness.docker('commit', name, name);
  return { image: name };
}

describe('a repository', { timeout: 600_000 }, () => {
  let appendOnly: string;

  it('accepts a backup whose files vanish while they are read', async () => {
    const churn = 'cd /srv; echo a >a; while :; do seq 300 | xargs touch; seq 300 | xargs rm; done';
    await harness.start('sessions', [volume('sessions')], churn);
    await eventually('a file vanishes', 100_000, async () => {
      await harness.backUp('sessions');
      return (await harness.errors()).includes('no such file');
    });
    await harness.docker('rm', '-f', 'sessions');
  });

  it('that is append-only takes backups, restores them, and reports a refused removal', async () => {
    appendOnly = await harness.appendOnly();
    await harness.sh('echo a >/srv/a', volume('wiki'));
    await harness.start('wiki', [volume('wiki')]);
    const to = { to: appendOnly };
    const made = succeeded(await harness.work('wiki', BACKUP, to)).made as Snapshot;
    succeeded(await harness.work('wiki', { kind: 'prove', way: 'files', backup: made.id }, to));
    const forgotten = await harness.work('wiki', { kind: 'forget', backups: [made.id] }, to);
    expect(forgotten).toEqual({ problem: expect.stringContaining('refused to remove'), backups: [made] });
  });

  it('keeps no backup that lacks an unreadable file, or lists it as incomplete', async () => {
    await harness.sh('echo a >/srv/secret; chmod 600 /srv/secret', volume('wiki'));
    const unprivileged = await imageWith('unprivileged', 'exec nsenter -S 1 -G 1 real "$@"');
    const removed = await harness.work('wiki', BACKUP, unprivileged);
    expect([removed.problem, removed.backups?.length]).toEqual([expect.stringContaining('permission denied'), 1]);
    const marked = await harness.work('wiki', BACKUP, { ...unprivileged, to: appendOnly });
    expect(marked.problem).toMatch('permission denied');
    expect(marked.backups?.map(({ marks }) => marks)).toEqual([[], ['incomplete']]);
  });

  it("keeps the lock of another container's backup, which has the node's host name", async () => {
    const slow = 'seq 300 | xargs -n 1 true; restic --no-cache backup --stdin-from-command -- sleep 999';
    await harness.docker('run', '-d', '--name=other', '--network=host', ...env, RESTIC_IMAGE, 'sh', '-c', `${slow}; :`);
    const locks = () => harness.docker('exec', 'store', 'ls', '/data/locks');
    const lock = await eventually('it has a lock', 30_000, async () => (await locks()) || null);
    await harness.begin('wiki', { kind: 'forget', backups: [] });
    await eventually(
      'it has tried to unlock',
      60_000,
      async () => (await harness.errors()).split('waiting for').length > 2,
    );
    expect(await harness.look()).toMatchObject({ value: { result: null, progress: expect.stringContaining('lock') } });
    await harness.end();
    expect(await locks()).toBe(lock);
    await harness.docker('rm', '-f', 'other');
    await harness.docker('exec', 'store', 'rm', `/data/locks/${lock}`);
  });

  it('is read despite an exclusive lock that a dead process left, and written once that lock is stale', async () => {
    const made = await harness.backUp('wiki');
    // Saves the lock file of a prune once it is written, and puts it back afterwards.
    const keep = `until cp /data/locks/${'?'.repeat(64)} /tmp/kept && test -s /tmp/kept/*; do :; done`;
    await harness.docker('exec', 'store', 'mkdir', '/tmp/kept');
    const kept = harness.docker('exec', 'store', 'sh', '-c', `${keep} 2>/dev/null`);
    await harness.restic('prune');
    await kept;
    await harness.docker('exec', 'store', 'sh', '-c', 'cp /tmp/kept/* /data/locks/');
    succeeded(await harness.prove('wiki', made));
    // Instead of waiting 30 minutes, the test decides when "restic unlock" treats the lock as stale.
    const expiring = '[ -e /tmp/expired ] && [ "$3" = unlock ] && set -- "$@" --remove-all; exec real "$@"';
    await harness.begin('wiki', BACKUP, await imageWith('expiring', expiring));
    await eventually('it waits', 60_000, async () => (await harness.errors()).includes('waiting for'));
    expect(await harness.docker('exec', 'store', 'ls', '/data/locks')).not.toBe('');
    await harness.docker('exec', 'skep-data', 'touch', '/tmp/expired');
    succeeded(await harness.ended());
  });

  it('at a wrong address is reported with the setting to check', async () => {
    const { data, ref, machine, store, signal } = harness.port;
    const listed = await data.list(ref, machine, 'prod', { ...store, to: store.to.replace(':8000', ':8009') }, signal);
    expect(listed).toMatchObject({ problem: { detail: expect.stringMatching(/connection refused.*spec.backups.to/) } });
  });
});

describe('a SQLite database under writes', { timeout: 900_000 }, () => {
  it('is intact in five of five frozen backups, and stays healthy', async () => {
    await harness.startSqlite('notes', 60_000, '--health-cmd=true', '--health-interval=2s', '--health-retries=15');
    const since = String(Math.floor(Date.now() / 1_000));
    for (let round = 0; round < 5; round++) {
      const result = await harness.prove('notes', await harness.backUp('notes', { freeze: true }));
      expect(result).toEqual({ problem: null, proof: expect.anything() });
    }
    const until = String(Math.ceil(Date.now() / 1_000));
    expect(await harness.docker('events', '--since', since, '--until', until, '-f', 'container=notes')).not.toMatch(
      'unhealthy',
    );
  });

  it.each([
    ['the repository stops responding', ['pause', 'store']],
    ['the repository stops responding and the watchdog is killed', ['pause', 'store'], ['kill', 'skep-data-thaw']],
  ])('resumes before its health check gives up when %s', async (_, ...faults) => {
    await harness.docker('rm', '-f', 'notes');
    await harness.start(
      'notes',
      [volume('notes')],
      undefined,
      '--health-cmd=true',
      '--health-interval=3s',
      '--health-retries=4',
    );
    const before = (await harness.work('notes', BACKUP)).backups;
    const slowStart = await imageWith(
      `slow${faults.length}`,
      'case "$*" in *--parent*) sleep 5 ;; esac; exec real "$@"',
    );
    await harness.begin('notes', { ...BACKUP, freeze: true }, slowStart);
    await eventually('it is paused', 60_000, async () => (await harness.errors()).includes('is paused'));
    for (const fault of faults) await harness.docker(...fault);
    await sleep(10_000);
    expect(await harness.isFrozen('notes')).toBe(false);
    expect(await harness.docker('inspect', '-f', '{{.State.Health.Status}}', 'notes')).toBe('healthy');
    await harness.docker('unpause', 'store');
    expect((await harness.ended()).problem).toMatch('within a pause of 8s');
    expect((await harness.work('notes', BACKUP)).backups?.slice(0, -1)).toEqual(before);
  });

  it('is checked with its WAL, and a check that cannot run is reported', async () => {
    const unknown = `create table t (a); create index i on t (a collate nocase); insert into t values ('x'), ('y');
      pragma writable_schema = on; update sqlite_schema set sql = replace(sql, 'nocase', 'custom')`;
    await harness.sh(`sqlite3 --unsafe-testing /srv/a.db "${unknown}"`, volume('odd'));
    await harness.start('odd', [volume('odd')]);
    expect((await harness.prove('odd', await harness.backUp('odd'))).caveat).toMatch('odd/a.db was not checked');
    // Only the WAL has the change that makes the index disagree with its table.
    const mismatch = `pragma journal_mode = wal; create table t (a, b); create index i on t (a); insert into t values (1, 2);
      pragma wal_checkpoint(truncate); pragma writable_schema = on; update sqlite_schema set sql = replace(sql, 't (a)', 't (b)')`;
    await harness.sh(
      `sqlite3 --unsafe-testing /tmp/b.db "${mismatch}" '.shell cp /tmp/b.db /tmp/b.db-wal /srv'`,
      volume('odd'),
    );
    expect((await harness.prove('odd', await harness.backUp('odd'))).problem).toMatch('odd/b.db is corrupt');
  });
});

describe('a snapshot of skep 0.6', { timeout: 300_000 }, () => {
  it('is restored into another stack, whose other volume stays as it is', async () => {
    await harness.sh('echo old >/srv/a', volume('prod_media'));
    const mounts = ['-v', 'prod_media:/data/prod_media'];
    const backup = [
      'restic',
      '--json',
      '--quiet',
      'backup',
      '--host=prod_web',
      '--tag=cluster=live,way=files',
      '/data',
    ];
    const summary = JSON.parse(await harness.docker('run', '--rm', ...env, ...mounts, RESTIC_IMAGE, ...backup));
    await harness.sh('echo live >/srv/a', volume('test_extra'));
    harness.declare('test_web', volume('test_media'), volume('test_extra', '/extra'));
    const act = { sources: ['test_media', 'test_extra'], mark: '_before_1' };
    const staged = await harness.stage('test_web', { id: summary.snapshot_id, bytes: 4 }, act.sources, act.mark);
    expect(staged).toMatchObject({ problem: null, caveat: expect.stringContaining('does not have test_extra') });
    succeeded(await harness.work('test_web', { kind: 'swap', ...act }));
    expect(await harness.sh('cat /srv/a /extra/a', volume('test_media'), volume('test_extra', '/extra'))).toBe(
      'old\nlive',
    );
  });
});
