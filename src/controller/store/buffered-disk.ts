import { basename, dirname } from 'node:path';
import type { DiskAccess } from './disk.ts';

const UNWRITABLE = ['ENOSPC', 'EDQUOT', 'EROFS', 'EIO'];

/**
 * Holds files in memory while the disk is full or read-only, and stores them with the next write that succeeds. A
 * controller that no other can replace then still updates its web UI and sends notifications.
 */
export function createBufferedDisk(disk: DiskAccess): DiskAccess & { discard(): void } {
  const buffered = new Map<string, string>();
  let writing: Promise<void> = Promise.resolve();

  async function store(path: string, text: string): Promise<void> {
    try {
      await disk.write(path, text);
      buffered.delete(path);
    } catch (error) {
      if (!UNWRITABLE.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
      buffered.set(path, text);
    }
  }

  return {
    ...disk,
    discard: () => buffered.clear(),
    readText: async (path) => buffered.get(path) ?? disk.readText(path),
    async readdir(path) {
      const names = [...buffered.keys()].flatMap((file) => (dirname(file) === path ? basename(file) : []));
      return [...new Set([...(await disk.readdir(path)), ...names])];
    },
    write(path, text) {
      const written = writing.then(async () => {
        await store(path, text);
        if (!buffered.has(path)) for (const [other, pending] of [...buffered]) await store(other, pending);
      });
      writing = written.catch(() => {}); // reported to the caller
      return written;
    },
    remove(path) {
      buffered.delete(path);
      return disk.remove(path);
    },
  };
}
