import { createCipheriv, createDecipheriv, type DecipherGCM, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createGzip } from 'node:zlib';
import { z } from 'zod';
import { CliError } from '../../base/exit.ts';
import type { MachineId, SwarmId } from '../../model/ids.ts';

/**
 * A backup file, AES-256-GCM throughout:
 *
 *     magic    8 bytes   "SKEPBKUP"
 *     version  1 byte    1
 *     nonce   12 bytes   random
 *     ciphertext         the metadata length (4 bytes, big-endian), the JSON metadata, and a gzipped tar of `swarm`
 *     tag     16 bytes   authenticates all of the above against modification, truncation and splicing
 */
const MAGIC = Buffer.from('SKEPBKUP\u0001', 'latin1');
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEADER_BYTES = MAGIC.length + NONCE_BYTES;
/** The JSON metadata is normally a few hundred bytes. */
const MAX_METADATA_BYTES = 65_536;
const CIPHER = 'aes-256-gcm';

const backupMetadataSchema = z.object({
  cluster: z.string(),
  swarmId: z.string().transform((text) => text as SwarmId),
  machine: z.string().transform((text) => text as MachineId),
  /** The manager's advertise address. */
  address: z.string(),
  engineVersion: z.string(),
  /** ISO 8601 */
  madeAt: z.string(),
});
export type BackupMetadata = z.output<typeof backupMetadataSchema>;

export interface EncryptedBackup {
  readonly metadata: BackupMetadata;
  /** Streams the tar. Fails if the file has changed since `openEncryptedBackup` verified it. */
  state(): Readable;
}

/** Writes a new file with mode 0600. Rejects if the file exists, and removes it if writing fails. */
export async function writeEncryptedBackup(
  path: string,
  key: Buffer,
  metadata: BackupMetadata,
  state: AsyncIterable<Buffer>,
): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    const header = Buffer.concat([MAGIC, randomBytes(NONCE_BYTES)]);
    const cipher = createCipheriv(CIPHER, key, header.subarray(MAGIC.length)).setAAD(header);
    const text = Buffer.from(JSON.stringify(metadata));
    const length = Buffer.alloc(4);
    length.writeUInt32BE(text.length);
    await file.write(header);
    await pipeline(
      state,
      createGzip(),
      async function* (zipped: AsyncIterable<Buffer>) {
        yield cipher.update(Buffer.concat([length, text]));
        for await (const chunk of zipped) yield cipher.update(chunk);
        yield cipher.final();
        yield cipher.getAuthTag();
      },
      async (encrypted: AsyncIterable<Buffer>) => {
        for await (const chunk of encrypted) await file.write(chunk);
      },
    );
    await file.sync();
    await file.close();
  } catch (error) {
    await file.close();
    await rm(path, { force: true });
    throw error;
  }
}

/** Reads the whole file once to verify its authentication tag. Nothing in the file can be trusted before that. */
export async function openEncryptedBackup(path: string, key: Buffer): Promise<EncryptedBackup> {
  const { head, tag, end } = await frameOf(path);
  const plaintext = (): AsyncGenerator<Buffer> => decrypt(path, end, decipherFor(key, head, tag));
  let prefix = Buffer.alloc(0);
  try {
    for await (const chunk of plaintext())
      if (prefix.length < MAX_METADATA_BYTES) prefix = Buffer.concat([prefix, chunk]);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== undefined) throw error;
    throw new CliError(`Cannot decrypt ${path}: it was encrypted with another key, or it is corrupt.`);
  }
  const length = 4 + prefix.readUInt32BE(0);
  const metadata = backupMetadataSchema.parse(JSON.parse(prefix.subarray(4, length).toString()));
  const state = (): Readable => {
    const unzipped = createGunzip();
    // An error in any stage destroys the pipeline and reaches the consumer.
    pipeline(skip(plaintext(), length), unzipped).catch((error: Error) => unzipped.destroy(error));
    return Readable.from(skipLoginBanner(unzipped));
  };
  return { metadata, state };
}

async function frameOf(path: string): Promise<{ readonly head: Buffer; readonly tag: Buffer; readonly end: number }> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    const header = Buffer.alloc(HEADER_BYTES);
    const tag = Buffer.alloc(TAG_BYTES);
    if (size > HEADER_BYTES + TAG_BYTES) {
      await file.read(header, 0, HEADER_BYTES, 0);
      await file.read(tag, 0, TAG_BYTES, size - TAG_BYTES);
    }
    if (!header.subarray(0, MAGIC.length).equals(MAGIC)) {
      throw new CliError(`${path} is not a backup that this version of skep can read.`);
    }
    return { head: header, tag, end: size - TAG_BYTES };
  } finally {
    await file.close();
  }
}

function decipherFor(key: Buffer, header: Buffer, tag: Buffer): DecipherGCM {
  return createDecipheriv(CIPHER, key, header.subarray(MAGIC.length)).setAAD(header).setAuthTag(tag);
}

async function* decrypt(path: string, end: number, decipher: DecipherGCM): AsyncGenerator<Buffer> {
  for await (const chunk of createReadStream(path, { start: HEADER_BYTES, end: end - 1 }))
    yield decipher.update(chunk as Buffer);
  yield decipher.final();
}

async function* skip(chunks: AsyncIterable<Buffer>, bytes: number): AsyncGenerator<Buffer> {
  let remaining = bytes;
  for await (const chunk of chunks) {
    if (remaining < chunk.length) yield chunk.subarray(remaining);
    remaining = Math.max(0, remaining - chunk.length);
  }
}

/** The first tar header of every backup starts with this path. */
const FIRST_TAR_ENTRY = Buffer.from('swarm/\0');
/** Maximum number of bytes of a login banner to skip. */
const MAX_BANNER_BYTES = 65_536;

/** Skips any login shell output before the tar, which earlier versions of skep included in the backup. */
async function* skipLoginBanner(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let prefix: Buffer | null = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (prefix === null) {
      yield chunk;
      continue;
    }
    prefix = Buffer.concat([prefix, chunk]);
    const index = prefix.indexOf(FIRST_TAR_ENTRY);
    if (index < 0 && prefix.length < MAX_BANNER_BYTES) continue;
    yield prefix.subarray(Math.max(0, index));
    prefix = null;
  }
  if (prefix !== null) yield prefix;
}
