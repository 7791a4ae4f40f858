import type { ObservedHosts } from '../../model/hosts/observed-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { MachineRequest } from '../../model/step.ts';
import type { ClusterDocument } from '../refs.ts';

/** The source of a cluster's machines and their ownership: either the cluster spec or a cloud. */
export interface Inventory {
  /** Registers the machines that a cluster spec declares. */
  declare(document: ClusterDocument): void;
  /** Reads the claims of machines whose cluster cannot be determined from the swarm: see `needsClaim`. */
  claims(
    cluster: ClusterName,
    observed: Pick<ObservedHosts, 'hosts' | 'members' | 'swarm'>,
    signal: AbortSignal,
  ): Promise<ObservedHosts['claims']>;
  /** Claims a machine for this cluster before it joins the swarm. */
  claim(cluster: ClusterName, request: MachineRequest, signal: AbortSignal): Promise<void>;
}
