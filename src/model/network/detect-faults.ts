import type { NodeId } from '../ids.ts';
import type {
  FaultyEntry,
  NetworkFault,
  NetworkFindings,
  NetworkService,
  PathProbeResult,
  SwarmNetworks,
} from '../network.ts';
import { type FaultLocation, localizeFaults, type PathAttempt } from './localize-faults.ts';

/** The default VXLAN port. */
export const DATA_PORT = 4789;
/** The maximum number of names in a sentence. */
const MAX_LISTED_NAMES = 4;

type Findings = ReadonlyMap<NodeId, NetworkFindings>;

/**
 * Turns all servers' probe results into faults, one per cause. Pure. A missing response is not a fault. One round of
 * probes is unreliable, since DNS lags behind tasks and busy servers drop packets, so only faults seen in several
 * rounds count.
 */
export function detectNetworkFaults(findings: Findings, swarm: SwarmNetworks): readonly NetworkFault[] {
  const formatter = createFaultFormatter(swarm);
  const paths = [...findings].flatMap(([from, serverFindings]) =>
    serverFindings.ways.map((path) => ({ from, ...path })),
  );
  const encrypted = new Set(swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted ? id : [])));
  const unencrypted = paths.filter(({ network }) => !encrypted.has(network));

  const closed = localizeFaults(toPathAttempts(unencrypted, ({ is }) => is !== 'closed'));
  const isDisconnected = (a: NodeId, b: NodeId): boolean => closed.some((location) => isBetween(location, a, b));
  const connected = paths.filter(({ from, to }) => !isDisconnected(from, to));
  const pathFaults = [
    ...closed.map((location) => packetsLost(location, findings, formatter)),
    ...localizeFaults(
      toPathAttempts(
        connected.filter((path) => !unencrypted.includes(path)),
        ({ is }) => is !== 'closed',
      ),
    ).map((location) => encryptedLost(location, formatter)),
    ...localizeFaults(toPathAttempts(connected, ({ is }) => is !== 'tcp-lost')).map((location) =>
      connectionsLost(location, formatter),
    ),
    ...packetsTooLarge(connected, encrypted, formatter),
  ];
  return [
    ...pathFaults,
    ...forwardingFaults(findings, isDisconnected, formatter),
    ...dnsFaults(findings, swarm, isDisconnected, formatter),
  ];
}

type ProbedPath = PathProbeResult & { readonly from: NodeId };

const toPathAttempts = (paths: readonly ProbedPath[], isGood: (path: ProbedPath) => boolean): readonly PathAttempt[] =>
  paths.map((path) => ({ from: path.from, to: path.to, isGood: isGood(path) }));

/** Whether this fault explains why `a` cannot reach `b`. */
const isBetween = ({ scope, servers }: FaultLocation, a: NodeId, b: NodeId): boolean =>
  scope === 'pair' ? servers.includes(a) && servers.includes(b) : servers.includes(a) || servers.includes(b);

/** Without gossip, a server soon loses its DNS records and FDB entries. */
const lacksDnsRecords = ({ servers }: FaultLocation, findings: Findings): boolean =>
  servers.some((id) => (findings.get(id)?.names.length ?? 0) > 0);

interface FaultFormatter {
  readonly total: number;
  readonly dataPort: number;
  name(id: NodeId): string;
  names(ids: readonly NodeId[]): string;
  /** Describes where packets are lost. */
  between(location: FaultLocation): string;
  serviceAt(entry: FaultyEntry): { readonly id: string; readonly name: string } | undefined;
}

function createFaultFormatter({ servers, services, dataPort = DATA_PORT }: SwarmNetworks): FaultFormatter {
  const name = (id: NodeId): string => servers.find((server) => server.id === id)?.name ?? id;
  const names = (ids: readonly NodeId[]): string => formatList(ids.map(name).sort());
  const total = servers.filter(({ isReady }) => isReady).length;
  return {
    total,
    dataPort,
    name,
    names,
    between: ({ scope, servers: ids }) =>
      scope === 'pair'
        ? `between ${names(ids)}`
        : ids.length >= total
          ? `between all servers`
          : `between ${names(ids)} and the other servers`,
    serviceAt: ({ network, address }) =>
      services.find(({ tasks }) => tasks.some(({ addresses }) => addresses[network] === address)),
  };
}

