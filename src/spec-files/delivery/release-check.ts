import type { Caller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, type Files, filesOf } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { filterFiles, specIn, specsPath } from './cluster-files.ts';
import { UnusableCommit } from './git/failure.ts';
import { ignoredPaths } from './git/work-tree.ts';
import { entryIn, filesOfReleases, releasePath } from './releases.ts';

/**
 * Refuses a commit whose entry no longer has `released`, as after a revert or a careless merge.
 * @param deployed the spec that the controller has. If it has errors, every stack with a release counts as released
 */
export function assertCommitKeepsReleases(
  next: LocatedSpec | null,
  deployed: LocatedSpec | null,
  hasRelease: (stack: string) => boolean,
): void {
  const dropped = next?.document.spec?.spec.stacks?.find(
    ({ name, released }) =>
      released === undefined && hasRelease(name) && (!deployed?.document.spec || isReleased(entryIn(deployed, name))),
  );
  if (dropped)
    throw new UnusableCommit(
      `the entry of ${dropped.name} lacks released: true, so its copy would replace its current release`,
      'add the field again, or set released: false to return to the copy',
    );
}

/**
 * Refuses a push that would return a released stack to its copy unasked, or with other secrets. The copy is as old as the
 * stack's conversion, and a release is no project file, so `assertNoUnseenPush` does not protect it.
 * @param project the files to push
 * @param isMerged `located` has parts that the local file lacks, and that `--force` would replace
 */
export async function assertKeepsReleases(
  current: FileSet,
  located: LocatedSpec,
  isMerged: boolean,
  project: Files,
  { specs }: Paths,
  caller: Caller,
): Promise<void> {
  const files = filesOf(current);
  const cluster = located.document.name ?? '';
  const entries = (located.document.spec?.spec.stacks ?? []).filter(
    (entry) => !isReleased(entry) && releasePath(entry.name) in files,
  );
  const deployed = entries.length > 0 ? specIn(files, cluster, specs) : null;
  for (const { name, released } of entries) {
    if (!isReleased(entryIn(deployed, name))) continue;
    if (released === undefined)
      throw new CliError(
        `The entry of ${name} in ${located.file.shown} lacks released: true, so its copy would replace its current release. Nothing was sent. Pull, or add the field. To return to the copy, set released: false.`,
      );
    const stored = filterFiles(files, (path) => path === releasePath(name));
    const changed = Object.entries(filesOfReleases(stored, located, specs)).flatMap(([path, content]) =>
      path in project && project[path] !== content ? path : [],
    );
    // Outside of a work tree, nothing is ignored.
    const secrets = await ignoredPaths(specs, changed, caller).catch((): readonly string[] => []);
    const remedy = isMerged
      ? `To get the release's versions: ${SKEP.saveSecrets(cluster, name)}`
      : `To replace them with yours: ${SKEP.push(cluster, { force: true })}`;
    if (secrets.length > 0)
      throw new CliError(
        `The release of ${name} has other versions of these files, which git ignores: ${secrets.map(specsPath).join(', ')}. Nothing was sent. ${remedy}`,
      );
  }
}
