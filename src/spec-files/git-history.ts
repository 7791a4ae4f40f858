import { gitLines, hasCommit } from '../base/ask-git.ts';
import type { Caller } from '../base/caller.ts';
import { runGit } from '../base/git.ts';

/** Reads the history of a clone, which may be shallow. */

/** A fetch of the whole history can take minutes. */
const FETCH_LIMIT_MS = 300_000;
const FETCH = ['fetch', '--quiet', '--no-tags', '--no-recurse-submodules'];

/**
 * Runs `search` until it finds something, and fetches more of a shallow clone's history in between.
 * `isIncomplete`: nothing was found, and the rest of the history could not be fetched.
 */
export async function searchHistory<T>(
  directory: string,
  search: () => Promise<T | null>,
  caller: Caller,
): Promise<{ readonly found: T | null; readonly isIncomplete: boolean }> {
  for (const depth of ['--deepen=200', '--unshallow']) {
    const found = await search();
    if (found !== null) return { found, isIncomplete: false };
    const [isShallow, head = ''] =
      (await gitLines(directory, ['rev-parse', '--is-shallow-repository', 'HEAD'], caller)) ?? [];
    if (isShallow !== 'true') return { found, isIncomplete: false };
    // By its hash, because a pipeline's checkout often has no branch.
    const fetch = [...FETCH, depth, 'origin', head];
    const { code } = await runGit(directory, fetch, { ...caller, limitMs: FETCH_LIMIT_MS });
    if (code !== 0) return { found, isIncomplete: true };
  }
  return { found: await search(), isIncomplete: false };
}

/** Returns whether the clone has the commit afterwards. Git hosts keep the commits of a pull request whose branch is deleted. */
export const fetchCommit = async (directory: string, commit: string, caller: Caller): Promise<boolean> =>
  (await hasCommit(directory, commit, caller)) ||
  (await runGit(directory, [...FETCH, '--end-of-options', 'origin', commit], caller)).code === 0;
