import { execFileSync } from 'node:child_process';
import { mkdtempSync, symlinkSync } from 'node:fs';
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
  execFileSync('npm', ['run', 'build', '--', '--noCheck'], { cwd: directory });
  execFileSync(process.execPath, ['test/env/stage-release.mjs', 'staged'], { cwd: directory });
  execFileSync('tar', ['-cf', archive, '-C', join(directory, 'staged'), 'skep']);
  return { directory, archive };
}
