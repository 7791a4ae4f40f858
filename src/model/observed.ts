import type { Result } from '../base/result.ts';
import type { AgentArchive } from './agent-version.ts';
import type { StackSummary } from './cloudformation/stack-details.ts';
import type { ObservedData } from './data/data-work.ts';
import type { Diagnosis, NextStep } from './diagnosis.ts';
import type { DiskUse } from './hosts/disk-use.ts';
import type { HostCondition } from './hosts/host-conditions.ts';
import type { HostCapacity } from './hosts/host-facts.ts';
import type { SkippedCheck } from './hosts/skipped-check.ts';
import type { UnreachableCause } from './hosts/unreachable-cause.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from './ids.ts';
import type { InstanceView, KeptDisk } from './instance.ts';
import type { NetworkView } from './network/watch.ts';
import type { Prices } from './prices.ts';
import type { Problem } from './problem.ts';
import type { ClusterRecord } from './record.ts';
import type { ComparisonGap, ResourceAddition, ResourceDrift } from './resource-drift.ts';
import type { ObservedImages } from './shipped-images.ts';
import type { HttpCheck } from './sites/http-check.ts';
import type { RouteStatus } from './sites/route.ts';
import type { ObservedStack } from './stack.ts';
import type { Leaving } from './swarm/leaving.ts';
import type { LocalDataItem } from './swarm/local-data-item.ts';
import type { SwarmView } from './swarm/swarm-view.ts';

/** The observed state of one cluster in one reconciliation. Each part records whether its observation succeeded. */
export interface Observed {
  readonly cluster: ClusterName;
  /** Wall time of the observation, in ms since the epoch. The planner's only clock. */
  readonly now: number;
  readonly record: Result<ClusterRecord | null, Problem>;
  /** The DynamoDB table that has no record of the cluster. Omitted if there is a record, or it belongs elsewhere. */
  readonly recordTable?: string;
  readonly infrastructure: Result<InfrastructureView, Problem>;
  /** Null if every running machine was queried and none is in a swarm. */
  readonly swarm: Result<SwarmView | null, Problem>;
  /** Free capacity of the host that runs the machines. Omitted or null if they share no host, or if it is unknown. */
  readonly host?: HostCapacity | null;
  /** The Compose stacks that skep manages or used to manage, if any. */
  readonly stacks?: readonly ObservedStack[];
  /** Omitted if no stack has a shipped image, or if this process does not list them. */
  readonly images?: ObservedImages;
  /** The latest results. Omitted if there are no checks, or if this process sends no requests. */
  readonly httpChecks?: readonly HttpCheck[];
  readonly routes?: readonly RouteStatus[];
  /** Operations on service data. Omitted if the spec configures no backups, or skep does not run them there. */
  readonly data?: ObservedData;
}

/** The state of a machine (safety.md 1). `unknown`: the observation failed. Deleted machines are not listed. */
export type MachineState = 'booting' | 'running' | 'stopped' | 'unknown';

export interface Machine {
  readonly id: MachineId;
  readonly pool: string;
  readonly zone: string;
  /** Never changes. Null until the provider assigns one. */
  readonly address: string | null;
  /** Its address on the internet, if the provider assigns one in addition to `address`. */
  readonly publicAddress?: string;
  /** Set while a load balancer sends it connections, which the provider stops only after the removal has been requested. */
  readonly balancer?: 'registered' | 'deregistering';
  /** The machine hash (`v1:…`), fixed at creation. */
  readonly hash: string;
  readonly state: MachineState;
  /** True if the machine was created but never started (a crash between the two). */
  readonly neverStarted: boolean;
  /** True if the provider refused to create the machine, e.g. for lack of capacity. There is nothing to replace. */
  readonly isRefused?: true;
  /** When the machine was requested, in ms since the epoch. */
  readonly createdAt: number;
  /** Null if the engine is unreachable or not up yet. */
  readonly engine: EngineView | null;
  /** The provider's explanation of why the machine is not running, e.g. an exit code. */
  readonly detail: string | null;
  /** Why the engine is unreachable over SSH. Omitted if it is reachable, or SSH has reported nothing yet. */
  readonly silence?: UnreachableCause;
  /** True if an operator paused the machine's container. */
  readonly isPaused?: true;
  /** Set if an operator put the machine in Standby, so that nothing replaces it. `release` is the command that ends this. */
  readonly standby?: { readonly release: string };
  /** Set if the provider is reclaiming the machine, or skep has requested its termination. */
  readonly leaving?: Leaving;
  /** A difference from the spec that is fixed in place, because skep cannot replace the machine. */
  readonly stale?: {
    /** Human-readable, e.g. `its engine is 26.1.5, declared 28.5.2`. */
    readonly what: string;
    /** What blocks the fix, and what the operator can do. Null if nothing does. */
    readonly hindrance: string | null;
    /** What skep is waiting for before it can determine whether the fix is blocked. */
    readonly awaits?: string;
    /** The next retry, in ms since the epoch. If omitted, as soon as nothing blocks it. */
    readonly triesAgainAt?: number;
    /** Why the last attempt failed, if nothing blocks a retry. */
    readonly failed?: string;
    /** True if the fix has or may have started on the machine, which takes no tasks until it finishes. */
    readonly isBegun?: true;
  };
  /**
   * Progress of the last requested reboot, identified by `Restart.at`. `asked`: not started. `back`: the system is up,
   * but its engine has not been tested. Set only while skep is working on the node.
   */
  readonly restart?: {
    readonly at: number;
    readonly is: 'asked' | 'back' | 'over';
    /** Why the last attempt to continue failed, if it did. */
    readonly failed?: string;
  };
  /** Host conditions that become problems if ignored. Omitted if there are none or they are unknown. */
  readonly signs?: readonly HostCondition[];
  /** The host checks that could not run, if any. */
  readonly skippedChecks?: readonly SkippedCheck[];
  /** Omitted if not yet known, or if the spec does not allow image cleanup. */
  readonly disk?: DiskUse;
  /** True if skep discovered the machine in a cloud and does not know whether it was a node before. */
  readonly isFound?: true;
  /**
   * True if the swarm removed the node while the machine was down. It can only leave, and may then join as a new node.
   * Also true if an operator has already made it leave, and only its claim remains to be released.
   */
  readonly isForgotten?: true;
  /** True if the cloud reports the machine as off or deleted and its engine is unreachable, so nothing runs there. */
  readonly isDead?: true;
  /** True if the provider reports the machine as unhealthy. */
  readonly unhealthy?: true;
  /** Only on AWS. Omitted if EC2 did not respond, and the engine did. */
  readonly instance?: InstanceView;
  /** The disk's contents, as last reported by the engine. Null if never reported. Omitted by older agents. */
  readonly localData?: readonly LocalDataItem[] | null;
  /** True if the engine responds but its listing has failed, so that `localData` is from the previous status. */
  readonly hasStaleListing?: true;
  /** Replaces `localData` in the decision to remove the machine. Only the planner sets it, in `withoutRestoredData`. */
  readonly dataForRemoval?: readonly LocalDataItem[];
}

