import { NETWORK_CHECKS, type SkippedCheck, skipAll } from './hosts/skipped-check.ts';
import type { NodeId } from './ids.ts';

/**
 * The networks of a swarm as its managers know them. The servers' own tables and names should say the same. Docker
 * shows all green while they do not.
 */
export interface SwarmNetworks {
  readonly servers: readonly NetworkServer[];
  readonly networks: readonly OverlayNetwork[];
  readonly services: readonly NetworkService[];
  /** The UDP port for packets between servers. Left out: 4789. */
  readonly dataPort?: number;
}

export interface NetworkServer {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string | null;
  /** Where its VXLAN packets go. Only the server itself knows: see `withDataAddresses`. Left out: unknown. */
  readonly dataAddress?: string;
  /** False: Docker says itself that it is away. Nothing is asked there, and nothing leads there. */
  readonly isReady: boolean;
}

export interface OverlayNetwork {
  readonly id: string;
  readonly name: string;
  /** Every server has an address in it, drained ones too. Left out: only servers with tasks on it. */
  readonly isIngress?: true;
  readonly isEncrypted?: true;
  /** How many addresses it can give. Null: not known. */
  readonly size: number | null;
  /** How many of them services, tasks and servers have. */
  readonly used: { readonly services: number; readonly tasks: number; readonly servers: number };
}

export interface NetworkService {
  readonly id: string;
  readonly name: string;
  /** True: its tasks are being replaced, so nothing about them counts. */
  readonly isUpdating: boolean;
  /** Those that run. */
  readonly tasks: readonly NetworkTask[];
}

interface NetworkTask {
  readonly id: string;
  readonly server: NodeId;
  /** Since when it runs, in ms since the epoch by its server's clock. */
  readonly since: number;
  /** By the id of the network, without the length of the prefix. */
  readonly addresses: Readonly<Record<string, string>>;
}

/** What one server is asked. `questionFor` in `network/questions.ts` makes it. */
export interface NetworkQuestion {
  /** Those that it is on. It tells its own address in each. */
  readonly networks: readonly Pick<OverlayNetwork, 'id' | 'isIngress'>[];
  readonly ways: readonly { readonly to: NodeId; readonly network: string; readonly address: string }[];
  readonly names: readonly NameAsked[];
  readonly entries: readonly EntryAsked[];
}

interface NameAsked {
  readonly network: string;
  /** The service's name. */
  readonly name: string;
  /** How many of its tasks must be found under it. */
  readonly tasks: number;
}

/** Where packets for an address must go. */
export interface EntryAsked {
  readonly network: string;
  readonly address: string;
  /** The server that has it, and its address outside the network. */
  readonly server: NodeId;
  readonly via: string;
}

/** What one server found from within Docker's own networks. All that is missing here is as it should be, or was not asked. */
export interface NetworkFindings {
  /** Its own address in each network, by the network's id: by these the others find it. */
  readonly addresses: Readonly<Record<string, string>>;
  /** Its `--data-path-addr`. Null: it has none, and uses its control address. Left out: unknown. */
  readonly dataAddress?: string | null;
  readonly ways: readonly WayFound[];
  /** Names that lead to fewer tasks than there are. */
  readonly names: readonly (NameAsked & { readonly found: number })[];
  readonly entries: readonly EntryFound[];
  /** Names that lead to all their tasks. Left out: none. */
  readonly resolved?: readonly string[];
  /** The checks that could not run. Left out: none. */
  readonly unknown?: readonly SkippedCheck[];
  /** True: that is so because Docker has made no namespace there, as in the moment after the server started. */
  readonly isEarly?: true;
  /** How much of a core the question took there. Left out: not known. */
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

export interface WayFound {
  readonly to: NodeId;
  readonly network: string;
  /** `tcp-lost`: a ping arrives, and no connection comes about. `large-lost`: only small packets arrive. */
  readonly is: 'open' | 'closed' | 'tcp-lost' | 'large-lost';
  /** The largest packet that the network below carries, in bytes, with what Docker adds. Left out: all that Docker sends. */
  readonly carries?: number;
}

export interface EntryFound extends EntryAsked {
  /** `no-neighbour`: the address has no MAC. `no-way`: the MAC leads nowhere. `astray`: it leads to another server. */
  readonly is: 'no-neighbour' | 'no-way' | 'astray';
  /** Where the server has the table, below `/var/run/docker/netns`. Left out: not known. */
  readonly namespace?: string;
  /** With `astray`: where it leads. */
  readonly leadsTo?: string;
}

export const NETWORK_FAULTS = [
  /** Packets between servers get lost. */
  'PacketsLost',
  /** Those on encrypted networks alone. */
  'EncryptedLost',
  /** Pings arrive, and connections do not. */
  'ConnectionsLost',
  'PacketsTooLarge',
  /** A server does not know where an address is. */
  'WayLost',
  'NameLost',
] as const;

/** One cause, whatever it breaks. `judgeNetwork` in `network/judge.ts` finds it. */
export interface NetworkFault {
  readonly kind: (typeof NETWORK_FAULTS)[number];
  /** The same in each look while the fault lasts. */
  readonly key: string;
  /** The servers that are to blame, or that do not reach the service. */
  readonly servers: readonly NodeId[];
  /** What is not reached. Left out: it is not about one service. */
  readonly service?: { readonly id: string; readonly name: string };
  /** With `WayLost`: what each of `servers` has to put right. */
  readonly entries?: readonly (EntryFound & { readonly on: NodeId })[];
  /** With `PacketsTooLarge`: what the network below carries, in bytes. Left out: not known. */
  readonly carries?: number;
  /** With `PacketsLost`, true: names are lost too, so the ports of gossip may be closed as well. */
  readonly isGossipLost?: true;
  /** With `NameLost`, true: no server on its networks finds any task of it. */
  readonly isLostToAll?: true;
  /** What is wrong, in words that stay the same. A time may follow. */
  readonly saw: string;
  /** What people notice of it, as a sentence. */
  readonly effect: string;
}

/** What all servers of a swarm found together. */
export interface ExaminedNetworks {
  readonly networks: SwarmNetworks;
  readonly findings: ReadonlyMap<NodeId, NetworkFindings>;
  /** Those that two looks showed. */
  readonly faults: readonly NetworkFault[];
}
