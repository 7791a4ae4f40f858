import { createWriteStream, readdirSync, readFileSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { END_OF_TAR, tarEntry } from '../../docker/tar.ts';

/**
 * A release has ten thousand small files, and on a busy server each call to the thread pool waits for the scheduler. Files
 * below this size are read synchronously and compressed together. The leader renews its lease between two batches.
 */
const BATCH_BYTES = 256 * 1_024;

/** A directory or a file. Symbolic links are followed. */
interface Member {
  /** Relative to the release's directory. */
  readonly entry: string;
  /** Null for a directory. */
  readonly content: Buffer | null;
  readonly isExecutable: boolean;
}

/** These entries and everything below them, always in the same order. */
export async function* membersOf(directory: string, entries: readonly string[]): AsyncGenerator<Member> {
  for (const entry of entries) {
    const path = join(directory, entry);
    const info = statSync(path);
    const read = () => (info.size < BATCH_BYTES ? readFileSync(path) : readFile(path));
    const content = info.isFile() ? await read() : null;
    yield { entry, content, isExecutable: (info.mode & 0o100) !== 0 };
    if (content !== null) continue;
    const names = readdirSync(path).sort();
    yield* membersOf(
      directory,
      names.map((name) => `${entry}/${name}`),
    );
  }
}

async function* inBatches(blocks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const batch: Buffer[] = [];
  let bytes = 0;
  for await (const block of blocks) {
    bytes += block.length;
    if (bytes < BATCH_BYTES) batch.push(block);
    else {
      // The block may be the Node.js binary, which is too large to copy.
      yield* [Buffer.concat(batch.splice(0)), block];
      bytes = 0;
    }
  }
  yield Buffer.concat(batch);
}

/**
 * Writes a gzipped tar archive that depends on neither times, owners nor the umask. The specs of AWS nodes contain its
 * checksum, so a lost archive must be packed with the same bytes again. The system's tar cannot do that on macOS.
 */
export function packRelease(
  directory: string,
  entries: readonly string[],
  path: string,
  signal: AbortSignal,
): Promise<void> {
  async function* blocks(): AsyncGenerator<Buffer> {
    for await (const { entry, content, isExecutable } of membersOf(directory, entries))
      yield* tarEntry(`${basename(directory)}/${entry}`, content, isExecutable ? 0o755 : 0o644);
    yield END_OF_TAR;
  }
  return pipeline(inBatches(blocks()), createGzip({ chunkSize: 1 << 20 }), createWriteStream(path), { signal });
}
