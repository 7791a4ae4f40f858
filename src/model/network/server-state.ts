import { compareVersions } from '../../base/versions.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFindings, NetworkServer, NetworkService, SwarmNetworks } from '../network.ts';
import type { DataPlane, HostFirewall, VirtualService } from './data-plane.ts';

/** Time for a new task to propagate to all servers. Measured: all knew of it after 12 s. */
export const SETTLED_MS = 30_000;

/** One round of probes. */
export interface ProbeRound {
  readonly swarm: SwarmNetworks;
  readonly findings: ReadonlyMap<NodeId, NetworkFindings>;
  /** In ms since the epoch. */
  readonly now: number;
  /** The published ports that answered in an earlier round, from `answeredPortsAfter`. */
  readonly answeredPorts?: readonly string[];
  /** The findings of the previous round, with which counters are compared. */
  readonly previousFindings?: ReadonlyMap<NodeId, NetworkFindings>;
}

/** A server whose data plane was read. */
export interface InspectedServer extends NetworkServer {
  readonly dataPlane: DataPlane;
}

export const inspectedServers = ({ swarm, findings }: ProbeRound): readonly InspectedServer[] =>
  swarm.servers.flatMap((server) => {
    const dataPlane = findings.get(server.id)?.dataPlane;
    return dataPlane ? [{ ...server, dataPlane }] : [];
  });

/** Since 29.8, Docker publishes a port of the routing mesh like a container's: it must be free, and gets a docker-proxy. */
export const proxiesMeshPorts = ({ engineVersion }: NetworkServer): boolean =>
  !!engineVersion && compareVersions(engineVersion, '29.8.0') >= 0;

/** The port in use for which Docker has left the whole service out of the server's routing mesh, if there is one. */
export function conflictingPortOf(
  server: NetworkServer,
  service: NetworkService,
  { swarm, findings }: ProbeRound,
): number | undefined {
  const { dataPlane, hostListeners } = findings.get(server.id) ?? {};
  const { port } = service.ports?.find((each) => each.mode === 'ingress' && hostListeners?.includes(each.port)) ?? {};
  if (port === undefined || !dataPlane?.hasIpvs || !proxiesMeshPorts(server)) return undefined;
  return virtualServiceOf(dataPlane, ingressOf(swarm) ?? '', service) ? undefined : port;
}

/** The tasks that every server should know by now. None while the service is being updated. */
export const settledTasks = ({ isUpdating, tasks }: NetworkService, now: number): NetworkService['tasks'] =>
  isUpdating ? [] : tasks.filter(({ since }) => now - since >= SETTLED_MS);

/** The host's rules, unless Docker writes its rules where `iptables` does not show them. */
export const trustedFirewall = ({ firewall, loadBalancers }: DataPlane): HostFirewall | undefined =>
  loadBalancers.some(({ hasRules }) => hasRules) ? firewall : undefined;

/** The IPVS service behind a service's virtual IP on a network. Undefined if Docker has not created it. */
export const virtualServiceOf = (
  { loadBalancers }: DataPlane,
  network: string,
  { virtualIps }: NetworkService,
): VirtualService | undefined =>
  loadBalancers
    .find((balancer) => balancer.network === network)
    ?.services.find(({ virtualIp }) => virtualIp === virtualIps?.[network]);

export const ingressOf = ({ networks }: SwarmNetworks): string | undefined =>
  networks.find(({ isIngress }) => isIngress)?.id;

/**
 * In percent of the table. Above `low`, a burst of connections fills it. The kernel evicts entries from a full table as it
 * drops packets, so the count stays just below the limit.
 */
export const CONNTRACK_PERCENT = { low: 80, full: 98 } as const;

export function conntrackLevelOf(findings: NetworkFindings | undefined): 'normal' | 'low' | 'full' {
  const { count = 0, max = Number.POSITIVE_INFINITY } = findings?.conntrack ?? {};
  if (count * 100 >= max * CONNTRACK_PERCENT.full) return 'full';
  return count * 100 >= max * CONNTRACK_PERCENT.low ? 'low' : 'normal';
}

export const isConntrackFull = (findings: NetworkFindings | undefined): boolean =>
  conntrackLevelOf(findings) === 'full';
