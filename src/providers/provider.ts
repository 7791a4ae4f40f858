import type { Duplex, Readable } from 'node:stream';
import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import type { SshSettings } from '../model/cluster-spec/ssh-schema.ts';
import type { DataHelper, DataWork, Listing } from '../model/data/data-work.ts';
import type { ReplacedData, ReplacedQuery } from '../model/data/replaced-data.ts';
import type { CheckUp } from '../model/hosts/check-up.ts';
import type { FreeServer } from '../model/hosts/free-server.ts';
import type { HostRoom } from '../model/hosts/host-facts.ts';
import type { MachineExam, ShownHostKey, Survey, SurveyOptions } from '../model/hosts/survey.ts';
import type { ClusterName, MachineId, NodeId, ProviderKind, SwarmId } from '../model/ids.ts';
import type { EntryFound, ExaminedNetworks } from '../model/network.ts';
import type { InfrastructureView, Machine, Stranger } from '../model/observed.ts';
import type { Placement } from '../model/policy/home.ts';
import type { Answer } from '../model/problem.ts';
import type { ClusterRecord, Lost } from '../model/record.ts';
import type { MachineRequest } from '../model/step.ts';
import type { KnownSecurity } from '../model/swarm/swarm-security.ts';
import type { Availability, LiveSwarmOptions, NewSwarmOptions, SwarmView } from '../model/swarm/swarm-view.ts';
import type { Records } from './records.ts';
import type { Stacks } from './stacks.ts';

/**
 * The ports that a provider implements. Every method may be repeated, and the caller need not remember anything. Each
 * call has a time limit of its own. It rejects only when `signal` aborts or skep has a bug; every answer of the world
 * is a Result. "Accepted" means that the request was taken; the next observe shows whether it took effect.
 */

/** A cluster, and the term under which skep writes to it. */
export interface SwarmRef {
  readonly cluster: ClusterName;
  /** Sent with every write whose receiver can compare it. Missing: the caller only looks and writes nothing. */
  readonly term?: number;
  /** The declared spec. Missing: the caller does not know it. */
  readonly spec?: ClusterSpec;
  /** The managers that the cluster's swarm went on without. Missing: there are none. */
  readonly lost?: readonly Lost[];
}

/** A cluster with the spec that its machines are made from. */
export interface ClusterRef extends SwarmRef {
  readonly spec: ClusterSpec;
  /**
   * The file of the cluster's document, relative to the specs directory, or absolute. The document names other files
   * relative to it.
   */
  readonly path: string;
  /** From the record: image references that were resolved before, and the images that they named then. */
  readonly images?: ClusterRecord['images'];
  /** The swarm that the cluster's record names. Left out or null: none. */
  readonly swarm?: SwarmId | null;
  /** The cluster is being deleted, so everything that is left of it counts, wherever it is. */
  readonly isGoing?: boolean;
}

/**
 * Makes and finds machines and what carries them. Everything is found by its ownership label, never by a remembered id.
 */
