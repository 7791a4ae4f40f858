import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { sep } from 'node:path';

/** The only access that the loader has to files, so that it works on a disk and on files in memory alike. */

export type FileEntry =
  | { readonly kind: 'file'; readonly bytes: Buffer; readonly isExecutable?: boolean }
  | { readonly kind: 'directory'; readonly names: readonly string[] }
  | { readonly kind: 'missing' }
  /** `reason` completes a sentence that starts with the path. */
  | { readonly kind: 'refused'; readonly reason: string; readonly isOutsideProject?: true; readonly isTooLarge?: true };

/** @param path absolute */
export type ReadEntry = (path: string) => FileEntry;

/** More than Docker allows in a config, and several times the largest published Compose file. */
const MAX_FILE_BYTES = 1024 * 1024;

export const isWithin = (directory: string, path: string): boolean =>
  path === directory || path.startsWith(directory.endsWith(sep) ? directory : directory + sep);

/** Reads only what is inside `root`, also after following symbolic links. */
export function diskEntries(root: string): ReadEntry {
  const outside: FileEntry = {
    kind: 'refused',
    reason: `is outside of ${root}, the only directory that a stack may read`,
  };
  return (path) => {
    if (!isWithin(root, path)) return outside;
    try {
      const real = realpathSync.native(path);
      if (!isWithin(realpathSync.native(root), real)) return outside;
      const stats = statSync(real);
      if (stats.isDirectory()) return { kind: 'directory', names: readdirSync(real).sort() };
      if (!stats.isFile()) return { kind: 'refused', reason: 'is neither a regular file nor a directory' };
      if (stats.size > MAX_FILE_BYTES) return { kind: 'refused', reason: 'is larger than 1 MiB', isTooLarge: true };
      return { kind: 'file', bytes: readFileSync(real), isExecutable: (stats.mode & 0o100) !== 0 };
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ENOTDIR') return { kind: 'missing' };
      return { kind: 'refused', reason: `cannot be read (${code})` };
    }
  };
}

/** @param files by absolute path */
export const memoryEntries =
  (files: ReadonlyMap<string, Buffer>): ReadEntry =>
  (path) => {
    const bytes = files.get(path);
    if (bytes) return { kind: 'file', bytes };
    const names = [...files.keys()].flatMap((file) =>
      isWithin(path, file) ? (file.slice(path.length + 1).split(sep)[0] ?? []) : [],
    );
    return names.length === 0 ? { kind: 'missing' } : { kind: 'directory', names: [...new Set(names)].sort() };
  };

/** Takes from `fallback` what `read` lacks. */
export const withFallback =
  (read: ReadEntry, fallback: ReadEntry): ReadEntry =>
  (path) => {
    const entry = read(path);
    return entry.kind === 'missing' ? fallback(path) : entry;
  };

/** Why an entry cannot be used as a file. Completes a sentence that starts with its path. */
export const whyNoFile = (entry: Exclude<FileEntry, { readonly kind: 'file' }>): string =>
  entry.kind === 'refused' ? entry.reason : entry.kind === 'missing' ? 'does not exist' : 'is a directory, not a file';
