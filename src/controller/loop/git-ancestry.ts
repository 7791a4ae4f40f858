import process from 'node:process';
import { askIsAncestor, gitAnswer } from '../../base/ask-git.ts';
import type { GitOptions, GitResult } from '../../base/git.ts';
import { ok, type Result } from '../../base/result.ts';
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
  const newer = await askIsAncestor('/', other, commit, optionsFor(gitDir));
  if (!newer.ok && newer.problem.code === null) return failureOf(newer.problem);
  if (newer.ok && newer.value) return { kind: 'newer' };
  const older = await askIsAncestor('/', commit, other, optionsFor(gitDir));
  if (!older.ok && older.problem.code === null) return failureOf(older.problem);
  if (older.ok && older.value) return { kind: 'older' };
  // Older git versions fail on this option. That is treated as a shallow clone, so nothing is concluded.
  const isShallow = await askRepository(gitDir, 'rev-parse', '--is-shallow-repository');
  const hasFullHistory = isShallow.ok && isShallow.value === 'false';
  if (older.ok) return { kind: 'beside', hasFullHistory };
  return { ...unknown('this repository does not contain both commits'), hasFullHistory };
};

const unknown = (because: string) => ({ kind: 'unknown', hasFullHistory: false, because }) as const;

/** Disables lazy fetching in partial clones. */
const optionsFor = (gitDir: string): GitOptions => ({
  env: { PATH: process.env.PATH, GIT_ALLOW_PROTOCOL: 'none', GIT_NO_LAZY_FETCH: '1' },
  extraEnv: { GIT_DIR: gitDir },
  limitMs: GIT_TIMEOUT_MS,
  signal: NEVER_ABORTED,
});

/** For a git that did not start, or timed out. */
function failureOf({ startError, stderr }: GitResult): Ancestry {
  if (['ENOENT', 'EACCES'].includes(startError?.code ?? '')) return unknown('git is not installed');
  return { kind: 'silent', because: startError ? `git cannot be started: ${startError.message}` : stderr };
}

/** git's output, within the same limits. */
export async function askRepository(gitDir: string, ...args: readonly string[]): Promise<Result<string, GitResult>> {
  const answer = await gitAnswer('/', args, optionsFor(gitDir));
  return answer.ok ? ok(answer.value.toString().trim()) : answer;
}
