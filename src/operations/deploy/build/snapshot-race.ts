import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { z } from 'zod';
import type { Caller } from '../../../base/caller.ts';
import { parseJson } from '../../../base/parse-json.ts';

/**
 * With the containerd image store, garbage collection can delete a snapshot while BuildKit unpacks a finished image on it
 * (moby/buildkit#6521). A second build takes its steps from the cache.
 */
export const SNAPSHOT_RACE = /failed to prepare extraction snapshot .*parent snapshot .*does not exist/;

const HISTORY_TIMEOUT_MS = 10_000;
const recordSchema = z.object({ ref: z.string(), status: z.string() });

/**
 * The errors of the builder's latest builds, for a run whose output went straight to the terminal. Empty if this buildx
 * has no `history` command.
 * @param count the number of targets, each of which has a record
 */
export async function latestBuildErrors(count: number, { env, signal }: Caller): Promise<string> {
  const history = (...args: readonly string[]): Promise<string> =>
    promisify(execFile)('docker', ['buildx', 'history', ...args], { env, signal, timeout: HISTORY_TIMEOUT_MS }).then(
      ({ stdout }) => stdout,
      () => '',
    );
  const records = (await history('ls', '--format=json')).split('\n', count);
  const failed = records
    .flatMap((line) => parseJson(recordSchema, line) ?? [])
    .filter(({ status }) => status === 'Error');
  const errors = failed.map(({ ref }) => history('inspect', '--format={{.Error.Message}}', ref.replace(/.*\//, '')));
  return (await Promise.all(errors)).join('\n');
}
