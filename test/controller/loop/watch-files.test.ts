import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { watchFiles } from '../../../src/controller/loop/watch-files.ts';
import { collectEvents } from './support/collect-events.ts';
import { put, sourceOf, specText, swapLink, temporaryDirectory } from './support/specs.ts';

/** A hint takes 2 ms here. Only one that never comes takes so long, however busy the machine is. */
const LIMIT_MS = 10_000;

/** Watches a directory as the loop does: what each listing names. `isHinted`: whether a hint of `act` came. */
async function watching(directory: string) {
  let wake = (): void => {};
  let hints = 0;
  const sink = collectEvents();
  const files = watchFiles(sink)(() => {
    hints += 1;
    wake();
  });
  onTestFinished(() => files.close());
  const source = sourceOf(directory);
  async function relist(): Promise<boolean> {
    await source.list();
    return files.set(await source.watchPaths());
  }
  async function isHinted(act: () => Promise<unknown>): Promise<boolean> {
    await relist();
    await delay(20); // what earlier acts still caused
    const hinted = new Promise<boolean>((resolve) => {
      wake = () => resolve(true);
    });
    await act();
    return Promise.race([hinted, delay(LIMIT_MS, false, { ref: false })]);
  }
  return { relist, isHinted, hints: () => hints, sink };
}

describe('watching the specs directory', () => {
  it('promptly signals files that are created, changed, replaced, renamed or removed', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'sub/a.yaml'), specText('a'));
    const { isHinted, sink } = await watching(dir);
    const at = (name: string) => join(dir, name);
    expect(await isHinted(() => put(at('b.yaml'), specText('b')))).toBe(true);
    expect(await isHinted(() => writeFile(at('sub/a.yaml'), specText('a', 2)))).toBe(true);
    await put(at('.b.tmp'), specText('b', 3));
    expect(await isHinted(() => rename(at('.b.tmp'), at('b.yaml')))).toBe(true);
    expect(await isHinted(() => writeFile(at('b.yaml'), specText('b', 4)))).toBe(true);
    expect(await isHinted(() => rename(at('b.yaml'), at('c.yml')))).toBe(true);
    expect(await isHinted(() => rm(at('c.yml')))).toBe(true);
    expect(await isHinted(() => mkdir(at('new')))).toBe(true);
    expect(await isHinted(() => put(at('new/d.yaml'), specText('d')))).toBe(true);
    expect(sink.events).toEqual([]);
  });

  it('signals every git-sync style symlink swap, anywhere in the path', async () => {
    const base = temporaryDirectory();
    for (const tree of ['1', '2', '3'])
      await put(join(base, '.trees', tree, 'clusters/a.yaml'), specText('a', Number(tree)));
    await swapLink(join(base, 'current'), '.trees/1');
    for (const directory of ['current', 'current/clusters']) {
      const { isHinted } = await watching(join(base, directory));
      for (const tree of ['2', '3', '1', '2']) {
        expect(await isHinted(() => swapLink(join(base, 'current'), `.trees/${tree}`))).toBe(true);
      }
    }
  });

  it('signals every ConfigMap swap, whether or not the old version is removed', async () => {
    const dir = temporaryDirectory();
    for (const version of ['1', '2', '3'])
      await put(join(dir, `..${version}`, 'a.yaml'), specText('a', Number(version)));
    await swapLink(join(dir, '..data'), '..1');
    await symlink('..data/a.yaml', join(dir, 'a.yaml'));
    const { isHinted } = await watching(dir);
    for (const version of ['2', '3', '1', '2']) {
      expect(await isHinted(() => swapLink(join(dir, '..data'), `..${version}`))).toBe(true);
    }
  });

  it('resumes watching a directory that was removed and recreated', async () => {
    const dir = join(temporaryDirectory(), 'clusters');
    await put(join(dir, 'a.yaml'), specText('a'));
    const { isHinted, relist } = await watching(dir);
    expect(await isHinted(() => rm(dir, { recursive: true }))).toBe(true);
    expect(await relist()).toBe(true);
    await put(join(dir, 'a.yaml'), specText('a'));
    expect(await relist()).toBe(true);
    expect(await isHinted(() => writeFile(join(dir, 'a.yaml'), specText('a', 2)))).toBe(true);
  });

  it('watches a directory that silently replaced the original, as a mount does', async () => {
    const base = temporaryDirectory();
    const dir = join(base, 'above/clusters');
    await put(join(dir, 'a.yaml'), specText('a'));
    const { isHinted, relist } = await watching(dir);
    await relist();
    await rename(join(base, 'above'), join(base, 'before'));
    await put(join(dir, 'a.yaml'), specText('a'));
    expect(await relist()).toBe(true);
    expect(await isHinted(() => writeFile(join(dir, 'a.yaml'), specText('a', 2)))).toBe(true);
  });

  it('does not recreate unchanged watches, and emits nothing when nothing changes', async () => {
    const dir = temporaryDirectory();
    await put(join(dir, 'a.yaml'), specText('a'));
    const { relist, hints } = await watching(dir);
    expect([await relist(), await relist()]).toEqual([true, false]);
    await writeFile(join(dir, '.swp'), 'an editor');
    await delay(100);
    expect(hints()).toBe(0);
  });
});
