import { closeSync, mkdirSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import Database from 'better-sqlite3';
import type { Random } from '../base/random.ts';
import type { AwsCaller } from './protocol/service.ts';

/** JSON documents of one kind in one account and region, keyed by ID. */
export interface Collection<T> {
  get(id: string): T | null;
  put(id: string, document: T): void;
  remove(id: string): void;
  /** Sorted by ID. */
  list(): readonly T[];
  /** The IDs that start with `prefix`, sorted. */
  ids(prefix: string): readonly string[];
  clear(): void;
}

/** The region's persistent state. A write survives even if the process is killed right after `put`. */
export interface Store {
  collection<T>(kind: string, caller: AwsCaller): Collection<T>;
  /** The accounts and regions that have documents of this kind. A new process uses them to find unfinished work. */
  owners(kind: string): readonly AwsCaller[];
  /** Commits all writes of `work` atomically. */
  transaction(work: () => void): void;
  /** The underlying database, for data that is not stored as documents. */
  readonly db: Database.Database;
  close(): void;
}

const CREATE_TABLE_SQL = `CREATE TABLE IF NOT EXISTS documents (
  kind TEXT, account TEXT, region TEXT, id TEXT, document TEXT NOT NULL, PRIMARY KEY (kind, account, region, id)) WITHOUT ROWID`;
const COLLECTION_FILTER = 'kind = ? AND account = ? AND region = ?';

/**
 * Opens the database, or creates it readable only by this user, because parameters may be secret. Returns null if
 * another process holds the lock.
 */
export function openStore(path: string): Store | null {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  closeSync(openSync(path, 'a', 0o600));
  const db = new Database(path, { timeout: 0 });
  try {
    db.pragma('locking_mode = EXCLUSIVE');
    // Commits do not wait for fsync, so a power failure may lose the latest writes.
    db.pragma('journal_mode = WAL');
    db.pragma('synchronous = NORMAL');
    db.exec(CREATE_TABLE_SQL);
    // The first write acquires the exclusive lock, which is held until the database is closed.
    db.pragma('user_version = 1');
  } catch (error) {
    db.close();
    if (error instanceof Database.SqliteError && error.code.startsWith('SQLITE_BUSY')) return null;
    throw error;
  }
  const get = db.prepare(`SELECT document FROM documents WHERE ${COLLECTION_FILTER} AND id = ?`).pluck();
  const put = db.prepare('INSERT OR REPLACE INTO documents VALUES (?, ?, ?, ?, ?)');
  const remove = db.prepare(`DELETE FROM documents WHERE ${COLLECTION_FILTER} AND id = ?`);
  const clear = db.prepare(`DELETE FROM documents WHERE ${COLLECTION_FILTER}`);
  const list = db.prepare(`SELECT document FROM documents WHERE ${COLLECTION_FILTER} ORDER BY id`).pluck();
  const ids = db
    .prepare(`SELECT id FROM documents WHERE ${COLLECTION_FILTER} AND instr(id, ?) = 1 ORDER BY id`)
    .pluck();
  const owners = db.prepare('SELECT DISTINCT account, region FROM documents WHERE kind = ?');
  return {
    collection<T>(kind: string, { account, region }: AwsCaller): Collection<T> {
      const scope = [kind, account, region];
      return {
        get(id) {
          const json = get.get(...scope, id) as string | undefined;
          return json === undefined ? null : JSON.parse(json);
        },
        put: (id, document) => void put.run(...scope, id, JSON.stringify(document)),
        remove: (id) => void remove.run(...scope, id),
        ids: (prefix) => ids.all(...scope, prefix) as string[],
        clear: () => void clear.run(...scope),
        list: () => (list.all(...scope) as string[]).map((json) => JSON.parse(json)),
      };
    },
    owners: (kind) => owners.all(kind) as AwsCaller[],
    transaction: (work) => db.transaction(work)(),
    db,
    close: () => void db.close(),
  };
}

/** Returns a random ID that is generated on first use and then persisted. */
export function persistentIdOf(kind: string, store: Store, random: Random): string {
  const collection = store.collection<string>(kind, { account: '', region: '' });
  const id = collection.get('') ?? random.id(12);
  collection.put('', id);
  return id;
}
