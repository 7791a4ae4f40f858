import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DataAct, FilesRestore } from '../../src/model/data/data-work.ts';
import { asideScript, filesRestoreScript, filesUndoScript } from '../../src/providers/swarm/data/volume-scripts.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** The scripts in a shell of this machine, on a folder. `test/real/backups.test.ts` has them with busybox and restic. */

type Files = Readonly<Record<string, string>>;

const OLD = { a: 'old', 'd/b': 'old', only: 'old' };
const NEW = { a: 'new', 'd/b': 'new' };
const RESTORE = { kind: 'restore', way: 'files', backup: 'one', sources: ['v'], mark: '_before_1', bytes: 0 } as const;
const UNDO = { kind: 'undo', way: 'files', sources: ['v'], before: '_before_1', mark: '_before_2' } as const;

const within = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]));

/** Renames one at a time, and kills the script before the one with the number `DIES_AT`. */
const MV = `#!/bin/sh
PATH=\${PATH#*:}
how=; [ "$1" != -n ] || { how=-n; shift; }
for to; do :; done
while [ $# -gt 1 ]; do
  read -r count <"$ROOT/count"; echo $((count + 1)) >"$ROOT/count"
  [ "$count" != "$DIES_AT" ] || kill -9 $MAIN
  [ "$count" -lt "$DIES_AT" ] || exit 1
  mv $how "$1" "$to"; shift
done`;
/** `store restore ID --target FOLDER --include PATH`, as restic with `--delete`. */
const STORE = `export MAIN=$$
contact() { :; }
sync() { :; }
store() { [ ! -d "$ROOT/store/$2" ] || { rm -rf "$4$6"; mkdir -p "$4$6"; cp -a "$ROOT/store/$2/." "$4$6"; }; }
`;

function aVolume(has: Files = OLD) {
  const root = mkdtempSync(join(tmpdir(), 'skep-volume-'));
  onTestFinished(() => removeFolder(root));
  const volume = join(root, 'data/v');
  const put = (files: Files): void => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text, { mode: 0o755 });
    }
  };
  put({ 'bin/mv': MV, ...within('store/one', NEW), 'store/two/a': 'two', ...within('data/v', has) });
  function run(act: Extract<DataAct, { kind: 'aside' }> | FilesRestore | typeof UNDO, diesAt = 1_000) {
    const script =
      act.kind === 'aside'
        ? asideScript(act.sources, act.mark)
        : act.kind === 'undo'
          ? filesUndoScript(act)
          : filesRestoreScript(act);
    put({ count: '0\n' });
    const env = { ROOT: root, DIES_AT: String(diesAt), PATH: `${root}/bin:${process.env.PATH}` };
    return spawnSync('sh', ['-c', STORE + script.replaceAll("'/data/", `'${root}/data/`)], { env, encoding: 'utf8' });
  }
  /** Without skep's own small files. */
  const files = (): Files =>
    Object.fromEntries(
      readdirSync(volume, { recursive: true, withFileTypes: true })
        .filter((one) => one.isFile() && !one.name.startsWith('.skep_'))
        .map((one) => join(one.parentPath, one.name))
        .map((path) => [relative(volume, path), readFileSync(path, 'utf8')]),
    );
  return {
    run,
    files,
    write: (more: Files) => put(within('data/v', more)),
    remove: (path: string) => rmSync(join(volume, path), { recursive: true }),
    has: (path: string) => existsSync(join(volume, path)),
  };
}

describe('a restore of files', () => {
  // The last one: it is not killed, and simply runs twice.
  it.each([0, 1, 2, 3, 4, 5, 6, 7])('keeps what was there when it is killed at renaming %i and begun again', (at) => {
    const { run, files } = aVolume();
    expect(run(RESTORE, at).signal).toBe(at < 7 ? 'SIGKILL' : null);
    expect(run(RESTORE).status).toBe(0);
    expect(files()).toEqual({ ...NEW, ...within('.skep_before_1', OLD) });
  });

  it.each([1, 6])('keeps what the service wrote after it was killed at renaming %i', (at) => {
    const { run, files, write, has } = aVolume();
    run(RESTORE, at);
    const missing = ['a', 'd/b', 'only'].filter((path) => !has(path));
    write(Object.fromEntries(missing.map((path) => [path, 'between'])));
    expect(run(RESTORE).status).toBe(0);
    expect(files()).toMatchObject(NEW);
    const count = (text: string) => Object.values(files()).filter((one) => one === text).length;
    expect([count('old'), count('between')]).toEqual([3, missing.length]);
  });

  it('keeps what was there when a move brings its last copy a second time', () => {
    const { run, files } = aVolume();
    for (const backup of ['one', 'two']) expect(run({ ...RESTORE, backup, isOfMove: true }).status).toBe(0);
    expect(files()).toEqual({ a: 'two', ...within('.skep_before_1', OLD), ...within('.skep_before_1_2', NEW) });
  });

  it('brings the backup that is asked for, whichever were brought before', () => {
    const { run, files } = aVolume();
    for (const backup of ['one', 'two']) run({ ...RESTORE, backup, isAhead: true });
    run(RESTORE);
    expect(files()).toEqual({ ...NEW, ...within('.skep_before_1', OLD) });
  });

  it('changes nothing when the backup does not have the volume', () => {
    const { run, files } = aVolume();
    const { status, stderr } = run({ ...RESTORE, backup: 'other' });
    expect([status, stderr]).toEqual([1, 'nothing was changed: the backup has no v\n']);
    expect(files()).toEqual(OLD);
  });

  it('leaves alone what a move left, which may be newer than any backup. Only the next move builds on that', () => {
    const { run, files, has } = aVolume();
    run({ kind: 'aside', sources: ['v'], mark: '_moved_1' });
    run({ ...RESTORE, isAhead: true });
    run(RESTORE);
    expect(files()).toEqual({ ...NEW, ...within('.skep_moved_1', OLD) });
    run({ ...RESTORE, backup: 'two', isAhead: true, isOfMove: true });
    expect(has('.skep_moved_1')).toBe(false);
  });
});

describe('a restore of files that is taken back', () => {
  it.each([0, 2, 3, 5, 7])('has both when it is killed at renaming %i and begun again', (at) => {
    const { run, files } = aVolume();
    run(RESTORE);
    run(UNDO, at);
    expect(run(UNDO).status).toBe(0);
    expect(files()).toEqual({ ...OLD, ...within('.skep_before_2', NEW) });
  });

  it('takes nothing of a later one that did not come to its end', () => {
    const { run, files } = aVolume();
    run(RESTORE);
    run({ ...RESTORE, backup: 'two', mark: '_before_3', isAhead: true });
    run(UNDO);
    expect(files()).toMatchObject(OLD);
  });

  it('says so when somebody has removed what was put aside', () => {
    const { run, files, remove } = aVolume();
    run(RESTORE);
    remove('.skep_before_1');
    expect(run(UNDO).stderr).toMatch('nothing was changed: no volume has a folder .skep_before_1');
    expect(files()).toEqual(NEW);
  });
});
