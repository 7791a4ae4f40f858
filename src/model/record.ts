import { z } from 'zod';
import { type ClusterSpec, clusterSpecSchema } from './cluster-spec/schema.ts';
import { backupsRecordSchema } from './data/backups.ts';
import { legacyDisksSchema, legacyVolumesSchema } from './data/legacy-volumes.ts';
import { rolloutMoveSchema } from './data/move.ts';
import { snapshotSchema } from './data/snapshot.ts';
import { versionChangesSchema } from './data/version-change.ts';
import { dataRecordSchema } from './data/volumes.ts';
import { healthMarkerSchema } from './health-marker.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from './ids.ts';
import { jobRecordSchema } from './jobs/job.ts';
import { durationsSchema } from './policy/durations.ts';
import { poolSizeSchema } from './policy/pool-size.ts';
import { recoverySchema } from './recovery.ts';
import { restartSchema } from './restart-record.ts';
import { stackRecordSchema } from './stack-record.ts';
import { branded, flag, optional, type Stored } from './stored.ts';
import { knownSecuritySchema } from './swarm/swarm-security.ts';

export const RECORD_FORMAT = 1;

const managingControllerSchema = z.object({
  /**
   * Identifies the controller's lease store. A controller with the same owner but a different store manages other
   * clusters.
   */
  place: z.string(),
  /** The controller ID: its host and process. */
  controller: z.string(),
});
export type ManagingController = Stored<typeof managingControllerSchema>;

/**
 * A manager that an operator declared lost and that skep cannot terminate. It may return with its old state of `swarm`.
 */
const lostManagerSchema = z.object({
  machine: branded<MachineId>(),
  swarm: branded<SwarmId>(),
});
export type LostManager = Stored<typeof lostManagerSchema>;

/** A published TCP port that has answered on a pool's nodes. */
const expectedPortSchema = z.object({
  pool: z.string(),
  /** The service ID. */
  service: z.string(),
  port: z.number(),
  /** The nodes on which it has not answered, or on which an operator accepted its failure. */
  except: z.array(branded<NodeId>()),
});
export type ExpectedPort = Stored<typeof expectedPortSchema>;

/** A rollout's progress. Settling time is measured from it, so any controller can continue. */
const rolloutSchema = z.object({
  /** ms since the epoch. */
  startedAt: z.number(),
  /**
   * `moving`: a node is being replaced. `dipped`: something healthy became unhealthy. `well`: neither. `fresh`:
   * everything is healthy and no node has been replaced yet, so nothing has to settle.
   */
  state: z.enum(['fresh', 'moving', 'dipped', 'well']),
  /** When the state was entered, in ms since the epoch. */
  since: z.number(),
  /** IDs of degraded services and keys of network faults at the start of the rollout. They do not count against it. */
  weak: z.array(z.string()),
  /** The published ports that must answer again after each node. Omitted if none has answered. */
  ports: optional(z.array(expectedPortSchema)),
  /** Since when one of `ports` has not answered, in ms since the epoch. Omitted while all do. */
  portsMissingSince: optional(z.number()),
  /** With `moveData`: the machine whose data the extra node of its pool is for. */
  surgeFor: optional(branded<MachineId>()),
  /** With `moveData`: the attempts to move volumes, oldest first. */
  moves: optional(z.array(rolloutMoveSchema)),
});
export type Rollout = Stored<typeof rolloutSchema>;

/** The services still to be rebalanced, with their initial `forceUpdate`. */
const rebalanceSchema = z.object({
  services: z.array(z.object({ id: z.string(), forceUpdate: z.number() })),
  /** When the latest service started rebalancing, in ms since the epoch. Null if none has. */
  begunAt: z.number().nullable(),
});
export type Rebalance = Stored<typeof rebalanceSchema>;

/** Persisted before a service's tasks are restarted, so that no other controller repeats the restart. */
const serviceRestartSchema = z.object({
  /** The service ID. */
  service: z.string(),
  /** The value before the restart. A higher value means that the restart happened. */
  forceUpdate: z.number(),
  /** In ms since the epoch. */
  at: z.number(),
});
export type ServiceRestart = Stored<typeof serviceRestartSchema>;

