import { gitLines, isAncestor } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { StackSource } from '../../../model/stack-source.ts';
import { specHistoryOf } from '../../../spec-files/delivery/parts/history.ts';
import type { PartOrigin } from '../../../spec-files/delivery/parts/origins.ts';
import { choicesOf, entryPart, versionOf } from '../../../spec-files/delivery/parts/spec-parts.ts';
import { fetchCommit } from '../../../spec-files/git-history.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import { hasChanges } from './branch-changes.ts';
import { readWorkTree } from './work-tree.ts';

/**
 * Whether the current release has `commit` in its history. An entry from that commit goes with the code, whether this checkout
 * undoes the release or has its changes after a squash or a rebase. `guardRelease` decides whether it may be released. A
 * colleague's later commit is no part of that release, so its entry stays.
 */
export async function isInRelease(commit: string, current: StackSource | null, source: string, caller: Caller) {
  if (!current?.commit) return false;
  const released = current.commit.commit;
  const { root, head } = await readWorkTree(source, caller);
  if (!root || !head) return false;
  // After a run that built nothing, the images are those of another commit.
  const tips = new Set([released, ...Object.values(current.imageCommits).map((image) => image.commit)]);
  for (const tip of tips) if (await isAncestor(root, commit, tip, caller)) return true;
  // The merge fetches a shallow clone's history in steps, and then asks again. A commit would come with all of its own.
  if (!(await isShallow(root, caller)) && (await fetchCommit(root, released, caller)))
    return isAncestor(root, commit, released, caller);
  // The released commit may exist only in the clone that released it.
  return commit === released && current.branch !== undefined && hasChanges(root, head.commit, current.branch, caller);
}

/**
 * Whether the current release's commit has the controller's entry. After an amend or a rebase, its history lacks the commit that
 * first sent that entry. An entry that was sent after the release is a later decision, even if it is equal.
 */
export async function wasReleasedWith(
  { version, at }: PartOrigin,
  stack: string,
  current: StackSource | null,
  local: LocatedSpec,
  caller: Caller,
): Promise<boolean> {
  if (!current?.commit || at > current.releasedAt) return false;
  const parts = await specHistoryOf(local, caller).at(current.commit.commit);
  return parts !== null && choicesOf(versionOf(parts, entryPart(stack))) === choicesOf(version);
}

const isShallow = async (root: string, caller: Caller): Promise<boolean> =>
  (await gitLines(root, ['rev-parse', '--is-shallow-repository'], caller))?.[0] === 'true';
