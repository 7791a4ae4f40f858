import { execFileSync } from 'node:child_process';
import { mkdir, rename, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { abortedParse } from '../../../src/controller/loop/parse-worker.ts';
import type { SourceView } from '../../../src/controller/loop/source-view.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { filesWith, inlineParser, put, sourceOf, specText, swapLink, temporaryDirectory } from './support/specs.ts';

const names = (view: SourceView) => [...view.documents.keys()].sort();
const errorsOf = (view: SourceView) => [...view.fileErrors.values()].flat().map((c) => `${c.path}: ${c.message}`);

describe('a listing of the specs directory', () => {
  it('reads .yaml and .yml in any case, subdirectories and multi-document files, and skips dotfiles', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), `${specText('one')}---\n${specText('two')}`);
    await put(join(dir, 'sub/deeper/b.yml'), specText('three'));
    await put(join(dir, 'LOUD.YAML'), specText('four'));
    await put(join(dir, 'sub/Mixed.Yml'), specText('five'));
    await put(join(dir, '.hidden.yaml'), specText('hidden'));
    await put(join(dir, '.git/c.yaml'), specText('hidden'));
    await put(join(dir, 'README.md'), 'no spec');
    const view = await sourceOf(dir).list();
    expect(names(view)).toEqual(['five', 'four', 'one', 'three', 'two']);
    expect(view.documents.get('three' as ClusterName)?.source).toEqual({
      path: 'sub/deeper/b.yml',
      line: 1,
      commit: null,
    });
    expect(view).toMatchObject({ complete: true, vanished: false });
  });

  it('reads and parses a file until it is unchanged across two listings, and again when it changes', async () => {
    const dir = temporaryDirectory();
    for (const name of ['a', 'b', 'c']) await put(join(dir, `${name}.yaml`), specText(name));
    const read: string[] = [];
    const parsed: string[] = [];
    const files = filesWith({ readFile: async (path) => void read.push(basename(path)) });
    const parser = {
      parse: (path: string, content: Uint8Array) => {
        parsed.push(path);
        return inlineParser.parse(path, content);
      },
    };
    const source = sourceOf(dir, { files, parser });
    for (let listing = 0; listing < 5; listing++) expect(names(await source.list())).toEqual(['a', 'b', 'c']);
    expect(read.sort()).toEqual(['a.yaml', 'a.yaml', 'b.yaml', 'b.yaml', 'c.yaml', 'c.yaml']);
    expect(parsed.sort()).toEqual(['a.yaml', 'b.yaml', 'c.yaml']);
    await put(join(dir, 'b.yaml'), specText('b', 7));
    const view = await source.list();
    expect(view.documents.get('b' as ClusterName)?.pools[1]?.count).toBe(7);
    expect(parsed.at(-1)).toBe('b.yaml');
    expect(read).toHaveLength(7);
    expect(view.complete).toBe(true);
  });

  it('uses neither of two specs with the same name', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('same'));
    await put(join(dir, 'b.yaml'), specText('same', 4));
    await put(join(dir, 'c.yaml'), specText('other'));
    const view = await sourceOf(dir).list();
    expect(names(view)).toEqual(['other']);
    expect(view.conflicts.get('same' as ClusterName)?.map(({ path }) => path)).toEqual(['a.yaml', 'b.yaml']);
  });

  it('keeps the name of an invalid spec, and marks the listing incomplete', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('good'));
    await put(join(dir, 'b.yaml'), specText('bad').replace('count: 3', 'count: 4'));
    await put(join(dir, 'c.yaml'), '{{{');
    const view = await sourceOf(dir).list();
    expect(names(view)).toEqual(['good']);
    expect([...view.brokenNames.keys()]).toEqual(['bad']);
    expect([...view.fileErrors.keys()].sort()).toEqual(['b.yaml', 'c.yaml']);
    expect(view.complete).toBe(false);
  });

  it('reports a missing directory as vanished', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'notes.yaml'), '# nothing yet\n');
    expect(await sourceOf(dir).list()).toMatchObject({ complete: true, vanished: false });
    // Steady: what somebody confirmed goes though git took the directory away with its last file.
    const gone = { complete: false, vanished: true, steady: true };
    expect(await sourceOf(join(dir, 'none')).list()).toMatchObject(gone);
    await symlink('nowhere', join(dir, 'link'));
    expect(await sourceOf(join(dir, 'link')).list()).toMatchObject(gone);
  });

  it('rejects a file above the size limit without reading it', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'big.yaml'), specText('big'));
    await truncate(join(dir, 'big.yaml'), 200_000_000);
    const view = await sourceOf(dir).list();
    expect(errorsOf(view)[0]).toContain('200000000 bytes');
    expect(view.complete).toBe(false);
  });

  it('reports unreadable entries: a dangling symlink, a symlink loop and a named pipe', async () => {
    // Permissions are not tried with a real file: tests may run as root, whom they do not stop. See the next test.
    const dir = temporaryDirectory();
    await put(join(dir, 'good.yaml'), specText('good'));
    await symlink('missing.yaml', join(dir, 'dangling.yaml'));
    await symlink('loop.yaml', join(dir, 'loop.yaml'));
    execFileSync('mkfifo', [join(dir, 'pipe.yaml')]);
    const view = await sourceOf(dir).list();
    expect(names(view)).toEqual(['good']);
    expect(errorsOf(view).sort()).toEqual([
      'dangling.yaml: is a dangling symlink',
      'loop.yaml: cannot be read (ELOOP)',
      'pipe.yaml: is not a regular file',
    ]);
    expect([view.steady, view.complete]).toEqual([true, false]);
  });

  it('reports no error for a compose file that a spec references, in any location', async () => {
    const dir = temporaryDirectory();
    const spec = specText('shop').replace(
      '  workers:',
      '  stacks: [{name: app, compose: [../apps/app.yaml]}]\n  workers:',
    );
    await put(join(dir, 'clusters/shop.yaml'), spec);
    await put(join(dir, 'apps/app.yaml'), 'services: {web: {image: web}}\n');
    await put(join(dir, 'apps/other.yaml'), 'services: {web: {image: web}}\n');
    const view = await sourceOf(dir).list();
    expect([...view.fileErrors.keys()]).toEqual(['apps/other.yaml']);
  });

  it('is complete despite files of another kind, whatever names they contain', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('a'));
    await put(join(dir, 'compose.yaml'), 'services:\n  web: {image: nginx}\n');
    await put(join(dir, 'manifest.yaml'), 'apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\n');
    await put(join(dir, 'values.yaml'), 'replicas: 3\n');
    await put(join(dir, 'playbook.yml'), '- hosts: all\n');
    const view = await sourceOf(dir).list();
    expect([names(view), view.conflicts.size, view.complete]).toEqual([['a'], 0, true]);
    expect(view.fileErrors.size).toBe(4);
  });

  it('is incomplete while read access to a file or directory is denied', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'good.yaml'), specText('good'));
    await put(join(dir, 'secret/a.yaml'), specText('secret'));
    const denied = Object.assign(new Error('denied'), { code: 'EACCES' });
    const refuse = (end: string) => async (path: string) => {
      if (path.endsWith(end)) throw denied;
    };
    const noDirectory = await sourceOf(dir, { files: filesWith({ readdir: refuse('secret') }) }).list();
    expect(errorsOf(noDirectory)).toEqual(['secret: cannot be read (EACCES)']);
    const noFile = await sourceOf(dir, { files: filesWith({ readFile: refuse('good.yaml') }) }).list();
    expect(names(noFile)).toEqual(['secret']);
    expect([noDirectory.complete, noFile.complete]).toEqual([false, false]);
  });

  it('counts a file or directory with two paths once, and terminates on a symlink cycle', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'sub/a.yaml'), specText('one'));
    await symlink('sub/a.yaml', join(dir, 'again.yaml'));
    await symlink('..', join(dir, 'sub/up'));
    await symlink('sub', join(dir, 'twin'));
    const view = await sourceOf(dir).list();
    expect(names(view)).toEqual(['one']);
    expect([view.conflicts.size, view.complete]).toEqual([0, true]);
  });

  it('parses a file again only when its bytes changed', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('one'));
    await put(join(dir, 'b.yaml'), specText('two'));
    const parsed: string[] = [];
    const parser = {
      parse: (path: string, bytes: Uint8Array) => {
        parsed.push(path);
        return inlineParser.parse(path, bytes);
      },
    };
    const source = sourceOf(dir, { parser });
    const first = await source.list();
    await writeFile(join(dir, 'b.yaml'), specText('two', 5));
    const second = await source.list();
    expect(parsed.sort()).toEqual(['a.yaml', 'b.yaml', 'b.yaml']);
    const one = 'one' as ClusterName;
    expect(second.documents.get(one)).toBe(first.documents.get(one));
    expect(second.documents.get('two' as ClusterName)?.pools[1]?.count).toBe(5);
  });

  it('keeps the last result of a file, and retries with backoff when the parser gave up on it', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('one'));
    await put(join(dir, 'wrong.yaml'), '{{{');
    const clock = createFakeClock();
    const tried: number[] = [];
    const parser = {
      parse: async (path: string, bytes: Uint8Array) => {
        if (path === 'wrong.yaml') return inlineParser.parse(path, bytes);
        tried.push(clock.monotonic() / 1_000);
        if (tried.length === 2) throw new Error('no thread');
        return tried.length < 4
          ? abortedParse(path, 'takes longer than 2 s to parse')
          : inlineParser.parse(path, bytes);
      },
    };
    const source = sourceOf(dir, { parser, clock });
    const said: string[] = [];
    for (let listing = 0; listing < 12; listing++) {
      const view = await source.list();
      said.push(view.fileErrors.get('a.yaml')?.[0]?.message ?? names(view).join());
      await clock.step(10_000);
    }
    expect(tried.map((at) => at - (tried[0] ?? 0))).toEqual([0, 10, 30, 70]);
    expect([...new Set(said)]).toEqual([
      'the file takes longer than 2 s to parse; skep will retry',
      'the file crashed the parser: no thread; skep will retry',
      'one',
    ]);
  });
});