/** What skep has applied to the swarm. A difference that the spec did not request is drift. */
const appliedSchema = z.object({
  /** The hash of the last spec whose labels, availability and swarm options were fully applied. Null if none was. */
  specHash: z.string().nullable(),
  /** Node label keys that skep may have set, by pool. skep removes those that are no longer declared. */
  labels: z.record(z.string(), z.array(z.string())),
});
export type Applied = Stored<typeof appliedSchema>;

const correctionSchema = z.object({
  /** The number of consecutive corrections. */
  count: z.int(),
  /** When it was last corrected, in ms since the epoch. */
  at: z.number(),
});

const sourceSchema = z.object({
  /** Relative to the specs directory. */
  path: z.string(),
  /** The 1-based line on which the YAML document starts. */
  line: z.int(),
  commit: z.string().nullable(),
});
export type Source = Stored<typeof sourceSchema>;

const deletionSchema = z.object({
  markedAt: z.number(),
  /** Why the deletion is allowed: the policy, or the confirmation and who gave it. */
  because: z.string(),
});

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
  specHash: optional(z.string().nullable()),
  /** With `recover`: what the operator approved. */
  recovery: optional(recoverySchema),
  /** With `backup`: the manager. */
  machine: optional(branded<MachineId>()),
  /** With `reboot`. */
  machines: optional(z.array(branded<MachineId>()).readonly()),
  /** With `save`, `restore` and `move`: the Docker service name. */
  service: optional(z.string()),
  /** With `restore`: the backup to restore. Without `snapshot`, `from` and `empty`, the last restore is undone, or with `to` the move from that node. */
  snapshot: optional(snapshotSchema),
  /** With `restore`, as skep 0.6 named the backup: its start time. */
  from: optional(z.number()),
  /** With `restore`: start a service that awaits a restore without its data. */
  empty: flag,
  /** With `restore`: see `Stage`. */
  dropDatabases: flag,
  ignoreErrors: flag,
  exclude: optional(z.array(z.string()).readonly()),
  /** With `restore` and `move`: the host name of the node. */
  to: optional(z.string()),
  /** With `move`: the maximum downtime, in ms. */
  limitMs: optional(z.number()),
  /** With `confirm-change`: the digest of the held change. With `rollback`: see `rollbackRequestOf`. */
  change: optional(z.string()),
  /** With `confirm-change`, instead of `change`: the `takeoverDigest` of each stack that may be taken over before `until`. */
  takeovers: optional(z.array(z.string()).readonly()),
  /** With `retry`: a `RetrySubject`. If omitted, the request applies to everything. */
  subject: optional(z.string()),
  /** With `rollback`: the hash of the release. If omitted, the last healthy one. */
  release: optional(z.string()),
  /** With `rollback`: see the same field of `Rollback`. */
  services: optional(z.array(z.string()).readonly()),
  /**
   * With `rollback`: see the same field of `Rollback`. With `move`: the services that the prompt showed as running without
   * their data. A move of any other such service is refused. skep 0.12 omits it, and so confirms none.
   */
  agreed: optional(z.array(z.string()).readonly()),
  /** With `rollback`: end the rollback instead. */
  cancel: flag,
  /** With `scale`. */
  size: optional(z.object({ pool: z.string(), count: z.int() })),
});

export type Intent = Readonly<z.infer<typeof intentSchema>>;

/**
 * The small persistent state that a provider stores with the cluster itself, updated by compare-and-set. Losing the
 * database therefore loses history, never a cluster. An older skep drops the fields that it does not know, so any
 * change requires a new minor version. A new field must be optional, or have a default.
 */
