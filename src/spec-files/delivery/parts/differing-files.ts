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
import { ignoredPaths } from '../git/work-tree.ts';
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
  const deleted = await deletedFilesOf(local, collected, pushed, specs, caller);
  const candidates = [...written, ...collected.missing.filter((path) => path in pushed)];
  if (candidates.length + deleted.length === 0) return { changed: [], missing: [], after: pushed };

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
    after: { ...markDeleted(pushed, deleted), ...sent },
  };
}

/**
 * The controller's files without those that this directory has seen and deleted. `withKeptFiles` would otherwise take such a
 * file back into its mounted directory.
 * @param spec refers only to the files that the command sends
 */
export async function withoutDeletedFiles(spec: LocatedSpec, set: FileSet, paths: Paths, caller: Caller) {
  const pushed = set.pushed?.files ?? {};
  const deleted = await deletedFilesOf(
    spec,
    collectClusterFiles(spec, paths.specs, pushed),
    pushed,
    paths.specs,
    caller,
  );
  if (deleted.length === 0) return pushed;
  const unseen = await unseenPaths(spec.document.name ?? '', set, markDeleted(pushed, deleted), paths, caller);
  return filterFiles(pushed, (path) => !deleted.includes(path) || unseen.includes(path));
}

/** The files that the controller has only for the stacks of `local`, and that these no longer use here. */
async function deletedFilesOf(
  local: LocatedSpec,
  { files, missing }: ClusterFiles,
  pushed: Files,
  specs: string,
  caller: Caller,
): Promise<readonly string[]> {
  const parts = (local.document.spec?.spec.stacks ?? []).flatMap((one) => (isReleased(one) ? [] : entryPart(one.name)));
  const unused = Object.keys(pushed).filter(
    (path) => isProjectPath(path) && !(path in files || missing.includes(path)),
  );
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
  // Outside of a work tree, nothing is ignored.
  const ignored = plain.length > 0 ? await ignoredPaths(specs, plain, caller).catch((): readonly string[] => []) : [];
  return plain.filter((path) => !ignored.includes(path));
}
