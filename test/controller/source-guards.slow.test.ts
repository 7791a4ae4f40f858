import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { realFiles } from '../../src/controller/loop/file-access.ts';
import { put, specText, swapLink } from './loop/support/specs.ts';
import { createRunningLoop, MINUTE } from './support/running-loop.ts';

/** A running controller whose documents (file → cluster) are Ready. */
async function kept(files: Readonly<Record<string, string>>) {
  const loop = createRunningLoop();
  await mkdir(loop.specs);
  for (const [file, name] of Object.entries(files)) await loop.write(file, name);
  const controller = loop.start();
  await loop.untilReady(...Object.values(files));
  return Object.assign(loop, { controller });
}

/** Three times the grace after which a missing document may count. */
const LONG = 1.5 * MINUTE;
const denied = Object.assign(new Error('denied'), { code: 'EACCES' });
/** Half of a file is a good document too: it lacks the workers. */
const torn = specText('a').slice(0, specText('a').indexOf('  workers'));

describe('clusters are left unchanged', () => {
  it('except when a spec is simply removed (control case)', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = loop.standing('b');
    await loop.remove('a.yaml');
    expect(await loop.after(LONG, 'a', 'b')).toEqual([[], before]);
    expect(before.length).toBeGreaterThan(4);
    await loop.controller.end();
  });

  it('when the directory vanishes, even across a restart and with only one cluster in it', async () => {
    const loop = await kept({ 'a.yaml': 'a' });
    const before = loop.standing('a');
    await rename(loop.specs, `${loop.specs}.away`);
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    await loop.controller.end();
    const next = loop.start('two');
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual(['DeletionHeld: the specs directory itself is missing']);
    await rename(`${loop.specs}.away`, loop.specs);
    await loop.untilReady('a');
    expect(loop.standing('a')).toEqual(before);
    await next.end();
  });

  it('when the directory was recreated and all earlier state is lost', async () => {
    const loop = await kept({ 'a.yaml': 'a' });
    const before = loop.standing('a');
    await loop.controller.end();
    for (const lost of [loop.specs, join(loop.specs, '../status')]) await rm(lost, { recursive: true });
    await mkdir(loop.specs);
    const next = loop.start('two', { isDirectoryNew: true });
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual([expect.stringContaining('is not the directory that contained the spec')]);
    await next.end();
    // The next process finds it there.
    const third = loop.start('three');
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    await loop.write('a.yaml', 'a');
    await loop.untilReady('a');
    await loop.remove('a.yaml');
    expect(await loop.after(LONG, 'a')).toEqual([[]]);
    await third.end();
  });

  it('when the directory appears empty, even across a failover', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = ['a', 'b'].map(loop.standing);
    for (const file of ['a.yaml', 'b.yaml']) await loop.remove(file);
    expect(await loop.after(LONG, 'a', 'b')).toEqual(before);
    await loop.controller.end();
    const next = loop.start('two');
    expect(await loop.after(LONG, 'a', 'b')).toEqual(before);
    expect(await loop.holds('b')).toEqual([expect.stringMatching(/^DeletionHeld: .*is empty, and 2 clusters/)]);
    await next.end();
  });

  it('while a file does not parse: its own cluster, and one whose spec is missing elsewhere', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b', 'c.yaml': 'c' });
    const before = ['a', 'b'].map(loop.standing);
    await put(loop.path('a.yaml'), '{{{');
    await loop.remove('b.yaml');
    expect(await loop.after(LONG, 'a', 'b')).toEqual(before);
    expect(await loop.holds('a')).toEqual([expect.stringMatching(/^SpecInvalid: .*a\.yaml:1:/)]);
    await loop.controller.end();
  });

  it('when a spec is renamed', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = loop.standing('a');
    await loop.write('a.yaml', 'renamed');
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual([expect.stringMatching(/^DeletionHeld: a spec named renamed appeared/)]);
    await loop.controller.end();
  });

  it('when a second spec declares the same name', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = loop.standing('a');
    await loop.write('other.yaml', 'a', 5);
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual([expect.stringMatching(/^NameConflict: .*a\.yaml:1, other\.yaml:1/)]);
    await loop.controller.end();
  });

  it('when a spec file is emptied, until it has content again', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = loop.standing('a');
    await put(loop.path('a.yaml'), '');
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual(['DeletionHeld: a.yaml exists but contains no cluster spec']);
    await loop.write('a.yaml', 'a');
    await loop.untilReady('a');
    expect(loop.standing('a')).toEqual(before);
    await loop.controller.end();
  });

  it('when a mount that held one spec is gone, even across a restart', async () => {
    const loop = await kept({ 'a.yaml': 'a' });
    const before = loop.standing('a');
    await rename(loop.specs, `${loop.specs}.mounted`);
    await mkdir(loop.specs);
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    await loop.controller.end();
    const next = loop.start('two');
    expect(await loop.after(LONG, 'a')).toEqual([before]);
    expect(await loop.holds('a')).toEqual([expect.stringMatching(/^DeletionHeld: .* is not the directory that/)]);
    await next.end();
  });

  it('while read access to a directory or file is denied', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'sub/b.yaml': 'b', 'c.yaml': 'c' });
    const before = ['a', 'b', 'c'].map(loop.standing);
    loop.files = {
      ...realFiles,
      readdir: (path) => (path.endsWith('/sub') ? Promise.reject(denied) : realFiles.readdir(path)),
      readFile: (path, max) => (path.endsWith('/a.yaml') ? Promise.reject(denied) : realFiles.readFile(path, max)),
    };
    await loop.remove('c.yaml');
    expect(await loop.after(LONG, 'a', 'b', 'c')).toEqual(before);
    expect(await loop.holds('b')).toEqual(['DeletionHeld: sub: cannot be read (EACCES)']);
    await loop.controller.end();
  });

  it('while a symlink is swapped during every listing', async () => {
    const loop = createRunningLoop();
    const trees = join(loop.specs, '..');
    await mkdir(loop.specs);
    await put(join(trees, 'v1/a.yaml'), specText('a'));
    await put(join(trees, 'v1/b.yaml'), specText('b'));
    await put(join(trees, 'v2/a.yaml'), specText('a'));
    await symlink('../v1', loop.path('live'));
    const controller = loop.start();
    await loop.untilReady('a', 'b');
    const before = ['a', 'b'].map(loop.standing);
    loop.files = {
      ...realFiles,
      async readdir(path) {
        if (path === loop.specs) await swapLink(loop.path('live'), '../v2');
        const entries = await realFiles.readdir(path);
        if (path.endsWith('/v2')) await swapLink(loop.path('live'), '../v1');
        return entries;
      },
    };
    expect(await loop.after(LONG, 'a', 'b')).toEqual(before);
    expect(loop.sink.codes()).toContain('SKP109');
    await controller.end();
  });

  it('while a file changes on every read', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    const before = ['a', 'b'].map(loop.standing);
    loop.files = {
      ...realFiles,
      async readFile(path, max) {
        if (!path.endsWith('/a.yaml')) return realFiles.readFile(path, max);
        await writeFile(path, torn);
        const read = await realFiles.readFile(path, max);
        await writeFile(path, specText('a'));
        return read;
      },
    };
    expect(await loop.after(LONG, 'a', 'b')).toEqual(before);
    expect(await loop.holds('a')).toEqual(['DeletionHeld: a.yaml: kept changing while it was read']);
    loop.files = realFiles;
    await loop.untilReady('a');
    await loop.controller.end();
  });
});

