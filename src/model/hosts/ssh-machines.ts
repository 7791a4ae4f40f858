import { z } from 'zod';
import { type HostEntry, hostsSchema } from '../cluster-spec/hosts-schema.ts';
import type { SshSettings } from '../cluster-spec/ssh-schema.ts';
import type { ClusterName, MachineId } from '../ids.ts';
import type { Machine } from '../observed.ts';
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
  readonly words: InventoryMessages;
  of(cluster: ClusterName): readonly SshMachine[];
  find(cluster: ClusterName, machine: MachineId): SshMachine | null;
  clusters(): readonly ClusterName[];
  /** Applies the current machine list. A host that is no longer listed retains its last entry. */
  declare(cluster: ClusterName, listed: { readonly machines: readonly HostEntry[]; readonly ssh: SshSettings }): void;
  /**
   * Merges persisted entries. In-memory entries are newer and take precedence, but exclusions and missing node IDs come
   * from the persisted ones.
   */
  recall(cluster: ClusterName, kept: readonly SshMachine[]): void;
  /**
   * Excludes a host until the operator clears the exclusion or its entry changes. Otherwise a broken spare would be
   * reused repeatedly.
   */
  exclude(cluster: ClusterName, machine: MachineId, at: number): void;
  /** Records the current node IDs of the cluster's machines. */
  meet(cluster: ClusterName, machines: readonly Pick<Machine, 'id' | 'engine'>[]): void;
  /** Clears the exclusions from before `at`, at the operator's request. */
  pardon(cluster: ClusterName, at: number): void;
  /** When the operator last cleared exclusions, in ms since the epoch. 0 if never. */
  pardonedAt(cluster: ClusterName): number;
  forget(cluster: ClusterName): void;
}

export function createSshMachines(words: InventoryMessages): SshMachines {
  const known = new Map<ClusterName, ReadonlyMap<string, SshMachine>>();
  const pardoned = new Map<ClusterName, number>();
  const of = (cluster: ClusterName): readonly SshMachine[] => [...(known.get(cluster)?.values() ?? [])];
  const set = (cluster: ClusterName, places: readonly SshMachine[]): void =>
    void known.set(cluster, new Map(places.map((place) => [place.line.name, place])));
  return {
    words,
    of,
    find: (cluster, machine) => known.get(cluster)?.get(machine) ?? null,
    clusters: () => [...known.keys()],
    declare(cluster, { machines, ssh }) {
      const before = known.get(cluster);
      const declared = machines.map((line): SshMachine => {
        const last = before?.get(line.name);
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
      set(cluster, [...declared, ...former.map((place) => ({ ...place, isDeclared: false }))]);
    },
    recall(cluster, kept) {
      const there = new Map(kept.map((place) => [place.line.name, place]));
      const here = of(cluster).map(({ benchedAt: _, ...place }): SshMachine => {
        const last = there.get(place.line.name);
        const benchedAt = last && isSameJson(last.line, place.line) ? last.benchedAt : undefined;
        const node = place.node ?? last?.node;
        return { ...place, ...(benchedAt !== undefined && { benchedAt }), ...(node !== undefined && { node }) };
      });
      const hasDocument = here.some(({ isDeclared }) => isDeclared);
      const more = kept
        .filter(({ line }) => !known.get(cluster)?.has(line.name))
        .map((place) => (hasDocument ? { ...place, isDeclared: false } : place));
      set(cluster, [...here, ...more]);
    },
    exclude(cluster, machine, at) {
      set(
        cluster,
        of(cluster).map((place) => (place.line.name === machine ? { ...place, benchedAt: at } : place)),
      );
    },
    meet(cluster, machines) {
      const nodes = new Map<string, string>(
        machines.flatMap(({ id, engine }) => (engine?.nodeId ? [[id, engine.nodeId] as const] : [])),
      );
      const met = (place: SshMachine): SshMachine => {
        const node = nodes.get(place.line.name);
        return node === undefined ? place : { ...place, node };
      };
      set(cluster, of(cluster).map(met));
    },
    pardonedAt: (cluster) => pardoned.get(cluster) ?? 0,
    pardon(cluster, at) {
      pardoned.set(cluster, at);
      const free = ({ benchedAt, ...place }: SshMachine): SshMachine =>
        benchedAt === undefined || benchedAt < at ? place : { ...place, benchedAt };
      set(cluster, of(cluster).map(free));
    },
    forget: (cluster) => void known.delete(cluster),
  };
}
