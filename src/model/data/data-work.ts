import type { Result } from '../../base/result.ts';
import type { Problem } from '../problem.ts';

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

/** How the data of a service is copied: dumped by the database's own program, or its volumes as they are. */
export const BACKUP_WAYS = ['postgres', 'mysql', 'files'] as const;
export type BackupWay = (typeof BACKUP_WAYS)[number];
export type DatabaseWay = Exclude<BackupWay, 'files'>;

export type DataAct =
  /** Of the task that runs on this node, or of `sources` while it stands still. `marks`: kept with the backup, for whoever lists them. */
  | {
      readonly kind: 'backup';
      readonly way: BackupWay;
      readonly sources?: readonly string[];
      readonly marks?: readonly string[];
    }
  /** Restores a backup beside the service, without a network, and counts what is there. The service does not notice. */
  | { readonly kind: 'prove'; readonly way: BackupWay; readonly backup: string }
  /** Into the database of the task that runs on this node. What it has now stays under other names, which end with `mark`. */
  | { readonly kind: 'restore'; readonly way: DatabaseWay; readonly backup: string; readonly mark: string }
  | FilesRestore
  /** Brings back what a restore put aside under the mark `before`. What is there now is put aside with `mark`. */
  | { readonly kind: 'undo'; readonly way: DatabaseWay; readonly before: string; readonly mark: string }
  | (Omit<FilesRestore, 'kind' | 'backup' | 'bytes' | 'isAhead' | 'isOfMove'> & {
      readonly kind: 'undo';
      readonly before: string;
    })
  /** Puts what volumes and folders have into a folder of their own, whose name ends with `mark`. No container may use them. */
  | { readonly kind: 'aside'; readonly sources: readonly string[]; readonly mark: string }
  | Copy
  /** Removes backups, and what only they need. */
  | { readonly kind: 'forget'; readonly backups: readonly string[] };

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
export interface Copy {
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

/** A backup as the store lists it. */
export interface Backup {
  readonly id: string;
  readonly service: string;
  /** When it was begun, in ms since the epoch. */
  readonly at: number;
  /** Of the dump or the files, before restic makes them smaller. */
  readonly bytes: number;
  readonly way: BackupWay;
  readonly marks: readonly string[];
}

/** Rows of all tables of a database, or files. */
export interface Proof {
  readonly of: 'rows' | 'files';
  readonly count: number;
}

/** How such work ended. */
export interface DataResult {
  /** Why it failed, for people. Null: it did not. */
  readonly problem: string | null;
  /** Something ended it that has nothing to do with the work: it may go well another time. */
  readonly isCut?: true;
  /** With `backup`: the new one. */
  readonly made?: Backup;
  /** With `copy`: what a restore needs to know of it. */
  readonly copied?: { readonly id: string; readonly bytes: number };
  /** With `prove`: what was there after the restore. */
  readonly proof?: Proof;
  /** The backups of the service that the store has now, oldest first. Left out: the store did not say. */
  readonly backups?: readonly Backup[];
}

/** The container that does such work, as its node shows it. */
export interface DataHelper {
  /** That of its work. */
  readonly id: string;
  /** Null: it is still at work. */
  readonly result: DataResult | null;
  /** What it meets and tries again at this moment, for people. Left out: nothing that it tells of. */
  readonly trouble?: string;
}

/** What a pass saw of the work that the record names. */
export interface ObservedData {
  /** Null: there is none, or no work is noted. */
  readonly helper: Result<DataHelper | null, Problem>;
  /** Why the store's keys cannot be read. Null: they can, or nobody needs them now. */
  readonly trouble: string | null;
}
