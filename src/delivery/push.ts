import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Caller } from '../base/caller.ts';
import { badInput, CliError } from '../base/exit.ts';
import { replaceFile } from '../base/replace-file.ts';
import { ignoreState } from '../controller/store/ignore-in-git.ts';
import { SKEP } from '../model/commands.ts';
import { type FileSet, type Files, filesOf, layerDigest } from '../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../model/installed/layout.ts';
import type { Paths } from '../model/paths.ts';
import { dayAndTime } from '../report/time.ts';
import type { LocatedSpec } from '../spec-files/spec-files.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
  referencedPathsIn,
  specsPath,
  usesSops,
} from './cluster-files.ts';
import { ignoredPaths } from './git/work-tree.ts';

/**
 * The cluster's files, or with git only those that git ignores. A file that is missing here keeps its pushed version,
 * because a colleague's clone does not have the secrets.
 */
export async function projectFilesToPush(
  located: LocatedSpec,
  pushed: Files,
  usesGit: boolean,
  { specs }: Paths,
  caller: Caller,
): Promise<Files> {
  const { files, missing } = collectClusterFiles(located, specs, pushed);
  const all = [...Object.keys(files), ...missing];
  const wanted = usesGit ? await ignoredPaths(specs, all, caller) : all;
  const available = { ...pushed, ...files };
  const nowhere = wanted.filter((path) => !(path in available));
  if (nowhere.length > 0)
    throw badInput(`${located.file.shown} refers to files that do not exist: ${nowhere.map(specsPath).join(', ')}`);
  return filterFiles(available, (path) => wanted.includes(path));
}

/** The pushed files that the deployed branch needs. The local checkout may be another branch, or outdated. */
export function pushedFilesOfBranch(current: FileSet, cluster: string): Files {
  const { git, pushed } = current;
  if (git === null) return {};
  const needed = referencedPathsIn(filesOf(current), cluster);
  return filterFiles(pushed?.files ?? {}, (path) => needed.includes(path) && !(path in git.files));
}

export function assertSopsKey(files: Files): void {
  if (usesSops(files) && !(FILE_SET_PATHS.sopsKey in files))
    throw badInput('The cluster has files that are encrypted with sops. Pass their age key with --sops-key-file.');
}

/** Settings and routes are left out, because every push retains them. */
const projectDigestOf = (files: Files): string => layerDigest(filterFiles(files, isProjectPath));
const lastPushFile = (cluster: string, { state }: Paths): string => join(state, 'pushed', cluster);

export async function rememberPush(cluster: string, files: Files, paths: Paths): Promise<void> {
  await replaceFile(lastPushFile(cluster, paths), `${projectDigestOf(files)}\n`);
  ignoreState(paths);
}

/** Refuses to overwrite files that this computer has neither pushed nor seen. */
export async function assertNoUnseenPush(
  cluster: string,
  { pushed }: FileSet,
  project: Files,
  paths: Paths,
): Promise<void> {
  const theirs = filterFiles(pushed?.files ?? {}, isProjectPath);
  const replaced = filterFiles(project, (path) => path in theirs);
  const changes = describeChanges(theirs, replaced);
  if (pushed === null || changes.length === 0) return;
  const last = await readFile(lastPushFile(cluster, paths), 'utf8').catch(() => '');
  if (last.trim() === projectDigestOf(theirs)) return;
  throw new CliError(
    [
      `The managers have files that did not come from this directory (last push: ${pushed.by}, ${dayAndTime(pushed.at)}). Your push would have:`,
      ...changes.map((line) => `  ${line}`),
      `Nothing was sent. Merge those changes into your files first. Then, to replace the managers' files: ${SKEP.push(cluster, { force: true })}`,
    ].join('\n'),
  );
}