export interface Infrastructure {
  /**
   * Sees only what belongs to this owner. A machine that cannot be asked is `unknown` in the view; the look fails only
   * when a listing fails.
   */
  observe(ref: ClusterRef, signal: AbortSignal): Answer<InfrastructureView>;
  /**
   * Makes or corrects what the machines share: network, forwarder and the like. `forwardTo` has the addresses of ready nodes for
   * published ports. `confirmed` has the digests of held changes that an operator confirmed, as they were looked at;
   * any other change that must be held is not made.
   */
  ensure(
    ref: ClusterRef,
    request: { readonly forwardTo: readonly string[]; readonly confirmed?: readonly string[] },
    signal: AbortSignal,
  ): Answer;
  /**
   * Leads exactly these ports, such as `8080/tcp`, to the nodes at `forwardTo`; see `PortsView`. Succeeds also when a port
   * cannot be opened: the next observe says so. Missing: the provider follows no services.
   */
  followPorts?(
    ref: ClusterRef,
    request: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
    signal: AbortSignal,
  ): Answer;
  /**
   * What `ensure` would change according to the provider itself, for people. If the provider must make something to
   * find out, it is removed again. Missing: this provider cannot say.
   */
  preview?(ref: ClusterRef, signal: AbortSignal): Answer<readonly string[]>;
  /**
   * Brings the pool to `count` machines by adding `machines`, each with the facts that are fixed on it. A machine that
   * exists already stays as it is. All are tried, then the first problem is returned. A provider that names machines by
   * itself adds as many as are missing, and never removes one.
   */
  resize(
    ref: ClusterRef,
    request: { readonly pool: string; readonly count: number; readonly machines: readonly MachineRequest[] },
    signal: AbortSignal,
  ): Answer;
  /** Starts a stopped machine with its identity, address and disk. Succeeds when the machine already runs. */
  startMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): Answer;
  /**
   * Stops a machine, its engine first, and keeps its identity, address and disk. Succeeds when the machine is already
   * stopped. `setsAside` concerns a running machine: from its next start on, its engine is in no swarm, but the state
   * of its swarm stays on the disk for `Swarm.forceNew`.
   */
  stopMachine(ref: ClusterRef, machine: MachineId, setsAside: boolean, signal: AbortSignal): Answer;
  /** Whether skep may stop a machine and read its disk. Ask before either begins. Missing: it always may. */
  mayStop?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): Answer;
  /**
   * The swarm state on a stopped machine's disk, as a tar of the directory `swarm`. It contains the swarm's keys.
   * `refused`: the machine runs, or it is simulated and has no such state.
   */
  readSwarmState(ref: ClusterRef, machine: MachineId, signal: AbortSignal): Answer<Readable>;
  /** Puts such a tar onto a stopped machine's disk. `refused`: the machine runs, or already has swarm state. */
  writeSwarmState(ref: ClusterRef, machine: MachineId, state: Readable, signal: AbortSignal): Answer;
  /**
   * Removes autolock from the keys on a manager's disk, whether the machine runs or not. The engine then reads them
   * without an unlock key. False: the keys were not locked. `refused`: the unlock key does not fit, and nothing was
   * changed.
   */
  unlockManager(ref: ClusterRef, machine: MachineId, unlockKey: string, signal: AbortSignal): Answer<boolean>;
  /** Removes the machine and its disk. Succeeds when the machine is already gone. Does not drain. */
  removeMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): Answer;
  /**
   * Updates a machine in place to what the document declares. Its engine stops meanwhile. Continues an update that was
   * begun before. Only where skep cannot make another machine.
   */
  upgradeInPlace?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): Answer;
  /**
   * Restarts a drained server, once for each `at`, and answers when the server has taken the request. When the server is
   * back, the next call starts what people ran there, and tries its engine. The next observe says how far it is. Only
   * for servers that were there before skep.
   */
  restartMachine?(ref: ClusterRef, machine: MachineId, at: number, signal: AbortSignal): Answer;
  /**
   * Removes images by their ids, without force. One that got a tag or a container meanwhile stays. Only where skep can
   * say what fills a disk (`Machine.disk`).
   */
  removeImages?(ref: ClusterRef, machine: MachineId, images: readonly string[], signal: AbortSignal): Answer;
  /**
   * Writes into the tables of Docker's networks on a machine where these addresses are, if tasks still have them and the
   * tables are still wrong. Only where skep looks at networks (`InfrastructureView.network`).
   */
  mendWay?(ref: ClusterRef, machine: MachineId, entries: readonly EntryFound[], signal: AbortSignal): Answer;
  /** Copies an image into a machine's engine. */
  loadImage(ref: ClusterRef, machine: MachineId, image: string, signal: AbortSignal): Answer;
  /**
   * Removes everything that is left of the cluster, except its record. Its machines are gone by then. Repeat until
   * nothing is left.
   */
  destroy(ref: ClusterRef, signal: AbortSignal): Answer;
  /**
   * Calls back with "look again at this cluster" until aborted. It may miss changes: skep must work without hints, only
   * slower.
   */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
}

/**
 * The Docker swarm of a cluster. Each write carries the version index that the planner saw; with an older version it
 * answers `conflict`.
 */
