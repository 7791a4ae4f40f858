import { join } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { dayAndTime } from '../../report/time.ts';
import { searchHistory } from '../git-history.ts';
import type { LocatedSpec } from '../spec-files.ts';
import {
  describeChanges,
  encodeFile,
  filterFiles,
  isProjectPath,
  projectPath,
  specIn,
  specsPath,
} from './cluster-files.ts';
import { takeSpecAdvice } from './controller-spec.ts';
import { ignoredPaths } from './git/work-tree.ts';
import { digestOf, readLastPush } from './last-push.ts';
import { mayOfferForce, takeCommandOf, withSenders } from './parts/explain-merge.ts';
import { ancestryOf, historyOf } from './parts/history.ts';
import type { SpecMerge } from './parts/merge-spec.ts';
import { originsIn } from './parts/origins.ts';
import { removedStacks } from './parts/spec-parts.ts';

/** A push would replace files that this directory has not seen. */
export class UnseenPush extends CliError {}

/** The pushed files that `project` replaces or removes, and that this directory has neither pushed nor has in its history. */
export async function unseenPaths(
  cluster: string,
  { pushed, git }: FileSet,
  project: Files,
  paths: Paths,
  caller: Caller,
): Promise<readonly string[]> {
  if (pushed === null) return [];
  const last = await readLastPush(cluster, paths, pushed.files);
  const unknown = Object.entries(pushed.files).flatMap(([path, content]) => {
    if (!isProjectPath(path) || project[path] === content || git?.files[path] !== undefined) return [];
    const known = last?.own[path] ?? (path in project ? undefined : last?.retained[path]);
    return known === digestOf(content) ? [] : path;
  });
  if (unknown.length === 0) return [];
  const originOf = originsIn(pushed, null);
  // Outside of a work tree, or without git, there is no history.
  const ignored = await ignoredPaths(paths.specs, unknown, caller).catch(() => unknown);
  const unseen = new Set(unknown);
  async function search(): Promise<true | null> {
    const isAncestor = ancestryOf(paths.specs, caller);
    for (const path of unseen) {
      const { commit, at } = originOf(path);
      const history = historyOf(join(paths.specs, specsPath(path)), encodeFile, caller);
      const matches = (content: string | null): boolean => content === pushed?.files[path];
      const isInCommit =
        commit !== null && (await isAncestor(commit)) && (!ignored.includes(path) || matches(await history.at(commit)));
      if (isInCommit || (await history.hadSince(at, matches))) unseen.delete(path);
    }
    return [...unseen].every((path) => ignored.includes(path)) || null;
  }
  await searchHistory(paths.specs, search, caller);
  return [...unseen];
}

/**
 * Refuses to replace or remove the files of `unseenPaths`, and the parts that the merge refuses.
 * @param merge null if the spec is judged as one file
 */
export async function assertNoUnseenPush(
  { located, merge }: { readonly located: LocatedSpec; readonly merge: SpecMerge | null },
  current: FileSet,
  project: Files,
  paths: Paths,
  caller: Caller,
): Promise<void> {
  const { pushed } = current;
  if (pushed === null) return;
  const cluster = located.document.name ?? '';
  const remote = merge?.remote ?? specIn(pushed.files, cluster, paths.specs);
  const specFile = remote ? projectPath(paths.specs, remote.file.path) : '';
  const judged = filterFiles(pushed.files, (path) => merge !== null && path === specFile);
  const unseen = await unseenPaths(cluster, current, { ...project, ...judged }, paths, caller);
  const refused = merge?.decisions.filter(({ outcome }) => outcome === 'refuse') ?? [];
  if (unseen.length + refused.length === 0) return;

  const { by, at } = refused[0]?.origin ?? originsIn(pushed, null)(unseen[0] ?? '');
  const isUnseen = (path: string): boolean => unseen.includes(path);
  const ignored = await ignoredPaths(paths.specs, unseen, caller).catch((): readonly string[] => []);
  const isUnreadable = isUnseen(specFile) && !remote?.document.spec;
  const remedies = [
    ...(isUnreadable
      ? ["This version of skep cannot read the controller's spec: upgrade it if a newer one sent that."]
      : []),
    ...(ignored.length < unseen.length + refused.length ? ['Pull or merge those changes first.'] : []),
    ...ignored.map(
      (path) =>
        `git ignores ${specsPath(path)}: get the current version from whoever pushed it. If you remove your copy from the directory instead, the controller keeps its own.`,
    ),
    ...(mayOfferForce(located, remote, merge?.kept ?? [])
      ? [`To replace the controller's files anyway: ${SKEP.push(cluster, { force: true })}`]
      : []),
  ];
  const removed = removedStacks(remote, merge?.merged ?? located);
  throw new UnseenPush(
    [
      `The controller has files that did not come from this directory or its git history (last push: ${by}, ${dayAndTime(at)}). Your push would have:`,
      ...(refused.length > 0 ? [`  changed ${specsPath(specFile)}: ${withSenders(refused)}`] : []),
      ...describeChanges(filterFiles(pushed.files, isUnseen), filterFiles(project, isUnseen)).map(
        (line) => `  ${line}`,
      ),
      ...(removed.length > 0 ? [`  removed these stacks from the spec: ${removed.join(', ')}`] : []),
      `Nothing was sent. ${remedies.join(' ')}`,
      ...takeSpecAdvice(merge && refused.length > 0 ? await takeCommandOf(merge, paths) : null),
    ].join('\n'),
  );
}
