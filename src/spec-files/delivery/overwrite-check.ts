import type { Caller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { runGit } from '../../base/git.ts';
import { SKEP } from '../../model/commands.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { dayAndTime } from '../../report/time.ts';
import { describeChanges, filterFiles, isProjectPath, projectPath, specIn, specsPath } from './cluster-files.ts';
import { saveControllerSpec, takeSpecAdvice } from './controller-spec.ts';
import { filesAt, ignoredPaths } from './git/work-tree.ts';
import { digestOf, readLastPush } from './last-push.ts';
import { specOriginOf } from './spec-origin.ts';

/** A push would replace files that this directory has not seen. */
export class UnseenPush extends CliError {}

/** How many commits are searched for the files of a push that had uncommitted changes. */
const MAX_COMMITS = 20;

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
  // Outside of a work tree, or without git, there is no history.
  const sent = { ...pushed, ...specOriginOf(pushed) };
  const seen = await seenInHistory(sent, unknown, paths.specs, caller).catch((): readonly string[] => []);
  return unknown.filter((path) => !seen.includes(path));
}

/** Refuses to replace or remove the files of `unseenPaths`. */
export async function assertNoUnseenPush(
  cluster: string,
  current: FileSet,
  project: Files,
  paths: Paths,
  caller: Caller,
): Promise<void> {
  const { pushed } = current;
  if (pushed === null) return;
  const { by, at } = specOriginOf(pushed);
  const unseen = await unseenPaths(cluster, current, project, paths, caller);
  const isUnseen = (path: string): boolean => unseen.includes(path);
  const changes = describeChanges(filterFiles(pushed.files, isUnseen), filterFiles(project, isUnseen));
  if (changes.length === 0) return;
  const ignored = await ignoredPaths(paths.specs, unseen, caller).catch((): readonly string[] => []);
  const remedies = [
    ...(ignored.length < changes.length ? ['Pull or merge those changes first.'] : []),
    ...ignored.map(
      (path) =>
        `git ignores ${specsPath(path)}: get the current version from whoever pushed it. If you remove your copy from the directory instead, the controller keeps its own.`,
    ),
  ];
  const stacksIn = (files: Files): readonly string[] =>
    specIn(files, cluster, paths.specs)?.document.spec?.spec.stacks?.map(({ name }) => name) ?? [];
  const remaining = stacksIn(project);
  const removed = stacksIn(pushed.files).filter((name) => !remaining.includes(name));
  const remote = specIn(pushed.files, cluster, paths.specs);
  const isSpecUnseen = remote && isUnseen(projectPath(paths.specs, remote.file.path));
  const takeCommand = isSpecUnseen ? await saveControllerSpec(remote, remote.file.path, paths) : null;
  throw new UnseenPush(
    [
      `The controller has files that did not come from this directory or its git history (last push: ${by}, ${dayAndTime(at)}). Your push would have:`,
      ...changes.map((line) => `  ${line}`),
      ...(removed.length > 0 ? [`  removed these stacks from the spec: ${removed.join(', ')}`] : []),
      `Nothing was sent. ${remedies.join(' ')} To replace the controller's files anyway: ${SKEP.push(cluster, { force: true })}`,
      ...takeSpecAdvice(takeCommand),
    ].join('\n'),
  );
}

/** Those of `paths` whose pushed version is in an ancestor of HEAD. */
async function seenInHistory(
  { commit, at, files }: NonNullable<FileSet['pushed']>,
  paths: readonly string[],
  specs: string,
  caller: Caller,
): Promise<readonly string[]> {
  const ignored = await ignoredPaths(specs, paths, caller);
  const tracked = paths.filter((path) => !ignored.includes(path));
  if (commit !== null) {
    const { code } = await runGit(specs, ['merge-base', '--is-ancestor', '--end-of-options', commit, 'HEAD'], caller);
    if (code === 0) {
      const onceTracked = await filesAt(specs, commit, ignored, caller);
      return [...tracked, ...ignored.filter((path) => onceTracked[path] === files[path])];
    }
  }
  // The files were pushed first, or from another repository, and committed later. An earlier commit proves nothing: the push may have been a rollback.
  const since = `--since=${new Date(at - 1_000).toISOString()}`;
  const { stdout } = await runGit(specs, ['rev-list', '--reverse', since, 'HEAD', '--', '.'], caller);
  const seen = new Set<string>();
  for (const later of stdout.toString().split('\n').filter(Boolean).slice(0, MAX_COMMITS)) {
    const committed = await filesAt(
      specs,
      later,
      tracked.filter((path) => !seen.has(path)),
      caller,
    );
    for (const [path, content] of Object.entries(committed)) if (content === files[path]) seen.add(path);
  }
  return [...seen];
}
