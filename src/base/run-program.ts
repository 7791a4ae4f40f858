import { spawn } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { assertSpawned } from './assert-spawned.ts';
import { timeoutSignal } from './limit.ts';
import { tailOf } from './tail.ts';

interface ProcessResult {
  /** The exit code. Null if the process was killed. */
  readonly code: number | null;
  readonly stdout: Buffer;
  /** The last lines of stderr, joined into one. */
  readonly stderrSummary: string;
  /** The tail of stderr. Undefined means empty. */
  readonly stderr?: string;
}

/** Runs a process to completion. Tests replace it. */
export type RunProgram = (
  program: string,
  args: readonly string[],
  options: {
    /** The complete environment of the process. */
    readonly env: Readonly<Record<string, string>>;
    readonly input?: string;
    readonly limitMs: number;
  },
  signal: AbortSignal,
) => Promise<ProcessResult>;

const MAX_OUTPUT = 16 * 1024 * 1024;
const MAX_STDERR_SUMMARY = 600;
/** In characters. */
export const MAX_STDERR = 64 * 1024;

/** Rejects, with Node's error, only if the process cannot be started. Kills the process when `signal` aborts. */
export const runProgram: RunProgram = (program, args, { env, input = '', limitMs }, signal) =>
  new Promise((resolve, reject) => {
    const child = assertSpawned(
      spawn(resolveOnPath(program), args, {
        env,
        cwd: '/',
        signal: timeoutSignal(signal, limitMs),
        killSignal: 'SIGKILL',
      }),
    );
    child.on('error', (error: NodeJS.ErrnoException) => {
      if (error.name !== 'AbortError') reject(error);
    });
    const stdout: Buffer[] = [];
    let size = 0;
    const stderr = tailOf(child.stderr, MAX_STDERR);
    child.stdout.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > MAX_OUTPUT) child.kill('SIGKILL');
      else stdout.push(chunk);
    });
    child.stdin.on('error', () => {}); // the process exited before reading all input; its exit code reports any failure
    child.stdin.end(input);
    child.on('close', (code) => {
      const lines = stderr()
        .split('\n')
        .flatMap((line) => line.trim() || []);
      resolve({
        code,
        stdout: Buffer.concat(stdout),
        stderrSummary: lines.join('; ').slice(-MAX_STDERR_SUMMARY),
        stderr: stderr(),
      });
    });
  });

/** Resolves the binary on skep's PATH, because the child's PATH may be a Compose file's variable. */
export function resolveOnPath(program: string): string {
  for (const directory of (process.env.PATH ?? '').split(delimiter)) {
    const path = join(directory, program);
    try {
      accessSync(path, constants.X_OK);
      return path;
    } catch {
      // try the next directory
    }
  }
  return program; // spawn will report that it is missing
}

export const NO_CLIENT = "the docker client is not in skep's PATH: install docker-cli";

/** Whether the error means that the Docker CLI is not installed. */
export const isNoClient = (error: unknown): boolean => {
  const { code, path } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' && path === 'docker';
};
