import { existsSync, realpathSync } from 'node:fs';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { Caller } from './caller.ts';
import { CliError } from './exit.ts';
import { type GitOptions, type GitResult, runGit } from './git.ts';
import { fail, ok, type Result } from './result.ts';

/** Every question to git. A caller chooses what a failure means: null, an error, or git's own result. */

type GitAnswer<T> = Result<T, GitResult>;

export async function gitAnswer(
  directory: string,
  args: readonly string[],
  options: GitOptions,
): Promise<GitAnswer<Buffer>> {
  const result = await runGit(directory, args, options);
  return result.code === 0 ? ok(result.stdout) : fail(result);
}

/** Null if git fails, as for a commit that the clone lacks. */
export async function gitOutput(
  directory: string,
  args: readonly string[],
  options: GitOptions,
): Promise<Buffer | null> {
  const answer = await gitAnswer(directory, args, options);
  return answer.ok ? answer.value : null;
}

/** The lines of `gitOutput`. */
export const gitLines = async (directory: string, args: readonly string[], options: GitOptions) =>
  (await gitOutput(directory, args, options))?.toString().split('\n').filter(Boolean) ?? null;

/** The NUL-separated fields of the output. Rejects if git fails, because secrets depend on these answers. */
export async function askGit(directory: string, args: readonly string[], options: GitOptions) {
  return fieldsOf(directory, await runGit(directory, ['--literal-pathspecs', ...args], options));
}

function fieldsOf(directory: string, { code, stdout, stderr }: GitResult): readonly string[] {
  if (code !== 0) throw new CliError(`Cannot ask git about ${directory}: ${stderr}\nNothing was written.`);
  return stdout.toString().split('\0').slice(0, -1);
}

/** Runs git as if `directory` were the work tree of a new repository. */
async function runInEmptyRepository(directory: string, args: readonly string[], options: GitOptions) {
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

/** Whether the index has this file, or the target of this link. False outside a work tree, and without git. */
export async function isTracked(path: string, caller: Caller): Promise<boolean> {
  const target = await realpath(path).catch(() => path);
  const args = ['--literal-pathspecs', 'ls-files', '--error-unmatch', '--', basename(target)];
  return (await gitAnswer(dirname(target), args, caller)).ok;
}

export const hasCommit = async (directory: string, commit: string, caller: Caller): Promise<boolean> =>
  (await gitAnswer(directory, ['cat-file', '-e', '--end-of-options', `${commit}^{commit}`], caller)).ok;

/** A file as a checkout of the commit would have it. Null if the clone lacks the commit, or the commit lacks the file. */
export const fileAt = (root: string, commit: string, name: string, caller: Caller): Promise<Buffer | null> =>
  gitOutput(root, ['cat-file', '--filters', '--end-of-options', `${commit}:${name}`], caller);

/** Whether `tip` contains `commit`. Fails if the clone lacks one of them. */
export async function askIsAncestor(
  directory: string,
  commit: string,
  tip: string,
  options: GitOptions,
): Promise<GitAnswer<boolean>> {
  // git before 2.24 has no --end-of-options.
  if (commit.startsWith('-') || tip.startsWith('-')) return ok(false);
  const result = await runGit(directory, ['merge-base', '--is-ancestor', commit, tip], options);
  return result.code === 0 || result.code === 1 ? ok(result.code === 0) : fail(result);
}

/** Like `askIsAncestor`, and false if git cannot tell. */
export async function isAncestor(directory: string, commit: string, tip: string, caller: Caller): Promise<boolean> {
  const answer = await askIsAncestor(directory, commit, tip, caller);
  return answer.ok && answer.value;
}

interface IgnoreOptions extends GitOptions {
  /** For `git check-ignore`. */
  readonly flags?: readonly string[];
  /** Applies the `.gitignore` files of a directory that is in no repository. */
  readonly isOutsideRepository?: true;
}

/**
 * Those of these names that git ignores. Fails if one of them is below a symbolic link, or in a submodule.
 * @param names relative to `directory`
 */
export async function askIgnored(
  directory: string,
  names: readonly string[],
  { flags = [], isOutsideRepository, ...options }: IgnoreOptions,
): Promise<GitAnswer<readonly string[]>> {
  // The prefix keeps git from reading a name as a pathspec with magic.
  const input = names.map((name) => `./${name}\0`).join('');
  const run = isOutsideRepository ? runInEmptyRepository : runGit;
  const result = await run(directory, ['check-ignore', ...flags, '-z', '--stdin'], { ...options, input });
  if (result.code !== 0 && result.code !== 1) return fail(result);
  const ignored = new Set(result.stdout.toString().split('\0'));
  return ok(names.filter((name) => ignored.has(`./${name}`)));
}

/** False too if git cannot tell. */
export async function isIgnored(directory: string, name: string, options: GitOptions): Promise<boolean> {
  const answer = await askIgnored(directory, [name], options);
  return answer.ok && answer.value.length > 0;
}
