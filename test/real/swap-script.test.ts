import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { areaTable, type Journal } from '../../src/providers/swarm/data/journal.ts';
import { resultOf } from '../../src/providers/swarm/data/result.ts';
import { type ScriptSandbox, startScriptSandbox } from '../support/engine/script-sandbox.ts';

/** Runs the scripts on a directory that stands for a node. test/long/file-restores.test.ts runs them as the controller does. */

type Files = Readonly<Record<string, string>>;

const OLD = { a: 'old', 'd/b': 'old', '.only': 'old' };
const NEW = { a: 'new', 'd/b': 'new' };
/** The commands at which a script is killed. */
const KILL_POINTS = ['mv', 'cp'];
/** The long run also tries the other commands that change anything. */
const MORE_KILL_POINTS = process.env.SKEP_TEST_LONG ? ['rmdir', 'mkdir', 'touch', 'chown', 'chmod'] : [];

/** Counts the calls, renames one entry at a time, and kills the script or fails at the call numbered AT. */
const WRAPPER = `#!/bin/sh
PATH=\${PATH#*:}
case "$*" in *.skep_probe_*) exec "\${0##*/}" "$@" ;; esac
step() {
  read -r count <"$SKEP_HOST/count"; echo $((count + 1)) >"$SKEP_HOST/count"
  [ -z "$FAILS" ] || case "$*" in *"$FAILS"*) exit 1 ;; *) return ;; esac
  [ "$count" -lt "$AT" ] || { kill -9 $MAIN; exit 1; }
}
if [ "\${0##*/} $1" != 'mv -n' ]; then step "$@"; exec "\${0##*/}" "$@"; fi
shift; for to; do :; done
while [ $# -gt 1 ]; do step "$1"; mv -n "$1" "$to"; shift; done`;

const NO_RENAME = 'mktemp() { case "$*" in *.skep_probe_*) false ;; *) command mktemp "$@" ;; esac; };';

interface Faults {
  readonly killedAt?: number;
  /** A command fails if its arguments contain this text. */
  readonly fails?: string;
}

let sandbox: ScriptSandbox;
beforeAll(async () => {
  sandbox = await startScriptSandbox('swap-script');
});
afterAll(() => sandbox?.down());

/** @param isAcrossFileSystems the probe for renames fails, as it does between file systems */
function aNode(sources: Readonly<Record<string, Files>>, isAcrossFileSystems = false) {
  const root = sandbox.createDirectory();
  const write = (directory: string, files: Files): void => {
    mkdirSync(join(root, directory), { recursive: true });
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, directory, path)), { recursive: true });
      writeFileSync(join(root, directory, path), text, { mode: 0o755 });
    }
  };
  const read = (directory: string): Files =>
    Object.fromEntries(
      readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name))
        .map((path) => [relative(join(root, directory), path), readFileSync(path, 'utf8')]),
    );
  write('wrappers', Object.fromEntries(KILL_POINTS.map((name) => [name, WRAPPER])));
  for (const [source, files] of Object.entries(sources)) write(source, files);
  const journals: Journal[] = [];
  const directory = (volume: string) => ({ path: `/${volume}/_data`, volume, isSibling: false });

  function addJournal(mark: string, stagedIn: string, state: Files): Journal {
    const areas = Object.keys(sources).map((source) => ({
      source,
      type: 'directory' as const,
      live: `/${source}`,
      isNew: false,
      staged: directory(`${stagedIn}-${source}`),
      replaced: directory(`skep-replaced-${mark}-${source}`),
    }));
    const journal = { service: 'db', mark, areas, ...directory(`journal${mark}`) };
    write(journal.path, state);
    journals.push(journal);
    return journal;
  }

  function run(script: string, variables: Files, { killedAt, fails }: Faults = {}) {
    write('.', { count: '0\n' });
    const wrappers = killedAt === undefined && !fails ? undefined : `${root}/wrappers`;
    const env = {
      ...variables,
      SKEP_AREAS: areaTable(journals),
      SKEP_HOST: root,
      AT: String(killedAt),
      FAILS: fails ?? '',
    };
    // A real sync would flush the whole disk of the machine that runs the tests.
    const prelude = `export MAIN=$$; sync() { :; }; rm() { false; }; ${isAcrossFileSystems ? NO_RENAME : ''}`;
    const ran = sandbox.run(`${prelude} . "$0"`, script, { env, wrappers });
    // The controller's part: see src/providers/swarm/data/deletion.ts.
    for (const [, path = ''] of ran.stdout.matchAll(/"deleteDirectory":"([^"]+\/\.skep_trash_\w+)"/g))
      rmSync(join(root, relative(root, path).replaceAll('..', '')), { recursive: true, force: true });
    for (const [, volume = ''] of ran.stdout.matchAll(/"removeVolume":"(skep-[\w-]+)"/g)) {
      rmSync(join(root, volume), { recursive: true, force: true });
      write(`${volume}/_data`, {});
    }
    return resultOf(ran.status, ran.stdout, ran.stderr);
  }

  return {
    root,
    run,
    write,
    read,
    live: () => Object.keys(sources).map(read),
    replaced: ({ areas }: Journal) => areas.map(({ replaced }) => read(replaced.path)),
    stage(mark: string, files: Files, journalFiles: Files = { state: 'staged' }): Journal {
      const journal = addJournal(mark, `skep-staged-${mark}`, journalFiles);
      for (const { staged } of journal.areas) write(staged.path, files);
      return journal;
    },
    undoOf: (undone: Journal, mark: string): Journal => ({
      ...addJournal(mark, `skep-replaced-${undone.mark}`, {}),
      undoes: undone.path,
    }),
    swap: ({ path, undoes = '' }: Journal, faults?: Faults) => {
      const earlier = journals.map((other) => other.path).filter((other) => other !== path);
      return run('swap.sh', { SKEP_JOURNAL: path, SKEP_UNDOES: undoes, SKEP_EARLIER: earlier.join('\n') }, faults);
    },
    discard: ({ path, undoes }: Journal) =>
      run('discard.sh', { SKEP_JOURNALS: path, SKEP_STRICT: path, SKEP_UNDOS: undoes ? path : '', SKEP_CREATED: '' }),
  };
}

