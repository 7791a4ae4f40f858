import type { Caller } from '../../base/caller.ts';
import { ignoredByGit } from '../../spec-files/ignored-files.ts';
import { type LocatedProject, sourcePathOf } from './locate-project.ts';

/** Those of `paths`, which are under the project's `home`, that the project ignores. Rejects if git cannot tell. */
export async function ignoredInProject(
  project: LocatedProject,
  paths: readonly string[],
  caller: Caller,
): Promise<ReadonlySet<string>> {
  const inSource = (path: string): string => sourcePathOf(project, path);
  const ignored = await ignoredByGit(project.source, paths.map(inSource), caller, true);
  return new Set(paths.filter((path) => ignored.has(inSource(path))));
}
