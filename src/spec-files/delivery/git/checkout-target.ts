import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { gitOutput } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { Clock } from '../../../base/clock.ts';
import { badInput, CliError } from '../../../base/exit.ts';
import { runGit } from '../../../base/git.ts';
import { decodeText } from '../../../base/text-file.ts';
import { diskEntries, withFallback } from '../../../compose/project/entries.ts';
import { releaseFileOf } from '../../../controller/store/release-files.ts';
import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import { commandStep } from '../../../model/diagnosis.ts';
import { FILE_SET_PATHS } from '../../../model/installed/layout.ts';
import type { Paths } from '../../../model/paths.ts';
import type { FollowedBranch } from '../../../model/run-options.ts';
import { referencedFilesOf } from '../../secret-files.ts';
import { allLocatedSpecs, readSpecDirectory, specsNamed } from '../../spec-files.ts';
import { assertCommitKeepsReleases } from '../release-check.ts';
import { createGitClone } from './clone.ts';
import { diagnose, type Remedies } from './failure.ts';
import type { GitTarget } from './follow.ts';

/** The git setting that marks a checkout as skep's, and stores the branch that it follows. */
const BRANCH_SETTING = 'skep.branch';
/** Longer than any git command of skep may run, so the process that created such a lock file is gone. */
const STALE_LOCK_MS = 180_000;
const SSH = 'ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15 -o StrictHostKeyChecking=accept-new';

const REMEDIES: Remedies = {
  acceptHostKey: (host, file) =>
    commandStep(
      "run on the controller's server, as the controller's user: ",
      ON_CONTROLLER_HOST.forgetGitHostKey(host, file),
    ),
  grantAccess: "give the SSH key or the git credentials of the controller's user read access to the repository",
  changeBranch: 'restart the controller with another --branch (SKEP_BRANCH)',
};

export interface CheckoutOptions extends Caller {
  readonly git: FollowedBranch;
  readonly paths: Paths;
  /** Only the leader publishes the status files. */
  readonly isLeading: () => boolean;
  readonly clock: Clock;
}

/**
 * Follows a branch in the git work tree from which the controller reads all clusters. git runs with the configuration,
 * keys and filters of the controller's user. Files that git does not track, such as ignored secrets, stay in place.
 */
export async function checkoutTarget(options: CheckoutOptions): Promise<GitTarget> {
  const { git, paths, clock } = options;
  const { url, checkout } = git;
  const gitDir = join(checkout, '.git');
  const hasSsh =
    options.env.GIT_SSH_COMMAND ||
    options.env.GIT_SSH ||
    (await ask(existsSync(gitDir) ? checkout : '/', ['config', 'core.sshCommand'], options));
  const env = hasSsh ? options.env : { ...options.env, GIT_SSH_COMMAND: SSH };
  const branch = await takeCheckout(git, { ...options, env });
  const source = { url, branch, path: relative(checkout, paths.specs) || '.', knownHosts: '' };

  /** An interrupted checkout would leave the files of two commits, so a shutdown waits for these commands. */
  async function inCheckout(args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await runGit(checkout, args, { env, signal: new AbortController().signal });
    if (code !== 0) throw diagnose(stderr, source, REMEDIES);
    return stdout.toString();
  }

  return async (signal) => {
    const caller = { env, signal };
    await removeStaleLocks(gitDir, clock);
    const clone = createGitClone({
      ...caller,
      directory: join(paths.state, 'git'),
      gitDir,
      source,
      remedies: REMEDIES,
    });
    const current = (await ask(checkout, ['rev-parse', '--verify', '--quiet', 'HEAD'], caller)) || null;
    return {
      clone,
      current,
      async apply({ hash }) {
        await clone.assertUsable(await referencedFilesIn(clone.specs, paths.specs));
        await assertKeepsLocalReleases(clone.specs, paths);
        // This reads the index without locking it, because the controller waits while it is locked.
        const changes = ['--no-optional-locks', 'status', '--porcelain', '--untracked-files=no', '--ignore-submodules'];
        if (hash === current && (await ask(checkout, changes, caller)) === '') return false;
        const onlyInIndex = ['diff-index', '--cached', '--name-only', '--diff-filter=A', '-z', hash];
        const retained = await clone.ignored((await inCheckout(onlyInIndex)).split('\0').filter(Boolean));
        // git deletes only the files in its index, so this retains those that the commit stops tracking and ignores.
        if (retained.length > 0) await inCheckout(['update-index', '--force-remove', '--', ...retained]);
        await inCheckout(['checkout', '--quiet', '--force', '--detach', hash]);
        return true;
      },
      async publishStatus() {
        if (!options.isLeading()) return;
        const names = (await readdir(paths.status)).filter((name) => /^[^_.].*\.json$/.test(name));
        await clone.publishStatus(
          names.map((name) => join(paths.status, name)),
          `${branch}:${source.path}`,
        );
      },
    };
  };
}