export const recordSchema = z.object({
  format: z.literal(RECORD_FORMAT),
  cluster: branded<ClusterName>(),
  owner: z.string(),
  /** The highest term that wrote the record. */
  term: z.int(),
  /** The minor version of the last writer, e.g. `0.1`. An older skep only observes the cluster. */
  writer: z.string(),
  /** The controller that wrote last, and so manages the cluster. Omitted by older versions and by commands. */
  keeper: optional(managingControllerSchema),
  /** Incremented on each write. Also salts new machine names, so that no name is reused. */
  revision: z.int().positive(),
  /** The last accepted valid spec, normalized. It stays in effect while the file is invalid. */
  spec: clusterSpecSchema,
  specHash: z.string(),
  /** Counts changes of the normalised spec. */
  generation: z.int(),
  source: sourceSchema,
  /**
   * The only machine on which the swarm may be initialized. Chosen before it is created, and replaced only if it is
   * gone.
   */
  founder: branded<MachineId>().nullable(),
  swarmId: branded<SwarmId>().nullable(),
  /** What was declared lost, until the replacement swarm is known. See `NewSwarmOptions`. */
  givenUp: optional(z.array(z.string())),
  /**
   * When a recovery last finished or started a new swarm, in ms since the epoch. That swarm may not list older nodes.
   */
  recoveredAt: optional(z.number()),
  /** How often the swarm continued without some of its managers. Omitted if never. See `compareRecordVersions`. */
  recoveries: optional(z.int()),
  /** Managers that an operator declared lost and that have not returned. */
  lost: optional(z.array(lostManagerSchema)),
  /** The swarm's last reported security settings. If omitted, Docker's defaults. */
  security: optional(knownSecuritySchema),
  /** Image reference → image id, resolved once. */
  images: z.record(z.string(), z.string()),
  /** The SSM parameter that `spec.aws.image` had before it named an ID. */
  imageParameter: optional(z.string()),
  /** Machine ID → the hash that replaces its own, because its instance was resized to the declared type. */
  resized: optional(z.record(z.string(), z.string())),
  /** Machine hash → its inputs (S14). */
  hashInputs: z.record(z.string(), z.unknown()),
  intents: z.array(intentSchema),
  /** Set before the first destructive step of a deletion. Never cleared. */
  deletion: deletionSchema.nullable(),
  /** When the cluster was first Ready, in ms since the epoch. Until then all managers may be promoted together. */
  firstReadyAt: z.number().nullable(),
  applied: appliedSchema.optional(),
  /** Drift corrections on a running cluster, by subject. Prevents correcting the same thing in a tight loop. */
  corrections: z.record(z.string(), correctionSchema).default({}),
  /** Self-healing state that neither the machines nor the swarm can provide. */
  health: z.array(healthMarkerSchema).default([]),
  /** Set while outdated nodes are replaced. */
  rollout: rolloutSchema.nullable().default(null),
  /** Set while services are rebalanced, after a rollout or on request. */
  rebalance: rebalanceSchema.nullable().default(null),
  durations: durationsSchema.default({}),
  /** Deployed Compose stacks, by name. */
  deployments: optional(z.record(z.string(), stackRecordSchema)),
  /** Which disk has the data of each volume, and what wrote it. Omitted if there is no such volume. */
  data: optional(dataRecordSchema),
  /** These two are `data` as skep 0.7 reads it. Omitted once `writer` has risen. */
  volumes: optional(legacyVolumesSchema),
  disks: optional(legacyDisksSchema),
  /** The databases whose files declare another major version. Omitted if there are none. */
  versionChanges: optional(versionChangesSchema),
  /** Service backups and the operations on them. Omitted if the spec configures none. */
  backups: optional(backupsRecordSchema),
  /** Scheduled jobs, by service name. */
  jobs: optional(z.record(z.string(), jobRecordSchema)),
  /** The last reboot of each server that skep has rebooted or is rebooting. */
  restarts: optional(z.array(restartSchema)),
  /** Services that skep restarted within the last hour because their DNS records were missing. */
  renewals: optional(z.array(serviceRestartSchema)),
  /** The sizes of autoscaled worker pools. */
  sizes: optional(z.record(z.string(), poolSizeSchema)),
});

/** `readRecord` fills in `applied` for older records. */
export interface ClusterRecord extends Omit<Stored<typeof recordSchema>, 'spec' | 'applied'> {
  readonly spec: ClusterSpec;
  readonly applied: Applied;
}

/**
 * Orders two versions of one record, older first. Lost managers can return with a quorum and continue their outdated
 * record, so a higher revision counts only after the same number of recoveries.
 */
export const compareRecordVersions = (one: RecordVersion, other: RecordVersion): number =>
  (one.recoveries ?? 0) - (other.recoveries ?? 0) || one.revision - other.revision;

export type RecordVersion = Pick<ClusterRecord, 'recoveries' | 'revision'>;
