import { ON_SERVER } from '../../../model/commands.ts';
import { isPublic } from '../../../model/hosts/public-address.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Docker listens on all addresses, so a swarm on a private network is exposed too. A provider's firewall is invisible
 * from the servers, so this recognizes only the rules of its own command.
 */
export function checkExposure({ swarm: { members, init }, servers }: SwarmInspection): readonly SwarmFinding[] {
  const addresses = members.flatMap(({ address }) => address ?? []);
  const port = init.dataPathPort || 4789;
  const swarmPorts = ['2377/tcp', '7946/tcp', '7946/udp', `${port}/udp`];
  const exposed = members.flatMap(({ id, hostname, address }) => {
    const { addresses: own = [], network } = servers.find(({ node }) => node === id) ?? {};
    const limit = network?.dataPlane?.swarmPortLimit;
    // The address of a removed server may belong to somebody else by now.
    const isLimited =
      limit?.sources.every((source) => addresses.includes(source)) &&
      swarmPorts.every((each) => limit.ports.includes(each));
    return !isLimited && [...own, ...(address ? [address] : [])].some(isPublic) ? hostname : [];
  });
  if (exposed.length === 0) return [];
  return [
    {
      check: 'network',
      level: 'warning',
      saw: `the swarm listens on a public address on ${formatList(exposed)}, and skep cannot check whether a firewall protects its ports`,
      effect: `UDP ${port} is unauthenticated: whoever reaches it can send packets to your containers.`,
      remediations: [
        {
          description: "unless a firewall already limits the swarm's ports to its servers, run as root on each of them",
          command: ON_SERVER.limitSwarmPorts(addresses, port),
        },
      ],
    },
  ];
}
