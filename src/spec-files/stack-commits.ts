import { dirname } from 'node:path';
import { gitLines } from '../base/ask-git.ts';
import type { Caller } from '../base/caller.ts';
import { stackPathsOf } from '../controller/stack-authors.ts';
import type { StatusFile } from '../model/status/status.ts';
import { lastHealthyCommit, type StackStatus } from '../report/releases.ts';
import { type LocatedSpec, readSpecArgument, specsNamed } from './spec-files.ts';

/** The commits whose revert makes a stack's rollback permanent, newest first. Null if git cannot tell. Never rejects. */
export async function commitsToRevert(
  specs: string,
  { metadata, status }: StatusFile,
  stack: StackStatus,
  caller: Caller,
): Promise<readonly string[] | null> {
  const since = lastHealthyCommit(stack);
  if (!since || !status.source) return null;
  const [located] = specsNamed(await readSpecArgument(status.source.path, specs).catch(() => []), metadata.name);
  return located ? commitsOfStack(located, stack.name, since, caller) : null;
}

/**
 * The commits after `since` that changed a stack's files, newest first. Null if the spec is not in a work tree that has
 * that commit.
 */
async function commitsOfStack(
  { file, document }: LocatedSpec,
  name: string,
  since: string,
  caller: Caller,
): Promise<readonly string[] | null> {
  const stacks = document.spec?.spec.stacks ?? [];
  const own = stacks.flatMap((stack) => (stack.name === name ? stackPathsOf('.', stack) : []));
  if (own.length === 0 || !/^[0-9a-f]+$/.test(since)) return null;
  // Stacks may share a directory.
  const others = stacks.flatMap((stack) => stackPathsOf('.', stack)).filter((path) => !own.includes(path));
  const excluded = others.filter((path) => !own.some((mine) => mine.startsWith(`${path}/`)));
  const pathspecs = [...own.map((path) => `:(literal)${path}`), ...excluded.map((path) => `:(literal,exclude)${path}`)];
  const args = ['rev-list', '--no-merges', '--topo-order', `${since}..HEAD`, '--', ...pathspecs];
  return gitLines(dirname(file.path), args, caller);
}
