import { z } from 'zod';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import type { BackupsRecord } from './data/backups.ts';
import type { DataDisks } from './data/data-disks.ts';
import { snapshotSchema } from './data/snapshot.ts';
import type { VersionChanges } from './data/version-change.ts';
import type { VolumeLocations } from './data/volume-locations.ts';
import type { HealthMarker } from './health-marker.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from './ids.ts';
import type { JobRecord } from './jobs/job.ts';
import type { Durations } from './policy/durations.ts';
import type { PoolSizes } from './policy/pool-size.ts';
import { recoverySchema } from './recovery.ts';
import type { Restart } from './restart.ts';
import type { StackRecord } from './stack.ts';
import type { KnownSecurity } from './swarm/swarm-security.ts';

/**
 * The small persistent state that a provider stores with the cluster itself, updated by compare-and-set. Losing the
 * database therefore loses history, never a cluster. Changing this format requires a new `format` and a fixture of the
 * old one.
 */
export interface ClusterRecord {
  readonly format: 1;
  readonly cluster: ClusterName;
  readonly owner: string;
  /** The highest term that wrote the record. */
  readonly term: number;
  /** The minor version of the last writer, e.g. `0.1`. An older skep only observes the cluster. */
  readonly writer: string;
  /** The controller that wrote last, and so manages the cluster. Omitted by older versions and by commands. */
  readonly keeper?: ManagingController;
  /** Incremented on each write. Also salts new machine names, so that no name is reused. */
  readonly revision: number;
  /** The last accepted valid spec, normalized. It stays in effect while the file is invalid. */
  readonly spec: ClusterSpec;
  readonly specHash: string;
  /** Counts changes of the normalised spec. */
  readonly generation: number;
  readonly source: Source;
  /**
   * The only machine on which the swarm may be initialized. Chosen before it is created, and replaced only if it is
   * gone.
   */
  readonly founder: MachineId | null;
  readonly swarmId: SwarmId | null;
  /** What was declared lost, until the replacement swarm is known. See `NewSwarmOptions`. */
  readonly givenUp?: readonly string[];
  /**
   * When a recovery last finished or started a new swarm, in ms since the epoch. That swarm may not list older nodes.
   */
  readonly recoveredAt?: number;
  /** How often the swarm continued without some of its managers. Omitted if never. See `compareRecordVersions`. */
  readonly recoveries?: number;
  /** Managers that an operator declared lost and that have not returned. */
  readonly lost?: readonly LostManager[];
  /** The swarm's last reported security settings. If omitted, Docker's defaults. */
  readonly security?: KnownSecurity;
  /** Image reference → image id, resolved once. */
  readonly images: Readonly<Record<string, string>>;
  /** Machine hash → its inputs (S14). */
  readonly hashInputs: Readonly<Record<string, unknown>>;
  readonly intents: readonly Intent[];
  /** Set before the first destructive step of a deletion. Never cleared. */
  readonly deletion: Deletion | null;
  /** When the cluster was first Ready, in ms since the epoch. Until then all managers may be promoted together. */
  readonly firstReadyAt: number | null;
  readonly applied: Applied;
  /** Drift corrections on a running cluster, by subject. Prevents correcting the same thing in a tight loop. */
  readonly corrections: Readonly<Record<string, Correction>>;
  /** Self-healing state that neither the machines nor the swarm can provide. */
  readonly health: readonly HealthMarker[];
  /** Set while outdated nodes are replaced. */
  readonly rollout: Rollout | null;
  /** Set while services are rebalanced, after a rollout or on request. */
  readonly rebalance: Rebalance | null;
  readonly durations: Durations;
  /** Deployed Compose stacks, by name. */
  readonly deployments?: Readonly<Record<string, StackRecord>>;
  /** Where services last ran with their volumes. Omitted if no service has any. */
  readonly volumes?: VolumeLocations;
  /** The disks that have the data of pinned and backed-up services. Omitted if there are none. */
  readonly disks?: DataDisks;
  /** The databases whose files declare another major version. Omitted if there are none. */
  readonly versionChanges?: VersionChanges;
  /** Service backups and the operations on them. Omitted if the spec configures none. */
  readonly backups?: BackupsRecord;
  /** Scheduled jobs, by service name. */
  readonly jobs?: Readonly<Record<string, JobRecord>>;
  /** The last reboot of each server that skep has rebooted or is rebooting. */
  readonly restarts?: readonly Restart[];
  /** Services that skep restarted within the last hour because their DNS records were missing. */
  readonly renewals?: readonly ServiceRestart[];
  /** The sizes of autoscaled worker pools. */
  readonly sizes?: PoolSizes;
}

