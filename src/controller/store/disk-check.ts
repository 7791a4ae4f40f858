import { rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describeError } from '../../base/events.ts';

const MB = 2 ** 20;
/** With less, a small write still succeeds, but a status, a file set or a git fetch may not. */
const MIN_FREE_BYTES = 4 * MB;
/** Higher, so that a disk near the limit does not alternate between the two states. */
const RECOVERED_FREE_BYTES = 16 * MB;

const CAUSES: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is exceeded',
  EROFS: 'the file system is read-only',
};

/** Returns a function that resolves to why skep cannot write to `directory`, or to null. It never rejects. */
export function createDiskCheck(directory: string): () => Promise<string | null> {
  const probe = join(directory, '.write-check');
  let cause: string | null = null;
  return async () => {
    try {
      await writeFile(probe, 'skep');
      await rm(probe);
      const { bavail, blocks, bsize } = await statfs(directory);
      const isLow = blocks > 0 && bavail * bsize < (cause === null ? MIN_FREE_BYTES : RECOVERED_FREE_BYTES);
      cause = isLow ? 'the disk is full' : null;
    } catch (error) {
      cause = CAUSES[(error as NodeJS.ErrnoException).code ?? ''] ?? describeError(error);
    }
    return cause && `it cannot write to ${directory}: ${cause}`;
  };
}
