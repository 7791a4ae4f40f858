import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { askGit, realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import { specsPath } from '../cluster-files.ts';

/** Why a file of the controller may be absent from a work tree although nobody has deleted it. */

const SUBMODULE_MODE = '160000';
const SKIP_WORKTREE_TAG = 'S';

/** Those of these file set paths that a sparse checkout omits, or that are in a submodule that is not checked out. */
export async function omittedPaths(
  specs: string,
  paths: readonly string[],
  caller: Caller,
): Promise<readonly string[]> {
  const top = realPathOf(specs);
  const absent = paths.filter((path) => !existsSync(join(specs, specsPath(path))));
  const fileOf = (path: string): string => realPathOf(join(specs, specsPath(path)));
  const omitted: string[] = [];
  for (const root of new Set(absent.map((path) => repositoryOf(dirname(fileOf(path)))))) {
    if (root === null) continue;
    const directory = isWithin(root, top) ? top : root;
    // Without git, the history is unknown too, so `unseenPaths` protects these files.
    for (const entry of await askGit(directory, ['ls-files', '-z', '-t', '--stage'], caller).catch(() => [])) {
      const [tag, mode] = entry.split(' ');
      const path = join(directory, entry.slice(entry.indexOf('\t') + 1));
      if (tag === SKIP_WORKTREE_TAG || (mode === SUBMODULE_MODE && !existsSync(join(path, '.git')))) omitted.push(path);
    }
  }
  return absent.filter((path) => {
    const file = fileOf(path);
    return omitted.some((one) => isWithin(one, file));
  });
}
