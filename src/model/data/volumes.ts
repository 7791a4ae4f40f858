import { posix } from 'node:path';
import { z } from 'zod';
import { flag, optional, type Stored } from '../stored.ts';
import { DATABASE_PRODUCTS } from './database-image.ts';
import { moveSchema } from './move.ts';
import { BACKUP_METHODS } from './snapshot.ts';

/**
 * What skep cannot observe later about a volume: which disk has its data, and what wrote it. Docker creates an empty volume
 * wherever a task starts, so the nodes alone cannot tell. `controller/plan/data/advance.ts` is the only writer.
 */

/** A host name does not identify a disk, because a reinstalled or replaced server keeps its name. */
const diskSchema = z.object({
  /** The host name. */
  node: z.string(),
  /** The swarm node ID. It proves that the disk is the same, but a rejoin changes it. Omitted if not seen yet. */
  nodeId: optional(z.string()),
  /** The engine ID, which Docker stores in its data directory. Omitted if the engine did not report one. */
  engine: optional(z.string()),
  /** The engine ID does not tell the node's new disk from this one, so volumes that appear there prove nothing. */
  hasSameEngine: flag,
  /** skep cannot log in to see the disk, because the server's SSH host key has changed. */
  hasNewHostKey: flag,
});
export type Disk = Stored<typeof diskSchema>;

const databaseSchema = z.object({
  product: z.enum(DATABASE_PRODUCTS),
  /** This and the next two are omitted while they are unknown. */
  major: optional(z.array(z.int())),
  libc: optional(z.enum(['glibc', 'musl'])),
  /** The data directory, relative to the volume. */
  path: optional(z.string()),
});
export type DatabaseContents = Stored<typeof databaseSchema>;

/** A move that has emptied a volume, and whose source must keep its files. */
const unverifiedSchema = z.object({
  /** When the move ended. */
  at: z.number(),
  /** A digest of the IDs of the tasks that have run on the destination since `since`, or empty if one is missing. */
  since: z.number(),
  tasks: z.string(),
  /** When the move stopped the services. */
  stoppedAt: optional(z.number()),
  /** The host name that has the delivered data. Empty once other data has replaced that. Omitted by skep 0.12. */
  to: optional(z.string()),
  /** Names the volumes in which the source has set its files aside. Omitted by skep 0.12. */
  aside: optional(z.object({ service: z.string(), mark: z.string() })),
  /** The services that the move started on the destination. */
  started: optional(z.array(z.string())),
  /** The services have proved to work before, or none of them ran. The destination then only has to be up, with the data. */
  needsNoProof: flag,
  /** See `isUncertain` of a move. Only an operator ends such a verification. */
  isUncertain: flag,
});
export type UnverifiedMove = Stored<typeof unverifiedSchema>;

const copySchema = z.object({
  /** The index in `disks`. Omitted for a volume that all nodes can mount. */
  disk: optional(z.int()),
  /** The services that use this copy, or that used it last. The main writer is first. */
  users: z.array(z.string()),
  /** The stack of the main writer. */
  stack: optional(z.string()),
  /** The image of the main writer. Only that of a database has its tag. */
  image: optional(z.string()),
  /** See `device.ts`. skep 0.8 did not record it, so it is taken from the running service. */
  device: optional(z.string()),
  isPinned: flag,
  /** Its writer is a database such as Redis, whose files skep cannot interpret. */
  isOtherDatabase: flag,
  /** It is a cache, or has temporary files or logs, and no label asks for its protection. */
  isScratch: flag,
  /** Only readers have mounted it, so Docker may have created it empty. */
  isUnwritten: flag,
  /** Its only writers are jobs or global services. Otherwise such a service is a sidecar, which does not take it over. */
  isUnplaced: flag,
  backup: optional(z.enum(BACKUP_METHODS)),
  database: optional(databaseSchema),
  /** See the table at `VolumeCopy`. */
  mark: optional(z.enum(['lost', 'superseded', 'emptied', 'abandoned'])),
  /**
   * Set on the source of a move, until the services have proved to work on the delivered data. `earlier` has the failed
   * verifications of earlier moves from this disk, the latest first.
   */
  unverified: optional(unverifiedSchema.extend({ earlier: optional(z.array(unverifiedSchema)) })),
  /** A verified move whose data was not backed up from the destination. It is unverified again while that node has failed. */
  verified: optional(unverifiedSchema),
  /** The move that superseded it, and failed to set it aside or could not observe that. The next move replaces `backups.move`. */
  failedAside: optional(moveSchema),
  /** The keys of the confirmed findings about this copy, until the change has happened or is reverted. */
  allowed: optional(z.array(z.string())),
  /** An operator has agreed that its users continue without it. */
  isGivenUp: flag,
  /** An operator replaced it or gave it up while its EC2 instance was silent, and the instance has not responded since. */
  isLeftBehind: flag,
  /** It is on a user-provided server, and was superseded by a restore, and not by a start on an empty volume. */
  wasRestored: flag,
  /** The source that its users got in its place when it was given up. */
  replacedBy: optional(z.array(z.string())),
  /** Its node has listed it with the label `skep.received`, so a volume without that label has other data. */
  wasReceived: flag,
  /** It has no writer, and an operator has confirmed a deployment that starts another service on a new volume. */
  wasAsked: flag,
  /** When skep first saw it without a service, in ms since the epoch. */
  releasedAt: optional(z.number()),
});

