import { existsSync } from 'node:fs';
import Database from 'better-sqlite3';
import { type Level, levelsFrom } from '../../base/events.ts';
import type { ReplicatedEvent } from '../../model/installed/protocol.ts';
import type { HistoryChange } from './history.ts';

export interface HistoryEvent {
  /** Increases monotonically. Pass the last ID as `after` to continue reading. */
  readonly id: number;
  /** ms since the epoch. */
  readonly at: number;
  readonly code: string;
  readonly level: Level;
  readonly cluster: string | null;
  readonly pass: string | null;
  readonly term: number | null;
  readonly text: string;
  readonly facts: Readonly<Record<string, unknown>>;
}

export interface EventsQuery {
  readonly cluster?: string;
  /** Only events of at least this level. */
  readonly level?: Level;
  /** Only events after this id. */
  readonly after?: number;
  /** Only events before this id. */
  readonly before?: number;
  /** Only events with these codes. */
  readonly codes?: readonly string[];
  /** At most this many events, the latest ones. */
  readonly limit: number;
}

const placeholders = (values: readonly unknown[]): string => values.map(() => '?').join(',');

/** The latest events, oldest first. Empty when there is no history. Throws when the file cannot be read. */
export function readEvents(
  path: string,
  { cluster, level = 'debug', after = 0, before = Number.MAX_SAFE_INTEGER, codes, limit }: EventsQuery,
): readonly HistoryEvent[] {
  const levels = levelsFrom(level);
  const rows = query(
    path,
    `SELECT * FROM events WHERE id > ? AND id < ? AND (? IS NULL OR cluster = ?) AND level IN (${placeholders(levels)})
     ${codes ? `AND code IN (${placeholders(codes)})` : ''} ORDER BY id DESC LIMIT ?`,
    [after, before, cluster ?? null, cluster ?? null, ...levels, ...(codes ?? []), limit],
  ) as (HistoryEvent & { facts: string })[];
  return rows.reverse().map((row) => ({ ...row, facts: JSON.parse(row.facts) as HistoryEvent['facts'] }));
}

/** The first rows after an ID, for another copy, and the ID to continue from. An unreadable history has none. */
export function readEventRows(
  path: string,
  after: number,
  limit: number,
): { readonly events: readonly ReplicatedEvent[]; readonly lastEvent: number } {
  try {
    // The last row shows whether the history was recreated, which starts the IDs over.
    const [last] = query(path, 'SELECT max(id) AS id FROM events', []) as { id: number | null }[];
    if ((last?.id ?? 0) <= after) return { events: [], lastEvent: last?.id === after ? after : 0 };
    const events = query(path, 'SELECT * FROM events WHERE id > ? ORDER BY id LIMIT ?', [after, limit]);
    return { events: events as ReplicatedEvent[], lastEvent: (events.at(-1) as ReplicatedEvent).id };
  } catch {
    return { events: [], lastEvent: after };
  }
}

/** The latest changes of a cluster, latest first. */
export function readChanges(path: string, cluster: string, limit: number): readonly HistoryChange[] {
  const columns = 'cluster, started_at AS startedAt, duration_ms AS durationMs, kind, result';
  return query(path, `SELECT ${columns} FROM changes WHERE cluster = ? ORDER BY id DESC LIMIT ?`, [
    cluster,
    limit,
  ]) as HistoryChange[];
}

/**
 * Opens the file read-only for each query. A reader that held it open could delete the write-ahead log of a newer file.
 */
function query(path: string, sql: string, values: readonly unknown[]): unknown[] {
  if (!existsSync(path)) return [];
  const db = new Database(path, { readonly: true, timeout: 1_000 });
  try {
    return db.prepare(sql).all(...values);
  } catch (error) {
    if (error instanceof Error && error.message.startsWith('no such table')) return [];
    throw error;
  } finally {
    db.close();
  }
}
