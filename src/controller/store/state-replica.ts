import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAtomic } from '../../base/write-atomic.ts';
import { sha256 } from '../../model/hash.ts';
import type { ReplicationBatch, ReplicationCursor, StateVersion } from '../../model/installed/protocol.ts';
import type { History } from './history.ts';
import { readEventRows } from './read-history.ts';

/** Copies a controller's statuses, sent alerts, web tokens and history between installed copies. */
export interface StateReplica {
  cursorFor(peer: string, wantsFiles: boolean): Promise<ReplicationCursor>;
  /** A leader always sends its files. Other copies send theirs only if they are newer than the caller's. */
  serve(cursor: ReplicationCursor, isLeader: boolean): Promise<ReplicationBatch>;
  /** Always adds the batch's events to the history. */
  apply(peer: string, batch: ReplicationBatch, files: 'always' | 'if-newer' | 'never'): Promise<void>;
}

/** Each copy's own report, which is not replicated. */
export const COPY_REPORT_FILE = '_copy.json';
const HEARTBEAT_FILE = '_controller.json';
const TOKEN_FILE = 'web-token';
/** A new copy receives a history of 10,000 events in ten polls. */
const EVENTS_PER_BATCH = 1_000;

const isReplicated = (name: string): boolean =>
  name === TOKEN_FILE || (/^[a-z0-9_][a-z0-9_-]*\.json$/.test(name) && name !== COPY_REPORT_FILE);

const isNewer = (one: StateVersion, other: StateVersion): boolean =>
  one.term > other.term || (one.term === other.term && one.at > other.at);

export function createStateReplica(
  { status, state }: { readonly status: string; readonly state: string },
  history: Pick<History, 'merge'>,
): StateReplica {
  const pathOf = (name: string): string => join(name === TOKEN_FILE ? state : status, name);
  /** Not persisted: after a restart all events are fetched again, and the history skips those that it has. */
  const lastEvents = new Map<string, number>();

  async function readAll(): Promise<ReadonlyMap<string, string>> {
    const files = new Map<string, string>();
    for (const name of [...(await readdir(status)), TOKEN_FILE].filter(isReplicated)) {
      const text = await readFile(pathOf(name), 'utf8').catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return null;
        throw error;
      });
      if (text !== null) files.set(name, text);
    }
    return files;
  }

  return {
    async cursorFor(peer, wantsFiles) {
      const files = wantsFiles ? await readAll() : new Map<string, string>();
      const digests = Object.fromEntries([...files].map(([name, text]) => [name, sha256(text)]));
      return { digests: wantsFiles ? digests : null, version: versionOf(files), afterEvent: lastEvents.get(peer) ?? 0 };
    },
    async serve({ digests, version: theirs, afterEvent }, isLeader) {
      const own = digests ? await readAll() : new Map<string, string>();
      const version = versionOf(own);
      const changed = [...own].map(([name, text]) => [name, digests?.[name] === sha256(text) ? null : text]);
      const files = digests && (isLeader || isNewer(version, theirs)) ? Object.fromEntries(changed) : null;
      return { version, files, ...readEventRows(join(state, 'history.sqlite'), afterEvent, EVENTS_PER_BATCH) };
    },
    async apply(peer, { version, files, events, lastEvent }, when) {
      if (history.merge(events)) lastEvents.set(peer, lastEvent);
      if (files === null || when === 'never') return;
      const own = await readAll();
      if (when === 'if-newer' && !isNewer(version, versionOf(own))) return;
      // The heartbeat comes last, because it dates the others.
      const names = Object.keys(files).sort((a, b) => Number(a === HEARTBEAT_FILE) - Number(b === HEARTBEAT_FILE));
      for (const name of names.filter(isReplicated)) {
        const text = files[name];
        if (typeof text === 'string') await writeAtomic(pathOf(name), text, name === TOKEN_FILE ? 0o600 : 0o644);
      }
      for (const name of own.keys())
        if (!(name in files) && name !== TOKEN_FILE) await rm(pathOf(name), { force: true });
    },
  };
}

function versionOf(files: ReadonlyMap<string, string>): StateVersion {
  try {
    const { term, beatAt } = JSON.parse(files.get(HEARTBEAT_FILE) ?? '') as { term: number; beatAt: string };
    return { term: Number(term) || 0, at: Date.parse(beatAt) || 0 };
  } catch {
    return { term: 0, at: 0 };
  }
}
