import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { askGit, realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { isEnvFileName } from '../../../compose/translate/content.ts';
import type { BuildInputs } from '../../../model/stack-source.ts';
import { LFS_POINTER_PREFIX } from '../../../spec-files/delivery/git/filters.ts';
import { fetchCommit } from '../../../spec-files/git-history.ts';
import { relativePath } from '../locate-project.ts';
import type { ReleaseDraft } from '../release/release-draft.ts';

/** Finds the parts of the build contexts that a plain `git clone` does not provide. */

/** Its paths are relative to the project's directory. */
export interface CheckoutScan {
  readonly present: BuildInputs;
  readonly emptySubmodules: readonly string[];
  readonly lfsPointers: readonly string[];
  /** Those of both lists that were ordinary files or directories in the commit of the previous build. */
  readonly converted: readonly string[];
  /** Whether the file does not exist, although a build would see it. */
  lacks(name: string): boolean;
}

/** Its paths are real paths. */
export interface VisibleFiles {
  /** Whether a build gets anything at or under this path. */
  includes(path: string): boolean;
  /** The private files that a build gets, and that git does not track. */
  readonly untracked: readonly string[];
}

/** The limit in the specification of Git LFS. */
const MAX_POINTER_BYTES = 1024;
/** Limits the size of a release. A checkout usually has all LFS files or none, so a sample is enough. */
const MAX_RECORDED_LFS_FILES = 1_000;
const SUBMODULE_MODE = '160000 ';

/** @param release its record says where to look in a directory that is not in git, such as an unpacked archive */
export async function scanCheckout(
  directory: string,
  visible: VisibleFiles,
  release: ReleaseDraft | null,
  caller: Caller,
): Promise<CheckoutScan> {
  const source = realPathOf(directory);
  const previous = release?.current?.buildInputs;
  // Most repositories are plain, and a routine release then starts no more git processes.
  const isPlain = release?.tree.root === source && ![...release.tree.tracked].some(suggestsIndirectFiles);
  const listed = () => (isPlain ? { submodules: [], lfsFiles: [] } : listIndirectFiles(source, caller));
  const pathsOf = (names: readonly string[] = []) => names.map((name) => join(source, name));
  const { submodules, lfsFiles, envFiles } =
    repositoryOf(source) === null
      ? {
          submodules: pathsOf(previous?.submodules).filter((path) => existsSync(path)),
          lfsFiles: pathsOf(previous?.lfsFiles),
          envFiles: pathsOf(previous?.envFiles),
        }
      : { ...(await listed()), envFiles: visible.untracked.filter(isEnvFileName) };
  const select = (paths: readonly string[], matches: (path: string) => boolean): string[] =>
    paths.flatMap((path) => (visible.includes(path) && matches(path) ? relativePath(source, path) : []));
  const emptySubmodules = select(submodules, isEmpty);
  const lfsPointers = select(lfsFiles, isPointer);
  return {
    present: {
      submodules: select(submodules, (path) => !isEmpty(path)),
      lfsFiles: select(lfsFiles, (path) => existsSync(path) && !isPointer(path)).slice(0, MAX_RECORDED_LFS_FILES),
      envFiles: select(envFiles, existsSync),
    },
    emptySubmodules,
    lfsPointers,
    converted: await findConverted(source, [...emptySubmodules, ...lfsPointers], release, caller),
    lacks: (name) => visible.includes(join(source, name)) && !existsSync(join(source, name)),
  };
}

/** `git add` of a directory that has its own repository creates a submodule without `.gitmodules`. */
const suggestsIndirectFiles = (tracked: string): boolean =>
  /\.git(modules|attributes)$/.test(tracked) || existsSync(`${tracked}/`);

/** The commit that moves content into a submodule or LFS is usually built by a job first, so no release lists it yet. */
async function findConverted(source: string, names: readonly string[], release: ReleaseDraft | null, caller: Caller) {
  const { buildInputs, imageCommits = {} } = release?.current ?? {};
  const [newest] = Object.values(imageCommits).sort((a, b) => (b.committedAt ?? 0) - (a.committedAt ?? 0));
  if (names.length === 0 || !buildInputs || !newest || !release?.tree.root) return [];
  if (!(await fetchCommit(source, newest.commit, caller))) return [];
  const entries = await askGit(source, ['ls-tree', '-r', '-t', '-z', '--long', newest.commit], caller);
  const withContent = new Set(
    entries.flatMap((entry) => {
      const [, type, size, name = ''] = /^\d+ (\w+) \w+ +(\S+)\t(.*)/s.exec(entry) ?? [];
      return type === 'tree' || Number(size) >= MAX_POINTER_BYTES ? name : [];
    }),
  );
  return names.filter((name) => withContent.has(name));
}

/** The submodules and LFS files under a directory, including those in its submodules. It does not need git-lfs. */
async function listIndirectFiles(directory: string, caller: Caller): Promise<Omit<BuildInputs, 'envFiles'>> {
  const [entries, filtered] = await Promise.all([
    askGit(directory, ['ls-files', '-z', '--stage'], caller),
    askGit(directory, ['--no-literal-pathspecs', 'ls-files', '-z', '--', ':(top,attr:filter=lfs)'], caller),
  ]);
  const submodules = entries.flatMap((entry) =>
    entry.startsWith(SUBMODULE_MODE) ? join(directory, entry.slice(entry.indexOf('\t') + 1)) : [],
  );
  const nested = await Promise.all(
    submodules.filter((path) => repositoryOf(path) === path).map((path) => listIndirectFiles(path, caller)),
  );
  return {
    submodules: [...submodules, ...nested.flatMap((inner) => inner.submodules)],
    lfsFiles: [...filtered.map((name) => join(directory, name)), ...nested.flatMap((inner) => inner.lfsFiles)],
  };
}

function isEmpty(directory: string): boolean {
  try {
    return readdirSync(directory).every((name) => name === '.git');
  } catch {
    return !existsSync(directory);
  }
}

function isPointer(path: string): boolean {
  try {
    const stats = lstatSync(path);
    return (
      stats.isFile() && stats.size < MAX_POINTER_BYTES && readFileSync(path, 'latin1').startsWith(LFS_POINTER_PREFIX)
    );
  } catch {
    return false; // the build cannot read it either
  }
}
