import { type RunProgram, resolveOnPath } from '../base/run-program.ts';
import { stampOf } from './file-versions.ts';

const TIMEOUT_MS = 60_000;

const lastRead = new WeakMap<RunProgram, { readonly stamp: string; readonly major: number }>();

/**
 * The major version of the docker client. One that prints no version counts as recent. A release needs it several times, so
 * the client is asked again only when its file has changed.
 */
export async function readClientMajor(run: RunProgram, signal: AbortSignal): Promise<number> {
  const stamp = await stampOf(resolveOnPath('docker'));
  const known = lastRead.get(run);
  if (known?.stamp === stamp) return known.major;
  const { stdout } = await run('docker', ['--version'], { env: {}, limitMs: TIMEOUT_MS }, signal);
  const [, printed] = /version (\d+)/.exec(stdout.toString()) ?? [];
  if (printed === undefined) return Number.POSITIVE_INFINITY;
  lastRead.set(run, { stamp, major: Number(printed) });
  return Number(printed);
}

/**
 * The detach flag for `docker stack deploy`. Clients before version 26 never wait and reject the flag. Later ones may
 * wait without it.
 */
export const detachFlagOf = (clientMajor: number): readonly string[] => (clientMajor < 26 ? [] : ['--detach=true']);
