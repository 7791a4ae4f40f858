import { expect, it } from 'vitest';
import { otherReleasesOf } from '../../../src/operations/wait/evaluate-wait.ts';
import { aStatus } from '../../cli/support/status-builder.ts';

it('a wait names a stack that runs another commit, unless its entry is from another repository', () => {
  const running = { state: 'Healthy', because: '', running: 1, declared: 1, hash: 'files', commit: null } as const;
  const release = { commit: 'a'.repeat(40), releasedBy: 'ana' };
  const stacks = ['shop', 'blog'].map((name) => ({ name, ...running, release, since: '2027-01-01T00:00:00Z' }));
  const target = { for: 'Deployed', specHash: null, checkedOut: 'b'.repeat(40), keptStacks: ['blog'] } as const;
  expect(otherReleasesOf(aStatus('prod', { stacks }), target)).toEqual([expect.stringMatching(/^shop runs /)]);
});