describe('swap', () => {
  it.each([
    ['renames', false],
    ['copies between file systems', true],
  ])('completes after a kill at any step when it %s', (_, isAcross) => {
    for (let killedAt = 0, wasKilled = true; wasKilled; killedAt++) {
      const node = aNode({ v: OLD, w: { c: 'old' } }, isAcross);
      const journal = node.stage('_1', NEW);
      node.write('wrappers', Object.fromEntries(MORE_KILL_POINTS.map((name) => [name, WRAPPER])));
      const first = node.swap(journal, { killedAt });
      wasKilled = first.isCut === true;
      expect(first.isUnchanged).toBeUndefined();
      expect(wasKilled || killedAt > 10).toBe(true);
      expect(node.swap(journal), `step ${killedAt}`).toMatchObject({
        problem: null,
        replaced: ['skep-replaced-_1-v', 'skep-replaced-_1-w'],
      });
      expect([node.live(), node.replaced(journal)], `step ${killedAt}`).toEqual([
        [NEW, NEW],
        [OLD, { c: 'old' }],
      ]);
    }
  });

  it('refuses to return to files that a move has set aside only in part', () => {
    const node = aNode({ v: { a: 'current' } });
    const journal = node.stage('_1', { a: 'old' }, {});
    const marker = join(node.root, journal.areas[0]?.staged.path ?? '', '.skep_incomplete');
    const swapBack = () => node.run('swap.sh', { SKEP_JOURNAL: journal.path, SKEP_IS_RETURN: '1' });
    mkdirSync(marker);
    expect(swapBack()).toMatchObject({ problem: expect.stringContaining('only some of the files'), isUnchanged: true });
    expect(node.live()).toEqual([{ a: 'current' }]);
    rmSync(marker, { recursive: true });
    expect([swapBack().problem, node.live()]).toEqual([null, [{ a: 'old' }]]);
  });

  it.each([false, true])('rolls back all sources when one cannot be moved (copying: %s)', (isAcross) => {
    const node = aNode({ v: OLD, w: { immutable: 'old' } }, isAcross);
    const journal = node.stage('_1', NEW);
    const result = node.swap(journal, { fails: 'w/./immutable' });
    expect(result).toMatchObject({ problem: expect.any(String), isUnchanged: true });
    expect([node.live(), node.replaced(journal)]).toEqual([
      [OLD, { immutable: 'old' }],
      [{}, {}],
    ]);
  });

  it('does not report unchanged data once it has placed a file', () => {
    const node = aNode({ v: OLD });
    const result = node.swap(node.stage('_1', NEW), { fails: 'skep-staged-_1-v/_data/./d' });
    expect(result).toEqual({ problem: expect.any(String) });
  });

  it('keeps the replaced data when the live directory has become a link before an undo', () => {
    const node = aNode({ v: OLD });
    const restore = node.stage('_1', NEW);
    node.swap(restore);
    renameSync(join(node.root, 'v'), join(node.root, 'moved'));
    symlinkSync('/not-mounted/v', join(node.root, 'v'));
    const result = node.swap(node.undoOf(restore, '_2'));
    expect(result).toEqual({ problem: expect.stringContaining('/v has become a symbolic link'), isUnchanged: true });
    expect(node.replaced(restore)).toEqual([OLD]);
  });

  it('removes nothing on a node that has no journal', () => {
    const node = aNode({ v: OLD });
    const result = node.run('swap.sh', { SKEP_JOURNAL: '', SKEP_MISSING: 'nothing is staged' });
    expect(result).toEqual({ problem: 'nothing is staged', isUnchanged: true });
    expect(node.live()).toEqual([OLD]);
  });

  it('refuses staged data that is incomplete', () => {
    const node = aNode({ v: OLD });
    const result = node.swap(node.stage('_1', NEW, {}));
    expect(result).toEqual({ problem: expect.stringContaining('incomplete'), isUnchanged: true });
    expect(node.live()).toEqual([OLD]);
  });

  it('completes an interrupted swap of another restore first', () => {
    const node = aNode({ v: OLD });
    const [first, second] = [node.stage('_1', NEW), node.stage('_2', { a: 'newest' })];
    node.swap(first, { killedAt: 3 });
    expect(node.live()).not.toEqual([OLD]);
    expect(node.swap(second).problem).toBeNull();
    expect([node.live(), node.replaced(first), node.replaced(second)]).toEqual([[{ a: 'newest' }], [OLD], [NEW]]);
  });

  it.each([
    [3, false],
    [5, false],
    [4, true],
    [8, true],
  ])('keeps what a container wrote while it was interrupted at step %i (copying: %s)', (killedAt, isAcross) => {
    const node = aNode({ v: OLD }, isAcross);
    const journal = node.stage('_1', NEW);
    node.swap(journal, { killedAt });
    const missing = Object.keys(OLD).filter((path) => !(path in node.read('v')));
    node.write('v', Object.fromEntries(missing.map((path) => [path, 'between'])));
    expect(node.swap(journal).problem).toBeNull();
    expect(node.read('v')).toMatchObject(NEW);
    const kept = [...node.live(), ...node.replaced(journal)].flatMap(Object.values).filter((text) => text !== 'new');
    expect(kept.sort()).toEqual([...missing.map(() => 'between'), 'old', 'old', 'old']);
  });

  it('exchanges only the listed directories, with their modes, and leaves kept entries', () => {
    const before = { '18/db/base': 'old', '18/db/wal[1]/x': 'old', other: 'old', '.skep_before_0/a': 'old' };
    const node = aNode({ v: before, archive: OLD });
    const files = { state: 'staged', '0.dirs': '18/db\n', '0.keep': '18/db/wal[1]\n', '1.dirs': '' };
    const journal = node.stage('_1', { '18/db/base': 'new', '18/db/wal[1]/x': 'new', other: 'new' }, files);
    chmodSync(join(node.root, 'skep-staged-_1-v/_data/18/db'), 0o710);
    expect(node.swap(journal)).toEqual({ problem: null, replaced: ['skep-replaced-_1-v'] });
    expect(node.live()).toEqual([{ ...before, '18/db/base': 'new' }, OLD]);
    expect(statSync(join(node.root, 'v/18/db')).mode & 0o777).toBe(0o710);
    expect(node.swap(node.undoOf(journal, '_2')).problem).toBeNull();
    expect(node.live()).toEqual([before, OLD]);
  });

  it('does not follow a link that the service created', () => {
    const node = aNode({ v: {} });
    node.write('etc', OLD);
    symlinkSync('../etc', join(node.root, 'v/db'));
    const result = node.swap(node.stage('_1', { 'db/a': 'new' }, { state: 'staged', '0.dirs': 'db\n' }));
    expect(result).toEqual({ problem: expect.stringContaining('symbolic link'), isUnchanged: true });
    expect(node.read('etc')).toEqual(OLD);
  });
});

