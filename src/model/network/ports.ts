import { ON_SERVER, REMEDIATION_COMMANDS, UNNAMED_CLUSTER } from '../commands.ts';
import type { NodeId } from '../ids.ts';
import type {
  NetworkFault,
  NetworkService,
  PortProbeResult,
  PortStatus,
  PublishedPort,
  SwarmNetworks,
} from '../network.ts';
import { formatList } from './detect-faults.ts';
import { conflictingPortOf, type ProbeRound, proxiesMeshPorts, settledTasks, trustedFirewall } from './server-state.ts';

/** Limits the packets for a service that publishes a large range. */
const MAX_PROBED_PORTS_PER_SERVICE = 32;

/** The ports that should answer on a server. In host mode, those are only the ports of its own tasks. */
export function portsToProbe(
  server: NodeId,
  { services }: SwarmNetworks,
): readonly (PublishedPort & { readonly service: NetworkService })[] {
  return services.flatMap((service) => {
    const { ports = [], tasks, isProbeDisabled } = service;
    if (isProbeDisabled || tasks.length === 0) return [];
    return ports
      .slice(0, MAX_PROBED_PORTS_PER_SERVICE)
      .filter(({ mode }) => mode === 'ingress' || tasks.some((task) => task.server === server))
      .map((port) => ({ ...port, service }));
  });
}

/** A reply from a task passes the host, and in the routing mesh also `ingress_sbox`. */
const HOPS_TO_TASK = { host: 1, ingress: 2 } as const;

/** `refused`: a task rejected the connection. `blocked`: the request reached no task. */
type Outcome = 'answered' | 'refused' | 'blocked' | 'unknown';

function outcomeOf({ reply, hops }: PortProbeResult, { mode }: PublishedPort, hasHostRules: boolean): Outcome {
  if (reply === 'none') return 'blocked';
  if (hops >= HOPS_TO_TASK[mode]) return reply === 'accepted' ? 'answered' : 'refused';
  if (reply === 'reset') return 'blocked';
  // The host itself accepted. In host mode that is a task on the host's network, unless Docker's rules are missing. In
  // the routing mesh it is the socket with which Docker reserves the port, or a router has rewritten the TTL.
  return mode === 'host' && hasHostRules ? 'answered' : 'unknown';
}

/** Returns a lookup of what the probes from other servers found on a server's port. */
export function portOutcomesIn({ findings }: ProbeRound): (server: NodeId, port: PublishedPort) => readonly Outcome[] {
  const resultsByTarget = groupBy(
    [...findings.values()].flatMap(({ ports = [] }) => ports),
    resultKey,
  );
  return (server, published) => {
    const dataPlane = findings.get(server)?.dataPlane;
    const hasHostRules = (dataPlane && trustedFirewall(dataPlane))?.translatesHostPorts !== false;
    const probes = resultsByTarget.get(resultKey({ to: server, port: published.port })) ?? [];
    return probes.map((result) => outcomeOf(result, published, hasHostRules));
  };
}

/**
 * Combines the port probes of all servers. A port that fails although no fault explains it gives a notice, because an
 * operator may have closed it on purpose. Pure.
 *
 * @param explanationFor returns the fault that explains a failing port, if there is one
 */
export function evaluatePorts(
  round: ProbeRound,
  explanationFor: (server: NodeId, port: PublishedPort) => NetworkFault | undefined,
): { readonly ports: readonly PortStatus[]; readonly notices: readonly NetworkFault[] } {
  const { swarm, findings, now, answeredPorts } = round;
  const outcomesOf = portOutcomesIn(round);
  const ports = swarm.servers.flatMap((host) =>
    portsToProbe(host.id, swarm).flatMap(({ service, ...published }): readonly PortStatus[] => {
      const server = host.id;
      const dataPlane = findings.get(server)?.dataPlane;
      const outcomes = outcomesOf(server, published);
      const status = { ...published, service: { id: service.id, name: service.name }, server };
      if (outcomes.includes('answered')) return [{ ...status, isAnswering: true }];
      const explanation = outcomes.length > 0 ? explanationFor(server, published) : undefined;
      const mayBeProxied = explanation?.kind === 'FirewallRulesMissing' && proxiesMeshPorts(host);
      if ((!explanation || mayBeProxied) && outcomes.every((outcome) => outcome === 'unknown')) return [];
      const tasks = settledTasks(service, now).filter((task) => published.mode === 'ingress' || task.server === server);
      const kind = outcomes.includes('refused') ? 'PortNotListening' : 'PortFiltered';
      const cause = explanation?.key ?? `${kind} ${service.id} ${published.port}`;
      const isSettled = tasks.length > 0 && dataPlane !== undefined && !findings.get(server)?.isBusy;
      return [{ ...status, isAnswering: false, ...((explanation || isSettled) && { cause }) }];
    }),
  );
  const unexplained = ports.filter(({ cause }) => cause?.startsWith('Port'));
  const notices = [...groupBy(unexplained, ({ cause = '' }) => cause)].flatMap(([key, group]) =>
    noticeFor(key, group, round).map((notice): NetworkFault => {
      const [portKey = ''] = group.map(portKeyOf);
      const isLost =
        answeredPorts?.includes(portKey) &&
        !ports.some((status) => status.isAnswering && portKeyOf(status) === portKey);
      return isLost
        ? { ...notice, kind: 'PortLost', saw: `${notice.saw}. It answered earlier, and now answers on no server` }
        : notice;
    }),
  );
  return { ports, notices };
}

