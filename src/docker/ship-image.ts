import { Readable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import type { TimedCaller } from '../base/caller.ts';
import { withTimeout } from '../base/limit.ts';
import { parseImageName } from '../model/image-reference.ts';
import { ignoreStatus } from './containers.ts';
import { type Engine, isConnectionLost, segment } from './engine.ts';
import { type ImageArchive, storeArchive } from './image-archive.ts';
import { NotReached } from './not-reached.ts';
import { readProgress, UnpackError } from './pull.ts';

/** Copies images between engines without a registry. A name is set last, so it proves that the image is complete. */

/** The engine responds only once it has received an archive. A transfer that stalls fails much earlier. */
const TRANSFER_TIMEOUT_MS = 6 * 60 * 60_000;
/** Without a byte in either direction. An engine is silent while it prepares an export, and while it unpacks layers. */
const STALL_TIMEOUT_MS = 10 * 60_000;
/** The containerd image store computes the size of each image that it reports. On a busy node, 25 images took 18 s. */
const QUERY_TIMEOUT_MS = 2 * 60_000;
/** The pauses before a transfer is repeated after its connection has dropped. */
const RECONNECT_DELAYS_MS = [1_000, 3_000, 10_000];
/** How many of the target's images are inspected at once, in the search for layers that it has. */
const COMPARISON_BATCH = 8;
/** Sending this much takes less time than a search for more layers. */
const NEGLIGIBLE_BYTES = 256 * 1024;

/** For the cleanup after a failed transfer. An operator who has pressed Ctrl-C waits for it. */
const CLEANUP_TIMEOUT_MS = 4_000;

/** Each transfer compresses on its own, and they share one uplink. */
export const MAX_PARALLEL_SHIPMENTS = 4;

interface ApiImage {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  /** Empty in the containerd store if the image is incomplete. */
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  readonly Metadata?: { readonly LastTagTime?: string };
}

export const inspectImage = (engine: Engine, image: string, signal: AbortSignal): Promise<ApiImage | undefined> =>
  engine
    .call<ApiImage>({ method: 'GET', path: `/images/${segment(image)}/json`, limitMs: QUERY_TIMEOUT_MS }, signal)
    .catch(ignoreStatus(404));

/** The names of the form `HOST/A/B:TAG`, newest image first. */
export async function listImages(engine: Engine, host: string, signal: AbortSignal): Promise<readonly string[]> {
  const rows = await engine.call<readonly { readonly RepoTags?: readonly string[] | null; readonly Created: number }[]>(
    {
      method: 'GET',
      path: '/images/json',
      query: { filters: { reference: [`${host}/*/*`] } },
      limitMs: QUERY_TIMEOUT_MS,
    },
    signal,
  );
  return rows
    .toSorted((a, b) => b.Created - a.Created)
    .flatMap(({ RepoTags }) => RepoTags ?? [])
    .filter((name) => name.startsWith(`${host}/`));
}

const layersOf = (image: ApiImage | undefined): readonly string[] => image?.RootFS?.Layers ?? [];
const isNamed = (image: ApiImage | undefined): boolean => (image?.RepoTags ?? []).length > 0;

/** Exports by ID, so that the archive has no name which a failed load could leave on the target. */
export async function exportImage(
  engine: Engine,
  image: string,
  directory: string,
  caller: TimedCaller,
): Promise<ImageArchive> {
  const { Id: id } = (await inspectImage(engine, image, caller.signal)) ?? {};
  if (id === undefined) throw new Error('the image is gone');
  const call = { method: 'GET', path: `/images/${id}/get`, limitMs: TRANSFER_TIMEOUT_MS } as const;
  return withReconnects(caller, () =>
    untilStalled(caller, async (watched, signal) =>
      storeArchive(watched(await engine.stream(call, signal)), directory),
    ),
  );
}

export interface Shipment {
  /** Of the form `HOST/A/B:TAG`. The target's other images of that host may provide layers. */
  readonly name: string;
  /** The image's ID on the engine that built it, which may be the target too. */
  readonly id?: string | undefined;
  /** The image that it replaces, which usually has most of its layers. */
  readonly previous?: string | undefined;
  /** Called only if the target lacks the image. */
  readonly archive: () => Promise<ImageArchive>;
  /** Starts again at 0 if the transfer is repeated. Once all bytes are sent, the engine unpacks them. */
  readonly onProgress?: (sentBytes: number, totalBytes: number) => void;
  /** Removes what the transfer has left even after an abort. A controller that has lost its lease must send nothing. */
  readonly isCleanedAfterAbort?: boolean;
}

/**
 * Gives the engine the image under its name. An image that gets no name is removed again. Returns the size of the
 * archive that the engine accepted, before compression, or 0 if it had the image.
 */
export async function shipImage(engine: Engine, shipment: Shipment, caller: TimedCaller): Promise<number> {
  const { name, id } = shipment;
  const { signal } = caller;
  const [, repo = '', tag] = /^(.+):(.+)$/.exec(name) ?? [];
  const setName = (image: string) =>
    withReconnects(caller, () =>
      engine.call(
        { method: 'POST', path: `/images/${segment(image)}/tag`, query: { repo, tag }, limitMs: QUERY_TIMEOUT_MS },
        signal,
      ),
    );
  for (const reference of id === undefined ? [name] : [name, id]) {
    const existing = await inspectImage(engine, reference, signal);
    // An unnamed image may be left from a load that was interrupted before the engine had unpacked it.
    if (isNamed(existing) && layersOf(existing).length > 0) return setName(reference).then(() => 0);
  }

  let archive = await shipment.archive();
  const ids = new Set<string>();
  async function send(omitted: number): Promise<number> {
    if (archive.partial && omitted < archive.partial.absentLayers) archive = await archive.partial.whole();
    for (const image of archive.ids) ids.add(image);
    await setName(await withReconnects(caller, () => load(engine, archive, omitted, shipment, caller)));
    return archive.read(omitted).bytes;
  }
  const shared = await countSharedLayers(engine, archive, repo, shipment.previous, signal);
  try {
    return await send(shared).catch((error: Error) => {
      // A layer may have been pruned meanwhile, or be stored with another compression.
      const mayLackLayers = shared > 0 && !signal.aborted && !isDisconnected(error) && !isDiskFull(error);
      return mayLackLayers ? send(0) : Promise.reject(error);
    });
  } catch (error) {
    // The engine stores an image before it unpacks it, and reports its ID only afterwards.
    const cleanup = shipment.isCleanedAfterAbort ? new AbortController().signal : signal;
    await withTimeout(caller.clock, CLEANUP_TIMEOUT_MS, cleanup, (limited) =>
      Promise.all([...ids].map((image) => removeUnnamed(engine, image, limited))),
    ).catch(() => {}); // the next transfer of this image names or removes it
    throw error;
  }
}

const isDiskFull = ({ message }: Error): boolean => /no space left on device|disk quota exceeded/.test(message);
const isDisconnected = (error: unknown): boolean => isConnectionLost(error) || error instanceof NotReached;

/** How many of the archive's first layers the engine has. After `previous`, the newest images of its repository are the likeliest. */
async function countSharedLayers(
  engine: Engine,
  archive: ImageArchive,
  repository: string,
  previous: string | undefined,
  signal: AbortSignal,
): Promise<number> {
  async function sharedWith(name: string): Promise<number> {
    const layers = layersOf(await inspectImage(engine, name, signal));
    return [...archive.layers, null].findIndex((layer, i) => layer !== layers[i]);
  }
  let shared = previous === undefined ? 0 : await sharedWith(previous);
  const isEnough = () =>
    shared >= (archive.partial?.absentLayers ?? 0) && archive.read(shared).bytes <= NEGLIGIBLE_BYTES;
  if (shared > 0 && isEnough()) return shared;
  const isRelated = (name: string): number => Number(name.startsWith(`${repository}:`));
  const names = await listImages(engine, parseImageName(repository).host, signal);
  const candidates = names.toSorted((a, b) => isRelated(b) - isRelated(a));
  for (let start = 0; start < candidates.length; start += COMPARISON_BATCH) {
    const batch = candidates.slice(start, start + COMPARISON_BATCH);
    shared = Math.max(shared, ...(await Promise.all(batch.map(sharedWith))));
    if (isEnough()) break;
  }
  return shared;
}

/** Sends the archive without its first `omitted` layers. Returns the ID of an image that the engine can run. */
async function load(
  engine: Engine,
  archive: ImageArchive,
  omitted: number,
  { onProgress }: Shipment,
  caller: TimedCaller,
): Promise<string> {
  const { bytes, chunks } = archive.read(omitted);
  try {
    const [loaded] = await untilStalled(caller, async (watched, signal) => {
      async function* counted(): AsyncGenerator<Buffer> {
        let sent = 0;
        for await (const chunk of watched(chunks)) {
          yield chunk;
          sent += chunk.length;
          onProgress?.(sent, bytes);
        }
      }
      const body = Readable.from(counted(), { objectMode: false }).compose(
        createGzip({ level: constants.Z_BEST_SPEED }),
      );
      const call = { method: 'POST', path: '/images/load', query: { quiet: true }, body } as const;
      try {
        return await readProgress(await engine.stream({ ...call, limitMs: TRANSFER_TIMEOUT_MS }, signal));
      } finally {
        body.destroy();
      }
    });
    if (loaded === undefined) throw new Error('the engine reported no loaded image');
    if (layersOf(await inspectImage(engine, loaded, caller.signal)).join() !== archive.layers.join())
      throw new UnpackError(loaded, 'it lacks a layer');
    return loaded;
  } catch (error) {
    if (error instanceof UnpackError) await discard(engine, error, caller.signal);
    throw error;
  }
}

/** An image with a name was there before, and a service may use it. */
async function removeUnnamed(engine: Engine, image: string, signal: AbortSignal): Promise<void> {
  const found = await inspectImage(engine, image, signal);
  if (found === undefined || isNamed(found)) return;
  const call = { method: 'DELETE', path: `/images/${segment(image)}`, limitMs: STALL_TIMEOUT_MS } as const;
  await engine.call(call, signal).catch(ignoreStatus(404));
}

/** Frees the disk space of a failed load. */
async function discard(engine: Engine, failure: UnpackError, signal: AbortSignal): Promise<void> {
  try {
    await removeUnnamed(engine, failure.image, signal);
  } catch (error) {
    failure.message += `; its remains could not be removed: ${(error as Error).message}`;
  }
}

/** Repeats an idempotent request whose connection has dropped. */
async function withReconnects<T>({ clock, signal }: TimedCaller, request: () => Promise<T>): Promise<T> {
  for (const delayMs of RECONNECT_DELAYS_MS)
    try {
      return await request();
    } catch (error) {
      if (signal.aborted || !isDisconnected(error)) throw error;
      await clock.sleep(delayMs, signal);
    }
  return request();
}

/** Runs a transfer, and aborts it once the stream that it passes through `watched` has stalled. */
async function untilStalled<T>(
  { clock, signal }: TimedCaller,
  transfer: (watched: (chunks: AsyncIterable<Buffer>) => AsyncIterable<Buffer>, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const stalled = new Error(`the transfer made no progress for ${STALL_TIMEOUT_MS / 60_000} minutes`);
  let movedAt = clock.monotonic();
  async function watch(): Promise<void> {
    while (clock.monotonic() < movedAt + STALL_TIMEOUT_MS)
      await clock.sleep(movedAt + STALL_TIMEOUT_MS - clock.monotonic(), stop.signal);
    stop.abort(stalled);
  }
  async function* watched(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      movedAt = clock.monotonic();
      yield chunk;
    }
  }
  watch().catch(() => {}); // the transfer has ended
  try {
    return await transfer(watched, AbortSignal.any([signal, stop.signal]));
  } catch (error) {
    throw stop.signal.reason ?? error;
  } finally {
    stop.abort();
  }
}
