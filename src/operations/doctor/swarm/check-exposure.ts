import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { ON_SERVER } from '../../../model/commands.ts';
import { isExposureMuted } from '../../../model/exposure/mutes.ts';
import { exposureNotices } from '../../../model/exposure/notices.ts';
import { hasOpenSwarmPorts, swarmExposureOf } from '../../../model/exposure/swarm-exposure.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { SwarmFinding } from './finding.ts';

/** Also warns about a server whose rules could not be read. */
export function checkExposure(
  { swarm: { members, init }, servers }: SwarmInspection,
  cluster: ClusterSpec | null = null,
): readonly SwarmFinding[] {
  if (isExposureMuted('SwarmPortsOpen', undefined, cluster?.spec.alerts?.mute)) return [];
  // Rules without a declared server would block its join.
  const addresses = [
    ...new Set([...members, ...(cluster?.spec.hosts?.machines ?? [])].flatMap(({ address }) => address ?? [])),
  ];
  const port = init.dataPathPort || 4789;
  const exposed = members.flatMap(({ id, hostname, address }) => {
    const { addresses: own = [], network } = servers.find(({ node }) => node === id) ?? {};
    const limit = network?.dataPlane?.swarmPortLimit;
    return hasOpenSwarmPorts([own, address ?? []].flat(), limit, addresses, port) ? hostname : [];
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

/** Published databases and unencrypted traffic, as the status of a managed cluster reports them. */
export function checkServiceExposure(
  { swarm, networks, servers }: SwarmInspection,
  cluster: ClusterSpec,
): readonly SwarmFinding[] {
  const findings = new Map(servers.flatMap(({ node, network }) => (network ? [[node, network] as const] : [])));
  return exposureNotices(cluster, swarm, swarmExposureOf(networks, findings))
    .filter(
      ({ kind, subject }) =>
        kind !== 'SwarmPortsOpen' && !isExposureMuted(kind, subject?.name, cluster.spec.alerts?.mute),
    )
    .map(({ what, cure }) => ({
      check: 'network',
      level: 'warning',
      saw: what,
      remediations: [{ description: cure }],
    }));
}
