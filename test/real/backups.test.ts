import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BackupHarness, RESTIC_IMAGE, startBackupHarness } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { NODE_IMAGES } from '../support/engine/real-engine.ts';

const DATABASE = 'skep-test-db:1';
/** Each line is a row. */
const PROGRAMS = {
  postgres: 'echo "$DUMP" >/dump; umask 77; echo hidden >/password; while :; do sleep 1000; done',
  pg_dumpall: '. /dump',
};

/** Backups on one real engine. Scripts stand for PostgreSQL's programs: `databases.test.ts` has the real ones. */
describe('a backup on a real engine', () => {
  let harness: BackupHarness;
  let docker: BackupHarness['docker'];
  /** `dump`: the shell script that stands for `pg_dumpall`. */
  async function database(service: string, dump: string, ...args: readonly string[]): Promise<void> {
    await harness.task(service, '-e', `DUMP=${dump}`, ...args, DATABASE);
    await docker('exec', service, 'sh', '-c', 'until [ -s /password ]; do sleep 0.1; done');
  }

  beforeAll(async () => {
    // Docker adds these defaults to the log options of the data container.
    const logging = ['max-size=10m', 'max-file=3', 'compress=true', 'mode=non-blocking'];
    harness = await startBackupHarness('backups', { dockerd: logging.map((option) => `--log-opt=${option}`) });
    docker = harness.docker;
    const write = Object.entries(PROGRAMS).map(
      ([name, text]) => `printf '%s\\n' '#!/bin/sh' '${text}' >/bin/${name}; chmod +x /bin/${name}`,
    );
    await docker('run', '--name', 'made', RESTIC_IMAGE, 'sh', '-c', write.join('; '));
    await docker('commit', '--change', 'ENTRYPOINT ["postgres"]', '--change', 'CMD []', 'made', DATABASE);
  });
  afterAll(() => harness?.down());

  it("runs on an engine whose containers cannot write to the test machine's system directories", async () => {
    const mounts = await harness.outer.docker(
      'run',
      '--rm',
      '-v',
      '/:/host',
      '--entrypoint=cat',
      NODE_IMAGES.newest,
      '/proc/mounts',
    );
    for (const point of ['/host', '/host/dev', '/host/usr']) expect(mounts).toMatch(new RegExp(` ${point} \\S+ ro,`));
  });

  it('contains the complete dump, is readable by restic itself, and discloses no secret', async () => {
    await database('shop_db', 'seq 1 5000');
    const { problem, made, backups } = await harness.work('shop_db', { kind: 'backup', way: 'postgres' });
    expect(problem).toBeNull();
    expect(backups).toEqual([made]);
    expect((await harness.restic('dump', made?.id ?? '', '/shop_db.sql')).split('\n')).toHaveLength(5_000);
    const seen = [await docker('inspect', 'skep-data'), await docker('logs', 'skep-data')].join();
    expect(seen).not.toContain('secret');
    await harness.end();
    expect(await harness.look()).toEqual({ ok: true, value: null });
  });

  it("gives the task's tools their password, but neither root privileges nor the repository keys", async () => {
    const tells = 'echo "$(id -u) $PGPASSWORD [$RESTIC_PASSWORD]" >&2; exit 1';
    await database('plain_db', tells, '-e', 'POSTGRES_PASSWORD_FILE=/password');
    expect(await harness.work('plain_db', { kind: 'backup', way: 'postgres' })).toEqual({ problem: '65533 hidden []' });
  });

  it('saves nothing if the dump fails or its task is killed', async () => {
    await database('bad_db', 'seq 1 5000; echo no such role >&2; exit 1');
    expect(await harness.work('bad_db', { kind: 'backup', way: 'postgres' })).toEqual({ problem: 'no such role' });
    await database('cut_db', 'seq 1 5000; exec sleep 1000');
    await harness.begin('cut_db', { kind: 'backup', way: 'postgres' });
    await eventually('it dumps', 20_000, async () => (await docker('top', 'skep-data')).includes('sleep 1000'));
    // PostgreSQL takes a process that ends there for a crash, and throws everybody out.
    expect(await docker('exec', 'cut_db', 'ps')).not.toContain('restic');
    await docker('kill', 'cut_db');
    expect((await harness.ended()).problem).toMatch('task exited');
    expect(await harness.restic('snapshots', '--json', '--host', 'bad_db', '--host', 'cut_db')).toBe('[]');
  });

  it('contains the volumes of a task with their ownership, and can be forgotten on request', async () => {
    await harness.task(
      'files',
      '-v',
      'pictures:/srv',
      RESTIC_IMAGE,
      'sh',
      '-c',
      'echo one >/srv/a; chown 7:8 /srv/a; exec sleep 1000',
    );
    const first = await harness.work('files', { kind: 'backup', way: 'files' });
    expect(first.problem).toBeNull();
    expect(await harness.restic('ls', '-l', first.made?.id ?? '')).toMatch(/ 7 +8 +4 .* \/data\/pictures\/a/);
    const second = await harness.work('files', { kind: 'backup', way: 'files' });
    expect(second.backups).toHaveLength(2);
    const left = await harness.work('files', { kind: 'forget', backups: [first.made?.id ?? ''] });
    expect(left).toEqual({ problem: null, backups: [second.made] });
  });

  it('restores files while they are not in use, and can undo the restore', async () => {
    await docker(
      'run',
      '--rm',
      '-v',
      'notes:/srv',
      RESTIC_IMAGE,
      'sh',
      '-c',
      'echo one >/srv/a; chown 7:8 /srv; chmod 750 /srv',
    );
    const sources = ['notes'];
    const seen = () =>
      docker('run', '--rm', '-v', 'notes:/srv', RESTIC_IMAGE, 'sh', '-c', 'cat /srv/*; stat -c "%u %g %a" /srv');
    await harness.work('notes', { kind: 'copy', sources, round: 'first' });
    const { made, problem } = await harness.work('notes', { kind: 'backup', way: 'files', sources });
    expect(problem).toBeNull();
    await harness.task(
      'notes',
      '-v',
      'notes:/srv',
      RESTIC_IMAGE,
      'sh',
      '-c',
      'echo two >/srv/a; echo new >/srv/b; exec sleep 1000',
    );
    const restore = {
      kind: 'restore',
      way: 'files',
      backup: made?.id ?? '',
      sources,
      mark: '_before_1',
      bytes: 4,
    } as const;
    expect((await harness.work('notes', restore)).problem).toBe('notes still uses notes');
    expect((await harness.work('notes', { ...restore, isAhead: true })).problem).toBeNull();
    await docker('rm', '-f', 'notes');
    // All is there by now.
    await docker('pause', 'store');
    expect((await harness.work('notes', restore)).problem).toBeNull();
    expect(await seen()).toBe('one\n7 8 750');
    const undo = { kind: 'undo', way: 'files', sources, before: '_before_1', mark: '_before_2' } as const;
    expect((await harness.work('notes', undo)).problem).toBeNull();
    expect(await seen()).toBe('two\nnew\n7 8 750');
    await docker('unpause', 'store');
  });

  it('reports in one sentence why it could not start', async () => {
    expect((await harness.work('gone', { kind: 'backup', way: 'files' })).problem).toBe(
      'no task of gone is running on the node',
    );
  });
});
