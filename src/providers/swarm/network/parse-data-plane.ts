import { isPublic } from '../../../model/hosts/public-address.ts';
import {
  type DataPlane,
  type HostFirewall,
  type IpRoute,
  type LoadBalancer,
  type NftablesFlush,
  namespaceOf,
  type VirtualService,
} from '../../../model/network/data-plane.ts';
import type { NetworkProbeRequest } from '../../../model/network.ts';

/** The mark with which Docker selects packets for IPsec (moby, libnetwork/drivers/overlay/encryption.go). */
const IPSEC_MARK = /-j MARK --set-xmark 0xd0c4e3\b/;
/** Paths, names and rules end up in commands that run as root. */
const SAFE_PATH = /^[\w./-]+$/;
const SAFE_RULE = /^([\w.:/,! +-]|"[\w.:/, +-]*")+$/;

type Lines = readonly string[];

/** The first group of each line that matches. */
const captures = (lines: Lines, pattern: RegExp): readonly string[] =>
  lines.flatMap((line) => pattern.exec(line)?.[1] ?? []);

/** Parses the output of `DATA_PLANE_PROBE`. Undefined if the host's part is missing. */
export function parseDataPlane(
  output: string,
  networks: NonNullable<NetworkProbeRequest['loadBalancers']>,
): DataPlane | undefined {
  const allLines = output.split('\n');
  const linesOf = (namespace: string): Lines => captures(allLines, new RegExp(`^state ${namespace} +(.*?)\\s*$`));
  const host = linesOf('host');
  const [forward] = captures(host, /^forward (\d+)$/);
  if (forward === undefined) return undefined;
  const flush = parseFlush(host);
  const swarmPortLimit = parseSwarmPortLimit(host);
  const publicAddresses = captures(host, /^own-address ([\d.]+)/).filter(isPublic);
  const routes = captures(host, /^route (\d.*)$/).map(parseRoute);
  const [reversePathDrops] = captures(host, /^reverse-path-drops (\d+)$/).map(Number);
  return {
    isForwarding: forward !== '0',
    hasIpvs: host.includes('IP Virtual Server'),
    ...(host.includes('ipvs-loadable') && { canLoadIpvs: true }),
    ipvsBlockedBy: captures(host, /^blocked-by (.*)$/).filter((path) => SAFE_PATH.test(path)),
    hasIpvsadm: host.includes('ipvsadm'),
    ...(host.includes('rules-read') && { firewall: parseFirewall(host) }),
    ...(flush && { flush }),
    ...(swarmPortLimit && { swarmPortLimit }),
    ...(publicAddresses.length > 0 && { publicAddresses }),
    ...(routes.length > 0 && { routes }),
    ...(reversePathDrops !== undefined && { reversePathDrops }),
    loadBalancers: networks.flatMap((network): readonly LoadBalancer[] => {
      const namespace = namespaceOf(network);
      const lines = linesOf(namespace);
      if (!lines.includes('complete')) return [];
      return [
        {
          network: network.id,
          namespace,
          isForwarding: !lines.includes('forward 0'),
          // Docker adds these rules for its DNS server to every namespace.
          hasRules: lines.some((line) => line.startsWith('-A DOCKER_OUTPUT ')),
          services: parseVirtualServices(lines),
        },
      ];
    }),
  };
}

/** Parses a line of `ip route`, such as `10.0.0.0/16 via 10.0.0.1 dev eth1`. */
function parseRoute(line: string): IpRoute {
  const [destination = ''] = line.split(' ');
  return {
    destination: destination.includes('/') ? destination : `${destination}/32`,
    isDirect: / scope link\b/.test(line),
  };
}

/** The lines of one table in the output of `iptables-save`. */
function tableOf(lines: Lines, name: string): Lines {
  const start = lines.indexOf(`*${name}`);
  if (start < 0) return [];
  const end = lines.findIndex((line, index) => index > start && line.startsWith('*'));
  return lines.slice(start + 1, end < 0 ? undefined : end);
}

/** The rules of a chain and of all chains that it jumps to. */
function reachableRules(table: Lines, entryChain: string): Lines {
  const chains = new Set([entryChain]);
  const rules: string[] = [];
  for (const chain of chains) {
    const own = table.filter((line) => line.startsWith(`-A ${chain} `));
    rules.push(...own);
    for (const target of captures(own, / -[jg] (\S+)$/)) chains.add(target);
  }
  return rules;
}

/**
 * Docker 29.8 moved the routing mesh from the chain DOCKER-INGRESS to DOCKER, which also has the ports of containers. Its
 * DNAT rules there keep the port number, and name the bridge unless `userland-proxy` is off.
 */
const MESH_DNAT =
  /^-A DOCKER(?:-INGRESS| ! -i docker_gwbridge)? -p tcp .*--dport (\d+) -j DNAT --to-destination ([\d.]+):\1$/;