describe('an undo', () => {
  it.each([false, true])('can be undone, repeatedly (copying: %s)', (isAcross) => {
    const node = aNode({ v: OLD, empty: {} }, isAcross);
    let journal = node.stage('_1', NEW);
    node.swap(journal);
    for (const [index, expected] of [
      [OLD, {}],
      [NEW, NEW],
      [OLD, {}],
    ].entries()) {
      journal = node.undoOf(journal, `_${index + 2}`);
      node.swap(journal, { killedAt: 4 });
      expect(node.swap(journal).problem).toBeNull();
      expect(node.live()).toEqual(expected);
    }
  });

  it('refuses when the restore replaced nothing', () => {
    const node = aNode({ v: {} });
    const journal = node.stage('_1', NEW);
    expect(node.swap(journal)).toEqual({ problem: null, replaced: [] });
    const result = node.swap(node.undoOf(journal, '_2'));
    expect(result).toEqual({ problem: expect.stringContaining('nothing to undo'), isUnchanged: true });
    expect(node.live()).toEqual([NEW]);
  });
});

describe('the removal of a directory', () => {
  it.each(['/', '/v', '/v/d', '/v/_data'])('refuses %s, which skep did not create', (path) => {
    const files = { ...OLD, '_data/a': 'old' };
    const node = aNode({ v: files });
    expect(node.run('remove-replaced.sh', { SKEP_JOURNAL: '', SKEP_PATHS: path }).problem).toMatch('refusing');
    expect(node.live()).toEqual([files]);
  });

  it.each(['/v/.skep_before_1', '/v/a.skep_db_before_1'])('accepts %s', (path) => {
    const node = aNode({ v: OLD });
    node.write(path, NEW);
    expect(node.run('remove-replaced.sh', { SKEP_JOURNAL: '', SKEP_PATHS: path }).problem).toBeNull();
    expect(node.live()).toEqual([OLD]);
  });
});

