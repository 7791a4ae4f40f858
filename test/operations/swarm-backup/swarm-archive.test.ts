import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { tarOf } from '../../../src/docker/tar.ts';
import { validateSwarmArchive } from '../../../src/operations/swarm-backup/swarm-archive.ts';
import { aSwarmArchive, SWARM_FILES } from '../../cli/support/swarm-archive.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const flaw = (...chunks: Buffer[]): Promise<string | null> => validateSwarmArchive(Readable.from(chunks));

it('a tar archive of the swarm directory is restorable, in chunks of any size', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skep-archive-'));
  onTestFinished(() => removeFolder(dir));
  for (const [path, text] of Object.entries(SWARM_FILES)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  const tar = execFileSync('tar', ['-cf', '-', '-C', dir, 'swarm'], { maxBuffer: 1e9 });
  expect(await flaw(tar)).toBeNull();
  const pieces = Array.from({ length: Math.ceil(tar.length / 700) }, (_, i) => tar.subarray(i * 700, (i + 1) * 700));
  expect(await flaw(...pieces)).toBeNull();
});

it.each(Object.keys(SWARM_FILES))('a swarm archive is not restorable when %s is missing or empty', async (path) => {
  const { [path]: _, ...others } = SWARM_FILES;
  expect(await flaw(tarOf(others))).toContain('the archive lacks');
  expect(await flaw(tarOf({ ...others, [path]: '' }))).toContain('the archive lacks');
});

it.each([
  ['empty input', Buffer.alloc(0)],
  ['text', Buffer.from('Welcome to w1\n'.repeat(100))],
  ['an archive preceded by text', Buffer.concat([Buffer.from('Welcome\n'), aSwarmArchive()])],
  ['a truncated archive', aSwarmArchive().subarray(0, 100_000)],
])('%s is not a complete tar archive', async (_, bytes) =>
  expect(await flaw(bytes)).toBe('the tar archive is truncated'),
);
