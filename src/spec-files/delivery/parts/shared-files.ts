import type { Caller } from '../../../base/caller.ts';
import { decodeText } from '../../../base/text-file.ts';
import type { Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { referencedFilesOf } from '../../secret-files.ts';
import { entriesIn, projectPath } from '../cluster-files.ts';
import { ancestryOf } from './history.ts';
import type { TwoSpecs } from './judge-part.ts';
import { withoutFilesOf } from './merge-files.ts';
import { originsIn } from './origins.ts';
import { ownershipOf, releaseHeadsIn } from './ownership.ts';
import { partsOf, stackOf } from './spec-parts.ts';

/**
 * All repositories of a cluster share one directory on the controller, so two of them may use the same path for different files.
 * Returns the paths at which `files` would replace what another repository has sent for an entry of its own, each with that entry.
 * An entry that the local spec lists too does not count.
 * @param staying the parts that the controller keeps
 */
export async function filesOfOtherEntries(
  { local, remote, pushed }: TwoSpecs,
  staying: readonly string[],
  files: Files,
  { specs }: Paths,
  caller: Caller,
): Promise<ReadonlyMap<string, string>> {
  const read = (file: string) => decodeText(Buffer.from(pushed.files[projectPath(specs, file)] ?? '', 'base64'));
  const entries = entriesIn(pushed.files, specs);
  const replaced = staying
    .filter((part) => stackOf(part) !== null && !partsOf(local).has(part))
    .flatMap((part) =>
      referencedFilesOf(
        withoutFilesOf((other) => other !== part, remote),
        read,
        entries,
      ).map((file) => [projectPath(specs, file), part] as const),
    )
    .filter(([path]) => path in files && path in pushed.files && files[path] !== pushed.files[path]);
  if (replaced.length === 0) return new Map();
  const originOf = originsIn(pushed, remote);
  const releases = releaseHeadsIn(pushed.files, remote);
  const { isFromOtherOwner } = await ownershipOf(releases, ancestryOf(specs, caller), specs, caller);
  return new Map(replaced.filter(([path, part]) => isFromOtherOwner(originOf(path), [originOf(part)])));
}
