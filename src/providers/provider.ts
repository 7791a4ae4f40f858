import type { Duplex, Readable } from 'node:stream';
import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import type { SshSettings } from '../model/cluster-spec/ssh-schema.ts';
import type { DataHelper, DataWork, Listing } from '../model/data/data-work.ts';
import type { ReplacedData, ReplacedQuery } from '../model/data/replaced-data.ts';
import type { FreeServer } from '../model/hosts/free-server.ts';
import type { HostCapacity } from '../model/hosts/host-facts.ts';
import type { MachinePreflight, ShownHostKey, Survey, SurveyOptions } from '../model/hosts/survey.ts';
import type { SwarmInspection } from '../model/hosts/swarm-inspection.ts';
import type { ClusterName, MachineId, NodeId, ProviderKind, SwarmId } from '../model/ids.ts';
import type { ExaminedNetworks, FaultyEntry } from '../model/network.ts';
import type { InfrastructureView, Machine, UnmanagedResource } from '../model/observed.ts';
import type { Placement } from '../model/policy/pinned-node.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { ClusterRecord, LostManager } from '../model/record.ts';
import type { CheckResult } from '../model/self-test.ts';
import type { MachineRequest } from '../model/step.ts';
import type { KnownSecurity } from '../model/swarm/swarm-security.ts';
import type { Availability, LiveSwarmOptions, NewSwarmOptions, SwarmView } from '../model/swarm/swarm-view.ts';
import type { Records } from './records.ts';
import type { Services } from './services.ts';
import type { Stacks } from './stacks.ts';

/**
 * The interfaces that a provider implements. Every method is safe to repeat, and the caller need not keep state. Each
 * call has its own timeout. Calls reject only if `signal` aborts or skep has a bug; all external failures are Results.
 * "Accepted" means that the request was received, and the next observation shows whether it took effect.
 */

/** A cluster, and the term under which skep writes to it. */
export interface SwarmRef {
  readonly cluster: ClusterName;
  /** The fencing token, sent with every write whose receiver can check it. Omitted by read-only callers. */
  readonly term?: number;
  /**
   * Set by a command that must know which nodes respond now. Where nodes report through agents, a caller without a term
   * otherwise gets their responses to the controller's latest poll.
   */
  readonly asksNodes?: true;
  /** The declared spec, if the caller knows it. */
  readonly spec?: ClusterSpec;
  /** The lost managers that the swarm continued without, if any. */
  readonly lost?: readonly LostManager[];
}

/** A cluster with the spec that its machines are created from. */
export interface ClusterRef extends SwarmRef {
  readonly spec: ClusterSpec;
  /** The spec file, absolute or relative to the specs directory. Other paths in the spec are relative to it. */
  readonly path: string;
  /** From the record: previously resolved image references and their IDs. */
  readonly images?: ClusterRecord['images'];
  /** The swarm on the cluster's record, if any. */
  readonly swarm?: SwarmId | null;
  /** True while the cluster is being deleted, so that all its remaining resources are included, wherever they are. */
  readonly isGoing?: boolean;
}

/**
 * Creates and finds machines and their shared infrastructure. Resources are always found by ownership label, never by a
 * stored ID.
 */
