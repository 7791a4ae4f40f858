import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { PASSWORD } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { bind, type FileHarness, startFileHarness, succeeded, volume } from '../support/engine/file-harness.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { runAdvice } from '../support/run-advice.ts';

/** Backups of files with restic and BusyBox on one engine. test/long/file-backups.test.ts has more cases. */

let harness: FileHarness;
const host = mkdtempSync(join(tmpdir(), 'skep-binds-'));
beforeAll(async () => {
  harness = await startFileHarness('file-bak', { binds: [host] });
});
afterAll(async () => {
  await harness?.down();
  await removeFolder(host);
});

describe('a restore of files', () => {
  const [uploads, settings] = [join(host, 'up [1]'), join(host, 'settings.json')];
  const mounts = [volume('shop_media'), bind(uploads, '/uploads'), bind(settings, '/settings.json')];
  const sources = mounts.map(({ Source }) => Source);
  const contents = () => harness.sh('cat /srv/*.txt /uploads/* /settings.json; stat -c %u:%g:%a /srv', ...mounts);
  const [backedUp, changed] = ['one\none\none\n7:8:750', 'two\nnew\ntwo\ntwo\n0:0:755'];
  let snapshot: Snapshot;

  it('stages next to the running service, and swaps once the service has stopped', async () => {
    mkdirSync(uploads);
    writeFileSync(settings, '');
    const write = (text: string) => `echo ${text} | tee /srv/a.txt /uploads/a /settings.json`;
    await harness.sh(`${write('one')}; truncate -s 30M /srv/sparse; chown 7:8 /srv; chmod 750 /srv`, ...mounts);
    await harness.start('shop_web', mounts);
    snapshot = await harness.backUp('shop_web');
    await harness.sh(`${write('two')}; echo new >/srv/b.txt; chown 0:0 /srv; chmod 755 /srv`, ...mounts);
    const staged = await harness.stage('shop_web', snapshot, sources, '_before_1');
    expect(staged).toEqual({ problem: null, proof: { of: 'files', count: 4 } });
    const swap = { kind: 'swap', sources, mark: '_before_1' } as const;
    expect(await harness.work('shop_web', swap)).toEqual({ problem: 'shop_web still uses shop_media', isInUse: true });
    expect(await contents()).toBe(changed);

    await harness.docker('rm', '-f', 'shop_web');
    const { replaced = [] } = succeeded(await harness.work('shop_web', swap, { to: 'none', env: {} }));
    expect(await harness.work('shop_web', swap)).toEqual({ problem: null, replaced });
    expect(await contents()).toBe(backedUp);
    expect(await harness.sh('ls -A /srv; du -m /srv/sparse', ...mounts)).toMatch(/^a.txt\nsparse\n[01]\s/);
    const old = replaced.map((name, index) => volume(name, `/old/${index}`));
    expect(await harness.sh('cat /old/0/*.txt /old/1/a /old/2/settings.json', ...old)).toBe('two\nnew\ntwo\ntwo');
    expect(readdirSync(host).sort()).toEqual(['settings.json', 'up [1]', 'up [1].skep_shop_web_before_1']);
    expect(await harness.volumes('skep-staged')).toEqual([]);
  });

  it('can be undone, and so can the undo', async () => {
    succeeded(await harness.work('shop_web', { kind: 'swap', sources, mark: '_before_2', undoes: '_before_1' }));
    expect(await contents()).toBe(changed);
    succeeded(await harness.work('shop_web', { kind: 'swap', sources, mark: '_before_3', undoes: '_before_2' }));
    expect(await contents()).toBe(backedUp);
    expect((await harness.volumes('skep-re')).filter((name) => !name.includes('_before_3'))).toEqual([]);
  });

  it('lists replaced data, also that of skep 0.6 and of moves, and removes nothing else with it', async () => {
    const { data, ref, machine, store, signal } = harness.port;
    const query = { image: store.image, binds: [uploads] };
    const list = async () => {
      const listed = await data.listReplaced(ref, machine, query, signal);
      return listed.ok ? listed.value : expect.unreachable(JSON.stringify(listed));
    };
    await harness.sh(
      'mkdir /srv/.skep_before_20260102_030405 /uploads/.skep_moved_1; touch /uploads/.skep_moved_1/x',
      ...mounts,
    );
    const found = await list();
    expect(found).toMatchObject([
      { origin: 'restore', service: 'shop_web', copies: sources.map((source) => ({ source })) },
      { origin: 'move', copies: [{ location: uploads, directory: '.skep_moved_1' }] },
      { origin: 'restore', at: Date.UTC(2026, 0, 2, 3, 4, 5), copies: [{ location: 'shop_media' }] },
    ]);
    const command = ON_SERVER.listFiles(uploads, '.skep_moved_1', store.image);
    const inShell = async (line: string) =>
      execFileSync('sh', ['-c', line], { env: { ...process.env, DOCKER_HOST: harness.dockerHost }, encoding: 'utf8' });
    expect(await runAdvice(command, ON_SERVER.listFiles(uploads, '.skep_moved_1', store.image), inShell)).toMatch(
      / x\n$/,
    );
    for (const { key } of found)
      expect(await data.removeReplaced(ref, machine, query, key, signal)).toMatchObject({ ok: true });
    expect([await list(), await harness.volumes('skep-re'), await contents()]).toEqual([[], [], backedUp]);
    expect(readdirSync(host).sort()).toEqual(['settings.json', 'up [1]']);
    const undo = await harness.work('shop_web', { kind: 'swap', sources, mark: '_before_9', undoes: '_before_3' });
    expect(undo).toEqual({ problem: expect.stringContaining('cannot be undone'), isUnchanged: true });
  });

  it("creates another service's volumes as Docker would, but not before the swap", async () => {
    const disk = join(host, 'disk');
    mkdirSync(disk);
    const Labels = { 'com.docker.stack.namespace': 'test' };
    const DriverConfig = { Options: { type: 'none', o: 'bind', device: disk } };
    const targets = [
      { ...volume('test_a'), VolumeOptions: { Labels } },
      { ...volume('test_b', '/uploads'), VolumeOptions: { DriverConfig } },
    ];
    harness.declare('test_web', ...targets);
    const act = { sources: ['test_a', 'test_b'], mark: '_before_4' };
    const full = await harness.stage('test_web', { ...snapshot, bytes: 1e15 }, act.sources, act.mark);
    expect(full.problem).toMatch('not enough disk space');
    expect((await harness.work('test_web', { kind: 'swap', ...act })).isUnchanged).toBe(true);
    succeeded(await harness.work('test_web', { kind: 'discard', ...act }));
    // A volume with driver options only refers to storage elsewhere, and must exist before that can be inspected.
    expect([await harness.volumes('test_'), readdirSync(disk)]).toEqual([['test_b'], []]);

    const { caveat } = succeeded(await harness.stage('test_web', snapshot, act.sources, act.mark));
    expect(caveat).toMatch('settings.json, which is not restored');
    expect(await harness.work('test_web', { kind: 'swap', ...act })).toEqual({
      problem: null,
      replaced: [],
      caveat: expect.stringContaining('The node has no GNU cp'),
    });
    expect(await harness.sh('cat /srv/a.txt; stat -c %u:%g:%a /srv', ...targets)).toBe('one\n7:8:750');
    expect([readdirSync(disk), readFileSync(join(disk, 'a'), 'utf8')]).toEqual([['a'], 'one\n']);
    expect(JSON.parse(await harness.docker('volume', 'inspect', '-f', '{{json .Labels}}', 'test_a'))).toEqual(Labels);
  });
});

