import { resolve } from 'node:path';
import { askGit, gitOutput, realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { SourceCommit } from '../../../model/stack-source.ts';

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
  const object = await gitOutput(directory, ['cat-file', '--batch'], { ...caller, input: 'HEAD\n' });
  const [header = '', message = ''] = object?.toString().split('\n\n') ?? [];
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
