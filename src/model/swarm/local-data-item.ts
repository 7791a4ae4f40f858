import { z } from 'zod';
import { LABEL } from './labels.ts';

/** Data on a machine's own disk, which no other machine has. */
export const localDataItemSchema = z.object({
  /**
   * `volume`: a named volume. `folder`: a writable bind mount. `container`: a container that the swarm did not create.
   * `free`: a disposable volume, because its content is elsewhere (NFS, another driver) or it is labelled
   * `skep.data=discard`.
   */
  kind: z.enum(['volume', 'folder', 'container', 'free']),
  /** Its name or path. */
  name: z.string(),
  /**
   * The services whose containers run with it mounted writable. A container outlives its service by its stop time. Omitted for
   * a `container`, and by older agents.
   */
  writers: z.exactOptional(z.array(z.string()).readonly()),
  /**
   * Two containers of this database ran with it mounted writable until then, in ms since the epoch by the node's clock.
   * Omitted by older agents.
   */
  overlap: z.exactOptional(z.object({ service: z.string(), endedAt: z.number() })),
  /** The volume has the label `skep.received`. Omitted by older agents. */
  isReceived: z.exactOptional(z.literal(true)),
  /** For a container or volume that Docker Compose created. Omitted by older agents. */
  compose: z.exactOptional(
    z.object({
      project: z.string(),
      /** The service or volume in the project's file. */
      key: z.string(),
      isRunning: z.exactOptional(z.boolean()),
      /** A container's writable volumes and host directories. */
      mounts: z.exactOptional(z.array(z.object({ source: z.string(), target: z.string() })).readonly()),
    }),
  ),
});
export type LocalDataItem = Readonly<z.output<typeof localDataItemSchema>>;

/** A listing omits the items beyond this limit, because a report must fit in the DynamoDB table. */
export const MAX_LISTED_ITEMS = 200;

export const isDiscarded = (labels: Readonly<Record<string, string>> | null | undefined): boolean =>
  labels?.[LABEL.data] === 'discard';

/** Whether a service's labels declare that its bind mounts show the same files on every node. */
export const hasSharedBinds = (labels: Readonly<Record<string, string>>): boolean => labels[LABEL.data] === 'shared';

/** Whether other machines can mount a file system of this type (`mount -t`) too. */
export const isSharedFileSystem = (type: string): boolean =>
  /^(nfs4?|cifs|smb3|ceph|glusterfs|gfs2|ocfs2|lustre|beegfs|gpfs|afs|9p|virtiofs|vboxsf|autofs|fuse(\..+)?)$/.test(
    type,
  );

/** Docker's built-in volume driver. */
export const LOCAL_VOLUME_DRIVER = 'local';

/** Decides from the volume's spec alone. For other drivers only the engine knows more. */
export const isLocalVolume = (driver: string, options: Readonly<Record<string, string>> | null | undefined): boolean =>
  driver === LOCAL_VOLUME_DRIVER && options?.type !== 'tmpfs' && !isSharedFileSystem(options?.type ?? '');

/** Excludes paths without data: sockets, kernel file systems, directories cleared on reboot, and time zone files. */
export const isLocalFolder = (path: string): boolean =>
  !path.endsWith('.sock') && !/^\/(proc|sys|dev|run|var\/run|etc\/(localtime|timezone))(\/|$)/.test(path);
