import { renameSync } from 'node:fs';
import Database from 'better-sqlite3';
import type { Lease, LocatedLease } from '../../model/lease.ts';
import { isSameLease, PLACEHOLDER_HOLDER_PREFIX } from '../loop/lease-times.ts';
import { createSqliteFile, inodeAt } from './sqlite-file.ts';

export interface SqliteLease extends LocatedLease {
  close(): void;
}

/**
 * SQLite busy timeout. A swap takes well under a millisecond, and a process that times out retries at its next
 * interval.
 */
const BUSY_TIMEOUT_MS = 500;

const INIT_SQL = `
  PRAGMA synchronous = OFF;
  PRAGMA journal_mode = PERSIST;
  CREATE TABLE IF NOT EXISTS lease (
  id INTEGER PRIMARY KEY CHECK (id = 1), holder TEXT NOT NULL, term INTEGER NOT NULL,
  renewals INTEGER NOT NULL, released INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS places (owner TEXT PRIMARY KEY, name TEXT NOT NULL, inode TEXT NOT NULL)`;
const WRITE_LEASE = 'INSERT OR REPLACE INTO lease VALUES (1, ?, ?, ?, ?)';
const WRITE_LOCATION = 'INSERT OR REPLACE INTO places VALUES (?, ?, ?)';

interface LeaseRow {
  readonly holder: string;
  readonly term: number;
  readonly renewals: number;
  readonly released: number;
}

interface LocationRow {
  readonly owner: string;
  readonly name: string;
  readonly inode: string;
}

/**
 * Stores the lease in a SQLite file next to the files that controllers share. Every call reopens the file if it was
 * replaced.
 * Writes are not synced: processes on one machine see them anyway, a power failure stops every holder, and the term
 * survives in the records.
 * The journal file is never deleted and retains its space, so the lease can be renewed and released on a full file
 * system.
 */
export function createSqliteLease(path: string, owner: string): SqliteLease {
  const file = createSqliteFile(path, { timeout: BUSY_TIMEOUT_MS, mode: 0o600, initSql: INIT_SQL });
  /** The inode of the file that this process last swapped the lease in. */
  let lastSwapInode: string | null = null;
  let location = '';
  /** Omits the device number, which may change when the host reboots. */
  const inode = (): string => file.inode()?.split(':')[1] ?? '';
  const isOwnLocation = (row: LocationRow): boolean => row.owner === owner && row.inode === inode();

  /**
   * Runs `call`. After any error except SQLITE_BUSY, the next call reopens the file. A corrupt file is moved aside
   * first.
   */
  function withDatabase<T>(call: (db: Database.Database) => T): T {
    try {
      return call(file.database());
    } catch (error) {
      const code = error instanceof Database.SqliteError ? error.code : '';
      if (!code.startsWith('SQLITE_BUSY')) file.close();
      if (/^SQLITE_(NOTADB|CORRUPT)/.test(code)) renameSync(path, `${path}.damaged`);
      throw error;
    }
  }

  const isInPlace = (): boolean => lastSwapInode !== null && lastSwapInode === inodeAt(path);

  return {
    isInPlace,
    storeId: () => location,
    close: file.close,
    read: async () => withDatabase((db) => readRow(db, isOwnLocation)),
    async swap(expected, next) {
      const { holder, term, renewals, released } = next;
      const swapped = withDatabase((db) =>
        db
          .transaction(() => {
            if (!isSameLease(readRow(db, isOwnLocation), expected)) return false;
            db.prepare(WRITE_LEASE).run(holder, term, renewals, released ? 1 : 0);
            const existing = readLocations(db).find(isOwnLocation);
            // Holder IDs are unique per process.
            location = existing?.name ?? holder;
            if (!existing) db.prepare(WRITE_LOCATION).run(owner, location, inode());
            return true;
          })
          .immediate(),
      );
      if (!swapped) return false;
      lastSwapInode = file.inode();
      // False if the file is no longer at `path`, because no other controller can see the write.
      return isInPlace();
    },
  };
}

const readLocations = (db: Database.Database) =>
  db.prepare('SELECT owner, name, inode FROM places').all() as LocationRow[];

/**
 * If this owner has never held the lease in this file (a copied file counts as new), reports a placeholder holder.
 * Unless released, that lease must expire first: another owner may hold it, or the copy may have replaced the holder's
 * file. Older skep versions wrote no `places` rows.
 */
function readRow(db: Database.Database, isOwnLocation: (row: LocationRow) => boolean): Lease | null {
  const row = db.prepare('SELECT holder, term, renewals, released FROM lease').get() as LeaseRow | undefined;
  if (!row) return null;
  const places = readLocations(db);
  const isNew = places.length > 0 && !places.some(isOwnLocation);
  return {
    ...row,
    released: row.released === 1,
    ...(isNew && { holder: `${PLACEHOLDER_HOLDER_PREFIX}${row.holder}` }),
  };
}
