import { isStatusFile } from '../../model/status/is-status-file.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { DiskAccess } from './disk.ts';

interface StatusReader {
  /** Returns null if the file is missing or is not a status. */
  (path: string): Promise<StatusFile | null>;
  /** Caches the text and the status that were just written to `path`. */
  cacheWritten(path: string, text: string, status: StatusFile): void;
}

/**
 * Cache size. Settled clusters are read once a minute and are not worth caching: the statuses of 1,000 clusters took 55
 * MB (measured).
 */
const MAX_CACHED_STATUSES = 64;

/**
 * Reads status files. A file is always read, but parsed only if its text differs from the last read or write. For a
 * changing cluster, it usually does not.
 */
export function createStatusReader(disk: DiskAccess): StatusReader {
  const cache = new Map<string, { readonly text: string; readonly status: StatusFile | null }>();
  function addToCache(path: string, text: string, status: StatusFile | null): void {
    cache.delete(path);
    cache.set(path, { text, status });
    for (const [oldest] of cache) {
      if (cache.size <= MAX_CACHED_STATUSES) break;
      cache.delete(oldest);
    }
  }
  async function read(path: string): Promise<StatusFile | null> {
    const text = await disk.readText(path).catch(() => null);
    if (text === null) {
      cache.delete(path);
      return null;
    }
    const cached = cache.get(path);
    if (cached?.text === text) return cached.status;
    const status = parseStatusOrNull(text);
    addToCache(path, text, status);
    return status;
  }
  return Object.assign(read, { cacheWritten: addToCache });
}

/** Returns null if the file is unreadable or is not JSON. */
export async function readJson(disk: DiskAccess, path: string): Promise<unknown> {
  return parseJsonOrNull(await disk.readText(path).catch(() => ''));
}

function parseJsonOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Returns null if the text is not a valid status. The next reconciliation replaces the file. */
function parseStatusOrNull(text: string): StatusFile | null {
  const value = parseJsonOrNull(text);
  return isStatusFile(value) ? value : null;
}
