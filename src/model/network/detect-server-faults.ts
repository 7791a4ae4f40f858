import { ON_SERVER } from '../commands.ts';
import { GOSSIP_PORT, isPathFault, type NetworkFault, type NetworkServer } from '../network.ts';
import { conntrackLevelOf, isConntrackFull, type ProbeRound } from './server-state.ts';

/** Finds servers that drop connections on all ports. Pure. */

/** The kernel's default for a server with more than 4 GB of memory. An entry takes about 300 bytes. */
const MIN_SUGGESTED_ENTRIES = 262_144;

export const detectConntrackFaults = (round: ProbeRound): readonly NetworkFault[] =>
  round.swarm.servers.flatMap(({ id, name }): readonly NetworkFault[] => {
    const findings = round.findings.get(id);
    const conntrack = findings?.conntrack;
    const level = conntrackLevelOf(findings);
    if (!conntrack || level === 'normal') return [];
    const table = `the connection tracking (conntrack) table of ${name}, which has ${conntrack.max} entries,`;
    const fixes = [
      {
        description: 'enlarge the table (no downtime)',
        command: ON_SERVER.resizeConntrack(Math.max(conntrack.max * 2, MIN_SUGGESTED_ENTRIES)),
        on: id,
      },
      { description: 'then make the setting permanent in /etc/sysctl.d, and find out what opens so many connections' },
    ];
    const common = { servers: [id], fixes };
    if (level === 'low') {
      const effect = 'Once it is full, the kernel drops new connections.';
      return [{ ...common, kind: 'ConntrackLow', key: `ConntrackLow ${id}`, saw: `${table} is nearly full`, effect }];
    }
    return [
      {
        ...common,
        kind: 'ConntrackFull',
        key: `ConntrackFull ${id}`,
        ports: round.swarm.services.flatMap(({ ports = [] }) => ports.map(({ port }) => port)),
        saw: `${table} is full, so the kernel drops new connections`,
        effect: `New connections to ${name} and its tasks time out, SSH included. Established ones continue.`,
      },
    ];
  });

/** Finds servers on which strict reverse path filtering keeps dropping packets. Probes between servers cannot show that. */
export const detectReversePathDrops = ({ swarm, findings, previousFindings }: ProbeRound): readonly NetworkFault[] =>
  swarm.servers.flatMap(({ id, name }): readonly NetworkFault[] => {
    const [before, now] = [previousFindings, findings].map((round) => round?.get(id)?.dataPlane?.reversePathDrops);
    if (before === undefined || now === undefined || now <= before) return [];
    return [
      {
        kind: 'ReversePathDrops',
        key: `ReversePathDrops ${id}`,
        servers: [id],
        saw: `strict reverse path filtering (rp_filter=1) on ${name} keeps dropping packets, because the route to their sender uses another interface`,
        effect: `Clients with such an asymmetric route cannot connect to ${name}.`,
        fixes: [
          { description: 'use loose filtering (no downtime)', command: ON_SERVER.loosenReversePathFilter(), on: id },
          { description: 'then make the setting permanent in /etc/sysctl.d, or correct the routes' },
        ],
      },
    ];
  });

/**
 * Finds Ready servers whose gossip port answers no other server. Their published ports have no results, and that must not
 * look healthy.
 * @param overlayFaults the faults that already explain a silent server
 */
export function detectSilentServers(
  round: ProbeRound,
  overlayFaults: readonly NetworkFault[],
): readonly NetworkFault[] {
  const results = [...round.findings.values()];
  return round.swarm.servers.flatMap((server): readonly NetworkFault[] => {
    const { id } = server;
    const own = round.findings.get(id);
    const failures = results.flatMap(({ withoutGossip = [], isBusy }) =>
      isBusy ? [] : withoutGossip.filter(({ to }) => to === id),
    );
    const hasAnswered = results.some(({ ports = [] }) => ports.some(({ to }) => to === id));
    const isExplained =
      own?.isBusy ||
      isConntrackFull(own) ||
      overlayFaults.some((fault) => isPathFault(fault) && fault.servers.includes(id));
    if (failures.length === 0 || hasAnswered || isExplained) return [];
    const isReachable =
      failures.some(({ hasOtherReplies }) => hasOtherReplies) ||
      results.some(({ ways }) => ways.some(({ to, is }) => to === id && is === 'open'));
    return [isReachable ? blockedGossipPort(server, round) : unresponsiveNode(server)];
  });
}

function blockedGossipPort({ id, name }: NetworkServer, { swarm }: ProbeRound): NetworkFault {
  const peers = swarm.servers.flatMap((other) => (other.id === id ? [] : (other.address ?? []))).sort();
  return {
    kind: 'GossipPortBlocked',
    key: `GossipPortBlocked ${id}`,
    servers: [id],
    saw: `TCP ${GOSSIP_PORT} on ${name} does not answer other servers, so its published ports cannot be verified`,
    effect: `Docker synchronizes DNS records and load balancers over this port, so those of ${name} can become stale.`,
    fixes: [
      {
        description: 'open the port until the next reboot',
        command: ON_SERVER.openPort(GOSSIP_PORT, 'tcp', peers),
        on: id,
      },
      { description: `then open TCP and UDP ${GOSSIP_PORT} permanently, in both the host and provider firewalls` },
    ],
  };
}

const unresponsiveNode = ({ id, name }: NetworkServer): NetworkFault => ({
  kind: 'NodeUnresponsive',
  key: `NodeUnresponsive ${id}`,
  servers: [id],
  saw: `Docker lists ${name} as Ready, but it answers other servers neither on a published port nor on TCP ${GOSSIP_PORT}`,
  effect: `Clients probably cannot connect to ${name}, and Docker does not move its tasks.`,
  fixes: [
    {
      description: `at the console of ${name}, check its firewall, and look in the kernel log for a full conntrack table ("table full, dropping packet")`,
    },
  ],
});
