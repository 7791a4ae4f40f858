import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { decodeText } from '../../../base/text-file.ts';
import { diskEntries, type ReadEntry, withFallback } from '../../../compose/project/entries.ts';
import type { FileSet, Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { referencedFilesOf, secretFilesOf } from '../../secret-files.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import {
  type ClusterFiles,
  collectClusterFiles,
  entriesIn,
  filterFiles,
  isProjectPath,
  projectPath,
  specIn,
  specsPath,
  usesSops,
} from '../cluster-files.ts';
import { omittedPaths } from '../git/absent-files.ts';
import { ignoredAmong } from '../git/work-tree.ts';
import { readLastPush } from '../last-push.ts';
import { unseenPaths } from '../overwrite-check.ts';
import { entryIn } from '../releases.ts';
import { historyOf } from './history.ts';
import { withoutFilesOf } from './merge-files.ts';
import { ABSENT, entryPart, stackOf } from './spec-parts.ts';

/**
 * How a spec's files in this directory differ from the controller's. Secrets are not compared: a file that git ignores, that
 * sops has encrypted or that is used as a secret, and an env file that is not committed.
 */

interface DifferingFiles {
  /** The files that this directory has changed, added or deleted. */
  readonly changed: readonly string[];
  /** The files that this directory lacks, although the spec refers to them. Every command leaves the controller its copy. */
  readonly missing: readonly string[];
  /** The files of mounted directories that git has not checked out. See `omittedPaths`. */
  readonly omitted: readonly string[];
  /** The controller's files with the changes of `changed`, for `unseenPaths`. */
  readonly after: Files;
}

const readerOf = (files: Files, specs: string) => (path: string) =>
  decodeText(Buffer.from(files[projectPath(specs, path)] ?? '', 'base64'));

/** `unseenPaths` allows the removal of a file that this directory has merely left on the controller, but not its replacement. */
const markDeleted = (files: Files, deleted: readonly string[]): Files => ({
  ...files,
  ...Object.fromEntries(deleted.map((path) => [path, ABSENT])),
});

/** A repository may list another one's entry without having any of its files. */
function isNeededHere(file: string, local: LocatedSpec, read: (path: string) => string, entries: ReadEntry): boolean {
  const isBorrowed = (part: string): boolean =>
    !entryIn(local, stackOf(part) ?? '')?.compose.some((path) => existsSync(resolve(dirname(local.file.path), path)));
  return referencedFilesOf(withoutFilesOf(isBorrowed, local), read, entries).includes(file);
}

/** Throws if the spec refers to a file that cannot be sent. */
export async function differingFilesOf(
  local: LocatedSpec,
  pushed: Files,
  { specs }: Paths,
  caller: Caller,
): Promise<DifferingFiles> {
  const collected = collectClusterFiles(local, specs, pushed);
  const { files } = collected;
  const specFile = projectPath(specs, local.file.path);
  const written = Object.keys(files).filter((path) => path !== specFile && files[path] !== pushed[path]);
  const unused = await unusedFilesOf(local, collected, pushed, specs, caller);
  const omitted = await omittedPaths(specs, unused, caller);
  const deleted = unused.filter((path) => !omitted.includes(path));
  const candidates = [...written, ...collected.missing.filter((path) => path in pushed)];
  if (candidates.length + deleted.length === 0) return { changed: [], missing: [], omitted, after: pushed };

  const available = { ...pushed, ...files };
  const entries = withFallback(diskEntries(specs), entriesIn(pushed, specs));
  const secrets = secretFilesOf(local, readerOf(available, specs), entries);
  const compared: string[] = [];
  for (const path of await withoutIgnoredOrEncrypted(candidates, available, specs, caller)) {
    const file = join(specs, specsPath(path));
    const secret = secrets.find((one) => one.path === file);
    if (secret && !secret.isEnvFile) continue;
    const history = historyOf(file, () => true, caller);
    const isCompared =
      path in files
        ? !secret || (await history.at('HEAD'))
        : (!secret && isNeededHere(file, local, readerOf(available, specs), entries)) ||
          (await history.hadSince(0, () => true));
    if (isCompared) compared.push(path);
  }
  const sent = filterFiles(files, (path) => compared.includes(path));
  return {
    changed: [...Object.keys(sent), ...deleted],
    missing: compared.filter((path) => !(path in files)),
    omitted,
    after: { ...markDeleted(pushed, deleted), ...sent },
  };
}

