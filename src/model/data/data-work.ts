import type { Result } from '../../base/result.ts';
import type { MachineId } from '../ids.ts';
import type { Problem } from '../problem.ts';
import type { ObservedImageCheck } from './image-check.ts';
import type { BackupMethodName, DatabaseMethodName, Snapshot } from './snapshot.ts';
import type { Replication } from './version-change.ts';

/**
 * Work on one service's data. It runs in a restic container on one node, and continues if skep exits. It contains no
 * secrets, so it can be stored on the record.
 */
export interface DataWork {
  /** Persisted on the record before the work starts. Starting the same ID twice runs it once. */
  readonly id: string;
  /** The Docker service name, e.g. `shop_db`. */
  readonly service: string;
  readonly act: DataAction;
}

export type DataAction =
  /** Backs up the task on this node, or `sources` while the service is stopped. `marks` are stored as snapshot tags. */
  | {
      readonly kind: 'backup';
      readonly way: BackupMethodName;
      readonly sources?: readonly string[];
      readonly marks?: readonly string[];
      /**
       * Pause the containers that use the files during a final incremental copy. They resume without the controller.
       */
      readonly freeze?: true;
      /** The service is stopped: dump an isolated copy of it that runs on the live data, until the next work starts. */
      readonly isolated?: true;
      /** For a database: count the live server's rows after the dump, and return them as `proof`. */
      readonly countRows?: true;
    }
  /** The restore test: does what `stage` does, with the same code, and then removes the staged data. */
  | {
      readonly kind: 'prove';
      readonly way: BackupMethodName;
      readonly backup: string;
      /** Load nothing. Check that this version starts with the live server's configuration, and has its extensions. */
      readonly upgrade?: NonNullable<StageAction['upgrade']>;
    }
  | StageAction
  | Swap
  /** Removes the staged data of a restore that will not be swapped in. Succeeds when there is none. */
  | { readonly kind: 'discard'; readonly sources: readonly string[]; readonly mark: string }
  /**
   * Restores into the database of the task on this node. The current data is retained under names that end in `mark`.
   */
  | { readonly kind: 'restore'; readonly way: DatabaseMethodName; readonly backup: string; readonly mark: string }
  | FilesRestore
  /** Brings back the data that a restore set aside under `before`. The current data is set aside under `mark`. */
  | { readonly kind: 'undo'; readonly way: DatabaseMethodName; readonly before: string; readonly mark: string }
  | (Omit<FilesRestore, 'kind' | 'backup' | 'bytes' | 'isAhead' | 'isOfMove'> & {
      readonly kind: 'undo';
      readonly before: string;
    })
  /**
   * Ends a move: moves the contents of the volumes to replaced data under `mark`. No container may use them. Also removes
   * the snapshots of the rounds before the stop, unless `keepsRounds` is set.
   */
  | { readonly kind: 'aside'; readonly sources: readonly string[]; readonly mark: string; readonly keepsRounds?: true }
  | CopyAction
  /** Removes snapshots, and the data that only they reference. With `skipsPrune`, that data stays until a later prune. */
  | { readonly kind: 'forget'; readonly backups: readonly string[]; readonly skipsPrune?: true };

/**
 * Restores a snapshot into staging space on this node, next to the live data, which it never changes. A dump is loaded
 * into an isolated twin of the service. The service may be running on this node, on another one, or nowhere, and the
 * snapshot may come from another service or cluster. Running it again with the same `mark` starts over.
 */
export interface StageAction {
  readonly kind: 'stage';
  readonly way: BackupMethodName;
  /** The snapshot ID. */
  readonly backup: string;
  /** The size of the snapshot, for the check of free disk space. */
  readonly bytes: number;
  /** The volume names and bind mount paths of the service. */
  readonly sources: readonly string[];
  /** Identifies this restore: `_before_20261223_021005`. */
  readonly mark: string;
  /** Do not refuse when the live server has databases that the dump lacks. They remain in the replaced data. */
  readonly dropDatabases?: true;
  /** Volume names and bind mount paths that stay as they are. */
  readonly exclude?: readonly string[];
  /** Continue loading a dump after SQL errors, and return them as `loadErrors`. */
  readonly ignoreErrors?: true;
  /**
   * Load the final dump of the stopped service into this image instead of the service's. `targets` has the new paths of
   * mounts, by source, and `dataDirectory` the new PGDATA, if the service sets one. The dump's accounts stay as they are.
   * The swap replaces the old version's data directory even if its path differs.
   */
  readonly upgrade?: {
    readonly image: string;
    readonly targets?: Readonly<Record<string, string>>;
    readonly dataDirectory?: string;
  };
}

