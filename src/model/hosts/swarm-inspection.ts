import type { AgentArchive } from '../agent-version.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault, NetworkFindings, PortStatus, SwarmNetworks } from '../network.ts';
import type { LocalDataItem } from '../swarm/local-data-item.ts';
import type { SwarmView } from '../swarm/swarm-view.ts';
import type { HostCondition } from './host-conditions.ts';
import type { SkippedCheck } from './skipped-check.ts';
import type { Survey } from './survey.ts';

/** A swarm as `skep doctor` sees it, whether or not skep manages it. */
export interface SwarmInspection {
  /** With `displaced` services, if skep manages the swarm. */
  readonly swarm: SwarmView;
  /** The manager through which the swarm was observed. */
  readonly self: NodeId;
  readonly managedBy: Survey['managedBy'];
  readonly networks: SwarmNetworks;
  /** Faults seen in two rounds of probes. */
  readonly faults: readonly NetworkFault[];
  readonly ports?: readonly PortStatus[];
  /** One entry for each ready member. */
  readonly servers: readonly CheckedServer[];
  /** The contents of each node's disk. Null or omitted if unknown. */
  readonly localData?: ReadonlyMap<NodeId, readonly LocalDataItem[] | null>;
  /** On AWS, the release of the installed controller, which nodes can use as their agent. */
  readonly controllerAgent?: AgentArchive;
}

export interface CheckedServer {
  readonly node: NodeId;
  /** The SSH destination. */
  readonly ssh: string;
  /** Why the server could not be checked. Null if it responded. */
  readonly error: string | null;
  /** Null if host conditions were not queried. */
  readonly signs: readonly HostCondition[] | null;
  /** The host checks that could not run, if any. */
  readonly skippedChecks?: readonly SkippedCheck[];
  /** The IPv4 addresses of its interfaces. Omitted if unknown. */
  readonly addresses?: readonly string[];
  /** True if Docker is known not to rotate the logs of containers by default. */
  readonly hasUnlimitedLogs?: boolean;
  /** Null if the server did not respond. */
  readonly network: NetworkFindings | null;
}