/** `a, b and c` */
export function formatList(names: readonly string[]): string {
  const shown =
    names.length > MAX_LISTED_NAMES
      ? [...names.slice(0, MAX_LISTED_NAMES - 1), `${names.length - MAX_LISTED_NAMES + 1} more`]
      : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

const keyOf = (kind: NetworkFault['kind'], subjects: readonly string[]): string => [kind, ...subjects].join(' ');

function packetsLost(
  location: FaultLocation,
  findings: Findings,
  { between, total, dataPort, names }: FaultFormatter,
): NetworkFault {
  const isGossipLost = lacksDnsRecords(location, findings);
  const hasOpenPath = (server: NodeId): boolean =>
    [...findings].some(([from, { ways }]) => ways.some(({ to, is }) => is === 'open' && [from, to].includes(server)));
  const isOnlyPair = location.scope === 'pair' && total > 2 && location.servers.every(hasOpenPath);
  const affected =
    location.scope === 'one'
      ? `on ${names(location.servers)} and those on other servers cannot reach each other`
      : 'on these servers cannot reach each other';
  const ports = isGossipLost ? `UDP ${dataPort}, or TCP and UDP 7946, is blocked` : `UDP ${dataPort} is blocked`;
  const suffix = isOnlyPair ? ', although other servers reach both' : `: ${ports}`;
  return {
    kind: 'PacketsLost',
    key: keyOf('PacketsLost', location.servers),
    servers: location.servers,
    ...(isGossipLost && { isGossipLost }),
    ...(dataPort !== DATA_PORT && { dataPort }),
    saw: `overlay network packets ${between(location)} are dropped${suffix}`,
    effect: `Containers ${affected}: connections time out. Docker reports no errors.`,
  };
}

function encryptedLost(location: FaultLocation, { between }: FaultFormatter): NetworkFault {
  return {
    kind: 'EncryptedLost',
    key: keyOf('EncryptedLost', location.servers),
    servers: location.servers,
    saw: `packets on encrypted networks are dropped ${between(location)}: a kernel lacks the esp4 module, or a firewall blocks IP protocol 50`,
    effect: 'Containers on encrypted networks cannot reach each other across these servers. No error is logged.',
  };
}

function connectionsLost(location: FaultLocation, { between }: FaultFormatter): NetworkFault {
  return {
    kind: 'ConnectionsLost',
    key: keyOf('ConnectionsLost', location.servers),
    servers: location.servers,
    saw: `pings ${between(location)} succeed, but TCP connections fail: a network card's checksum offload corrupts packets`,
    effect: 'DNS and ping work, but all connections between containers across these servers time out.',
  };
}

function packetsTooLarge(
  paths: readonly ProbedPath[],
  encrypted: ReadonlySet<string>,
  { between }: FaultFormatter,
): readonly NetworkFault[] {
  const isGood = ({ is }: ProbedPath): boolean => is !== 'large-lost';
  return localizeFaults(toPathAttempts(paths, isGood)).map((location) => {
    const measured = paths.filter(({ from, to, carries }) => carries !== undefined && isBetween(location, from, to));
    // IPsec adds its own headers, so an encrypted network understates the MTU.
    const unencrypted = measured.filter(({ network }) => !encrypted.has(network));
    const sizes = (unencrypted.length > 0 ? unencrypted : measured).flatMap(({ carries }) => carries ?? []);
    const size =
      sizes.length > 0
        ? `: the underlying network carries overlay packets of ${Math.min(...sizes)} bytes, but Docker sends larger ones`
        : '';
    return {
      kind: 'PacketsTooLarge',
      key: keyOf('PacketsTooLarge', location.servers),
      servers: location.servers,
      ...(sizes.length > 0 && { carries: Math.min(...sizes) }),
      saw: `large packets are dropped ${between(location)} (MTU mismatch)${size}`,
      effect: 'Small requests succeed, but downloads, uploads and TLS handshakes hang.',
    };
  });
}

type IsDisconnected = (a: NodeId, b: NodeId) => boolean;

/** One fault for each pair of a server and a peer for which it lacks forwarding entries. */
function forwardingFaults(
  findings: Findings,
  isDisconnected: IsDisconnected,
  { name, serviceAt }: FaultFormatter,
): readonly NetworkFault[] {
  return [...findings].flatMap(([on, { entries }]) => {
    const peers = [...new Set(entries.map(({ server }) => server))].filter((server) => !isDisconnected(on, server));
    return peers.map((server): NetworkFault => {
      const peerEntries = entries.filter((entry) => entry.server === server).map((entry) => ({ ...entry, on }));
      const services = [
        ...new Map(
          peerEntries.flatMap((entry) => {
            const service = serviceAt(entry);
            return service ? [[service.id, { id: service.id, name: service.name }] as const] : [];
          }),
        ).values(),
      ];
      const [only] = services;
      const serviceNames = formatList(services.map((service) => service.name).sort());
      const isMisdirected = peerEntries.every(({ is }) => is === 'astray');
      return {
        kind: 'WayLost',
        key: keyOf('WayLost', [on, server]),
        servers: [on],
        ...(services.length === 1 && only && { service: only }),
        entries: peerEntries,
        saw: isMisdirected
          ? `${name(on)} has a wrong VXLAN forwarding (FDB) entry for ${serviceNames} on ${name(server)}, so packets go to another server`
          : `${name(on)} is missing the VXLAN forwarding (FDB) or neighbor entry for ${serviceNames} on ${name(server)}`,
        effect: `Containers on ${name(on)} cannot reach ${peerEntries.length === 1 ? 'that task' : 'those tasks'}. Other servers can.`,
      };
    });
  });
}

/** One fault for each service. */
function dnsFaults(
  findings: Findings,
  swarm: SwarmNetworks,
  isDisconnected: IsDisconnected,
  formatter: FaultFormatter,
): readonly NetworkFault[] {
  const { services } = swarm;
  return services.flatMap((service): readonly NetworkFault[] => {
    const { id, name, tasks } = service;
    const isExplained = (on: NodeId): boolean =>
      tasks.some(({ server }) => server !== on && isDisconnected(on, server));
    const missing = [...findings].flatMap(([on, { names }]) =>
      isExplained(on) ? [] : names.filter((probe) => probe.name === name).map((probe) => ({ on, ...probe })),
    );
    const servers = [...new Set(missing.map(({ on }) => on))].sort();
    if (servers.length === 0) return [];
    const found = Math.min(...missing.map((probe) => probe.found));
    const count = Math.max(...missing.map((probe) => probe.tasks));
    const serverNames = formatter.names(servers);
    const verb = (singular: string, plural: string): string => (servers.length === 1 ? singular : plural);
    return [
      {
        kind: 'NameLost',
        key: keyOf('NameLost', [id]),
        servers,
        service: { id, name },
        probedTasks: tasks.map((task) => task.id).sort(),
        ...(isLostToAll(service, missing, swarm) && { isLostToAll: true as const }),
        saw:
          found === 0
            ? `${serverNames} ${verb('does', 'do')} not resolve ${name} (DNS record missing), although ${count === 1 ? 'its task is running' : `its ${count} tasks are running`}`
            : `${serverNames} ${verb('resolves', 'resolve')} only ${found} of ${count} tasks of ${name} in DNS`,
        effect: `Affected applications report that the host ${name} is unknown, or that it does not respond.`,
      },
    ];
  });
}

/**
 * Whether every server with a task on the service's networks reported that it resolves none of the service's tasks
 * there.
 */
function isLostToAll(
  { tasks }: NetworkService,
  missing: readonly { readonly on: NodeId; readonly network: string; readonly found: number }[],
  { services, networks }: SwarmNetworks,
): boolean {
  const serviceNetworks = networks.filter(
    ({ id, isIngress }) => !isIngress && tasks.some(({ addresses }) => id in addresses),
  );
  const unresolved = new Set(missing.flatMap(({ on, network, found }) => (found === 0 ? `${on} ${network}` : [])));
  return services
    .flatMap((service) => service.tasks)
    .every(({ server, addresses }) =>
      serviceNetworks.every(({ id }) => !(id in addresses) || unresolved.has(`${server} ${id}`)),
    );
}