/**
 * The controller's files that a push leaves in their mounted directories, although this directory lacks them.
 * @param spec refers only to the files that the push sends
 * @param isMerged the push deletes only what this directory has seen and deleted. Otherwise it is refused for an unseen file
 * @returns `lacking`: those that the checkout is not expected to have
 */
export async function retainedFilesOf(
  spec: LocatedSpec,
  set: FileSet,
  isMerged: boolean,
  paths: Paths,
  caller: Caller,
): Promise<{ readonly files: Files; readonly lacking: readonly string[] }> {
  const [cluster, pushed] = [spec.document.name ?? '', set.pushed?.files ?? {}];
  const collected = collectClusterFiles(spec, paths.specs, pushed);
  const absent = absentPathsOf(collected, pushed);
  const omitted = await omittedPaths(paths.specs, absent, caller);
  if (!isMerged) {
    const own = (await readLastPush(cluster, paths, pushed))?.own ?? {};
    const foreign = absent.filter((path) => !(path in own || omitted.includes(path)));
    const lacking = [...omitted, ...(await ignoredAmong(paths.specs, foreign, caller))];
    return { files: filterFiles(pushed, (path) => lacking.includes(path)), lacking };
  }
  const unused = await unusedFilesOf(spec, collected, pushed, paths.specs, caller);
  const deleted = unused.filter((path) => !omitted.includes(path));
  const unseen = await unseenPaths(cluster, set, markDeleted(pushed, deleted), paths, caller);
  return { files: filterFiles(pushed, (path) => !deleted.includes(path) || unseen.includes(path)), lacking: omitted };
}

const absentPathsOf = ({ files, missing }: ClusterFiles, pushed: Files): readonly string[] =>
  Object.keys(pushed).filter((path) => isProjectPath(path) && !(path in files || missing.includes(path)));

/** The files that the controller has only for the stacks of `local`, and that these no longer use here. */
async function unusedFilesOf(
  local: LocatedSpec,
  collected: ClusterFiles,
  pushed: Files,
  specs: string,
  caller: Caller,
): Promise<readonly string[]> {
  const parts = (local.document.spec?.spec.stacks ?? []).flatMap((one) => (isReleased(one) ? [] : entryPart(one.name)));
  const unused = absentPathsOf(collected, pushed);
  const remote = parts.length > 0 && unused.length > 0 && specIn(pushed, local.document.name ?? '', specs);
  if (!remote) return [];
  const [read, entries] = [readerOf(pushed, specs), entriesIn(pushed, specs)];
  const others = withoutFilesOf((part) => parts.includes(part), remote);
  const excluded = [
    ...referencedFilesOf(others, read, entries),
    ...secretFilesOf(remote, read, entries).map(({ path }) => path),
  ];
  const own = referencedFilesOf(remote, read, entries).filter((path) => !excluded.includes(path));
  const deleted = own.map((path) => projectPath(specs, path)).filter((path) => unused.includes(path));
  return withoutIgnoredOrEncrypted(deleted, pushed, specs, caller);
}

async function withoutIgnoredOrEncrypted(paths: readonly string[], files: Files, specs: string, caller: Caller) {
  const plain = paths.filter((path) => !usesSops({ content: files[path] ?? '' }));
  const ignored = await ignoredAmong(specs, plain, caller);
  return plain.filter((path) => !ignored.includes(path));
}
