import type { MachineId, NodeId, SwarmId } from '../ids.ts';
import type { SwarmSecurity } from './swarm-security.ts';

export interface SwarmView {
  readonly id: SwarmId;
  /** The version index of the swarm object. */
  readonly version: number;
  /** The machine that answered. */
  readonly through: MachineId;
  readonly members: readonly Member[];
  readonly services: readonly ServiceView[];
  readonly tasks: readonly TaskView[];
  readonly rootRotationInProgress: boolean;
  readonly init: SwarmInitOptions;
  readonly options: LiveSwarmOptions;
  /** Left out: an older skep looked. */
  readonly security?: SwarmSecurity;
  /**
   * About how large the state is that a new manager gets. Left out: no node joins, or no manager has an engine that
   * spoils a large one.
   */
  readonly stateBytes?: number;
  /** Members whose engines start no task on a network of the swarm until they are restarted. Left out: none is known. */
  readonly withoutNetworks?: readonly NodeId[];
}

/** Options that are set when a swarm is made and never change. */
export interface SwarmInitOptions {
  readonly addressPools: readonly string[];
  readonly subnetSize: number;
  readonly dataPathPort: number;
}

/** Options that can change on a living swarm. */
export interface LiveSwarmOptions {
  /** Ended tasks kept for each replica. */
  readonly taskHistoryLimit: number;
  readonly dispatcherHeartbeatMs: number;
  readonly certExpiryMs: number;
}

/** How the swarm should be founded. */
export interface NewSwarmOptions extends SwarmInitOptions, LiveSwarmOptions {
  /**
   * The ids of swarms that an operator gave up, and of founders that are gone. Where a provider notes which swarm was
   * founded, the new swarm may take the place of these only. Left out: of none.
   */
  readonly givenUp?: readonly string[];
}

/** Docker's defaults for a swarm: swarmkit, manager/manager.go and ca/config.go. */
export const DOCKERS_OPTIONS: LiveSwarmOptions = {
  taskHistoryLimit: 5,
  dispatcherHeartbeatMs: 5_000,
  certExpiryMs: 90 * 86_400_000,
};

export type Availability = 'active' | 'pause' | 'drain';

export type Role = 'manager' | 'worker';

export interface Member {
  readonly id: NodeId;
  /** Version index as seen: every write carries it. */
  readonly version: number;
  /** Of a manager: when the swarm last changed it, by the leader's clock, in ms since the epoch. Missing: nobody said. */
  readonly changedAt?: number;
  readonly hostname: string;
  readonly address: string | null;
  /** The role that the member should have (`Spec.Role`). Only `manager` says which one it has. */
  readonly role: Role;
  readonly availability: Availability;
  /** `unknown` is normal for a while after a leader change and never counts as bad. */
  readonly state: 'ready' | 'down' | 'unknown' | 'disconnected';
  /** Null: the member has no manager status, so it is not in raft. */
  readonly manager: { readonly leader: boolean; readonly reachability: 'reachable' | 'unreachable' | 'unknown' } | null;
  readonly labels: Readonly<Record<string, string>>;
  readonly engineVersion: string;
  /** All resources of the engine. Reservations are taken from them. */
  readonly resources: Resources;
  /** Labels of the engine itself (`engine.labels.…` in a constraint). */
  readonly engineLabels: Readonly<Record<string, string>>;
  /** As the engine says it: `linux`, `x86_64`. */
  readonly platform: { readonly os: string; readonly arch: string };
}

/** Billionths of a CPU and bytes, as the Engine API counts. */
export interface Resources {
  readonly nanoCpus: number;
  readonly memoryBytes: number;
}

