import type { Leaving } from '../model/swarm/leaving.ts';
import type { Availability, NewSwarmOptions } from '../model/swarm/swarm-view.ts';
import type { NewService } from '../providers/simulated/actions.ts';
import type { CrashSide } from './process.ts';

/** A host's state before skep manages it. */
export interface NewHost {
  readonly name: string;
  readonly zone: string;
  readonly engineVersion: string;
  /** What uses the host. Undefined if it is unused. `runs` means manually started containers. */
  readonly of?: 'another-swarm' | 'another-owner' | 'runs';
}

/** A swarm that users created manually from some of the hosts. */
export interface PreexistingSwarm {
  readonly managers: readonly string[];
  readonly workers: readonly string[];
  readonly options: NewSwarmOptions;
}

/** A spec as a user writes it, without defaults. */
type SpecText = string;

/** Everything that happens in one schedule, generated from its seed. Plain data, so that it can be shrunk. */
export interface Scenario {
  readonly seed: number;
  /** The initial cluster specs, by path within the specs directory. */
  readonly files: Readonly<Record<string, SpecText>>;
  /** The subdirectory with the cluster specs. Defaults to the specs directory itself. */
  readonly folder?: string;
  readonly events: readonly TimedEvent[];
  /** When faults stop, in ms from the start. */
  readonly quietAt: number;
  /**
   * Minimum delay in ms before a controller rechecks a wait. Defaults to the planned delay. Hints still arrive at any
   * time.
   */
  readonly leastRecheckMs?: number;
  /** For this long, in ms, a controller repeats no poll that would observe the same world. A deadline may be that late. */
  readonly idleMs?: number;
  /** The existing hosts, for `provider: hosts`. Undefined if skep creates the machines. */
  readonly hosts?: readonly NewHost[];
  /** Set if a cloud provider plugin creates the machines (`provider: cloud`). */
  readonly isRented?: true;
  /** Set if Auto Scaling groups launch the machines (`provider: aws`). */
  readonly isOnAws?: true;
  /** Set if the simulated machines have EC2's termination protection. */
  readonly hasProtection?: true;
  /** A swarm that users created manually from some of the hosts. */
  readonly peoplesSwarm?: { readonly managers: readonly string[]; readonly workers: readonly string[] };
  /** A simulated operator who follows skep's advice, if any. */
  readonly operator?: OperatorOptions;
  /** The fields that every stack has in a `commit`, besides its name and files. */
  readonly stackOptions?: Readonly<Record<string, string | number>>;
  /** Timeout in ms for the clusters to settle. The default covers all generated specs. */
  readonly patienceMs?: number;
  /** It has the application and the operator of the search for rollbacks. */
  readonly hasRollbacks?: true;
}

export interface OperatorOptions {
  /** The interface that the operator uses. */
  readonly at: 'terminal' | 'page';
  /** Interval between the operator's checks, in ms. */
  readonly everyMs: number;
  /** Set if the operator also follows the advice to set `rollout.moveData`. */
  readonly allowsDataMoves?: true;
}

/** A cluster's name by index. Each cluster has one spec, in the order of `files`. */
export const clusterOf = ({ files }: Scenario, n: number): string =>
  (Object.keys(files)[n] ?? Object.keys(files)[0] ?? '').replace(/\.yaml$/, '');

export interface TimedEvent {
  /** In ms from the start. */
  readonly at: number;
  readonly what: ScenarioEvent;
}

/**
 * `roll`, in [0, 1), selects one of the targets that exist at the time. `ms` is the event's duration. `cluster` is the
 * cluster's index.
 */
