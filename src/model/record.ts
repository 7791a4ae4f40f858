import { z } from 'zod';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import type { BackupsNote } from './data/backups.ts';
import { snapshotSchema } from './data/snapshot.ts';
import type { VolumeLocations } from './data/volume-locations.ts';
import type { HealthNote } from './health-note.ts';
import type { ClusterName, MachineId, SwarmId } from './ids.ts';
import type { JobNote } from './jobs/job.ts';
import type { Durations } from './policy/durations.ts';
import type { PoolSizes } from './policy/pool-size.ts';
import { recoverySchema } from './recovery.ts';
import type { Restart } from './restart.ts';
import type { StackRecord } from './stack.ts';
import type { KnownSecurity } from './swarm/swarm-security.ts';

/**
 * The small durable note that a provider keeps with the cluster itself. It is read and replaced by compare-and-set. A
 * lost database costs history, never a cluster. A change of this format needs a new `format` and a fixture of the old
 * one.
 */
export interface ClusterRecord {
  readonly format: 1;
  readonly cluster: ClusterName;
  readonly owner: string;
  /** The highest term that wrote the record. */
  readonly term: number;
  /** The minor version of the skep that wrote last, e.g. `0.1`. An older skep then only observes. */
  readonly writer: string;
  /** Who wrote last, and so keeps the cluster. Left out: an older skep or a command. */
  readonly keeper?: Keeper;
  /** Rises by one at each write. It is also the salt for names of new machines, so that no name is used twice. */
  readonly revision: number;
  /** The last good spec that was accepted, normalised. It stays in force while the file is broken. */
  readonly spec: ClusterSpec;
  readonly specHash: string;
  /** Counts changes of the normalised spec. */
  readonly generation: number;
  readonly source: Source;
  /**
   * The one machine on which the swarm may be started. It is named before it is made. Another one takes its place only
   * when it is gone.
   */
  readonly founder: MachineId | null;
  readonly swarmId: SwarmId | null;
  /** What was given up, until the swarm in its place is known: see `NewSwarmOptions`. */
  readonly givenUp?: readonly string[];
  /**
   * When a recovery last ended or began a new swarm, in ms since the epoch. That swarm need not list nodes that are
   * older. Left out: never.
   */
  readonly recoveredAt?: number;
  /** Managers that an operator gave up as lost, and that have not come back since. Left out: none. */
  readonly lost?: readonly Lost[];
  /** The settings that the swarm last said. Left out: Docker's defaults. */
  readonly security?: KnownSecurity;
  /** Image reference → image id, resolved once. */
  readonly images: Readonly<Record<string, string>>;
  /** Machine hash → the values that it was made from (S14). */
  readonly hashInputs: Readonly<Record<string, unknown>>;
  readonly intents: readonly Intent[];
  /** Set before the first step of a deletion that removes something. It is never taken back. */
  readonly deletion: Deletion | null;
  /** When the cluster was first Ready, in ms since the epoch. Until then all managers may be promoted together. */
  readonly firstReadyAt: number | null;
  readonly applied: Applied;
  /**
   * What skep corrected on a living cluster and how often, by subject, so that it does not correct the same thing in a
   * tight loop.
   */
  readonly corrections: Readonly<Record<string, Correction>>;
  /** What healing has to know about machines and neither they nor the swarm can tell. */
  readonly health: readonly HealthNote[];
  /** Set while outdated nodes are replaced. */
  readonly rollout: Rollout | null;
  /** Set while services are spread again, after a rollout or because an operator asked for it. */
  readonly rebalance: Rebalance | null;
  readonly durations: Durations;
  /** Compose stacks that were deployed, by name. Left out: none. */
  readonly deployments?: Readonly<Record<string, StackRecord>>;
  /** Where services last ran with their volumes. Left out: no service has any. */
  readonly volumes?: VolumeLocations;
  /** The backups of services, and the work on them. Left out: the document wants none. */
  readonly backups?: BackupsNote;
  /** Services that run at set times, by name. Left out: there are none. */
  readonly jobs?: Readonly<Record<string, JobNote>>;
  /** The last restart of each server that skep restarted or is restarting. Left out: there was none. */
  readonly restarts?: readonly Restart[];
  /** Services whose tasks skep restarted within the last hour, since their names were lost. Left out: none. */
  readonly renewals?: readonly Renewal[];
  /** The worker pools whose `count` is a range. Left out: there are none. */
  readonly sizes?: PoolSizes;
}

export interface Keeper {
  /** The store of its lease. A controller of the same owner with another one keeps other clusters. */
  readonly place: string;
  /** The id of the controller: its computer and its process. */
  readonly controller: string;
}

/**
 * A manager that an operator gave up as lost, and that skep cannot end. It may come back with `swarm` as it knew it.
 */
export interface Lost {
  readonly machine: MachineId;
  readonly swarm: SwarmId;
}