/**
 * Orders two versions of one record, older first. Lost managers can return with a quorum and continue their outdated
 * record, so a higher revision counts only after the same number of recoveries.
 */
export const compareRecordVersions = (one: RecordVersion, other: RecordVersion): number =>
  (one.recoveries ?? 0) - (other.recoveries ?? 0) || one.revision - other.revision;

export type RecordVersion = Pick<ClusterRecord, 'recoveries' | 'revision'>;

export interface ManagingController {
  /**
   * Identifies the controller's lease store. A controller with the same owner but a different store manages other
   * clusters.
   */
  readonly place: string;
  /** The controller ID: its host and process. */
  readonly controller: string;
}

/**
 * A manager that an operator declared lost and that skep cannot terminate. It may return with its old state of `swarm`.
 */
export interface LostManager {
  readonly machine: MachineId;
  readonly swarm: SwarmId;
}

/** A rollout's progress. Settling time is measured from it, so any controller can continue. */
export interface Rollout {
  /** ms since the epoch. */
  readonly startedAt: number;
  /**
   * `moving`: a node is being replaced. `dipped`: something healthy became unhealthy. `well`: neither. `fresh`:
   * everything is healthy and no node has been replaced yet, so nothing has to settle.
   */
  readonly state: 'fresh' | 'moving' | 'dipped' | 'well';
  /** When the state was entered, in ms since the epoch. */
  readonly since: number;
  /** IDs of degraded services and keys of network faults at the start of the rollout. They do not count against it. */
  readonly weak: readonly string[];
  /** The published ports that must answer again after each node. Omitted if none has answered. */
  readonly ports?: readonly ExpectedPort[];
  /** Since when one of `ports` has not answered, in ms since the epoch. Omitted while all do. */
  readonly portsMissingSince?: number;
}

/** A published TCP port that has answered on a pool's nodes. */
export interface ExpectedPort {
  readonly pool: string;
  /** The service ID. */
  readonly service: string;
  readonly port: number;
  /** The nodes on which it has not answered, or on which an operator accepted its failure. */
  readonly except: readonly NodeId[];
}

/** The services still to be rebalanced, with their initial `forceUpdate`. */
export interface Rebalance {
  readonly services: readonly { readonly id: string; readonly forceUpdate: number }[];
  /** When the latest service started rebalancing, in ms since the epoch. Null if none has. */
  readonly begunAt: number | null;
}

/** Persisted before a service's tasks are restarted, so that no other controller repeats the restart. */
export interface ServiceRestart {
  /** The service ID. */
  readonly service: string;
  /** The value before the restart. A higher value means that the restart happened. */
  readonly forceUpdate: number;
  /** In ms since the epoch. */
  readonly at: number;
}

/** What skep has applied to the swarm. A difference that the spec did not request is drift. */
export interface Applied {
  /** The hash of the last spec whose labels, availability and swarm options were fully applied. Null if none was. */
  readonly specHash: string | null;
  /** Node label keys that skep may have set, by pool. skep removes those that are no longer declared. */
  readonly labels: Readonly<Record<string, readonly string[]>>;
}

