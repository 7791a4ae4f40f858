import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { realPathOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import type { UsedFile } from '../../../compose/project/reader.ts';
import { isSecretFile, secretPathsOf } from '../../../spec-files/delivery/stored-secrets.ts';
import { ignoredByGit } from '../../../spec-files/ignored-files.ts';
import { type ProjectPlace, sourcePathOf } from '../locate-project.ts';
import type { PreviousStack } from '../previous-stack.ts';
import type { WorkTree } from './work-tree.ts';

/** Decides which files of the current release the next one takes over. Paths are under the project's `home`. */

export interface ProductionFiles {
  readonly secrets: ReadonlyMap<string, UsedFile>;
  /** Those of `secrets` that have left git since the current release, and that it now ignores. */
  readonly adopted: readonly string[];
  /** The other files that git does not have, and that this checkout lacks. */
  readonly others: ReadonlyMap<string, Buffer>;
}

export const isTrackedIn = ({ tracked }: WorkTree, place: ProjectPlace, path: string): boolean =>
  tracked.has(realPathOf(sourcePathOf(place, path)));

/** Those of `paths` that the project ignores. They need not exist. */
export async function ignoredIn(place: ProjectPlace, paths: readonly string[], caller: Caller) {
  const inSource = paths.map((path) => sourcePathOf(place, path));
  const ignored = await ignoredByGit(place.source, inSource, caller, true);
  return new Set(paths.filter((path) => ignored.has(sourcePathOf(place, path))));
}

export async function productionFilesOf(
  previous: PreviousStack | null,
  place: ProjectPlace,
  tree: WorkTree,
  caller: Caller,
): Promise<ProductionFiles> {
  if (!previous) return { secrets: new Map(), adopted: [], others: new Map() };
  const { source, project, privateFiles, directory } = previous;
  const files = [...previous.files];
  const stored = secretPathsOf(source).map((path) => resolve(directory, path));
  const isCopy = source.releasedFrom === undefined && source.secrets === undefined;
  const listed = files.filter(([path, file]) => {
    // A copy does not record what the project's repository tracks.
    if (!isCopy || !isTrackedIn(tree, place, path)) return stored.includes(path);
    return privateFiles.includes(path) && isSecretFile(path, file, false, project);
  });
  const rest = files.filter((file) => !listed.includes(file));
  const isUntracked = (path: string): boolean => tree.head !== null && !isTrackedIn(tree, place, path);
  const left = rest.filter(
    ([path, file]) => !privateFiles.includes(path) && isUntracked(path) && isSecretFile(path, file, true, project),
  );
  const lacking = rest.filter(([path]) => privateFiles.includes(path) && place.read(path).kind === 'missing');
  function existingParentOf(path: string): string {
    const parent = dirname(path);
    return isWithin(place.home, parent) && !existsSync(sourcePathOf(place, parent)) ? existingParentOf(parent) : parent;
  }
  const asked = [...left.map(([path]) => path), ...lacking.map(([path]) => existingParentOf(path))];
  const ignored = await ignoredIn(place, asked, caller);
  const adopted = left.filter(([path]) => ignored.has(path));
  return {
    secrets: new Map([...listed, ...adopted]),
    adopted: adopted.map(([path]) => path),
    // An ignored directory that exists here, such as a new build of dist/, replaces production's as a whole.
    others: new Map(
      lacking.flatMap(([path, { bytes }]) => (bytes && !ignored.has(existingParentOf(path)) ? [[path, bytes]] : [])),
    ),
  };
}
