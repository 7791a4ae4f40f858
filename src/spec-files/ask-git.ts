import { existsSync, realpathSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { Caller } from '../base/caller.ts';
import { CliError } from '../base/exit.ts';
import { type GitOptions, type GitResult, runGit } from '../base/git.ts';

/** Questions to git on whose answers secrets depend, so a git that fails is never taken for a "no". */

/** Returns the NUL-separated fields of the output. */
export async function askGit(directory: string, args: readonly string[], options: GitOptions) {
  return fieldsOf(directory, await runGit(directory, ['--literal-pathspecs', ...args], options));
}

function fieldsOf(directory: string, { code, stdout, stderr }: GitResult): readonly string[] {
  if (code !== 0) throw new CliError(`Cannot ask git about ${directory}: ${stderr}\nNothing was written.`);
  return stdout.toString().split('\0').slice(0, -1);
}

/** Runs git as if `directory` were the work tree of a new repository. */
export async function runInEmptyRepository(directory: string, args: readonly string[], options: GitOptions) {
  const repository = await mkdtemp(join(tmpdir(), 'skep-git-'));
  try {
    await runGit(repository, ['init', '--quiet', '--bare'], { ...options, input: '' });
    return await runGit(directory, [`--git-dir=${repository}`, '--work-tree=.', ...args], options);
  } finally {
    await rm(repository, { recursive: true, force: true });
  }
}

/** Resolves the symbolic links in the part of `path` that exists. */
export const realPathOf = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path));

/** The root of the innermost work tree that has this real path, or null. */
export function repositoryOf(path: string): string | null {
  if (existsSync(join(path, '.git'))) return path;
  return path === dirname(path) ? null : repositoryOf(dirname(path));
}

/** Those of these real paths that their repository tracks, and those that it filters, as git-crypt does. */
export async function gitStatesOf(paths: readonly string[], caller: Caller) {
  const tracked = new Set<string>();
  const filtered = new Set<string>();
  for (const root of new Set(paths.map(repositoryOf))) {
    if (root === null) continue;
    const names = paths.flatMap((path) => (repositoryOf(path) === root ? relative(root, path) : []));
    for (const name of await askGit(root, ['ls-files', '-z', '--', ...names], caller)) tracked.add(resolve(root, name));
    const input = names.map((name) => `${name}\0`).join('');
    const fields = await askGit(root, ['check-attr', '-z', '--stdin', 'filter'], { ...caller, input });
    for (const [index, name] of names.entries())
      if (!['unspecified', 'unset'].includes(fields[3 * index + 2] ?? '')) filtered.add(resolve(root, name));
  }
  return { tracked, filtered };
}

/** What `git add` of `directory` would stage, also after a later `git init`: path → whether git tracks it already. */
export async function stageableIn(directory: string, caller: Caller): Promise<ReadonlyMap<string, boolean>> {
  if (!existsSync(directory)) return new Map();
  const args = ['ls-files', '-z', '-t', '--others', '--modified', '--exclude-standard'];
  const hasRepository = repositoryOf(realPathOf(directory)) !== null;
  const result = await (hasRepository ? runGit : runInEmptyRepository)(directory, args, caller);
  if (!hasRepository && result.startError?.code === 'ENOENT') return new Map();
  return new Map(fieldsOf(directory, result).map((line) => [resolve(directory, line.slice(2)), line[0] !== '?']));
}
