import { chmod, chown, link, open, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

let counter = 0;

interface WriteOptions {
  /** The file's owner. It has an effect only for root, who alone can change one. */
  readonly owner?: { readonly uid: number; readonly gid: number };
  /** Rejects with EEXIST instead of replacing a file. */
  readonly mustBeNew?: boolean;
}

/**
 * Writes `path` atomically. The content is synced before it becomes visible, and the mode does not depend on the umask.
 * The temporary file is in the same directory, because rename is atomic only within a file system. Its name starts with
 * a dot, so that the controller does not read it as a spec.
 */
export async function writeAtomic(
  path: string,
  content: string | Uint8Array,
  mode = 0o644,
  { owner, mustBeNew = false }: WriteOptions = {},
): Promise<void> {
  counter += 1;
  const temporary = join(dirname(path), `.${basename(path)}.${process.pid}.${counter}.tmp`);
  try {
    const file = await open(temporary, 'wx', mode);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    if (owner && process.getuid?.() === 0) await chown(temporary, owner.uid, owner.gid);
    await chmod(temporary, mode);
    await (mustBeNew ? link : rename)(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  if (mustBeNew) await rm(temporary, { force: true });
}

/** Removes temporary files left by a killed writer. Only the directory's single writer may call this. */
export async function removeTemporaryFiles(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (name.startsWith('.') && name.endsWith('.tmp')) await rm(join(directory, name), { force: true });
  }
}

/** Removes the temporary files that killed writers of `path` left. Those of running processes, and all other files, stay. */
export async function removeAbandonedWrites(path: string): Promise<void> {
  const directory = dirname(path);
  for (const name of await readdir(directory).catch(() => [])) {
    const [, file, pid] = /^\.(.+)\.(\d+)\.\d+\.tmp$/.exec(name) ?? [];
    // A file that cannot be removed, such as another user's in /tmp, must not prevent the write.
    if (file === basename(path) && hasExited(Number(pid))) await rm(join(directory, name)).catch(() => {});
  }
}

function hasExited(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
