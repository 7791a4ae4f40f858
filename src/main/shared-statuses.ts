import { basename, join } from 'node:path';
import type { Clock } from '../base/clock.ts';
import { mapLimit } from '../base/concurrency.ts';
import { describeError, type EventSink } from '../base/events.ts';
import { realDisk } from '../controller/store/disk.ts';
import { createStatusFiles, type StatusStore } from '../controller/store/status-files.ts';
import type { TableFiles } from '../providers/aws/table/files.ts';

export interface SharedStatuses extends StatusStore {
  /**
   * Copies the statuses from the table to the directory, at most every 5 s. For a standby controller. Never rejects.
   */
  follow(): Promise<void>;
}

/** Equals the heartbeat interval, so a standby's directory is at most two heartbeats old. */
const FOLLOW_MS = 5_000;
export const STATUS_FOLDER = 'status';
const HEARTBEAT = '_controller.json';
const MAX_PARALLEL_WRITES = 16;
const IS_STATUS = /^[a-z0-9_].*\.json$/;

/**
 * Stores statuses in a directory, and in a table for the other hosts. The table is written first, so a status in the
 * directory is known to be in both and need not be rewritten until it changes. Each write carries the term as a fencing
 * token, so a late write from a previous leader is rejected.
 */
export function createSharedStatuses(
  directory: string,
  files: TableFiles,
  clock: Clock,
  sink: EventSink,
): SharedStatuses {
  /** This controller's latest term. Initially 0, which is below every term. */
  let term = 0;
  const statuses = createStatusFiles(directory, {
    ...realDisk,
    async write(path, text) {
      await files.write(STATUS_FOLDER, basename(path), text, term);
      await realDisk.write(path, text);
    },
    async remove(path) {
      await files.remove(STATUS_FOLDER, basename(path), term);
      await realDisk.remove(path);
    },
  });
  let following: Promise<void> = Promise.resolve();
  let followedAt = Number.NEGATIVE_INFINITY;

  /** Syncs the directory from the table. Returns the table's contents by file name. */
  async function syncFromTable(): Promise<ReadonlyMap<string, string>> {
    const shared = await files.all(STATUS_FOLDER);
    await realDisk.mkdir(directory);
    const names = (await realDisk.readdir(directory)).filter((name) => IS_STATUS.test(name));
    const local = new Map<string, string>();
    for (const name of names) local.set(name, await realDisk.readText(join(directory, name)));
    // A table without statuses is new, so seed it from this host.
    if (shared.size === 0) for (const [name, text] of local) await files.write(STATUS_FOLDER, name, text, term);
    else for (const name of names) if (!shared.has(name)) await realDisk.remove(join(directory, name));
    for (const [name, text] of shared) {
      if (local.get(name) !== text) await realDisk.write(join(directory, name), text);
    }
    return shared;
  }

  /**
   * Rewrites all statuses with the new term, to fence off the previous leader. Skips the heartbeat, which is written
   * anyway.
   */
  async function fencePreviousLeader(shared: ReadonlyMap<string, string>): Promise<void> {
    const entries = [...shared].filter(([name]) => name !== HEARTBEAT);
    await mapLimit(entries, MAX_PARALLEL_WRITES, ([name, text]) => files.write(STATUS_FOLDER, name, text, term));
  }

  return {
    ...statuses,
    async prepare(newTerm) {
      term = newTerm;
      await following;
      await statuses.prepare(newTerm);
      await fencePreviousLeader(await syncFromTable());
    },
    async follow() {
      if (clock.monotonic() - followedAt < FOLLOW_MS) return;
      followedAt = clock.monotonic();
      following = following
        .then(async () => void (await syncFromTable()))
        .catch((error) => sink.emit('SKP415', { what: `copied from the state table: ${describeError(error)}` }));
      await following;
    },
  };
}
