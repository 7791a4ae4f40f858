import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { packRelease } from '../../../src/install/managers/pack-release.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';

const LONG = `dist/${'é'.repeat(60)}/${'x'.repeat(120)}.js`;
const LARGE = {
  'dist/half-1': '1'.repeat(200_000),
  'dist/half-2': '2'.repeat(200_000),
  'dist/large': 'l'.repeat(300_000),
};
const FILES: Readonly<Record<string, string>> = {
  ...LARGE,
  skep: '#!/bin/sh\n',
  'dist/empty': '',
  'dist/block': 'b'.repeat(512),
  [LONG]: 'long',
};

async function pack(umask: number, time: number, order: (paths: string[]) => string[]) {
  const { dir, context } = await createCliHarness();
  for (const name of order(Object.keys(FILES))) {
    const path = join(dir, 'skep', name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o777 & ~umask });
    writeFileSync(path, FILES[name] ?? '');
    chmodSync(path, (name === 'skep' ? 0o777 : 0o666) & ~umask);
    utimesSync(path, time, time);
  }
  const archive = join(dir, 'release.tgz');
  await packRelease(join(dir, 'skep'), ['dist', 'skep'], archive, context.signal);
  return archive;
}

it('packs the same bytes at another time, and with another umask', async () => {
  const archives = [await pack(0o022, 1_000, (paths) => paths), await pack(0o077, 2_000, (paths) => paths.reverse())];
  expect(new Set(archives.map((path) => readFileSync(path, 'base64'))).size).toBe(1);
});

it('packs an archive that tar unpacks for all users, including long paths', async () => {
  const archive = await pack(0o077, 1_000, (paths) => paths);
  const into = join(dirname(archive), 'unpacked');
  mkdirSync(into);
  execFileSync('tar', ['-xpzf', archive, '-C', into]);
  const at = (name: string): string => join(into, 'skep', name);
  expect(Object.keys(FILES).map((name) => readFileSync(at(name), 'utf8'))).toEqual(Object.values(FILES));
  expect(['skep', 'dist', LONG].map((name) => statSync(at(name)).mode & 0o777)).toEqual([0o755, 0o755, 0o644]);
});
