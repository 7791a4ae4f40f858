import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { describeError } from '../../base/events.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { parseSource } from '../../compose/project/source.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, type Files, filesOf } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { GitSource } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import type { LocatedSpec } from '../spec-files.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
  referencedPathsIn,
  specsPath,
  usesSops,
} from './cluster-files.ts';
import { ConcurrentPush, type FileDestination, publishLayer } from './destination.ts';
import { assertUnfiltered } from './git/filters.ts';
import { gitSourceIn } from './git/source.ts';
import { cleanCommitOf, ignoredPaths } from './git/work-tree.ts';
import { rememberPush } from './last-push.ts';
import { assertNoUnseenPush } from './overwrite-check.ts';

interface PushRequest {
  readonly cluster: string;
  readonly located: LocatedSpec;
  /** See `readSettings`. */
  readonly settings: Files;
  /** Replace files that were pushed from another computer. */
  readonly force: boolean;
  /** The operator. */
  readonly by: string;
  /** Returns more files outside of the project, given the pushed layer. Called once all checks have passed. */
  readonly extra?: (before: Files) => Promise<Files>;
}

export interface PushResult {
  /** See `describeChanges`. */
  readonly changes: readonly string[];
  /** The repository that supplies the other files. Null if there is none. */
  readonly git: GitSource | null;
  /** Files that git ignores here, but that the deployed branch tracks. The branch's version is in effect. */
  readonly overridden: readonly string[];
}

/** Sends a cluster's files to its controller. Rejects with a message for the operator. */
export async function pushFiles(...args: Parameters<typeof tryPush>): Promise<PushResult> {
  try {
    return await tryPush(...args);
  } catch (error) {
    // The controller also changes the pushed layer, when a commit stops tracking a file. All checks run again.
    if (error instanceof ConcurrentPush) return tryPush(...args);
    throw error;
  }
}

async function tryPush(
  destination: FileDestination,
  { cluster, located, settings, force, by, extra }: PushRequest,
  paths: Paths,
  caller: Caller,
): Promise<PushResult> {
  const current = await destination.read();
  if (current === null)
    throw new CliError(
      `The installation is incomplete, or its files were deleted. To repair it: ${SKEP.install(cluster)}`,
    );
  const before = current.pushed?.files ?? {};
  const git = gitSourceIn(before);
  const local = await projectFilesToPush(located, before, git !== null, paths, caller);
  const project = { ...pushedFilesOfBranch(current, cluster), ...local };
  if (!force) await assertNoUnseenPush(cluster, current, project, paths, caller);
  const others = { ...filterFiles(before, (path) => !isProjectPath(path)), ...settings };
  assertSopsKey({ ...filesOf(current), ...project, ...others });

  const files = { ...others, ...(await extra?.(before)), ...project };
  const commit = git === null ? await cleanCommitOf(paths.specs, caller) : null;
  // After a recovery, the swarm may name files that no surviving manager has. No base would match those.
  const base = force ? {} : { base: current.pushed?.digest ?? null };
  const head = await publishLayer(destination, cluster, { layer: 'pushed', files, commit, by, ...base });
  const own = filterFiles(local, (path) => existsSync(join(paths.specs, specsPath(path))));
  await rememberPush(cluster, { files, own, head }, paths);
  const overridden = Object.keys(own).filter((path) => current.git?.files[path] !== undefined);
  return { changes: describeChanges(before, files), git, overridden: overridden.map(specsPath) };
}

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
  const { files, missing, composeFiles } = collectClusterFiles(located, specs, pushed);
  const all = [...Object.keys(files), ...missing];
  const wanted = usesGit ? await ignoredPaths(specs, all, caller) : all;
  const available = { ...pushed, ...files };
  // Such a file hides which others it refers to, so a push would also remove those from the controller.
  const changed = composeFiles.filter((path) => wanted.includes(path) && available[path] !== pushed[path]);
  const errors = changed.flatMap(
    (path) => parseSource(decodeText(Buffer.from(available[path] ?? '', 'base64')), specsPath(path)).errors,
  );
  if (errors.length > 0) throw badInput([...errors, 'Nothing was sent.'].join('\n'));
  const nowhere = wanted.filter((path) => !(path in available));
  if (nowhere.length > 0)
    throw badInput(`${located.file.shown} refers to files that do not exist: ${nowhere.map(specsPath).join(', ')}`);
  const selected = filterFiles(available, (path) => wanted.includes(path));
  try {
    assertUnfiltered(Object.fromEntries(Object.entries(selected).map(([path, content]) => [specsPath(path), content])));
  } catch (error) {
    throw badInput(`${describeError(error)}. Run git-crypt unlock or git lfs pull first. Nothing was sent.`);
  }
  return selected;
}

/** The pushed files that the deployed branch needs. The local checkout may be another branch, or outdated. */
function pushedFilesOfBranch(current: FileSet, cluster: string): Files {
  const { git, pushed } = current;
  if (git === null) return {};
  const needed = referencedPathsIn(filesOf(current), cluster);
  return filterFiles(pushed?.files ?? {}, (path) => needed.includes(path) && !(path in git.files));
}

export function assertSopsKey(files: Files): void {
  if (usesSops(files) && !(FILE_SET_PATHS.sopsKey in files))
    throw badInput('The cluster has files that are encrypted with sops. Pass their age key with --sops-key-file.');
}
