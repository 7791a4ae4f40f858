import type { RunProgram } from '../base/run-program.ts';

const TIMEOUT_MS = 60_000;

/** The major version of the docker client. One that prints no version counts as recent. */
export async function readClientMajor(run: RunProgram, signal: AbortSignal): Promise<number> {
  const { stdout } = await run('docker', ['--version'], { env: {}, limitMs: TIMEOUT_MS }, signal);
  return Number(/version (\d+)/.exec(stdout.toString())?.[1] ?? Number.POSITIVE_INFINITY);
}

/**
 * The detach flag for `docker stack deploy`. Clients before version 26 never wait and reject the flag. Later ones may
 * wait without it.
 */
export const detachFlagOf = (clientMajor: number): readonly string[] => (clientMajor < 26 ? [] : ['--detach=true']);
