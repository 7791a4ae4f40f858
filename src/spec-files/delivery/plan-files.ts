import type { Caller, TimedCaller } from '../../base/caller.ts';
import type { Clock } from '../../base/clock.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { parseFile } from '../../model/cluster-spec/parse.ts';
import { type Files, layerDigest } from '../../model/installed/file-set.ts';
import { type GitSource, PUSHED_PATHS } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import { withoutRunsOn } from '../runs-on.ts';
import type { LocatedSpec } from '../spec-files.ts';
import {
  collectClusterFiles,
  decodeFile,
  describeChanges,
  encodeFile,
  filterFiles,
  isProjectPath,
  projectPath,
  specIn,
  specsPath,
} from './cluster-files.ts';
import { saveControllerSpec } from './controller-spec.ts';
import { type FileDestination, publishLayer } from './destination.ts';
import { gitSourceIn, sshHostOf } from './git/source.ts';
import { cleanCommitOf, describeGitSource, type RemoteFiles, readRemoteFiles } from './git/work-tree.ts';
import { rememberPush } from './last-push.ts';
import { localReleaseFiles, removeMovedReleases } from './local-release-store.ts';
import { rememberMerge } from './parts/last-merge.ts';
import { mergeForPush } from './parts/merge-spec.ts';
import { originsFile } from './parts/origins.ts';
import { partsOf } from './parts/spec-parts.ts';
import { projectFilesToPush } from './push.ts';
import { convertedReleases } from './releases.ts';

export interface FilesRequest {
  /** The spec as the installation will save it. */
  readonly located: LocatedSpec;
  /** The pushed layer on the managers. Null before the first installation. */
  readonly pushed: Files | null;
  readonly settings: Files;
  readonly git: { readonly url: string; readonly branch: string | undefined } | null;
}

/** What an installation publishes. */
export interface PlannedFiles {
  /** Null to keep the project files that the managers have: an upgrade must not deploy local edits. */
  readonly project: Files | null;
  /** Also the releases that move to the controller. */
  readonly settings: Files;
  /** The repository that the managers poll afterwards. */
  readonly git: GitSource | null;
  /** Set if that repository is new. */
  readonly remote: RemoteFiles | null;
}

export async function planFiles(
  request: FilesRequest,
  paths: Paths,
  caller: Caller & { readonly clock: Clock },
): Promise<PlannedFiles> {
  const { located, pushed } = request;
  // The first installation takes over the releases of the controller that ran on this computer.
  const settings = {
    ...(pushed === null && localReleaseFiles(paths, located.document.name ?? '')),
    ...request.settings,
  };
  if (request.git === null) {
    const project = pushed === null ? await projectFilesToPush(located, {}, false, paths, caller) : null;
    return { project, settings, git: gitSourceIn(pushed ?? {}), remote: null };
  }
  if (sshHostOf(request.git.url) !== null && !(PUSHED_PATHS.gitKey in { ...pushed, ...settings }))
    throw badInput(
      `The controller needs a deploy key for ${request.git.url}. Create one with ssh-keygen -t ed25519 -N '' -f FILE, add FILE.pub to the repository with read access, and pass --git-key-file FILE.`,
    );
  const git = await describeGitSource(paths.specs, request.git, caller.clock.now(), caller);
  const withGit = { ...settings, [PUSHED_PATHS.git]: encodeFile(JSON.stringify(git)) };
  const before = gitSourceIn(pushed ?? {});
  if (before?.url === git.url && before.branch === git.branch && before.path === git.path)
    return { project: null, settings: withGit, git, remote: null };
  if (pushed && !before) await assertHasOtherParts(located, pushed, paths, caller);
  const project = await projectFilesToPush(located, pushed ?? {}, true, paths, caller);
  const remote = await committedFiles(located, project, git, paths, caller);
  return { project, settings: withGit, git, remote };
}

