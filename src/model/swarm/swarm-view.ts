import type { DatabaseSetup } from '../data/version-change.ts';
import type { MachineId, NodeId, SwarmId } from '../ids.ts';
import type { TaskFailure } from '../service/task-failure.ts';
import type { SwarmSecurity } from './swarm-security.ts';

export interface SwarmView {
  readonly id: SwarmId;
  /** The version index of the swarm object. */
  readonly version: number;
  /** The machine that responded. */
  readonly through: MachineId;
  readonly members: readonly Member[];
  readonly services: readonly ServiceView[];
  readonly tasks: readonly TaskView[];
  readonly rootRotationInProgress: boolean;
  readonly init: SwarmInitOptions;
  readonly options: LiveSwarmOptions;
  /** Omitted by older versions of skep, and by the simulator. */
  readonly raftLog?: RaftLogOptions;
  /** Omitted by older versions of skep. */
  readonly security?: SwarmSecurity;
  /**
   * The approximate size of the state sent to a new manager. Omitted unless a node is joining and a manager's engine
   * corrupts large states.
   */
  readonly stateBytes?: number;
  /** Members whose engines cannot start tasks on swarm networks until restarted, if any are known. */
  readonly withoutNetworks?: readonly NodeId[];
}

/** Options that are fixed when a swarm is initialized. */
export interface SwarmInitOptions {
  readonly addressPools: readonly string[];
  readonly subnetSize: number;
  readonly dataPathPort: number;
}

/** Options that can change on a running swarm. */
export interface LiveSwarmOptions {
  /** Finished tasks retained per replica. */
  readonly taskHistoryLimit: number;
  readonly dispatcherHeartbeatMs: number;
  readonly certExpiryMs: number;
}

/** How many entries of the Raft log the managers hold in memory. The spec does not declare them: see raft-log.ts. */
export interface RaftLogOptions {
  /** The number of entries after which a manager takes a snapshot, and compacts its log. */
  readonly snapshotInterval: number;
  /** The entries that remain after that. A manager that has missed more needs the whole state. */
  readonly entriesForSlowFollowers: number;
}

export interface SwarmUpdate extends LiveSwarmOptions {
  /** Omitted: unchanged. */
  readonly raftLog?: RaftLogOptions;
}

/** Options for initializing a swarm. */
export interface NewSwarmOptions extends SwarmInitOptions, LiveSwarmOptions {
  /**
   * The IDs of swarms that an operator declared lost, and of founders that are gone. Where a provider records which
   * swarm was initialized, the new swarm may replace only these.
   */
  readonly givenUp?: readonly string[];
  /** The first node accepts tasks at once. Otherwise it is paused until the controller has labelled it. */
  readonly isActive?: true;
}

/** Docker's defaults for a swarm: swarmkit, manager/manager.go and ca/config.go. */
export const DEFAULT_SWARM_OPTIONS: LiveSwarmOptions = {
  taskHistoryLimit: 5,
  dispatcherHeartbeatMs: 5_000,
  certExpiryMs: 90 * 86_400_000,
};

export type Availability = 'active' | 'pause' | 'drain';

export type Role = 'manager' | 'worker';

export interface Member {
  readonly id: NodeId;
  /** The observed version index, sent with every write. */
  readonly version: number;
  /** For a manager: its last update by the leader's clock, in ms since the epoch. Omitted if not reported. */
  readonly changedAt?: number;
  readonly hostname: string;
  readonly address: string | null;
  /** The desired role (`Spec.Role`). Only `manager` shows the actual role. */
  readonly role: Role;
  readonly availability: Availability;
  /** `unknown` is normal for a while after a leader change, and never counts as unhealthy. */
  readonly state: 'ready' | 'down' | 'unknown' | 'disconnected';
  /** Null if the member has no manager status, and so is not in Raft. */
  readonly manager: { readonly leader: boolean; readonly reachability: 'reachable' | 'unreachable' | 'unknown' } | null;
  readonly labels: Readonly<Record<string, string>>;
  readonly engineVersion: string;
  /** The engine's total resources, before reservations. */
  readonly resources: Resources;
  /** Labels of the engine itself (`engine.labels.…` in a constraint). */
  readonly engineLabels: Readonly<Record<string, string>>;
  /** As the engine reports it: `linux`, `x86_64`. */
  readonly platform: { readonly os: string; readonly arch: string };
}

