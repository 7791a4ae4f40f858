import type { Caller } from '../base/caller.ts';
import { badInput } from '../base/exit.ts';
import { parseFile } from '../model/cluster-spec/parse.ts';
import type { Files } from '../model/installed/file-set.ts';
import { type GitSource, PUSHED_PATHS } from '../model/installed/routes.ts';
import type { Paths } from '../model/paths.ts';
import { withoutRunsOn } from '../spec-files/runs-on.ts';
import type { LocatedSpec } from '../spec-files/spec-files.ts';
import { collectClusterFiles, decodeFile, encodeFile, filterFiles, projectPath, specsPath } from './cluster-files.ts';
import { gitSourceIn, sshHostOf } from './git/source.ts';
import { describeGitSource, type RemoteFiles, readRemoteFiles } from './git/work-tree.ts';
import { projectFilesToPush } from './push.ts';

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
  readonly settings: Files;
  /** The repository that the managers poll afterwards. */
  readonly git: GitSource | null;
  /** Set if that repository is new. */
  readonly remote: RemoteFiles | null;
}

export async function planFiles(request: FilesRequest, paths: Paths, caller: Caller): Promise<PlannedFiles> {
  const { located, pushed, settings } = request;
  if (request.git === null) {
    const project = pushed === null ? await projectFilesToPush(located, {}, false, paths, caller) : null;
    return { project, settings, git: gitSourceIn(pushed ?? {}), remote: null };
  }
  const git = await describeGitSource(paths.specs, request.git.url, request.git.branch, caller);
  if (sshHostOf(git.url) !== null && !(PUSHED_PATHS.gitKey in { ...pushed, ...settings }))
    throw badInput(
      `The managers need a deploy key for ${git.url}. Create one with ssh-keygen -t ed25519 -N '' -f FILE, add FILE.pub to the repository with read access, and pass --git-key-file FILE.`,
    );
  const withGit = { ...settings, [PUSHED_PATHS.git]: encodeFile(JSON.stringify(git)) };
  const before = gitSourceIn(pushed ?? {});
  if (before?.url === git.url && before.branch === git.branch && before.path === git.path)
    return { project: null, settings: withGit, git, remote: null };
  const project = await projectFilesToPush(located, pushed ?? {}, true, paths, caller);
  const remote = await committedFiles(located, project, git, paths, caller);
  return { project, settings: withGit, git, remote };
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
