import { join } from 'node:path';
import { mapLimit } from '../../base/concurrency.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { ControllerFile, IndexFile, SentAlertsFile, SourceFile } from '../../model/status/fleet-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { type DiskAccess, realDisk } from './disk.ts';
import { createStatusReader, readJson } from './status-reader.ts';

/** How long the status file of a deleted cluster is retained, as a tombstone. */
export const TOMBSTONE_MS = 24 * 3_600_000;

/**
 * A cluster named `index` would overwrite the fleet index. The other fleet files start with `_`, which a cluster name
 * cannot.
 */
const INDEX_NAME = 'index';
/** A shorter gap between two heartbeats, such as a restart or a failover, would not be visible in a chart. */
const MIN_OUTAGE_MS = 120_000;
const MAX_PARALLEL_READS = 16;
const FILE_NAME = /^([a-z0-9][a-z0-9-]*)\.json$/;

/** Stores the status files. Only the controller writes them; commands only read them. */
export interface StatusStore {
  /** Creates the directory and removes files left by a killed writer. The leader calls this once per term. */
  prepare(term: number): Promise<void>;
  /** Returns null if the file is missing or unreadable. */
  read(cluster: ClusterName): Promise<StatusFile | null>;
  /**
   * Skips the write and returns false if the status differs from the file only in `nextLookAt` and `observation.now`.
   * @param previous the file's content at the start of this reconciliation. If omitted, the file is read.
   */
  write(cluster: ClusterName, status: StatusFile, previous?: StatusFile | null): Promise<boolean>;
  /** Calls `listener` after each write, and with null after each removal. Returns a function that unsubscribes. */
  onChange(listener: (cluster: ClusterName, status: StatusFile | null) => void): () => void;
  /**
   * Maps each readable status file with `select`, in name order. Only the results are retained, because the statuses of
   * 1,000 clusters take 55 MB.
   */
  list<T>(select: (status: StatusFile) => T): Promise<readonly T[]>;
  /** Removes the files of clusters that were deleted more than `TOMBSTONE_MS` before `now`. Returns their names. */
  removeTombstones(now: number): Promise<readonly ClusterName[]>;
  writeIndex(file: IndexFile): Promise<boolean>;
  /** Returns null if the file is missing or unreadable. */
  readIndex(): Promise<IndexFile | null>;
  writeSource(file: SourceFile): Promise<boolean>;
  /** Returns null if the file is missing or unreadable. */
  readSource(): Promise<SourceFile | null>;
  writeController(file: ControllerFile): Promise<boolean>;
  /** The last heartbeat before the latest long gap that `writeController` noticed, in ms since the epoch. */
  lastOutageAt(): number | null;
  writeSentAlerts(file: SentAlertsFile): Promise<boolean>;
  /** Returns null if the file is missing or unreadable. */
  readSentAlerts(): Promise<SentAlertsFile | null>;
  /** The highest term in any of the files, or 0 if there are none. */
  highestTerm(): Promise<number>;
}

