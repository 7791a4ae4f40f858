import { isPublic } from '../hosts/public-address.ts';
import type { NodeId } from '../ids.ts';
import type { DataPlane } from '../network/data-plane.ts';
import type { NetworkFindings, SwarmNetworks } from '../network.ts';

/** What the network probes reveal about a swarm's exposure to the internet. */
export interface SwarmExposure {
  /** The servers for which `hasOpenSwarmPorts` is true. */
  readonly openServers: readonly NodeId[];
  /** For those of them whose rules cover every swarm port: the addresses that they admit, which may be of future members. */
  readonly admitted?: Readonly<Record<string, readonly string[]>>;
  /** The names of the overlay networks in use whose traffic can reach or leave a public address in cleartext. */
  readonly unencryptedNetworks: readonly string[];
}

/**
 * Docker listens on all addresses, so a swarm on a private network is exposed too. A provider's firewall is invisible
 * from the servers, so this recognizes only the rules of skep's own command.
 * @param own the addresses of the server
 * @param members the swarm addresses of all servers
 */
export function hasOpenSwarmPorts(
  own: readonly string[],
  limit: DataPlane['swarmPortLimit'],
  members: readonly string[],
  dataPort: number,
): boolean {
  return !limitsSwarmPorts(limit, members, dataPort) && own.some(isPublic);
}

/** Whether the rules admit only members to every swarm port. The address of a removed server may have another owner by now. */
export const limitsSwarmPorts = (
  limit: DataPlane['swarmPortLimit'],
  members: readonly string[],
  dataPort: number,
): boolean =>
  limit?.sources.every((source) => members.includes(source)) === true &&
  ['2377/tcp', '7946/tcp', '7946/udp', `${dataPort}/udp`].every((port) => limit.ports.includes(port));

/** Undefined if nothing is exposed. A server whose rules were not read keeps its `previous` result. */
export function swarmExposureOf(
  { servers, networks, dataPort = 4789 }: SwarmNetworks,
  findings: ReadonlyMap<NodeId, NetworkFindings>,
  previous?: SwarmExposure,
): SwarmExposure | undefined {
  const members = servers.flatMap(({ address }) => address ?? []);
  const openServers = servers.flatMap(({ id, address }) => {
    const { dataPlane } = findings.get(id) ?? {};
    if (!dataPlane?.firewall) return previous?.openServers.includes(id) ? id : [];
    const own = [address ?? [], dataPlane.publicAddresses ?? []].flat();
    return hasOpenSwarmPorts(own, dataPlane.swarmPortLimit, members, dataPort) ? id : [];
  });
  const admitted = openServers.flatMap((id) => {
    const { firewall, swarmPortLimit: limit } = findings.get(id)?.dataPlane ?? {};
    const sources = firewall
      ? limit && limitsSwarmPorts(limit, limit.sources, dataPort) && limit.sources
      : previous?.admitted?.[id];
    return sources ? [[id, sources] as const] : [];
  });
  const endpoints = servers.flatMap(({ id, address }) => findings.get(id)?.dataAddress ?? address ?? []);
  // The ingress network carries requests as they arrived from the internet.
  const unencryptedNetworks = (crossesPublicNetwork(endpoints) ? networks : [])
    .filter(({ isIngress, isEncrypted, used }) => !isIngress && !isEncrypted && used.tasks > 0)
    .map(({ name }) => name);
  if (openServers.length + unencryptedNetworks.length === 0) return undefined;
  return {
    openServers: openServers.sort(),
    ...(admitted.length > 0 && { admitted: Object.fromEntries(admitted) }),
    unencryptedNetworks: unencryptedNetworks.sort(),
  };
}

/** @param addresses one for each server */
export const crossesPublicNetwork = (addresses: readonly string[]): boolean =>
  addresses.length > 1 && addresses.some(isPublic);