export interface ServiceView {
  readonly id: string;
  /** Version index as seen: every write carries it. */
  readonly version: number;
  readonly name: string;
  /** One that runs at set times is a job, whatever mode Docker calls it. */
  readonly mode: 'replicated' | 'global' | 'replicated-job' | 'global-job';
  /** Without its digest. Left out: not known, or an older agent looked. */
  readonly image?: string;
  /** Of that image, and of the one to which a rollback returns. Left out: none is known, or an older agent looked. */
  readonly digests?: readonly string[];
  /** Only for swarm-cronjob itself: the time zone of its schedules. Absent: not known. */
  readonly timeZone?: string;
  /** Declared replicas; null for global services. */
  readonly replicas: number | null;
  /** Those of skep, Docker and swarm-cronjob. */
  readonly labels: Readonly<Record<string, string>>;
  /** Sources of `local` volumes and writable bind mounts (sockets left out). */
  readonly localData: readonly string[];
  /**
   * Volumes of other drivers. The engine of a node says whether such a volume is there. Left out: there are none, or an
   * older agent looked.
   */
  readonly pluginData?: readonly string[];
  /** As Docker writes them, e.g. `node.labels.tier==web`. */
  readonly constraints: readonly string[];
  /** What each task reserves. */
  readonly reservations: Resources;
  /** The platforms that its image is made for, as registries write them (`amd64`). Left out: any, or not known. */
  readonly platforms?: readonly { readonly os: string; readonly arch: string }[];
  /** True: each task reserves something that only some nodes have, such as a GPU. Left out: none does, or not known. */
  readonly hasDevices?: true;
  /** 0: any number. */
  readonly maxReplicasPerNode: number;
  /** Fixed ports that each task needs on its node, e.g. `8080/tcp`. */
  readonly hostPorts: readonly string[];
  /** Ports on which nodes answer for it, e.g. `8080/tcp`. Left out: there are none, or an older agent looked. */
  readonly ports?: readonly string[];
  /** After which ends of a task Docker starts another one. */
  readonly restart: 'any' | 'on-failure' | 'none';
  /** 0: any number. */
  readonly restartMaxAttempts: number;
  readonly updateOrder: 'stop-first' | 'start-first';
  /** True: an update or a rollback of the service is under way. */
  readonly updating: boolean;
  /** Docker's counter. When it rises, Docker restarts all tasks. */
  readonly forceUpdate: number;
  /** Left out: the service is of no compose stack, or an older agent looked. */
  readonly deployment?: StackFacts;
  /**
   * Set from the record, not by providers: the service runs on the nodes `to`, and used its volumes on the nodes `from`
   * before. Left out: it runs where its volumes were.
   */
  readonly displaced?: {
    readonly volumes: readonly string[];
    readonly from: readonly string[];
    readonly to: readonly string[];
  };
}

/** What skep must know of a service to keep its compose stack deployed. */
export interface StackFacts {
  /** The hash of its spec, without what skep changes on living services. */
  readonly specHash: string;
  /** For comparison with its files. Left out: the swarm is simulated, or an older agent looked. */
  readonly spec?: {
    /** Field → a digest of its value. See `spec-fields.ts`. */
    readonly fields: Readonly<Record<string, string>>;
    /** Of its image. Empty: it has none. */
    readonly digest: string;
    /** A hash of its networks' IDs. */
    readonly networks: string;
  };
  /** How long a task must run until Docker calls it good. */
  readonly monitorMs: number;
  /** When the newest of its running tasks started, in ms since the epoch by the node's clock. Null: none runs. */
  readonly startedAt: number | null;
  /** Set when Docker stopped an update because tasks failed. */
  readonly stopped?: 'paused' | 'rolled back';
  /** True: the rollback was requested with `docker service rollback`, and was not Docker's own decision. */
  readonly isManualRollback?: true;
  /**
   * Why its last failed task failed. `isOfThis`: the task was made from the spec that the service has now. Left out:
   * none did, or all its tasks run.
   */
  readonly error?: { readonly why: string; readonly at: number; readonly isOfThis?: true };
  /** How many of its tasks ended well, and are not started again. Left out: none, or it is a job. */
  readonly done?: number;
  /** How many of its tasks failed, and are not started again. Left out: none. */
  readonly givenUp?: number;
  /** Left out: it does not run at set times, or no task was made since it was last updated. */
  readonly run?: RunFacts;
}

/** How the tasks fare that the last start of a job made. Of each replica the newest one counts. */
export interface RunFacts {
  /** When the first of them was made, in ms since the epoch by the leader's clock. */
  readonly madeAt: number;
  /** Those that run or are still to. */
  readonly open: number;
  readonly ended: number;
  /** When the last of them ended. Null: none did. */
  readonly endedAt: number | null;
  /** Why one of them failed. Left out: none did. */
  readonly why?: string;
}

/** A service that fits anywhere, with Docker's defaults for the rest. */
export const PLAIN_SERVICE = {
  version: 0,
  mode: 'replicated',
  replicas: 1,
  labels: {},
  localData: [],
  constraints: [],
  reservations: { nanoCpus: 0, memoryBytes: 0 },
  maxReplicasPerNode: 0,
  hostPorts: [],
  restart: 'any',
  restartMaxAttempts: 0,
  updateOrder: 'stop-first',
  updating: false,
  forceUpdate: 0,
} as const satisfies Omit<ServiceView, 'id' | 'name'>;

export interface TaskView {
  readonly id: string;
  readonly serviceId: string;
  /** Null: not assigned yet. */
  readonly nodeId: NodeId | null;
  readonly desired: string;
  readonly state: string;
  /** Docker's reason: the error, otherwise the message. Cut to one line. */
  readonly detail: string | null;
  /**
   * How often the replica was started again, after drains and failures alike. Always 0 for a service without
   * `restartMaxAttempts`.
   */
  readonly restarts: number;
  /**
   * True: an update of the service failed, and Docker paused it before it reached this task. A new task in its place
   * would be made from the spec that failed.
   */
  readonly spared?: true;
}
