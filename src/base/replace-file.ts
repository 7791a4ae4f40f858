import { chmod, chown, link, mkdir, open, readFile, realpath, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { encodeLike } from './text-file.ts';

/**
 * Atomically replaces a user-edited file: writes and syncs a temporary file, then renames it. Follows symlinks and
 * preserves the mode, owner and encoding. A new file gets mode 0644 and the owner of its directory, which under `sudo`
 * is not the current user. The temporary name starts with a dot, so that the controller ignores it.
 */
export async function replaceFile(path: string, text: string): Promise<void> {
  await createDirectory(dirname(path));
  const target = await realpath(path).catch(() => path);
  const existing = await stat(target).catch(() => null);
  const mode = existing === null ? 0o644 : existing.mode & 0o777;
  const owner = existing ?? (await stat(dirname(target)));
  const bytes = existing === null ? Buffer.from(text) : encodeLike(await readFile(target), text);
  await writeViaTempFile(target, bytes, { mode, owner }, (tempPath) => rename(tempPath, target));
}

/** Atomically creates a file. Rejects with EEXIST if it already exists. */
export async function createFile(path: string, text: string, mode = 0o644): Promise<void> {
  await createDirectory(dirname(path));
  const owner = await stat(dirname(path));
  await writeViaTempFile(path, Buffer.from(text), { mode, owner }, (tempPath) => link(tempPath, path));
}

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

async function writeViaTempFile(
  target: string,
  bytes: Uint8Array,
  { mode, owner }: { readonly mode: number; readonly owner: Owner },
  commit: (tempPath: string) => Promise<void>,
): Promise<void> {
  const tempPath = join(dirname(target), `.${basename(target)}.${process.pid}.tmp`);
  try {
    const file = await open(tempPath, 'w', mode);
    try {
      await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await chownIfRoot(tempPath, owner);
    await chmod(tempPath, mode); // regardless of the umask
    await commit(tempPath);
  } finally {
    await rm(tempPath, { force: true });
  }
}

/** Creates a directory and its parents, each with the owner of its own parent. */
async function createDirectory(path: string): Promise<void> {
  if (await stat(path).catch(() => null)) return;
  await createDirectory(dirname(path));
  await mkdir(path, { recursive: true });
  await chownIfRoot(path, await stat(dirname(path)));
}

/** Only root can change a file's owner. */
async function chownIfRoot(path: string, { uid, gid }: Owner): Promise<void> {
  if (process.getuid?.() === 0) await chown(path, uid, gid);
}
