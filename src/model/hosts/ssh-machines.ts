import { z } from 'zod';
import { type HostEntry, hostsSchema } from '../cluster-spec/hosts-schema.ts';
import type { SshSettings } from '../cluster-spec/ssh-schema.ts';
import type { ClusterName, MachineId } from '../ids.ts';
import type { Machine } from '../observed.ts';
import { type RetryIntent, type RetrySubject, retriedAt } from '../retry.ts';
import { isSameJson } from '../same-json.ts';
import type { InventoryMessages } from './inventory.ts';

/** A cluster's machine and its SSH connection details. */
export interface SshMachine {
  readonly line: HostEntry;
  readonly ssh: SshSettings;
  /** False if the host's entry was removed, and it has yet to leave the cluster. */
  readonly isDeclared: boolean;
  /** Set if skep excluded the host as unhealthy and unreachable: the time, in ms since the epoch. */
  readonly benchedAt?: number;
  /**
   * The host's node ID when it was last seen in the cluster's swarm, since workers cannot report which swarm they are
   * in. Omitted if it was never seen there.
   */
  readonly node?: string;
}

const sshMachineSchema = z.object({
  line: hostsSchema.shape.machines.element,
  ssh: hostsSchema.shape.ssh,
  isDeclared: z.boolean(),
  benchedAt: z.exactOptional(z.number()),
  node: z.exactOptional(z.string()),
});
export const sshMachinesSchema = z.array(sshMachineSchema);

/** Null if the text was not written by skep, or was written by a newer version. */
export function parseSshMachines(text: string): readonly SshMachine[] | null {
  try {
    return sshMachinesSchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}

/** The connection details of each cluster's hosts. Callers that need a machine or a record know only names. */
export interface SshMachines {
  readonly messages: InventoryMessages;
  of(cluster: ClusterName): readonly SshMachine[];
  find(cluster: ClusterName, machine: MachineId): SshMachine | null;
  clusters(): readonly ClusterName[];
  /** Applies the current machine list. A host that is no longer listed retains its last entry. */
  declare(cluster: ClusterName, listed: { readonly machines: readonly HostEntry[]; readonly ssh: SshSettings }): void;
  /**
   * Merges persisted entries. In-memory entries are newer and take precedence, but exclusions and missing node IDs come
   * from the persisted ones.
   */
  mergePersisted(cluster: ClusterName, persisted: readonly SshMachine[]): void;
  /**
   * Excludes a host until the operator clears the exclusion or its entry changes. Otherwise a broken spare would be
   * reused repeatedly.
   */
  exclude(cluster: ClusterName, machine: MachineId, timestamp: number): void;
  /** Records the current node IDs of the cluster's machines. */
  recordNodeIds(cluster: ClusterName, machines: readonly Pick<Machine, 'id' | 'engine'>[]): void;
  /** Records the retry requests among the record's intents. A retry of `nodes` clears the exclusions from before it. */
  applyRetries(cluster: ClusterName, intents: readonly RetryIntent[]): void;
  /** When an operator last asked to retry this subject, in ms since the epoch. 0 if never. */
  retriedAt(cluster: ClusterName, subject: RetrySubject): number;
  forget(cluster: ClusterName): void;
}

export function createSshMachines(messages: InventoryMessages): SshMachines {
  const byCluster = new Map<ClusterName, ReadonlyMap<string, SshMachine>>();
  const retries = new Map<ClusterName, readonly RetryIntent[]>();
  const of = (cluster: ClusterName): readonly SshMachine[] => [...(byCluster.get(cluster)?.values() ?? [])];
  const set = (cluster: ClusterName, entries: readonly SshMachine[]): void =>
    void byCluster.set(cluster, new Map(entries.map((entry) => [entry.line.name, entry])));
  return {
    messages,
    of,
    find: (cluster, machine) => byCluster.get(cluster)?.get(machine) ?? null,
    clusters: () => [...byCluster.keys()],
    declare(cluster, { machines, ssh }) {
      const previous = byCluster.get(cluster);
      const declared = machines.map((line): SshMachine => {
        const last = previous?.get(line.name);
        const benchedAt = last && isSameJson(last.line, line) ? last.benchedAt : undefined;
        return {
          line,
          ssh,
          isDeclared: true,
          ...(benchedAt !== undefined && { benchedAt }),
          ...(last?.node !== undefined && { node: last.node }),
        };
      });
      const names = new Set(machines.map(({ name }) => name));
      const former = of(cluster).filter(({ line }) => !names.has(line.name));
      set(cluster, [...declared, ...former.map((entry) => ({ ...entry, isDeclared: false }))]);
    },
    mergePersisted(cluster, persisted) {
      const persistedByName = new Map(persisted.map((entry) => [entry.line.name, entry]));
      const current = of(cluster).map(({ benchedAt: _, ...entry }): SshMachine => {
        const last = persistedByName.get(entry.line.name);
        const benchedAt = last && isSameJson(last.line, entry.line) ? last.benchedAt : undefined;
        const node = entry.node ?? last?.node;
        return { ...entry, ...(benchedAt !== undefined && { benchedAt }), ...(node !== undefined && { node }) };
      });
      const hasSpec = current.some(({ isDeclared }) => isDeclared);
      const persistedOnly = persisted
        .filter(({ line }) => !byCluster.get(cluster)?.has(line.name))
        .map((entry) => (hasSpec ? { ...entry, isDeclared: false } : entry));
      set(cluster, [...current, ...persistedOnly]);
    },
    exclude(cluster, machine, timestamp) {
      set(
        cluster,
        of(cluster).map((entry) => (entry.line.name === machine ? { ...entry, benchedAt: timestamp } : entry)),
      );
    },
    recordNodeIds(cluster, machines) {
      const nodes = new Map<string, string>(
        machines.flatMap(({ id, engine }) => (engine?.nodeId ? [[id, engine.nodeId] as const] : [])),
      );
      const withNodeId = (entry: SshMachine): SshMachine => {
        const node = nodes.get(entry.line.name);
        return node === undefined ? entry : { ...entry, node };
      };
      set(cluster, of(cluster).map(withNodeId));
    },
    retriedAt: (cluster, subject) => retriedAt(retries.get(cluster) ?? [], subject),
    applyRetries(cluster, intents) {
      const requests = intents.filter(({ kind }) => kind === 'retry');
      if (requests.length === 0) return;
      retries.set(cluster, requests);
      const timestamp = retriedAt(requests, 'nodes');
      const withoutExclusion = ({ benchedAt, ...entry }: SshMachine): SshMachine =>
        benchedAt === undefined || benchedAt < timestamp ? entry : { ...entry, benchedAt };
      set(cluster, of(cluster).map(withoutExclusion));
    },
    forget: (cluster) => void byCluster.delete(cluster),
  };
}
