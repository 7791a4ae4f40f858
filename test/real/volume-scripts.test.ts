import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { FilesRestore } from '../../src/model/data/data-work.ts';
import type { ScriptJob } from '../../src/providers/swarm/data/job.ts';
import { moveJob } from '../../src/providers/swarm/data/move-jobs.ts';
import { KILLED, type ScriptSandbox, startScriptSandbox } from '../support/engine/script-sandbox.ts';
import { aScriptedNode } from '../support/engine/scripted-node.ts';

/** The scripts of moves and of skep 0.6's restores, with a stub for restic. test/long/move-copies.test.ts runs them with BusyBox and restic. */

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
case $1 in *.skep_probe_*) exec mv "$@" ;; esac
for to; do :; done
while [ $# -gt 1 ]; do
  read -r count <"$ROOT/count"; echo $((count + 1)) >"$ROOT/count"
  [ "$count" != "$DIES_AT" ] || kill -9 $MAIN
  [ "$count" -lt "$DIES_AT" ] || exit 1
  mv $how "$1" "$to"; shift
done`;
/** `restic FLAGS restore ID --target DIRECTORY --include PATH --delete`. Other commands do nothing. */
const RESTIC = `#!/bin/sh
while [ "\${1#--}" != "$1" ]; do shift; done
[ "$1" = restore ] && [ -d "$ROOT/store/$2" ] || exit 0
rm -rf "$4$6"; mkdir -p "$4$6"; cp -a "$ROOT/store/$2/." "$4$6"`;
/** A failing sleep ends the scripts' background watchers. */
const COMMANDS = { mv: MV, restic: RESTIC, sync: '#!/bin/sh', sleep: '#!/bin/sh\nexit 1' };

let sandbox: ScriptSandbox;
beforeAll(async () => {
  sandbox = await startScriptSandbox('vol-scripts');
});
afterAll(() => sandbox?.down());

function aVolume(has: Files = OLD) {
  const root = sandbox.createDirectory();
  const volume = join(root, 'data/v');
  const put = (files: Files): void => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text, { mode: 0o755 });
    }
  };
  put({ ...within('bin', COMMANDS), ...within('store/one', NEW), 'store/two/a': 'two', ...within('data/v', has) });
  const replaced = join(root, 'volumes/replaced/_data');
  mkdirSync(replaced, { recursive: true });
  function runScript({ script, variables, release }: ScriptJob, diesAt: number) {
    put({ count: '0\n' });
    const paths = { SKEP_DATA: `${root}/data`, SKEP_SOURCES: volume, TMPDIR: root, ROOT: root };
    const env = { ...variables, ...paths, DIES_AT: String(diesAt) };
    const input = release === undefined ? '' : `${release}\n`;
    return sandbox.run('export MAIN=$$; exec sh "$0" 4<&0', script, { env, wrappers: `${root}/bin`, input });
  }
  const run = async (act: FilesRestore | typeof UNDO, diesAt = 1_000) =>
    runScript(await moveJob(act, aScriptedNode().context), diesAt);
  const finishMove = (diesAt = 1_000) =>
    runScript(
      {
        script: 'retire-volumes.sh',
        variables: { SKEP_HOST: root, SKEP_PAIRS: '/data/v\t/volumes/replaced/_data', SKEP_IS_OVER: '1' },
      },
      diesAt,
    );
  /** Without skep's own temporary files. */
  const files = (directory = volume): Files =>
    Object.fromEntries(
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .filter((one) => one.isFile() && !one.name.startsWith('.skep_') && !one.parentPath.includes('.skep_unused'))
        .map((one) => join(one.parentPath, one.name))
        .map((path) => [relative(directory, path), readFileSync(path, 'utf8')]),
    );
  return {
    run,
    finishMove,
    files,
    replacedFiles: () => files(replaced),
    isIncomplete: () => existsSync(join(replaced, '.skep_incomplete')),
    entries: () => readdirSync(volume),
    write: (more: Files) => put(within('data/v', more)),
    remove: (path: string) => rmSync(join(volume, path), { recursive: true }),
    has: (path: string) => existsSync(join(volume, path)),
  };
}

describe('a file restore', () => {
  // The last one: it is not killed, and simply runs twice.
  it.each([0, 1, 2, 3, 4, 5, 6, 7, 8])(
    'preserves the previous data when it is killed at rename %i and run again',
    async (at) => {
      const { run, files } = aVolume();
      expect((await run(RESTORE, at)).status).toBe(at < 8 ? KILLED : 0);
      expect((await run(RESTORE)).status).toBe(0);
      expect(files()).toEqual({ ...NEW, ...within('.skep_before_1', OLD) });
    },
  );

  it.each([1, 6])('preserves what the service wrote after the restore was killed at rename %i', async (at) => {
    const { run, files, write, has } = aVolume();
    await run(RESTORE, at);
    const missing = ['a', 'd/b', 'only'].filter((path) => !has(path));
    write(Object.fromEntries(missing.map((path) => [path, 'between'])));
    expect((await run(RESTORE)).status).toBe(0);
    expect(files()).toMatchObject(NEW);
    const count = (text: string) => Object.values(files()).filter((one) => one === text).length;
    expect([count('old'), count('between')]).toEqual([3, missing.length]);
  });

  it('preserves the previous data when a move restores its final copy twice', async () => {
    const { run, files } = aVolume();
    for (const backup of ['one', 'two']) expect((await run({ ...RESTORE, backup, isOfMove: true })).status).toBe(0);
    expect(files()).toEqual({ a: 'two', ...within('.skep_before_1', OLD), ...within('.skep_before_1_2', NEW) });
  });

  it('restores the requested backup, regardless of earlier restores', async () => {
    const { run, files } = aVolume();
    for (const backup of ['one', 'two']) await run({ ...RESTORE, backup, isAhead: true });
    await run(RESTORE);
    expect(files()).toEqual({ ...NEW, ...within('.skep_before_1', OLD) });
  });

  it('changes nothing when the backup does not contain the volume', async () => {
    const { run, files } = aVolume();
    const { status, stderr } = await run({ ...RESTORE, backup: 'other' });
    expect([status, stderr]).toEqual([1, expect.stringContaining('the snapshot contains none of the volumes')]);
    expect(files()).toEqual(OLD);
  });

  it('preserves data left by a skep 0.6 move, which may be newer than any backup', async () => {
    const { run, files } = aVolume(within('.skep_moved_1', OLD));
    await run({ ...RESTORE, isAhead: true });
    await run(RESTORE);
    expect(files()).toEqual({ ...NEW, ...within('.skep_moved_1', OLD) });
  });
});

describe('undoing a file restore', () => {
  it.each([0, 2, 3, 5, 7])('preserves both versions when it is killed at rename %i and run again', async (at) => {
    const { run, files } = aVolume();
    await run(RESTORE);
    await run(UNDO, at);
    expect((await run(UNDO)).status).toBe(0);
    expect(files()).toEqual({ ...OLD, ...within('.skep_before_2', NEW) });
  });

  it('does not claim that nothing changed when a rename fails halfway', async () => {
    const { run } = aVolume();
    await run(RESTORE);
    // The wrapper fails every rename when the count is already past this number.
    const failed = await run(UNDO, -1);
    expect([failed.status, failed.stdout]).toEqual([1, expect.stringContaining('"isCut":true')]);
  });

  it('ignores a later restore that did not complete', async () => {
    const { run, files } = aVolume();
    await run(RESTORE);
    await run({ ...RESTORE, backup: 'two', mark: '_before_3', isAhead: true });
    await run(UNDO);
    expect(files()).toMatchObject(OLD);
  });

  it('reports an error when the replaced data has been removed', async () => {
    const { run, files, remove } = aVolume();
    await run(RESTORE);
    remove('.skep_before_1');
    expect((await run(UNDO)).stderr).toMatch('no volume of the service has the directory .skep_before_1');
    expect(files()).toEqual(NEW);
  });
});

describe('the cleanup after a move', () => {
  it.each([0, 1, 2, 3])(
    'empties the old volume into replaced data when it is killed at rename %i and run again',
    (at) => {
      const before = { ...OLD, '.skep_moved_1/a': 'left by skep 0.6' };
      const { finishMove, entries, replacedFiles, isIncomplete } = aVolume({ ...before, '.skep_copying': '' });
      expect([finishMove(at).status, isIncomplete()]).toEqual([KILLED, true]);
      expect(finishMove()).toMatchObject({ status: 0, stdout: expect.stringContaining('"replaced":["replaced"]') });
      expect([entries(), isIncomplete()]).toEqual([[], false]);
      expect(replacedFiles()).toEqual(before);
    },
  );

  it('keeps both files when a container has reused a name after an interrupted run', () => {
    const { finishMove, write, replacedFiles } = aVolume({ a: 'old' });
    finishMove();
    write({ a: 'later' });
    expect(finishMove().status).toBe(0);
    expect(Object.values(replacedFiles()).sort()).toEqual(['later', 'old']);
  });

  it('leaves nothing on the destination of a canceled move', async () => {
    const { run, finishMove, entries, remove } = aVolume({ a: '' });
    remove('a');
    await run({ ...RESTORE, isAhead: true, isOfMove: true });
    expect(finishMove().stdout).toMatch(
      /^{"deleteDirectory":.*\/v\/.skep_trash_\w+",.*\n{"removeVolume":"replaced"}\n$/,
    );
    expect(entries()).toEqual([expect.stringMatching(/^.skep_trash_/)]);
  });
});
