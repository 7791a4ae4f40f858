import { ON_SERVER, REMEDIATION_COMMANDS, UNNAMED_CLUSTER } from '../commands.ts';
import type { NodeId } from '../ids.ts';
import { GOSSIP_PORT, type NetworkFault, type NetworkRemediation, type SwarmNetworks } from '../network.ts';
import { DATA_PORT, formatList } from './detect-faults.ts';

/** The maximum number of similar commands per fault. More would not help. */
const MAX_COMMANDS_PER_FAULT = 3;

/** A restart of Docker lets the swarm reschedule the server's tasks, possibly away from their data. */
export const restartsEngine = ({ fixes = [] }: Pick<NetworkFault, 'fixes'>): boolean =>
  fixes.some(({ command }) => command === ON_SERVER.restartEngine());

/**
 * The remediations for a fault, least disruptive first.
 * @param pinnedNodeOf returns the server that has a service's data, or null if the service can start anywhere
 */
export function networkRemediationsOf(
  { kind, servers, service, entries = [], carries, isGossipLost, fixes }: NetworkFault,
  { servers: allServers, networks, services, dataPort = DATA_PORT }: SwarmNetworks,
  pinnedNodeOf: (service: string) => string | null = () => null,
): readonly NetworkRemediation[] {
  if (fixes) {
    const restarted = restartsEngine({ fixes })
      ? services.filter(({ tasks }) => tasks.some(({ server }) => servers.includes(server)))
      : [];
    const pins = restarted.flatMap(({ id, name }): readonly NetworkRemediation[] => {
      const node = pinnedNodeOf(id);
      return node === null
        ? []
        : [
            {
              description: `first pin ${name} to ${node}, where its data is`,
              command: REMEDIATION_COMMANDS.pinToNode(UNNAMED_CLUSTER, name, node),
            },
          ];
    });
    return [...pins, ...fixes];
  }
  switch (kind) {
    case 'PacketsLost': {
      const peerAddresses = (node: NodeId, port: number): readonly string[] =>
        allServers.flatMap(({ id, address, dataAddress, isReady }) =>
          id !== node && isReady ? ((port === dataPort ? dataAddress : null) ?? address ?? []) : [],
        );
      const unknown = allServers.flatMap(({ name, dataAddress, isReady }) => (isReady && !dataAddress ? [name] : []));
      const caveat = `the data path address of ${formatList(unknown)} is unknown: if the swarm uses --data-path-addr, allow those addresses instead`;
      const ports = [
        [dataPort, 'udp'] as const,
        ...(isGossipLost
          ? ([
              [GOSSIP_PORT, 'tcp'],
              [GOSSIP_PORT, 'udp'],
            ] as const)
          : []),
      ];
      const local = (servers.length > MAX_COMMANDS_PER_FAULT ? [] : servers).flatMap((node) =>
        ports.map(([port, protocol], i): NetworkRemediation => {
          const command = ON_SERVER.openPort(port, protocol, peerAddresses(node, port));
          return { description: i > 0 ? '' : 'allow the traffic until the next restart', command, on: node };
        }),
      );
      const permanentFix = `permanently open UDP ${dataPort}, and TCP and UDP ${GOSSIP_PORT}, between the servers, in both the host and provider firewalls`;
      return [
        ...local,
        ...(local.length > 0 && unknown.length > 0 ? [{ description: caveat }] : []),
        { description: local.length > 0 ? `then ${permanentFix}` : permanentFix },
      ];
    }
    case 'EncryptedLost':
      return [
        ...(servers.length > MAX_COMMANDS_PER_FAULT ? [] : servers).map((on) => {
          const peers = allServers.flatMap(({ id, address, dataAddress }) =>
            id === on ? [] : (dataAddress ?? address ?? []),
          );
          return { description: 'allow ESP until the next restart', command: ON_SERVER.allowEsp(peers), on };
        }),
        { description: 'load the esp4 kernel module on these servers, and allow IP protocol 50 (ESP) between them' },
      ];
    case 'ConnectionsLost':
      return [
        {
          description:
            'disable checksum offload on each server, for the interface that carries swarm traffic: ethtool -K INTERFACE tx off',
        },
      ];
    case 'PacketsTooLarge': {
      // The probes run on the ingress network, so the fault stays until that is recreated too.
      const ingress = networks.flatMap(({ name, isIngress }) => (isIngress ? [name] : []));
      const networkNames = formatList([
        ...ingress,
        ...networks.flatMap(({ name, isIngress }) => (isIngress ? [] : [name])).sort(),
      ]);
      const option = `--opt com.docker.network.driver.mtu=${carries ?? 'SIZE'}`;
      return [
        { description: 'raise the MTU between the servers to 1500 bytes' },
        {
          description: `or remove and recreate ${networkNames} with ${option}: the MTU of an existing network cannot be changed`,
        },
        ...ingress.map((name) => ({
          description: `${name} also needs --ingress, and can be removed only while no service publishes a port through it`,
        })),
      ];
    }
    case 'WayLost':
      return entries
        .slice(0, MAX_COMMANDS_PER_FAULT)
        .flatMap(({ address, server, on, is, namespace }): readonly NetworkRemediation[] => {
          if (namespace === undefined) return [];
          const via = allServers.find(({ id }) => id === server)?.dataAddress;
          if (via === undefined)
            return [
              {
                description: `restart the task with the address ${address}: the data path address of its server is unknown`,
              },
            ];
          const restoreFdb = {
            description: 'restore the FDB entry (no downtime)',
            command: ON_SERVER.restoreFdbEntry(namespace, address, via),
            on,
          };
          const neighbour = {
            description: 'first restore the neighbor entry',
            command: ON_SERVER.restoreNeighbour(namespace, address),
            on,
          };
          return is === 'no-neighbour' ? [neighbour, restoreFdb] : [restoreFdb];
        });
    // Docker registers a new task with the DNS server and the load balancer.
    default: {
      if (!service) return [];
      const pinnedNode = pinnedNodeOf(service.id);
      const restart = {
        description: "restart the service's tasks one at a time",
        command: REMEDIATION_COMMANDS.forceUpdate(UNNAMED_CLUSTER, service.name),
      };
      return pinnedNode === null
        ? [restart]
        : [
            {
              description: `first pin the service to ${pinnedNode}, where its data is`,
              command: REMEDIATION_COMMANDS.pinToNode(UNNAMED_CLUSTER, service.name, pinnedNode),
            },
            restart,
          ];
    }
  }
}
