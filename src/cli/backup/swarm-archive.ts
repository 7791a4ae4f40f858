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
    for (const [what, pattern] of missing) if (pattern.test(path)) missing.delete(what);
  }
  const [what] = missing.keys();
  return what === undefined ? null : `the archive lacks ${what}`;
}

/** Yields the paths of non-empty files, and finally null if the tar is corrupt or truncated. */
async function* filesIn(tar: Readable): AsyncGenerator<string | null> {
  let held = Buffer.alloc(0);
  let skipped = 0;
  let isOver = false;
  for await (const chunk of tar) {
    if (isOver) continue; // keep reading, so that stream errors surface
    held = Buffer.concat([held, chunk as Buffer]);
    for (;;) {
      const passed = Math.min(skipped, held.length);
      skipped -= passed;
      held = held.subarray(passed);
      if (held.length < BLOCK) break;
      const head = held.subarray(0, BLOCK);
      held = held.subarray(BLOCK);
      isOver = head.every((byte) => byte === 0);
      if (isOver) break;
      if (!isHeader(head)) return yield null;
      const size = numberAt(head, 124);
      if (size > 0) yield `${textAt(head, 345, 155)}/${textAt(head, 0, 100)}`.replace(/^\/?(\.\/)?/, '');
      skipped = Math.ceil(size / BLOCK) * BLOCK;
    }
  }
  if (!isOver) yield null;
}

const textAt = (head: Buffer, at: number, length: number): string =>
  head.toString('latin1', at, at + length).replace(/\0.*$/s, '');

const numberAt = (head: Buffer, at: number): number => Number.parseInt(textAt(head, at, 12), 8) || 0;

/** Verifies the header checksum: the sum of all bytes, with the checksum field counted as spaces. */
function isHeader(head: Buffer): boolean {
  const sum = head.reduce((total, byte, i) => total + (i >= 148 && i < 156 ? 0x20 : byte), 0);
  return Number.parseInt(head.toString('latin1', 148, 156), 8) === sum;
}
