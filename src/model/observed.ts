import type { Result } from '../base/result.ts';
import type { ObservedData } from './data/data-work.ts';
import type { DiskUse } from './hosts/disk-use.ts';
import type { HostRoom } from './hosts/host-facts.ts';
import type { Sign } from './hosts/signs.ts';
import type { Silence } from './hosts/silence.ts';
import type { SkippedCheck } from './hosts/skipped-check.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from './ids.ts';
import type { NetworkView } from './network/watch.ts';
import type { Prices } from './prices.ts';
import type { Problem } from './problem.ts';
import type { ClusterRecord } from './record.ts';
import type { ObservedStack } from './stack.ts';
import type { Leaving } from './swarm/leaving.ts';
import type { LocalThing } from './swarm/local-thing.ts';
import type { SwarmView } from './swarm/swarm-view.ts';

/** What one pass saw of one cluster, and when. Each part says whether the look succeeded. */
export interface Observed {
  readonly cluster: ClusterName;
  /** Wall time of the look, ms since the epoch. The planner's only clock. */
  readonly now: number;
  readonly record: Result<ClusterRecord | null, Problem>;
  readonly infrastructure: Result<InfrastructureView, Problem>;
  /** Null: every machine that runs was asked and none is in a swarm. */
  readonly swarm: Result<SwarmView | null, Problem>;
  /**
   * The free room of the host that carries the machines. Left out or null: they have no common host, or it is not
   * known.
   */
  readonly host?: HostRoom | null;
  /** The compose stacks that skep keeps, or kept, deployed. Left out: there are none. */
  readonly stacks?: readonly ObservedStack[];
  /** Work on the data of services. Left out: the document wants no backups, or skep makes none there. */
  readonly data?: ObservedData;
}

/** The state of a machine (safety.md 1). `unknown`: the look at it failed. A machine that is gone is not listed. */
export type MachineState = 'booting' | 'running' | 'stopped' | 'unknown';

export interface Machine {
  readonly id: MachineId;
  readonly pool: string;
  readonly zone: string;
  /** The address, which never changes. Null until the provider gave one. */
  readonly address: string | null;
  /** Machine hash (`v1:…`) fixed when it was made. */
  readonly hash: string;
  readonly state: MachineState;
  /** True while the machine was made but never once started (a crash between the two). */
  readonly neverStarted: boolean;
  /** True: its provider refused to make it, for lack of room or another reason. There is nothing to replace. Left out: it did not. */
  readonly isRefused?: true;
  /** When it was asked for, ms since the epoch. */
  readonly createdAt: number;
  /** Null: its engine does not answer, or not yet. */
  readonly engine: EngineView | null;
  /** Why the machine is not running, in the provider's words, e.g. an exit code. */
  readonly detail: string | null;
  /** Why its engine does not answer, when skep goes there by ssh. Left out: it answers, or ssh has not said anything yet. */
  readonly silence?: Silence;
  /** True: an operator paused its container, and nothing in it runs. Left out: it is not paused, or cannot be. */
  readonly isPaused?: true;
  /**
   * Set when the machine will go: the provider takes it, or skep asked for its end. Left out: it stays, as far as skep
   * knows.
   */
  readonly leaving?: Leaving;
  /** What differs from the document and is mended in place, since skep cannot make another machine. Left out: nothing. */
  readonly stale?: {
    /** For people, e.g. `its engine is 26.1.5, declared 28.5.2`. */
    readonly what: string;
    /** What prevents the mending, and what the operator can do about it. Null: nothing prevents it. */
    readonly hindrance: string | null;
    /** What skep waits for before it can tell whether something prevents the mending. Left out: it knows. */
    readonly awaits?: string;
    /** When skep tries it again, in ms since the epoch. Left out: as soon as nothing prevents it. */
    readonly triesAgainAt?: number;
    /** Why the last attempt failed, when nothing prevents another one. Left out: none failed. */
    readonly failed?: string;
    /** True: the mending has changed the machine already, and it takes no tasks before the end. Left out: it is as it was. */
    readonly isBegun?: true;
  };
  /**
   * How far the restart is that skep last told it to do, by `Restart.at`. `asked`: it has not begun. `back`: the system is
   * back, and its engine was not tried yet. Only while skep has the node in hand. Left out: skep does not know of one.
   */
  readonly restart?: {
    readonly at: number;
    readonly is: 'asked' | 'back' | 'over';
    /** Why the last attempt to go on failed. Left out: none failed. */
    readonly failed?: string;
  };
  /** What its system shows that becomes trouble when nobody cares for it. Left out: nothing, or skep cannot tell. */
  readonly signs?: readonly Sign[];
  /** The host checks that could not run there. Left out: none. */
  readonly skippedChecks?: readonly SkippedCheck[];
  /** Left out: not known yet, or the document does not let skep remove images. */
  readonly disk?: DiskUse;
  /** True: skep found it in a cloud, and does not know whether it was a node before. Left out: it knows. */
  readonly isFound?: true;
  /**
   * True: the swarm removed the machine from its node list while the machine was away. It can only leave, and may then
   * join as a new node. Left out: that did not happen.
   */
  readonly isForgotten?: true;
  /**
   * True: by the word of its cloud it is off or deleted, and its engine does not answer, so nothing runs there. Left out: it
   * may run.
   */
  readonly isDead?: true;
  /** True: its provider calls it unhealthy. Left out: it does not, or cannot tell. */
  readonly unhealthy?: true;
  /**
   * What its disk holds, as its engine says or last said. Null: its engine never said it. Left out: an older agent does
   * not tell.
   */
  readonly things?: readonly LocalThing[] | null;
}

