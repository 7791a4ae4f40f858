import type { Caller } from './caller.ts';
import { runProgram } from './run-program.ts';

/** The only place that starts the git binary. Questions go through `ask-git.ts`: only code that fetches or writes uses this file. */

export interface GitOptions extends Caller {
  /** Set after the caller's variables have been filtered. */
  readonly extraEnv?: Readonly<Record<string, string>>;
  readonly input?: string;
  readonly limitMs?: number;
}

export interface GitResult {
  /** Null if git timed out, was canceled or did not start. */
  readonly code: number | null;
  readonly stdout: Buffer;
  /** Also explains a null `code`. */
  readonly stderr: string;
  /** Set if git did not start. */
  readonly startError?: NodeJS.ErrnoException;
}

const DEFAULT_TIMEOUT_MS = 60_000;
/** git sets these for its hooks. They would redirect a command to another repository. */
const REPOSITORY_VARIABLE = /^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|OBJECT_DIRECTORY|PREFIX)$/;

/** Runs git in `directory`, without prompts and with English messages. Never rejects. */
export async function runGit(directory: string, args: readonly string[], options: GitOptions): Promise<GitResult> {
  const { signal, extraEnv, input = '', limitMs = DEFAULT_TIMEOUT_MS } = options;
  const inherited = Object.entries(options.env).flatMap(([name, value]) =>
    value === undefined || REPOSITORY_VARIABLE.test(name) ? [] : [[name, value] as const],
  );
  const env = { ...Object.fromEntries(inherited), GIT_TERMINAL_PROMPT: '0', LC_ALL: 'C', ...extraEnv };
  try {
    const { code, stdout, stderr } = await runProgram(
      'git',
      ['-C', directory, ...args],
      { env, input, limitMs },
      signal,
    );
    return { code, stdout, stderr: code === null ? `git timed out after ${limitMs / 1_000} s` : (stderr ?? '').trim() };
  } catch (error) {
    const startError = error as NodeJS.ErrnoException;
    return { code: null, stdout: Buffer.alloc(0), stderr: `cannot run git (${startError.code})`, startError };
  }
}
