import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import type { ClusterName, SwarmId } from '../model/ids.ts';
import type { NetworkView } from '../model/network/watch.ts';
import type { ClusterRecord, LostManager } from '../model/record.ts';

/** A cluster, and the term under which skep writes to it. */
export interface SwarmRef {
  readonly cluster: ClusterName;
  /** The fencing token, sent with every write whose receiver can check it. Omitted by read-only callers. */
  readonly term?: number;
  /**
   * Set by a command that must know which nodes respond now. Where nodes report through agents, a caller without a term
   * otherwise gets their responses to the controller's latest poll.
   */
  readonly asksNodes?: true;
  /** The declared spec, if the caller knows it. */
  readonly spec?: ClusterSpec;
  /** The lost managers that the swarm continued without, if any. */
  readonly lost?: readonly LostManager[];
}

/** A cluster with the spec that its machines are created from. */
export interface ClusterRef extends SwarmRef {
  readonly spec: ClusterSpec;
  /** The spec file, absolute or relative to the specs directory. Other paths in the spec are relative to it. */
  readonly path: string;
  /** From the record: previously resolved image references and their IDs. */
  readonly images?: ClusterRecord['images'];
  /** From the record: the hashes of the instances that were resized to their declared type. */
  readonly resized?: ClusterRecord['resized'];
  /** The swarm on the cluster's record, if any. */
  readonly swarm?: SwarmId | null;
  /** True while the cluster is being deleted, so that all its remaining resources are included, wherever they are. */
  readonly isGoing?: boolean;
  /** When an operator last asked to retry a failed change, in ms since the epoch. */
  readonly retriedAt?: number;
  /** The result of the network checks in the previous status, from which a new controller continues. */
  readonly lastNetwork?: NetworkView | undefined;
}

/** A spec and its file. See `ClusterRef`. */
export type ClusterDocument = Pick<ClusterRef, 'spec' | 'path'>;

/** A TCP port, as seen from a machine. */
export interface PortRef {
  readonly address: string;
  readonly port: number;
  /** The caller connects every few seconds, and always expects a response. The provider may reuse its setup, but no connection. */
  readonly isPolled?: true;
}
