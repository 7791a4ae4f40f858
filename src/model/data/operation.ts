import { z } from 'zod';
import { actionSchema, machineSchema, type RecordedAction } from './recorded-work.ts';
import { isMoveMark } from './replaced-data.ts';
import { databaseSetupSchema, replicationSchema } from './version-change.ts';

/** The backup, restore, restore test or pruning in progress. A cluster runs one at a time. */

const REQUEST_KINDS = ['Backup', 'Restore', 'Undo', 'StartEmpty'] as const;

/** Identifies the operator's intent. */
const requestSchema = z.object({ id: z.string(), kind: z.enum(REQUEST_KINDS), at: z.number() });

/** How a request ended. A command that waits for the request reads this from the status. */
export const requestResultSchema = requestSchema.extend({
  service: z.string(),
  endedAt: z.number(),
  hasSucceeded: z.boolean(),
  message: z.string(),
});

const common = {
  service: z.string(),
  machine: machineSchema,
  /** The host name of that machine. */
  node: z.string(),
  startedAt: z.number(),
  /** When the current phase started. */
  since: z.number(),
  request: z.exactOptional(requestSchema),
  /** Why the operation failed. The remaining phases only clean up. */
  problem: z.exactOptional(z.string()),
};

/** `precopy`, `stop` and `start` are used only with `skep.backup: stop`. */
const backupSchema = z.object({
  ...common,
  kind: z.literal('backup'),
  phase: z.enum(['precopy', 'stop', 'snapshot', 'start', 'finish']),
  /** Only a backup at a time of `spec.backups.at` is followed by pruning. */
  isScheduled: z.boolean(),
  /** The work of the `snapshot` phase. */
  act: actionSchema,
  /** The replicas to start again. Omitted if the service keeps running. */
  replicas: z.exactOptional(z.int()),
  /** When the service was told to stop. */
  stoppedAt: z.exactOptional(z.number()),
  /** The version of the stopped service. With another version, someone may have started the service. */
  version: z.exactOptional(z.number()),
});

/** A service as it was before a restore stopped it. */
const stoppedSchema = z.object({
  /** Null for a global service. */
  replicas: z.int().nullable(),
  /** The pin that returns the service to its old data. Null: no pin. */
  home: z.string().nullable(),
  /** The pin after a successful swap. */
  next: z.string().nullable(),
});

/** A restore that also changes the major version of a database, or the undo of one. */
const upgradeSchema = z.object({
  /** What the service runs with its live data, and with the data that is swapped in. */
  before: databaseSetupSchema,
  after: databaseSetupSchema,
  /** The work of the `dump` phase. Omitted for an undo. */
  dump: z.exactOptional(actionSchema),
  /** What the old version counted. `digest` covers the row count of each table. */
  rows: z.exactOptional(z.object({ count: z.int(), tables: z.int(), digest: z.string() })),
  /** The confirmed change: the hash of the declared service, and both versions. Omitted for an undo, and by skep 0.7. */
  change: z.exactOptional(z.object({ hash: z.string(), from: z.string(), to: z.string() })),
  /** What the old version had when it was dumped. */
  replication: z.exactOptional(replicationSchema),
  /** When the service was told to stop, and when it was started again. */
  stoppedAt: z.exactOptional(z.number()),
  resumedAt: z.exactOptional(z.number()),
});

/**
 * The order is stage, stop, swap, start, check, finish. After a failure it is start, discard, finish. Only an upgrade has
 * the phases `dump` and `abort`: see `major-upgrade.ts`.
 */
const restoreSchema = z.object({
  ...common,
  kind: z.literal('restore'),
  phase: z.enum(['stage', 'stop', 'dump', 'abort', 'swap', 'start', 'check', 'discard', 'finish']),
  upgrade: z.exactOptional(upgradeSchema),
  /** When the restored backup was taken, or the move to whose files the services return stopped them. */
  from: z.number(),
  /** Identifies the staged data, and then the replaced data. */
  mark: z.string(),
  sources: z.array(z.string()).readonly(),
  /** The work of the `stage` phase. Omitted for an undo. */
  stage: z.exactOptional(actionSchema),
  /** The work of the `swap` phase. */
  swap: actionSchema,
  /** How often the work of this phase has failed, and when it runs again. */
  failures: z.int(),
  retryAt: z.exactOptional(z.number()),
  /** The services that use the data, by name. Recorded before they are stopped. */
  stopped: z.record(z.string(), stoppedSchema),
  /** `unknown`: a swap was interrupted, so no service may start on the data. */
  data: z.enum(['old', 'unknown', 'new']),
  /** What the staged data lacks, as sentences. */
  caveat: z.exactOptional(z.string()),
  /** In the `check` phase: the tasks that are running, and since when exactly these have been. */
  running: z.exactOptional(z.object({ tasks: z.string(), since: z.number() })),
});

const maintenanceSchema = z.object({
  ...common,
  kind: z.enum(['verify', 'prune']),
  phase: z.enum(['run', 'finish']),
  /** Set if this checks a held upgrade instead of a backup: the hash of the declared service. */
  checksUpgrade: z.exactOptional(z.string()),
});

export const operationSchema = z.discriminatedUnion('kind', [backupSchema, restoreSchema, maintenanceSchema]);

export type Operation = Readonly<z.output<typeof operationSchema>>;
export type BackupOperation = Readonly<z.output<typeof backupSchema>>;
export type RestoreOperation = Readonly<z.output<typeof restoreSchema>>;
export type MaintenanceOperation = Readonly<z.output<typeof maintenanceSchema>>;
export type StoppedService = Readonly<z.output<typeof stoppedSchema>>;
export type RequestRef = Readonly<z.output<typeof requestSchema>>;
export type RequestResult = Readonly<z.output<typeof requestResultSchema>>;

/** Whether an operation is a confirmed major upgrade, including its return to the old version. An undo has a request. */
export const isUpgrade = (
  operation: Operation | undefined,
): operation is RestoreOperation & Required<Pick<RestoreOperation, 'upgrade'>> =>
  operation?.kind === 'restore' && operation.upgrade !== undefined && !operation.request;

/**
 * Whether the swap brings back the files that a move has set aside on its source.
 * @param mark only those of this move
 */
export const isReturn = (swap: RecordedAction, mark?: string): boolean =>
  swap.kind === 'swap' && isMoveMark(swap.undoes ?? '') && (mark === undefined || mark === swap.undoes);

/** Whether an upgrade is in its first step, in which the service still runs. */
export const isCheckingUpgrade = (operation: Operation): boolean =>
  isUpgrade(operation) && operation.phase === 'stage' && !operation.stage;

/** The services that the operation keeps stopped. Nothing else may change or start them. */
export function servicesStoppedBy(operation: Operation | undefined): readonly string[] {
  if (operation?.kind === 'backup')
    return operation.stoppedAt !== undefined && operation.phase !== 'finish' ? [operation.service] : [];
  // A plain restore records `stopped` only after its `stage` phase.
  const isStopping = operation?.kind === 'restore' && !['check', 'discard', 'finish'].includes(operation.phase);
  return isStopping ? Object.keys(operation.stopped) : [];
}