interface Correction {
  /** The number of consecutive corrections. */
  readonly count: number;
  /** When it was last corrected, in ms since the epoch. */
  readonly at: number;
}

export interface Source {
  /** Relative to the specs directory. */
  readonly path: string;
  /** The 1-based line on which the YAML document starts. */
  readonly line: number;
  readonly commit: string | null;
}

interface Deletion {
  readonly markedAt: number;
  /** Why the deletion is allowed: the policy, or the confirmation and who gave it. */
  readonly because: string;
}

/** An operator's request outside the spec. */
export const intentSchema = z.object({
  id: z.string(),
  /**
   * - `confirm`: allow the deletion.
   * - `confirm-change`: allow the infrastructure change named by `change`, once.
   * - `retry`: ignore machine and step failures before `at`.
   * - `abort`: replace no more nodes in the current rollout.
   * - `rollout`: do not wait for a maintenance window or for settling.
   * - `rebalance`: redistribute services.
   * - `recover`: recover a swarm without a quorum, as approved.
   * - `backup`: stop a manager's engine until `until`, so that its state can be read.
   * - `scale`: give a pool at least `size` nodes until `until`.
   * - `reboot`: reboot `machines`, unless that has not started by `until`.
   * - `save`: back up `service` once, now.
   * - `restore`: restore `service` from a backup.
   * - `move`: move `service` and its data to the node `to`.
   * - `rollback`: return the stack named by `change` to its last healthy deployment.
   */
  kind: z.enum([
    'pause',
    'resume',
    'confirm',
    'confirm-change',
    'retry',
    'abort',
    'rollout',
    'rebalance',
    'recover',
    'backup',
    'scale',
    'reboot',
    'save',
    'restore',
    'move',
    'rollback',
  ]),
  by: z.string(),
  at: z.number(),
  reason: z.string().nullable(),
  /** Expiry, in ms since the epoch. If null, the intent lasts until it is revoked. */
  until: z.number().nullable(),
  /** With `abort` and `rollout`: the hash of the spec that the operator saw. Null if it was unreadable. */
  specHash: z.exactOptional(z.string().nullable()),
  /** With `recover`: what the operator approved. */
  recovery: z.exactOptional(recoverySchema),
  /** With `backup`: the manager. */
  machine: z.exactOptional(z.string().transform((text) => text as MachineId)),
  /** With `reboot`. */
  machines: z.exactOptional(z.array(z.string().transform((text) => text as MachineId)).readonly()),
  /** With `save`, `restore` and `move`: the Docker service name. */
  service: z.exactOptional(z.string()),
  /** With `restore`: the backup to restore. Without `snapshot`, `from` and `empty`, the last restore is undone. */
  snapshot: z.exactOptional(snapshotSchema),
  /** With `restore`, as skep 0.6 named the backup: its start time. */
  from: z.exactOptional(z.number()),
  /** With `restore`: start a service that awaits a restore without its data. */
  empty: z.exactOptional(z.literal(true)),
  /** With `restore`: see `Stage`. */
  dropDatabases: z.exactOptional(z.literal(true)),
  ignoreErrors: z.exactOptional(z.literal(true)),
  exclude: z.exactOptional(z.array(z.string()).readonly()),
  /** With `restore` and `move`: the host name of the node. */
  to: z.exactOptional(z.string()),
  /** With `move`: the maximum downtime, in ms. */
  limitMs: z.exactOptional(z.number()),
  /** With `confirm-change`: the digest of the held change. With `rollback`: see `rollbackRequestOf`. */
  change: z.exactOptional(z.string()),
  /** With `confirm-change`, instead of `change`: the `takeoverDigest` of each stack that may be taken over before `until`. */
  takeovers: z.exactOptional(z.array(z.string()).readonly()),
  /** With `scale`. */
  size: z.exactOptional(z.object({ pool: z.string(), count: z.int() })),
});

export type Intent = Readonly<z.infer<typeof intentSchema>>;
