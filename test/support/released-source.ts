import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Unpacks these paths of an earlier version from the git history, or all of them. The caller removes the directory. */
export function unpackRelease(commit: string, ...paths: readonly string[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'skep-release-'));
  execFileSync('sh', ['-ec', 'git archive "$@" | tar -x -C "$0"', directory, commit, ...paths], { cwd: root });
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  return directory;
}

/** Unpacks and builds an earlier version, and packs its release archive. The caller removes the directory. */
export function buildRelease(commit: string): { readonly directory: string; readonly archive: string } {
  const directory = unpackRelease(commit);
  const archive = join(directory, `skep-linux-${process.arch}.tar`);
  const node = (...args: readonly string[]) => execFileSync(process.execPath, args, { cwd: directory });
  // The version is built with today's libraries, whose types may have changed.
  node('node_modules/typescript-7/bin/tsc', '-p', 'tsconfig.build.json', '--noCheck');
  if (existsSync(join(directory, 'build/bundle.mjs'))) node('build/bundle.mjs');
  node('test/env/stage-release.mjs', 'staged');
  execFileSync('tar', ['-cf', archive, '-C', join(directory, 'staged'), 'skep']);
  return { directory, archive };
}
