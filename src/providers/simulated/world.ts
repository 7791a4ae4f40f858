import { createHash } from 'node:crypto';
import type { DataResult, DataWork } from '../../model/data/data-work.ts';
import type { BackupWay } from '../../model/data/snapshot.ts';
import type { SshMachine } from '../../model/hosts/host-places.ts';
import type { Claim } from '../../model/hosts/seen-host.ts';
import type { Silence } from '../../model/hosts/silence.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Leaving } from '../../model/swarm/leaving.ts';
import type { LocalThing } from '../../model/swarm/local-thing.ts';
import type {
  Availability,
  LiveSwarmOptions,
  Resources,
  Role,
  SwarmInitOptions,
} from '../../model/swarm/swarm-view.ts';
import type { WorldTrouble } from './network/trouble.ts';
import type { WorldService, WorldTask } from './workload.ts';

/**
 * The simulated world of one cluster, as plain JSON. It is the truth, of which observers see only a part. All times are
 * wall time in ms. A field named `…At` with a time after `at` is an event that will happen by itself.
 */
export interface World {
  format: 1;
  /** Rises with every saved change. */
  revision: number;
  cluster: ClusterName;
  owner: string;
  /** Makes the ids differ between two worlds that had the same name. */
  salt: string;
  /** How many ids were given out. */
  ids: number;
  /** How many addresses were given out; none is given twice. */
  addresses: number;
  /** Everything that was due until this time has happened. */
  at: number;
  record: ClusterRecord | null;
  carriers: { forwardTo: string[]; damage: string | null } | null;
  machines: WorldMachine[];
  /** There is more than one only when an operator started a second swarm. */
  swarms: WorldSwarm[];
  /** Zones without power. */
  darkZones?: string[];
  /** What is wrong with the swarm's networks. Missing: nothing. */
  troubles?: WorldTrouble[];
  /** How many addresses the network of the services has. Missing: enough. */
  networkSize?: number;
  /** What the store of its backups has. Missing: nothing. */
  copies?: readonly WorldCopy[];
  /** How large backups are that are made now, in bytes. Missing: as large as they should be. */
  dumpBytes?: number;
  /** The volumes that a restore has filled. Missing: none. */
  restoredVolumes?: readonly string[];
  /** Where its hosts are, as it was last written with the record. Missing: skep makes the machines, or has no record yet. */
  places?: readonly SshMachine[];
}

/** What ssh tells of a server that runs, and into which it does not get. */
export interface Closed {
  readonly silence: Silence;
  /** Its last line. */
  readonly said: string;
}

/** What a server that was there before skep has beyond a machine. */
export interface WorldHost {
  claim: Claim | null;
  /** The engine that is being installed; it is there at the next boot. */
  upgrade?: string;
  /** Why its system needs a restart. `again`: it says so after each boot. Missing: it needs none. */
  needsRestart?: { what: string; since: number; again?: true };
  /** How far the restart is that skep last asked for, as in `Machine.restart`. */
  restart?: { at: number; is: 'asked' | 'back' | 'over' };
  /** How long its next restart takes, in ms; null: it does not come back by itself. Missing: `REBOOT_MS`. */
  rebootMs?: number | null;
  /** Images that services left there, by digest, with the time from which on they are unused. Missing: none. */
  images?: Record<string, number>;
  /** skep cannot log in. Missing: it can. */
  closed?: Closed;
  /** skep stopped its engine for good, as its manager was given up. Also when the server starts again. */
  isOff?: true;
  /** What is in the way of an upgrade. */
  hindrance?: string;
}

/** Data on a machine's disk. It stays there, whatever happens to the task that wrote it. */
export interface WorldThing extends LocalThing {
  /** When it was first written, ms since the epoch. */
  readonly at: number;
  /** When a task that has it last ended. Missing: none did. */
  readonly wroteAt?: number;
  /** A copy: it has all that was written until then. Missing: it was written here. */
  readonly hasUntil?: number;
}

/** The container that works on data, on one machine. */
export interface WorldHelper extends DataWork {
  readonly begunAt: number;
  readonly endsAt: number;
  /** Null: it is still at work. */
  result: DataResult | null;
}