/** The state that a machine's own engine reports, queried through the provider. */
export interface EngineView {
  /** The engine ID, which lasts as long as Docker's data directory. Omitted by older agents. */
  readonly id?: string;
  readonly version: string;
  readonly swarm: 'inactive' | 'pending' | 'active' | 'locked' | 'error';
  readonly nodeId: NodeId | null;
  readonly isManager: boolean;
  readonly error: string | null;
  /** On a manager: the IDs of the Raft members it knows, including itself. Omitted if not reported. */
  readonly peers?: readonly NodeId[];
  /** The `preloadImages` that this engine still lacks. Omitted if none were requested. */
  readonly missingImages?: readonly string[];
  /** True if the engine is in no swarm, but still has manager state on disk. */
  readonly holdsSwarm?: true;
  /**
   * True if a manager's engine responds, but not about its swarm, as happens without a leader. `version` is current;
   * the other fields are from its last response.
   */
  readonly seemsLeaderless?: true;
}

export interface InfrastructureView {
  readonly machines: readonly Machine[];
  /** Resources that the machines share: the network and forwarder on `local`, the stacks on AWS. */
  readonly shared: SharedInfrastructure;
  /** Omitted if there are none. */
  readonly cloudFormationStacks?: readonly StackSummary[];
  /** Unmanaged resources that appear to belong to this cluster. They are reported and never modified. */
  readonly unmanaged: readonly UnmanagedResource[];
  /** The instances of stacks that have lost skep's tags, which are not among `machines`. Omitted if there are none. */
  readonly untaggedMachines?: readonly string[];
  /** While no swarm is recorded, and the managers' pool has a stack: the steps that delete all pools. */
  readonly poolsDeletion?: readonly NextStep[];
  /** Omitted if there is none. */
  readonly drift?: readonly ResourceDrift[];
  /** Omitted if there are none. */
  readonly additions?: readonly ResourceAddition[];
  /** The release of a controller on its own instance, which the nodes can use as their agent. */
  readonly controllerAgent?: AgentArchive;
  /** Omitted if every read succeeded. */
  readonly notCompared?: readonly ComparisonGap[];
  /** Disks left by manually removed machines, if any. */
  readonly leftDisks?: readonly LeftDisk[];
  /** The disks that outlived their EC2 instances, if any. Unlike `leftDisks`, only an operator deletes them. */
  readonly keptDisks?: readonly KeptDisk[];
  /** The zones in which the provider may place machines, if the spec does not list them. */
  readonly zones?: readonly string[];
  /** Ports forwarded for services. Omitted if the provider forwards none. */
  readonly ports?: PortsView;
  /** Network probe results. Omitted if there are none yet, or probing is off. */
  readonly network?: NetworkView;
  /** Machine prices. Omitted if unknown. */
  readonly prices?: Prices;
  /** Listed machines that skep excluded as unhealthy. They are not reused until the operator asks. */
  readonly benched?: readonly MachineId[];
  /** Listed machines that skep cannot put into service now, if any. */
  readonly refused?: readonly RefusedMachine[];
  /** Machines that were declared lost (`model/hosts/lost.ts`) and are reachable again. Nothing depends on them. */
  readonly returned?: readonly ReturnedMachine[];
}

