import type { Caller } from '../../base/caller.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import type { Files } from '../../model/installed/file-set.ts';
import type { GitSource } from '../../model/installed/routes.ts';
import { encodeFile, specsPath } from '../cluster-files.ts';
import { sshHostOf } from './source.ts';

/** The git work tree that contains the specs directory on the operator's computer. */

const GIT_TIMEOUT_MS = 60_000;

function run(program: string, args: readonly string[], { env, signal }: Caller, input = '') {
  const defined = Object.entries(env).flatMap(([key, value]) => (value === undefined ? [] : [[key, value] as const]));
  const options = { env: { ...Object.fromEntries(defined), GIT_TERMINAL_PROMPT: '0' }, input, limitMs: GIT_TIMEOUT_MS };
  return runProgram(program, args, options, signal).catch(({ code }: NodeJS.ErrnoException) => ({
    code: null,
    stdout: Buffer.alloc(0),
    stderr: `cannot run ${program} (${code})`,
  }));
}

async function git(specs: string, args: readonly string[], caller: Caller): Promise<string> {
  const { code, stdout, stderr = '' } = await run('git', ['-C', specs, ...args], caller);
  if (code !== 0) throw new CliError(`git ${args[0]} failed in ${specs}: ${stderr.trim().split('\n')[0] || 'timeout'}`);
  return stdout.toString().trim();
}

/** The checked-out commit, if no tracked file in the specs directory differs from it. Otherwise null. */
export async function cleanCommitOf(specs: string, caller: Caller): Promise<string | null> {
  try {
    const changes = await git(specs, ['status', '--porcelain', '--', '.'], caller);
    return changes === '' ? await git(specs, ['rev-parse', 'HEAD'], caller) : null;
  } catch {
    return null; // git is optional without --git
  }
}

/** Those of these file set paths that git ignores. They need not exist. */
export async function ignoredPaths(
  specs: string,
  paths: readonly string[],
  caller: Caller,
): Promise<readonly string[]> {
  const input = paths.map((path) => `./${specsPath(path)}\0`).join('');
  const { code, stdout, stderr = '' } = await run('git', ['-C', specs, 'check-ignore', '-z', '--stdin'], caller, input);
  // Exit code 1: no path is ignored.
  if (code !== 0 && code !== 1) throw new CliError(`Cannot tell which files git ignores in ${specs}: ${stderr.trim()}`);
  const ignored = stdout.toString().split('\0');
  return paths.filter((path) => ignored.includes(`./${specsPath(path)}`));
}

/** @param branch defaults to the checked-out branch */
export async function describeGitSource(
  specs: string,
  url: string,
  branch: string | undefined,
  caller: Caller,
): Promise<GitSource> {
  const prefix = await git(specs, ['rev-parse', '--show-prefix'], caller);
  const name = branch ?? (await git(specs, ['branch', '--show-current'], caller));
  if (name === '') throw badInput('No branch is checked out. Specify one with --branch.');
  const host = sshHostOf(url);
  const known = host === null ? '' : (await run('ssh-keygen', ['-F', host], caller)).stdout.toString();
  return { url, branch: name, path: prefix.replace(/\/$/, '') || '.', knownHosts: known.replace(/^#.*\n/gm, '') };
}

export interface RemoteFiles {
  readonly commit: string;
  /** Lacks the paths that the branch does not have. */
  readonly files: Files;
}

/** Fetches the branch, and reads these file set paths from its latest commit. Changes no branch and no file. */
export async function readRemoteFiles(
  specs: string,
  { url, branch }: GitSource,
  paths: readonly string[],
  caller: Caller,
): Promise<RemoteFiles> {
  await git(specs, ['fetch', '--quiet', '--no-tags', '--', url, `refs/heads/${branch}`], caller);
  const commit = await git(specs, ['rev-parse', 'FETCH_HEAD'], caller);
  const files: Record<string, string> = {};
  for (const path of paths) {
    const args = ['-C', specs, 'cat-file', '--filters', `${commit}:./${specsPath(path)}`];
    const { code, stdout } = await run('git', args, caller);
    if (code === 0) files[path] = encodeFile(stdout);
  }
  return { commit, files };
}
