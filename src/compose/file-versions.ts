import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { relative } from 'node:path';
import { isWithin } from './project/entries.ts';

/**
 * Detects changes to the files of a rendered stack. A stamp is cheap to compare, but each push unpacks all files again,
 * which changes every stamp. The content then decides.
 */

/** The limit of all pushed files together. A larger file counts as changed whenever its stamp changes. */
const MAX_HASHED_BYTES = 32 << 20;

/** Returns an empty string if the file does not exist. */
export const stampOf = async (path: string): Promise<string> => stampFrom(await stat(path).catch(() => null));

export const stampFrom = (stats: Stats | null): string =>
  stats === null ? '' : [stats.dev, stats.ino, stats.size, stats.mtimeMs, stats.ctimeMs].join(':');

/**
 * Returns a function that checks whether the files are still as they were read.
 * @param stamps by path, each from before the file was read
 * @param root the directory whose files are compared by content. Null: only stamps are compared
 */
export async function trackVersions(
  stamps: ReadonlyMap<string, string>,
  root: string | null,
): Promise<() => Promise<boolean>> {
  /** Null if the content is unknown, or the file no longer has this stamp. */
  async function digestAt(path: string, stamp: string): Promise<string | null> {
    const digest = root === null ? null : await digestOf(path, root).catch(() => null);
    return digest !== null && (await stampOf(path)) === stamp ? digest : null;
  }
  const files: { readonly path: string; stamp: string; digest: string | null }[] = [];
  for (const [path, stamp] of stamps) files.push({ path, stamp, digest: await digestAt(path, stamp) });

  async function isUnchanged(file: (typeof files)[number]): Promise<boolean> {
    const stamp = await stampOf(file.path);
    if (stamp === file.stamp) return true;
    if (file.digest === null || (await digestAt(file.path, stamp)) !== file.digest) return false;
    file.stamp = stamp;
    return true;
  }
  return async () => (await Promise.all(files.map(isUnchanged))).every(Boolean);
}

/** Covers all that a rendering can depend on: the content or the entries, the mode, and the target of a symbolic link. */
async function digestOf(path: string, root: string): Promise<string | null> {
  const [realRoot, real] = await Promise.all([realpath(root), realpath(path)]);
  if (!isWithin(realRoot, real)) return null;
  const stats = await stat(real);
  if (!stats.isDirectory() && !(stats.isFile() && stats.size <= MAX_HASHED_BYTES)) return null;
  return createHash('sha256')
    .update(JSON.stringify([relative(realRoot, real), stats.mode]))
    .update(stats.isDirectory() ? (await readdir(real)).sort().join('/') : await readFile(real))
    .digest('hex');
}
