import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { unmergedChangesOf } from '../../../../src/operations/deploy/release/branch-changes.ts';
import { compareCommits } from '../../../../src/operations/deploy/release/compare-commits.ts';
import { readWorkTree } from '../../../../src/operations/deploy/release/work-tree.ts';

const caller = { env: { PATH: process.env.PATH }, signal: new AbortController().signal };

/** `edit FROM TO` replaces a line of the file `app`, and `change FROM TO` commits that. */
const FUNCTIONS = `set -e
git() { command git -c user.name=ana -c user.email=ana@shop.test "$@"; }
edit() { sed "s/^$1$/$2/" app >new; mv new app; }
change() { edit "$@"; git commit -am "$2"; }
`;
const HOTFIX = 'change 5 five; change 15 fifteen';
const SQUASH = 'change 3 three; git merge --squash hotfix';

async function checkoutAt(directory: string) {
  const { root, head } = await readWorkTree(directory, caller);
  if (!root || !head) throw new Error(`${directory} has no commit`);
  return { root, head };
}

/**
 * Releases a hotfix from its branch, and changes main. Returns two verdicts of a shallow job: with the release's record
 * while the hotfix is not pushed, and without a record, as after a release by skep 0.10, once it is pushed.
 */
async function verdictsAfter(onMain: string, onBranch = HOTFIX): Promise<readonly string[]> {
  const base = mkdtempSync(join(tmpdir(), 'skep-commits-'));
  onTestFinished(() => rmSync(base, { recursive: true }));
  const sh = (script: string) => execSync(FUNCTIONS + script, { cwd: base, env: caller.env, stdio: 'pipe' });
  sh(`git init --bare -b main origin; git clone origin laptop; cd laptop; git checkout -B main
    seq 20 >app; git add app; git commit -m start; git push origin main; git checkout -b hotfix; ${onBranch}`);
  const laptop = await checkoutAt(join(base, 'laptop'));
  // Without a date, the result does not depend on whether the commits fall into the same second.
  const deployed = { ...laptop.head, isDirty: false, committedAt: undefined };
  const recorded = await unmergedChangesOf(laptop.root, deployed.commit, caller);
  sh(
    `cd laptop; git checkout main; ${onMain}; git push origin main; git clone --depth=1 "file://${base}/origin" ../job`,
  );
  const job = await checkoutAt(join(base, 'job'));
  const unpushed = await compareCommits(job, deployed, recorded, caller);
  sh('git -C laptop push origin hotfix:refs/pull/1/head');
  const pushed = await compareCommits(job, deployed, undefined, caller);
  return [unpushed, pushed].map((verdict) => (verdict.kind === 'unknown' ? verdict.reason : verdict.kind));
}

describe('the comparison with a hotfix that is', () => {
  it.each([
    ['merged', 'change 3 three; git merge --no-edit hotfix', 'contains', 'contains'],
    ['squashed', `${SQUASH}; git commit -m fix`, 'contains', 'contains'],
    ['cherry-picked', 'change 3 three; git cherry-pick main..hotfix', 'contains', 'contains'],
    ['squashed with a new file', `${SQUASH}; seq 2 >test; git add test; git commit -m fix`, 'contains', 'contains'],
    ['squashed, and changed later', `${SQUASH}; git commit -m fix; change five V`, 'contains', 'contains'],
    ['squashed with another edit', `${SQUASH}; change 10 ten`, 'unavailable', 'contains'],
    ['cherry-picked in part', 'change 3 three; git cherry-pick hotfix', 'unavailable', 'lacks'],
    ['not merged', 'change 3 three', 'unavailable', 'lacks'],
    ['ahead of main', 'true', 'lacks', 'lacks'],
    ['in conflict with main', 'change 5 V', 'unavailable', 'diverged'],
  ])('%s', async (_, onMain, ...verdicts) => {
    expect(await verdictsAfter(onMain)).toEqual(verdicts);
  });

  it('followed by a revert, which a checkout of the same branch lacks', async () => {
    const onBranch = 'change 5 five; seq 2 >bad; git add bad; git commit -m bad; git revert --no-edit HEAD';
    expect(await verdictsAfter('git merge hotfix~1', onBranch)).toEqual(['unavailable', 'lacks']);
    expect(await verdictsAfter(`${SQUASH}; git commit -m fix`, onBranch)).toEqual(['contains', 'contains']);
  });

  it('reverted on its branch, but not on main', async () => {
    const verdicts = await verdictsAfter('change 3 three; change 5 five', 'change 5 five; change five 5');
    expect(verdicts).toEqual(['unavailable', 'diverged']);
  });
});
