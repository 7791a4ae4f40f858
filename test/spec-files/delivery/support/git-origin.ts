import { execFileSync } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { put } from '../../../cli/support/status-builder.ts';

/** Runs git in a directory as the user Ada, and returns its output. */
export const gitIn =
  (directory: string) =>
  (...args: readonly string[]): string =>
    execFileSync('git', ['-C', directory, '-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
      encoding: 'utf8',
      stdio: 'pipe',
    }).trim();

/** A repository with the branch `main`, whose specs directory is `clusters`. */
export async function createOrigin(directory: string) {
  await mkdir(directory, { recursive: true });
  const git = gitIn(directory);
  git('init', '--quiet', '--initial-branch=main');
  return {
    directory,
    url: `file://${directory}`,
    git,
    /** Returns the commit. A null text removes the file. */
    async commit(changes: Readonly<Record<string, string | null>>, ...flags: readonly string[]): Promise<string> {
      for (const [path, text] of Object.entries(changes))
        await (text === null ? rm(join(directory, 'clusters', path)) : put(directory, `clusters/${path}`, text));
      git('add', '--all');
      git('commit', '--quiet', '--message', 'change', ...flags);
      return git('rev-parse', 'HEAD');
    },
  };
}
