import type { Result } from '../../base/result.ts';
import type { MachineId } from '../ids.ts';
import type { Problem } from '../problem.ts';
import type { BackupWay, DatabaseWay, Snapshot } from './snapshot.ts';

/**
 * Work on the data of one service. A container of restic does it on one node, beside the tasks, and goes on when skep
 * ends. Nothing of it has a secret in it, so it may stand on records.
 */
export interface DataWork {
  /** The planner notes it on the record before the work begins. Work begun twice under one id is done once. */
  readonly id: string;
  /** As Docker names it, e.g. `shop_db`. */
  readonly service: string;
  readonly act: DataAct;
}

export type DataAct =
  /** Of the task that runs on this node, or of `sources` while it stands still. `marks`: kept with the backup, for whoever lists them. */
  | {
      readonly kind: 'backup';
      readonly way: BackupWay;
      readonly sources?: readonly string[];
      readonly marks?: readonly string[];
      /** Pause the containers that use the files during a final incremental pass. They resume without the controller. */
      readonly freeze?: true;
    }
  /** The restore test: does what `stage` does, with the same code, and then removes the staged data. */
  | { readonly kind: 'prove'; readonly way: BackupWay; readonly backup: string }
  | Stage
  | Swap
  /** Removes the staged data of a restore that will not be swapped in. Succeeds when there is none. */
  | { readonly kind: 'discard'; readonly sources: readonly string[]; readonly mark: string }
  /** Into the database of the task that runs on this node. What it has now stays under other names, which end with `mark`. */
  | { readonly kind: 'restore'; readonly way: DatabaseWay; readonly backup: string; readonly mark: string }
  | FilesRestore
  /** Brings back what a restore put aside under the mark `before`. What is there now is put aside with `mark`. */
  | { readonly kind: 'undo'; readonly way: DatabaseWay; readonly before: string; readonly mark: string }
  | (Omit<FilesRestore, 'kind' | 'backup' | 'bytes' | 'isAhead' | 'isOfMove'> & {
      readonly kind: 'undo';
      readonly before: string;
    })
  /** Ends a move: moves the contents of the volumes to replaced data under `mark`. No container may use them. */
  | { readonly kind: 'aside'; readonly sources: readonly string[]; readonly mark: string }
  | Copy
  /** Removes backups, and what only they need. */
  | { readonly kind: 'forget'; readonly backups: readonly string[] };

/**
 * Restores a snapshot into staging space on this node, next to the live data, which it never changes. A dump is loaded
 * into an isolated twin of the service. The service may be running on this node, on another one, or nowhere, and the
 * snapshot may come from another service or cluster. Running it again with the same `mark` starts over.
 */
export interface Stage {
  readonly kind: 'stage';
  readonly way: BackupWay;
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
  /** Undo a restore: swap in the data that was replaced under this earlier mark, instead of staged data. */
  readonly undoes?: string;
}

/**
 * Into volumes and folders of this node, by their names and paths. No container may use them. What they have is put aside
 * first: into a folder of their own, whose name ends with `mark`.
 */
export interface FilesRestore {
  readonly kind: 'restore';
  readonly way: 'files';
  readonly backup: string;
  readonly sources: readonly string[];
  readonly mark: string;
  /** How much room it needs. */
  readonly bytes: number;
  /** True: it is only brought to the node, and the next restore there needs to bring no more than what is new. */
  readonly isAhead?: true;
  /** True: it is a copy of the living data, which may take the place of what an earlier move left on the node. */
  readonly isOfMove?: true;
}

/** Copies volumes and folders of this node, to restore them on another one. It is no backup. */
interface Copy {
  readonly kind: 'copy';
  readonly sources: readonly string[];
  /** `first`: everything is read. `again`: what is new. `last`: the same, and no container may use them. */
  readonly round: (typeof COPY_ROUNDS)[number];
}
export const COPY_ROUNDS = ['first', 'again', 'last'] as const;

/** For people. It begins with a verb that takes an s. */
export function describeWork({ service, act }: DataWork): string {
  switch (act.kind) {
    case 'backup':
      return `back up ${service}`;
    case 'restore':
      return `restore ${service}`;
    case 'stage':
      return `stage a backup of ${service}`;
    case 'swap':
      return `swap the data of ${service}`;
    case 'discard':
      return `remove the staged data of ${service}`;
    case 'copy':
      return `copy the data of ${service}`;
    case 'aside':
      return `put the old data of ${service} aside`;
    case 'undo':
      return `take back the restore of ${service}`;
    case 'prove':
      return `try to restore the last backup of ${service}`;
    case 'forget':
      return `remove ${act.backups.length} old backup${act.backups.length === 1 ? '' : 's'} of ${service}`;
  }
}

/** Rows of all tables of a database, or files. */
export interface Proof {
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

/** How such work ended. */
export interface DataResult {
  /** Why it failed, for people. Null: it did not. */
  readonly problem: string | null;
  /** Something ended it that has nothing to do with the work: it may go well another time. */
  readonly isCut?: true;
  /** A container uses the sources, so nothing was touched. The work can be repeated once that container has stopped. */
  readonly isInUse?: true;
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
  /** With `backup`: the new one. */
  readonly made?: Snapshot;
  /** With `copy`: what a restore needs to know of it. */
  readonly copied?: { readonly id: string; readonly bytes: number };
  /** With `prove` and `stage`: what was there after the restore. */
  readonly proof?: Proof;
  /** The backups of the service that the store has now, oldest first. Left out: the store did not say. */
  readonly backups?: readonly Snapshot[];
}

/** The container that does such work, as its node shows it. */
export interface DataHelper {
  /** That of its work. */
  readonly id: string;
  /** Null: it is still at work. */
  readonly result: DataResult | null;
  /** What it meets and tries again at this moment, for people. Left out: nothing that it tells of. */
  readonly trouble?: string;
  /** What it is doing now, such as `loading the dump`. Left out: it does not say. */
  readonly progress?: string;
}

/** The snapshots that skep created for one cluster. */
export interface Listing {
  /** False: the address answers, but no repository has been initialized there. */
  readonly hasRepository: boolean;
  /** Of all services and all swarms, oldest first. */
  readonly snapshots: readonly Snapshot[];
}

/** The controller's listings of a cluster's repository. */
export interface ObservedListing {
  readonly isRunning: boolean;
  /** The last completed one, with the time at which it ended and the machine that ran it. */
  readonly last?: { readonly at: number; readonly machine: MachineId; readonly result: Result<Listing, string> };
}

/** A swap completes even when the repository's settings have become unreadable, because its services are stopped. */
export const needsRepository = ({ kind }: DataAct): boolean => !['swap', 'discard', 'aside'].includes(kind);

/** What a pass saw of the work that the record names. */
export interface ObservedData {
  /** Null: there is none, or no work is noted. */
  readonly helper: Result<DataHelper | null, Problem>;
  /** Why the store's keys cannot be read. Null: they can, or nobody needs them now. */
  readonly trouble: string | null;
  readonly listing?: ObservedListing;
}