export function createStatusFiles(directory: string, disk: DiskAccess = realDisk): StatusStore {
  const pathOf = (name: string): string => join(directory, `${name}.json`);

  const listeners = new Set<Parameters<StatusStore['onChange']>[0]>();
  function notifyListeners(cluster: ClusterName, status: StatusFile | null): void {
    for (const listener of listeners) listener(cluster, status);
  }

  function statusPath(cluster: ClusterName): string {
    if (cluster === INDEX_NAME || !FILE_NAME.test(`${cluster}.json`)) throw new Error(`no status file for ${cluster}`);
    return pathOf(cluster);
  }

  /** The clusters whose phase is Deleted. Null until first listed. */
  let tombstones: Set<ClusterName> | null = null;

  let lastOutageAt: number | null = null;

  async function replace(path: string, value: unknown): Promise<boolean> {
    if (isSameJson(await readJson(disk, path), value)) return false;
    await put(path, value);
    return true;
  }

  /** Returns the text that was written. */
  async function put(path: string, value: unknown): Promise<string> {
    const text = `${JSON.stringify(value, null, 2)}\n`;
    try {
      await disk.write(path, text);
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
      await disk.mkdir(directory);
      await disk.write(path, text);
    }
    return text;
  }

  async function readKind<T extends { readonly kind: string }>(name: string, kind: T['kind']): Promise<T | null> {
    const file = (await readJson(disk, pathOf(name))) as T | null;
    return file?.kind === kind ? file : null;
  }

  const readStatus = createStatusReader(disk);
  const read = (cluster: ClusterName): Promise<StatusFile | null> => readStatus(statusPath(cluster));

  async function list<T>(select: (status: StatusFile) => T): Promise<readonly T[]> {
    const names = (await disk.readdir(directory).catch(() => [])).filter(
      (name) => FILE_NAME.test(name) && name !== `${INDEX_NAME}.json`,
    );
    const deleted = new Set<ClusterName>();
    const results = await mapLimit(names.sort(), MAX_PARALLEL_READS, async (name) => {
      const file = await readStatus(join(directory, name));
      if (file?.status.phase === 'Deleted') deleted.add(file.metadata.name as ClusterName);
      return file ? [select(file)] : [];
    });
    tombstones ??= deleted;
    return results.flat(1) as T[];
  }

  return {
    async prepare() {
      tombstones = null;
      await disk.mkdir(directory);
      await disk.removeTemporaryFiles(directory);
    },
    read,
    async write(cluster, status, previous) {
      const path = statusPath(cluster);
      const stored = previous === undefined ? await read(cluster) : previous;
      if (stored !== null && isSameJson(withoutReconcileTimes(stored), withoutReconcileTimes(status))) return false;
      readStatus.cacheWritten(path, await put(path, status), status);
      if (status.status.phase === 'Deleted') tombstones?.add(cluster);
      notifyListeners(cluster, status);
      return true;
    },
    onChange(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    list,
    async removeTombstones(now) {
      if (tombstones === null) await list(() => null);
      const files = await mapLimit([...(tombstones ?? [])], MAX_PARALLEL_READS, read);
      const existing = files.filter((file) => file !== null);
      tombstones = deletedIn(existing);
      const expired = deletedIn(existing.filter((file) => (deletedAt(file) ?? now) < now - TOMBSTONE_MS));
      for (const name of expired) {
        await disk.remove(statusPath(name));
        tombstones.delete(name);
        notifyListeners(name, null);
      }
      return [...expired];
    },
    writeIndex: (file) => replace(pathOf(INDEX_NAME), file),
    writeSource: (file) => replace(pathOf('_source'), file),
    readIndex: () => readKind<IndexFile>(INDEX_NAME, 'FleetIndex'),
    readSource: () => readKind<SourceFile>('_source', 'SourceStatus'),
    async writeController(file) {
      const previous = await readKind<ControllerFile>('_controller', 'ControllerStatus');
      const lastBeatAt = Date.parse(previous?.beatAt ?? '');
      if (Date.parse(file.beatAt) - lastBeatAt >= MIN_OUTAGE_MS) lastOutageAt = lastBeatAt;
      if (isSameJson(previous, file)) return false;
      await put(pathOf('_controller'), file);
      return true;
    },
    lastOutageAt: () => lastOutageAt,
    writeSentAlerts: (file) => replace(pathOf('_told'), file),
    readSentAlerts: () => readKind<SentAlertsFile>('_told', 'ToldTroubles'),
    async highestTerm() {
      const heartbeat = (await readJson(disk, pathOf('_controller'))) as ControllerFile | null;
      return Math.max(heartbeat?.term ?? 0, ...(await list(({ status }) => status.controller?.term ?? 0)));
    },
  };
}

const deletedIn = (files: readonly StatusFile[]): Set<ClusterName> =>
  new Set(files.filter(({ status }) => status.phase === 'Deleted').map(({ metadata }) => metadata.name as ClusterName));

/** When the cluster was deleted, in ms since the epoch. Null if it is not deleted. */
function deletedAt({ metadata, status }: StatusFile): number | null {
  if (status.phase !== 'Deleted') return null;
  const times = [metadata.deletionTimestamp, ...status.conditions.map((condition) => condition.lastTransitionTime)];
  const validTimes = times.map((time) => Date.parse(time ?? '')).filter(Number.isFinite);
  return validTimes.length > 0 ? Math.max(...validTimes) : null;
}

/** Clears the observation time and the next reconciliation time, which alone do not justify a write. */
function withoutReconcileTimes({ status, ...rest }: StatusFile): object {
  const observation = status.observation && { ...status.observation, now: null };
  return { ...rest, status: { ...status, nextLookAt: null, observation } };
}