export interface Swarm {
  /**
   * Asks those of `machines` that say they are managers, each within a limit, until one answers. Null: no machine's
   * engine says that it is in a swarm. `unreachable` or `no-leader`: some engines do, but no manager answers.
   */
  observe(ref: SwarmRef, machines: readonly Machine[], signal: AbortSignal): Answer<SwarmView | null>;
  /** Starts the swarm on this machine. `refused`: the machine is already in a swarm. */
  init(ref: SwarmRef, machine: MachineId, options: NewSwarmOptions, signal: AbortSignal): Answer;
  /**
   * Makes this manager the only raft member of its swarm, which keeps its id, services and options. It is for a swarm
   * whose other managers are lost: if one of them returns, it begins a second swarm with the same id. `refused`: the
   * machine is not a manager, and was none when its swarm was set aside; or its keys are locked (see `unlockManager`).
   * @param security the swarm's security settings as last seen; the swarm keeps them
   */
  forceNew(ref: SwarmRef, machine: MachineId, security: KnownSecurity, signal: AbortSignal): Answer;
  /** Sets these options and leaves everything else in the swarm as it is. `version` is that of the swarm, as seen. */
  setSwarm(ref: SwarmRef, via: MachineId, version: number, options: LiveSwarmOptions, signal: AbortSignal): Answer;
  /**
   * Joins `machine` as a worker, with availability `pause` and the worker token, to all manager addresses that
   * `through` knows. The token never leaves the provider. Succeeds when the machine is already a member. Resolves when
   * the join is accepted or pending. A pending join may fail later; the machine's engine then reports that it is in no
   * swarm, or in error.
   */
  join(ref: SwarmRef, machine: MachineId, through: MachineId, signal: AbortSignal): Answer;
  /** Makes the machine's engine forget its swarm (forced). Succeeds when the machine is in no swarm. */
  leave(ref: SwarmRef, machine: MachineId, signal: AbortSignal): Answer;
  /** Sets availability and labels in one update. `labels` replaces all labels of the node. */
  setNode(
    ref: SwarmRef,
    via: MachineId,
    node: NodeRef,
    set: { readonly availability: Availability; readonly labels: Readonly<Record<string, string>> },
    signal: AbortSignal,
  ): Answer;
  promote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): Answer;
  demote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): Answer;
  /**
   * With `on`, keeps a service off a node by a constraint, and notes this in the label of `model/policy/surge.ts`. Without it,
   * removes both again. The rest of the service's spec stays, also constraints that others have set.
   */
  constrain(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    against: { readonly node: NodeId; readonly on: boolean },
    signal: AbortSignal,
  ): Answer;
  /**
   * Gives a service another home, another number of replicas, or both in one update (`model/policy/home.ts`). Missing: skep
   * moves no service with its data there.
   */
  place?(ref: SwarmRef, via: MachineId, service: ServiceRef, to: Placement, signal: AbortSignal): Answer;
  /**
   * Makes Docker replace all tasks of a service, under the service's own update policy, by raising `ForceUpdate` by
   * one.
   */
  rebalance(ref: SwarmRef, via: MachineId, service: ServiceRef, signal: AbortSignal): Answer;
  /**
   * Starts a job once more: `replicas` new tasks, unless it is global. The service then says in its label `skep.run` for which
   * time (`due`, ISO 8601) that was.
   */
  runJob(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    run: { readonly due: string; readonly replicas: number },
    signal: AbortSignal,
  ): Answer;
  /**
   * Removes a member. Without force, this works only for a member that is Down. Succeeds when the member is already
   * gone.
   */
  remove(ref: SwarmRef, via: MachineId, node: NodeId, force: boolean, signal: AbortSignal): Answer;
}

export interface NodeRef {
  readonly id: NodeId;
  readonly version: number;
}

export interface ServiceRef {
  readonly id: string;
  readonly version: number;
}

