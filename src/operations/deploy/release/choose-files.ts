import { dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import type { FileSet, Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { filterFiles, specsPath } from '../../../spec-files/delivery/cluster-files.ts';
import { unseenPaths } from '../../../spec-files/delivery/overwrite-check.ts';
import { differingFilesOf } from '../../../spec-files/delivery/parts/differing-files.ts';
import type { Sent } from '../../../spec-files/delivery/parts/explain-merge.ts';
import { withoutFilesOf } from '../../../spec-files/delivery/parts/merge-files.ts';
import { partsWith, type SpecMerge } from '../../../spec-files/delivery/parts/merge-spec.ts';
import { originsIn } from '../../../spec-files/delivery/parts/origins.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';

/** Decides which of the spec's files go with a release: only those of the parts that it sends. */

/** `spec` for the purpose of collecting the files that travel with these parts. After a move of the spec, all paths are new. */
export const withFilesOf = (parts: readonly string[], spec: LocatedSpec, remote: LocatedSpec): LocatedSpec =>
  dirname(spec.file.path) === dirname(remote.file.path) ? withoutFilesOf((part) => !parts.includes(part), spec) : spec;

interface SpecFileChoice {
  /** Relative to the specs directory. */
  readonly sent: readonly string[];
  /** The controller has another version, and keeps it. */
  readonly kept: readonly Sent[];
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
  const compare = (spec: LocatedSpec): Promise<Files> =>
    differingFilesOf(spec, pushed.files, paths, caller).catch((error) =>
      error instanceof CliError ? {} : Promise.reject(error),
    );
  const differing = await compare(local);
  if (Object.keys(differing).length === 0) return { sent: [], kept: [] };
  const parts = partsWith(merge, 'send');
  const travelling = parts.length > 0 ? await compare(withFilesOf(parts, merged, remote)) : {};
  const unseen = await unseenPaths(local.document.name ?? '', set, { ...pushed.files, ...travelling }, paths, caller);
  const sent = Object.keys(travelling).filter((path) => !unseen.includes(path));
  const originOf = originsIn(pushed, remote);
  // A file that the controller lacks belongs to an entry that is named itself.
  const kept = Object.keys(filterFiles(differing, (path) => path in pushed.files && !sent.includes(path)));
  return { sent: sent.map(specsPath), kept: kept.map((path) => ({ part: specsPath(path), origin: originOf(path) })) };
}