export const dataRecordSchema = z.object({
  disks: z.array(diskSchema),
  /** By source: the Docker name of a volume, or the path of a bind mount. */
  volumes: z.record(z.string(), z.array(copySchema)),
});
export type DataRecord = Stored<typeof dataRecordSchema>;

/**
 * A source on one disk.
 *
 * The table lists its states, and the functions in `controller/plan/data` that change them. A copy has at most one `mark`,
 * and the other states can combine. It leaves the record when its source becomes disposable, or when it is unused and its
 * node no longer has it (`unused`).
 *
 * State           | Meaning                  | Set when                                   | Cleared when
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * In use: no      | It has the data of its   | A task settles on the node                 | It is released or marked.
 * `mark` or       | live users.              | (`followService`), a job or global service |
 * `releasedAt`    |                          | has written there (`copiesWrittenBy`), or  |
 *                 |                          | a restore or move ends there               |
 *                 |                          | (`relocated`).                             |
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Released:       | It is current, but no    | Its last user is removed, or stops         | A service uses it again
 * `releasedAt`    | live service uses it.    | mounting it (`unused`).                    | (`withFacts`).
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Unwritten:      | Only readers have        | It is first recorded, and has no writer    | It gets a writer
 * `isUnwritten`   | mounted it, so it may be | (`copiesOf`).                              | (`staysUnwritten`), or a
 *                 | empty.                   |                                            | restore or move ends there.
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Confirmed:      | An operator has          | A confirmation, unless another stack is    | The findings are gone.
 * `allowed`       | confirmed findings about | still held for it (`withDecision`).        |
 *                 | it.                      |                                            |
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Asked:          | Its lack of a writer     | A confirmed finding `dismisses` it, or it  | A service that stays opens
 * `wasAsked`      | holds no new service.    | is a given-up database that stays mounted  | the data again
 *                 |                          | without a server (`withDecision`).         | (`staysAsked`).
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Given up:       | It is still current, but | A confirmed finding `givesUp` the copy     | It gets a mark other than
 * `isGivenUp`     | its users may continue   | (`withDecision`), or an operator accepts   | `lost`, the files are
 *                 | without it. `replacedBy` | its loss (`withLoss`).                     | reverted (`withDecision`),
 *                 | has their new source.    |                                            | or a restore or move
 *                 |                          |                                            | replaces it.
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Lost: `mark`    | It is current, but its   | `planDisk` finds the disk missing          | `planDisk` no longer holds
 *                 | disk is missing. Its     | (`withLoss`).                              | its users (`withoutLoss`),
 *                 | users must not start.    |                                            | or a restore replaces it.
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Superseded:     | Another copy has newer   | A restore or move ends on another node     | It is in use again.
 * `mark`          | data.                    | (`relocated`), or its user settles         |
 *                 |                          | elsewhere and cannot return                |
 *                 |                          | (`afterLeaving`).                          |
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Emptied: `mark` | A move took the data,    | The move reports the node as emptied       | It is in use again, or a
 *                 | and left an empty        | (`withEmptied`).                           | writer starts on it, which
 *                 | volume.                  |                                            | supersedes it (`isReused`).
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Unverified:     | Its node must stay, with | A move of a running service empties its    | The move is verified, the
 * `unverified`    | the files that a move    | source (`movesFrom`). It outlasts a        | services return to the
 *                 | has set aside.           | restore onto that node.                    | files, or the move has
 *                 |                          |                                            | failed and they are deleted
 *                 |                          |                                            | (`withVerification`).
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Abandoned:      | No service needs its     | Its users leave a given-up copy            | It is in use again.
 * `mark`          | data.                    | (`withDecision`, `afterLeaving`,           |
 *                 |                          | `copiesWrittenBy`), a scale-down leaves    |
 *                 |                          | it, a confirmed finding `abandons` it, or  |
 *                 |                          | it is unwritten while another copy is      |
 *                 |                          | written (`withoutReadersCopies`).          |
 * ----------------+--------------------------+--------------------------------------------+----------------------------
 * Left behind:    | It is outdated, so skep  | An operator gives it up, or a restore      | The engine responds, or the
 * `isLeftBehind`  | does not start its EC2   | replaces it, while its engine is           | copy is current again.
 *                 | instance, unless that    | unreachable (`withLeftBehind`).            |
 *                 | has other current data.  |                                            |
 */
