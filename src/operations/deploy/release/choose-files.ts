import { dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import type { FileSet } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { encodeFile, filterFiles, projectPath, specsPath } from '../../../spec-files/delivery/cluster-files.ts';
import { unseenPaths } from '../../../spec-files/delivery/overwrite-check.ts';
import { differingFilesOf } from '../../../spec-files/delivery/parts/differing-files.ts';
import type { Sent } from '../../../spec-files/delivery/parts/explain-merge.ts';
import { withKeptFiles, withoutFilesOf } from '../../../spec-files/delivery/parts/merge-files.ts';
import { partsWith, type SpecMerge } from '../../../spec-files/delivery/parts/merge-spec.ts';
import { originsIn } from '../../../spec-files/delivery/parts/origins.ts';
import { ABSENT, partsOf, stackOf } from '../../../spec-files/delivery/parts/spec-parts.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';

/** Decides which of the spec's files go with a release: only those of the parts that it sends. */

/** `spec` for the purpose of collecting the files that travel with these parts. After a move of the spec, all paths are new. */
export const withFilesOf = (parts: readonly string[], spec: LocatedSpec, remote: LocatedSpec): LocatedSpec =>
  dirname(spec.file.path) === dirname(remote.file.path) ? withoutFilesOf((part) => !parts.includes(part), spec) : spec;

interface SpecFileChoice {
  /** Relative to the specs directory. */
  readonly sent: readonly string[];
  /** The controller has another version or none, and that stays so. */
  readonly kept: readonly Sent[];
  /** For the plan, if the files could not be compared. */
  readonly lines: readonly string[];
}

/** Omits secrets, as `differingFilesOf` does. */
export async function chooseSpecFiles(
  merge: SpecMerge,
  set: FileSet,
  paths: Paths,
  caller: Caller,
): Promise<SpecFileChoice> {
  const { local, remote, merged, pushed } = merge;
  // A file that cannot be sent stops only the release that would send it, at its publication.
  const none = { changed: [], missing: [], omitted: [], after: pushed.files };
  let lines: readonly string[] = [];
  const compare = (spec: LocatedSpec) =>
    differingFilesOf(spec, pushed.files, paths, caller).catch((error) => {
      if (!(error instanceof CliError)) throw error;
      lines = [`The files of ${local.file.shown} were not compared with the controller's: ${error.message}`];
      return none;
    });
  // The files of an entry that the controller lacks, or has as a released one, need no mention: that entry is named itself.
  const hasNoFiles = (part: string) => !partsOf(remote).has(part) || isReleased(entryIn(remote, stackOf(part) ?? ''));
  const { changed, missing, omitted } = await compare(withoutFilesOf(hasNoFiles, local));
  const parts = partsWith(merge, 'send');
  const travelling = parts.length > 0 ? await compare(withFilesOf(parts, merged, remote)) : none;
  const cluster = local.document.name ?? '';
  const unseen = travelling.changed.length > 0 ? await unseenPaths(cluster, set, travelling.after, paths, caller) : [];
  const deleted = travelling.changed.filter((path) => travelling.after[path] === ABSENT);
  const written = travelling.changed.filter((path) => !unseen.includes(path) && !deleted.includes(path));
  const files = {
    [projectPath(paths.specs, merged.file.path)]: encodeFile(merged.file.text),
    ...filterFiles(travelling.after, (path) => written.includes(path)),
  };
  // A release deletes no file that is still in use, because the controller may keep its version of the file that refers to it.
  const remaining = deleted.length > 0 ? withKeptFiles(files, pushed.files, cluster) : {};
  const sent = [...written, ...deleted.filter((path) => !(path in remaining))];
  const kept = [...changed, ...missing, ...omitted].filter((path) => !sent.includes(path));
  if (kept.length === 0) return { sent: sent.map(specsPath), kept: [], lines };
  const originOf = originsIn(pushed, remote);
  return {
    sent: sent.map(specsPath),
    kept: kept.map((path) => ({ part: specsPath(path), origin: originOf(path) })),
    lines,
  };
}
