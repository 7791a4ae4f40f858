import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeAtomic } from '../../base/write-atomic.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { type SshMachine, type SshMachines, sshMachinesSchema } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { RecordCopy } from './copies.ts';

/** A text store keyed by cluster name, in the state directory or in a table that several controllers share. */
export interface TextStore {
  clusters(): Promise<readonly string[]>;
  /** Returns null if there is no entry. */
  read(cluster: string): Promise<string | null>;
  write(cluster: string, text: string): Promise<void>;
  remove(cluster: string): Promise<void>;
  /** The entry's location, for messages. */
  locationOf(cluster: string): string;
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
      await writeAtomic(pathOf(cluster), text, 0o600);
    },
    remove: (cluster) => rm(pathOf(cluster), { force: true }),
    locationOf: pathOf,
    close: async () => {},
  };
}

/**
 * skep's persisted state for each cluster. It holds the hosts' connection details, because commands know only the
 * cluster's name and a spec may be removed before its hosts. It also holds a copy of the record, which is needed only
 * if all managers are lost. Every method rejects if a shared table is unreachable.
 */
export interface HostStore {
  /** Loads a cluster's hosts into `sshMachines` on first use, and again if they are no longer there. */
  load(cluster: ClusterName): Promise<void>;
  loadAll(): Promise<void>;
  /** The stored record. Null if there is none, e.g. because an operator released the cluster. */
  copyOf(cluster: ClusterName): Promise<RecordCopy | null>;
  /** Stores the cluster's current hosts and the record. Null deletes the entry. */
  save(cluster: ClusterName, copy: RecordCopy | null): Promise<void>;
}

const storedClusterSchema = z.object({
  hosts: sshMachinesSchema,
  record: z.object({ revision: z.number(), text: z.string() }),
});

interface StoredCluster {
  readonly hosts: readonly SshMachine[];
  readonly record: RecordCopy;
}

/** The entries of managers that a command has reached before, which the spec may no longer list. */
export type LastManagers = (cluster: ClusterName) => Promise<readonly HostEntry[]>;

export function createHostStore(
  textStore: TextStore,
  sshMachines: SshMachines,
  lastManagers?: LastManagers,
): HostStore {
  const read = async (cluster: ClusterName): Promise<StoredCluster | null> =>
    parseStoredCluster((await textStore.read(cluster)) ?? '');

  const loaded = new Set<ClusterName>();

  async function load(cluster: ClusterName): Promise<void> {
    if (loaded.has(cluster) && sshMachines.of(cluster).length > 0) return;
    const stored = await read(cluster);
    const lines = (await lastManagers?.(cluster)) ?? [];
    loaded.add(cluster);
    // An installed controller does not update this store, which may therefore lack the managers that run it.
    const [declared] = sshMachines.of(cluster);
    const former = lines.flatMap((line) =>
      declared && !sshMachines.find(cluster, line.name as MachineId)
        ? { line, ssh: declared.ssh, isDeclared: false }
        : [],
    );
    const hosts = (stored?.hosts ?? []).filter(({ line }) => former.every((entry) => entry.line.name !== line.name));
    if (stored || former.length > 0) sshMachines.mergePersisted(cluster, [...hosts, ...former]);
  }

  return {
    load,
    async loadAll() {
      for (const cluster of await textStore.clusters()) await load(cluster as ClusterName);
    },
    copyOf: async (cluster) => (await read(cluster))?.record ?? null,
    async save(cluster, record) {
      if (record === null) return textStore.remove(cluster);
      await textStore.write(cluster, `${JSON.stringify({ hosts: sshMachines.of(cluster), record }, null, 2)}\n`);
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