export interface Infrastructure {
  /**
   * Sees only this owner's resources. A machine that cannot be queried is `unknown`; the observation fails only if a
   * listing fails.
   */
  observe(ref: ClusterRef, signal: AbortSignal): AsyncResult<InfrastructureView>;
  /**
   * Creates or corrects the shared infrastructure, such as the network and forwarder. `forwardTo` lists the addresses
   * of ready nodes for published ports. `confirmed` lists the digests of held changes that an operator confirmed, as
   * observed. Any other change that needs confirmation is not applied.
   */
  ensure(
    ref: ClusterRef,
    request: { readonly forwardTo: readonly string[]; readonly confirmed?: readonly string[] },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Forwards exactly these ports, such as `8080/tcp`, to the nodes at `forwardTo`; see `PortsView`. Succeeds even if a
   * port cannot be opened, which the next observation reports. Undefined if the provider does not forward service
   * ports.
   */
  followPorts?(
    ref: ClusterRef,
    request: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * The provider's own description of what `ensure` would change. Anything created for the preview is removed again.
   * Undefined if unsupported.
   */
  preview?(ref: ClusterRef, signal: AbortSignal): AsyncResult<readonly string[]>;
  /**
   * Grows the pool to `count` by adding `machines`, each with its fixed properties. Existing machines are unchanged.
   * Tries all of them, then returns the first problem. A provider that names machines itself adds as many as are
   * missing, and never removes one.
   */
  resize(
    ref: ClusterRef,
    request: { readonly pool: string; readonly count: number; readonly machines: readonly MachineRequest[] },
    signal: AbortSignal,
  ): AsyncResult;
  /** Starts a stopped machine with its identity, address and disk. Succeeds when the machine already runs. */
  startMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Stops a machine, engine first, preserving its identity, address and disk. Succeeds if it is already stopped. With
   * `setsAside`, a running machine's engine next starts outside any swarm, but its swarm state stays on disk for
   * `Swarm.forceNew`.
   */
  stopMachine(ref: ClusterRef, machine: MachineId, setsAside: boolean, signal: AbortSignal): AsyncResult;
  /** Whether skep may stop a machine and read its disk. Call before doing either. If undefined, it always may. */
  mayStop?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * The swarm state on a stopped machine's disk, as a tar of the `swarm` directory. Contains the swarm's keys.
   * `refused` if the machine is running, or is simulated and has no such state.
   */
  readSwarmState(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult<Readable>;
  /** Writes such a tar to a stopped machine's disk. `refused` if the machine is running or already has swarm state. */
  writeSwarmState(ref: ClusterRef, machine: MachineId, state: Readable, signal: AbortSignal): AsyncResult;
  /**
   * Removes autolock from the keys on a manager's disk, whether or not it is running, so that the engine reads them
   * without an unlock key. Returns false if they were not locked. `refused`, with nothing changed, if the unlock key is
   * wrong.
   */
  unlockManager(ref: ClusterRef, machine: MachineId, unlockKey: string, signal: AbortSignal): AsyncResult<boolean>;
  /** Removes the machine and its disk. Succeeds when the machine is already gone. Does not drain. */
  removeMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Updates a machine in place to match the spec, stopping its engine meanwhile. Resumes an interrupted update. Only
   * for providers that cannot replace machines.
   */
  upgradeInPlace?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Reboots a drained server, once for each `requestedAt`, and returns when the server has accepted the request. Once the server
   * is back, the next call starts the user's own workloads and tests the engine. Observations report the progress. Only
   * for existing servers.
   */
  restartMachine?(ref: ClusterRef, machine: MachineId, requestedAt: number, signal: AbortSignal): AsyncResult;
  /**
   * Removes images by ID, without force. Skips any that have since gained a tag or a container. Only for providers that
   * report disk usage (`Machine.disk`).
   */
  removeImages?(ref: ClusterRef, machine: MachineId, images: readonly string[], signal: AbortSignal): AsyncResult;
  /**
   * Repairs a machine's FDB and neighbor entries for these addresses, if tasks still have them and the entries are
   * still wrong. Only for providers that probe networks (`InfrastructureView.network`).
   */
  repairForwardingEntries?(
    ref: ClusterRef,
    machine: MachineId,
    entries: readonly FaultyEntry[],
    signal: AbortSignal,
  ): AsyncResult;
  /** Runs the repair commands of the network faults with these keys, if a new probe still finds them. */
  repairNetwork?(
    ref: ClusterRef,
    machine: MachineId,
    target: { readonly node: NodeId; readonly faults: readonly string[] },
    signal: AbortSignal,
  ): AsyncResult;
  /** Copies an image into a machine's engine. */
  loadImage(ref: ClusterRef, machine: MachineId, image: string, signal: AbortSignal): AsyncResult;
  /**
   * Removes the cluster's remaining resources except its record, once its machines are gone. Repeat until nothing is
   * left.
   */
  destroy(ref: ClusterRef, signal: AbortSignal): AsyncResult;
  /**
   * Calls `onHint` when a cluster may have changed, until aborted. Changes may be missed: skep must work without hints,
   * only more slowly.
   */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
}

/**
 * A cluster's Docker swarm. Each write carries the version index that the planner saw, and returns `conflict` if that
 * is stale.
 */
export interface Swarm {
  /**
   * Queries the `machines` that report being managers, each with a timeout, until one responds. Null if no engine
   * reports being in a swarm. `unreachable` or `no-leader` if some do, but no manager responds.
   */
  observe(ref: SwarmRef, machines: readonly Machine[], signal: AbortSignal): AsyncResult<SwarmView | null>;
  /** Initializes the swarm on this machine. `refused` if it is already in a swarm. */
  init(ref: SwarmRef, machine: MachineId, options: NewSwarmOptions, signal: AbortSignal): AsyncResult;
  /**
   * Makes this manager the only Raft member of its swarm, preserving the swarm's ID, services and options. Use it only
   * if the other managers are lost: one that returns forms a second swarm with the same ID. `refused` if the machine
   * neither is a manager nor was one when its swarm was set aside, or if its keys are locked (see `unlockManager`).
   * @param security the last known security settings, which are preserved
   */
  forceNew(ref: SwarmRef, machine: MachineId, security: KnownSecurity, signal: AbortSignal): AsyncResult;
  /** Sets these options and leaves the rest of the swarm unchanged. `version` is the swarm's observed version. */
  setSwarm(ref: SwarmRef, via: MachineId, version: number, options: LiveSwarmOptions, signal: AbortSignal): AsyncResult;
  /**
   * Joins `machine` as a worker, with availability `pause` and the worker token, to all manager addresses that
   * `via` knows. The token never leaves the provider. Succeeds when the machine is already a member. Resolves when
   * the join is accepted or pending. A pending join may fail later; the machine's engine then reports that it is in no
   * swarm, or in error.
   */
  join(ref: SwarmRef, machine: MachineId, via: MachineId, signal: AbortSignal): AsyncResult;
  /** Makes the machine's engine forget its swarm (forced). Succeeds when the machine is in no swarm. */
  leave(ref: SwarmRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /** Sets availability and labels in one update. `labels` replaces all labels of the node. */
  setNode(
    ref: SwarmRef,
    via: MachineId,
    node: NodeRef,
    update: { readonly availability: Availability; readonly labels: Readonly<Record<string, string>> },
    signal: AbortSignal,
  ): AsyncResult;
  promote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): AsyncResult;
  demote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): AsyncResult;
  /**
   * With `on`, adds a constraint that keeps a service off a node, and records it in a label (`model/policy/surge.ts`).
   * Otherwise removes both. The rest of the service spec, including others' constraints, is unchanged.
   */
  constrain(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    constraint: { readonly node: NodeId; readonly on: boolean },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Changes a service's pinned node, its replica count, or both in one update (see `Placement`). Undefined if the
   * provider cannot move services with their data.
   */
  place?(ref: SwarmRef, via: MachineId, service: ServiceRef, placement: Placement, signal: AbortSignal): AsyncResult;
  /**
   * Makes Docker replace all tasks of a service, under the service's own update policy, by raising `ForceUpdate` by
   * one.
   */
  rebalance(ref: SwarmRef, via: MachineId, service: ServiceRef, signal: AbortSignal): AsyncResult;
  /**
   * Starts a job run with `replicas` new tasks, unless the service is global. Records the scheduled time (`due`, ISO
   * 8601) in the label `skep.run`.
   */
  runJob(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    run: { readonly due: string; readonly replicas: number },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Removes a member. Without force, this works only for a member that is Down. Succeeds when the member is already
   * gone.
   */
  remove(ref: SwarmRef, via: MachineId, node: NodeId, force: boolean, signal: AbortSignal): AsyncResult;
}

export interface NodeRef {
  readonly id: NodeId;
  readonly version: number;
}

export interface ServiceRef {
  readonly id: string;
  readonly version: number;
}

/** A restic repository and its settings. `env` contains secrets, which go only to the node's memory. */
export interface BackupRepository {
  /** The restic repository URL, e.g. `s3:https://s3.example.com/backups`. */
  readonly to: string;
  readonly env: Readonly<Record<string, string>>;
  /** The image that has restic. */
  readonly image: string;
  /** RESTIC_PASSWORD as skep 0.6 interpolated it, if that differs. Repositories created by that version need it. */
  readonly legacyPassword?: string;
  /** What is suspicious in the credentials file, with file and line. Shown when the repository cannot be read. */
  readonly warnings?: readonly string[];
}

/** A restore reads the spec of its service, and may start a twin of it, through this manager. */
export interface DataRef extends SwarmRef {
  readonly manager: MachineId;
  /** For the tag of intermediate snapshots. Missing or null: they get no swarm tag. */
  readonly swarm?: SwarmId | null;
}

/**
 * Backs up and restores service data. One `skep-data` container per machine does the work, so no data passes through
 * skep.
 */
export interface ServiceData {
  /** The container on this machine, or null if there is none. */
  observe(ref: SwarmRef, machine: MachineId, signal: AbortSignal): AsyncResult<DataHelper | null>;
  /**
   * Stops any other work on this machine and starts this one. Work already started under this ID continues, or stays
   * finished. Once accepted, `observe` reports the progress, including a failure to start.
   */
  start(
    ref: DataRef,
    machine: MachineId,
    work: DataWork,
    repository: BackupRepository,
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Starts a standby container in the background, so that a later `start` with the same work ID takes less time. The
   * container does not touch the data before that. If it fails or is lost, `start` creates a container as usual.
   */
  prepare?(ref: DataRef, machine: MachineId, work: DataWork, repository: BackupRepository): void;
  /** Stops the work and removes its container. Succeeds if there is none. */
  stop(ref: DataRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Lists the snapshots tagged with the cluster name `clusterName`, from a short-lived container on this machine. It takes no
   * lock and changes nothing, so it runs next to other work. It may have to pull the image first.
   */
  list(
    ref: SwarmRef,
    machine: MachineId,
    clusterName: string,
    repository: BackupRepository,
    signal: AbortSignal,
  ): AsyncResult<Listing>;
  /** What restores and moves have left on this machine. Like `list`, it uses a short-lived container. */
  listReplaced(
    ref: SwarmRef,
    machine: MachineId,
    query: ReplacedQuery,
    signal: AbortSignal,
  ): AsyncResult<readonly ReplacedData[]>;
  /** Permanently deletes the entry with this key. Refuses one that is `interrupted`. Succeeds when there is none. */
  removeReplaced(
    ref: SwarmRef,
    machine: MachineId,
    query: ReplacedQuery,
    key: string,
    signal: AbortSignal,
  ): AsyncResult;
}

/** A spec and its file. See `ClusterRef`. */
export type ClusterDocument = Pick<ClusterRef, 'spec' | 'path'>;

/** The instance of a controller with `runsOn: Instance`. `run` and `connect` use SSH, and reject with a user-facing message. */
export interface ControllerInstance {
  /** The ID of the instance that serves now. */
  find(signal: AbortSignal): AsyncResult<string>;
  /** Runs a script as root, and returns its output. */
  run(id: string, script: string, limitMs: number, signal: AbortSignal): Promise<string>;
  /** Opens a TCP connection to a port on the instance's loopback interface. */
  connect(id: string, port: number, signal: AbortSignal): Promise<Duplex>;
}

/** One provider, built for one owner. */
export interface Provider {
  readonly kind: ProviderKind;
  readonly infrastructure: Infrastructure;
  readonly swarm: Swarm;
  readonly records: Records;
  /**
   * Gives the provider a spec before the cluster's record is read. For existing machines, only the spec says where the
   * record is.
   */
  registerSpec?(document: ClusterDocument): void;
  /** This owner's resources whose cluster has no record, e.g. after an incomplete manual deletion. */
  listUnmanaged(signal: AbortSignal): AsyncResult<readonly UnmanagedResource[]>;
  /**
   * The free capacity of the host that runs all machines. Returns null if unreadable. Undefined if the machines share
   * no host.
   */
  hostCapacity?(signal: AbortSignal): Promise<HostCapacity | null>;
  /**
   * Opens a byte stream to a reachable manager's engine (a Docker API connection), for `skep docker` and `skep
   * connect`. Simulated clusters refuse.
   */
  dial(cluster: ClusterName, signal: AbortSignal): AsyncResult<Duplex>;
  /**
   * Opens a byte stream to this machine's engine, regardless of its swarm state. With `port`, connects from the machine
   * to that address instead. For `skep exec`, `skep logs` and `skep forward`.
   */
  reach(
    cluster: ClusterName,
    machine: MachineId,
    port: { readonly address: string; readonly port: number } | null,
    signal: AbortSignal,
  ): AsyncResult<Duplex>;
  /** If undefined, the docker client deploys stacks through `dial`. */
  readonly stacks?: Stacks;
  /** If undefined, services are inspected through `dial` and `reach`. */
  readonly services?: Services;
  /** Undefined if skep cannot reach every machine's engine, and so backs up no services. */
  readonly data?: ServiceData;
  /** Inspects a swarm that skep did not create, for `skep adopt`. Read-only. Only for existing machines. */
  describeExistingSwarm?(request: SurveyOptions, signal: AbortSignal): AsyncResult<Survey>;
  /**
   * Checks a swarm and all its servers for `skep doctor`, whether or not skep manages it. The swarm is identified by a
   * server or a spec. Read-only. Only for existing machines.
   */
  inspectSwarm?(request: SurveyOptions | ClusterDocument, signal: AbortSignal): AsyncResult<SwarmInspection>;
  /**
   * Probes the swarm's networks from the machines, for `skep doctor`. Changes nothing. Returns null if no manager
   * responds. Undefined if unsupported.
   */
  probeNetworks?(
    cluster: ClusterName,
    machines: readonly Machine[],
    signal: AbortSignal,
  ): Promise<ExaminedNetworks | null>;
  /**
   * The command line that runs `command` as root on this machine from the controller's host. Returns null if the
   * machine has not been observed. Undefined for existing machines, which users know how to reach.
   */
  commandLineFor?(cluster: ClusterName, machine: MachineId, command: string): string | null;
  /** Checks whether servers could form a swarm, for `skep doctor`. Changes nothing. Only for existing machines. */
  preflightServers?(servers: readonly string[], ssh: SshSettings, signal: AbortSignal): Promise<readonly FreeServer[]>;
  /** Checks whether each machine in a spec is usable, for `skep doctor`. Read-only. Only for existing machines. */
  preflightMachines?(document: ClusterDocument, signal: AbortSignal): Promise<readonly MachinePreflight[]>;
  /** The host key that each of these machines currently presents. Does not log in. Only for existing machines. */
  hostKeys?(
    document: ClusterDocument,
    machines: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly ShownHostKey[]>;
  /** Undefined if the provider runs no controller on an instance of its own. */
  controllerInstance?(document: ClusterDocument): ControllerInstance;
  /** Checks skep's assumptions about AWS on this cluster, for `skep doctor`. Changes nothing. */
  selfTest?(ref: ClusterRef, signal: AbortSignal): AsyncResult<readonly CheckResult[]>;
  /** Closes all connections. */
  close(): Promise<void>;
}

/** The part of a provider that commands need to reach a task on a node. */
export type NodeConnector = Pick<Provider, 'registerSpec' | 'reach' | 'close'>;