/** What the store has: until when it has all that was written to each volume, in ms since the epoch. */
export interface WorldCopy {
  readonly id: string;
  readonly service: string;
  readonly at: number;
  readonly bytes: number;
  /** Missing: it is no backup, but was made for a move. */
  readonly way?: BackupWay;
  readonly marks?: readonly string[];
  readonly volumes: readonly string[];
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
  /** When its engine last started. Tasks that began earlier have ended. */
  bootedAt: number | null;
  /** Nothing on the machine runs on, and its engine does not answer. */
  frozen: boolean;
  /**
   * The part of a divided network that the machine is in; null: the main part. The provider can still ask it about
   * itself.
   */
  island: string | null;
  /** How long its member and its peer need to recover the next time they are connected again, ms. */
  rejoinMs: { member: number; peer: number };
  detail: string | null;
  /** `unaware`: the node was demoted while it could not be reached, so it still believes that it is a manager. */
  membership: { swarm: SwarmId; node: NodeId; unaware?: boolean } | null;
  /**
   * `joinsAt` null: the join stays pending for ever. `node`: the machine has a certificate, but the swarm does not list
   * it.
   */
  joining: { swarm: SwarmId; joinsAt: number | null; node?: NodeId } | null;
  /**
   * Why the machine's engine answers but takes no part in the swarm. `locked`: it waits for the unlock key. `expired`:
   * its certificate expired. `astray`: it should have begun its swarm anew from locked keys, and knows no swarm until
   * its next start. `aside`: its swarm was set aside.
   */
  trouble?: 'locked' | 'expired' | 'astray' | 'aside';
  /** Autolock was removed from the keys on its disk. */
  isUnlocked?: boolean;
  /**
   * The provider announced that it will take the machine away. A machine that is taken back disappears at that time.
   */
  leaving?: Leaving;
  /** The container that works on the data of services. Missing: there is none. */
  helper?: WorldHelper;
  /** Staged and replaced data by its mark: until when it has everything that was written. */
  setAside?: Readonly<Record<string, number>>;
  /** The data on its disk. Missing: none. */
  things?: readonly WorldThing[];
  /** Missing: skep made it. */
  host?: WorldHost;
}

export interface WorldSwarm {
  id: SwarmId;
  /** Last version index given out. */
  index: number;
  version: number;
  init: SwarmInitOptions;
  /** Missing in worlds that an earlier skep made; then Docker's defaults apply. */
  options?: LiveSwarmOptions;
  leader: NodeId | null;
  /** When the next leader will be elected; null: there is a leader, or there can be none. */
  electsAt: number | null;
  members: WorldMember[];
  peers: WorldPeer[];
  services: WorldService[];
  tasks: WorldTask[];
  /**
   * The root certificate is being replaced. This lasts at least until `rotatesUntil`, and until every listed member has
   * a new certificate.
   */
  rotating?: boolean;
  rotatesUntil?: number;
  /** The number of such rotations, as in Docker's `ForceRotate`. Missing: none. */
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
  /** The wanted role; `peers` has the actual one. */
  role: Role;
  availability: Availability;
  labels: Record<string, string>;
  state: 'ready' | 'down' | 'unknown';
  /** Whether the leader reaches the member, as of `at`. */
  inTouch: boolean;
  /** When the member becomes ready (if in touch) or down (if not). */
  changesAt: number | null;
  /** When the wanted role takes effect. */
  roleAt: number | null;
  /** A person's own computer that joined with the token. It is not a machine of this world, and is always in touch. */
  outside?: true;
  /** Missing: `ENGINE_RESOURCES`. */
  resources?: Resources;
  engineLabels?: Record<string, string>;
}

/** The resources of a simulated machine's engine, unless its member sets others. Our choice: a small machine. */
export const ENGINE_RESOURCES: Resources = { nanoCpus: 2e9, memoryBytes: 4 * 2 ** 30 };
export const ENGINE_PLATFORM = { os: 'linux', arch: 'x86_64' } as const;

/** A member of raft. It counts in n from its first moment to its last, whatever its state. */
interface WorldPeer {
  node: NodeId;
  /** What the swarm shows; it lags behind `inTouch`. */
  reachable: boolean;
  inTouch: boolean;
  changesAt: number | null;
  /** Set when the node list lacks this peer: the leader removes it from this time on, as soon as it may. */
  evictedAt?: number;
}

/** The unlock key of every simulated swarm. */
export const UNLOCK_KEY = 'SWMKEY-1-simulated';

export function createWorld(cluster: ClusterName, owner: string, salt: string, at: number): World {
  const counters = { revision: 0, ids: 0, addresses: 0 };
  return { format: 1, ...counters, cluster, owner, salt, at, record: null, carriers: null, machines: [], swarms: [] };
}

/**
 * Returns 25 characters of 0–9 and a–z, like Docker's ids. The same history gives the same ids, so that looking at a
 * world needs no writing.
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

/** Whether nothing is left in the world that a look could find. */
export function isEmptyWorld(world: World): boolean {
  return world.record === null && world.carriers === null && world.machines.length === 0;
}