/**
 * Exchanges the live data for the data staged under `mark`, and keeps the replaced data under the same mark, outside
 * the application's directory. No container may use the sources. It needs no repository. Running it again completes an
 * interrupted swap, and does nothing after a complete one.
 */
export interface Swap {
  readonly kind: 'swap';
  readonly sources: readonly string[];
  readonly mark: string;
  /** Swap in the data that a restore or a move has set aside under this earlier mark, instead of staged data. */
  readonly undoes?: string;
}

/**
 * Restores into volumes and directories on this node, given by name or path. No container may use them. Their contents
 * are first moved to a separate directory whose name ends in `mark`.
 */
export interface FilesRestore {
  readonly kind: 'restore';
  readonly way: 'files';
  readonly backup: string;
  readonly sources: readonly string[];
  readonly mark: string;
  /** The disk space required. */
  readonly bytes: number;
  /** True if the data is only prefetched to the node, so that the next restore there transfers just the changes. */
  readonly isAhead?: true;
  /** True if this is a copy of live data for a move. It may overwrite what an earlier move left on the node. */
  readonly isOfMove?: true;
}

/** Copies this node's volumes and directories for a restore on another node. Not a backup. */
interface CopyAction {
  readonly kind: 'copy';
  readonly sources: readonly string[];
  /** `first`: a full copy. `again`: incremental. `last`: incremental, and no container may use the sources. */
  readonly round: (typeof COPY_ROUNDS)[number];
  /** The copy is for a move, so the sources must pass its admission check. */
  readonly isOfMove?: true;
}
export const COPY_ROUNDS = ['first', 'again', 'last'] as const;

/** A human-readable description. It starts with a regular verb, to which callers append an s. */
export function describeWork({ service, act }: DataWork): string {
  switch (act.kind) {
    case 'backup':
      return act.isolated ? `dump the old version of ${service}` : `back up ${service}`;
    case 'restore':
      return 'isOfMove' in act ? `deliver the data of ${service} to its new node` : `restore ${service}`;
    case 'stage':
      return act.upgrade ? `load the dump of ${service} into its new version` : `stage a backup of ${service}`;
    case 'swap':
      return `swap the data of ${service}`;
    case 'discard':
      return `remove the staged data of ${service}`;
    case 'copy':
      return `copy the data of ${service}`;
    case 'aside':
      return `move the old data of ${service} aside`;
    case 'undo':
      return `revert the restore of ${service}`;
    case 'prove':
      return act.upgrade
        ? `check whether ${service} can be upgraded`
        : `run a restore test on the latest backup of ${service}`;
    case 'forget':
      if (act.backups.length === 0) return 'prune the backup repository';
      return `remove ${act.backups.length} old backup${act.backups.length === 1 ? '' : 's'} of ${service}`;
  }
}

/** What a restore test counted: the rows of all database tables, or files. */
export interface RestoreTestCounts {
  readonly of: 'rows' | 'files';
  readonly count: number;
  /** Rows per table, by `database.schema.table` or `database.table`. Only for databases. */
  readonly tables?: Readonly<Record<string, number>>;
}

/** Database files that a plain file copy may capture in an inconsistent state. */
interface DatabaseFile {
  /** For example `SQLite`, `Redis` or `MongoDB`. */
  readonly engine: string;
  /** One of the files, as `VOLUME/relative/path`. */
  readonly path: string;
}

