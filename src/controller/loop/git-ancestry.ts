import process from 'node:process';
import { runGit } from '../../base/git.ts';
import { HASH } from './git-commit.ts';

/**
 * The ancestry of one commit relative to another in the same repository. `isWhole` means that the repository has its
 * full history, so the commit definitely does not descend from the other. In a shallow clone it still may.
 */
export type Ancestry =
  /** The commit is an ancestor of the other. */
  | { readonly kind: 'older' }
  /** The commit descends from the other. */
  | { readonly kind: 'newer' }
  | { readonly kind: 'beside'; readonly hasFullHistory: boolean }
  /** The repository cannot tell (shallow clone, rewritten history, different repository), or git is not installed. */
  | { readonly kind: 'unknown'; readonly hasFullHistory: boolean; readonly because: string }
  /** git timed out or failed to start. May succeed on retry. */
  | { readonly kind: 'silent'; readonly because: string };

/** Returns the ancestry of `commit` relative to `other` in the repository at `gitDir`. Never rejects. */
export type AncestryOf = (gitDir: string, commit: string, other: string) => Promise<Ancestry>;

/** Timeout for git. A query takes milliseconds, even across thousands of commits. */
const GIT_TIMEOUT_MS = 2_000;
const NEVER_ABORTED = new AbortController().signal;

/** Runs the git binary, configured so that it opens no connections, shows no prompts and takes no locks. */
export const gitAncestry: AncestryOf = async (gitDir, commit, other) => {
  if (![commit, other].every((hash) => HASH.test(hash))) return unknown('a commit ID is not a valid git hash');
  const newer = await git(gitDir, 'merge-base', '--is-ancestor', other, commit);
  if (typeof newer === 'object') return newer;
  if (newer === 'yes') return { kind: 'newer' };
  const older = await git(gitDir, 'merge-base', '--is-ancestor', commit, other);
  if (typeof older === 'object') return older;
  if (older === 'yes') return { kind: 'older' };
  // Older git versions fail on this option. That is treated as a shallow clone, so nothing is concluded.
  const hasFullHistory = (await git(gitDir, 'rev-parse', '--is-shallow-repository')) === 'false';
  if (older === 'no') return { kind: 'beside', hasFullHistory };
  return { ...unknown('this repository does not contain both commits'), hasFullHistory };
};

const unknown = (because: string) => ({ kind: 'unknown', hasFullHistory: false, because }) as const;

/**
 * Returns git's output, or `yes` for success without output, `no` for exit code 1, and `fails` for a higher exit code.
 */
export async function git(gitDir: string, ...args: readonly string[]): Promise<string | Ancestry> {
  // Disable lazy fetching in partial clones.
  const env = { PATH: process.env.PATH, GIT_ALLOW_PROTOCOL: 'none', GIT_NO_LAZY_FETCH: '1' };
  const options = { env, limitMs: GIT_TIMEOUT_MS, signal: NEVER_ABORTED };
  const { code, stdout, stderr, startError } = await runGit('/', [`--git-dir=${gitDir}`, ...args], options);
  if (['ENOENT', 'EACCES'].includes(startError?.code ?? '')) return unknown('git is not installed');
  if (startError) return { kind: 'silent', because: `git cannot be started: ${startError.message}` };
  if (code === null) return { kind: 'silent', because: stderr };
  return code === 0 ? stdout.toString().trim() || 'yes' : code === 1 ? 'no' : 'fails';
}
