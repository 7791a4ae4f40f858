import { z } from 'zod';

/** The parts of a database service that change with its major version. */
export const databaseSetupSchema = z.object({
  /** With its digest, if it has one. */
  image: z.string(),
  /** Volume name or host path → where the service mounts it. */
  targets: z.record(z.string(), z.string()),
  /** The service's own `PGDATA`. Omitted if it uses that of the image. */
  dataDirectory: z.exactOptional(z.string()),
});
export type DatabaseSetup = Readonly<z.output<typeof databaseSetupSchema>>;

/** What a dump and load of PostgreSQL does not preserve. A subscription is named `database.subscription`. */
export const replicationSchema = z.object({
  slots: z.array(z.string()).readonly(),
  subscriptions: z.array(z.string()).readonly(),
});
export type Replication = Readonly<z.output<typeof replicationSchema>>;

/** A stack's files declare another major version of a database than the one that has written its data. */
const versionChangeSchema = z.object({
  /** The hash of the declared service. */
  hash: z.string(),
  /** The image of the running service. The change is pending whenever the service has this image. */
  image: z.string(),
  /** Such as `PostgreSQL 17`. */
  from: z.string(),
  to: z.string(),
  isDowngrade: z.boolean(),
  /** What an operator confirmed. `deploy` also follows the backup that is all of a MySQL upgrade. */
  decision: z.exactOptional(
    z.object({
      action: z.enum(['upgrade', 'deploy']),
      at: z.number(),
      /** The ID of the service's last good backup at that time. */
      lastGood: z.exactOptional(z.string()),
    }),
  ),
  /** The last upgrade that failed. */
  failure: z.exactOptional(z.object({ at: z.number(), why: z.string() })),
});
export type VersionChange = Readonly<z.output<typeof versionChangeSchema>>;

/** By service name. */
export const versionChangesSchema = z.record(z.string(), versionChangeSchema);
export type VersionChanges = Readonly<Record<string, VersionChange>>;
