import { chown, mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { encodeLike } from './text-file.ts';
import { removeAbandonedWrites, writeAtomic } from './write-atomic.ts';

/**
 * Atomically replaces a user-edited file. Follows symlinks and preserves the mode, owner and encoding. A new file gets
 * mode 0644 and the owner of its directory, which under `sudo` is not the current user.
 */
export async function replaceFile(path: string, text: string): Promise<void> {
  await createDirectory(dirname(path));
  const target = await realpath(path).catch(() => path);
  const existing = await stat(target).catch(() => null);
  const mode = existing === null ? 0o644 : existing.mode & 0o777;
  const owner = existing ?? (await stat(dirname(target)));
  const bytes = existing === null ? Buffer.from(text) : encodeLike(await readFile(target), text);
  await removeAbandonedWrites(target);
  await writeAtomic(target, bytes, mode, { owner });
}

/** Atomically creates a file. Rejects with EEXIST if it already exists. */
export async function createFile(path: string, text: string, mode = 0o644): Promise<void> {
  await createDirectory(dirname(path));
  const owner = await stat(dirname(path));
  await removeAbandonedWrites(path);
  await writeAtomic(path, text, mode, { owner, mustBeNew: true });
}

/** Creates a directory and its parents, each with the owner of its own parent. */
async function createDirectory(path: string): Promise<void> {
  if (await stat(path).catch(() => null)) return;
  await createDirectory(dirname(path));
  await mkdir(path, { recursive: true });
  const { uid, gid } = await stat(dirname(path));
  if (process.getuid?.() === 0) await chown(path, uid, gid);
}