describe('discard', () => {
  it('removes staged data, after which a swap is refused', () => {
    const node = aNode({ v: OLD });
    const journal = node.stage('_1', NEW);
    expect(node.discard(journal)).toEqual({ problem: null });
    expect(node.read('skep-staged-_1-v')).toEqual({});
    expect(node.swap(journal).isUnchanged).toBe(true);
  });

  it('keeps the data of an interrupted swap, whichever restore is discarded', () => {
    const node = aNode({ v: OLD }, true);
    const [journal, other] = [node.stage('_1', NEW), node.stage('_2', NEW)];
    node.swap(journal, { killedAt: 4 });
    expect(node.discard(journal).problem).toMatch('interrupted');
    expect(node.discard(other).problem).toBeNull();
    node.swap(journal);
    expect([node.live(), node.replaced(journal)]).toEqual([[NEW], [OLD]]);
  });

  it.each([
    ['is missing', () => {}],
    ['cannot be read', (state: string) => mkdirSync(state)],
    ['is damaged', (state: string) => writeFileSync(state, '\0\0')],
    ['is wrong', (state: string) => writeFileSync(state, 'staged')],
  ])('keeps replaced data when the state %s', (_, damage) => {
    const node = aNode({ v: OLD });
    const journal = node.stage('_1', NEW);
    node.swap(journal);
    rmSync(join(node.root, journal.path, 'state'));
    damage(join(node.root, journal.path, 'state'));
    node.discard(journal);
    expect(node.replaced(journal)).toEqual([OLD]);
  });

  it('keeps replaced data, also that which an undo would have swapped in', () => {
    const node = aNode({ v: OLD });
    const journal = node.stage('_1', NEW);
    node.swap(journal);
    for (const one of [journal, node.undoOf(journal, '_2')]) expect(node.discard(one).problem).toBeNull();
    expect(node.replaced(journal)).toEqual([OLD]);
  });
});
