import { renameSync, rmSync } from 'node:fs';
import Database from 'better-sqlite3';
import type { Clock } from '../../base/clock.ts';
import {
  describeError,
  describeEvent,
  EVENTS,
  type EventCode,
  type EventData,
  type EventSink,
} from '../../base/events.ts';
import type { ReplicatedEvent } from '../../model/installed/protocol.ts';
import { createSqliteFile } from './sqlite-file.ts';

/**
 * Retention limits per cluster, and for events without a cluster; the stricter one applies. Debug events are counted
 * separately, so that they cannot displace the audit log. The others cover a month of 30 projects with hourly backups.
 */
const MAX_RETAINED_EVENTS = { debug: 10_000, others: 100_000 };
const RETENTION_MS = 30 * 24 * 3_600_000;
/**
 * Number of writes between prunes. The table may exceed its limit by this many rows per cluster. Pruning more often is
 * not worth the reads.
 */
const PRUNE_EVERY = 500;

export interface HistoryChange {
  readonly cluster: string;
  /** ms since the epoch. */
  readonly startedAt: number;
  readonly durationMs: number;
  readonly kind: string;
  readonly result: string;
}

export interface History extends EventSink {
  recordChange(change: HistoryChange): void;
  /** Adds the events of another copy's history that this one lacks. Returns false if that failed. */
  merge(events: readonly ReplicatedEvent[]): boolean;
  close(): void;
}

const INIT_SQL = `
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS events (
    id INTEGER PRIMARY KEY, at INTEGER NOT NULL, code TEXT NOT NULL, level TEXT NOT NULL, cluster TEXT, pass TEXT,
    term INTEGER, text TEXT NOT NULL, facts TEXT NOT NULL);
  CREATE INDEX IF NOT EXISTS events_of_cluster ON events (cluster, id);
  CREATE TABLE IF NOT EXISTS changes (
    id INTEGER PRIMARY KEY, cluster TEXT NOT NULL, started_at INTEGER NOT NULL, duration_ms INTEGER NOT NULL,
    kind TEXT NOT NULL, result TEXT NOT NULL);
  CREATE INDEX IF NOT EXISTS changes_of_cluster ON changes (cluster, id);`;
const INSERT_EVENT = 'INSERT INTO events VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?)';
const INDEX_BY_TIME = 'CREATE INDEX IF NOT EXISTS events_by_time ON events (at)';
const MERGE_EVENT = `
  INSERT INTO events SELECT NULL, @at, @code, @level, @cluster, @pass, @term, @text, @facts
  WHERE NOT EXISTS (SELECT 1 FROM events WHERE at = @at AND code = @code AND text = @text)`;
const DELETE_SURPLUS_EVENTS = `
  DELETE FROM events WHERE id IN (
    SELECT id FROM events WHERE cluster IS @cluster AND (level = 'debug') = @isDebug ORDER BY id DESC LIMIT -1 OFFSET @limit)`;
const INSERT_CHANGE = 'INSERT INTO changes VALUES (NULL, ?, ?, ?, ?, ?)';

/**
 * The event history. It is informational: skep bases no decision on it. A deleted or corrupt file is recreated. Never
 * throws: errors go to `errorSink`, which must not write to this history.
 */
export function createHistory(path: string, clock: Clock, errorSink: EventSink): History {
  const file = createSqliteFile(path, { timeout: 200, mode: 0o644, initSql: INIT_SQL });
  let writes = 0;
  let hasReportedError = false;

  function safely(write: (db: Database.Database) => void): void {
    try {
      write(file.database());
      writes += 1;
      hasReportedError = false;
    } catch (error) {
      const isCorrupt = error instanceof Database.SqliteError && /^SQLITE_(NOTADB|CORRUPT)/.test(error.code);
      if (isCorrupt) moveAside();
      // Report only once until a write succeeds, because a full disk would fail on every event.
      else if (!hasReportedError) errorSink.emit('SKP413', { what: describeError(error) });
      hasReportedError = !isCorrupt;
    }
  }

  function moveAside(): void {
    try {
      file.close();
      renameSync(path, `${path}.damaged`);
      for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true });
    } catch {
      // The file is gone or cannot be moved. Reopening it will report any problem.
    }
    errorSink.emit('SKP414', { what: `${path}.damaged` });
  }

  function prune(db: Database.Database, cluster: string | null): void {
    if (writes % PRUNE_EVERY !== 0) return;
    const oldest = clock.now() - RETENTION_MS;
    db.prepare('DELETE FROM events WHERE at < ?').run(oldest);
    db.prepare('DELETE FROM changes WHERE started_at < ?').run(oldest);
    const deleteSurplus = db.prepare(DELETE_SURPLUS_EVENTS);
    deleteSurplus.run({ cluster, isDebug: 1, limit: MAX_RETAINED_EVENTS.debug });
    deleteSurplus.run({ cluster, isDebug: 0, limit: MAX_RETAINED_EVENTS.others });
  }

  return {
    emit(code: EventCode, data: EventData = {}) {
      const { cluster = null, pass = null, term = null, what: _, ...facts } = data;
      safely((db) => {
        const text = describeEvent(code, data);
        db.prepare(INSERT_EVENT).run(
          clock.now(),
          code,
          EVENTS[code].level,
          cluster,
          pass,
          term,
          text,
          JSON.stringify(facts),
        );
        prune(db, cluster);
      });
    },
    recordChange({ cluster, startedAt, durationMs, kind, result }) {
      safely((db) => db.prepare(INSERT_CHANGE).run(cluster, startedAt, durationMs, kind, result));
    },
    merge(events) {
      let isMerged = events.length === 0;
      if (isMerged) return true;
      safely((db) => {
        db.exec(INDEX_BY_TIME);
        const insert = db.prepare(MERGE_EVENT);
        db.transaction(() => {
          for (const { id: _, ...event } of events) insert.run(event);
        })();
        isMerged = true;
        for (const cluster of new Set(events.map((event) => event.cluster))) prune(db, cluster);
      });
      return isMerged;
    },
    close: file.close,
  };
}