function parseMeshPorts(
  translating: Lines,
  forwarding: Lines,
): Pick<HostFirewall, 'translatedPorts' | 'acceptedPorts'> {
  const rules = new Set(forwarding);
  const translated = translating.flatMap((rule) => {
    const [, port, address] = MESH_DNAT.exec(rule) ?? [];
    return port ? { port: Number(port), address } : [];
  });
  const accepted = translated.filter(({ port, address }) =>
    ['DOCKER-INGRESS', `DOCKER -d ${address}/32 ! -i docker_gwbridge -o docker_gwbridge`].some((match) =>
      rules.has(`-A ${match} -p tcp -m tcp --dport ${port} -j ACCEPT`),
    ),
  );
  return { translatedPorts: translated.map(({ port }) => port), acceptedPorts: accepted.map(({ port }) => port) };
}

/** What the rules of `ON_SERVER.limitSwarmPorts` close on both IPv4 and IPv6. */
export function parseSwarmPortLimit(host: Lines): DataPlane['swarmPortLimit'] {
  const families = host.includes('no-ipv6') ? [host] : [host, captures(host, /^ipv6 (.*)$/)];
  const chains = families.map((rules) => captures(rules, /^-A SWARM (.*)$/));
  const exceptions = chains.flatMap((chain) => chain.slice(0, -1));
  const sources = captures(exceptions, /^-s ([\d.]+(?=\/32)|[\da-f:]+(?=\/128))\/\d+ -j ACCEPT$/);
  if (chains.some((chain) => chain.at(-1) !== '-j DROP') || sources.length < exceptions.length) return undefined;
  const [ports = [], ipv6Ports = ports] = families.map((rules) =>
    rules.flatMap((rule) => {
      const [, protocol, port] = /^-A INPUT -p (\w+) -m \w+ --dport (\d+) -j SWARM$/.exec(rule) ?? [];
      return port ? `${port}/${protocol}` : [];
    }),
  );
  return { ports: ports.filter((port) => ipv6Ports.includes(port)), sources };
}

function parseFirewall(host: Lines): HostFirewall {
  const filter = tableOf(host, 'filter');
  const forwarding = reachableRules(filter, 'FORWARD');
  const translating = reachableRules(tableOf(host, 'nat'), 'PREROUTING');
  const marking = reachableRules(tableOf(host, 'mangle'), 'OUTPUT').filter((rule) => IPSEC_MARK.test(rule));
  return {
    ...parseMeshPorts(translating, forwarding),
    dropsByDefault: filter.some((line) => line.startsWith(':FORWARD DROP')),
    translatesHostPorts: translating.some((rule) => rule.endsWith(' -j DOCKER')),
    encryptedVxlanIds: [
      ...captures(marking, /--bytecode "[^"]*,21 1 0 (\d+),/).map(Number),
      // Docker 20.10 matches with u32, on the ID shifted left by one byte.
      ...captures(marking, /--u32 "[^"]*=(\w+)"/).map((value) => Number(value) >>> 8),
    ],
    blockingRules: captures(forwarding, /^-A DOCKER-USER (.*-j (DROP|REJECT).*)$/).filter((rule) =>
      SAFE_RULE.test(rule),
    ),
  };
}

function parseFlush(host: Lines): NftablesFlush | undefined {
  const [file] = captures(host, /^flush-file (.*)$/).filter((path) => SAFE_PATH.test(path));
  const onStop = host.includes('flush-on-stop');
  if (file === undefined && !onStop) return undefined;
  // The family defaults to `ip`.
  const tables = captures(host, /^flush-table (.*)$/).map((table) => (table.includes(' ') ? table : `ip ${table}`));
  const isComplete = !host.includes('flush-include') && tables.every((table) => /^\w+ [\w-]+$/.test(table));
  return { ...(file !== undefined && { file }), tables: isComplete ? [...new Set(tables)] : [], onStop };
}

/** Joins `/proc/net/ip_vs` with the mangle rules that assign a mark to each virtual IP. */
function parseVirtualServices(lines: Lines): readonly VirtualService[] {
  const backendsByMark = new Map<number, { address: string; weight: number }[]>();
  let backends: { address: string; weight: number }[] = [];
  for (const line of lines) {
    const [first, second = '', , weight] = line.split(/ +/);
    if (first === 'FWM') {
      backends = [];
      backendsByMark.set(Number.parseInt(second, 16), backends);
    } else if (first === '->' && /^[0-9A-F]{8}:/.test(second))
      backends.push({ address: Buffer.from(second.slice(0, 8), 'hex').join('.'), weight: Number(weight) });
  }
  return lines.flatMap((line): readonly VirtualService[] => {
    const [, virtualIp, mark] = /^-A INPUT -d ([\d.]+)\/32 -j MARK --set-xmark (0x\w+)/.exec(line) ?? [];
    const found = backendsByMark.get(Number(mark));
    return virtualIp && found ? [{ virtualIp, mark: Number(mark), backends: found }] : [];
  });
}