/** The outcome of a `DataWork`. */
export interface DataResult {
  /** The failure reason. Null on success. */
  readonly problem: string | null;
  /** True if the work was interrupted by something unrelated, so a retry may succeed. */
  readonly isCut?: true;
  /** The controller has given the work up, because its node is ready but does not respond to calls for data work. */
  readonly isUnobserved?: true;
  /** The repository keeps rejecting uploads, as it does when its disk is full. */
  readonly isRepositoryFull?: true;
  /** A container uses the sources, so nothing was touched. The work can be repeated once that container has stopped. */
  readonly isInUse?: true;
  /** With `isInUse`: the services that still use shared storage among the sources, on any node. */
  readonly sharedWith?: readonly string[];
  /** The admission check of a move has refused a source, so nothing was touched and a retry cannot succeed. */
  readonly isRefused?: true;
  /** With a failed `swap`: the live data is known to be complete and unchanged. Without this, it may be half swapped. */
  readonly isUnchanged?: true;
  /** The repository rejected RESTIC_PASSWORD as written, and opened with the value as skep 0.6 interpolated it. */
  readonly usedLegacyPassword?: true;
  /** With a `backup` of files in use: at most one entry for each database engine found. */
  readonly databaseFiles?: readonly DatabaseFile[];
  /** With `backup`: what the snapshot does not cover, as a sentence that says what to change. */
  readonly caveat?: string;
  /** With `swap`: the volumes or directories that hold the replaced data. Empty: there was no data to replace. */
  readonly replaced?: readonly string[];
  /** With `backup`: the new snapshot. */
  readonly made?: Snapshot;
  /** With `made`: when the newest of its named volumes was created, by the node's clock. Omitted if that is unknown. */
  readonly volumesCreatedAt?: number;
  /** With `copy`: what a restore needs to know about the copy. */
  readonly copied?: { readonly id: string; readonly bytes: number };
  /** With `prove` and `stage`: what the restored data contained. */
  readonly proof?: RestoreTestCounts;
  /**
   * With `prove` and `stage`: the statements of the dump that failed, and the first 20 of their errors. A load that
   * stopped at an error has only those seen so far.
   */
  readonly loadErrors?: { readonly count: number; readonly lines: readonly string[] };
  /** With the check and the dump of an upgrade: what the old server has. */
  readonly replication?: Replication;
  /** With a `backup` of a database: its data directory, if that is on no named volume or bind mount. */
  readonly volatileDirectory?: string;
  /** The service's snapshots in the repository, oldest first. Omitted if the repository did not list them. */
  readonly backups?: readonly Snapshot[];
}

/** The container that runs a `DataWork`, as observed on its node. */
export interface DataHelper {
  /** The work's ID. */
  readonly id: string;
  /** Null while still running. */
  readonly result: DataResult | null;
  /** The error that the container is currently retrying, if it reports one. */
  readonly lastError?: string;
  /** The current activity, such as `loading the dump`, if reported. */
  readonly progress?: string;
}

/** The snapshots that skep created for one cluster. */
export interface SnapshotListing {
  /** False: the address answers, but no repository has been initialized there. */
  readonly hasRepository: boolean;
  /** Of all services and all swarms, oldest first. */
  readonly snapshots: readonly Snapshot[];
}

/** The controller's listings of a cluster's repository. */
export interface ObservedListing {
  readonly isRunning: boolean;
  /** The last completed one, with the time at which it ended and the machine that ran it. */
  readonly last?: {
    readonly at: number;
    readonly machine: MachineId;
    readonly result: Result<SnapshotListing, string>;
  };
  /** How many listings in a row have failed. */
  readonly failures?: number;
}

/** A swap completes even when the repository's settings have become unreadable, because its services are stopped. */
export const needsRepository = ({ kind }: DataAction): boolean => !['swap', 'discard', 'aside'].includes(kind);

/** The observed state of the work on the record. */
export interface ObservedData {
  /** Null if there is no container, or no work on the record. */
  readonly helper: Result<DataHelper | null, Problem>;
  /** Why the repository's credentials cannot be read. Null if they can, or are not needed now. */
  readonly repositoryError: string | null;
  readonly listing?: ObservedListing;
  /** Null if there has been none. Omitted if this process pulls no images. */
  readonly imageCheck?: ObservedImageCheck | null;
}
