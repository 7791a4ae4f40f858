import type { NodeId } from '../ids.ts';
import type { NetworkFindings, SwarmNetworks } from '../network.ts';

/** Adds the data path address of each server that has reported whether it has a separate one. */
export function withDataAddresses(
  networks: SwarmNetworks,
  findings: ReadonlyMap<NodeId, Pick<NetworkFindings, 'dataAddress'>>,
): SwarmNetworks {
  const servers = networks.servers.map((server) => {
    const reported = findings.get(server.id)?.dataAddress;
    const dataAddress = reported === null ? server.address : reported;
    return dataAddress ? { ...server, dataAddress } : server;
  });
  return { ...networks, servers };
}
