import { z } from 'zod';
import type { StoredDiagnosis } from '../diagnosis.ts';
import type { RestoreTestCounts } from './data-work.ts';
import { moveSchema } from './move.ts';
import { operationSchema, requestResultSchema } from './operation.ts';
import { workSchema } from './recorded-work.ts';
import { BACKUP_METHODS, type BackupMethodName, type Snapshot } from './snapshot.ts';
import { databaseSetupSchema, replicationSchema } from './version-change.ts';

/** The persisted backup state of a cluster. Times are in ms since the epoch. */

const optional = z.exactOptional;
const flag = optional(z.literal(true));
const ids = z.array(z.string()).readonly();

const recordedSnapshotSchema = z.object({
  id: z.string(),
  at: z.number(),
  bytes: z.number(),
  way: optional(z.enum(BACKUP_METHODS)),
  /** The node that the data came from. */
  node: optional(z.string()),
  /** The service that it was taken of, if that had another name. */
  of: optional(z.string()),
});

const serviceSchema = z.object({
  /** Since when the service has needed backups. */
  since: z.number(),
  /** The swarm that this entry belongs to. Omitted by skep 0.6. */
  swarm: optional(z.string()),
  /** A digest of the repository address that this entry describes. Omitted by skep 0.6. */
  repository: optional(z.string()),
  /** Snapshots without a swarm tag that skep 0.6 took of this swarm. Retention removes no other untagged snapshot. */
  untagged: optional(ids),
  /** When the last attempt started. */
  triedAt: optional(z.number()),
  /** When the last completed scheduled backup started. */
  scheduledAt: optional(z.number()),
  /** How long the last completed backup took, in ms. */
  tookMs: optional(z.number()),
  /** The last backup that is complete, and not much smaller than the one before. */
  good: optional(recordedSnapshotSchema),
  /** The last backup, if it is much smaller than the last good one. Nothing is pruned meanwhile. */
  shrunk: optional(recordedSnapshotSchema),
  /** When a restore, an undo or the return of a displaced service replaced the data. Omitted once a good backup has followed. */
  swappedAt: optional(z.number()),
  /** The backup of the data that was swapped in then. It takes the place of `good`: see `lastGoodOf`. */
  swappedIn: optional(recordedSnapshotSchema),
  /** The node to which a move, a return or another service's restore took the data. Omitted once a good backup has followed. */
  movedTo: optional(z.string()),
  /** Why the last attempt failed, and how many failed in a row. */
  failed: optional(
    z.object({ at: z.number(), why: z.string(), count: z.int(), isRepositoryFull: flag, isUnobserved: flag }),
  ),
  /** The last successful restore test, with the row counts of the largest tables. */
  proof: optional(
    z.object({
      at: z.number(),
      of: z.enum(['rows', 'files']),
      count: z.int(),
      tables: optional(z.record(z.string(), z.int())),
    }),
  ),
  /** The snapshot of that test. It is retained until a newer one passes, because all later ones may be useless. */
  provedId: optional(z.string()),
  /** Why the last restore test failed, and when it is repeated with the same backup. */
  unproved: optional(z.object({ at: z.number(), why: z.string(), retryAt: optional(z.number()) })),
  /** The last snapshot whose dump could not be loaded because of SQL errors. Omitted once a restore test has passed. */
  hasErrors: optional(z.object({ id: z.string(), error: z.string() })),
  /** Tables that had lost most of their rows in the last test, and the previous test's snapshot, which is retained. */
  rowsLost: optional(z.object({ tables: z.string(), before: z.string() })),
  /** Snapshots that retention no longer keeps, and that are not removed yet. */
  expired: optional(ids),
  /** Why the repository did not remove them. */
  unremoved: optional(z.string()),
  /** When snapshots were last removed without their data. Any later prune frees that. */
  forgottenAt: optional(z.number()),
  /** When an operation of this service last pruned the repository, which all services share. */
  prunedAt: optional(z.number()),
  /** The newest restorable snapshots, newest first. */
  kept: optional(z.array(z.object({ id: z.string(), at: z.number() })).readonly()),
  /** What the last backup reported besides its snapshot. See `DataResult`. */
  databaseFiles: optional(z.array(z.object({ engine: z.string(), path: z.string() })).readonly()),
  caveat: optional(z.string()),
  usedLegacyPassword: flag,
  volatileDirectory: optional(z.string()),
  /** What the last restore test could not check. */
  testCaveat: optional(z.string()),
  /** Another swarm that recently backed up a service of this name under this cluster's name. */
  otherSwarm: optional(z.string()),
  /**
   * The last good backup from an earlier swarm or a lost node, if the service started elsewhere without it. It is retained,
   * and remains the default for a restore, however many backups of the new volume follow.
   */
  notRestored: optional(recordedSnapshotSchema),
  /** While the service is displaced: the nodes that have its earlier data, and the last good backup of that data. */
  displacedFrom: optional(ids),
  displacedGood: optional(recordedSnapshotSchema),
  /** The ID of the last good backup under the service's former name. */
  predecessor: optional(z.string()),
  /**
   * The last successful restore: its mark, the time of its backup, and the volumes and directories on `node` that hold
   * the replaced data. Without `node`, skep 0.6 did the restore.
   */
  aside: optional(
    z.object({
      mark: z.string(),
      from: z.number(),
      node: optional(z.string()),
      /** Empty if there is nothing that an undo may swap back. */
      replaced: optional(ids),
      /** The last good backup of the replaced data, and its `notRestored`. An undo brings them back. */
      good: optional(recordedSnapshotSchema),
      notRestored: optional(recordedSnapshotSchema),
      /** What the service ran on the replaced data, if that was another major version. */
      setup: optional(databaseSetupSchema),
      /** When the data was replaced. Omitted by skep 0.7. */
      at: optional(z.number()),
    }),
  ),
  /** What the last check of a major upgrade found. `hash` is that of the declared service. */
  upgradeCheck: optional(
    z.object({ hash: z.string(), replication: optional(replicationSchema), problem: optional(z.string()) }),
  ),
  /** How the last major upgrade ended. */
  upgraded: optional(z.object({ at: z.number(), hasSucceeded: z.boolean(), message: z.string() })),
  /** While the service awaits a restore: the repository when the wait began, and whether skep has seen a backup since. */
  awaits: optional(z.object({ repository: z.string(), hadBackup: z.boolean() })),
  /** The node on which a swap was interrupted and could not be completed. Only a restore starts the service again. */
  halfSwappedOn: optional(z.string()),
  /** Written by skep 0.6 only: the last restore that an operator requested. */
  restored: optional(
    z.object({
      asked: z.number(),
      from: z.number(),
      mark: z.string(),
      why: optional(z.string()),
      undoes: optional(z.string()),
      endedAt: optional(z.number()),
    }),
  ),
});

