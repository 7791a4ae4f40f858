import { execFile, spawn } from 'node:child_process';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Workspace } from './controller-process.ts';

const run = promisify(execFile);
const program = fileURLToPath(new URL('../../../bin/skep.js', import.meta.url));
const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** Lines that are not broken, and no colours. */
const PLAIN = { NO_COLOR: '1', COLUMNS: '4000' };

/**
 * Runs a line where skep runs, as somebody pastes it into a terminal; answers what was printed.
 * @param answer typed after two seconds, such as a key that is asked for
 */
export interface Terminal {
  (line: string, answer?: string): Promise<string>;
  /** What a line prints, also when it fails. */
  said(line: string): Promise<string>;
  /** Begins a line that goes on until somebody presses Ctrl-C. */
  keep(line: string, env?: Readonly<Record<string, string>>): Promise<RunningCommand>;
}

export interface RunningCommand {
  /** What it has printed so far. */
  said(): string;
  end(): Promise<void>;
}

/** `skep` is on its path and knows the place's directories, and `docker` speaks to that engine. */
export async function openTerminal(workspace: Workspace, dockerHost: string): Promise<Terminal> {
  const { specs, status, state } = workspace;
  const skep = join(state, 'skep');
  await mkdir(state, { recursive: true });
  await writeFile(skep, `#!/bin/sh\nexec ${process.execPath} ${program} "$@"\n`);
  await chmod(skep, 0o755);
  const paths = { SKEP_SPECS: specs, SKEP_STATUS: status, SKEP_STATE: state };
  const env = { ...process.env, ...paths, DOCKER_HOST: dockerHost, ...PLAIN, PATH: `${state}:${process.env.PATH}` };
  const type = async (line: string, answer?: string): Promise<string> => {
    const keys = answer === undefined ? ':' : `sleep 2; echo ${quoted(answer)}; sleep 1`;
    const { stdout } = await run('sh', ['-c', `(${keys}) | script -qec ${quoted(line)} /dev/null`], { env });
    return stdout.replaceAll('\r', '');
  };
  const said = (line: string): Promise<string> =>
    type(line).catch(({ stdout }: { readonly stdout: string }) => stdout.replaceAll('\r', ''));
  async function keep(line: string, more: Readonly<Record<string, string>> = {}): Promise<RunningCommand> {
    const child = spawn('sh', ['-c', `exec ${line}`], { env: { ...env, ...more } });
    workspace.host(child);
    let text = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        text += String(chunk);
      });
    const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
    return {
      said: () => text,
      async end() {
        child.kill('SIGINT');
        await ended;
      },
    };
  }
  return Object.assign(type, { said, keep });
}