describe('when many specs are removed together', () => {
  const files = { 'a.yaml': 'a', 'b.yaml': 'b', 'c.yaml': 'c', 'keep.yaml': 'keep' };
  const gone = (loop: ReturnType<typeof createRunningLoop>) =>
    ['a', 'b', 'c'].filter((name) => loop.standing(name).length === 0).length;

  it('one cluster is deleted per hour, under any lease holder including a former standby', async () => {
    const loop = await kept(files);
    const standby = loop.start('two');
    await loop.clock.step(LONG);
    for (const file of ['a.yaml', 'b.yaml', 'c.yaml']) await loop.remove(file);
    await loop.clock.step(LONG);
    expect(gone(loop)).toBe(1);
    await loop.controller.end();
    await loop.clock.step(LONG);
    await standby.end();
    expect(gone(loop)).toBe(1);
    for (const [minutes, expected] of [
      [50, 1],
      [10, 2],
    ] as const) {
      await loop.clock.step(minutes * MINUTE);
      const next = loop.start('three');
      await loop.clock.step(LONG);
      await next.end();
      expect(gone(loop)).toBe(expected);
    }
  });

  it('the other clusters wait for an intent, and are then deleted', async () => {
    const loop = await kept(files);
    for (const file of ['a.yaml', 'b.yaml', 'c.yaml']) await loop.remove(file);
    await loop.clock.step(LONG);
    const [held = ''] = ['a', 'b', 'c'].filter((name) => loop.standing(name).length > 0);
    expect(await loop.holds(held)).toEqual([expect.stringMatching(/^DeletionHeld: 1 clusters were deleted within/)]);
    await loop.confirm(held);
    await loop.clock.step(MINUTE);
    expect(loop.standing(held)).toEqual([]);
    expect(gone(loop)).toBe(2);
    await loop.controller.end();
  });
});

describe('a deletion proceeds', () => {
  it('despite unrelated files', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    await put(loop.path('compose.yaml'), 'services:\n  web: {image: nginx}\n');
    await loop.remove('a.yaml');
    expect(await loop.after(LONG, 'a')).toEqual([[]]);
    await loop.controller.end();
  });

  it('on an intent, overriding every guard', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    await put(loop.path('other.yaml'), '{{{');
    await loop.remove('a.yaml');
    await loop.clock.step(LONG);
    expect(await loop.holds('a')).toEqual([expect.stringMatching(/may be in other\.yaml/)]);
    await loop.confirm('a');
    expect(await loop.after(MINUTE, 'a')).toEqual([[]]);
    await loop.controller.end();
  });

  it('after announcing when it will start', async () => {
    const loop = await kept({ 'a.yaml': 'a', 'b.yaml': 'b' });
    await loop.remove('a.yaml');
    await loop.clock.step(15_000);
    const status = await loop.statusOf('a');
    expect(status).toMatchObject({ phase: 'Deleting', holds: [] });
    expect(status?.because).toMatch(
      /^this cluster will be deleted at [-\d]+ [:\d]+ UTC unless its spec file is restored;/,
    );
    expect(loop.sink.events.map(({ data }) => data?.what)).toContainEqual(expect.stringMatching(/will be deleted at/));
    await loop.write('a.yaml', 'a');
    await loop.untilReady('a');
    await loop.controller.end();
  });
});
