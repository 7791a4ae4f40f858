/** The tar block size in bytes (POSIX ustar). */
const BLOCK = 512;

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

/** The text of a tar that holds one small file. */
export function onlyFileOf(tar: Buffer): string {
  const size = Number.parseInt(tar.toString('latin1', 124, 136), 8);
  return tar.toString('utf8', BLOCK, BLOCK + size);
}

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
      const size = Number.parseInt(pending.toString('latin1', skip + 124, skip + 136), 8);
      const isFile = pending.toString('latin1', skip + 156, skip + 157) === '0';
      if (!(size <= (isFile ? maxBytes : 1_000_000))) throw new Error('the archive does not contain the expected file');
      pending = pending.subarray(skip + BLOCK);
      if (isFile) remaining = size;
      else skip = Math.ceil(size / BLOCK) * BLOCK;
    }
    if (remaining === null) continue;
    const content: Buffer = pending.subarray(0, remaining);
    remaining -= content.length;
    pending = Buffer.alloc(0);
    yield content;
  }
  if (remaining !== 0) throw new Error('the archive is truncated');
}
