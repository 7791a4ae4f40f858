import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Runs a script of `test/env` that builds something once, and returns its path. */
export const buildOnce = async (script: string, ...args: string[]): Promise<string> =>
  (await run(fileURLToPath(new URL(`../../env/${script}`, import.meta.url)), args)).stdout.trim();
