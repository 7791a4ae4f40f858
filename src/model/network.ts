import { NETWORK_CHECKS, type SkippedCheck, skipAll } from './hosts/skipped-check.ts';
import type { NodeId } from './ids.ts';
import type { DataPlane } from './network/data-plane.ts';

/** The port on which servers exchange DNS records and addresses. */
export const GOSSIP_PORT = 7946;

/**
 * A swarm's networks according to its managers. Each server's forwarding tables and DNS records should match, but
 * Docker reports no error when they do not.
 */
export interface SwarmNetworks {
  readonly servers: readonly NetworkServer[];
  readonly networks: readonly OverlayNetwork[];
  readonly services: readonly NetworkService[];
  /** The UDP port for VXLAN traffic. Default: 4789. */
  readonly dataPort?: number;
}

export interface NetworkServer {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string | null;
  /** The server's VXLAN endpoint. Only the server itself knows it: see `withDataAddresses`. Omitted if unknown. */
  readonly dataAddress?: string;
  /** Omitted if unknown. */
  readonly engineVersion?: string;
  /** False if Docker reports the node as down. No probes are sent from or to it. */
  readonly isReady: boolean;
  /** True while skep has the server drained, such as for an upgrade or a reboot. */
  readonly isDrainedBySkep?: true;
}

export interface OverlayNetwork {
  readonly id: string;
  readonly name: string;
  /**
   * Every server has an address in the ingress network, even if drained. Other networks include only servers with tasks
   * on them.
   */
  readonly isIngress?: true;
  readonly isEncrypted?: true;
  /** One for each subnet. Only for encrypted networks. */
  readonly vxlanIds?: readonly number[];
  /** IPv4 only, in CIDR notation. */
  readonly subnets?: readonly string[];
  /** The number of assignable addresses. Null if unknown. */
  readonly size: number | null;
  /** Addresses in use by services, tasks and servers. */
  readonly used: { readonly services: number; readonly tasks: number; readonly servers: number };
}

export interface NetworkService {
  readonly id: string;
  readonly name: string;
  /** True while the service's tasks are being replaced. Findings about them are ignored. */
  readonly isUpdating: boolean;
  /** Running tasks only. */
  readonly tasks: readonly NetworkTask[];
  /** The addresses of tasks that are not running yet, if any. */
  readonly startingAddresses?: readonly NetworkTask['addresses'][];
  /** Keyed by network ID. Omitted for services that use DNS round robin. */
  readonly virtualIps?: Readonly<Record<string, string>>;
  /** The service's `net.ipv4.tcp_keepalive_time`, if it sets one. */
  readonly keepaliveSeconds?: number;
  /** The published TCP ports, in ascending order, if any. */
  readonly ports?: readonly PublishedPort[];
  /** True if the service is labelled `skep.probe=off`. */
  readonly isProbeDisabled?: true;
}

export interface PublishedPort {
  readonly port: number;
  /** `ingress`: on every server, through the routing mesh. `host`: only on servers that run a task. */
  readonly mode: 'ingress' | 'host';
  /** In host mode: the container's port, which is what filter rules see after DNAT. */
  readonly targetPort?: number;
}

interface NetworkTask {
  readonly id: string;
  readonly server: NodeId;
  /** Start time in ms since the epoch, by the server's clock. */
  readonly since: number;
  /** Keyed by network ID, without the prefix length. */
  readonly addresses: Readonly<Record<string, string>>;
}

/** The probes to run on one server. Built by `probeRequestFor`. */
export interface NetworkProbeRequest {
  /** The networks that the server is attached to. It reports its own address in each. */
  readonly networks: readonly Pick<OverlayNetwork, 'id' | 'isIngress'>[];
  readonly ways: readonly { readonly to: NodeId; readonly network: string; readonly address: string }[];
  readonly names: readonly DnsProbe[];
  readonly entries: readonly ExpectedEntry[];
  /** Published ports of other servers. */
  readonly ports?: readonly { readonly to: NodeId; readonly address: string; readonly port: number }[];
  /** The networks whose load balancers are read, together with the host's rules. If omitted, neither is read. */
  readonly loadBalancers?: readonly Pick<OverlayNetwork, 'id' | 'isIngress' | 'isEncrypted'>[];
  /** See `quickRequestOf`. */
  readonly isQuick?: true;
}

interface DnsProbe {
  readonly network: string;
  /** The service's name. */
  readonly name: string;
  /** The number of tasks that the name must resolve to. */
  readonly tasks: number;
}