/** What a machine's own engine says, asked through the provider. */
export interface EngineView {
  readonly version: string;
  readonly swarm: 'inactive' | 'pending' | 'active' | 'locked' | 'error';
  readonly nodeId: NodeId | null;
  readonly isManager: boolean;
  readonly error: string | null;
  /** On a manager: the ids of the raft members that it knows, with its own. Left out: it does not tell. */
  readonly peers?: readonly NodeId[];
  /** Images of `preloadImages` that this engine does not have yet. Left out: none were asked for. */
  readonly missingImages?: readonly string[];
  /** True: the engine is in no swarm, and its disk has the state of a swarm that it managed. */
  readonly holdsSwarm?: true;
  /**
   * On a manager, true: the engine answers, but not about its swarm, as happens without a leader. `version` is of now, the
   * other fields are from its last answer.
   */
  readonly seemsLeaderless?: true;
}

export interface InfrastructureView {
  readonly machines: readonly Machine[];
  /** What the machines share: on local the network and the forwarder, on AWS the stacks. Status files have this name. */
  readonly shared: SharedInfrastructure;
  /** Things that look like this cluster's and are not skep's. They are reported and never touched. */
  readonly strangers: readonly Stranger[];
  /** Disks of machines that were removed by hand. Left out: there are none. */
  readonly leftDisks?: readonly LeftDisk[];
  /** The ports that follow services. Left out: the provider follows none. */
  readonly ports?: PortsView;
  /** What looks at the swarm's networks showed. Left out: nothing yet, or skep does not look at them. */
  readonly network?: NetworkView;
  /** What the machines cost. Left out: nobody knows. */
  readonly prices?: Prices;
  /**
   * Machines of the document that skep took out because they were bad, and does not take again unless the operator
   * asks. Left out: there are none.
   */
  readonly benched?: readonly MachineId[];
  /** Machines of the document that skep cannot take into service now. Left out: there are none. */
  readonly refused?: readonly RefusedMachine[];
  /**
   * Machines that were given up as lost (`model/hosts/lost.ts`) and answer again. Nothing depends on them. Left out: there
   * are none.
   */
  readonly returned?: readonly Returned[];
}

/**
 * Ports outside the cluster that lead to its nodes, because services publish them. A port is written as `8080/tcp`, and
 * as `443/tcp@<ARN>` where a balancer ends TLS with that certificate.
 */
export interface PortsView {
  /** Where they answer: `127.0.0.1`, or the name of a balancer. Null: not known yet. */
  readonly at: string | null;
  readonly open: readonly string[];
  /** The addresses of the nodes that they lead to. Null: not all of them lead to the same. Left out: the provider finds the nodes. */
  readonly forwardTo?: readonly string[] | null;
  readonly closed: readonly ClosedPort[];
  /** Ports that the document itself opens there, for people, e.g. `443 -> 8443`. Left out: none. */
  readonly declared?: readonly string[];
  /** What else differs from the document, for people, and is corrected with the ports. Left out: nothing. */
  readonly difference?: string;
  /** The change that is under way and must end before the next one, for people. Left out: there is none. */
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
  /** What prevents that, and what the operator can do. */
  readonly why: string;
  /** The swarm that it manages and that no skep keeps yet. Left out: that is not the reason. */
  readonly unkept?: SwarmId;
}

/**
 * `member`: its engine believes that it belongs to the swarm that went on without it. `stopped`: skep stopped that
 * engine, and its disk holds the swarm as it was. `free`: it does no harm.
 */
export interface Returned {
  readonly id: MachineId;
  readonly as: 'member' | 'stopped' | 'free';
}

export interface LeftDisk {
  readonly machine: MachineId;
  readonly pool: string;
  /** The volume on the host's engine. */
  readonly volume: string;
  /** What the disk holds, as in `Machine`. */
  readonly things: readonly LocalThing[] | null;
  /**
   * True: something still uses it, e.g. its machine, which is just being removed. Nothing is done about it yet, but what
   * was known of it must not be forgotten meanwhile.
   */
  readonly isUsed?: true;
}

export interface SharedInfrastructure {
  /** `absent`: nothing is there. `partial`: something is missing or differ. */
  readonly state: 'absent' | 'partial' | 'ready';
  /** What differs or is missing, for people. Empty when ready. */
  readonly differences: readonly string[];
  /** The addresses that the forwarder sends to now. Null when there is no forwarder or they are not known. */
  readonly forwardTo: readonly string[] | null;
  /**
   * How many other things of skep's the cluster still has (volumes, networks …). A deletion is complete when it is 0.
   */
  readonly leftovers: number;
  /** The change that is under way and must end before the next one, for people. Left out: there is none. */
  readonly underWay?: string;
  /** What only an operator can correct, and how. Left out: nothing. */
  readonly stuck?: { readonly why: string; readonly release: string };
  /** The pools that can still get machines while this is not ready. Left out: all. */
  readonly growable?: readonly string[];
  /**
   * Changes that wait for an operator's confirmation. Other differences are corrected in the meantime. Left out: there
   * are none.
   */
  readonly held?: readonly HeldChange[];
  /** Image references resolved to ids when this look was made, by reference. */
  readonly images: Readonly<Record<string, string>>;
}

/** A change of the shared infrastructure that would remove something that cannot be made again. */
export interface HeldChange {
  /** Identifies this change with everything that it would do. Another change has another digest. */
  readonly digest: string;
  /** e.g. `change the stack skep-demo-Base` */
  readonly what: string;
  /** What would be removed, in a sentence. */
  readonly why: string;
  /** Those differences that this change would correct. */
  readonly differences: readonly string[];
}

export interface Stranger {
  readonly what: string;
  readonly why: string;
}
