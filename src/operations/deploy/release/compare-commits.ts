import { gitLines, isAncestor } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { BranchChanges, SourceCommit } from '../../../model/stack-source.ts';
import { fetchCommit, searchHistory } from '../../../spec-files/git-history.ts';
import { changesOf, hasChanges } from './branch-changes.ts';
import type { WorkTree } from './work-tree.ts';

/** Decides whether a checkout contains the deployed commit. It may fetch objects, and moves no branch. */

type Head = NonNullable<WorkTree['head']>;

export type Comparison =
  /** `distance` is the number of commits since. Null if the deployed commit was rewritten. */
  | { readonly kind: 'contains'; readonly distance: number | null }
  | { readonly kind: 'lacks' }
  | { readonly kind: 'unknown'; readonly reason: 'shallow' | 'unavailable' | 'diverged' };

const REWRITTEN: Comparison = { kind: 'contains', distance: null };

/** @param recorded from the release, because the deployed commit may exist only in the clone that released it */
export async function compareCommits(
  { root, head }: { readonly root: string; readonly head: Head },
  deployed: SourceCommit,
  recorded: BranchChanges | undefined,
  caller: Caller,
): Promise<Comparison> {
  if (head.commit === deployed.commit) return { kind: 'contains', distance: 0 };
  if (head.parents.join() === deployed.commit) return { kind: 'contains', distance: 1 };
  async function search(): Promise<Comparison | null> {
    const distance = await distanceFrom(deployed, head, root, caller);
    if (distance !== null) return { kind: 'contains', distance };
    if (await isAncestor(root, head.commit, deployed.commit, caller)) return { kind: 'lacks' };
    if (!recorded) return null;
    if (await isAncestor(root, head.commit, recorded.base, caller)) return { kind: 'lacks' };
    return (await hasChanges(root, head.commit, recorded, caller)) ? REWRITTEN : null;
  }
  const { found, isIncomplete } = await searchHistory(root, search, caller);
  if (found) return found;
  if (isIncomplete) return { kind: 'unknown', reason: 'shallow' };
  if (!(await fetchCommit(root, deployed.commit, caller))) return { kind: 'unknown', reason: 'unavailable' };
  return compareContent(deployed.commit, head, root, caller);
}

/** How many commits HEAD is ahead of the deployed commit. Null if its history has neither that commit nor its tree. */
async function distanceFrom(deployed: SourceCommit, head: Head, root: string, caller: Caller) {
  const range = ['--left-right', '--count', '--end-of-options', `${deployed.commit}...${head.commit}`];
  const [counts = ''] = (await gitLines(root, ['rev-list', ...range], caller)) ?? [];
  const [behind, ahead] = counts.split('\t');
  if (behind === '0') return Number(ahead);
  if (deployed.committedAt === undefined) return null;
  // A rewording keeps the tree. An earlier commit with that tree proves nothing: production's may be a revert.
  const since = `--since=${new Date(deployed.committedAt + 1_000).toISOString()}`;
  const trees = (await gitLines(root, ['log', '--format=%T', since, head.commit], caller)) ?? [];
  const index = trees.indexOf(deployed.tree ?? '');
  return index < 0 ? null : index;
}

/** For a commit that the clone has, and that is no ancestor of HEAD. */
async function compareContent(deployed: string, head: Head, root: string, caller: Caller): Promise<Comparison> {
  if (await isAncestor(root, head.commit, deployed, caller)) return { kind: 'lacks' };
  const changes = await changesOf(root, deployed, head.commit, caller);
  if (changes && (await hasChanges(root, head.commit, changes, caller))) return REWRITTEN;
  // A branch that has reverted its own change merges without effect, even into a checkout that still has that change.
  const isEmpty = (await gitLines(root, ['diff', '--quiet', `${head.commit}...${deployed}`], caller)) !== null;
  // This fails on a conflict, and before git 2.38.
  const [tree] = (await gitLines(root, ['merge-tree', '--write-tree', head.commit, deployed], caller)) ?? [];
  if (isEmpty || tree === undefined) return { kind: 'unknown', reason: 'diverged' };
  return tree === head.tree ? REWRITTEN : { kind: 'lacks' };
}
