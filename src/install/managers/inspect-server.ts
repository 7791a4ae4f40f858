import { z } from 'zod';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { parseAddress } from '../../model/cluster-spec/network.ts';
import { isPublic } from '../../model/hosts/public-address.ts';
import { runOnServer, type ServerAccess } from './server-scripts.ts';
import { type ServerFacts, surveyServers } from './survey.ts';

/** A server that may have neither Docker nor a swarm. `name` is its host name. */
export interface CandidateServer extends ServerFacts {
  /** The key from its spec entry, or from the first contact. Null if known_hosts has it. */
  readonly hostKey: string | null;
  /** Its own IPv4 addresses, the most suitable for a swarm first. */
  readonly addresses: readonly string[];
  /** The destinations of its routes, as addresses or CIDRs. */
  readonly networks: readonly string[];
  /** The MTU of the interface of each address. */
  readonly mtus: ReadonlyMap<string, number>;
  readonly hasDaemonConfig: boolean;
  /** The names of the flags in Docker's systemd drop-ins and /etc/default/docker. daemon.json must not repeat one. */
  readonly daemonFlags: readonly string[];
  /** The default MTU of overlay networks in daemon.json. Null if it has none. */
  readonly overlayMtu: number | null;
  readonly hasApt: boolean;
  readonly needsDockerGroup: boolean;
  /** Docker is missing, or skep has not finished installing it. */
  readonly needsEngine: boolean;
  /** skep installed Docker, and its packages are still held. */
  readonly hasOwnEngine: boolean;
  /** What a removed Docker left. Null if there is nothing, or Docker is installed. */
  readonly oldData: {
    readonly directory: string;
    readonly containers: number;
    readonly volumes: number;
    readonly isInSwarm: boolean;
  } | null;
  /** Null unless an engine responds. */
  readonly engine: {
    readonly version: string;
    /** Docker's `LocalNodeState`. */
    readonly swarm: string;
    readonly nodeId: string;
    /** The node IDs of the managers that it knows. */
    readonly managerIds: readonly string[];
    readonly containers: number;
    readonly isLiveRestoring: boolean;
  } | null;
  /** Empty unless the server is a manager of a swarm that has a quorum. */
  readonly members: readonly InspectedMember[];
  /** Null unless the server is such a manager, and has listed them. */
  readonly services: readonly { readonly name: string; readonly constraints: readonly string[] }[] | null;
  /** The iptables rules of skep's firewall command. Those for IPv6 start with `ipv6`. Null if iptables did not run. */
  readonly firewallRules: readonly string[] | null;
  readonly dataPathPort: number | null;
  readonly record: { readonly owner: string; readonly cluster: string } | null;
}

interface InspectedMember {
  readonly id: string;
  readonly name: string;
  readonly role: string;
  readonly version: string;
  readonly address: string;
  /** As `uname -m` prints it. */
  readonly processor: string;
  /** Docker's state of the node, such as `ready` or `down`. */
  readonly state: string;
  readonly isReachableManager: boolean;
  readonly labels: Readonly<Record<string, string>>;
}

const labelsSchema = z.record(z.string(), z.string());
const placementSchema = z.object({ Constraints: z.array(z.string()) });

/** `28.5.2` for `28.5.2+dfsg4`. */
const numbersOf = (version: string): string => /^\d+\.\d+(\.\d+)?/.exec(version)?.[0] ?? version;

/** Changes nothing. Rejects with a `CliError` that names the server. */
export async function inspectServer(
  access: ServerAccess,
  machine: { readonly name: string; readonly ssh: string; readonly hostKey: string | null },
): Promise<CandidateServer> {
  const { reached, unreachable } = await surveyServers(access, [{ ...machine, address: null }]);
  const [facts] = reached;
  if (!facts) throw new CliError(unreachable.map(({ reason }) => reason).join('\n'));
  const { user, address } = facts.route;
  const { value, values } = await runOnServer(access, machine.name, 'inspect', { LOGIN: user });
  const [version = '', swarm = '', containers, liveRestore, nodeId = '', ...managerIds] = value('engine').split(' ');
  const [owner, cluster = ''] = value('record').split(' ');
  const name = value('hostname');
  const [, oldContainers, oldVolumes, directory] = /^(\d+) (\d+) (.+)$/.exec(value('oldData')) ?? [];
  const mtus = values('mtu').map((line) => line.split(' '));
  return {
    ...facts,
    name,
    route: { ...facts.route, name },
    hostKey: machine.hostKey,
    addresses: rankAddresses(values('address'), address),
    networks: values('route'),
    mtus: new Map(mtus.flatMap(([own = '', mtu]) => (mtu ? [[own, Number(mtu)]] : []))),
    hasDaemonConfig: value('daemonConfig') === 'yes',
    daemonFlags: values('daemonFlag'),
    overlayMtu: Number(value('overlayMtu')) || null,
    hasOwnEngine: value('ownEngine') === 'yes',
    oldData: directory
      ? {
          directory,
          containers: Number(oldContainers),
          volumes: Number(oldVolumes),
          isInSwarm: value('oldSwarm') === 'yes',
        }
      : null,
    hasApt: value('apt') === 'yes',
    needsDockerGroup: user !== 'root' && value('dockerGroup') === '',
    needsEngine: value('installing') === 'yes' || (version === '' && value('dockerd') === ''),
    engine:
      version === ''
        ? null
        : {
            version: numbersOf(version),
            swarm,
            nodeId,
            managerIds,
            containers: Number(containers),
            isLiveRestoring: liveRestore === 'true',
          },
    members: values('member').flatMap(parseMember),
    services: value('servicesRead') === 'yes' ? values('service').map(parseService) : null,
    firewallRules: value('rulesRead') === 'yes' ? values('rule') : null,
    dataPathPort: Number(value('dataPathPort')) || null,
    record: owner ? { owner, cluster } : null,
  };
}

/** Empty for a node that is still joining, and has not described itself yet. */
function parseMember(line: string): readonly InspectedMember[] {
  const [id = '', name = '', role = '', version = '', address = '', processor = '', ...rest] = line.split(' ');
  const [state = '', reachability, ...labels] = rest;
  if (!name) return [];
  return [
    {
      id,
      name,
      role,
      version: numbersOf(version),
      address: address.replace(/:\d+$/, ''),
      processor,
      state,
      isReachableManager: reachability === 'reachable',
      labels: parseJson(labelsSchema, labels.join(' ')) ?? {},
    },
  ];
}

function parseService(line: string) {
  const [name = '', ...placement] = line.split(' ');
  return { name, constraints: parseJson(placementSchema, placement.join(' '))?.Constraints ?? [] };
}

/**
 * Private addresses come first. One that shares its interface with a public address comes last, because it usually
 * leads only to the provider's gateway, as DigitalOcean's anchor IP does.
 * @param lines `DEVICE ADDRESS`
 * @param connected the server's address in its swarm, or else on the SSH connection
 */
function rankAddresses(lines: readonly string[], connected: string): readonly string[] {
  const own = lines.map((line) => line.split(' ')).map(([device, address = '']) => ({ device, address }));
  const rankOf = (address: string): number => {
    if (isPublic(address)) return 1;
    const { device } = own.find((each) => each.address === address) ?? {};
    return own.some((each) => each.device === device && isPublic(each.address)) ? 2 : 0;
  };
  return [...new Set([connected, ...own.map(({ address }) => address)])]
    .filter((address) => parseAddress(address) !== null && !/^(127|169\.254)\./.test(address))
    .sort((a, b) => rankOf(a) - rankOf(b));
}