/** Where backups go, and what restic needs for that. `env` has secrets: it goes to the node's memory and nowhere else. */
export interface BackupStore {
  /** As restic writes it, e.g. `s3:https://s3.example.com/backups`. */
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
 * Copies the data of services, and puts it back. One container for each machine, `skep-data`, does that by itself: no data
 * goes through skep.
 */
export interface ServiceData {
  /** The container on this machine. Null: none is there. */
  look(ref: SwarmRef, machine: MachineId, signal: AbortSignal): Answer<DataHelper | null>;
  /**
   * Begins work, and ends other work on this machine first. Work that was begun before under this id goes on, or stays ended.
   * Accepted: `look` tells how it goes, also when it could not begin.
   */
  begin(ref: DataRef, machine: MachineId, work: DataWork, store: BackupStore, signal: AbortSignal): Answer;
  /**
   * Starts a standby container in the background, so that a later `begin` with the same work ID takes less time. The
   * container does not touch the data before that. If it fails or is lost, `begin` creates a container as usual.
   */
  prepare?(ref: DataRef, machine: MachineId, work: DataWork, store: BackupStore): void;
  /** Ends the work and removes its container. Succeeds when there is none. */
  end(ref: DataRef, machine: MachineId, signal: AbortSignal): Answer;
  /**
   * Lists the snapshots tagged with the cluster name `of`, from a short-lived container on this machine. It takes no
   * lock and changes nothing, so it runs next to other work. It may have to pull the image first.
   */
  list(ref: SwarmRef, machine: MachineId, of: string, store: BackupStore, signal: AbortSignal): Answer<Listing>;
  /** What restores and moves have left on this machine. Like `list`, it uses a short-lived container. */
  listReplaced(
    ref: SwarmRef,
    machine: MachineId,
    query: ReplacedQuery,
    signal: AbortSignal,
  ): Answer<readonly ReplacedData[]>;
  /** Permanently deletes the entry with this key. Refuses one that is `interrupted`. Succeeds when there is none. */
  removeReplaced(ref: SwarmRef, machine: MachineId, query: ReplacedQuery, key: string, signal: AbortSignal): Answer;
}

/** What is declared, and in which file: see `ClusterRef`. */
export type ClusterDocument = Pick<ClusterRef, 'spec' | 'path'>;

/** One provider, built for one owner. */
export interface Provider {
  readonly kind: ProviderKind;
  readonly infrastructure: Infrastructure;
  readonly swarm: Swarm;
  readonly records: Records;
  /**
   * Gives the provider a document before the record of its cluster is read. Where machines were there before skep, only
   * the document says where to look.
   */
  learn?(document: ClusterDocument): void;
  /** Things of this owner whose cluster has no record, e.g. after a half-done deletion by hand. */
  strangers(signal: AbortSignal): Answer<readonly Stranger[]>;
  /**
   * The free room of the host that carries all machines. Missing: the machines have no common host. Null: it cannot be
   * read.
   */
  hostRoom?(signal: AbortSignal): Promise<HostRoom | null>;
  /**
   * Opens a byte stream to a reachable manager's engine (a Docker API connection), for `skep docker` and `skep
   * connect`. Simulated clusters refuse.
   */
  dial(cluster: ClusterName, signal: AbortSignal): Answer<Duplex>;
  /**
   * Opens a byte stream to the engine of this machine, whatever the swarm says of it; with `port` to where the machine
   * itself connects. For `skep exec`, `skep logs` and `skep forward`.
   */
  reach(
    cluster: ClusterName,
    machine: MachineId,
    port: { readonly address: string; readonly port: number } | null,
    signal: AbortSignal,
  ): Answer<Duplex>;
  /** Missing: the docker client deploys stacks, through `dial`. */
  readonly stacks?: Stacks;
  /** Missing: skep does not reach the engines of all machines, and backs up no service. */
  readonly data?: ServiceData;
  /** Looks at a swarm that skep did not make, for `skep adopt`. Reads only. Only where machines were there before skep. */
  survey?(request: SurveyOptions, signal: AbortSignal): Answer<Survey>;
  /**
   * Examines a swarm with all its servers, for `skep doctor`, whoever keeps it: that of a server, or that of a document.
   * Changes nothing. Only where machines were there before skep.
   */
  checkUp?(request: SurveyOptions | ClusterDocument, signal: AbortSignal): Answer<CheckUp>;
  /**
   * Has the machines look at the networks of their swarm, for `skep doctor`. Changes nothing. Null: no manager answers. Missing:
   * skep cannot look from there.
   */
  examineNetworks?(
    cluster: ClusterName,
    machines: readonly Machine[],
    signal: AbortSignal,
  ): Promise<ExaminedNetworks | null>;
  /**
   * What people type where skep runs for a command in this machine's shell, as root. Null: it was not seen. Missing: people know
   * their way to the machines, as those were there before skep.
   */
  typedFor?(cluster: ClusterName, machine: MachineId, command: string): string | null;
  /** Asks servers whether they could make a swarm together, for `skep doctor`. Changes nothing. Only where machines were there before skep. */
  lookAtServers?(servers: readonly string[], ssh: SshSettings, signal: AbortSignal): Promise<readonly FreeServer[]>;
  /**
   * Asks each machine of a document whether it can serve, for `skep doctor`. Reads only. Only where machines were there
   * before skep.
   */
  examine?(document: ClusterDocument, signal: AbortSignal): Promise<readonly MachineExam[]>;
  /**
   * The host key that each of these machines of a document shows now. Logs in nowhere. Only where machines were there
   * before skep.
   */
  hostKeys?(
    document: ClusterDocument,
    machines: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly ShownHostKey[]>;
  /** Closes all connections. */
  close(): Promise<void>;
}
