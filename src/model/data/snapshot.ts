import { z } from 'zod';

/** Backup methods: a dump by the database's own client, or a file copy of the volumes. */
export const BACKUP_METHODS = ['postgres', 'mysql', 'files'] as const;
export type BackupMethodName = (typeof BACKUP_METHODS)[number];
export type DatabaseMethodName = Exclude<BackupMethodName, 'files'>;

/** A restic snapshot that skep created. */
export const snapshotSchema = z.object({
  id: z.string(),
  /** The Docker service name, which is the snapshot's host name. */
  service: z.string(),
  /** When the backup started, in ms since the epoch. */
  at: z.number(),
  /** The size of the dump or the files, before compression. */
  bytes: z.number(),
  way: z.enum(BACKUP_METHODS),
  /** All tags except `cluster=` and `way=`. */
  marks: z.array(z.string()).readonly(),
});
export type Snapshot = Readonly<z.output<typeof snapshotSchema>>;

/** Tags are set when a snapshot is created, because an append-only repository cannot retag one. */
export const TAG = {
  /** The ID of the swarm that the data came from. */
  swarm: (id: string): string => `swarm=${id}`,
  /** The host name of the node that the data came from. */
  node: (hostname: string): string => `node=${hostname}`,
  /** A named volume of the service. Identifies its backups after the stack is renamed. */
  volume: (name: string): string => `volume=${name}`,
  /** An operator accepted a smaller size. Without `expectedBytes`, as skep 0.7 wrote it, any size counts as good. */
  accepted: 'size-accepted',
  /** The size that the snapshot is compared with, in place of the size of the previous good one. */
  expectedBytes: (bytes: number | ''): string => `expected-bytes=${bytes}`,
  /** The snapshot that was restored since the previous good backup. */
  restored: (id: string): string => `restored=${id}`,
  /** The last backup of data that the service started without. Nobody had accepted the new data yet. */
  notRestored: (id: string): string => `not-restored=${id}`,
  /** The last good backup under the service's former name. */
  continues: (id: string): string => `continues=${id}`,
  /** A copy that a move made of files in use. It is not a backup. */
  moving: 'moving',
  /** With `moving`, in place of `swarm`: the copy that a move in this swarm took while its services were stopped. */
  finalCopy: (swarm: string): string => `final-copy=${swarm}`,
  /** restic could not read every file, and the repository refused to remove the snapshot. It is not a backup. */
  incomplete: 'incomplete',
} as const;

const tagValue = ({ marks }: Pick<Snapshot, 'marks'>, prefix: string): string | null =>
  marks.find((tag) => tag.startsWith(prefix))?.slice(prefix.length) ?? null;

/** Null for snapshots of skep 0.6, which did not tag them. */
export const swarmOf = (snapshot: Pick<Snapshot, 'marks'>): string | null => tagValue(snapshot, TAG.swarm(''));

/** Null for snapshots of skep 0.6, which did not tag them. */
export const nodeOf = (snapshot: Pick<Snapshot, 'marks'>): string | null => tagValue(snapshot, TAG.node(''));

/** Empty for snapshots of skep 0.7.0 and earlier, which did not tag them. */
export const volumesOf = ({ marks }: Pick<Snapshot, 'marks'>): readonly string[] =>
  marks.flatMap((tag) => (tag.startsWith(TAG.volume('')) ? tag.slice(TAG.volume('').length) : []));

/** Null if the snapshot is compared with the previous good one. */
export function expectedBytesOf(snapshot: Pick<Snapshot, 'marks'>): number | null {
  const value = tagValue(snapshot, TAG.expectedBytes(''));
  return value === null ? null : Number(value);
}

/** The snapshots of a service, after those under its former names. Another service may have taken such a name since. */
export function snapshotsWithFormerNames(all: readonly Snapshot[], service: string): readonly Snapshot[] {
  const own = all.filter((snapshot) => snapshot.service === service);
  const ids = new Set(own.map((snapshot) => tagValue(snapshot, TAG.continues(''))));
  const last = all.findLast((snapshot) => ids.has(snapshot.id) && snapshot.service !== service);
  if (!last) return own;
  const earlier = all.filter((snapshot) => snapshot.at <= last.at && snapshot.service !== service);
  return [...snapshotsWithFormerNames(earlier, last.service), ...own].sort((a, b) => a.at - b.at);
}

/** Whether the snapshot is a complete backup with content. */
export const isRestorable = ({ marks, bytes }: Snapshot): boolean =>
  bytes > 0 && !marks.includes(TAG.moving) && !marks.includes(TAG.incomplete);

/** A backup with less than half the size of the last good one may have been taken after the data was lost. */
export const hasShrunk = (bytes: number, lastGoodBytes: number): boolean => bytes < lastGoodBytes / 2;

/**
 * The good backups among the snapshots of one service, oldest first. The result depends only on the repository, so it
 * survives the loss of the swarm and its record.
 */
export function goodSnapshots(snapshots: readonly Snapshot[]): readonly Snapshot[] {
  const good: Snapshot[] = [];
  for (const snapshot of snapshots.filter(isRestorable).sort((a, b) => a.at - b.at)) {
    const previousBytes = snapshot.marks.includes(TAG.accepted) ? 0 : (good.at(-1)?.bytes ?? 0);
    if (!hasShrunk(snapshot.bytes, expectedBytesOf(snapshot) ?? previousBytes)) good.push(snapshot);
  }
  return good;
}

/**
 * The snapshot that a restore uses by default, among those of one service. It is the last good one, unless the service
 * has run without its data since an earlier one, or no good backup has followed the restore of an earlier one.
 */
export function defaultSnapshot(snapshots: readonly Snapshot[]): Snapshot | undefined {
  const good = new Set(goodSnapshots(snapshots));
  const namedBy = (snapshot: Snapshot, prefix: string) => snapshots.find(({ id }) => id === tagValue(snapshot, prefix));
  const choiceOf = (snapshot: Snapshot) =>
    namedBy(snapshot, TAG.notRestored('')) ?? (good.has(snapshot) ? snapshot : namedBy(snapshot, TAG.restored('')));
  return snapshots
    .toSorted((a, b) => a.at - b.at)
    .map(choiceOf)
    .findLast((choice) => choice !== undefined);
}
