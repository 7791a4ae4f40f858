import { ON_SERVER, REMEDIATION_COMMANDS } from '../commands.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault, SwarmNetworks } from '../network.ts';
import { DATA_PORT, listed } from './detect-faults.ts';

/** A manual remediation, such as `restart its tasks, one after the other`. */
export interface NetworkRemediation {
  /** Empty if the previous description also covers this command. */
  readonly to: string;
  /** The command to run, if there is one. */
  readonly type?: string;
  /** The server to run it on. If omitted, the controller's host or any manager. */
  readonly on?: NodeId;
}

/** The port on which servers exchange DNS records and addresses. */
const GOSSIP_PORT = 7946;
/** The maximum number of similar commands per fault. More would not help. */
const MAX_COMMANDS_PER_FAULT = 3;

/**
 * The remediations for a fault, least disruptive first.
 * @param homeOf returns the server that has a service's data, or null if the service can start anywhere
 */
export function networkRemediationsOf(
  { kind, servers, service, entries = [], carries, isGossipLost }: NetworkFault,
  { servers: all, networks, dataPort = DATA_PORT }: SwarmNetworks,
  homeOf: (service: string) => string | null = () => null,
): readonly NetworkRemediation[] {
  switch (kind) {
    case 'PacketsLost': {
      const others = (on: NodeId, port: number): readonly string[] =>
        all.flatMap(({ id, address, dataAddress, isReady }) =>
          id !== on && isReady ? ((port === dataPort ? dataAddress : null) ?? address ?? []) : [],
        );
      const unknown = all.flatMap(({ name, dataAddress, isReady }) => (isReady && !dataAddress ? [name] : []));
      const caveat = `the data path address of ${listed(unknown)} is unknown: if the swarm uses --data-path-addr, allow those addresses instead`;
      const ports = [
        [dataPort, 'udp'] as const,
        ...(isGossipLost
          ? ([
              [GOSSIP_PORT, 'tcp'],
              [GOSSIP_PORT, 'udp'],
            ] as const)
          : []),
      ];
      const local = (servers.length > MAX_COMMANDS_PER_FAULT ? [] : servers).flatMap((on) =>
        ports.map(([port, protocol], i): NetworkRemediation => {
          const type = ON_SERVER.openPort(port, protocol, others(on, port));
          return { to: i > 0 ? '' : 'allow the traffic until the next restart', type, on };
        }),
      );
      const forGood = `permanently open UDP ${dataPort}, and TCP and UDP ${GOSSIP_PORT}, between the servers, in both the host and provider firewalls`;
      return [
        ...local,
        ...(local.length > 0 && unknown.length > 0 ? [{ to: caveat }] : []),
        { to: local.length > 0 ? `then ${forGood}` : forGood },
      ];
    }
    case 'EncryptedLost':
      return [{ to: 'load the esp4 kernel module on these servers, and allow IP protocol 50 (ESP) between them' }];
    case 'ConnectionsLost':
      return [
        {
          to: 'disable checksum offload on each server, for the interface that carries swarm traffic: ethtool -K INTERFACE tx off',
        },
      ];
    case 'PacketsTooLarge': {
      // The probes run on the ingress network, so the fault stays until that is recreated too.
      const ingress = networks.flatMap(({ name, isIngress }) => (isIngress ? [name] : []));
      const named = listed([
        ...ingress,
        ...networks.flatMap(({ name, isIngress }) => (isIngress ? [] : [name])).sort(),
      ]);
      const option = `--opt com.docker.network.driver.mtu=${carries ?? 'SIZE'}`;
      return [
        { to: 'raise the MTU between the servers to 1500 bytes' },
        { to: `or remove and recreate ${named} with ${option}: the MTU of an existing network cannot be changed` },
        ...ingress.map((name) => ({
          to: `${name} also needs --ingress, and can be removed only while no service publishes a port through it`,
        })),
      ];
    }
    case 'WayLost':
      return entries
        .slice(0, MAX_COMMANDS_PER_FAULT)
        .flatMap(({ address, server, on, is, namespace }): readonly NetworkRemediation[] => {
          if (namespace === undefined) return [];
          const via = all.find(({ id }) => id === server)?.dataAddress;
          if (via === undefined)
            return [
              { to: `restart the task with the address ${address}: the data path address of its server is unknown` },
            ];
          const way = {
            to: 'restore the FDB entry (no downtime)',
            type: ON_SERVER.restoreWay(namespace, address, via),
            on,
          };
          const neighbour = {
            to: 'first restore the neighbor entry',
            type: ON_SERVER.restoreNeighbour(namespace, address),
            on,
          };
          return is === 'no-neighbour' ? [neighbour, way] : [way];
        });
    case 'NameLost': {
      if (!service) return [];
      const home = homeOf(service.id);
      const restart = {
        to: "restart the service's tasks one at a time",
        type: REMEDIATION_COMMANDS.startAnew(service.name),
      };
      return home === null
        ? [restart]
        : [
            {
              to: `first pin the service to ${home}, where its data is`,
              type: REMEDIATION_COMMANDS.bindToNode(service.name, home),
            },
            restart,
          ];
    }
  }
}
