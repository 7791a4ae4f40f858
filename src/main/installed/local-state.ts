import { existsSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import Database from 'better-sqlite3';
import { CliError } from '../../base/exit.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { syncDirectory } from '../../controller/store/file-sets.ts';
import type { DurableFlag } from '../../install/copy/swarm-lease.ts';
import type { InstalledLayout } from '../../model/installed/layout.ts';

/** Ensures that one copy runs per manager. The kernel releases the lock when the process dies. Returns `unlock`. */
export function lockInstallation(path: string): () => void {
  const db = new Database(path, { timeout: 0 });
  try {
    db.exec('PRAGMA journal_mode = OFF; BEGIN EXCLUSIVE');
  } catch (error) {
    db.close();
    if (error instanceof Database.SqliteError && error.code === 'SQLITE_BUSY')
      throw new CliError('The installed skep is already running on this server.');
    throw error;
  }
  return () => void db.close();
}

/** A flag that is true while its file exists. */
export function createFileFlag(path: string): DurableFlag {
  let value = existsSync(path);
  let writing: Promise<void> = Promise.resolve();
  async function write(next: boolean): Promise<void> {
    if (next === value) return;
    await (next ? writeAtomic(path, '') : rm(path, { force: true }));
    await syncDirectory(dirname(path));
    value = next;
  }
  return {
    get: () => value,
    set(next) {
      const written = writing.then(() => write(next));
      writing = written.catch(() => {}); // reported to the caller
      return written;
    },
  };
}

/**
 * Returns a function that names a part of the installation which existed at an earlier call and is now gone. A wiped
 * copy would otherwise keep answering on its open connections, and count as a standby.
 */
export function createWipeCheck({
  config,
  sshKey,
  socket,
  status,
  state,
  currentFiles,
}: InstalledLayout): () => string | undefined {
  const seen = new Set<string>();
  return () =>
    [config, sshKey, socket, status, state, currentFiles].find((path) => {
      try {
        statSync(path);
        seen.add(path);
        return false;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === 'ENOENT' && seen.has(path);
      }
    });
}