export const backupsRecordSchema = z.object({
  operation: optional(operationSchema),
  work: optional(workSchema),
  services: z.record(z.string(), serviceSchema),
  /** How recent requests ended, oldest first. */
  results: optional(z.array(requestResultSchema).readonly()),
  /** The last service that was moved with its data, or that is being moved. */
  move: optional(moveSchema),
  /** What was known about the backups of a removed service whose volume still exists. Its successor inherits it. */
  released: optional(z.record(z.string(), serviceSchema.pick({ repository: true, good: true, notRestored: true }))),
  /** The emptied copies, as skep 0.7 reads them. Omitted once `writer` has risen. */
  outdated: optional(z.record(z.string(), ids)),
});

export type BackupsRecord = Readonly<z.output<typeof backupsRecordSchema>>;
export type ServiceBackupRecord = Readonly<z.output<typeof serviceSchema>>;
export type RecordedSnapshot = Readonly<z.output<typeof recordedSnapshotSchema>>;

/** The last good backup of the data that the service has now. */
export const lastGoodOf = ({ swappedIn, good }: ServiceBackupRecord): RecordedSnapshot | undefined => swappedIn ?? good;

/** The state of one service's backups, as the planner evaluates it. `backup-status.ts` describes the fields. */
export interface BackupState extends StoredDiagnosis {
  readonly service: string;
  readonly way: BackupMethodName | null;
  readonly state: (typeof BACKUP_STATES)[number];
  /** The last good backup. */
  readonly snapshot: Pick<Snapshot, 'id' | 'at' | 'bytes' | 'way'> | null;
  /** The backup of data that the service started without. */
  readonly notRestored?: Pick<Snapshot, 'id' | 'at' | 'bytes' | 'way'>;
  /** The service that `snapshot` was taken of, before its stack was renamed. */
  readonly renamedFrom?: string;
  readonly proof: (Pick<RestoreTestCounts, 'of' | 'count'> & { readonly at: number }) | null;
  readonly restoreTestFailed?: string;
  readonly restorable: readonly number[];
  readonly restored: number | null;
  readonly undoImage?: string;
  /** When the last restore, undo or upgrade replaced the data. */
  readonly replacedAt?: number;
  /** The running or last major upgrade. */
  readonly upgrade?: {
    readonly state: 'Running' | 'Succeeded' | 'Failed';
    readonly at: number;
    readonly message: string;
  };
  /** When its next backup is due, apart from `spec.backups.at`: the first one, a frequent one or a retry. */
  readonly extraAt?: number | undefined;
  readonly node: string | null;
  readonly restoreTo: string | null;
  readonly sharedWith: readonly string[];
  readonly warnings: readonly BackupWarning[];
}

export const BACKUP_STATES = [
  'Good',
  'Waiting',
  'Running',
  'Failed',
  'Shrank',
  'Old',
  'Unproved',
  'None',
  'AwaitingRestore',
] as const;

export const BACKUP_WARNINGS = [
  'VerificationIncomplete',
  'RowsLost',
  'DumpErrors',
  'DatabaseFiles',
  'PartialBackup',
  'LegacyPassword',
  'PruneFailed',
  'RepositoryFull',
  'OtherSwarmActive',
  'NotRestored',
  'IntervalAdjusted',
  'AnonymousVolume',
] as const;

export interface BackupWarning extends Omit<StoredDiagnosis, 'because'> {
  readonly reason: (typeof BACKUP_WARNINGS)[number];
  readonly message: string;
}
