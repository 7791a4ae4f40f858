import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { DataResult } from '../../src/model/data/data-work.ts';
import { TAG } from '../../src/model/data/snapshot.ts';
import { isoTime } from '../../src/model/iso-time.ts';
import { saveSnapshotStep, UNKNOWN_SNAPSHOT } from '../../src/model/problems/save-snapshot.ts';
import { localDataOf } from '../../src/providers/swarm/list-local-data.ts';
import { type BackupHarness, PASSWORD, RESTIC_IMAGE, startBackupHarness } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { runAdvice } from '../support/run-advice.ts';

/** Counts in a memory-mapped file until its input ends, and prints the last number. Only a write to a clean page changes the mtime. */
const MMAP_WRITER = `
import mmap, select, sys
with open(sys.argv[1], 'r+b') as file, mmap.mmap(file.fileno(), 0) as page:
    count = 0
    while not select.select([sys.stdin], [], [], 0.02)[0]:
        count += 1
        page[:8] = b'%08d' % count
print('%08d' % count, end='')`;

/** One engine is both nodes: the copy arrives in the volume that it came from, and replaces the original. */
describe('the copies of a move', () => {
  let harness: BackupHarness;
  beforeAll(async () => {
    harness = await startBackupHarness('copies');
    Object.assign(harness.port.ref, { swarm: 'one' });
  });
  afterAll(() => harness?.down());

  const sources = ['db'];
  const copy = (round: 'first' | 'again' | 'last') => ({ kind: 'copy', sources, round }) as const;
  const receive = ({ copied }: DataResult) =>
    ({
      kind: 'restore',
      way: 'files',
      backup: copied?.id ?? '',
      bytes: 1,
      sources,
      mark: '_before_1',
      isOfMove: true,
    }) as const;
  const idOf = (name: string) => harness.docker('inspect', '-f', '{{.Id}}', name).catch(() => '');
  const snapshotTags = async (): Promise<readonly string[]> =>
    JSON.parse(await harness.restic('snapshots', '--json', '--no-lock')).map(({ tags }: { tags: string[] }) =>
      tags.join(),
    );

  it('include writes through mmap that change no timestamp, when standby containers make the final copy', async () => {
    await harness.docker('volume', 'create', 'db');
    const file = join(await harness.volumeDirectory('db'), 'counter');
    await writeFile(file, '00000000');
    const writer = spawn('python3', ['-c', MMAP_WRITER, file]);
    onTestFinished(() => void writer.kill());
    const copied = await harness.work('db', copy('first'));
    // As part of a move, this download would first take the original out of the volume.
    const { isOfMove: _, ...download } = receive(copied);
    expect(await harness.work('db', { ...download, isAhead: true })).toEqual({ problem: null });

    harness.prepare('db', copy('last'));
    await eventually('restic is waiting with its lock', 60_000, () =>
      harness.restic('list', 'locks', '--no-lock', '-q'),
    );
    const standby = await idOf('skep-data-standby');
    writer.stdin.end();
    const [lastCount] = await once(writer.stdout, 'data');
    const final = await harness.work('db', copy('last'));
    expect(await idOf('skep-data')).toBe(standby);

    // The standby container does not know the final snapshot yet.
    harness.prepare('db', receive(copied));
    expect(await harness.work('db', receive(final))).toEqual({ problem: null });
    expect(await readFile(file, 'utf8')).toBe(String(lastCount));
  });

  it('do not include a final one while a container uses the volume, although its standby container was ready', async () => {
    harness.prepare('db', copy('last'));
    await eventually('the standby container exists', 60_000, () => idOf('skep-data-standby'));
    await harness.task('late', '-v', 'db:/data', RESTIC_IMAGE, 'sleep', '600');
    expect(await harness.work('db', copy('last'))).toMatchObject({ isInUse: true });
    await harness.docker('rm', '-f', 'late');
  });

  it("are removed at the end, except the final one and those of another swarm, and the old data leaves the application's directory", async () => {
    const final = 'cluster=prod,way=files,moving,final-copy=one';
    expect(await snapshotTags()).toEqual(['cluster=prod,moving,swarm=one', final]);
    for (const days of [6, 8]) {
      const time = isoTime(Date.now() - days * 86_400_000)
        .slice(0, 19)
        .replace('T', ' ');
      await harness.restic('backup', '--host', 'db', '--time', time, '--tag', `${final},days=${days}`, '/entry');
    }
    await harness.restic('backup', '--host', 'db', '--tag', 'cluster=prod,moving,swarm=two', '/entry');
    const volume = 'skep-replaced-db_moved_1-0';
    await harness.docker('run', '-d', '--name', 'job', '-v', 'db:/data', RESTIC_IMAGE, 'sleep', '600');
    expect(await harness.work('db', { kind: 'aside', sources, mark: '_moved_1' })).toMatchObject({ isInUse: true });
    expect(await harness.docker('volume', 'ls', '-q')).not.toContain(volume);
    await harness.docker('rm', '-f', 'job');
    expect(await harness.work('db', { kind: 'aside', sources, mark: '_moved_1' })).toEqual({
      problem: null,
      replaced: [volume],
    });
    expect(await snapshotTags()).toEqual([`${final},days=6`, final, 'cluster=prod,moving,swarm=two']);
    const list = (name: string) =>
      harness.docker('run', '--rm', '-v', `${name}:/data`, RESTIC_IMAGE, 'ls', '-A', '/data');
    expect([await list('db'), await list(volume)]).toEqual(['', '.skep_before_1\ncounter']);
  });

  it('leave a final one that survives a pruning, and that the printed command saves', async () => {
    const { backups = [] } = await harness.work('db', { kind: 'forget', backups: [] });
    const { id = '', marks } = backups.at(-1) ?? {};
    expect(marks).toEqual([TAG.moving, TAG.finalCopy('one')]);
    const env = ['-e', `RESTIC_PASSWORD=${PASSWORD}`, '-e', `RESTIC_REPOSITORY=${harness.port.store.to}`];
    const inRestic = (script: string) =>
      harness.docker(
        'run',
        '--rm',
        '--network',
        'host',
        ...env,
        '-v',
        'saved:/volume',
        RESTIC_IMAGE,
        'sh',
        '-ec',
        script,
      );
    const counter = await readFile(
      join(await harness.volumeDirectory('skep-replaced-db_moved_1-0'), 'counter'),
      'utf8',
    );
    const save = (line: string) => inRestic(`${line.replace('DIRECTORY', '/saved')} >&2; cat /saved/data/db/counter`);
    expect(await runAdvice([saveSnapshotStep('', id)], ON_SERVER.saveSnapshot(id), save)).toBe(counter);
    const listing = await runAdvice([saveSnapshotStep('', UNKNOWN_SNAPSHOT)], ON_SERVER.listFinalCopies(), inRestic);
    expect([listing.includes(id.slice(0, 8)), listing.includes('swarm=two')]).toEqual([true, false]);
    // The manual's command that fills a volume.
    const fill = `directory=/volume; find "\${directory:?}" -mindepth 1 -maxdepth 1 -exec rm -r {} + && restic restore ${id}:/data/db --verify --target "$directory"`;
    expect(await inRestic(`touch /volume/older; ${fill} >&2; test ! -e /volume/older; cat /volume/counter`)).toBe(
      counter,
    );
  });

  it('can be swapped back in by a service that shares the volume, which keeps the current data', async () => {
    const inVolume = (name: string, script: string) =>
      harness.docker('run', '--rm', '-v', `${name}:/data`, RESTIC_IMAGE, 'sh', '-c', `cd /data && ${script}`);
    const counter = await inVolume('skep-replaced-db_moved_1-0', 'chmod 750 . && cat counter');
    await inVolume('db', 'echo other >restored');
    const swap = { kind: 'swap', sources, mark: '_before_2', undoes: '_moved_1' } as const;
    const result = { problem: null, replaced: ['skep-replaced-sharer_before_2-0'] };
    expect(await harness.work('sharer', { ...swap, undoes: '_moved_0' })).toMatchObject({ isUnchanged: true });
    expect(await harness.work('sharer', swap)).toEqual(result);
    // A repeated request changes nothing.
    expect(await harness.work('sharer', { ...swap, mark: '_before_3' })).toEqual(result);
    expect(await inVolume('db', 'ls -A && stat -c %a . && cat counter')).toBe(`counter\n750\n${counter}`);
    expect(await inVolume('skep-replaced-sharer_before_2-0', 'cat restored')).toBe('other');
    expect(await harness.docker('volume', 'ls', '-q')).not.toContain('_moved_');

    const undo = { ...swap, mark: '_before_4', undoes: '_before_2' };
    expect(await harness.work('sharer', undo)).toMatchObject({ problem: null });
    expect(await inVolume('db', 'ls -A')).toBe('restored');
  });

  it('label the volume that they create, unlike a task that creates it again', async () => {
    const ofFresh = { sources: ['fresh'] };
    const task = (...command: string[]) => harness.docker('run', '--rm', '-v', 'fresh:/data', RESTIC_IMAGE, ...command);
    const listed = async () => {
      const volume = JSON.parse(await harness.docker('volume', 'inspect', 'fresh'));
      return localDataOf(volume, [])[0];
    };
    await task('touch', '/data/row');
    const copied = await harness.work('fresh', { ...copy('first'), ...ofFresh });
    await harness.end();
    await harness.docker('volume', 'rm', 'fresh');
    for (const round of [{ isAhead: true }, {}] as const)
      expect(await harness.work('fresh', { ...receive(copied), ...ofFresh, ...round })).toEqual({ problem: null });
    await harness.end();
    expect(await task('ls', '/data')).toBe('row');
    expect(await listed()).toEqual({ kind: 'volume', name: 'fresh', writers: [], isReceived: true });

    await harness.docker('volume', 'rm', 'fresh');
    expect(await task('ls', '/data')).toBe('');
    expect(await listed()).toEqual({ kind: 'volume', name: 'fresh', writers: [] });
  });

  it('deliver hard-linked files that change between the rounds intact, and still linked', async () => {
    await harness.docker('volume', 'create', 'links');
    const ofLinks = { sources: ['links'] };
    const inVolume = (script: string) =>
      harness.docker('run', '--rm', '-v', 'links:/data', '-w', '/data', RESTIC_IMAGE, 'sh', '-ec', script);
    const describeFiles = () =>
      inVolume(`for name in grows/* grows.link split* same*; do sha256sum "$name"; stat -c %h "$name"; done`);
    async function copyAhead(round: 'first' | 'again'): Promise<void> {
      const copied = await harness.work('links', { ...copy(round), ...ofLinks });
      const { isOfMove: _, ...download } = receive(copied);
      const action = { ...(round === 'first' ? download : receive(copied)), ...ofLinks, isAhead: true } as const;
      // A move's download first takes the original out of the volume, so it is hidden meanwhile.
      await inVolume('mkdir lost+found; mv grows* split* same* lost+found');
      expect(await harness.work('links', action)).toEqual({ problem: null });
      await inVolume('mv lost+found/* .; rmdir lost+found');
    }
    await inVolume(`mkdir grows; for name in grows/file split same; do head -c 16777216 /dev/urandom >$name; done
      ln grows/file grows.link; ln grows/file 'grows/two
lines'; ln split split.link; ln same same.link`);
    await copyAhead('first');
    await inVolume('head -c 8192 /dev/urandom >>grows/file');
    await copyAhead('again');
    await inVolume('echo more >>grows/file; cp split longer; echo more >>longer; mv longer split');
    const expected = await describeFiles();

    const final = await harness.work('links', { ...copy('last'), ...ofLinks });
    await inVolume('rm -r grows* split* same*');
    expect(await harness.work('links', { ...receive(final), ...ofLinks })).toEqual({ problem: null });
    expect(await describeFiles()).toBe(expected);
  });
});
