import { dirname } from 'node:path';
import type { Caller } from '../base/caller.ts';
import { runGit } from '../base/git.ts';
import { stackPathsOf } from '../controller/stack-authors.ts';
import type { LocatedSpec } from './spec-files.ts';

/**
 * The commits after `since` that changed a stack's files, newest first. Null if the spec is not in a work tree that has
 * that commit.
 */
export async function commitsOfStack(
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
  const { code, stdout } = await runGit(dirname(file.path), args, caller);
  return code === 0 ? stdout.toString().split('\n').filter(Boolean) : null;
}
