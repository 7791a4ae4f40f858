import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createBufferedDisk } from '../../../src/controller/store/buffered-disk.ts';
import { realDisk } from '../../../src/controller/store/disk.ts';
import { createDiskCheck } from '../../../src/controller/store/disk-check.ts';
import { createWipeCheck } from '../../../src/main/installed/local-state.ts';
import { installedLayout } from '../../../src/model/installed/layout.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';

describe("a copy's state directory", () => {
  it('is reported while it cannot be written', async () => {
    const home = join((await createCliHarness()).dir, 'home');
    const check = createDiskCheck(home);
    expect(await check()).toContain(`it cannot write to ${home}`);
    await mkdir(home);
    expect(await check()).toBeNull();
  });

  it('counts as wiped only if a part disappears', async () => {
    const layout = installedLayout((await createCliHarness()).dir);
    const findWiped = createWipeCheck(layout);
    await mkdir(layout.state);
    expect(findWiped()).toBeUndefined();
    await rm(layout.state, { recursive: true });
    expect(findWiped()).toBe(layout.state);
  });

  it('holds statuses in memory while it is full, and stores them afterwards', async () => {
    const { dir } = await createCliHarness();
    let isFull = true;
    const full = Object.assign(new Error('full'), { code: 'ENOSPC' });
    const disk = createBufferedDisk({
      ...realDisk,
      write: (path, text) => (isFull ? Promise.reject(full) : realDisk.write(path, text)),
    });
    await disk.write(join(dir, 'prod.json'), 'new');
    expect(await disk.readText(join(dir, 'prod.json'))).toBe('new');
    expect(await disk.readdir(dir)).toContain('prod.json');
    isFull = false;
    await disk.write(join(dir, '_controller.json'), '');
    expect(await readFile(join(dir, 'prod.json'), 'utf8')).toBe('new');
  });
});
