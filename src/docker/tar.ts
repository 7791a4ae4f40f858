/** The tar block size in bytes (POSIX ustar). */
export const BLOCK = 512;

/**
 * Creates a tar archive of small text files for the engine's archive API. The files are
 * world-readable by default.
 */
export function tarOf(files: Readonly<Record<string, string>>, mode = 0o644): Buffer {
  const parts = Object.entries(files).flatMap(([path, text]) => tarEntry(path, Buffer.from(text), mode));
  return Buffer.concat([...parts, END_OF_TAR]);
}

export const END_OF_TAR = Buffer.alloc(2 * BLOCK);

/** The values of a header's type field. `longName` is GNU's entry with the path of the next one. */
const TYPE = { file: '0', symlink: '2', directory: '5', longName: 'L' } as const;
const MAX_PATH_BYTES = 100;

/**
 * The blocks of one entry, which belongs to root and has the time 0.
 * @param content null for a directory
 */
export function tarEntry(path: string, content: Buffer | null, mode: number): readonly Buffer[] {
  const withData = (name: string, type: string, data: Buffer): readonly Buffer[] => [
    header(name, type, data.length, mode),
    data,
    Buffer.alloc((BLOCK - (data.length % BLOCK)) % BLOCK),
  ];
  const isLong = Buffer.byteLength(path) > MAX_PATH_BYTES;
  return [
    ...(isLong ? withData('././@LongLink', TYPE.longName, Buffer.from(`${path}\0`)) : []),
    ...(content ? withData(path, TYPE.file, content) : [header(path, TYPE.directory, 0, mode)]),
  ];
}

/** The blocks of a file that may be too large for memory. Its path has at most 100 bytes. */
export async function* streamedEntry(
  path: string,
  size: number,
  content: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  yield header(path, TYPE.file, size, 0o644);
  yield* content;
  yield Buffer.alloc((BLOCK - (size % BLOCK)) % BLOCK);
}

/** The entry of a symbolic link, to be put in front of an archive. */
export const symlinkEntry = (path: string, target: string): Buffer => header(path, TYPE.symlink, 0, 0o777, target);

function header(path: string, type: string, size: number, mode: number, linkTarget = ''): Buffer {
  const block = Buffer.alloc(BLOCK);
  block.write(path, 0, MAX_PATH_BYTES);
  block.write(`${mode.toString(8).padStart(7, '0')}\0`, 100);
  block.write('0000000\0', 108);
  block.write('0000000\0', 116);
  block.write(`${size.toString(8).padStart(11, '0')}\0`, 124);
  block.write('00000000000\0', 136);
  block.write('        ', 148); // the checksum counts itself as spaces
  block.write(type, 156);
  block.write(linkTarget, 157, 100);
  block.write('ustar\x0000', 257);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);
  return block;
}

export interface TarHeader {
  readonly path: string;
  readonly isFile: boolean;
  /** The bytes of content that follow the header. */
  readonly size: number;
  /** `size`, rounded up to whole blocks. */
  readonly paddedSize: number;
  /** Set for a symbolic link. */
  readonly linkTarget?: string;
}

/** Parses the first block. Returns undefined if it is not a header: it is short, corrupt, or the end of the archive. */
export function readTarHeader(bytes: Buffer): TarHeader | undefined {
  if (bytes.length < BLOCK) return undefined;
  const block = bytes.subarray(0, BLOCK);
  const textAt = (offset: number, length: number): string =>
    block.toString('utf8', offset, offset + length).replace(/\0.*$/s, '');
  // The checksum counts its own field as spaces.
  const sum = block.reduce((total, byte, i) => total + (i >= 148 && i < 156 ? 0x20 : byte), 0);
  if (Number.parseInt(textAt(148, 8), 8) !== sum) return undefined;
  // From 8 GiB on, the size is binary.
  const size = block[124] === 0x80 ? block.readUIntBE(130, 6) : Number.parseInt(textAt(124, 12), 8) || 0;
  const type = textAt(156, 1);
  return {
    path: [textAt(345, 155), textAt(0, MAX_PATH_BYTES)].filter(Boolean).join('/'),
    isFile: type === TYPE.file,
    size,
    paddedSize: Math.ceil(size / BLOCK) * BLOCK,
    ...(type === TYPE.symlink && { linkTarget: textAt(157, MAX_PATH_BYTES) }),
  };
}

/** The text of a tar that holds one small file. Empty if the tar has no entry. */
export const onlyFileOf = (tar: Buffer): string => tar.toString('utf8', BLOCK, BLOCK + (readTarHeader(tar)?.size ?? 0));

/** Streams the content of the first regular file in a tar. Throws if the tar is truncated or the file is too large. */
export async function* firstFileOf(tar: AsyncIterable<Buffer>, maxBytes: number): AsyncGenerator<Buffer> {
  let pending: Buffer = Buffer.alloc(0);
  /** Bytes of an extended header that remain to be skipped. */
  let skip = 0;
  /** Null until the file's header has been read. */
  let remaining: number | null = null;
  for await (const chunk of tar) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (remaining === null && pending.length >= skip + BLOCK) {
      const entry = readTarHeader(pending.subarray(skip));
      if (!entry || entry.size > (entry.isFile ? maxBytes : 1_000_000))
        throw new Error('the archive does not contain the expected file');
      pending = pending.subarray(skip + BLOCK);
      if (entry.isFile) remaining = entry.size;
      else skip = entry.paddedSize;
    }
    if (remaining === null) continue;
    const content: Buffer = pending.subarray(0, remaining);
    remaining -= content.length;
    pending = Buffer.alloc(0);
    yield content;
  }
  if (remaining !== 0) throw new Error('the archive is truncated');
}
