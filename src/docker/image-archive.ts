import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, unlink } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { BLOCK, END_OF_TAR, readTarHeader } from './tar.ts';

/** The output of `docker save` for one image, in a temporary file. Its manifest comes last, so a stream would not do. */
export interface ImageArchive {
  readonly configDigest: string;
  /** The IDs that a load may give the image: its config's digest, or in the containerd image store, its manifest's. */
  readonly ids: readonly string[];
  /** The digests of the uncompressed layers, as `RootFS.Layers` of an image lists them. */
  readonly layers: readonly string[];
  /** The archive's file for each of `layers`. */
  readonly layerFiles: readonly { readonly name: string; readonly size: number }[];
  /** Set if the archive lacks its first layers, so that `read` must omit at least that many. */
  readonly partial?: { readonly absentLayers: number; whole(): Promise<ImageArchive> };
  /** A tar file without the first `omitted` layers, which the target must have. */
  read(omitted: number): { readonly bytes: number; readonly chunks: AsyncIterable<Buffer> };
  /** Frees the disk space. */
  close(): Promise<void>;
}

/** The engine has exported an image without one of its parts. */
export class IncompleteArchive extends Error {}

interface TarEntry {
  readonly name: string;
  /** The offset of the header. */
  readonly start: number;
  readonly size: number;
  /** With the header and the padding. */
  readonly length: number;
  /** The path to which a symbolic link leads. */
  readonly target?: string;
}

const CHUNK_BYTES = 1024 * 1024;
/** Limits the memory for a manifest or config, which have a few kilobytes. */
const MAX_JSON_BYTES = 16 * 1024 * 1024;

/**
 * Stores an archive in a file that has no name, so that not even a crash leaves it behind. Rejects if a part of the image
 * is missing, which the containerd image store does not report.
 */
export async function storeArchive(content: AsyncIterable<Buffer>, directory: string): Promise<ImageArchive> {
  await mkdir(directory, { recursive: true });
  const path = join(directory, `.image-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  try {
    await unlink(path);
    for await (const chunk of content) await file.appendFile(chunk);
    return await indexArchive(file);
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function indexArchive(file: FileHandle): Promise<ImageArchive> {
  const entries = await entriesOf(file);
  /** Docker 20.10 writes a repeated layer as a link. */
  function entryAt(name: string): TarEntry {
    const find = (path: string) => entries.find((entry) => entry.name === path);
    const entry = find(find(name)?.target ?? name);
    if (!entry) throw new IncompleteArchive(`the exported image lacks ${name}`);
    return entry;
  }
  const contentOf = ({ start, size }: TarEntry) => readAt(file, start + BLOCK, Math.min(size, MAX_JSON_BYTES));
  type Manifest = readonly { readonly Config?: string; readonly Layers?: readonly string[] | null }[];
  const [manifest] = JSON.parse(String(await contentOf(entryAt('manifest.json')))) as Manifest;
  const config = await contentOf(entryAt(manifest?.Config ?? 'its config'));
  const layerFiles = (manifest?.Layers ?? []).map(entryAt);
  const configDigest = `sha256:${createHash('sha256').update(config).digest('hex')}`;
  // Docker 25 and later write an index.
  const index = entries.find(({ name }) => name === 'index.json');
  type Index = { readonly manifests?: readonly { readonly digest: string }[] | null };
  const { manifests } = index ? (JSON.parse(String(await contentOf(index))) as Index) : {};
  return {
    configDigest,
    ids: [configDigest, ...(manifests ?? []).map(({ digest }) => digest)],
    layers: (JSON.parse(String(config)) as { rootfs?: { diff_ids?: readonly string[] } }).rootfs?.diff_ids ?? [],
    layerFiles,
    read(omitted) {
      const included = entries.filter(
        (entry) => layerFiles.lastIndexOf(entry) >= omitted || !layerFiles.includes(entry),
      );
      async function* chunks(): AsyncGenerator<Buffer> {
        for (const entry of included)
          for (let offset = 0; offset < entry.length; offset += CHUNK_BYTES)
            yield await readAt(file, entry.start + offset, Math.min(CHUNK_BYTES, entry.length - offset));
        yield END_OF_TAR;
      }
      return { bytes: included.reduce((sum, entry) => sum + entry.length, END_OF_TAR.length), chunks: chunks() };
    },
    close: () => file.close(),
  };
}

/** The names in an image's archive are short, so it has no extended headers. */
async function entriesOf(file: FileHandle): Promise<readonly TarEntry[]> {
  const entries: TarEntry[] = [];
  for (let start = 0; ;) {
    const block = await readAt(file, start, BLOCK);
    if (block[0] === 0) return entries;
    const header = readTarHeader(block);
    if (!header) throw new Error('the exported image is not a tar file');
    const { path, size, paddedSize, linkTarget } = header;
    const name = posix.normalize(path);
    const link = linkTarget !== undefined && { target: posix.join(posix.dirname(name), linkTarget) };
    entries.push({ name, start, size, length: BLOCK + paddedSize, ...link });
    start += BLOCK + paddedSize;
  }
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
  if (bytesRead < length) throw new Error('the exported image is truncated');
  return buffer;
}
