import type { NodeId } from '../ids.ts';
import type { NetworkFault } from '../network.ts';
import { hasUnknownInternals } from '../swarm/engine-releases.ts';
import { portOutcomesIn, portsToProbe } from './ports.ts';
import { ingressOf, type ProbeRound } from './server-state.ts';

/**
 * Any release of Docker may rename its chains or rearrange its tables. On an engine that is newer than skep's recordings, a
 * fault that was inferred from them is therefore only a notice, unless a request has failed too. Pure.
 */
export function markIfUnverified(fault: NetworkFault, round: ProbeRound): NetworkFault {
  const server = round.swarm.servers.find(({ id }) => id === fault.servers[0]);
  if (!server?.engineVersion || !hasUnknownInternals(server.engineVersion)) return fault;
  if (!restsOnInternals(fault, server.id, round) || hasFailedRequest(fault, server.id, round)) return fault;
  return {
    ...fault,
    isUnverified: true,
    // With a key of its own, failed requests must persist for several rounds before they make it an outage.
    key: `${fault.key} unverified`,
    saw: `unverified: ${fault.saw}. skep may misread Docker ${server.engineVersion}, and has seen no request fail, so confirm this before you act`,
    effect: `If it is confirmed: ${fault.effect}`,
  };
}

/** The kinds that are omitted are notices, failed requests or facts of the kernel. */
function restsOnInternals({ kind, repair }: NetworkFault, server: NodeId, { findings }: ProbeRound): boolean {
  const dataPlane = findings.get(server)?.dataPlane;
  switch (kind) {
    case 'FirewallRulesMissing':
    case 'TrafficUnencrypted':
    case 'StaleBackend':
    case 'MissingBackend':
    case 'WayLost':
      return true;
    case 'IpvsUnavailable':
      return dataPlane?.hasIpvs === true || dataPlane?.canLoadIpvs === true;
    // Only the setting in Docker's own namespaces has a repair.
    case 'ForwardingDisabled':
      return repair !== undefined;
    default:
      return false;
  }
}

function hasFailedRequest(
  { kind, ports = [], entries = [] }: NetworkFault,
  server: NodeId,
  round: ProbeRound,
): boolean {
  const { swarm, findings } = round;
  if (findings.get(server)?.isBusy) return false;
  if (kind === 'TrafficUnencrypted') {
    const encrypted = swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted ? id : []));
    return [...findings].some(([from, { ways }]) =>
      ways.some(({ to, network, is }) => is === 'closed' && encrypted.includes(network) && [from, to].includes(server)),
    );
  }
  const cutsMesh = entries.some(({ network }) => network === ingressOf(swarm));
  const outcomesOf = portOutcomesIn(round);
  return portsToProbe(server, swarm)
    .filter(({ port, mode }) => mode === 'ingress' && (cutsMesh || ports.includes(port)))
    .map((port) => outcomesOf(server, port))
    .some((outcomes) => outcomes.includes('blocked') && !outcomes.includes('answered'));
}
