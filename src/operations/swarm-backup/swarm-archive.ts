import type { Readable } from 'node:stream';
import { BLOCK, readTarHeader } from '../../docker/tar.ts';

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
      const block = buffer.subarray(0, BLOCK);
      buffer = buffer.subarray(BLOCK);
      isAtEnd = block.every((byte) => byte === 0);
      if (isAtEnd) break;
      const header = readTarHeader(block);
      if (!header) return yield null;
      if (header.size > 0) yield header.path.replace(/^\/?(\.\/)?/, '');
      bytesToSkip = header.paddedSize;
    }
  }
  if (!isAtEnd) yield null;
}
