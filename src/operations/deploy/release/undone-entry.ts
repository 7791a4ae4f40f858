import { isAncestor } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { StackSource } from '../../../model/stack-source.ts';
import { compareCommits } from './compare-commits.ts';
import { readWorkTree } from './work-tree.ts';

/**
 * Whether a release of this checkout undoes the current one, whose history has `commit`. `guardRelease` decides whether it
 * may. A colleague's later commit is no part of that release, so its entry stays.
 */
export async function undoesCommit(commit: string, current: StackSource | null, source: string, caller: Caller) {
  if (!current?.commit) return false;
  const { root, head } = await readWorkTree(source, caller);
  if (!root || !head || !(await isAncestor(root, commit, current.commit.commit, caller))) return false;
  return (await compareCommits({ root, head }, current.commit, current.branch, caller)).kind !== 'contains';
}