/** The expected forwarding entry for an overlay address. */
export interface ExpectedEntry {
  readonly network: string;
  readonly address: string;
  /** The server that hosts the address, and that server's underlay address. */
  readonly server: NodeId;
  readonly via: string;
}

/** One server's probe results from inside Docker's networks. Anything not listed is correct or was not probed. */
export interface NetworkFindings {
  /** The server's own address in each network, by network ID. Other servers probe these. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The server's `--data-path-addr`. Null if it uses its control address. Omitted if unknown. */
  readonly dataAddress?: string | null;
  readonly ways: readonly PathProbeResult[];
  /** DNS names that resolve to too few tasks. */
  readonly names: readonly (DnsProbe & { readonly found: number })[];
  readonly entries: readonly FaultyEntry[];
  readonly ports?: readonly PortProbeResult[];
  /** The servers whose gossip port did not reply, so that `ports` has no results for them. */
  readonly withoutGossip?: readonly { readonly to: NodeId; readonly hasOtherReplies: boolean }[];
  readonly dataPlane?: DataPlane;
  /** The entries of the connection tracking table, and its size. Omitted if the kernel tracks no connections. */
  readonly conntrack?: { readonly count: number; readonly max: number };
  /** The TCP ports on which a process other than Docker's own accepts connections from other hosts, if any. */
  readonly hostListeners?: readonly number[];
  /** Neighbor entries that a repair wrote, and whose addresses do not respond. */
  readonly repairedEntries?: readonly {
    readonly network: string;
    readonly namespace: string;
    readonly address: string;
  }[];
  /** True if the server is too overloaded for timeouts to mean anything. Its failed probes are listed as unknown. */
  readonly isBusy?: true;
  /** DNS names that resolve to all their tasks. */
  readonly resolved?: readonly string[];
  /** The checks that could not run, if any. */
  readonly unknown?: readonly SkippedCheck[];
  /** True if checks were skipped because Docker has not created a namespace yet, as happens just after boot. */
  readonly isEarly?: true;
  /** CPU time that the probes used on the server. Omitted if unknown. */
  readonly cpuMs?: number;
}

/** The findings of a server on which no check could run. */
export const noFindings = (reason: SkippedCheck['reason'], detail?: string): NetworkFindings => ({
  addresses: {},
  ways: [],
  names: [],
  entries: [],
  unknown: skipAll(NETWORK_CHECKS, reason, detail),
});

/** Whether paths failed on a server that was too busy for that to prove a fault. */
export const hasBusyTimeouts = ({ unknown = [] }: NetworkFindings): boolean =>
  unknown.some(({ check, reason }) => check === 'ways' && reason === 'busy');

export interface PathProbeResult {
  readonly to: NodeId;
  readonly network: string;
  /** `tcp-lost`: pings arrive, but TCP connections fail. `large-lost`: only small packets arrive. */
  readonly is: 'open' | 'closed' | 'tcp-lost' | 'large-lost';
  /** The underlay's path MTU in bytes, including Docker's overhead. Omitted if full-size packets arrive. */
  readonly carries?: number;
}

/** The reply to a TCP connection request. */
export interface PortProbeResult {
  readonly to: NodeId;
  readonly port: number;
  readonly reply: 'accepted' | 'reset' | 'none';
  /** How often the reply was forwarded inside that server, according to its TTL. 0 if the host itself replied. */
  readonly hops: number;
}

/** Whether one server answered on one published TCP port in the last round of probes. */
export interface PortStatus extends PublishedPort {
  readonly service: { readonly id: string; readonly name: string };
  readonly server: NodeId;
  /** True if a task accepted a connection request from another server. One failure proves nothing: see `causeOf`. */
  readonly isAnswering: boolean;
  /** If the port did not answer: the key of the fault that explains why. Omitted while the service's tasks change. */
  readonly cause?: string;
}

export interface FaultyEntry extends ExpectedEntry {
  /**
   * `no-neighbour`: no neighbor entry. `no-way`: no FDB entry for the MAC. `astray`: the FDB entry points to the wrong
   * server.
   */
  readonly is: 'no-neighbour' | 'no-way' | 'astray';
  /** The network namespace under `/var/run/docker/netns`. Omitted if unknown. */
  readonly namespace?: string;
  /** For `astray`: where the entry points. */
  readonly leadsTo?: string;
}