describe('a listing while the directory changes', () => {
  it('never mixes two checkouts of git-sync', async () => {
    const base = temporaryDirectory();
    for (const [tree, workers] of [
      ['1', 1],
      ['2', 2],
    ] as const) {
      for (const name of ['a', 'b']) await put(join(base, '.worktrees', tree, `${name}.yaml`), specText(name, workers));
    }
    await swapLink(join(base, 'current'), '.worktrees/1');
    let swapped = false;
    const files = filesWith({
      readFile: async (path) => {
        if (swapped || !path.endsWith('b.yaml')) return;
        swapped = true;
        await swapLink(join(base, 'current'), '.worktrees/2');
      },
    });
    const view = await sourceOf(join(base, 'current'), { files }).list();
    expect([...view.documents.values()].map((d) => d.pools[1]?.count)).toEqual([2, 2]);
    expect([swapped, view.complete]).toEqual([true, true]);
  });

  it('never mixes two versions of a ConfigMap', async () => {
    const dir = temporaryDirectory();
    for (const [tree, workers] of [
      ['1', 1],
      ['2', 2],
    ] as const) {
      for (const name of ['a', 'b']) await put(join(dir, `..2024_${tree}`, `${name}.yaml`), specText(name, workers));
    }
    await swapLink(join(dir, '..data'), '..2024_1');
    for (const name of ['a', 'b']) await symlink(`..data/${name}.yaml`, join(dir, `${name}.yaml`));
    let swapped = false;
    const files = filesWith({
      readFile: async (path) => {
        if (swapped || !path.endsWith('b.yaml')) return;
        swapped = true;
        await swapLink(join(dir, '..data'), '..2024_2');
        await rm(join(dir, '..2024_1'), { recursive: true });
      },
    });
    const view = await sourceOf(dir, { files }).list();
    expect([...view.documents.values()].map((d) => d.pools[1]?.count)).toEqual([2, 2]);
    expect([swapped, view.complete]).toEqual([true, true]);
  });

  it('never mixes two versions behind symlinks that point outside the directory', async () => {
    const base = temporaryDirectory();
    for (const version of [1, 2]) {
      for (const name of ['a', 'b']) await put(join(base, `v${version}`, `${name}.yaml`), specText(name, version));
    }
    await swapLink(join(base, 'data'), 'v1');
    await mkdir(join(base, 'specs'));
    for (const name of ['a', 'b']) await symlink(`../data/${name}.yaml`, join(base, 'specs', `${name}.yaml`));
    let swapped = false;
    const files = filesWith({
      readFile: async (path) => {
        if (swapped || !path.endsWith('b.yaml')) return;
        swapped = true;
        await swapLink(join(base, 'data'), 'v2');
      },
    });
    const view = await sourceOf(join(base, 'specs'), { files }).list();
    expect([...view.documents.values()].map((d) => d.pools[1]?.count)).toEqual([2, 2]);
    expect([swapped, view.complete]).toEqual([true, true]);
  });

  it('lists again when a file is replaced while it is being read', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('a', 1));
    await put(join(dir, 'b.yaml'), specText('b', 1));
    let replaced = false;
    const files = filesWith({
      stat: async (path) => {
        if (replaced || !path.endsWith('a.yaml')) return; // the look at the end of the walk
        replaced = true;
        await put(join(dir, '.a.tmp'), specText('a', 7));
        await rename(join(dir, '.a.tmp'), join(dir, 'a.yaml'));
      },
    });
    const view = await sourceOf(dir, { files }).list();
    expect(view.documents.get('a' as ClusterName)?.pools[1]?.count).toBe(7);
    expect(view.complete).toBe(true);
  });

  it('does not lose a file that moves to a directory already read', async () => {
    const dir = temporaryDirectory();
    await mkdir(join(dir, 'a'));
    await put(join(dir, 'b/x.yaml'), specText('x'));
    let moved = false;
    const files = filesWith({
      readdir: async (path) => {
        if (moved || !path.endsWith('/b')) return;
        moved = true;
        await rename(join(dir, 'b/x.yaml'), join(dir, 'a/x.yaml'));
      },
    });
    const view = await sourceOf(dir, { files }).list();
    expect([names(view), view.complete]).toEqual([['x'], true]);
  });

  it('terminates as incomplete, and trusts no file that keeps changing', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('a'));
    let writes = 0;
    const files = filesWith({ readFile: (path) => writeFile(path, `${specText('a')}# ${'x'.repeat(++writes)}\n`) });
    const changing = filesWith({
      stat: async (path) => {
        if (path.endsWith('a.yaml')) await files.readFile(path, 1);
      },
    });
    const view = await sourceOf(dir, { files: changing }).list();
    expect([names(view), errorsOf(view), view.complete]).toEqual([
      [],
      ['a.yaml: kept changing while it was read'],
      false,
    ]);
  });
});

describe('the watch paths of a listing', () => {
  it('include the directories that were read and the symlinks that were followed', async () => {
    const base = temporaryDirectory();
    await put(join(base, '.worktrees/1/clusters/sub/a.yaml'), specText('a'));
    await swapLink(join(base, 'current'), '.worktrees/1');
    const source = sourceOf(join(base, 'current/clusters'));
    await source.list();
    expect(await source.watchPaths()).toEqual(
      ['.worktrees/1/clusters', '.worktrees/1/clusters/sub', 'current', 'current/clusters'].map((p) => join(base, p)),
    );
  });
});