/** Billionths of a CPU and bytes, the units of the Engine API. */
export interface Resources {
  readonly nanoCpus: number;
  readonly memoryBytes: number;
}

export interface ServiceView {
  readonly id: string;
  /** The observed version index, sent with every write. */
  readonly version: number;
  readonly name: string;
  /** A scheduled or one-shot service counts as a job, whatever its mode in Docker. */
  readonly mode: 'replicated' | 'global' | 'replicated-job' | 'global-job';
  /** Without the digest. Omitted if unknown, and by older agents. */
  readonly image?: string;
  /** The images of the running tasks, without digests. Omitted if they all have `image`, and by older agents. */
  readonly runningImages?: readonly string[];
  /** The digests of the current image and the rollback image. Omitted if unknown, and by older agents. */
  readonly digests?: readonly string[];
  /** Only for swarm-cronjob itself: the time zone of its schedules, if known. */
  readonly timeZone?: string;
  /** Declared replicas; null for global services. */
  readonly replicas: number | null;
  /** Only the labels of skep, Docker and swarm-cronjob. */
  readonly labels: Readonly<Record<string, string>>;
  /** Sources of `local` volumes and writable bind mounts, excluding sockets. */
  readonly localData: readonly string[];
  /**
   * Volumes of other drivers. Each node's engine reports whether it has them. Omitted if there are none, and by older
   * agents.
   */
  readonly pluginData?: readonly string[];
  /** Anonymous volumes, which the lists above name by their mount paths. Omitted if empty, like the next four. */
  readonly anonymousData?: readonly string[];
  /** Named volumes and host directories that the service mounts only read-only. */
  readonly readOnlyData?: readonly string[];
  /** Named volumes of the `local` driver that are on a network file system. */
  readonly networkData?: readonly string[];
  /** Volumes with the label `skep.data: discard`. */
  readonly discardedData?: readonly string[];
  /** Set from the stack's entry, not by providers: the sources whose `plainFiles` is false. Omitted if there are none. */
  readonly nonPlainData?: readonly string[];
  /** The writable mounts of a database such as Redis or SQLite, by source. Omitted for other services, and by older agents. */
  readonly otherDatabaseTargets?: Readonly<Record<string, string>>;
  /** Named volume or host directory → where it is mounted. Omitted if there are none, and by older agents. */
  readonly mountTargets?: Readonly<Record<string, string>>;
  /** Volume → where its driver or its options put its data. See `data/device.ts`. */
  readonly devices?: Readonly<Record<string, string>>;
  /** Writable volumes and bind mounts at a path where database images keep their data. */
  readonly databaseData?: readonly string[];
  /** Only for services that seem to be a database, by their mounts, image or backup method. Omitted by older agents. */
  readonly database?: DatabaseSetup;
  /** The data directory of an official database image, if the service's mounts leave it on an anonymous volume. */
  readonly volatileDirectory?: string;
  /** As Docker writes them, e.g. `node.labels.tier==web`. */
  readonly constraints: readonly string[];
  /** What each task reserves. */
  readonly reservations: Resources;
  /** The image's platforms in registry notation (`amd64`). Omitted if unrestricted or unknown. */
  readonly platforms?: readonly { readonly os: string; readonly arch: string }[];
  /** True if each task is known to reserve a resource that only some nodes have, such as a GPU. */
  readonly hasDevices?: true;
  /** 0 means unlimited. */
  readonly maxReplicasPerNode: number;
  /** Fixed ports that each task needs on its node, e.g. `8080/tcp`. */
  readonly hostPorts: readonly string[];
  /** Published ports, e.g. `8080/tcp`. Omitted if there are none, and by older agents. */
  readonly ports?: readonly string[];
  /** The restart condition. */
  readonly restart: 'any' | 'on-failure' | 'none';
  /** 0 means unlimited. */
  readonly restartMaxAttempts: number;
  readonly updateOrder: 'stop-first' | 'start-first';
  /** True while an update or rollback is in progress. */
  readonly updating: boolean;
  /** Incrementing this counter makes Docker restart all tasks. */
  readonly forceUpdate: number;
  /** Omitted for services outside a Compose stack, and by older agents. */
  readonly deployment?: StackFacts;
  /** The task that explains why the service is failing. Omitted if there is none, and by older agents. */
  readonly failure?: TaskFailure;
  /** See `recurringCrashOf`. Omitted if there is none, and by older agents. */
  readonly recurringCrash?: TaskFailure;
  /** A task runs although its health check keeps failing. Omitted if none does, and by agents, which cannot ask other nodes. */
  readonly isHanging?: true;
  /** For a service outside a stack: the replicas that exited successfully and are not restarted. Omitted if none. */
  readonly done?: number;
  /** For a service outside a stack: the replicas that should run, but are not restarted. Omitted if none. */
  readonly givenUp?: number;
  /**
   * Set from the record, not by providers: the service runs on the nodes `to`, but earlier used its volumes on the
   * nodes `from`. Omitted if it has not moved.
   */
  readonly displaced?: {
    readonly volumes: readonly string[];
    readonly from: readonly string[];
    readonly to: readonly string[];
  };
}

