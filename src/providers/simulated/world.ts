import { createHash } from 'node:crypto';
import type { DataResult, DataWork } from '../../model/data/data-work.ts';
import type { ReplacedBy } from '../../model/data/replaced-data.ts';
import type { BackupMethodName } from '../../model/data/snapshot.ts';
import type { Claim } from '../../model/hosts/observed-host.ts';
import type { SshMachine } from '../../model/hosts/ssh-machines.ts';
import type { UnreachableCause } from '../../model/hosts/unreachable-cause.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Leaving } from '../../model/swarm/leaving.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type {
  Availability,
  LiveSwarmOptions,
  Resources,
  Role,
  SwarmInitOptions,
} from '../../model/swarm/swarm-view.ts';
import type { WorldNetworkFault } from './network/fault.ts';
import type { WorldContainer, WorldService, WorldTask } from './workload.ts';

/**
 * The simulated world of one cluster, as plain JSON. This is the ground truth, of which observers see only part. All
 * times are wall time in ms. A `…At` field that is later than `at` is a scheduled event.
 */
export interface World {
  format: 1;
  /** Incremented on every saved change. */
  revision: number;
  cluster: ClusterName;
  owner: string;
  /** Makes IDs differ between worlds with the same name. */
  salt: string;
  /** Number of IDs allocated. */
  ids: number;
  /** Number of addresses allocated. Addresses are never reused. */
  addresses: number;
  /** All events up to this time have been processed. */
  at: number;
  record: ClusterRecord | null;
  carriers: { forwardTo: string[]; damage: string | null } | null;
  machines: WorldMachine[];
  /** There is more than one only when an operator started a second swarm. */
  swarms: WorldSwarm[];
  /** Zones without power. */
  darkZones?: string[];
  /** Active network faults. Undefined if there are none. */
  troubles?: WorldNetworkFault[];
  /** Number of addresses in the services' network. Unlimited if undefined. */
  networkSize?: number;
  /** The contents of the backup repository. Undefined if there are none. */
  copies?: readonly WorldSnapshot[];
  /** Overrides the size of new backups, in bytes. */
  dumpBytes?: number;
  /** The machine on which each volume was last restored, and when. */
  restores?: Readonly<Record<string, { readonly machine: MachineId; readonly at: number }>>;
  /**
   * The hosts' addresses, as last written with the record. Undefined if skep creates the machines or has no record yet.
   */
  places?: readonly SshMachine[];
  /** Written only if a fault search has created it. `running` has the tasks that have started and not exited. */
  journal?: { events: JournalEvent[]; running: string[] };
}

/** Something that reads or writes data. Replaying these events gives the contents of every volume and snapshot. */
export type JournalEvent = { readonly at: number } & (
  | ({ readonly kind: 'start'; readonly machine: MachineId } & WorldContainer)
  | { readonly kind: 'exit'; readonly task: string }
  /** A data job has succeeded. `snapshot` is the one that it created, if any. */
  | ({ readonly kind: 'work'; readonly machine: MachineId; readonly snapshot?: string } & DataWork)
);

/** An SSH failure on a running server. */
export interface SimulatedSshFailure {
  readonly silence: UnreachableCause;
  /** The last line of ssh's output. */
  readonly said: string;
}

/** The additional state of an existing server (`provider: hosts`). */
export interface WorldHost {
  claim: Claim | null;
  /** The engine version being installed, which takes effect at the next boot. */
  upgrade?: string;
  /** Why the host needs a reboot, if it does. With `again`, it still needs one after every boot. */
  needsRestart?: { what: string; since: number; again?: true };
  /** Progress of the last reboot that skep requested, as in `Machine.restart`. */
  restart?: { at: number; is: 'asked' | 'back' | 'over' };
  /** Duration of the next reboot in ms, or null if the host does not come back. Defaults to `REBOOT_MS`. */
  rebootMs?: number | null;
  /** Images left by services: the time since which each has been unused, by digest. */
  images?: Record<string, number>;
  /** Set if skep cannot log in. */
  closed?: SimulatedSshFailure;
  /** skep stopped the engine because its manager was declared lost. Persists across reboots. */
  isOff?: true;
  /** What blocks an upgrade. */
  hindrance?: string;
}

