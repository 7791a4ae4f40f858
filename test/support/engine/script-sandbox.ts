import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { removeFolder } from '../remove-folder.ts';
import { startEngine } from './real-engine.ts';

/** Where the container has programs/data. */
const SCRIPTS = '/skep';
/** The exit code that `docker exec` reports after SIGKILL. */
export const KILLED = 137;

const SOURCE = fileURLToPath(new URL('../../../programs/data', import.meta.url));
/** A node with dash and GNU's tools. The BusyBox shell of skep-node prefers its applets to the PATH, so it would skip a test's wrappers. */
const IMAGE = 'skep-manager:28.5';
/** The same list as in other suites, so that the engine reuses their imported images. */
const IMAGES = 'manager28.5,service';

interface ShellOptions {
  readonly env: Readonly<Record<string, string>>;
  /** A directory of commands that take precedence over the image's. It is the first entry of the PATH. */
  readonly wrappers?: string | undefined;
  readonly input?: string;
}

/**
 * A node container for running the data scripts directly. It has no Docker daemon, no network and no extra privileges. It can write
 * only to one temporary directory, which has the same path on this machine, so tests prepare and read files from outside.
 */
export interface ScriptSandbox {
  /** Creates a directory that the container can write to, and removes it when the current test has finished. */
  createDirectory(): string;
  /** Runs `sh -c COMMAND SCRIPT` in the container, where SCRIPT is the path of a file of programs/data. */
  run(command: string, script: string, options: ShellOptions): { status: number; stdout: string; stderr: string };
  down(): Promise<void>;
}

export async function startScriptSandbox(name: string): Promise<ScriptSandbox> {
  const engine = await startEngine(name, ['--images', IMAGES]);
  const shared = mkdtempSync(join(tmpdir(), 'skep-scripts-'));
  async function down(): Promise<void> {
    await engine.down();
    await removeFolder(shared);
  }
  try {
    await engine.docker(
      ...['run', '-d', '--name=node', '--network=none', '--read-only'],
      `--mount=type=bind,source=${shared},target=${shared}`,
      `--mount=type=bind,source=${SOURCE},target=${SCRIPTS},readonly`,
      ...[IMAGE, 'sleep', 'infinity'],
    );
  } catch (error) {
    await down();
    throw error;
  }
  return {
    createDirectory() {
      const directory = mkdtempSync(join(shared, 'test-'));
      onTestFinished(() => removeFolder(directory));
      return directory;
    },
    run(command, script, { env, wrappers, input = '' }) {
      const PATH = `${wrappers ? `${wrappers}:` : ''}/usr/bin:/bin`;
      const variables = Object.entries({ ...env, PATH }).map(([key, value]) => `--env=${key}=${value}`);
      const exec = ['exec', '-i', ...variables, 'node', 'sh', '-c', command, `${SCRIPTS}/${script}`];
      const { status, stdout, stderr, error } = spawnSync('docker', ['-H', engine.dockerHost, ...exec], {
        input,
        encoding: 'utf8',
      });
      // A failure of Docker must not pass for a script that failed and changed nothing.
      if (status === null || /^(Error response from daemon|Cannot connect to|OCI runtime)/m.test(stdout + stderr))
        throw new Error(`docker exec could not run ${script}: ${error?.message ?? stdout + stderr}`);
      return { status, stdout, stderr };
    },
    down,
  };
}
