import { z } from 'zod';
import type { MachineId } from '../ids.ts';
import { COPY_ROUNDS, type Proof } from './data-work.ts';
import { moveSchema } from './move.ts';
import { BACKUP_WAYS, type BackupWay } from './snapshot.ts';

/** What the record knows of the backups of a cluster. The store has the backups themselves. */

const noted = z.object({ id: z.string(), at: z.number(), bytes: z.number() });

const serviceSchema = z.object({
  /** Since when it is to be backed up, in ms since the epoch. */
  since: z.number(),
  /** When the last attempt began. Left out: there was none. */
  triedAt: z.exactOptional(z.number()),
  /** The last one that is whole, and not suddenly much smaller than the one before. */
  good: z.exactOptional(noted),
  /** The last one, when it is much smaller than the last good one. Nothing is removed while it is there. */
  shrunk: z.exactOptional(noted),
  /** When its files were last copied while it ran, so that little is new while it stands still for a backup. */
  copiedAt: z.exactOptional(z.number()),
  /** Why the last attempts failed, and how many did in a row. Left out: the last one did not. */
  failed: z.exactOptional(z.object({ at: z.number(), why: z.string(), count: z.int() })),
  /** The last backup that was restored beside the service, and what was in it. */
  proof: z.exactOptional(z.object({ at: z.number(), of: z.enum(['rows', 'files']), count: z.int() })),
  /** That backup. It stays until a newer one was restored, since all after it may be useless. */
  provedId: z.exactOptional(z.string()),
  /** Why the last attempt to restore one failed. Left out: it did not. */
  unproved: z.exactOptional(z.object({ at: z.number(), why: z.string() })),
  /** Ids of backups that are no longer kept, and not removed yet. */
  expired: z.exactOptional(z.array(z.string()).readonly()),
  /** Those that the store has, newest first, for people who want an older one. */
  kept: z.exactOptional(z.array(z.object({ id: z.string(), at: z.number() })).readonly()),
  /**
   * The last restore that a person asked for. `asked`: when. `why`: why it failed; left out: it did not, or goes on. `undoes`: the mark of
   * an earlier one that it takes back. `cut`: something ended it, and it is to be begun again.
   */
  restored: z.exactOptional(
    z.object({
      asked: z.number(),
      from: z.number(),
      mark: z.string(),
      why: z.exactOptional(z.string()),
      undoes: z.exactOptional(z.string()),
      /** The host name of the node where it is to be. Left out: where the service runs. */
      to: z.exactOptional(z.string()),
      /** True: it has more to do. */
      isUnderWay: z.exactOptional(z.literal(true)),
      /** True: the files are on the node, and are to get into their places. */
      isThere: z.exactOptional(z.literal(true)),
      /** Since when. To bring them may have taken days. */
      thereAt: z.exactOptional(z.number()),
      cut: z.exactOptional(z.object({ at: z.number(), why: z.string(), count: z.int() })),
      /** When it was over, in ms since the epoch. Left out: it goes on. */
      endedAt: z.exactOptional(z.number()),
    }),
  ),
  /** What the last restore that went well has put aside, and of when its backup was. */
  aside: z.exactOptional(z.object({ mark: z.string(), from: z.number() })),
  /** Why the store did not remove old backups. Left out: it did, or was not asked. */
  unremoved: z.exactOptional(z.string()),
});

/** Names of volumes, or paths of folders. */
const sources = z.array(z.string()).readonly();
const database = z.enum(['postgres', 'mysql']);

const workSchema = z.object({
  id: z.string(),
  machine: z.string().transform((text) => text as MachineId),
  service: z.string(),
  act: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('backup'), way: z.enum(BACKUP_WAYS), sources: z.exactOptional(sources) }),
    z.object({ kind: z.literal('prove'), way: z.enum(BACKUP_WAYS), backup: z.string() }),
    z.discriminatedUnion('way', [
      z.object({ kind: z.literal('restore'), way: database, backup: z.string(), mark: z.string() }),
      z.object({
        kind: z.literal('restore'),
        way: z.literal('files'),
        backup: z.string(),
        sources,
        mark: z.string(),
        bytes: z.number(),
        isAhead: z.exactOptional(z.literal(true)),
        isOfMove: z.exactOptional(z.literal(true)),
      }),
    ]),
    z.object({ kind: z.literal('aside'), sources, mark: z.string() }),
    z.object({ kind: z.literal('copy'), sources, round: z.enum(COPY_ROUNDS) }),
    z.discriminatedUnion('way', [
      z.object({ kind: z.literal('undo'), way: database, before: z.string(), mark: z.string() }),
      z.object({ kind: z.literal('undo'), way: z.literal('files'), sources, before: z.string(), mark: z.string() }),
    ]),
    z.object({ kind: z.literal('forget'), backups: z.array(z.string()).readonly() }),
  ]),
  at: z.number(),
  /** True: a person asked for it, who has seen what it replaces. */
  isAsked: z.exactOptional(z.literal(true)),
  /**
   * Its service stands still meanwhile, `since` then. At the end it has so many `replicas` again, on the node with the host name `home`.
   * `to`: its home instead, once the work went well. `version`: of the service at rest. Another one: somebody may have started it.
   */
  still: z.exactOptional(
    z.object({
      replicas: z.int(),
      home: z.string(),
      to: z.exactOptional(z.string()),
      since: z.exactOptional(z.number()),
      version: z.exactOptional(z.number()),
    }),
  ),
  /** True: how it ended is noted, and its container is to go. */
  isOver: z.exactOptional(z.literal(true)),
});

export const backupsNoteSchema = z.object({
  /** One at a time in a cluster. It is noted before it begins. */
  work: z.exactOptional(workSchema),
  services: z.record(z.string(), serviceSchema),
  /** The last service that was moved with its data, or that is on its way. */
  move: z.exactOptional(moveSchema),
  /** Volumes whose services went on to other nodes with their data, by the host names of the nodes that still have them. */
  outdated: z.exactOptional(z.record(z.string(), z.array(z.string()).readonly())),
});

export type BackupsNote = Readonly<z.output<typeof backupsNoteSchema>>;
export type ServiceNote = Readonly<z.output<typeof serviceSchema>>;
export type NotedWork = Readonly<z.output<typeof workSchema>>;

/** How the data of one service is cared for, as the planner judges it. */
export interface BackupState {
  readonly service: string;
  /** Null: nobody said how. */
  readonly way: BackupWay | null;
  /** `Good`; `Waiting`: the first one is still to come; `Old`: two nights without a good one; `None`: nobody said how. */
  readonly state: (typeof BACKUP_STATES)[number];
  /** Why, and what to do. */
  readonly because: string;
  /** Of the last good one, in ms since the epoch. Null: there is none. */
  readonly at: number | null;
  readonly bytes: number | null;
  /** When a backup was last restored to try it, and what was in it. Null: never. */
  readonly proof: (Proof & { readonly at: number }) | null;
  /** Why the latest restore test failed. Absent: it passed, or none ran. */
  readonly restoreTestFailed?: string;
  /** When those were begun that `skep restore` takes, newest first. */
  readonly restorable: readonly number[];
  /** When that one was begun that was restored last. Null: none was. */
  readonly restored: number | null;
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
  'VerificationFailed',
  'RowsLost',
  'DatabaseFiles',
  'PartialBackup',
  'LegacyPassword',
  'PruneFailed',
  'OtherSwarmActive',
  'NotRestored',
  'IntervalAdjusted',
] as const;