/** What skep needs to know about a service to manage its Compose stack. */
export interface StackFacts {
  /** The hash of the service spec, excluding what skep changes on running services. */
  readonly specHash: string;
  /** For comparison with the service's files. Omitted in simulated swarms, and by older agents. */
  readonly spec?: {
    /** Field → a digest of its value. See `spec-fields.ts`. */
    readonly fields: Readonly<Record<string, string>>;
    /** The image digest. Empty if it has none. */
    readonly digest: string;
    /** A hash of its networks' IDs. */
    readonly networks: string;
  };
  /** How long a task must run before Docker considers its update successful. */
  readonly monitorMs: number;
  /** When the newest running task started, in ms since the epoch by the node's clock. Null if none is running. */
  readonly startedAt: number | null;
  /** Set when Docker stopped an update because tasks failed. */
  readonly stopped?: 'paused' | 'rolled back';
  /** During an update, or after Docker paused it: tasks run, but none with the current spec. Omitted by older agents. */
  readonly runsOnlyOldTasks?: true;
  /**
   * At the same times: since when a new task has been waiting for its health check, by its node's clock, and the ports
   * on which all such tasks are known to listen. Agents report no ports.
   */
  readonly starting?: {
    readonly since: number;
    readonly ports: readonly number[];
    /** Set if the kernel has killed a process of such a task. */
    readonly oomKill?: Pick<TaskFailure, 'memoryLimitBytes'>;
  };
  /** True: the last update changed the endpoint, and Docker kept a task that has the old one. See `stale-endpoint.ts`. */
  readonly hasStalePorts?: true;
  /** True: the rollback was requested with `docker service rollback`, and was not Docker's own decision. */
  readonly isManualRollback?: true;
  /**
   * Why the last failed task failed. `isOfThis`: the task was created from the current spec. Omitted if none failed, or
   * all tasks are running.
   */
  readonly error?: { readonly why: string; readonly at: number; readonly isOfThis?: true };
  /** Tasks that completed and will not be restarted. Omitted if there are none, and for jobs. */
  readonly done?: number;
  /** Tasks that should still run and will not be restarted, if any. */
  readonly givenUp?: number;
  /** Those tasks of `done` and `givenUp` that exited with 0, and have the current spec. Omitted by older agents. */
  readonly cleanExits?: readonly CleanExit[];
  /** For a one-shot job: when its last task completed, by its node's clock. Omitted by older agents. */
  readonly completedAt?: number;
  /** Omitted if the service is not scheduled, or no task was created since its last update. */
  readonly run?: RunFacts;
  /** Omitted unless the service is a one-shot job, and by older agents. */
  readonly job?: JobFacts;
  /** For a one-shot job that is not a Docker job: how often an update was forced. Omitted by older agents. */
  readonly forcedUpdates?: number;
  /** For a Docker job: changes with each update, but not with a Raft election as the version does. Omitted by older agents. */
  readonly jobIteration?: number;
  /** When tasks of the current version crashed, by their nodes' clocks. Known only while a task is new or missing. */
  readonly crashedAt?: readonly number[];
  /** The ID of the node of each of these crashes. Omitted by older agents. */
  readonly crashedOn?: readonly string[];
  /** Set if the current version last exited by itself with 0, and Docker restarts it. Known when `crashedAt` is. */
  readonly recycling?: {
    /** The replicas that are between such an exit and their next start. */
    readonly waiting: number;
    /** True: a task of another version still runs. */
    readonly hasOldTasks?: true;
    /** True: these exits are no failure. See `withExpectedExits`. */
    readonly isExpected?: true;
    /** True: Docker has paused an update for an expected exit, which `stopped` does not report. */
    readonly isPaused?: true;
  };
}

