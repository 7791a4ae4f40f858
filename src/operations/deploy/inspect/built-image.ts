import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import type { Caller } from '../../../base/caller.ts';
import { tailOf } from '../../../base/tail.ts';
import { firstFileOf } from '../../../docker/tar.ts';
import type { ImageWithVolumes } from '../../containers/image-volumes.ts';
import type { BuiltImage } from '../build/build-images.ts';
import type { CheckTiming } from '../probes/check-timing.ts';

/** Reads the images of this run in the engine that built them. It starts no container, so any architecture works. */

/** The fields of `docker image inspect` that skep reads. Durations are in nanoseconds, and 0 means Docker's default. */
export interface InspectedImage extends ImageWithVolumes {
  readonly Id: string;
  readonly Config?:
    | (ImageWithVolumes['Config'] & {
        readonly Entrypoint?: readonly string[] | null;
        readonly Cmd?: readonly string[] | null;
        readonly WorkingDir?: string;
        readonly Healthcheck?: {
          readonly Test?: readonly string[];
          readonly Interval?: number;
          readonly Timeout?: number;
          readonly StartPeriod?: number;
          readonly StartInterval?: number;
          readonly Retries?: number;
        } | null;
      })
    | null;
}

/** By service. */
export type InspectedImages = ReadonlyMap<string, InspectedImage>;

export const inspectedImagesOf = (images: readonly BuiltImage[]): InspectedImages =>
  new Map(images.flatMap(({ id, services, details }) => services.map((key) => [key, { ...details, Id: id }] as const)));

export function checkTimingsOf(images: InspectedImages): ReadonlyMap<string, CheckTiming> {
  const msOf = (nanoseconds = 0) => nanoseconds / 1e6 || undefined;
  return new Map(
    [...images].map(([key, { Config }]) => {
      const { Test: test, Interval, StartPeriod, StartInterval } = Config?.Healthcheck ?? {};
      return [
        key,
        { test, interval: msOf(Interval), start_period: msOf(StartPeriod), start_interval: msOf(StartInterval) },
      ];
    }),
  );
}

/** Those of `paths` that are a file in the image, or a directory with one at any depth. Rejects with Docker's error. */
export async function pathsWithFiles(id: string, paths: readonly string[], caller: Caller): Promise<readonly string[]> {
  const docker = (...args: string[]) => promisify(execFile)('docker', args, { env: caller.env });
  // Neither call takes the signal, so that an interruption leaves no container. An image may have no command.
  const container = (await docker('create', '--network=none', '--entrypoint=none', id)).stdout.trim();
  try {
    const found = await Promise.all(paths.map((path) => hasFile(container, path, caller)));
    return paths.filter((_, index) => found[index]);
  } finally {
    await docker('rm', '--volumes', container);
  }
}

/** Reads the path's archive only up to its first file. */
async function hasFile(container: string, path: string, { env, signal }: Caller): Promise<boolean> {
  const args = ['cp', '--follow-link', `${container}:${path}`, '-'];
  const child = spawn('docker', args, { env, signal, stdio: ['ignore', 'pipe', 'pipe'] });
  const errors = tailOf(child.stderr, 600);
  const closed = once(child, 'close').catch(() => [null]);
  const content = firstFileOf(child.stdout.iterator({ destroyOnReturn: false }), Number.POSITIVE_INFINITY);
  const isFound = await content.next().then(
    () => true,
    () => false,
  );
  await content.return(undefined);
  if (isFound) child.kill();
  child.stdout.resume();
  const [code] = await closed;
  if (isFound || code === 0 || /could not find the file|no such container:path/i.test(errors())) return isFound;
  throw new Error(errors().trim() || 'docker cp was interrupted');
}