/** Data on a machine's disk, which outlives the task that wrote it. */
export interface WorldLocalResource extends LocalDataItem {
  /** When it was first written, ms since the epoch. */
  readonly at: number;
  /** When a task that mounts it last exited. Undefined if none has. */
  readonly wroteAt?: number;
  /** For a copy, the time up to which it contains all writes. Undefined for the original. */
  readonly hasUntil?: number;
  /** When a task that can write it last started. Undefined if none has. */
  readonly openedAt?: number;
  /** The writes that were copied into it. `writesIn` adds those of its own tasks. */
  readonly writes?: Writes;
  /** Set for a volume of replaced data. */
  readonly replaced?: ReplacedBy & { readonly source: string };
  /** The mark of the return that has emptied this volume of a move. It stays until the controller has seen that result. */
  readonly returnedBy?: string;
}

/** Acknowledged writes: for each volume that tasks have written to, the time up to which they are included. */
export type Writes = Readonly<Record<string, number>>;

/** The helper container that runs a data job on one machine. */
export interface WorldHelper extends DataWork {
  readonly begunAt: number;
  readonly endsAt: number;
  /** Null while the job is running. */
  result: DataResult | null;
}

/** A snapshot in the repository. It contains all writes to its volumes up to `at`, in ms since the epoch. */
export interface WorldSnapshot {
  readonly id: string;
  readonly service: string;
  readonly at: number;
  readonly bytes: number;
  /** Undefined if the snapshot was taken for a move rather than as a backup. */
  readonly way?: BackupMethodName;
  readonly marks?: readonly string[];
  readonly volumes: readonly string[];
  /** It is the copy that a move takes while its services are stopped. */
  readonly isFinal?: boolean;
  /** By volume. Undefined if the world has not seen the snapshot being taken. */
  readonly writes?: Readonly<Record<string, Writes>>;
}

export interface WorldMachine {
  id: MachineId;
  pool: string;
  zone: string;
  hash: string;
  address: string;
  engineVersion: string;
  createdAt: number;
  /** `made`: the machine was never started. */
  state: 'made' | 'booting' | 'running' | 'stopped';
  bootsAt: number | null;
  /** When the engine last started. Tasks that started earlier have exited. */
  bootedAt: number | null;
  /** When the engine last started after it was killed. It then stops the containers, whose processes exit with 0. */
  killedAt?: number;
  /** The machine's processes are frozen, and its engine does not respond. */
  frozen: boolean;
  /** The machine's network partition, or null for the main one. The provider can still query its engine. */
  island: string | null;
  /** Time for the member and the Raft peer to recover after the next reconnection, in ms. */
  rejoinMs: { member: number; peer: number };
  detail: string | null;
  /** `unaware` means the node was demoted while unreachable, and still believes it is a manager. */
  membership: { swarm: SwarmId; node: NodeId; unaware?: boolean } | null;
  /**
   * If `joinsAt` is null, the join stays pending forever. If `node` is set, the machine has a certificate but the swarm
   * does not list it.
   */
  joining: { swarm: SwarmId; joinsAt: number | null; node?: NodeId } | null;
  /**
   * Why the engine responds but does not participate in the swarm.
   * - `locked`: it is waiting for the unlock key.
   * - `expired`: its certificate has expired.
   * - `astray`: it was told to force a new cluster with locked keys, and has no swarm until it restarts.
   * - `aside`: its swarm state was moved aside.
   */
  trouble?: 'locked' | 'expired' | 'astray' | 'aside';
  /** Autolock was removed from the keys on its disk. */
  isUnlocked?: boolean;
  /** The provider's termination notice. A reclaimed spot machine disappears at that time. */
  leaving?: Leaving;
  /** The helper container for data jobs, if any. */
  helper?: WorldHelper;
  /** The machine is a healthy node, but skep's calls for data jobs fail, as when its SSH login does. */
  refusesDataWork?: boolean;
  /** Staged data, by mark. */
  staged?: Readonly<Record<string, WorldSnapshot>>;
  /** The volumes of replaced data that each completed swap has left, by mark. */
  swaps?: Readonly<Record<string, readonly string[]>>;
  /** The sources whose contents each completed swap has exchanged, by mark. */
  swappedSources?: Readonly<Record<string, readonly string[]>>;
  /** The containers of removed services that have not exited yet, if any. */
  stopping?: readonly (WorldContainer & { readonly exitsAt: number })[];
  /** The data on the machine's disk, if any. */
  things?: readonly WorldLocalResource[];
  /** The images that `skep deploy` or the controller sent to the machine, each with the time of its arrival. */
  shippedImages?: Record<string, number>;
  /** Undefined if skep created the machine. */
  host?: WorldHost;
}