export interface CleanExit {
  /** When its node reported the exit, in ms since the epoch by that node's clock. */
  readonly at: number;
  readonly ranMs: number;
  /** True: its node still has the container. Otherwise a restart of the engine may have made `at` and `ranMs` too large. */
  readonly hasContainer?: true;
  /** True: a restart of its node's engine has stopped it. Agents cannot tell. */
  readonly isInterrupted?: true;
}

/** The result of the current version of a one-shot job. */
export interface JobFacts {
  /**
   * `running` includes pending tasks, and failed ones that Docker will retry. `lost`: Docker has deleted its tasks,
   * or overwrote their state when their node was removed, which older versions do even for finished tasks.
   */
  readonly state: 'running' | 'complete' | 'failed' | 'lost';
  /** Why the last attempt failed. Omitted if none did, or the job has completed. */
  readonly why?: string;
  /** True: it is not a Docker job, so an update without changes does not run it again. */
  readonly isService?: true;
}

/** The state of the tasks of a job's last run. Only the newest task of each replica counts. */
export interface RunFacts {
  /** When the first task was created, in ms since the epoch by the leader's clock. */
  readonly madeAt: number;
  /** Tasks that are running or pending. */
  readonly open: number;
  readonly ended: number;
  /** When the last task finished. Null if none has. */
  readonly endedAt: number | null;
  /** Why one of the tasks failed, if any did. */
  readonly why?: string;
}

/** An unconstrained service with Docker's defaults. */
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
  /** Null if not assigned yet. */
  readonly nodeId: NodeId | null;
  readonly desired: string;
  readonly state: string;
  /** Docker's error or, failing that, its message, truncated to one line. */
  readonly detail: string | null;
  /**
   * How often the replica was restarted, after drains and failures alike. Always 0 for a service without
   * `restartMaxAttempts`.
   */
  readonly restarts: number;
  /**
   * True if Docker paused a failed update before reaching this task. A replacement would be created from the failed
   * spec.
   */
  readonly spared?: true;
  /**
   * True if this pending task is older than an update of its service that replaced no task, such as a new label. The
   * scheduler drops such a task if it finds no node (swarmkit, scheduler, noSuitableNode). Omitted by older agents.
   */
  readonly isDropped?: true;
}