/** Findings that are reported as notices, and do not make a cluster Degraded. */
export const NETWORK_NOTICES = [
  'PacketsTooLarge',
  /** A published port does not answer, and no fault explains it. */
  'PortFiltered',
  'PortNotListening',
  /** Restarting nftables would remove Docker's rules. */
  'FirewallFlushesRules',
  /** No server has IPVS, and no service uses the routing mesh. */
  'VirtualIpsUnsupported',
  /** A load balancer lacks a running task, but has others. */
  'BackendsIncomplete',
  /** A repaired neighbor entry has outlived its task. */
  'LeftoverEntry',
  /** The connection tracking table is nearly full. */
  'ConntrackLow',
  /** An overlay subnet overlaps a network of the servers. */
  'SubnetOverlap',
  /** TCP 7946 does not answer other servers, although other traffic arrives. */
  'GossipPortBlocked',
  /** A published port that has answered before answers on no server, and no fault explains it. */
  'PortLost',
  /** A process on a server listens on a port of the routing mesh, which takes its clients. */
  'PortShadowed',
  /** Strict reverse path filtering drops packets in every round. */
  'ReversePathDrops',
] as const;

export const isNetworkNotice = (kind: NetworkFault['kind']): kind is (typeof NETWORK_NOTICES)[number] =>
  NETWORK_NOTICES.some((notice) => notice === kind);

/** Whether packets are being dropped between servers. Entries that appear lost may then only be a symptom of that. */
export const isPathFault = ({ kind }: NetworkFault): boolean =>
  kind === 'PacketsLost' || kind === 'EncryptedLost' || kind === 'ConnectionsLost';

export const NETWORK_FAULTS = [
  /** Packet loss between servers. */
  'PacketsLost',
  /** Packet loss on encrypted networks only. */
  'EncryptedLost',
  /** Pings arrive, but TCP connections fail. */
  'ConnectionsLost',
  /** A server lacks the FDB or neighbor entry for an address. */
  'WayLost',
  'NameLost',
  'TrafficUnencrypted',
  'FirewallRulesMissing',
  'IpvsUnavailable',
  'ForwardingDisabled',
  'StaleBackend',
  'MissingBackend',
  'ConntrackFull',
  /** A Ready node answers other servers on no port. */
  'NodeUnresponsive',
  ...NETWORK_NOTICES,
] as const;

/** A manual remediation, such as `restart the service's tasks one at a time`. */
export interface NetworkRemediation {
  /** Empty if the previous description also covers this command. */
  readonly description: string;
  /** The command to run, if there is one. */
  readonly command?: string;
  /** The server to run it on. If omitted, the controller's host or any manager. */
  readonly on?: NodeId;
}

/** One root cause, however many symptoms it has. Detected by `diagnoseNetwork`. */
export interface NetworkFault {
  readonly kind: (typeof NETWORK_FAULTS)[number];
  /** Stable across probes while the fault lasts. */
  readonly key: string;
  /** The servers that cause the fault, or that cannot reach the service. */
  readonly servers: readonly NodeId[];
  /** The unreachable service. Omitted if the fault is not specific to one. */
  readonly service?: { readonly id: string; readonly name: string };
  /** For `WayLost`: the entries to repair on each of `servers`. */
  readonly entries?: readonly (FaultyEntry & { readonly on: NodeId })[];
  /** For `PacketsTooLarge`: the underlay's MTU in bytes. Omitted if unknown. */
  readonly carries?: number;
  /** For `PacketsLost`: true if DNS records are also missing, so the gossip ports may be blocked too. */
  readonly isGossipLost?: true;
  /** For `PacketsLost`: the UDP port for VXLAN traffic. Default: 4789. */
  readonly dataPort?: number;
  /** For `NameLost`: true if no server on the service's networks resolves any of its tasks. */
  readonly isLostToAll?: true;
  /** For `NameLost`: the IDs of the service's running tasks at the time of the probe. */
  readonly probedTasks?: readonly string[];
  /** The published TCP ports that the fault affects on `servers`. */
  readonly ports?: readonly number[];
  /** Remediations that depend on what the probe found. If omitted, `networkRemediationsOf` derives them. */
  readonly fixes?: readonly NetworkRemediation[];
  /** Commands that repair the fault on its server. They restart nothing, and open nothing that an operator closed. */
  readonly repair?: readonly string[];
  /** True if the fault is only a notice, whatever its kind: see `markIfUnverified`. */
  readonly isUnverified?: true;
  /** A stable description of the fault. A time may be appended. */
  readonly saw: string;
  /** The user-visible symptom, as a sentence. */
  readonly effect: string;
}

/** The combined probe results of all servers in a swarm. */
export interface ExaminedNetworks {
  readonly networks: SwarmNetworks;
  readonly findings: ReadonlyMap<NodeId, NetworkFindings>;
  readonly ports: readonly PortStatus[];
  /** Faults seen in two rounds of probes. */
  readonly faults: readonly NetworkFault[];
}
