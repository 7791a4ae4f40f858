import { ON_SERVER } from '../../../model/commands.ts';
import { isPublic } from '../../../model/hosts/public-address.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Docker listens on all addresses, so a swarm on a private network is exposed too. A provider's firewall is invisible
 * from the servers, so this cannot tell whether the ports are open.
 */
export function checkExposure({ swarm: { members, init }, servers }: SwarmInspection): readonly SwarmFinding[] {
  const addresses = members.flatMap(({ address }) => address ?? []);
  const exposed = members.flatMap(({ id, hostname, address }) => {
    const own = servers.find(({ node }) => node === id)?.addresses ?? [];
    return [...own, ...(address ? [address] : [])].some(isPublic) ? hostname : [];
  });
  if (exposed.length === 0) return [];
  const port = init.dataPathPort || 4789;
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