/** @param staged the specs directory of the fetched commit */
async function assertKeepsLocalReleases(staged: string, paths: Paths): Promise<void> {
  if (!existsSync(join(paths.state, FILE_SET_PATHS.releases)) || !existsSync(paths.specs)) return;
  const live = await readSpecDirectory(paths.specs);
  for (const next of allLocatedSpecs(await readSpecDirectory(staged))) {
    const cluster = next.document.name ?? '';
    const [deployed = null] = specsNamed(live, cluster);
    assertCommitKeepsReleases(next, deployed, (stack) => existsSync(releaseFileOf(paths, cluster, stack)));
  }
}

/** The output of a git command, or an empty string if it fails. */
async function ask(directory: string, args: readonly string[], caller: Caller): Promise<string> {
  return (await gitOutput(directory, args, caller))?.toString().trim() ?? '';
}

/** Creates the checkout, or takes over a clone of the repository in which nothing can be lost. Returns the branch. */
async function takeCheckout({ url, branch, checkout }: FollowedBranch, caller: Caller): Promise<string> {
  async function git(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await runGit(checkout, args, caller);
    if (code === 0) return stdout.toString().trim();
    const { message, remedy } = diagnose(stderr, { url, branch: branch ?? '', path: '.', knownHosts: '' }, REMEDIES);
    throw new CliError(`Cannot follow ${url} in ${checkout}: ${message}. To resolve this, ${remedy}.`);
  }
  const refuse = (reason: string) =>
    badInput(`--git would overwrite files in ${checkout}, which ${reason}. Choose another directory with --checkout.`);
  await mkdir(checkout, { recursive: true });
  if (!existsSync(join(checkout, '.git'))) {
    if ((await readdir(checkout)).length > 0) throw refuse('is neither empty nor a git clone');
    await git('init', '--quiet');
  }
  const followed = await ask(checkout, ['config', '--local', BRANCH_SETTING], caller);
  let checkedOut = '';
  if (followed === '' && (await ask(checkout, ['rev-parse', '--verify', '--quiet', 'HEAD'], caller)) !== '') {
    if ((await ask(checkout, ['config', 'remote.origin.url'], caller)) !== url)
      throw refuse('is a clone of another URL');
    if ((await git('status', '--porcelain', '--untracked-files=no')) !== '') throw refuse('has uncommitted changes');
    checkedOut = await git('branch', '--show-current');
  }
  const chosen =
    (branch ?? (followed || checkedOut)) ||
    /^ref: refs\/heads\/(\S+)/.exec(await git('ls-remote', '--symref', '--', url, 'HEAD'))?.[1];
  if (!chosen) throw badInput(`${url} has no default branch. Specify one with --branch.`);
  if ((await ask(checkout, ['config', 'remote.origin.url'], caller)) !== url)
    await git('config', 'remote.origin.url', url);
  if (chosen !== followed) await git('config', BRANCH_SETTING, chosen);
  return chosen;
}

/** The spec files of a commit and the files that they refer to. An ignored env file exists only in `live`. */
async function referencedFilesIn(staged: string, live: string): Promise<readonly string[]> {
  const read = (path: string): string => {
    const found = [path, join(live, relative(staged, path))].find((each) => existsSync(each));
    try {
      return found ? decodeText(readFileSync(found)) : '';
    } catch {
      return ''; // the controller reports a file that it cannot read
    }
  };
  const entries = withFallback(diskEntries(staged), (path) => diskEntries(live)(join(live, relative(staged, path))));
  const files = await readSpecDirectory(staged);
  const referenced = allLocatedSpecs(files).flatMap((located) => referencedFilesOf(located, read, entries));
  return [...new Set([...allLocatedSpecs(files).map(({ file }) => file.path), ...referenced])];
}

/** A git that was killed leaves lock files, which would fail every later poll. */
async function removeStaleLocks(gitDir: string, clock: Clock): Promise<void> {
  for (const name of ['index', 'HEAD', 'config', 'shallow', 'packed-refs', 'refs/skep/source', 'refs/skep/status']) {
    const path = join(gitDir, `${name}.lock`);
    const lock = await stat(path).catch(() => null);
    if (lock && clock.now() - lock.mtimeMs > STALE_LOCK_MS) await rm(path, { force: true });
  }
}
