import type { Database } from 'better-sqlite3';
import type { AwsCaller } from '../../protocol/service.ts';
import type { EmulatedTable, StorageKey } from './definition.ts';
import type { Item } from './value.ts';

/** Selects and orders items. */
export interface ItemRange {
  /** Only items in this partition. */
  readonly pk?: string;
  /** Only items after this key. */
  readonly after?: StorageKey;
  readonly isBackward?: boolean;
}

/** All tables of a region, and their items. */
export interface TableStore {
  /** Runs `work` in a transaction, which is rolled back if `work` throws. */
  atomic<T>(work: () => T): T;
  tables(caller: AwsCaller): readonly EmulatedTable[];
  /** Creates a table, or updates the table with the same name. */
  save(caller: AwsCaller, table: Omit<EmulatedTable, 'id'>): void;
  /** Deletes a table and its items. */
  drop(table: EmulatedTable): void;
  get(table: EmulatedTable, key: StorageKey): Item | undefined;
  /** @param item undefined deletes the item */
  put(table: EmulatedTable, key: StorageKey, item: Item | undefined): void;
  count(table: EmulatedTable): number;
  scan(table: EmulatedTable, range: ItemRange): Iterable<Item>;
  /** The request that previously used this token. Returns null for a new token, and records it. */
  requestOf(token: string, request: string, caller: AwsCaller, now: number): string | null;
}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS tables (
    id INTEGER PRIMARY KEY, account TEXT, region TEXT, name TEXT, about TEXT NOT NULL, UNIQUE (account, region, name));
  CREATE TABLE IF NOT EXISTS items (of INTEGER, pk TEXT, sk TEXT, item TEXT NOT NULL, PRIMARY KEY (of, pk, sk));
  CREATE TABLE IF NOT EXISTS tokens (
    account TEXT, region TEXT, token TEXT, request TEXT, at REAL, PRIMARY KEY (account, region, token))`;
/** How long a transaction's idempotency token is valid (Amazon DynamoDB API Reference, TransactWriteItems). */
const TOKEN_TTL_MS = 600_000;

export function createTableStore(db: Database): TableStore {
  db.exec(SCHEMA);
  const tables = db.prepare('SELECT id, about FROM tables WHERE account = ? AND region = ? ORDER BY name');
  const save = db.prepare(`INSERT INTO tables (account, region, name, about) VALUES (?, ?, ?, ?)
    ON CONFLICT (account, region, name) DO UPDATE SET about = excluded.about`);
  const dropStatements = ['DELETE FROM items WHERE of = ?', 'DELETE FROM tables WHERE id = ?'].map((text) =>
    db.prepare(text),
  );
  const get = db.prepare('SELECT item FROM items WHERE of = ? AND pk = ? AND sk = ?').pluck();
  const put = db.prepare('INSERT OR REPLACE INTO items VALUES (?, ?, ?, ?)');
  const remove = db.prepare('DELETE FROM items WHERE of = ? AND pk = ? AND sk = ?');
  const count = db.prepare('SELECT count(*) FROM items WHERE of = ?').pluck();
  const deleteExpiredTokens = db.prepare('DELETE FROM tokens WHERE at < ?');
  const findToken = db.prepare('SELECT request FROM tokens WHERE account = ? AND region = ? AND token = ?').pluck();
  const insertToken = db.prepare('INSERT INTO tokens VALUES (?, ?, ?, ?, ?)');
  return {
    atomic: (work) => db.transaction(work)(),
    tables: ({ account, region }) =>
      (tables.all(account, region) as { id: number; about: string }[]).map(({ id, about }) => ({
        id,
        ...JSON.parse(about),
      })),
    save({ account, region }, { definition, expiry, madeFor, since }) {
      save.run(account, region, definition.TableName, JSON.stringify({ definition, expiry, madeFor, since }));
    },
    drop({ id }) {
      for (const statement of dropStatements) statement.run(id);
    },
    get({ id }, { pk, sk }) {
      const json = get.get(id, pk, sk) as string | undefined;
      return json === undefined ? undefined : JSON.parse(json);
    },
    put({ id }, { pk, sk }, item) {
      if (item) put.run(id, pk, sk, JSON.stringify(item));
      else remove.run(id, pk, sk);
    },
    count: ({ id }) => count.get(id) as number,
    *scan({ id }, { pk, after, isBackward = false }) {
      const [comparison, order] = isBackward ? ['<', 'DESC'] : ['>', 'ASC'];
      const where = [
        ['of = ?', id],
        ...(pk === undefined ? [] : [['pk = ?', pk]]),
        ...(after ? [[`(pk, sk) ${comparison} (?, ?)`, after.pk, after.sk]] : []),
      ];
      const query = `SELECT item FROM items WHERE ${where.map(([part]) => part).join(' AND ')} ORDER BY pk ${order}, sk ${order}`;
      const rows = db
        .prepare(query)
        .pluck()
        .iterate(...where.flatMap(([, ...values]) => values));
      for (const item of rows) yield JSON.parse(item as string);
    },
    requestOf(token, request, { account, region }, now) {
      deleteExpiredTokens.run(now - TOKEN_TTL_MS);
      const previousRequest = findToken.get(account, region, token) as string | undefined;
      if (previousRequest === undefined) insertToken.run(account, region, token, request, now);
      return previousRequest ?? null;
    },
  };
}
