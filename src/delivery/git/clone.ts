import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import process from 'node:process';
import { runProgram } from '../../base/run-program.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import type { GitSource } from '../../model/installed/routes.ts';
import { readSpecDirectory, specsNamed, validationErrorsIn } from '../../spec-files/spec-files.ts';
import { collectClusterFiles, decodeFile, encodeFile, projectPath } from '../cluster-files.ts';

/** Pipelines without access to the managers read the status files from this branch, if the repository has it. */
const STATUS_BRANCH = 'refs/heads/skep-status';
const GIT_TIMEOUT_MS = 120_000;

export interface GitCloneOptions {
  /** Belongs to the clone. It is only a cache. */
  readonly directory: string;
  readonly source: GitSource;
  /** The path of the deploy key. */
  readonly key: string;
  readonly signal: AbortSignal;
}

/** The leader's shallow clone of the repository. Every method rejects with a user-facing message. */
export interface GitClone {
  /** Checks out the branch's latest commit. */
  update(): Promise<{ readonly commit: string; readonly author: string }>;
  /** The git layer for the checked-out commit. */
  filesOf(cluster: string, current: FileSet): Promise<Files>;
  /** Replaces one file on the status branch, and keeps those of other clusters. */
  publishStatus(file: string): Promise<void>;
}

export function createGitClone({ directory, source, key, signal }: GitCloneOptions): GitClone {
  const tree = join(directory, 'tree');
  const [pinned, learned] = [join(directory, 'pinned_hosts'), join(directory, 'known_hosts')];
  const ssh = [
    ...['ssh', '-F', 'none', '-i', key, '-o', 'IdentitiesOnly=yes', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=10'],
    ...['-o', 'ServerAliveInterval=15', '-o', 'LogLevel=ERROR', '-o', 'StrictHostKeyChecking=accept-new'],
    ...['-o', `UserKnownHostsFile=${learned} ${pinned}`],
  ];
  const inherited = Object.entries(process.env).filter(([name]) => /^(PATH|SSL_CERT_FILE|\w+_PROXY)$/i.test(name));
  const env = {
    ...(Object.fromEntries(inherited) as Record<string, string>),
    HOME: directory,
    GIT_TERMINAL_PROMPT: '0',
    GIT_SSH_COMMAND: ssh.map(shellQuote).join(' '),
  };

  async function git(args: readonly string[], input = ''): Promise<string> {
    const options = { env, input, limitMs: GIT_TIMEOUT_MS };
    const identity = ['-c', 'user.name=skep', '-c', 'user.email=skep@localhost'];
    const { code, stdout, stderr = '' } = await runProgram('git', ['-C', tree, ...identity, ...args], options, signal);
    signal.throwIfAborted();
    if (code !== 0) throw new Error(`git ${args[0]}: ${stderr.trim().split('\n')[0]?.trim() || 'timed out'}`);
    return stdout.toString().trim();
  }
  const fetch = (ref: string, local: string) =>
    git(['fetch', '--quiet', '--no-tags', '--depth=1', '--', source.url, `+${ref}:${local}`]);

  return {
    async update() {
      await mkdir(tree, { recursive: true, mode: 0o700 });
      await writeFile(pinned, source.knownHosts);
      try {
        if (!existsSync(join(tree, '.git'))) await git(['init', '--quiet']);
        await fetch(`refs/heads/${source.branch}`, 'refs/skep/source');
        await git(['checkout', '--quiet', '--force', '--detach', 'refs/skep/source']);
      } catch (error) {
        // A git that was killed leaves lock files, which would fail every later poll.
        await rm(tree, { recursive: true, force: true });
        throw error;
      }
      const [commit = '', author = ''] = (await git(['log', '-1', '--format=%H%n%an'])).split('\n');
      return { commit, author: author.slice(0, 200) };
    },

    async filesOf(cluster, current) {
      const specs = join(tree, source.path);
      const previous = current.git?.files ?? {};
      const specFiles = await readSpecDirectory(specs);
      const declared = specsNamed(specFiles, cluster);
      const [located] = declared;
      if (declared.length === 1 && located?.document.spec)
        return collectClusterFiles(located, specs, current.pushed?.files).files;
      // The last valid spec stays in effect and needs its files. The controller reports what is wrong with the new one.
      const suspects = specFiles.filter(
        (file) =>
          declared.some((each) => each.file === file) ||
          (validationErrorsIn(file).length > 0 &&
            decodeFile(previous[projectPath(specs, file.path)]).includes('ClusterSpec')),
      );
      if (suspects.length === 0) throw new Error(`the latest commit has no spec for ${cluster} in ${source.path}`);
      const entries = suspects.map(({ path, text }) => [projectPath(specs, path), encodeFile(text)] as const);
      return { ...previous, ...Object.fromEntries(entries) };
    },

    async publishStatus(file) {
      if (!existsSync(file) || (await git(['ls-remote', '--', source.url, STATUS_BRANCH])) === '') return;
      await fetch(STATUS_BRANCH, 'refs/skep/status');
      const blob = await git(['hash-object', '-w', '--stdin'], await readFile(file, 'utf8'));
      const entry = `100644 blob ${blob}\t${basename(file)}`;
      const entries = (await git(['ls-tree', 'refs/skep/status'])).split('\n');
      if (entries.includes(entry)) return;
      const others = entries.filter((line) => /\t[^_].*\.json$/.test(line) && !line.endsWith(`\t${basename(file)}`));
      const root = await git(['mktree'], `${[...others, entry].join('\n')}\n`);
      // One commit without a parent, so that the branch does not grow.
      const commit = await git(['commit-tree', '-m', 'Status of the clusters', root]);
      const lease = `--force-with-lease=${STATUS_BRANCH}:${await git(['rev-parse', 'refs/skep/status'])}`;
      await git(['push', '--quiet', lease, '--', source.url, `${commit}:${STATUS_BRANCH}`]);
    },
  };
}
