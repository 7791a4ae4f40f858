import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { type SshMachine, type SshMachines, sshMachinesSchema } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Copy } from './copies.ts';

/** A text store keyed by cluster name, in the state directory or in a table that several controllers share. */
export interface TextStore {
  clusters(): Promise<readonly string[]>;
  /** Returns null if there is no entry. */
  read(cluster: string): Promise<string | null>;
  write(cluster: string, text: string): Promise<void>;
  remove(cluster: string): Promise<void>;
  /** The entry's location, for messages. */
  where(cluster: string): string;
  close(): Promise<void>;
}

/** A store backed by a directory, which is created on the first write. */
export function createDirectoryStore(directory: string): TextStore {
  const pathOf = (cluster: string): string => join(directory, `${cluster}.json`);
  return {
    async clusters() {
      const names = await readdir(directory).catch(() => []);
      return names.flatMap((name) => (name.endsWith('.json') ? [name.slice(0, -5)] : []));
    },
    read: (cluster) =>
      readFile(pathOf(cluster), 'utf8').catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return null;
        throw error;
      }),
    async write(cluster, text) {
      await mkdir(directory, { recursive: true });
      const temporary = `${pathOf(cluster)}.${process.pid}.tmp`;
      await writeFile(temporary, text, { mode: 0o600 });
      await rename(temporary, pathOf(cluster));
    },
    remove: (cluster) => rm(pathOf(cluster), { force: true }),
    where: pathOf,
    close: async () => {},
  };
}

/**
 * skep's persisted state for each cluster. It holds the hosts' connection details, because commands know only the
 * cluster's name and a spec may be removed before its hosts. It also holds a copy of the record, which is needed only
 * if all managers are lost. Every method rejects if a shared table is unreachable.
 */
export interface HostStore {
  /** Loads a cluster's hosts into `places` on first use, and again if `places` no longer has them. */
  recall(cluster: ClusterName): Promise<void>;
  recallAll(): Promise<void>;
  /** The stored record. Null if there is none, e.g. because an operator released the cluster. */
  copyOf(cluster: ClusterName): Promise<Copy | null>;
  /** Stores the current `places` and the record. Null deletes the entry. */
  note(cluster: ClusterName, copy: Copy | null): Promise<void>;
}

const storedClusterSchema = z.object({
  hosts: sshMachinesSchema,
  record: z.object({ revision: z.number(), text: z.string() }),
});

interface StoredCluster {
  readonly hosts: readonly SshMachine[];
  readonly record: Copy;
}

export function createHostStore(notes: TextStore, places: SshMachines): HostStore {
  const read = async (cluster: ClusterName): Promise<StoredCluster | null> =>
    parseStoredCluster((await notes.read(cluster)) ?? '');

  const recalled = new Set<ClusterName>();

  async function recall(cluster: ClusterName): Promise<void> {
    if (recalled.has(cluster) && places.of(cluster).length > 0) return;
    const note = await read(cluster);
    recalled.add(cluster);
    if (note) places.recall(cluster, note.hosts);
  }

  return {
    recall,
    async recallAll() {
      for (const cluster of await notes.clusters()) await recall(cluster as ClusterName);
    },
    copyOf: async (cluster) => (await read(cluster))?.record ?? null,
    async note(cluster, record) {
      if (record === null) return notes.remove(cluster);
      await notes.write(cluster, `${JSON.stringify({ hosts: places.of(cluster), record }, null, 2)}\n`);
    },
  };
}

/** Returns null if there is no entry or a newer skep wrote it. */
function parseStoredCluster(text: string): StoredCluster | null {
  try {
    return storedClusterSchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
