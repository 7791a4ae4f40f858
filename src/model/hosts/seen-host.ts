import type { Keeper } from '../another-owner.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../ids.ts';
import type { EngineView } from '../observed.ts';
import { LABEL } from '../swarm/labels.ts';
import type { SshMachine } from './host-places.ts';
import type { InventoryWords } from './inventory.ts';
import type { Silence } from './silence.ts';

/** A host as its own engine describes it. */
export interface SeenHost {
  readonly place: SshMachine;
  readonly id: MachineId;
  /** Null: the engine does not answer, and `detail` says why. */
  readonly engine: EngineView | null;
  readonly detail: string | null;
  /** What ssh tells of a silent host. Missing: the engine answers, or ssh has not said anything yet. */
  readonly silence?: Silence;
  /** skep stopped its engine. Missing: it did not. */
  readonly isOff?: true;
  /** Set when the host has no Docker and never had one. Missing: it has Docker, or skep cannot tell. */
  readonly isBare?: true;
  /** The swarm that the host is in, as only managers say it. Null: the host is not a manager, or in no swarm. */
  readonly swarm: SwarmId | null;
  /** The host's own name. Null: skep has not heard it. */
  readonly hostname: string | null;
  /** The ids by which its engine knows the managers of its swarm. */
  readonly managers: readonly string[];
  /** Whose record its swarm has. Null: the swarm has none. Missing: skep does not know. */
  readonly keeper?: Keeper | null;
  /** How many containers run there, whatever started them. Missing: skep did not count them. */
  readonly containers?: number;
}

/** A member as a manager of the record's swarm lists it. */
export interface ListedMember {
  readonly id: NodeId;
  readonly hostname: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly address: string | null;
  /** Null: the member is not a manager. Missing: skep did not ask. */
  readonly manager?: { readonly reachability: string } | null;
}

/** The mark that a host serves a cluster before it is in the cluster's swarm. */
export interface Claim {
  readonly owner: string;
  readonly cluster: string;
  readonly pool: string;
  readonly zone: string;
  readonly hash: string;
  /** ms since the epoch. */
  readonly since: number;
}

export interface HostsSeen {
  readonly hosts: readonly SeenHost[];
  readonly members: readonly ListedMember[] | null;
  /** The claims that skep read, see `needsClaim`. */
  readonly claims: ReadonlyMap<MachineId, Claim | null>;
  /** The swarm that the record names. */
  readonly swarm: SwarmId | null;
  readonly owner: string;
  readonly cluster: ClusterName;
  readonly spec: ClusterSpec;
  readonly words: InventoryWords;
}

/** The pool that skep wrote on an admitted member. */
export const poolLabel = (member: ListedMember | null): string | null => member?.labels[LABEL.pool] ?? null;

export const memberOf = ({ id, engine }: SeenHost, members: readonly ListedMember[] | null): ListedMember | null =>
  members?.find((m) => (engine?.nodeId ? m.id === engine.nodeId : m.hostname === id)) ?? null;

/** Set when a host has another name than it is listed by, with what the operator can do. Null: the names agree. */
export const misnomerOf = ({ id, hostname }: SeenHost, words: InventoryWords): string | null =>
  hostname === null || hostname === id ? null : words.isNamed(hostname, id);
