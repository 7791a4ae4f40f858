import { type Network, networkText, overlap, parseNetwork } from '../cluster-spec/network.ts';
import { ON_SERVER } from '../commands.ts';
import type { NetworkFault, NetworkRemediation, OverlayNetwork } from '../network.ts';
import { formatList } from './detect-faults.ts';
import { type InspectedServer, inspectedServers, type ProbeRound } from './server-state.ts';

/**
 * Finds overlay subnets that overlap the servers' own networks. Docker does not check that, and its default of 10.0.0.0/24
 * for the ingress network is also a common private network. Replies to an address in it never leave the overlay. Pure.
 */
export function detectSubnetOverlaps(round: ProbeRound): readonly NetworkFault[] {
  const servers = inspectedServers(round);
  return round.swarm.networks.flatMap((network): readonly NetworkFault[] => {
    const conflicts = servers.flatMap((server) =>
      subnetsOf(network).flatMap((subnet) => conflictsOf(server, subnet).map((local) => ({ server, local }))),
    );
    if (conflicts.length === 0) return [];
    const affected = [...new Set(conflicts.map(({ server }) => server))];
    const locals = formatList([...new Set(conflicts.map(({ local }) => local))].sort());
    const names = formatList(affected.map(({ name }) => name).sort());
    const ports = round.swarm.services.flatMap(({ ports: published = [] }) =>
      published.flatMap(({ port, mode }) => (network.isIngress && mode === 'ingress' ? port : [])),
    );
    const subnets = formatList(network.subnets ?? []);
    return [
      {
        kind: 'SubnetOverlap',
        key: `SubnetOverlap ${network.id}`,
        servers: affected.map(({ id }) => id).sort(),
        ...(ports.length > 0 && { ports }),
        saw: `the subnet ${subnets} of the overlay network ${network.name} overlaps ${locals} in the network of ${names}`,
        effect: network.isIngress
          ? `Clients with an address in ${subnets} cannot connect to ports of the routing mesh.`
          : `Containers on ${network.name} cannot reach hosts with an address in ${subnets}.`,
        fixes: fixesFor(network, freeSubnet(round, servers)),
      },
    ];
  });
}

const subnetsOf = ({ subnets = [] }: OverlayNetwork): readonly Network[] =>
  subnets.flatMap((subnet) => parseNetwork(subnet) ?? []);

/** A wide route through a gateway, such as 10.0.0.0/8 to a VPN, does not show that any host is in the subnet. */
function conflictsOf({ address, dataPlane: { routes = [] } }: InspectedServer, subnet: Network): readonly string[] {
  const routed = routes.flatMap(({ destination, isDirect }) => {
    const route = parseNetwork(destination);
    return route && overlap(route, subnet) && (isDirect || route.prefix >= subnet.prefix) ? [destination] : [];
  });
  const own = parseNetwork(`${address}/32`);
  return routed.length === 0 && address && own && overlap(own, subnet) ? [address] : routed;
}

/** Docker assigns its address pools from the bottom, so these are the least likely to be needed. */
const CANDIDATES = ['10.255', '172.31', '192.168'].flatMap((prefix) =>
  Array.from({ length: 16 }, (_, index) => parseNetwork(`${prefix}.${255 - index}.0/24`) ?? []).flat(),
);

function freeSubnet({ swarm }: ProbeRound, servers: readonly InspectedServer[]): string {
  const routes = servers.flatMap(({ dataPlane }) => dataPlane.routes ?? []);
  const used = [
    ...swarm.networks.flatMap(subnetsOf),
    ...routes.flatMap((route) => parseNetwork(route.destination) ?? []),
  ];
  const free = CANDIDATES.find((candidate) => !used.some((network) => overlap(network, candidate)));
  return free ? networkText(free) : 'SUBNET';
}

const fixesFor = ({ name, isIngress }: OverlayNetwork, subnet: string): readonly NetworkRemediation[] =>
  isIngress
    ? [
        {
          description: `unpublish all ports of the routing mesh, then recreate ${name} on a manager, adding any --opt that it has`,
          command: ON_SERVER.recreateIngress(name, subnet),
        },
        { description: 'then publish the ports again' },
      ]
    : [
        {
          description: `move its services to a new network with a free subnet, such as ${subnet}: in a compose file, set a new name and ipam.config[0].subnet`,
        },
      ];