export interface WorldSwarm {
  id: SwarmId;
  /** The last allocated version index. */
  index: number;
  version: number;
  init: SwarmInitOptions;
  /** Undefined in worlds from older releases, which use Docker's defaults. */
  options?: LiveSwarmOptions;
  leader: NodeId | null;
  /** Time of the next election. Null if there is a leader or no quorum. */
  electsAt: number | null;
  members: WorldMember[];
  peers: WorldPeer[];
  services: WorldService[];
  tasks: WorldTask[];
  /** Stack → hash → the data of a saved release. */
  releases?: Record<string, Record<string, string>>;
  /**
   * A root CA rotation is in progress. It lasts at least until `rotatesUntil`, and until every listed member has a new
   * certificate.
   */
  rotating?: boolean;
  rotatesUntil?: number;
  /** Number of rotations, as in Docker's `ForceRotate`. Defaults to 0. */
  rootRotations?: number;
  /** Managers wait for the unlock key when they start. */
  autolock?: boolean;
}

export interface WorldMember {
  id: NodeId;
  version: number;
  hostname: string;
  address: string;
  engineVersion: string;
  /** The desired role. `peers` reflects the actual one. */
  role: Role;
  availability: Availability;
  labels: Record<string, string>;
  state: 'ready' | 'down' | 'unknown';
  /** Whether the leader reaches the member, as of `at`. */
  inTouch: boolean;
  /** When the member becomes ready (if in touch) or down (if not). */
  changesAt: number | null;
  /** When the desired role takes effect. */
  roleAt: number | null;
  /** An unmanaged machine that joined with the token. It is not among the world's machines, and is always reachable. */
  outside?: true;
  /** Defaults to `ENGINE_RESOURCES`. */
  resources?: Resources;
  engineLabels?: Record<string, string>;
}

/** Default resources of a simulated engine: a small machine. */
export const ENGINE_RESOURCES: Resources = { nanoCpus: 2e9, memoryBytes: 4 * 2 ** 30 };
export const ENGINE_PLATFORM = { os: 'linux', arch: 'x86_64' } as const;

/** A Raft member. It counts toward the quorum size regardless of its state. */
interface WorldPeer {
  node: NodeId;
  /** The reported reachability, which lags behind `inTouch`. */
  reachable: boolean;
  inTouch: boolean;
  changesAt: number | null;
  /**
   * Set if the peer is missing from the node list. From this time on, the leader evicts it as soon as quorum allows.
   */
  evictedAt?: number;
}

/** The unlock key of every simulated swarm. */
export const UNLOCK_KEY = 'SWMKEY-1-simulated';

export function createWorld(cluster: ClusterName, owner: string, salt: string, at: number): World {
  const counters = { revision: 0, ids: 0, addresses: 0 };
  return { format: 1, ...counters, cluster, owner, salt, at, record: null, carriers: null, machines: [], swarms: [] };
}

/**
 * Returns a 25-character base-36 ID, like Docker's. IDs are deterministic, so reading a world never requires a write.
 */
export function nextId(world: World): string {
  world.ids += 1;
  const hex = createHash('sha256').update(`${world.cluster}:${world.salt}:${world.ids}`).digest('hex');
  return BigInt(`0x${hex}`).toString(36).padStart(25, '0').slice(-25);
}

export function nextAddress(world: World): string {
  world.addresses += 1;
  return `10.88.${world.addresses >> 8}.${world.addresses & 255}`;
}

/** Whether the world contains nothing observable. */
export function isEmptyWorld(world: World): boolean {
  return world.record === null && world.carriers === null && world.machines.length === 0;
}
