import type { Caller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { collectClusterFiles, projectPath } from '../cluster-files.ts';
import type { ControllerFiles } from '../release-store.ts';
import { readLastMerge } from './last-merge.ts';
import { withoutFilesOf } from './merge-files.ts';
import { mergeForPush } from './merge-spec.ts';
import { differingParts, mergeParts, partsOf, stackOf, versionOf } from './spec-parts.ts';

/** The spec that a controller has once it has this directory's changes. */
export interface ExpectedSpec {
  /** The local file, with the merged spec as its value. */
  readonly located: LocatedSpec;
  /** The stacks whose entries and files are the controller's. */
  readonly keptStacks: readonly string[];
  /** The controller's pushed layer, if it has all other files of this directory. A merged layer names no commit. */
  readonly layer: { readonly digest: string; readonly at: number } | null;
}

/**
 * Null if that is the local spec.
 * @param after `push`: after a push from here. `lastRun`: also without the edits that the last release from here has skipped
 */
export async function expectedSpecOf(
  local: LocatedSpec,
  { located: remote, set, git }: ControllerFiles,
  after: 'push' | 'lastRun',
  paths: Paths,
  caller: Caller,
): Promise<ExpectedSpec | null> {
  if (git || !set?.pushed || !remote?.document.spec || !local.document.spec) return null;
  const { pushed } = set;
  const merge = await mergeForPush({ local, remote, pushed }, [], paths, caller);
  const last = after === 'lastRun' ? await readLastMerge(local.document.name ?? '', paths) : null;
  const differing = differingParts(local, remote);
  const kept = differing.filter(
    (part) => merge.kept.includes(part) || last?.kept[part] === versionOf(partsOf(local), part),
  );
  const merged = kept.length === differing.length ? remote : mergeParts(local, remote, kept);
  const { spec } = merged.document;
  if (merged === local || !spec) return null;
  const own = withoutFilesOf((part) => kept.includes(part), local);
  const hasFiles = Object.entries(collectClusterFiles(own, paths.specs, pushed.files).files).every(
    ([path, content]) => pushed.files[path] === content || path === projectPath(paths.specs, local.file.path),
  );
  return {
    located: { file: local.file, document: { ...local.document, spec } },
    keptStacks: kept.flatMap((part) => stackOf(part) ?? []),
    layer: hasFiles ? { digest: pushed.digest, at: pushed.at } : null,
  };
}