const portKeyOf = ({ service, port }: Pick<PortStatus, 'service' | 'port'>): string => `${service.id} ${port}`;

/** The ports that have ever answered, after a round with these results. Forgets those that are no longer probed. */
export const answeredPortsAfter = ({ swarm, answeredPorts = [] }: ProbeRound, results: readonly PortStatus[]) => {
  const answered = new Set([...answeredPorts, ...results.filter(({ isAnswering }) => isAnswering).map(portKeyOf)]);
  return swarm.services
    .flatMap(({ ports = [], ...service }) =>
      service.isProbeDisabled ? [] : ports.map(({ port }) => portKeyOf({ service, port })),
    )
    .filter((key) => answered.has(key))
    .sort();
};

/** Before 29.8, Docker publishes an ingress port even if it is in use on a server, and then diverts its clients. Pure. */
export const detectShadowedPorts = (round: ProbeRound): readonly NetworkFault[] =>
  round.swarm.services.flatMap((service) =>
    (service.ports ?? []).flatMap(({ port, mode }): readonly NetworkFault[] => {
      const { id, name } = service;
      const servers = round.swarm.servers.filter(
        (server) =>
          round.findings.get(server.id)?.hostListeners?.includes(port) && !conflictingPortOf(server, service, round),
      );
      if (mode !== 'ingress' || servers.length === 0) return [];
      const names = formatList(servers.map((server) => server.name).sort());
      return [
        {
          kind: 'PortShadowed',
          key: `PortShadowed ${id} ${port}`,
          servers: servers.map((server) => server.id).sort(),
          service: { id, name },
          saw: `a process on ${names} listens on port ${port}, but the routing mesh sends that port's clients to ${name}`,
          effect: 'Clients on other hosts no longer reach that process.',
          fixes: [{ description: `publish another port for ${name}, or stop that process or move it to another port` }],
        },
      ];
    }),
  );

const resultKey = ({ to, port }: Pick<PortProbeResult, 'to' | 'port'>): string => `${to} ${port}`;

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): ReadonlyMap<string, readonly T[]> {
  const groups = new Map<string, readonly T[]>();
  for (const item of items) groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item]);
  return groups;
}

function noticeFor(key: string, group: readonly PortStatus[], round: ProbeRound): readonly NetworkFault[] {
  const [first] = group;
  if (!first) return [];
  const { port, service } = first;
  const servers = group.map(({ server }) => server).sort();
  const nameOf = (server: NodeId): string => round.swarm.servers.find(({ id }) => id === server)?.name ?? server;
  const names = formatList(servers.map(nameOf).sort());
  const common = { key, servers, service, ports: [port] };
  const optOut = {
    description: 'if this is intended, stop probing the service',
    command: REMEDIATION_COMMANDS.stopProbing(UNNAMED_CLUSTER, service.name),
  };
  if (key.startsWith('PortNotListening'))
    return [
      {
        ...common,
        kind: 'PortNotListening',
        saw: `the tasks of ${service.name} refuse connections to port ${port} through ${names}: nothing listens on its target port`,
        effect: 'Clients get "connection refused".',
        fixes: [{ description: 'correct the target port, or have the application listen on 0.0.0.0' }, optOut],
      },
    ];
  const rules = servers.flatMap((on) => {
    const rule = round.findings.get(on)?.dataPlane?.firewall?.blockingRules.find((text) => namesPort(text, first));
    return rule === undefined ? [] : [{ on, rule }];
  });
  const cause =
    rules.length === servers.length
      ? 'a rule in the iptables chain DOCKER-USER blocks it'
      : 'a host or provider firewall probably blocks it';
  return [
    {
      ...common,
      kind: 'PortFiltered',
      saw: `port ${port} (${service.name}) on ${names} does not answer other servers: ${cause}`,
      effect: 'Clients that the firewall treats the same way cannot connect.',
      fixes: [
        optOut,
        // A rule that selects clients is an access policy, and deleting it would admit everyone.
        ...rules
          .filter(({ rule }) => !/(^| )-[si] /.test(rule))
          .map(({ on, rule }) => ({
            description: 'if the port should be open to everyone, delete the rule',
            command: ON_SERVER.deleteUserRule(rule),
            on,
          })),
        { description: `to have it probed, allow TCP ${port} from the other servers` },
      ],
    },
  ];
}

/** Whether a rule selects exactly this destination port, before or after DNAT. Deleting a wider rule would open more. */
const namesPort = (rule: string, { port, targetPort = port }: PublishedPort): boolean =>
  new RegExp(`(?<!! )--(dport ${targetPort}|ctorigdstport ${port})( |$)`).test(rule);