/**
 * External ports that are forwarded to the nodes because services publish them. Written as `8080/tcp`, or as
 * `443/tcp@<ARN>` if a load balancer terminates TLS with that certificate.
 */
export interface PortsView {
  /** Where the ports listen: `127.0.0.1` or a load balancer's name. Null if not yet known. */
  readonly at: string | null;
  readonly open: readonly string[];
  /**
   * The target node addresses. Null if the ports have different targets. Omitted if the provider discovers the nodes.
   */
  readonly forwardTo?: readonly string[] | null;
  readonly closed: readonly ClosedPort[];
  /** The load balancer's ports that have no healthy target. Omitted if there are none, or if that is unknown. */
  readonly withoutTarget?: readonly number[];
  /** True if the load balancer was deleted outside its stack, so that nothing listens at `at`. */
  readonly isDeleted?: true;
  /** Ports that the spec itself opens, for display, e.g. `443 -> 8443`. */
  readonly declared?: readonly string[];
  /** Describes any other difference from the spec that is corrected along with the ports. */
  readonly difference?: string;
  /** Describes the change in progress, if any. It must finish before the next one starts. */
  readonly underWay?: string;
}

/** A port that could not be opened. */
interface ClosedPort {
  readonly port: string;
  readonly why: string;
  /** When it was last tried, ms since the epoch. */
  readonly triedAt: number;
}

export interface RefusedMachine {
  readonly id: MachineId;
  /** The reason, and what the operator can do. */
  readonly why: string;
  /** The parts of `why`, if its advice has a command. */
  readonly diagnosis?: Diagnosis;
  /** Set if the machine was refused because it is a manager of this swarm, which no skep manages yet. */
  readonly unkept?: SwarmId;
}

/**
 * `member`: the engine still considers itself part of the swarm that continued without it. `stopped`: skep stopped that
 * engine, and its disk holds the old swarm state. `free`: harmless.
 */
export interface ReturnedMachine {
  readonly id: MachineId;
  readonly as: 'member' | 'stopped' | 'free';
}

export interface LeftDisk {
  readonly machine: MachineId;
  readonly pool: string;
  /** The volume on the host's engine. */
  readonly volume: string;
  /** The disk's contents, as in `Machine`. */
  readonly localData: readonly LocalDataItem[] | null;
  /**
   * True if the disk is still in use, e.g. by a machine that is being removed. No action is taken yet, but what is
   * known about the disk must be retained.
   */
  readonly isUsed?: true;
}

/** A problem that only an operator can fix, and how to fix it. */
export interface Blocker {
  readonly why: string;
  readonly release: string;
  /** Omitted in the observations that skep 0.10 saved. */
  readonly nextSteps?: readonly NextStep[];
  /** See `Hold`. */
  readonly group?: string;
}

export interface SharedInfrastructure {
  /** `absent`: nothing exists. `partial`: something is missing or differs. */
  readonly state: 'absent' | 'partial' | 'ready';
  /** Describes what differs or is missing. Empty when ready. */
  readonly differences: readonly string[];
  /** The forwarder's current targets. Null if there is no forwarder or they are unknown. */
  readonly forwardTo: readonly string[] | null;
  /** The number of other managed resources (volumes, networks …) that remain. Deletion is complete at 0. */
  readonly leftovers: number;
  /** Describes the change in progress, if any. It must finish before the next one starts. */
  readonly underWay?: string;
  /** The most fundamental blocker. */
  readonly stuck?: Blocker;
  /** With `stuck`: the other stacks that need an operator, by name. */
  readonly alsoStuck?: Readonly<Record<string, Blocker>>;
  /** With `stuck`: the differences that can be corrected meanwhile, and the stacks that must not be updated for that. */
  readonly correctable?: { readonly differences: readonly string[]; readonly heldStacks: readonly string[] };
  /** Why no manager could be created now, even if none is needed yet. */
  readonly managersBlocked?: Blocker;
  /** The pools that can grow while the shared infrastructure is not ready. Default: all. */
  readonly growable?: readonly string[];
  /** Changes that await an operator's confirmation. Other differences are corrected in the meantime. */
  readonly held?: readonly HeldChange[];
  /** Image reference → image ID, as resolved during this observation. */
  readonly images: Readonly<Record<string, string>>;
}

/** A change to the shared infrastructure that would delete something irreplaceable. */
export interface HeldChange {
  /** Identifies the change and all its effects. */
  readonly digest: string;
  /** e.g. `change the stack skep-demo-Base` */
  readonly what: string;
  /** What would be removed, in a sentence. */
  readonly why: string;
  /** The differences that this change would correct. */
  readonly differences: readonly string[];
}

export interface UnmanagedResource {
  readonly what: string;
  readonly why: string;
}

/** An observation in which both the record and the infrastructure were readable. */
export interface ClusterView {
  readonly record: ClusterRecord;
  readonly infrastructure: InfrastructureView;
  readonly swarm: Observed['swarm'];
}
