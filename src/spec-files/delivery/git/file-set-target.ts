import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { shellQuote } from '../../../base/shell-quote.ts';
import { SKEP } from '../../../model/commands.ts';
import { type FileSet, type Files, filesOf, type PublishRequest } from '../../../model/installed/file-set.ts';
import type { GitSource } from '../../../model/installed/routes.ts';
import { readSpecDirectory, specsNamed, validationErrorsIn } from '../../spec-files.ts';
import {
  collectClusterFiles,
  decodeFile,
  encodeFile,
  filterFiles,
  projectPath,
  specIn,
  specsPath,
} from '../cluster-files.ts';
import type { FileDestination } from '../destination.ts';
import { assertCommitKeepsReleases } from '../release-check.ts';
import { convertedReleases, releasePath } from '../releases.ts';
import { createGitClone, type GitClone } from './clone.ts';
import { GitProblem, installedRemedies, UnusableCommit } from './failure.ts';
import type { GitTarget } from './follow.ts';
import { gitSourceIn } from './source.ts';

export interface FileSetTargetOptions {
  readonly cluster: string;
  /** `read` is called every five seconds until a repository is configured, so it should use a local copy. */
  readonly destination: FileDestination;
  /** For the clone. It is only a cache. */
  readonly directory: string;
  /** The path of the unpacked deploy key. */
  readonly key: string;
  /** The status directory. */
  readonly status: string;
  readonly env: Caller['env'];
}

/** Follows the repository that the pushed layer names, and publishes one cluster's files as the git layer. */
export function fileSetTarget(options: FileSetTargetOptions): GitTarget {
  const { cluster, destination, directory } = options;
  /** Returns whether the layer has changed. */
  async function publish(request: PublishRequest): Promise<boolean> {
    const result = await destination.publish(request);
    if (result.kind === 'published' || result.kind === 'unchanged') return result.kind === 'published';
    const reason = result.kind === 'failed' ? result.reason : 'other files were published at the same time';
    throw new GitProblem(reason, 'resolve that error if it persists; skep retries every 30 seconds');
  }
  return async (signal) => {
    const current = await destination.read();
    const source = gitSourceIn(current?.pushed?.files ?? {});
    if (!current || source === null) return null;
    const remedies = installedRemedies(SKEP.install(cluster, source));
    const clone = createGitClone({ directory, source, remedies, env: await isolatedEnv(source, options), signal });
    return {
      clone,
      current: current.git?.commit ?? null,
      async apply({ hash, author }) {
        const files = await gitLayerOf(clone, cluster, current);
        const { git, pushed } = current;
        const next = specIn(files, cluster, clone.specs);
        const before = filesOf(current);
        assertCommitKeepsReleases(next, specIn(before, cluster, clone.specs), (stack) => releasePath(stack) in before);
        const retained = { ...(await newlyIgnored(clone, files, current)), ...convertedReleases(current, next) };
        if (git && pushed && Object.keys(retained).length > 0) {
          const both = { ...pushed.files, ...retained };
          await publish({ layer: 'pushed', files: both, commit: git.commit, by: author, base: pushed.digest });
        }
        return publish({ layer: 'git', files, commit: hash, by: author, base: git?.digest ?? null });
      },
      publishStatus: () => clone.publishStatus([join(options.status, `${cluster}.json`)], cluster),
    };
  };
}

/** git uses only the deploy key and the host keys of the installation, and no configuration of the service's user. */
async function isolatedEnv({ knownHosts }: GitSource, { directory, key, env }: FileSetTargetOptions) {
  // ssh adds the first key that it sees to this file. An installation with other host keys starts a new one.
  const digest = createHash('sha256').update(knownHosts).digest('hex').slice(0, 12);
  const file = join(directory, knownHosts === '' ? 'known_hosts' : `known_hosts-${digest}`);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  if (!(await readFile(file, 'utf8').catch(() => '')).startsWith(knownHosts)) await writeFile(file, knownHosts);
  const ssh = [
    ...['ssh', '-F', 'none', '-i', key, '-o', 'IdentitiesOnly=yes', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=10'],
    ...['-o', 'ServerAliveInterval=15', '-o', 'LogLevel=ERROR', '-o', 'StrictHostKeyChecking=accept-new'],
    ...['-o', `UserKnownHostsFile=${file}`],
  ];
  const inherited = Object.entries(env).filter(([name]) => /^(PATH|SSL_CERT_FILE|\w+_PROXY)$/i.test(name));
  return { ...Object.fromEntries(inherited), HOME: directory, GIT_SSH_COMMAND: ssh.map(shellQuote).join(' ') };
}

/**
 * The files that the fetched commit stops tracking and ignores, and that have not been pushed. They move to the pushed
 * layer, because syncing never removes an ignored file. One in a mounted directory is in use, although no file names it.
 */
async function newlyIgnored(clone: GitClone, files: Files, { git, pushed }: FileSet): Promise<Files> {
  const inRepository = (path: string): string => join(clone.source.path, specsPath(path));
  const dropped = filterFiles(git?.files ?? {}, (path) => !(path in files) && pushed?.files[path] === undefined);
  const ignored = await clone.ignored(Object.keys(dropped).map(inRepository));
  return filterFiles(dropped, (path) => ignored.includes(inRepository(path)));
}

async function gitLayerOf(clone: GitClone, cluster: string, current: FileSet): Promise<Files> {
  const { specs } = clone;
  const previous = current.git?.files ?? {};
  const specFiles = await readSpecDirectory(specs);
  const declared = specsNamed(specFiles, cluster);
  const [located] = declared;
  if (declared.length === 1 && located?.document.spec) {
    const { files } = collectClusterFiles(located, specs, current.pushed?.files);
    await clone.assertUsable(Object.keys(files).map((path) => join(specs, specsPath(path))));
    return files;
  }
  // The last valid spec stays in effect and needs its files. The controller reports what is wrong with the new one.
  const suspects = specFiles.filter(
    (file) =>
      declared.some((each) => each.file === file) ||
      (validationErrorsIn(file).length > 0 &&
        decodeFile(previous[projectPath(specs, file.path)]).includes('ClusterSpec')),
  );
  if (suspects.length === 0)
    throw new UnusableCommit(
      `it has no spec for ${cluster} in the directory ${clone.source.path}`,
      'commit the spec there again',
    );
  await clone.assertUsable(suspects.map(({ path }) => path));
  const entries = suspects.map(({ path, text }) => [projectPath(specs, path), encodeFile(text)] as const);
  return { ...previous, ...Object.fromEntries(entries) };
}
