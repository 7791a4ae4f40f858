import type { AncestryOf } from '../../../controller/loop/git-ancestry.ts';
import type { GitTarget } from './follow.ts';

/** A rewind matters only until the next reconciliation. */
const MAX_REMEMBERED = 10;

/**
 * The controller holds a spec from a commit that is older than the accepted one, in case its checkout lags behind. A
 * checkout that had the accepted commit does not lag: a force-push has rewound the branch. `ancestryOf` reports that as
 * rewritten history, so the older spec is applied, but a cluster that it lacks is still not deleted.
 */
export function trackRewinds(target: GitTarget, ancestryOf: AncestryOf): { target: GitTarget; ancestryOf: AncestryOf } {
  let checkedOut: readonly string[] = [];
  return {
    async target(signal) {
      const poll = await target(signal);
      if (poll?.current && !checkedOut.includes(poll.current))
        checkedOut = [poll.current, ...checkedOut].slice(0, MAX_REMEMBERED);
      return poll;
    },
    async ancestryOf(gitDir, commit, other) {
      const ancestry = await ancestryOf(gitDir, commit, other);
      if (ancestry.kind !== 'older') return ancestry;
      for (const earlier of checkedOut)
        if (earlier === other || (await ancestryOf(gitDir, earlier, other)).kind === 'newer')
          return { kind: 'beside', hasFullHistory: true };
      return ancestry;
    },
  };
}
