import { createReadStream } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { TimedCaller } from '../../../base/caller.ts';
import { withTimeout } from '../../../base/limit.ts';
import { parseJson } from '../../../base/parse-json.ts';
import { type ImageArchive, storeArchive } from '../../../docker/image-archive.ts';
import { streamedEntry, tarEntry, tarOf } from '../../../docker/tar.ts';

/**
 * Exports only the layers that have changed since a service's last export. `docker save` cannot omit a layer, but BuildKit
 * writes no blob into an OCI layout that already has a file of that name, even an empty one.
 */

export interface LayerSource {
  /** The file that lists the layers of the last export. It is a cache, and may be lost or damaged. */
  readonly record: string;
  /** Of the built image. */
  readonly configDigest: string;
  readonly layers: readonly string[];
  /** Repeats the build from its cache, with this directory as its output. */
  exportLayout(directory: string, signal: AbortSignal): Promise<void>;
}

const recordSchema = z.array(
  z.object({ layer: z.string(), path: z.string().regex(/^blobs\/sha256\/[0-9a-f]{64}$/), size: z.number() }),
);
type RecordedLayers = z.infer<typeof recordSchema>;

const descriptorSchema = z.object({ mediaType: z.string(), digest: z.string(), size: z.number() });
const indexSchema = z.object({ manifests: z.tuple([descriptorSchema]) });
const manifestSchema = z.object({ config: descriptorSchema, layers: z.array(descriptorSchema) });

/** Exporting less than this takes no longer than a cached build. */
const MIN_SKIPPED_BYTES = 50_000_000;
/**
 * The last unchanged layers are exported again, up to this size. After a declined plan or an interrupted transfer, the
 * nodes lack them, which would otherwise cost a whole export.
 */
const MAX_REPEATED_BYTES = 20_000_000;
/** A build that takes longer has probably missed its cache, and would yield another image. */
const EXPORT_TIMEOUT_MS = 15_000;

const pathOf = (digest: string): string => `blobs/${digest.replace(':', '/')}`;
const sizeOf = (layers: RecordedLayers): number => layers.reduce((sum, { size }) => sum + size, 0);

/**
 * Null if that would save little, or has failed for any reason: the caller then exports the whole image.
 * @param scratch the directory for the archive
 */
export async function exportChangedLayers(
  source: LayerSource,
  scratch: string,
  { clock, signal }: TimedCaller,
): Promise<{ readonly archive: ImageArchive; readonly absentLayers: number } | null> {
  const recorded = parseJson(recordSchema, await readFile(source.record, 'utf8').catch(() => '')) ?? [];
  const firstChange = [...source.layers, null].findIndex((layer, index) => layer !== recorded[index]?.layer);
  const unchanged = recorded.slice(0, firstChange);
  const absentLayers = unchanged.findLastIndex((_, index) => sizeOf(unchanged.slice(index)) > MAX_REPEATED_BYTES) + 1;
  // A layer can recur, as the empty one does.
  const skipped = unchanged.filter(({ layer }) => !source.layers.includes(layer, absentLayers));
  // The classic image store has no compressed blobs, and its BuildKit cannot write an OCI layout.
  const isClassic = recorded.every(({ layer, path }) => path === pathOf(layer));
  if (isClassic || sizeOf(skipped) < MIN_SKIPPED_BYTES) return null;
  const directory = await mkdtemp(join(tmpdir(), 'skep-layers-'));
  try {
    await mkdir(join(directory, 'blobs/sha256'), { recursive: true });
    for (const { path } of skipped) await writeFile(join(directory, path), '');
    await withTimeout(clock, EXPORT_TIMEOUT_MS, signal, (limited) => source.exportLayout(directory, limited));
    const archive = await storeArchive(tarOfLayout(directory, source.configDigest), scratch);
    await recordLayers(source.record, archive, skipped);
    return { archive, absentLayers };
  } catch {
    signal.throwIfAborted();
    return null;
  } finally {
    // A canceled build may still be writing.
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** @param skipped the layers that are empty files in this archive */
export async function recordLayers(record: string, archive: ImageArchive, skipped: RecordedLayers = []): Promise<void> {
  const layers = archive.layerFiles.map(
    ({ name: path, size }, index) =>
      skipped.find((other) => other.path === path) ?? { layer: archive.layers[index], path, size },
  );
  await mkdir(dirname(record), { recursive: true })
    .then(() => writeFile(record, JSON.stringify(layers)))
    .catch(() => {}); // the next export is a whole one
}

/** In the format of `docker save`, and without the image's name. Throws if the layout has another image. */
async function* tarOfLayout(directory: string, configDigest: string): AsyncGenerator<Buffer> {
  const read = async (path: string): Promise<unknown> => JSON.parse(await readFile(join(directory, path), 'utf8'));
  const { manifests } = indexSchema.parse(await read('index.json'));
  const { config, layers } = manifestSchema.parse(await read(pathOf(manifests[0].digest)));
  if (config.digest !== configDigest) throw new Error('the source has changed since the build');
  for (const path of ['blobs/', 'blobs/sha256/']) yield* tarEntry(path, null, 0o755);
  for (const path of new Set([...manifests, config, ...layers].map(({ digest }) => pathOf(digest)))) {
    const file = join(directory, path);
    yield* streamedEntry(path, (await stat(file)).size, createReadStream(file));
  }
  yield tarOf({
    'index.json': JSON.stringify({ schemaVersion: 2, manifests }),
    'manifest.json': JSON.stringify([
      { Config: pathOf(configDigest), Layers: layers.map(({ digest }) => pathOf(digest)) },
    ]),
    'oci-layout': JSON.stringify({ imageLayoutVersion: '1.0.0' }),
  });
}