export interface VolumeCopy extends Omit<Stored<typeof copySchema>, 'disk'> {
  readonly source: string;
  readonly disk?: Disk;
}

export const isBind = (source: string): boolean => source.startsWith('/');

/** `/srv/data/` and `/srv/data` are the same directory. */
export const normalizeSource = (source: string): string => (isBind(source) ? posix.resolve(source) : source);

export const isTemplate = (source: string): boolean => source.includes('{{');

/** Whether the copy has the data that its users should get, even if its disk is missing. */
export const isCurrent = ({ mark }: VolumeCopy): boolean => mark === undefined || mark === 'lost';

/** Whether skep knows that the data matters. It then also follows a bind mount or a network volume, and reports a lost disk. */
export const isGuarded = ({ isPinned, backup, database, isOtherDatabase }: VolumeCopy): boolean =>
  Boolean(isPinned ?? backup ?? database ?? isOtherDatabase);

export const nodesOfCopies = (copies: readonly VolumeCopy[]): readonly string[] =>
  [...new Set(copies.flatMap(({ disk }) => disk?.node ?? []))].sort();

/** `shop_data on w1`. */
export const describeCopy = ({ source, disk }: VolumeCopy): string => (disk ? `${source} on ${disk.node}` : source);

export const unpackCopies = ({ disks, volumes }: DataRecord): readonly VolumeCopy[] =>
  Object.entries(volumes).flatMap(([source, copies]) =>
    copies.map(({ disk: index = -1, ...copy }) => ({ ...copy, source, ...(disks[index] && { disk: disks[index] }) })),
  );

/** The result does not depend on the order of the copies, so an idle cluster writes nothing. */
export function packCopies(copies: readonly VolumeCopy[]): DataRecord {
  const keyOf = ({ node, nodeId, engine, hasSameEngine, hasNewHostKey }: Disk): string =>
    [node, nodeId, engine, hasSameEngine, hasNewHostKey].join(' ');
  const disks = new Map(copies.flatMap(({ disk }) => (disk ? [[keyOf(disk), disk] as const] : [])));
  const keys = [...disks.keys()].sort();
  const volumes = new Map<string, Stored<typeof copySchema>[]>();
  for (const { source, disk, ...copy } of copies)
    volumes.set(source, [
      ...(volumes.get(source) ?? []),
      { ...copy, ...(disk && { disk: keys.indexOf(keyOf(disk)) }) },
    ]);
  for (const list of volumes.values()) list.sort((a, b) => (a.disk ?? -1) - (b.disk ?? -1));
  return { disks: keys.flatMap((key) => disks.get(key) ?? []), volumes: Object.fromEntries(volumes) };
}

const bySourceCache = new WeakMap<readonly VolumeCopy[], ReadonlyMap<string, readonly VolumeCopy[]>>();

/** The copies of these sources. One plan asks this for every service, so the index is cached. */
export function copiesOfSources(copies: readonly VolumeCopy[], sources: readonly string[]): readonly VolumeCopy[] {
  if (copies.length === 0) return copies;
  const cached = bySourceCache.get(copies);
  if (cached) return sources.flatMap((source) => cached.get(source) ?? []);
  const index = new Map<string, readonly VolumeCopy[]>();
  for (const copy of copies) index.set(copy.source, [...(index.get(copy.source) ?? []), copy]);
  bySourceCache.set(copies, index);
  return copiesOfSources(copies, sources);
}

/** The current copies that a live service has used, of the local sources that it mounts now. Jobs and global services never move. */
export const copiesUsedBy = (
  {
    name,
    localData,
    mode = 'replicated',
  }: { readonly name: string; readonly localData: readonly string[]; readonly mode?: string },
  copies: readonly VolumeCopy[],
): readonly VolumeCopy[] =>
  copiesOfSources(copies, mode === 'replicated' ? localData.map(normalizeSource) : []).filter(
    (copy) => isCurrent(copy) && copy.disk && copy.users.includes(name),
  );
