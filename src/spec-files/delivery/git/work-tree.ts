import { realpath } from 'node:fs/promises';
import { basename, dirname, join, relative, sep } from 'node:path';
import { askIgnored, fileAt, gitOutput, realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { badInput, CliError } from '../../../base/exit.ts';
import { runGit } from '../../../base/git.ts';
import { runProgram } from '../../../base/run-program.ts';
import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import type { Files } from '../../../model/installed/file-set.ts';
import type { GitSource } from '../../../model/installed/routes.ts';
import { encodeFile, specsPath } from '../cluster-files.ts';
import { causeIn, GitProblem } from './failure.ts';
import { assertUnfiltered, CHECK_FILTERS, parseFilters } from './filters.ts';
import { sshHostOf } from './source.ts';

/** The git work tree that contains the specs directory on the operator's computer. */

async function git(directory: string, args: readonly string[], caller: Caller, input = ''): Promise<string> {
  const { code, stdout, stderr } = await runGit(directory, args, { ...caller, input });
  if (code !== 0) throw new CliError(`git ${args[0]} failed in ${directory}: ${causeIn(stderr)}`);
  return stdout.toString().trim();
}

/** Also for a path that does not exist. */
const resolveLinks = (path: string): Promise<string> =>
  realpath(path).catch(async () => join(await resolveLinks(dirname(path)), basename(path)));

/**
 * The names by which git knows a file of a file set, because git does not follow symbolic links: `entry` is the file
 * or the link itself, and `target` has the content. Relative to the root, or null outside of the work tree.
 */
async function locate(specs: string, paths: readonly string[], caller: Caller) {
  const root = await git(specs, ['rev-parse', '--show-toplevel'], caller);
  const inTree = (path: string): string | null =>
    path.startsWith(root + sep) ? relative(root, path).split(sep).join('/') : null;
  const located = paths.map(async (path) => {
    const file = join(specs, specsPath(path));
    const entry = inTree(join(await resolveLinks(dirname(file)), basename(file)));
    return { path, entry, target: inTree(await resolveLinks(file)) };
  });
  return { root, files: await Promise.all(located) };
}

/** The checked-out commit, if the specs directory has no changes and no untracked files. Otherwise null. */
export async function cleanCommitOf(specs: string, caller: Caller): Promise<string | null> {
  try {
    const changes = await git(specs, ['status', '--porcelain', '--', '.'], caller);
    return changes === '' ? await git(specs, ['rev-parse', 'HEAD'], caller) : null;
  } catch {
    return null; // git is optional without --git
  }
}

/** Those of these file set paths whose content git ignores, or that lead out of the work tree. They need not exist. */
export async function ignoredPaths(
  specs: string,
  paths: readonly string[],
  caller: Caller,
): Promise<readonly string[]> {
  const { root, files } = await locate(specs, paths, caller);
  const ignored = await askIgnored(
    root,
    files.flatMap(({ entry, target }) => [entry, target].flatMap((name) => name || [])),
    caller,
  );
  if (!ignored.ok) throw new CliError(`Cannot tell which files git ignores in ${specs}: ${ignored.problem.stderr}`);
  const isIgnored = (name: string | null): boolean => name === null || ignored.value.includes(name);
  return files.filter(({ entry, target }) => isIgnored(entry) || isIgnored(target)).map(({ path }) => path);
}

/** Like `ignoredPaths`, but outside of a work tree and inside of a submodule, nothing is ignored. */
export async function ignoredAmong(
  specs: string,
  paths: readonly string[],
  caller: Caller,
): Promise<readonly string[]> {
  if (paths.length === 0 || repositoryOf(realPathOf(specs)) === null) return [];
  const ignored = await ignoredPaths(specs, paths, caller).catch(() => null);
  if (ignored || paths.length === 1) return ignored ?? [];
  // One path in a submodule makes git refuse the whole question.
  const found: string[] = [];
  for (const path of paths) found.push(...(await ignoredAmong(specs, [path], caller)));
  return found;
}

/** These file set paths as a checkout of `commit` would have them. Lacks those that are not in the commit. */
export async function filesAt(specs: string, commit: string, paths: readonly string[], caller: Caller): Promise<Files> {
  const { root, files } = await locate(specs, paths, caller);
  const found: Record<string, string> = {};
  for (const { path, target } of files) {
    const content = target && (await fileAt(root, commit, target, caller));
    if (content) found[path] = encodeFile(content);
  }
  return found;
}

/**
 * The repository for a controller to follow, with the host keys that this computer trusts.
 * @param branch defaults to the checked-out branch
 * @param now in ms since the epoch
 */
export async function describeGitSource(
  specs: string,
  { url, branch }: { readonly url: string; readonly branch: string | undefined },
  now: number,
  caller: Caller,
): Promise<GitSource> {
  const prefix = await git(specs, ['rev-parse', '--show-prefix'], caller);
  const name = branch ?? (await git(specs, ['branch', '--show-current'], caller));
  if (name === '') throw badInput('No branch is checked out. Specify one with --branch.');
  const source = { url, branch: name, path: prefix.replace(/\/$/, '') || '.' };
  const host = sshHostOf(url);
  if (host === null) return { ...source, knownHosts: '' };
  // ssh verifies the host key, and asks about one that it does not know. The controller's access is checked later.
  const cause = causeIn((await runGit(specs, ['ls-remote', '--', url, 'HEAD'], caller)).stderr);
  if (cause.includes('host key has changed'))
    throw new CliError(
      `Cannot read ${url}: ${cause}. If that fingerprint is correct, run this and try again: ${ON_CONTROLLER_HOST.forgetGitHostKey(host)}`,
    );
  const options = { env: { PATH: caller.env.PATH ?? '' }, limitMs: 10_000 };
  const found = await runProgram('ssh-keygen', ['-F', host], options, caller.signal).catch(() => null);
  const known = found?.stdout.toString().replace(/^#.*\n/gm, '');
  // The time makes the controller forget the key that it accepted after an earlier installation.
  return { ...source, knownHosts: known || `# trust on first use since ${new Date(now).toISOString()}\n` };
}

export interface RemoteFiles {
  readonly commit: string;
  /** Lacks the paths that the branch does not have. */
  readonly files: Files;
}

/**
 * Fetches the branch, and reads these file set paths from its latest commit. Changes no branch and no file. Refuses
 * files that only this computer's git filters can decode.
 */
export async function readRemoteFiles(
  specs: string,
  { url, branch }: GitSource,
  paths: readonly string[],
  caller: Caller,
): Promise<RemoteFiles> {
  await git(specs, ['fetch', '--quiet', '--no-tags', '--', url, `refs/heads/${branch}`], caller);
  const commit = await git(specs, ['rev-parse', 'FETCH_HEAD'], caller);
  const { root, files } = await locate(specs, paths, caller);
  const names = files.flatMap(({ target }) => target ?? []);
  const attributes = parseFilters(await git(root, CHECK_FILTERS, caller, names.map((name) => `${name}\0`).join('')));
  const stored: Record<string, string> = {};
  for (const name of names)
    stored[name] = encodeFile((await gitOutput(root, ['cat-file', 'blob', `${commit}:${name}`], caller)) ?? '');
  try {
    assertUnfiltered(stored, Object.fromEntries(names.map((name, i) => [name, attributes[i] ?? ''])));
  } catch (error) {
    if (!(error instanceof GitProblem)) throw error;
    throw badInput(`In the branch ${branch}, ${error.message}. To resolve this, ${error.remedy}. Nothing was changed.`);
  }
  return { commit, files: await filesAt(specs, commit, paths, caller) };
}