describe('a SQLite database', () => {
  it('is restored intact from a frozen backup under writes, and the service resumes', async () => {
    await harness.startSqlite('notes', 10_000);
    const snapshot = await harness.backUp('notes', { freeze: true });
    expect(await harness.isFrozen('notes')).toBe(false);
    expect(await harness.prove('notes', snapshot)).toEqual({ problem: null, proof: expect.anything() });
  });

  it('resumes when the data container is killed during the pause', async () => {
    await harness.begin('notes', { kind: 'backup', way: 'files', freeze: true });
    await eventually('the watchdog runs', 20_000, () => harness.docker('exec', 'skep-data-thaw', 'ls', '/freeze/pipe'));
    await eventually('the data container runs', 20_000, () => harness.docker('exec', 'skep-data', 'echo', 'up'));
    // Stops the data container's restic as soon as the pause starts, so that the pause lasts.
    const stall =
      'until [ -e /freeze/armed ] && grep -qs "paren[t]" /proc/*/cmdline; do sleep 0.05; done; killall -STOP restic';
    await harness.docker('exec', 'skep-data', 'sh', '-c', stall);
    expect(await harness.isFrozen('notes')).toBe(true);
    await harness.docker('kill', 'skep-data');
    await eventually('it resumes', 5_000, async () => !(await harness.isFrozen('notes')));
    expect((await harness.ended()).isCut).toBe(true);
    await harness.docker('rm', '-f', 'notes');
  });

  it('is reported by a plain backup, fails the restore test if it is corrupt, and can still be restored', async () => {
    const damage = 'dd if=/dev/urandom of=/srv/app.db bs=4096 seek=100 count=4 conv=notrunc';
    await harness.sh(`sqlite3 /srv/app.db 'pragma wal_checkpoint'; ${damage}; touch /srv/dump.rdb`, volume('notes'));
    await harness.start('notes', [volume('notes')]);
    const { made, databaseFiles } = await harness.work('notes', { kind: 'backup', way: 'files' });
    expect(databaseFiles).toEqual([
      { engine: 'SQLite', path: 'notes/app.db' },
      { engine: 'Redis', path: 'notes/dump.rdb' },
    ]);
    expect((await harness.prove('notes', made as Snapshot)).problem).toMatch('notes/app.db is corrupt');
    succeeded(await harness.stage('notes', made as Snapshot, ['notes'], '_before_5'));
  });
});

describe('the repository', () => {
  const list = (changes: object, of = 'prod') => {
    const { data, ref, machine, store, signal } = harness.port;
    return data.list(ref, machine, of, { ...store, ...changes }, signal);
  };

  it('is listed, or reported as missing', async () => {
    const listed = await list({});
    expect(listed.ok && listed.value.snapshots.map(({ service }) => service)).toEqual(['shop_web', 'notes', 'notes']);
    const missing = await list({ to: `${harness.port.store.to}other/` });
    expect(missing).toEqual({ ok: true, value: { hasRepository: false, snapshots: [] } });
  });

  it('opens with the password as skep 0.6 changed it, and with no other', async () => {
    const env = { RESTIC_PASSWORD: 'wrong' };
    expect(await list({ env })).toMatchObject({ problem: { detail: expect.stringMatching(/^wrong password/) } });
    const result = await harness.work('notes', { kind: 'backup', way: 'files' }, { env, legacyPassword: PASSWORD });
    expect(result).toMatchObject({ problem: null, usedLegacyPassword: true });
  });
});
