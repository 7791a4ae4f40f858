import type { HostsSeen } from '../../model/hosts/seen-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { MachineRequest } from '../../model/step.ts';
import type { ClusterDocument } from '../provider.ts';

/** Lists the machines of clusters, and knows whose each one is: a document of people, or a cloud. */
export interface Inventory {
  /** Takes over what a document says of its machines. */
  declare(document: ClusterDocument): void;
  /** Which clusters the machines serve, where the swarm does not tell: see `needsClaim`. */
  claims(
    cluster: ClusterName,
    seen: Pick<HostsSeen, 'hosts' | 'members' | 'swarm'>,
    signal: AbortSignal,
  ): Promise<HostsSeen['claims']>;
  /** Marks a machine as one of this cluster, before it is in the cluster's swarm. */
  claim(cluster: ClusterName, request: MachineRequest, signal: AbortSignal): Promise<void>;
}