/** How a rollout fares. Settling is measured from this, whichever controller measures. */
export interface Rollout {
  /** ms since the epoch. */
  readonly startedAt: number;
  /**
   * `moving`: a node is being replaced. `dipped`: something was well and is not any more. `well`: neither. `fresh`: all
   * is well and no node was replaced yet, so nothing has to settle.
   */
  readonly state: 'fresh' | 'moving' | 'dipped' | 'well';
  /** Since when the state holds, in ms since the epoch. */
  readonly since: number;
  /**
   * The ids of services that were below their strength, and the keys of faults of the network, when the rollout began.
   * They do not count against it.
   */
  readonly weak: readonly string[];
}

/** The services that are still to be spread again, with their `forceUpdate` as it was at the beginning. */
export interface Rebalance {
  readonly services: readonly { readonly id: string; readonly forceUpdate: number }[];
  /** When skep began to spread the last service, in ms since the epoch. Null: it has begun none. */
  readonly begunAt: number | null;
}

/** skep notes it before it restarts the tasks of a service, so that no other controller does so again. */
export interface Renewal {
  /** The id of the service. */
  readonly service: string;
  /** As it was before. When it rises, the restart has happened. */
  readonly forceUpdate: number;
  /** In ms since the epoch. */
  readonly at: number;
}

/** What skep set in the swarm. A difference from it that no document asked for is drift. */
export interface Applied {
  /**
   * The hash of the spec under which labels, availability and swarm options were last all as declared. Null: never yet.
   */
  readonly specHash: string | null;
  /** The keys of node labels that nodes may have from skep, by pool. skep removes those that are no longer declared. */
  readonly labels: Readonly<Record<string, readonly string[]>>;
}

interface Correction {
  /** How many times in a row. */
  readonly count: number;
  /** When it was last corrected, in ms since the epoch. */
  readonly at: number;
}

export interface Source {
  /** Relative to the specs directory. */
  readonly path: string;
  /** 1-based line on which the document begins. */
  readonly line: number;
  readonly commit: string | null;
}

interface Deletion {
  readonly markedAt: number;
  /** Why this deletion is allowed, for people: the policy, or the confirmation and who gave it. */
  readonly because: string;
}

/** What an operator asked outside the spec. */
export const intentSchema = z.object({
  id: z.string(),
  /**
   * `confirm`: allows the deletion. `confirm-change`: allows the change of the infrastructure that `change` names, once.
   * `retry`: failures of a machine or a step before `at` no longer count. `abort`: the rollout in progress replaces no
   * further node. `rollout`: the rollout waits neither for a maintenance window nor for settling. `rebalance`: services
   * are spread again. `recover`: a swarm without a quorum goes on as agreed. `backup`: a manager's engine is stopped
   * until `until`, so that its state can be read. `scale`: a pool has at least `size` nodes until `until`. `reboot`: the
   * servers `machines` are restarted, unless that did not begin until `until`. `save`: `service` is backed up once, now. `restore`:
   * `service` gets what the backup of `from` has. `move`: `service` goes to the node `to` with its data.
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
  ]),
  by: z.string(),
  at: z.number(),
  reason: z.string().nullable(),
  /** When it ends, in ms since the epoch. Null: when it is taken back. */
  until: z.number().nullable(),
  /** With `abort` and `rollout`: the hash of the document as the operator saw it. Null: it could not be read. */
  specHash: z.exactOptional(z.string().nullable()),
  /** With `recover`: what the operator agreed to. */
  recovery: z.exactOptional(recoverySchema),
  /** With `backup`: the manager. */
  machine: z.exactOptional(z.string().transform((text) => text as MachineId)),
  /** With `reboot`. */
  machines: z.exactOptional(z.array(z.string().transform((text) => text as MachineId)).readonly()),
  /** With `save`, `restore` and `move`: as Docker names it. */
  service: z.exactOptional(z.string()),
  /** With `restore`: the backup to restore. Without `snapshot`, `from` and `empty`, the last restore is undone. */
  snapshot: z.exactOptional(snapshotSchema),
  /** With `restore`, as skep 0.6 named the backup: its start time. */
  from: z.exactOptional(z.number()),
  /** With `restore`: start a service that awaits a restore without its data. */
  empty: z.exactOptional(z.literal(true)),
  /** With `restore`: see `Stage`. */
  dropDatabases: z.exactOptional(z.literal(true)),
  /** With `restore` and `move`: the host name of the node. */
  to: z.exactOptional(z.string()),
  /** With `move`: how long the service may be away, in ms. */
  limitMs: z.exactOptional(z.number()),
  /** With `confirm-change`: the digest of the held change. */
  change: z.exactOptional(z.string()),
  /** With `confirm-change`, instead of `change`: the `takeoverDigest` of each stack that may be taken over before `until`. */
  takeovers: z.exactOptional(z.array(z.string()).readonly()),
  /** With `scale`. */
  size: z.exactOptional(z.object({ pool: z.string(), count: z.int() })),
});

export type Intent = Readonly<z.infer<typeof intentSchema>>;
