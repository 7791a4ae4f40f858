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
  const speak = createFaultFormatter(swarm);
  const ways = [...findings].flatMap(([from, found]) => found.ways.map((way) => ({ from, ...way })));
  const encrypted = new Set(swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted ? id : [])));
  const plain = ways.filter(({ network }) => !encrypted.has(network));

  const closed = localizeFaults(toPathAttempts(plain, ({ is }) => is !== 'closed'));
  const isCut = (a: NodeId, b: NodeId): boolean => closed.some((one) => isBetween(one, a, b));
  const arriving = ways.filter(({ from, to }) => !isCut(from, to));
  const others = [
    ...closed.map((one) => packetsLost(one, lacksDnsRecords(one, findings), speak)),
    ...localizeFaults(
      toPathAttempts(
        arriving.filter((way) => !plain.includes(way)),
        ({ is }) => is !== 'closed',
      ),
    ).map((one) => encryptedLost(one, speak)),
    ...localizeFaults(toPathAttempts(arriving, ({ is }) => is !== 'tcp-lost')).map((one) =>
      connectionsLost(one, speak),
    ),
    ...packetsTooLarge(arriving, speak),
  ];
  return [...others, ...forwardingFaults(findings, isCut, speak), ...dnsFaults(findings, swarm, isCut, speak)];
}

type ProbedPath = PathProbeResult & { readonly from: NodeId };

const toPathAttempts = (ways: readonly ProbedPath[], isGood: (way: ProbedPath) => boolean): readonly PathAttempt[] =>
  ways.map((way) => ({ from: way.from, to: way.to, isGood: isGood(way) }));

/** Whether this fault explains why `a` cannot reach `b`. */
const isBetween = ({ who, servers }: FaultLocation, a: NodeId, b: NodeId): boolean =>
  who === 'pair' ? servers.includes(a) && servers.includes(b) : servers.includes(a) || servers.includes(b);

/** Without gossip, a server soon loses its DNS records and FDB entries. */
const lacksDnsRecords = ({ servers }: FaultLocation, findings: Findings): boolean =>
  servers.some((id) => (findings.get(id)?.names.length ?? 0) > 0);

interface FaultFormatter {
  readonly total: number;
  readonly dataPort: number;
  name(id: NodeId): string;
  names(ids: readonly NodeId[]): string;
  /** Describes where packets are lost. */
  between(one: FaultLocation): string;
  serviceAt(entry: FaultyEntry): { readonly id: string; readonly name: string } | undefined;
}

function createFaultFormatter({ servers, services, dataPort = DATA_PORT }: SwarmNetworks): FaultFormatter {
  const name = (id: NodeId): string => servers.find((server) => server.id === id)?.name ?? id;
  const names = (ids: readonly NodeId[]): string => listed(ids.map(name).sort());
  const total = servers.filter(({ isReady }) => isReady).length;
  return {
    total,
    dataPort,
    name,
    names,
    between: ({ who, servers: those }) =>
      who === 'pair'
        ? `between ${names(those)}`
        : those.length >= total
          ? `between all servers`
          : `between ${names(those)} and the other servers`,
    serviceAt: ({ network, address }) =>
      services.find(({ tasks }) => tasks.some(({ addresses }) => addresses[network] === address)),
  };
}

