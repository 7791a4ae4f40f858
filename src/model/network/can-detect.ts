import type { CheckName } from '../hosts/skipped-check.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault } from '../network.ts';
import { type ProbeRound, trustedFirewall } from './server-state.ts';

/** Whether the round ran the check that finds this fault. A fault must not clear because its check could not run. */
export function canDetect({ kind, servers }: NetworkFault, round: ProbeRound): boolean {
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
      return !servers.some((server) => hasInconclusivePath(server, round));
    case 'WayLost':
      return !servers.some((server) => hasSkipped(server, 'entries', round));
    case 'NameLost':
      return !servers.some((server) => hasSkipped(server, 'names', round));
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
    case 'IpvsUnavailable':
    case 'ForwardingDisabled':
    case 'FirewallFlushesRules':
    case 'VirtualIpsUnsupported':
      return servers.some(hasDataPlane);
    case 'LeftoverEntry':
      return true;
  }
}

const hasSkipped = (server: NodeId, name: CheckName, { findings }: ProbeRound): boolean =>
  findings.get(server)?.unknown?.some(({ check }) => check === name) === true;

/** Whether a path from or to the server has no result, or has failed while one of its ends was overloaded. */
const hasInconclusivePath = (server: NodeId, round: ProbeRound): boolean =>
  hasSkipped(server, 'ways', round) ||
  [...round.findings].some(([from, { ways }]) =>
    ways.some(({ to, is }) => is !== 'open' && (from === server || to === server) && round.findings.get(to)?.isBusy),
  );
