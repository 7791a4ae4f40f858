import { z } from 'zod';
import type { SnapshotListing } from '../../../model/data/data-work.ts';
import { BACKUP_METHODS, type BackupMethodName, type Snapshot, TAG } from '../../../model/data/snapshot.ts';
import type { MountPoint } from './job.ts';

/** The output of `restic snapshots --json`. */
export const resticSnapshotsSchema = z.array(
  z.object({
    id: z.string(),
    time: z.string(),
    hostname: z.string(),
    tags: z.array(z.string()).nullish(),
    summary: z.object({ total_bytes_processed: z.number() }).nullish(),
  }),
);

/** On a marker snapshot: the ID of an incomplete snapshot that the repository refused to remove. See repository.sh. */
const MARKS_INCOMPLETE = 'incomplete=';
/** Tags that only the provider reads. */
const INTERNAL_TAG = /^(cluster|way|mount)=/;

/**
 * The value of restic's `--tag` for a backup. `create_snapshot` adds the cluster.
 * @param mounts recorded so that a restore into another service can tell the volumes apart
 */
export function backupTags(
  { way, marks = [] }: { readonly way: BackupMethodName; readonly marks?: readonly string[] },
  mounts: readonly MountPoint[] = [],
): string {
  const encode = (path: string | null): string => encodeURIComponent(path ?? '').replaceAll('%2F', '/');
  return [
    `way=${way}`,
    ...marks,
    ...mounts.map(({ source, target }) => `mount=${encode(source)}:${encode(target)}`),
  ].join(',');
}

export const mountsInTags = (tags: readonly string[]): readonly MountPoint[] =>
  tags.flatMap((tag) => {
    const [, source, target] = /^mount=(.+):(.+)$/.exec(tag) ?? [];
    return source && target ? [{ source: decodeURIComponent(source), target: decodeURIComponent(target) }] : [];
  });

/** The backups among restic's snapshots, oldest first. A repository may also hold snapshots that skep did not create. */
export function backupsAmong(snapshots: z.output<typeof resticSnapshotsSchema>): SnapshotListing['snapshots'] {
  const allTags = new Set(snapshots.flatMap(({ tags }) => tags ?? []));
  return snapshots
    .flatMap(({ id, time, hostname, tags, summary }): readonly Snapshot[] => {
      const method = BACKUP_METHODS.find((candidate) => tags?.includes(`way=${candidate}`));
      if (!method) return [];
      const marks = (tags ?? []).filter((tag) => !INTERNAL_TAG.test(tag));
      if (allTags.has(`${MARKS_INCOMPLETE}${id}`)) marks.push(TAG.incomplete);
      return [
        { id, service: hostname, at: Date.parse(time), bytes: summary?.total_bytes_processed ?? 0, way: method, marks },
      ];
    })
    .sort((a, b) => a.at - b.at);
}
