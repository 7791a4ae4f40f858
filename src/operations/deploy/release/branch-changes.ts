import { gitLines, gitOutput, isAncestor } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { BranchChanges } from '../../../model/stack-source.ts';

/** Recognizes the changes of a branch by their patch IDs, which survive a squash, a rebase and a cherry-pick. */

const DEFAULT_BRANCHES = ['HEAD', 'main', 'master'].map((name) => `refs/remotes/origin/${name}`);
/** Limits the size of a release and of a command line. A hotfix is much smaller. */
const MAX_PATHS = 200;
/** Limits the diffs that are read. */
const MAX_COMMITS = 500;

/** Whether the remote's default branch is checked out, or contains a detached HEAD. True outside of a repository. */
export async function isOnDefaultBranch(directory: string, caller: Caller): Promise<boolean> {
  const current = await gitLines(directory, ['branch', '--show-current'], caller);
  if (current === null) return true;
  const format = '--format=%(refname) %(symref)';
  const [line] = (await gitLines(directory, ['for-each-ref', format, ...DEFAULT_BRANCHES], caller)) ?? [];
  const ref = line?.trim().split(' ').at(-1);
  const [branch] = current;
  if (branch !== undefined) return (ref ? [ref] : DEFAULT_BRANCHES).includes(`refs/remotes/origin/${branch}`);
  return ref !== undefined && isAncestor(directory, 'HEAD', ref, caller);
}

/** What a commit adds to the remote's default branch. Undefined if that is nothing, too much, or unknown. */
export async function unmergedChangesOf(root: string, commit: string, caller: Caller) {
  const [tip] = (await gitLines(root, ['for-each-ref', '--format=%(objectname)', ...DEFAULT_BRANCHES], caller)) ?? [];
  return tip === undefined || tip === commit ? undefined : changesOf(root, commit, tip, caller);
}

/** What `commit` has changed since it diverged from `other`. Undefined if that is nothing, too much, or unknown. */
export async function changesOf(
  root: string,
  commit: string,
  other: string,
  caller: Caller,
): Promise<BranchChanges | undefined> {
  const [base] = (await gitLines(root, ['merge-base', '--end-of-options', commit, other], caller)) ?? [];
  if (base === undefined || base === commit) return undefined;
  const commits = await commitsIn(root, `${base}..${commit}`, [], caller);
  if (commits.length > MAX_COMMITS) return undefined;
  const names = await gitOutput(root, ['diff-tree', '--stdin', '-r', '-z', '--name-only', '--no-commit-id'], {
    ...caller,
    input: `${[`${commit} ${base}`, ...commits].join('\n')}\n`,
  });
  const paths = [...new Set(names?.toString().split('\0').slice(0, -1))];
  if (paths.length === 0 || paths.length > MAX_PATHS) return undefined;
  const [[squashed], patches] = await Promise.all([
    patchIdsOf(root, [`${commit} ${base}`], paths, caller),
    patchIdsOf(root, commits, paths, caller),
  ]);
  return squashed === undefined ? undefined : { base, paths, squashed, patches };
}

/** Whether the history of `head` has these changes, as one commit or as one for each original commit. */
export async function hasChanges(root: string, head: string, changes: BranchChanges, caller: Caller): Promise<boolean> {
  const { base, paths, squashed, patches } = changes;
  if (!(await isAncestor(root, base, head, caller))) return false;
  const commits = await commitsIn(root, `${base}..${head}`, paths, caller);
  const found = await patchIdsOf(root, commits.slice(0, MAX_COMMITS), paths, caller);
  if (patches.length > 0 && patches.every((patch) => found.includes(patch))) return true;
  // The squash omits a commit that the branch has reverted, and this history may have that commit without its revert.
  return found.includes(squashed) && !patches.some((patch) => patch !== squashed && found.includes(patch));
}

async function commitsIn(root: string, range: string, paths: readonly string[], caller: Caller) {
  const args = ['--literal-pathspecs', 'rev-list', '--no-merges', '--full-history', range, '--', ...paths];
  return (await gitLines(root, args, caller)) ?? [];
}

/**
 * Empty if git fails. The diffs have no context lines, because the other branch may have changed those.
 * @param commits each a hash, optionally followed by that of the commit to compare it with
 */
async function patchIdsOf(root: string, commits: readonly string[], paths: readonly string[], caller: Caller) {
  const args = [
    '--literal-pathspecs',
    'diff-tree',
    '--stdin',
    '--patch',
    '--unified=0',
    '--full-index',
    '--',
    ...paths,
  ];
  const diffs = await gitOutput(root, args, { ...caller, input: commits.map((line) => `${line}\n`).join('') });
  if (diffs === null) return [];
  const lines = await gitLines(root, ['patch-id', '--stable'], { ...caller, input: diffs.toString() });
  return (lines ?? []).map((line) => line.replace(/ .*/, ''));
}
