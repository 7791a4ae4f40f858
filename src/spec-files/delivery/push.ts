import type { Caller, TimedCaller } from '../../base/caller.ts';
import { describeError } from '../../base/events.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { parseSource } from '../../compose/project/source.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP, UNNAMED_CLUSTER } from '../../model/commands.ts';
import { type FileSet, type Files, filesOf } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { GitSource } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import { findOutsideLinks } from '../outside-links.ts';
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
import { cleanCommitOf, ignoredAmong, ignoredPaths } from './git/work-tree.ts';
import { readLastPush, rememberPush } from './last-push.ts';
import { assertNoUnseenPush } from './overwrite-check.ts';
import { assertMergeable, describeKeptParts, outdatedPartsOf, takeCommandOf } from './parts/explain-merge.ts';
import { rememberMerge } from './parts/last-merge.ts';
import { compareWithDirectory, withKeptFiles, withoutFilesOf } from './parts/merge-files.ts';
import { mergeForPush, partsWith, type SpecMerge } from './parts/merge-spec.ts';
import { originsFile } from './parts/origins.ts';
import { filesOfOtherEntries } from './parts/shared-files.ts';
import { differingParts, removedStacks, stackOf } from './parts/spec-parts.ts';
import { assertKeepsReleases } from './release-check.ts';
import { convertedReleases, filesOfReleases, isReleasePath, releasesIn } from './releases.ts';
import { specOriginFile } from './spec-origin.ts';

interface PushRequest {
  readonly cluster: string;
  readonly located: LocatedSpec;
  /** See `readSettings`. */
  readonly settings: Files;
  /** Replace files that were pushed from another computer. */
  readonly force: boolean;
  /** Rejects unless these stacks, which may belong to other repositories, may leave the spec. */
  readonly confirmRemoval?: ((stacks: readonly string[]) => Promise<void>) | undefined;
  /** The parts of the spec that the command works with, and that therefore must not be outdated. */
  readonly needed?: readonly string[] | undefined;
  /** The operator. */
  readonly by: string;
  /** Returns more files outside of the project, given the pushed layer. Called once all checks have passed. */
  readonly extra?: (before: Files, sent: LocatedSpec) => Promise<Files>;
}

export interface PushResult {
  /** See `describeChanges`. */
  readonly changes: readonly string[];
  /** Sentences about what the controller has kept, although this directory differs. */
  readonly notes: readonly string[];
  /** The repository that supplies the other files. Null if there is none. */
  readonly git: GitSource | null;
  /** Files that git ignores here, but that the deployed branch tracks. The branch's version is in effect. */
  readonly overridden: readonly string[];
  /** The stacks that have left the spec, and that keep running because its `deletionPolicy` is `Retain`. */
  readonly retained: readonly string[];
  /** The controller's spec before and after the push. Omitted if either is unknown, as with git. */
  readonly specs?: { readonly before: ClusterSpec; readonly after: ClusterSpec };
}

/** Each lost race means that another run has published, so this many runs can start at once. */
const MAX_ATTEMPTS = 30;
const MAX_ATTEMPTS_AFTER_LOSS = 4;

/** Sends a cluster's files to its controller. Rejects with a message for the operator. */
export async function pushFiles(
  destination: FileDestination,
  request: PushRequest,
  paths: Paths,
  caller: Caller & TimedCaller,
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
      if (!(isLost || error instanceof ConcurrentPush) || attempt >= (isLost ? MAX_ATTEMPTS_AFTER_LOSS : MAX_ATTEMPTS))
        throw error;
      const latest: LostPush | null = error instanceof LostPush ? error : null;
      isConfirmed = latest !== null && latest.digest === lost?.digest;
      lost = latest;
    }
  }
}

