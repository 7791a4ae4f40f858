import type { RunProgram } from '../base/run-program.ts';

const TIMEOUT_MS = 60_000;

/**
 * The detach flag for `docker stack deploy`. Clients before version 26 never wait and reject the flag. Later ones may
 * wait without it.
 */
export async function detachFlag(run: RunProgram, signal: AbortSignal): Promise<readonly string[]> {
  const { stdout } = await run('docker', ['--version'], { env: {}, limitMs: TIMEOUT_MS }, signal);
  return Number(/version (\d+)/.exec(stdout.toString())?.[1] ?? 26) < 26 ? [] : ['--detach=true'];
}
