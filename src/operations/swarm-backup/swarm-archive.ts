import type { Readable } from 'node:stream';

/** The tar block size in bytes (POSIX ustar). */
const BLOCK = 512;

/** The files that an engine needs to restore the swarm (moby: daemon/cluster; swarmkit: node, manager/state/raft). */
const REQUIRED_FILES: readonly (readonly [what: string, path: RegExp])[] = [
  ['swarm/docker-state.json', /^swarm\/docker-state\.json$/],
  ["the manager's certificate", /^swarm\/certificates\/swarm-node\.crt$/],
  ["the manager's key", /^swarm\/certificates\/swarm-node\.key$/],
  ['the Raft log', /^swarm\/raft\/wal[^/]*\/[^/]+\.wal$/],
];

/** Reads the whole tar of a swarm's state. Returns why it is not restorable, or null if it is. */
export async function validateSwarmArchive(state: Readable): Promise<string | null> {
  const missing = new Map(REQUIRED_FILES);
  for await (const path of filesIn(state)) {
    if (path === null) return 'the tar archive is truncated';
    for (const [description, pattern] of missing) if (pattern.test(path)) missing.delete(description);
  }
  const [description] = missing.keys();
  return description === undefined ? null : `the archive lacks ${description}`;
}

/** Yields the paths of non-empty files, and finally null if the tar is corrupt or truncated. */
async function* filesIn(tar: Readable): AsyncGenerator<string | null> {
  let buffer = Buffer.alloc(0);
  let bytesToSkip = 0;
  let isAtEnd = false;
  for await (const chunk of tar) {
    if (isAtEnd) continue; // keep reading, so that stream errors surface
    buffer = Buffer.concat([buffer, chunk as Buffer]);
    for (;;) {
      const consumed = Math.min(bytesToSkip, buffer.length);
      bytesToSkip -= consumed;
      buffer = buffer.subarray(consumed);
      if (buffer.length < BLOCK) break;
      const header = buffer.subarray(0, BLOCK);
      buffer = buffer.subarray(BLOCK);
      isAtEnd = header.every((byte) => byte === 0);
      if (isAtEnd) break;
      if (!isHeader(header)) return yield null;
      const size = numberAt(header, 124);
      if (size > 0) yield `${textAt(header, 345, 155)}/${textAt(header, 0, 100)}`.replace(/^\/?(\.\/)?/, '');
      bytesToSkip = Math.ceil(size / BLOCK) * BLOCK;
    }
  }
  if (!isAtEnd) yield null;
}

const textAt = (header: Buffer, offset: number, length: number): string =>
  header.toString('latin1', offset, offset + length).replace(/\0.*$/s, '');

const numberAt = (header: Buffer, offset: number): number => Number.parseInt(textAt(header, offset, 12), 8) || 0;

/** Verifies the header checksum: the sum of all bytes, with the checksum field counted as spaces. */
function isHeader(header: Buffer): boolean {
  const sum = header.reduce((total, byte, i) => total + (i >= 148 && i < 156 ? 0x20 : byte), 0);
  return Number.parseInt(header.toString('latin1', 148, 156), 8) === sum;
}
