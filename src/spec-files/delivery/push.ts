import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { describeError } from '../../base/events.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { parseSource } from '../../compose/project/source.ts';
import { SKEP, UNNAMED_CLUSTER } from '../../model/commands.ts';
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
  specIn,
  specsPath,
  usesSops,
} from './cluster-files.ts';
import { ConcurrentPush, type FileDestination, LostPush, publishLayer } from './destination.ts';
import { assertUnfiltered } from './git/filters.ts';
import { gitSourceIn } from './git/source.ts';
import { cleanCommitOf, ignoredPaths } from './git/work-tree.ts';
import { rememberPush } from './last-push.ts';
import { assertNoUnseenPush } from './overwrite-check.ts';
import { assertKeepsReleases } from './release-check.ts';
import { convertedReleases, entryIn, filesOfReleases, isReleasePath, releasesIn } from './releases.ts';
import { specOriginFile } from './spec-origin.ts';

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
  /** The stacks that have left the spec, and that keep running because its `deletionPolicy` is `Retain`. */
  readonly retained: readonly string[];
}

const MAX_ATTEMPTS = 4;

/** Sends a cluster's files to its controller. Rejects with a message for the operator. */
export async function pushFiles(
  destination: FileDestination,
  request: PushRequest,
  paths: Paths,
  caller: Caller,
): Promise<PushResult> {
  let lost: LostPush | null = null;
  let isConfirmed = false;
  for (let attempt = 1; ; attempt++) {
    try {
      // A forced push swaps too, or it could lose a concurrent release. A manager that only lags catches up before it refuses.
      return await tryPush(destination, { ...request, lost: isConfirmed ? lost : null }, paths, caller);
    } catch (error) {
      // A release also changes the pushed layer, and so does a commit that stops tracking a file. All checks run again.
      const isLost = request.force && error instanceof LostPush;
      if (!(isLost || error instanceof ConcurrentPush) || attempt === MAX_ATTEMPTS) throw error;
      const latest: LostPush | null = error instanceof LostPush ? error : null;
      isConfirmed = latest !== null && latest.digest === lost?.digest;
      lost = latest;
    }
  }
}

async function tryPush(
  destination: FileDestination,
  { cluster, located, settings, force, by, extra, lost }: PushRequest & { readonly lost: LostPush | null },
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
  const converted = git === null ? convertedReleases(current, located) : {};
  if (!force) {
    if (git === null) await assertKeepsReleases(current, located, project, paths, caller);
    // The files of a converted stack leave the project, but are not lost.
    const moved = filesOfReleases(converted, located, paths.specs);
    await assertNoUnseenPush(cluster, current, { ...moved, ...project }, paths, caller);
  }
  const others = { ...filterFiles(before, (path) => !isProjectPath(path)), ...converted, ...settings };
  assertSopsKey({ ...filesOf(current), ...project, ...others });

  const layer = { ...others, ...(await extra?.(before)), ...project };
  const files = { ...layer, ...originAfterPush(current, layer, cluster, paths) };
  const commit = git === null ? await cleanCommitOf(paths.specs, caller) : null;
  // After a recovery, the swarm may name files that no surviving manager has. Only those are replaced unread.
  const base = lost ? lost.digest : (current.pushed?.digest ?? null);
  const head = await publishLayer(destination, cluster, { layer: 'pushed', files, commit, by, base });
  const own = filterFiles(local, (path) => existsSync(join(paths.specs, specsPath(path))));
  await rememberPush(cluster, { files, own, head }, paths);
  const overridden = Object.keys(own).filter((path) => current.git?.files[path] !== undefined);
  const isRetained = git === null && located.document.spec?.spec.deletionPolicy === 'Retain';
  const earlier = isRetained ? (specIn(before, cluster, paths.specs)?.document.spec?.spec.stacks ?? []) : [];
  const retained = earlier.flatMap(({ name }) => (entryIn(located, name) ? [] : name));
  return { changes: describeChanges(before, layer), git, overridden: overridden.map(specsPath), retained };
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

/** Only `skep deploy` reads the earlier specs, and only for a released stack. */
function originAfterPush({ pushed }: FileSet, layer: Files, cluster: string, { specs }: Paths): Files {
  const isChanged = describeChanges(pushed?.files ?? {}, layer).length > 0;
  if (!pushed || !isChanged || !Object.keys(layer).some(isReleasePath)) return {};
  return specOriginFile(pushed, layer, specIn(pushed.files, cluster, specs)?.document.spec ?? null);
}

/** The pushed files that the deployed branch needs. The local checkout may be another branch, or outdated. */
function pushedFilesOfBranch(current: FileSet, cluster: string): Files {
  const { git, pushed } = current;
  if (git === null) return {};
  const needed = referencedPathsIn(filesOf(current), cluster);
  return filterFiles(pushed?.files ?? {}, (path) => needed.includes(path) && !(path in git.files));
}

export function assertSopsKey(files: Files): void {
  if (FILE_SET_PATHS.sopsKey in files) return;
  const problem = 'The cluster has files that are encrypted with sops. Pass their age key with --sops-key-file.';
  if (usesSops(files)) throw badInput(problem);
  if (releasesIn(files).some((release) => usesSops(release.files)))
    throw badInput(
      `${problem} If they belong to a removed stack, delete its release: ${SKEP.purgeSecrets(UNNAMED_CLUSTER, 'STACK')}`,
    );
}
