import type { Caller } from '../../../base/caller.ts';
import type { StackSource } from '../../../model/stack-source.ts';
import type { BuildPlan } from '../choose-builds.ts';
import { unmergedChangesOf } from './branch-changes.ts';
import type { ReleaseDraft } from './release-draft.ts';

/** What a release records about its checkout, for the guards of the next one. */
export async function checkoutRecordOf(
  { checkout }: BuildPlan,
  { tree, commit, current }: ReleaseDraft,
  caller: Caller,
): Promise<Pick<StackSource, 'branch' | 'buildInputs'>> {
  const known = current?.commit?.commit === commit?.commit ? current?.branch : undefined;
  return {
    branch: known ?? (tree.root && commit ? await unmergedChangesOf(tree.root, commit.commit, caller) : undefined),
    // A run that builds nothing keeps the images.
    buildInputs: checkout?.present ?? current?.buildInputs,
  };
}
