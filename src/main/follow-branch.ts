import process from 'node:process';
import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import { CliError } from '../base/exit.ts';
import { type AncestryOf, gitAncestry } from '../controller/loop/git-ancestry.ts';
import type { FollowedBranch, RunOptions } from '../model/run-options.ts';
import { checkoutTarget } from '../spec-files/delivery/git/checkout-target.ts';
import { createGitFollower, type GitFollower } from '../spec-files/delivery/git/follow.ts';
import { trackRewinds } from '../spec-files/delivery/git/rewinds.ts';

interface Following {
  readonly git: GitFollower;
  readonly ancestryOf: AncestryOf;
  readonly whileLeading: (signal: AbortSignal) => Promise<void>;
}

/** Calls `use` while the checkout follows the branch. A standby follows it too, so that it takes over with current files. */
export async function withFollowedBranch<T>(
  { git: branch, paths, once }: RunOptions & { readonly git: FollowedBranch },
  { clock, sink }: { readonly clock: Clock; readonly sink: EventSink },
  signal: AbortSignal,
  use: (following: Following) => Promise<T>,
): Promise<T> {
  let leading: AbortSignal | null = null;
  const isLeading = (): boolean => leading?.aborted === false;
  const checkout = await checkoutTarget({ git: branch, paths, isLeading, env: process.env, clock, signal });
  const { target, ancestryOf } = trackRewinds(checkout, gitAncestry);
  const git = createGitFollower({ target, clock, sink });
  // Without a commit, the empty directory would look as if all specs were deleted. With one, an outage of the git
  // server must not delay the controller.
  if (once || !(await target(signal))?.current) {
    await git.poll(signal);
    const [problem] = git.notices();
    if (problem) throw new CliError(`${problem.what}. To resolve this, ${problem.cure}.`);
  }
  const done = new AbortController();
  const following = once ? null : git.run(AbortSignal.any([signal, done.signal]));
  try {
    return await use({
      git,
      ancestryOf,
      async whileLeading(term) {
        leading = term;
      },
    });
  } finally {
    done.abort();
    await following;
  }
}
