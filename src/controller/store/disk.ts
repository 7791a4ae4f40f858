import { readFile } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { promisify } from 'node:util';
import { removeTemporaryFiles, writeAtomic } from '../../base/write-atomic.ts';

/**
 * Access to the directories that the controller writes. A simulation replaces it. All paths are absolute. Calls reject
 * like node:fs, with `code` on the error.
 */
export interface DiskAccess {
  /** Also creates missing parent directories. */
  mkdir(path: string): Promise<void>;
  /** The names of the entries. */
  readdir(path: string): Promise<readonly string[]>;
  readText(path: string): Promise<string>;
  /** The size in bytes. */
  size(path: string): Promise<number>;
  /** Replaces the file atomically. */
  write(path: string, text: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Succeeds if the file does not exist. */
  remove(path: string): Promise<void>;
  /** Removes temporary files left by a killed writer. Only the directory's single writer may call this. */
  removeTemporaryFiles(directory: string): Promise<void>;
}

/** Uses two thirds of the CPU time of the `node:fs/promises` version, and every reconciliation reads a status. */
const readFileAsync = promisify(readFile);

export const realDisk: DiskAccess = {
  mkdir: async (path) => void (await mkdir(path, { recursive: true })),
  readdir: (path) => readdir(path),
  readText: (path) => readFileAsync(path, 'utf8'),
  size: async (path) => (await stat(path)).size,
  write: writeAtomic,
  rename: (from, to) => rename(from, to),
  remove: (path) => rm(path, { force: true }),
  removeTemporaryFiles,
};