export type ScenarioEvent = { readonly cluster: number } & (
  | { readonly kind: 'kill' | 'stop' | 'destroy'; readonly roll: number; readonly role: TargetRole }
  | { readonly kind: 'freeze' | 'cut'; readonly roll: number; readonly role: TargetRole; readonly ms: number }
  /** An existing host is powered off for `ms`. */
  | { readonly kind: 'outage'; readonly roll: number; readonly role: TargetRole; readonly ms: number }
  /** The host is reinstalled, which takes `ms`. */
  | { readonly kind: 'reinstall'; readonly roll: number; readonly role: TargetRole; readonly ms: number }
  /** Hosts need a reboot. With `again`, they still need one afterwards. */
  | { readonly kind: 'needs-restart'; readonly roll: number; readonly of: 'one' | 'all'; readonly again: boolean }
  /** A host's next reboot takes `ms`, or it stays off until it is powered on manually after `ms`. */
  | { readonly kind: 'reboots'; readonly roll: number; readonly how: 'slowly' | 'never'; readonly ms: number }
  /** `skep reboot` for one server. */
  | { readonly kind: 'reboot'; readonly roll: number }
  /** A host's disk fills with images that no container uses, including images of services. */
  | { readonly kind: 'left-images'; readonly roll: number }
  /**
   * A network fault that Docker does not report. Only `closed`, `full` and `lie` end after `ms`.
   * - `closed`: UDP 4789 is blocked on one host.
   * - `gone`, `astray`: a host's FDB entry for a task is missing, or points to the wrong host.
   * - `names`: tasks' DNS records stay missing after a brief outage of their host.
   * - `full`: the address pool is exhausted.
   * - `lie`: a host falsely reports that no service resolves.
   */
  | { readonly kind: 'network'; readonly how: NetworkFaultKind; readonly roll: number; readonly ms: number }
  /** Upgrades of a host are blocked for `ms`. */
  | { readonly kind: 'hinder'; readonly roll: number; readonly ms: number }
  /**
   * SSH logins fail for `ms` while the hosts keep running.
   * - `key`: the hosts reject skep's key.
   * - `agent`: ssh fails to start.
   * - `bastion`: the route to the hosts is blocked.
   * - `one`: one host's key has changed.
   */
  | {
      readonly kind: 'no-login';
      readonly how: 'key' | 'agent' | 'bastion' | 'one';
      readonly roll: number;
      readonly ms: number;
    }
  /** One host is the bastion for all others, and is off for `ms`. */
  | { readonly kind: 'way-off'; readonly roll: number; readonly ms: number }
  /** `skep adopt`: skep starts managing the manually created swarm, as the cluster spec describes it. */
  | { readonly kind: 'adopt' }
  | { readonly kind: 'zone'; readonly roll: number; readonly how: 'dark' | 'cut'; readonly ms: number }
  | { readonly kind: 'restart-all' }
  /** The provider sends a termination notice. A spot instance is terminated two minutes later. */
  | { readonly kind: 'announce'; readonly roll: number; readonly role: TargetRole; readonly cause: Leaving['cause'] }
  | { readonly kind: 'boots'; readonly how: 'slowly' | 'never'; readonly machines: number }
  /** The next joins never finish. With `named`, the machines already know their node IDs. */
  | { readonly kind: 'joins'; readonly machines: number; readonly named: boolean }
  | { readonly kind: 'lock'; readonly roll: number; readonly ms: number }
  | { readonly kind: 'expire'; readonly roll: number }
  | { readonly kind: 'infrastructure' }
  | { readonly kind: 'availability'; readonly roll: number; readonly set: Availability; readonly undoMs: number | null }
  | { readonly kind: 'role'; readonly roll: number; readonly how: 'promote' | 'demote' }
  | { readonly kind: 'remove-member'; readonly roll: number }
  | { readonly kind: 'ghost'; readonly roll: number }
  | { readonly kind: 'label'; readonly roll: number; readonly label: string; readonly value: string }
  /** A standalone container is started. */
  | { readonly kind: 'run-container'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'hold-label'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'options' }
  | { readonly kind: 'change-leader' }
  | { readonly kind: 'rotate-root'; readonly ms: number }
  | { readonly kind: 'stranger-joins' }
  | { readonly kind: 'other-hashes' }
  | { readonly kind: 'deploy'; readonly service: NewService }
  | { readonly kind: 'remove-service'; readonly roll: number }
  | { readonly kind: 'scale-service'; readonly roll: number; readonly replicas: number }
  /** `skep move`: moves a stateful service to another node. */
  | { readonly kind: 'move-service'; readonly roll: number }
  /**
   * Waits for a moment in a rollout's move of a database, and then:
   * - `exit`: the database exits once, as soon as the new node accepts tasks.
   * - `lose-source`: the source is destroyed after the final copy.
   * - `restore`, `return`: the destination is destroyed `ms` after the move. An operator restores the last backup, or
   *   returns to the files on the source, and then runs `skep retry --rollout`.
   * - `prune`: the database exits `ms` after the move, and its volume is deleted before it restarts. The operator notices
   *   that only after several periods of the verification, and continues as for `return`.
   */
  | {
      readonly kind: 'during-move';
      readonly how: 'exit' | 'lose-source' | 'restore' | 'return' | 'prune';
      readonly ms: number;
    }
  /** `skep restore`: restores a stateful service from its last backup. */
  | { readonly kind: 'restore-service'; readonly roll: number }
  /** `skep restore NAME`: every service that awaits a restore gets its data, or starts without it. */
  | { readonly kind: 'restore-waiting'; readonly empty: boolean }
  /** The repository has weeks of daily backups of these services, taken by this swarm or by one that was lost. */
  | { readonly kind: 'old-backups'; readonly services: readonly string[]; readonly of: 'this swarm' | 'a lost swarm' }
  /** New backups have only `bytes` until `undoMs` elapses. */
  | { readonly kind: 'small-backups'; readonly bytes: number; readonly undoMs: number }
  /** A user removes the constraint that pins a service to its data. */
  | { readonly kind: 'unbind-service'; readonly roll: number }
  /** A user confirms the change that a stack is waiting for. */
  | { readonly kind: 'agree' }
  /** A user edits the Compose files, without a commit. The fault search defines the edits. */
  | { readonly kind: 'change-files'; readonly edit: string; readonly roll: number }
  /** The user commits the edits, waits for skep unless in a hurry, and reacts if it does not deploy them. */
  | { readonly kind: 'commit'; readonly reaction: 'revert' | 'confirm' | 'follow' | 'ignore' | 'hurry' }
  /**
   * The user runs a command on one of those stacks or services, and waits for it. Or a worker is cut off: one whose
   * services are pinned (`partition`), or one whose services Docker reschedules (`lose-node`).
   */
  | {
      readonly kind: 'operate';
      readonly command: 'rollback' | 'move' | 'restore' | 'partition' | 'lose-node';
      readonly roll: number;
    }
  /** A user rolls a stack back, cancels that, retries it, or runs a command that its status names. */
  | {
      readonly kind: 'rollback-command';
      readonly command: 'rollback' | 'earlier' | 'service' | 'cancel' | 'retry' | 'advice' | 'data-advice';
      readonly roll: number;
    }
  /** The node of a stack's database is partitioned from the network. */
  | { readonly kind: 'cut-database'; readonly ms: number }
  /** A database outside the cluster drops its connections, so each replica of the application exits. */
  | { readonly kind: 'drop-connections' }
  /** Every machine reboots, or its engine is killed, too briefly for a node to be seen down. */
  | { readonly kind: 'restart-engines'; readonly how: 'reboot' | 'kill' }
  /** `skep deploy` sends built images to the only node that it reaches. */
  | { readonly kind: 'ship-images'; readonly images: readonly string[] }
  /** A service's tasks exit with an error. */
  | { readonly kind: 'end-tasks'; readonly roll: number }
  /** The service is updated to tasks that do not start. */
  | { readonly kind: 'bad-update'; readonly roll: number; readonly undoMs: number | null }
  /** The pause expires after `forMs`. */
  | { readonly kind: 'pause-intent'; readonly undoMs: number | null; readonly forMs?: number }
  /** A user opens this button's form and submits it after `ms`, regardless of what has changed. */
  | { readonly kind: 'old-form'; readonly button: 'resume' | 'confirm'; readonly ms: number }
  /** skep restarts in another directory, which changes its owner name. */
  | { readonly kind: 'move-folder' }
  | { readonly kind: 'confirm' | 'retry' | 'abort' | 'rollout' | 'rebalance' | 'recover' }
  | { readonly kind: 'backup'; readonly roll: number; readonly ms: number }
  | { readonly kind: 'clone'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'newer-skep'; readonly undoMs: number | null }
  | { readonly kind: 'edit'; readonly text: SpecText }
  | { readonly kind: 'write-slowly'; readonly text: SpecText; readonly ms: number }
  | { readonly kind: 'delete-file'; readonly undoMs: number | null }
  | { readonly kind: 'rename'; readonly undoMs: number | null }
  | { readonly kind: 'break' | 'duplicate'; readonly undoMs: number | null }
  | { readonly kind: 'undo' }
  /** With `inside`, affects only the subdirectory with the cluster specs. */
  | {
      readonly kind: 'directory';
      readonly how: 'vanishes' | 'denied' | 'empty' | 'unmounted';
      readonly inside?: true;
      readonly ms: number;
    }
  | { readonly kind: 'checkout-old' | 'checkout-branch' | 'wipe'; readonly ms: number }
  | {
      readonly kind: 'die';
      readonly calls: number;
      readonly side: CrashSide;
      /** Counts only calls of this `port.method`. Defaults to all calls. */
      readonly on?: string;
      readonly downMs: number;
      readonly roll: number;
    }
  | { readonly kind: 'suspend'; readonly ms: number; readonly roll: number }
  | { readonly kind: 'second-controller' }
  | { readonly kind: 'lease-gone' }
  | { readonly kind: 'fault'; readonly fault: CallFault }
  /** The cloud provider has a fault for `ms`. */
  | { readonly kind: 'cloud'; readonly how: CloudFault; readonly roll: number; readonly ms: number }
  /** AWS has a fault for `ms`. */
  | { readonly kind: 'aws'; readonly how: AwsFault; readonly roll: number; readonly ms: number }
  /**
   * An operator at the AWS console puts an instance in Standby or detaches it for `ms`, changes a group's capacity, deletes
   * a group and `ms` later its stack, or deletes the record while the agents are silent for `ms`.
   */
  | {
      readonly kind: 'console';
      readonly how: 'standby' | 'detach' | 'capacity' | 'delete-group' | 'delete-record';
      readonly roll: number;
      readonly decrements: boolean;
      readonly ms: number;
    }
);

