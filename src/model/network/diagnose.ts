import { ON_SERVER } from '../commands.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault, NetworkFindings, PortStatus } from '../network.ts';
import { detectBalancerFaults } from './detect-balancer-faults.ts';
import { detectNetworkFaults, formatList } from './detect-faults.ts';
import { detectFirewallFaults } from './detect-firewall-faults.ts';
import { detectConntrackFaults, detectReversePathDrops, detectSilentServers } from './detect-server-faults.ts';
import { detectSubnetOverlaps } from './detect-subnet-overlaps.ts';
import { detectShadowedPorts, evaluatePorts } from './ports.ts';
import { ingressOf, isConntrackFull, type ProbeRound } from './server-state.ts';
import { markIfUnverified } from './unverified-faults.ts';

/** The result of one round of probes. No fault in it is confirmed yet. */
export interface Diagnosis {
  readonly faults: readonly NetworkFault[];
  readonly ports: readonly PortStatus[];
}

/** Turns one round of probes into faults, and omits those that are only a symptom of another. Pure. */
export function diagnoseNetwork(probed: ProbeRound): Diagnosis {
  const conntrack = detectConntrackFaults(probed);
  const round = withoutDroppedProbes(probed);
  const overlaps = detectSubnetOverlaps(round);
  const verify = (fault: NetworkFault): NetworkFault => markIfUnverified(fault, round);
  const firewall = detectFirewallFaults(round).map(verify);
  const unencrypted = firewall.flatMap(({ kind, servers, isUnverified }) =>
    kind === 'TrafficUnencrypted' && !isUnverified ? servers : [],
  );
  const overlay = detectNetworkFaults(withoutExplainedPaths(round, unencrypted), round.swarm).map(verify);
  const dropsPackets = ({ kind }: NetworkFault): boolean => kind === 'PacketsLost' || kind === 'ConnectionsLost';
  const balancers = detectBalancerFaults(round, (server, service, taskServer) =>
    overlay.some((fault) =>
      dropsPackets(fault)
        ? fault.servers.includes(server) || fault.servers.includes(taskServer)
        : fault.kind === 'NameLost' && fault.service?.id === service && fault.servers.includes(server),
    ),
  ).map(verify);
  const ingress = ingressOf(round.swarm);
  const cutsMesh = (fault: NetworkFault, server: NodeId): boolean =>
    dropsPackets(fault) || (fault.entries ?? []).some(({ on, network }) => on === server && network === ingress);
  const { ports, notices } = evaluatePorts(
    round,
    (server, { port, mode }) =>
      [...conntrack, ...firewall, ...balancers].find(
        ({ servers, ports = [], isUnverified }) => !isUnverified && servers.includes(server) && ports.includes(port),
      ) ??
      (mode === 'ingress'
        ? (overlay.find((fault) => !fault.isUnverified && cutsMesh(fault, server)) ??
          overlaps.find(({ ports = [] }) => ports.includes(port)))
        : undefined),
  );
  const faults = [...conntrack, ...firewall, ...overlay, ...balancers, ...detectSilentServers(round, overlay)];
  const ofClients = [...detectShadowedPorts(round), ...detectReversePathDrops(round)];
  return { faults: [...faults, ...overlaps, ...notices, ...ofClients, ...leftoverEntries(round)], ports };
}

/** A full conntrack table drops every new connection from and to its server, so those probes show no other fault. */
function withoutDroppedProbes(round: ProbeRound): ProbeRound {
  const isFull = (server: NodeId): boolean => isConntrackFull(round.findings.get(server));
  const findings = [...round.findings].map(([from, result]): [NodeId, NetworkFindings] => {
    const ways = result.ways.filter(({ to, is }) => is === 'open' || !(isFull(from) || isFull(to)));
    if (isFull(from)) return [from, { ...result, ways, names: [], entries: [], ports: [], withoutGossip: [] }];
    return [from, { ...result, ways }];
  });
  return { ...round, findings: new Map(findings) };
}

/** Removes failed paths to overloaded servers, and encrypted paths of servers that send cleartext. */
function withoutExplainedPaths(
  { swarm, findings }: ProbeRound,
  unencrypted: readonly NodeId[],
): ReadonlyMap<NodeId, NetworkFindings> {
  const encrypted = swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted ? id : []));
  return new Map(
    [...findings].map(([from, result]) => {
      const ways = result.ways.filter(({ to, network, is }) => {
        if (is === 'open') return true;
        const isCleartext = encrypted.includes(network) && (unencrypted.includes(from) || unencrypted.includes(to));
        return !isCleartext && !findings.get(to)?.isBusy;
      });
      return [from, { ...result, ways }];
    }),
  );
}

/**
 * Docker deletes only the neighbor entries that it wrote. Docker 29 also refuses to replace an entry, so a repaired one
 * that outlives its task makes the next task with that address unreachable.
 */
function leftoverEntries({ swarm, findings }: ProbeRound): readonly NetworkFault[] {
  const inUse = [
    ...swarm.services.flatMap(({ tasks, startingAddresses = [] }) => [
      ...tasks.map(({ addresses }) => addresses),
      ...startingAddresses,
    ]),
    ...[...findings.values()].map(({ addresses }) => addresses),
  ];
  return swarm.servers.flatMap(({ id, name }): readonly NetworkFault[] => {
    const leftovers = (findings.get(id)?.repairedEntries ?? []).filter(
      ({ network, address }) => !inUse.some((addresses) => addresses[network] === address),
    );
    if (leftovers.length === 0) return [];
    const commands = leftovers.map(({ namespace, address }) => ON_SERVER.removeEntry(namespace, address));
    return [
      {
        kind: 'LeftoverEntry',
        key: `LeftoverEntry ${id}`,
        servers: [id],
        saw: `${name} still has a repaired neighbor entry for ${formatList(leftovers.map(({ address }) => address).sort())}, whose task has stopped`,
        effect: `With Docker 29, ${name} cannot reach the next task that gets this address.`,
        fixes: commands.map((command, index) => ({
          description: index === 0 ? 'delete the entry (no downtime)' : '',
          command,
          on: id,
        })),
        repair: commands,
      },
    ];
  });
}