/** A branch replaces the whole spec, so it would remove or undo the parts that a push leaves to other repositories. */
async function assertHasOtherParts(local: LocatedSpec, files: Files, paths: Paths, caller: Caller & TimedCaller) {
  const remote = specIn(files, local.document.name ?? '', paths.specs);
  if (!remote?.document.spec || !local.document.spec) return;
  // The files record the origin of each part that a merge has sent.
  const pushed = { files, digest: layerDigest(files), commit: null, by: '', at: caller.clock.now() };
  const { decisions, merged } = await mergeForPush({ local, remote, pushed }, [], paths, caller);
  const missing = decisions.filter(
    ({ outcome, verdict, sender }) => outcome === 'keep' && (verdict !== 'outdated' || sender !== 'own'),
  );
  if (missing.length === 0) return;
  const command = await saveControllerSpec(merged, local.file.path, paths);
  throw badInput(
    [
      `With --git, the branch supplies the whole spec, but ${local.file.shown} lacks these parts from other repositories: ${missing.map(({ part }) => part).join(', ')}. Nothing was changed.`,
      'Add them, and the files of any stack without released: true. Then commit and push.',
      ...(command ? [`To add the parts: ${command}`] : []),
    ].join('\n'),
  );
}

/** Refuses unless the branch has the same files as this directory, so that the first poll changes nothing. */
async function committedFiles(
  located: LocatedSpec,
  ignored: Files,
  git: GitSource,
  { specs }: Paths,
  caller: Caller,
): Promise<RemoteFiles> {
  const { files, missing } = collectClusterFiles(located, specs, ignored);
  const tracked = filterFiles(files, (path) => !(path in ignored));
  const remote = await readRemoteFiles(specs, git, Object.keys(tracked), caller);
  const specFile = projectPath(specs, located.file.path);
  const name = located.document.name ?? '';
  // The installation itself adds spec.controller, and the file may also declare other clusters.
  const specIn = (content: string | undefined): string => {
    const { documents } = parseFile(specFile, withoutRunsOn(decodeFile(content), name));
    return JSON.stringify(documents.find((document) => document.name === name)?.spec ?? null);
  };
  const differs = (path: string): boolean =>
    path === specFile ? specIn(tracked[path]) !== specIn(remote.files[path]) : tracked[path] !== remote.files[path];
  const different = [...Object.keys(tracked).filter(differs), ...missing.filter((path) => !(path in ignored))];
  if (different.length > 0)
    throw badInput(
      `These files differ from the branch ${git.branch} of ${git.url}: ${different.map(specsPath).join(', ')}. Commit and push them, or pull. Nothing was changed.`,
    );
  return { commit: remote.commit, files: tracked };
}

export interface Publication {
  readonly cluster: string;
  readonly planned: PlannedFiles;
  /** More files outside of the project, such as the routes to the servers. */
  readonly extra?: Files;
  /** The plan assumed that nothing has been pushed. */
  readonly isFirst: boolean;
  /** The operator. */
  readonly by: string;
}

/** Publishes what `planFiles` returned. Safe to repeat. */
export async function publishPlannedFiles(
  destination: FileDestination,
  { cluster, planned, extra, isFirst, by }: Publication,
  paths: Paths,
  caller: Caller & TimedCaller,
): Promise<void> {
  const current = await destination.read();
  const pushed = current?.pushed ?? null;
  const changes = describeChanges(filterFiles(pushed?.files ?? {}, isProjectPath), planned.project ?? {});
  if (isFirst && pushed !== null && changes.length > 0)
    throw new CliError(
      `This run was planned as a first installation, but ${destination.name} has files that ${pushed.by} pushed. They were not replaced.`,
    );
  if (planned.remote) await publishLayer(destination, cluster, { layer: 'git', ...planned.remote, by });
  const kept = filterFiles(pushed?.files ?? {}, (path) => planned.project === null || !isProjectPath(path));
  const converted =
    current && planned.remote && convertedReleases(current, specIn(planned.remote.files, cluster, paths.specs));
  const layer = { ...kept, ...converted, ...planned.settings, ...extra, ...planned.project };
  const files = {
    ...layer,
    ...(planned.project && (await originsFile({ cluster, pushed, layer, by }, paths, caller))),
  };
  const ownCommit = planned.project && !planned.git ? await cleanCommitOf(paths.specs, caller) : null;
  const commit = planned.project ? ownCommit : (pushed?.commit ?? null);
  const head = await publishLayer(destination, cluster, {
    layer: 'pushed',
    files,
    commit,
    by,
    base: pushed?.digest ?? null,
  });
  if (planned.project) await rememberPush(cluster, { files, own: planned.project, head }, paths);
  const spec = specIn({ ...planned.remote?.files, ...planned.project }, cluster, paths.specs);
  if (spec)
    await rememberMerge({ local: spec, remote: spec, sent: [...partsOf(spec).keys()], at: caller.clock.now() }, paths);
  await removeMovedReleases(files, cluster, paths);
}
