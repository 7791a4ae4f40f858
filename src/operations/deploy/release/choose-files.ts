import { dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import type { FileSet, Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { filterFiles, projectPath, specsPath } from '../../../spec-files/delivery/cluster-files.ts';
import { ignoredAmong } from '../../../spec-files/delivery/git/work-tree.ts';
import { unseenPaths } from '../../../spec-files/delivery/overwrite-check.ts';
import { differingFilesOf } from '../../../spec-files/delivery/parts/differing-files.ts';
import type { KeptFiles } from '../../../spec-files/delivery/parts/explain-merge.ts';
import { withKeptFiles, withoutFilesOf } from '../../../spec-files/delivery/parts/merge-files.ts';
import { partsWith, type SpecMerge } from '../../../spec-files/delivery/parts/merge-spec.ts';
import { originsIn } from '../../../spec-files/delivery/parts/origins.ts';
import { filesOfOtherEntries } from '../../../spec-files/delivery/parts/shared-files.ts';
import { differingParts, partsOf, stackOf } from '../../../spec-files/delivery/parts/spec-parts.ts';
import { projectFilesToPush } from '../../../spec-files/delivery/push.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';

/** Decides which of the spec's files go with a release: only those of the parts that it sends. */

/**
 * The controller's project files after a release that sends this spec. The controller keeps its version of a file that git ignores, and
 * of one that has changes which this directory has not seen: `skep push` replaces those. It also keeps the files of another repository's entry.
 * @param merge set if the release merges with the controller's spec
 */
export async function projectAfterRelease(
  sent: LocatedSpec,
  merge: SpecMerge | undefined,
  set: FileSet | null,
  paths: Paths,
  caller: Caller,
): Promise<Files> {
  const cluster = sent.document.name ?? '';
  const before = set?.pushed?.files ?? {};
  const remote = merge?.remote;
  // After a move of the spec, all paths are new.
  const parts = remote && dirname(sent.file.path) === dirname(remote.file.path) ? differingParts(remote, sent) : null;
  const withOwnFiles = parts ? withoutFilesOf((part) => !parts.includes(part), sent) : sent;
  const files = await projectFilesToPush(withOwnFiles, before, false, paths, caller);
  const specFile = projectPath(paths.specs, sent.file.path);
  const changed = filterFiles(files, (path) => path !== specFile && path in before && before[path] !== files[path]);
  const ignored = await ignoredAmong(paths.specs, Object.keys(changed), caller);
  const unseen = set ? await unseenPaths(cluster, set, { ...before, ...changed }, paths, caller) : [];
  const others = merge ? (await filesOfOtherEntries(merge, merge.kept, changed, paths, caller)).keys() : [];
  const staying = [...ignored, ...unseen, ...others];
  const kept = filterFiles(before, (path) => staying.includes(path));
  return withKeptFiles({ ...files, ...kept }, before, cluster);
}

interface SpecFileChoice {
  /** Each by its path in the specs directory, with a note if the release removes it. */
  readonly sent: readonly string[];
  readonly kept: KeptFiles;
}

/** For the plan. Omits secrets, as `differingFilesOf` does. */
export async function chooseSpecFiles(
  merge: SpecMerge,
  set: FileSet,
  paths: Paths,
  caller: Caller,
): Promise<SpecFileChoice> {
  const { local, remote, merged, pushed } = merge;
  const parts = partsWith(merge, 'send');
  // An entry that stays absent from the controller, or released, is named itself, so its files need no mention.
  const hasNoFiles = (part: string): boolean =>
    !parts.includes(part) && (!partsOf(remote).has(part) || isReleased(entryIn(remote, stackOf(part) ?? '')));
  try {
    const specs = { ...merge, local: withoutFilesOf(hasNoFiles, local) };
    const { changed, lacking } = await differingFilesOf(specs, paths, caller);
    const differing = [...changed, ...lacking];
    if (differing.length === 0) return { sent: [], kept: { differing: [] } };
    const after = parts.length > 0 ? await projectAfterRelease(merged, merge, set, paths, caller) : pushed.files;
    const isSent = (path: string): boolean => after[path] !== pushed.files[path];
    const originOf = originsIn(pushed, remote);
    const kept = differing.flatMap((path) => (isSent(path) ? [] : { part: specsPath(path), origin: originOf(path) }));
    const sent = differing.filter(isSent).map((path) => `${specsPath(path)}${path in after ? '' : ': removed'}`);
    return { sent, kept: { differing: kept } };
  } catch (error) {
    // A file that cannot be sent stops only the release that would send it, at its publication.
    if (!(error instanceof CliError)) throw error;
    return { sent: [], kept: { differing: [], error: error.message } };
  }
}