/** AWS omits one of these from its reads, returns stale or throttled reads, or fails the updates of stacks. */
export type AwsFault =
  | ('stack' | 'tags' | 'parameters' | 'protection' | 'outputs' | 'group' | 'instances')
  | ('stale' | 'throttled' | 'failed-update');

/**
 * Cloud provider faults. Listing: denied, no response, empty, wrong account, one machine missing, or stale. Creation:
 * fails, completes after the caller gave up, loses its response, is partial, is duplicated, or lacks capacity.
 * Deletion: fails.
 */
export const CLOUD_FAULTS = [
  ...(['denied', 'silent', 'empty', 'elsewhere', 'lacks-one', 'late-list'] as const),
  ...(['not-made', 'made-late', 'lost', 'half', 'twice', 'full', 'not-deleted'] as const),
  /** The cloud accepts the request and then does nothing. */
  ...(['only-accepted', 'still-there'] as const),
] as const;
type CloudFault = (typeof CLOUD_FAULTS)[number];

export const NETWORK_FAULT_KINDS = ['closed', 'gone', 'astray', 'names', 'full', 'lie'] as const;
type NetworkFaultKind = (typeof NETWORK_FAULT_KINDS)[number];

/** An event without its cluster. */
export type EventKind = ScenarioEvent extends infer W ? (W extends ScenarioEvent ? Omit<W, 'cluster'> : never) : never;

export type TargetRole = 'any' | 'manager' | 'worker' | 'leader';

/** A fault to inject into the next calls of one kind. */
export interface CallFault {
  /** `port.method`, or `*` for any write. */
  readonly on: string;
  readonly how: FaultKind;
  /** Maximum number of affected calls. */
  readonly calls: number;
  /** The delay of each call, or the retry delay in its response. */
  readonly ms: number;
}

export const FAULT_KINDS = [
  'refuse',
  'unreachable',
  'throttle',
  'conflict',
  'late',
  'lose',
  'twice',
  'stale',
  'partial',
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];
