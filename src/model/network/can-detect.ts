import type { CheckName } from '../hosts/skipped-check.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault } from '../network.ts';
import { type ProbeRound, trustedFirewall } from './server-state.ts';

/** Whether the round ran the check that finds this fault. A fault must not clear because its check could not run. */
export function canDetect(fault: NetworkFault, round: ProbeRound): boolean {
  const { kind, servers, service } = fault;
  const { findings } = round;
  const isBusy = (server: NodeId): boolean => findings.get(server)?.isBusy === true;
  const hasDataPlane = (server: NodeId): boolean => findings.get(server)?.dataPlane !== undefined;
  const hasRules = (server: NodeId): boolean => {
    const dataPlane = findings.get(server)?.dataPlane;
    return dataPlane !== undefined && trustedFirewall(dataPlane) !== undefined;
  };
  switch (kind) {
    case 'PacketsLost':
    case 'EncryptedLost':
    case 'ConnectionsLost':
    case 'PacketsTooLarge':
      return canDetectPathFault(fault, round);
    case 'WayLost':
      return !servers.some((server) => isSkippedAsBusy(server, 'entries', round));
    case 'NameLost':
      return servers.every(
        (server) =>
          !isSkippedAsBusy(server, 'names', round) || findings.get(server)?.resolved?.includes(service?.name ?? ''),
      );
    case 'PortLost':
    case 'PortFiltered':
    case 'PortNotListening':
      return !servers.every(isBusy);
    case 'StaleBackend':
    case 'MissingBackend':
    case 'BackendsIncomplete':
      return servers.some((server) => hasRules(server) && !isBusy(server));
    case 'TrafficUnencrypted':
    case 'FirewallRulesMissing':
      return servers.some(hasRules);
    case 'ConntrackFull':
    case 'ConntrackLow':
      return servers.some((server) => findings.get(server)?.conntrack !== undefined);
    case 'SubnetOverlap':
    case 'PortShadowed':
    case 'IpvsUnavailable':
    case 'ForwardingDisabled':
    case 'FirewallFlushesRules':
    case 'VirtualIpsUnsupported':
      return servers.some(hasDataPlane);
    case 'ReversePathDrops':
      return servers.some((server) => hasDataPlane(server) && round.previousFindings?.get(server)?.dataPlane);
    case 'NodeUnresponsive':
    case 'GossipPortBlocked':
      return !servers.some(isBusy);
    case 'LeftoverEntry':
      return true;
  }
}

const isSkippedAsBusy = (server: NodeId, name: CheckName, { findings }: ProbeRound): boolean =>
  findings.get(server)?.unknown?.some(({ check, reason }) => check === name && reason === 'busy') === true;

/** Failed paths of overloaded servers are discarded, so with such a server only an open path is conclusive. */
function canDetectPathFault({ kind, servers }: NetworkFault, { findings, swarm }: ProbeRound): boolean {
  const isAffected = (...ends: readonly NodeId[]): boolean =>
    servers.length === 1 ? ends.some((end) => servers.includes(end)) : ends.every((end) => servers.includes(end));
  const networks = swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted || kind !== 'EncryptedLost' ? id : []));
  const results = [...findings];
  return (
    networks.length === 0 ||
    !results.some(([server, { isBusy }]) => isBusy && (servers.length === 1 || servers.includes(server))) ||
    results.some(([from, { ways }]) =>
      ways.some(({ to, network, is }) => is === 'open' && networks.includes(network) && isAffected(from, to)),
    )
  );
}