/** `a, b and c` */
export function listed(names: readonly string[]): string {
  const shown =
    names.length > MAX_LISTED_NAMES
      ? [...names.slice(0, MAX_LISTED_NAMES - 1), `${names.length - MAX_LISTED_NAMES + 1} more`]
      : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

const keyOf = (kind: NetworkFault['kind'], about: readonly string[]): string => [kind, ...about].join(' ');

function packetsLost(
  one: FaultLocation,
  isGossipLost: boolean,
  { between, total, dataPort, names }: FaultFormatter,
): NetworkFault {
  const where =
    one.who === 'one'
      ? `on ${names(one.servers)} and those on other servers cannot reach each other`
      : 'on these servers cannot reach each other';
  const ports = isGossipLost ? `UDP ${dataPort}, or TCP and UDP 7946, is blocked` : `UDP ${dataPort} is blocked`;
  const others = one.who === 'pair' && total > 2 ? ', although other servers reach both' : `: ${ports}`;
  return {
    kind: 'PacketsLost',
    key: keyOf('PacketsLost', one.servers),
    servers: one.servers,
    ...(isGossipLost && { isGossipLost }),
    saw: `overlay network packets ${between(one)} are dropped${others}`,
    effect: `Containers ${where}: connections time out. Docker reports no errors.`,
  };
}

function encryptedLost(one: FaultLocation, { between }: FaultFormatter): NetworkFault {
  return {
    kind: 'EncryptedLost',
    key: keyOf('EncryptedLost', one.servers),
    servers: one.servers,
    saw: `packets on encrypted networks are dropped ${between(one)}: a kernel lacks the esp4 module, or a firewall blocks IP protocol 50`,
    effect: 'Containers on encrypted networks cannot reach each other across these servers. No error is logged.',
  };
}

function connectionsLost(one: FaultLocation, { between }: FaultFormatter): NetworkFault {
  return {
    kind: 'ConnectionsLost',
    key: keyOf('ConnectionsLost', one.servers),
    servers: one.servers,
    saw: `pings ${between(one)} succeed, but TCP connections fail: a network card's checksum offload corrupts packets`,
    effect: 'DNS and ping work, but all connections between containers across these servers time out.',
  };
}

function packetsTooLarge(ways: readonly ProbedPath[], { between }: FaultFormatter): readonly NetworkFault[] {
  const isGood = ({ is }: ProbedPath): boolean => is !== 'large-lost';
  return localizeFaults(toPathAttempts(ways, isGood)).map((one) => {
    const sizes = ways.flatMap(({ from, to, carries }) =>
      carries !== undefined && isBetween(one, from, to) ? carries : [],
    );
    const size =
      sizes.length > 0
        ? `: the underlying network carries overlay packets of ${Math.min(...sizes)} bytes, but Docker sends larger ones`
        : '';
    return {
      kind: 'PacketsTooLarge',
      key: keyOf('PacketsTooLarge', one.servers),
      servers: one.servers,
      ...(sizes.length > 0 && { carries: Math.min(...sizes) }),
      saw: `large packets are dropped ${between(one)} (MTU mismatch)${size}`,
      effect: 'Small requests succeed, but downloads, uploads and TLS handshakes hang.',
    };
  });
}

type IsCut = (a: NodeId, b: NodeId) => boolean;

/** One fault for each pair of a server and a peer for which it lacks forwarding entries. */
function forwardingFaults(
  findings: Findings,
  isCut: IsCut,
  { name, serviceAt }: FaultFormatter,
): readonly NetworkFault[] {
  return [...findings].flatMap(([on, { entries }]) => {
    const towards = [...new Set(entries.map(({ server }) => server))].filter((server) => !isCut(on, server));
    return towards.map((server): NetworkFault => {
      const its = entries.filter((entry) => entry.server === server).map((entry) => ({ ...entry, on }));
      const services = [
        ...new Map(
          its.flatMap((entry) => {
            const service = serviceAt(entry);
            return service ? [[service.id, { id: service.id, name: service.name }] as const] : [];
          }),
        ).values(),
      ];
      const [only] = services;
      const what = listed(services.map((service) => service.name).sort());
      const isAstray = its.every(({ is }) => is === 'astray');
      return {
        kind: 'WayLost',
        key: keyOf('WayLost', [on, server]),
        servers: [on],
        ...(services.length === 1 && only && { service: only }),
        entries: its,
        saw: isAstray
          ? `${name(on)} has a wrong VXLAN forwarding (FDB) entry for ${what} on ${name(server)}, so packets go to another server`
          : `${name(on)} is missing the VXLAN forwarding (FDB) or neighbor entry for ${what} on ${name(server)}`,
        effect: `Containers on ${name(on)} cannot reach ${its.length === 1 ? 'that task' : 'those tasks'}. Other servers can.`,
      };
    });
  });
}

/** One fault for each service. */
function dnsFaults(
  findings: Findings,
  swarm: SwarmNetworks,
  isCut: IsCut,
  speak: FaultFormatter,
): readonly NetworkFault[] {
  const { services } = swarm;
  return services.flatMap((service): readonly NetworkFault[] => {
    const { id, name, tasks } = service;
    const isExplained = (on: NodeId): boolean => tasks.some(({ server }) => server !== on && isCut(on, server));
    const lacks = [...findings].flatMap(([on, { names }]) =>
      isExplained(on) ? [] : names.filter((one) => one.name === name).map((one) => ({ on, ...one })),
    );
    const servers = [...new Set(lacks.map(({ on }) => on))].sort();
    if (servers.length === 0) return [];
    const found = Math.min(...lacks.map((one) => one.found));
    const count = Math.max(...lacks.map((one) => one.tasks));
    const who = speak.names(servers);
    const verb = (one: string, many: string): string => (servers.length === 1 ? one : many);
    return [
      {
        kind: 'NameLost',
        key: keyOf('NameLost', [id]),
        servers,
        service: { id, name },
        ...(isLostToAll(service, lacks, swarm) && { isLostToAll: true as const }),
        saw:
          found === 0
            ? `${who} ${verb('does', 'do')} not resolve ${name} (DNS record missing), although ${count === 1 ? 'its task is running' : `its ${count} tasks are running`}`
            : `${who} ${verb('resolves', 'resolve')} only ${found} of ${count} tasks of ${name} in DNS`,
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
  lacks: readonly { readonly on: NodeId; readonly network: string; readonly found: number }[],
  { services, networks }: SwarmNetworks,
): boolean {
  const its = networks.filter(({ id, isIngress }) => !isIngress && tasks.some(({ addresses }) => id in addresses));
  const blind = new Set(lacks.flatMap(({ on, network, found }) => (found === 0 ? `${on} ${network}` : [])));
  return services
    .flatMap((service) => service.tasks)
    .every(({ server, addresses }) => its.every(({ id }) => !(id in addresses) || blind.has(`${server} ${id}`)));
}