async function tryPush(
  destination: FileDestination,
  request: PushRequest & { readonly lost: LostPush | null },
  paths: Paths,
  caller: Caller & TimedCaller,
): Promise<PushResult> {
  const { cluster, located, settings, force, by, extra, lost, needed = [] } = request;
  // With force, a manager without files counts as empty. The publication still replaces only files that are lost.
  const current = (await destination.read()) ?? (force ? { sequence: 0, git: null, pushed: null } : null);
  if (current === null)
    throw new CliError(
      `The installation is incomplete, or its files were deleted. To repair it: ${SKEP.install(cluster)}`,
    );
  const { pushed } = current;
  const before = pushed?.files ?? {};
  const git = gitSourceIn(before);
  const remote = git === null ? specIn(before, cluster, paths.specs) : null;
  const merge =
    !force && pushed && remote?.document.spec && located.document.spec
      ? await mergeForPush({ local: located, remote, pushed }, needed, paths, caller)
      : null;
  const kept = merge?.kept ?? [];
  const isMerged = kept.length > 0;
  if (merge && partsWith(merge, 'refuse').length === 0) assertMergeable(merge);
  // Without a change of a part, the spec's text does not alternate between those of the repositories.
  const sent = isMerged && merge?.decisions.length === kept.length ? merge.remote : (merge?.merged ?? located);
  const withOwnFiles = withoutFilesOf((part) => kept.includes(part), sent);
  const local = await projectFilesToPush(withOwnFiles, before, git !== null, paths, caller);
  const staying = isMerged ? before : merge ? await ignoredFilesOfOthers(cluster, before, local, paths, caller) : {};
  const offered =
    Object.keys(staying).length > 0
      ? withKeptFiles(local, staying, cluster)
      : { ...pushedFilesOfBranch(current, cluster), ...local };
  const shared = merge && (await filesOfOtherEntries(merge, kept, offered, paths, caller));
  const project = shared?.size
    ? withKeptFiles({ ...offered, ...filterFiles(before, (path) => shared.has(path)) }, before, cluster)
    : offered;
  const converted = git === null ? convertedReleases(current, sent) : {};
  const removed = removedStacks(remote, sent);
  if (!force) {
    if (git === null) await assertKeepsReleases(current, sent, isMerged, project, paths, caller);
    // The files of a converted stack leave the project, but are not lost.
    const moved = filesOfReleases(converted, sent, paths.specs);
    await assertNoUnseenPush({ located, merge }, current, { ...moved, ...offered }, paths, caller);
  }
  const isOwn = (stack: string) => merge?.decisions.some(({ part, doubt }) => stackOf(part) === stack && !doubt);
  const doubtful = removed.filter((stack) => !isOwn(stack));
  if (doubtful.length > 0) await request.confirmRemoval?.(doubtful);
  const others = { ...filterFiles(before, (path) => !isProjectPath(path)), ...converted, ...settings };
  assertSopsKey({ ...filesOf(current), ...project, ...others });

  const layer = { ...others, ...(await extra?.(before, sent)), ...project };
  const changes = describeChanges(before, layer);
  const origins = git ? {} : await originsFile({ cluster, pushed, layer, by, earlier: merge?.earlier }, paths, caller);
  const merged = isMerged ? located.document.spec : null;
  const files = { ...layer, ...origins, ...originAfterPush(current, { ...layer, ...origins }, merged, cluster, paths) };
  // No commit has a merged spec. With one, skep 0.11 would take its own file for newer, and remove the other entries.
  const mergedCommit = changes.length === 0 ? (pushed?.commit ?? null) : null;
  const commit = isMerged ? mergedCommit : git === null ? await cleanCommitOf(paths.specs, caller) : null;
  // After a recovery, the swarm may name files that no surviving manager has. Only those are replaced unread.
  const base = lost ? lost.digest : (pushed?.digest ?? null);
  const head = await publishLayer(destination, cluster, { layer: 'pushed', files, commit, by, base });
  const { own, differing } = compareWithDirectory(git ? local : project, sent, !isMerged, paths);
  await rememberPush(cluster, { files, own, head }, paths);
  if (git === null)
    await rememberMerge(
      { local: located, remote: sent, sent: differingParts(remote, sent), at: caller.clock.now() },
      paths,
    );
  const overridden = Object.keys(own).filter((path) => current.git?.files[path] !== undefined);
  const retained = sent.document.spec?.spec.deletionPolicy === 'Retain' ? removed : [];
  const notes = [
    ...(merge && isMerged ? await describeKept(merge, differing, paths) : []),
    ...(findOutsideLinks(located, paths.specs)?.warnings ?? []),
  ];
  const specs = remote?.document.spec &&
    sent.document.spec && { before: remote.document.spec, after: sent.document.spec };
  return { changes, notes, git, overridden: overridden.map(specsPath), retained, ...(specs && { specs }) };
}

/** A colleague's clone does not have the secrets, so it must not delete one from a mounted directory. */
async function ignoredFilesOfOthers(cluster: string, before: Files, local: Files, paths: Paths, caller: Caller) {
  const own = (await readLastPush(cluster, paths, before))?.own ?? {};
  const absent = Object.keys(before).filter((path) => isProjectPath(path) && !(path in local || path in own));
  const ignored = await ignoredAmong(paths.specs, absent, caller);
  return filterFiles(before, (path) => ignored.includes(path));
}

async function describeKept(merge: SpecMerge, files: readonly string[], paths: Paths): Promise<readonly string[]> {
  const command = outdatedPartsOf(merge).length > 0 ? await takeCommandOf(merge, paths) : null;
  const line = `The controller keeps its version of these files, because it keeps the parts of the spec that use them: ${files.map(specsPath).join(', ')}`;
  return [...describeKeptParts(merge, { takeCommand: command }), ...(files.length > 0 ? [line] : [])];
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
function originAfterPush(
  { pushed }: FileSet,
  layer: Files,
  merged: ClusterSpec | null,
  cluster: string,
  { specs }: Paths,
): Files {
  const isChanged = describeChanges(pushed?.files ?? {}, layer).length > 0;
  if (!pushed || !isChanged || !Object.keys(layer).some(isReleasePath)) return {};
  return specOriginFile(pushed, layer, specIn(pushed.files, cluster, specs)?.document.spec ?? null, merged);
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
