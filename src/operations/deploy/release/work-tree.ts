import { resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { type GitOptions, runGit } from '../../../base/git.ts';
import type { SourceCommit } from '../../../model/stack-source.ts';
import { askGit, realPathOf, repositoryOf } from '../../../spec-files/ask-git.ts';

/** What git knows about the project's directory, before `skep deploy` has written anything. Paths are real paths. */
export interface WorkTree {
  /** Null outside of a repository. */
  readonly root: string | null;
  /** Null if no commit has the project. */
  readonly head: (Omit<SourceCommit, 'isDirty'> & { readonly parents: readonly string[] }) | null;
  readonly tracked: ReadonlySet<string>;
  /** The files that differ from HEAD, including untracked ones that git does not ignore. */
  readonly changed: readonly string[];
}

/** A fetch of the whole history can take minutes. */
const FETCH_LIMIT_MS = 300_000;
const FETCH = ['fetch', '--quiet', '--no-tags', '--no-recurse-submodules'];

export async function readWorkTree(source: string, caller: Caller): Promise<WorkTree> {
  const directory = realPathOf(source);
  const root = repositoryOf(directory);
  if (root === null) return { root, head: null, tracked: new Set(), changed: [] };
  const [names, changes, head] = await Promise.all([
    askGit(directory, ['ls-files', '-z', '--recurse-submodules'], caller),
    askGit(
      directory,
      ['--no-optional-locks', 'status', '-z', '--no-renames', '--untracked-files=all', '--', '.'],
      caller,
    ),
    readHead(directory, caller),
  ]);
  return {
    root,
    head: names.length > 0 ? head : null,
    tracked: new Set(names.map((name) => resolve(directory, name))),
    changed: changes.map((line) => resolve(root, line.slice(3))),
  };
}

/** Reads the commit object itself, because `git log` hides the parents that a shallow clone lacks. */
async function readHead(directory: string, caller: Caller): Promise<WorkTree['head']> {
  const { stdout } = await runGit(directory, ['cat-file', '--batch'], { ...caller, input: 'HEAD\n' });
  const [header = '', message = ''] = stdout.toString().split('\n\n');
  const commit = /^(\w+) commit /.exec(header)?.[1];
  if (commit === undefined) return null;
  return {
    commit,
    subject: message.trim().replaceAll('\n', ' '),
    author: /^author (.*?) </m.exec(header)?.[1] ?? '',
    committedAt: Number(/^committer .*> (\d+)/m.exec(header)?.[1] ?? 0) * 1_000,
    tree: /^tree (\w+)/m.exec(header)?.[1],
    parents: [...header.matchAll(/^parent (\w+)/gm)].map(([, parent = '']) => parent),
  };
}

/** The lines that a git command prints. Null if it fails, as for a commit that the clone lacks. */
export async function gitLines(directory: string, args: readonly string[], options: GitOptions) {
  const { code, stdout } = await runGit(directory, args, options);
  return code === 0 ? stdout.toString().split('\n').filter(Boolean) : null;
}

/**
 * Runs `search` until it finds something, and fetches more of a shallow clone's history in between.
 * `isIncomplete`: nothing was found, and the rest of the history could not be fetched.
 */
export async function searchHistory<T>(
  directory: string,
  search: () => Promise<T | null>,
  caller: Caller,
): Promise<{ readonly found: T | null; readonly isIncomplete: boolean }> {
  for (const depth of ['--deepen=200', '--unshallow']) {
    const found = await search();
    if (found !== null) return { found, isIncomplete: false };
    const [isShallow, head = ''] =
      (await gitLines(directory, ['rev-parse', '--is-shallow-repository', 'HEAD'], caller)) ?? [];
    if (isShallow !== 'true') return { found, isIncomplete: false };
    // By its hash, because a pipeline's checkout often has no branch.
    const fetch = [...FETCH, depth, 'origin', head];
    const { code } = await runGit(directory, fetch, { ...caller, limitMs: FETCH_LIMIT_MS });
    if (code !== 0) return { found, isIncomplete: true };
  }
  return { found: await search(), isIncomplete: false };
}

export const hasCommit = async (directory: string, commit: string, caller: Caller): Promise<boolean> =>
  (await gitLines(directory, ['cat-file', '-e', '--end-of-options', `${commit}^{commit}`], caller)) !== null;

/** Returns whether the clone has the commit afterwards. Git hosts keep the commits of a pull request whose branch is deleted. */
export const fetchCommit = async (directory: string, commit: string, caller: Caller): Promise<boolean> =>
  (await hasCommit(directory, commit, caller)) ||
  (await runGit(directory, [...FETCH, '--end-of-options', 'origin', commit], caller)).code === 0;
