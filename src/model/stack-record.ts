import { z } from 'zod';
import { deploymentRecordSchema } from './deployment.ts';
import { jobRunSchema } from './jobs/job-runs.ts';
import { flag, optional, type Stored } from './stored.ts';

/** The part of the cluster record that belongs to one Compose stack. */

/** The values that the files do not determine, as they were when the service last matched the files. */
const verifiedServiceSchema = z.object({
  /** A hash of the declared image to which `digest` belongs. */
  of: z.string(),
  /** The image digest. Empty if it has none. Omitted if not yet known. */
  digest: optional(z.string()),
  /** A hash of the service's network IDs. Omitted if not yet known. */
  networks: optional(z.string()),
});
export type VerifiedService = Stored<typeof verifiedServiceSchema>;

const snapshotRefSchema = z.object({ id: z.string(), at: z.number() });

/** A backup that a job with `skep.backup-first` needs. It is a request to the backup planner until it has ended. */
const jobBackupSchema = z.object({
  id: z.string(),
  /** The hash of the desired deployment. */
  hash: z.string(),
  at: z.number(),
  endedAt: optional(z.number()),
  snapshot: optional(snapshotRefSchema),
  problem: optional(z.string()),
});
export type JobBackup = Stored<typeof jobBackupSchema>;

/** A deployment that became healthy. The swarm has its rendered files, which may contain secrets. */
const releaseSchema = z.object({
  /** The hash of the desired deployment. */
  hash: z.string(),
  /** When it became healthy, in ms since the epoch. */
  at: z.number(),
  commit: z.string().nullable(),
  /** The newest commit at which the stack still had these files, if that is not `commit`. */
  lastCommit: optional(z.string()),
  /** Service → the hash of its files. */
  services: z.record(z.string(), z.string()),
  /** Has the image digests that it ran. */
  verified: z.record(z.string(), verifiedServiceSchema),
  /** The services that ran to completion, whether or not they are declared as jobs. */
  jobs: z.array(z.string()),
  /** Its long-running services with `replicas: 0`. */
  stopped: optional(z.array(z.string())),
  /** Service → its image. Only for services that have changed since. */
  images: optional(z.record(z.string(), z.string())),
  /** The jobs that have run since, without declaring their changes backward compatible. */
  jobsSince: optional(z.array(z.string())),
  /** Service → its first backup since then that preceded a job. */
  backups: optional(z.record(z.string(), snapshotRefSchema)),
  /** A route's host and path → the Docker service and the port to which it led. */
  routes: optional(z.record(z.string(), z.object({ service: z.string(), port: z.int() }))),
  /** Its services that kept crashing when they were replaced. Only an operator returns them to this release. */
  crashing: optional(z.array(z.string())),
  /** How it failed afterwards. skep never rolls back to such a release. */
  failure: optional(z.string()),
});
export type HealthyRelease = Stored<typeof releaseSchema>;

const rollbackSchema = z.object({
  /** The hash of the desired deployment that is undone. The rollback lasts until that changes. */
  from: z.string(),
  /** The hash of the release. */
  to: z.string(),
  /** With `released: true`: the `id` of the `ObservedRelease` that is undone. */
  source: optional(z.string()),
  /** In ms since the epoch. */
  at: z.number(),
  /** The operator. Null for an automatic rollback. */
  by: z.string().nullable(),
  /** The failure that caused an automatic rollback. */
  why: optional(z.string()),
  /** The services that it is limited to. If omitted, all. */
  services: optional(z.array(z.string())),
  /** Written by skep 0.9 only: the services that an automatic rollback returns because their old tasks still run. */
  withdraws: optional(z.array(z.string())),
  /** The services with data whose change of image the operator has accepted. */
  agreed: optional(z.array(z.string())),
  /** The rollback that was in effect before, to which the stack returns if this one cannot start. */
  replaces: optional(z.object({ to: z.string(), services: optional(z.array(z.string())) })),
  /** True: it needs no more confirmation. */
  isStarted: flag,
  /** True: its services have been healthy, and the checks of the stack's routes have passed since. */
  isChecked: flag,
});
export type Rollback = Stored<typeof rollbackSchema>;

const deploymentCheckSchema = z.object({
  /** The hash of the desired deployment. */
  hash: z.string(),
  /** When the check started, in ms since the epoch. */
  at: z.number(),
  /** Why no node could run an image. Persisted, so that the stack stays Failed while the check is repeated. */
  refusal: optional(z.string()),
  /** The service whose image that is. Omitted if the check itself failed, and by skep 0.7. */
  refusedService: optional(z.string()),
  /** True: the refusal is that the stack would start without the data of its Compose project. Omitted by skep 0.9. */
  isEmptyStart: flag,
  /** True: the nodes pulled with the controller's registry login. */
  hasLogin: flag,
  /** True: an operator confirmed the deployment despite the check. */
  isOverridden: flag,
});
export type DeploymentCheck = Stored<typeof deploymentCheckSchema>;

const deploymentAttemptSchema = z.object({
  /** The hash of the desired deployment. */
  hash: z.string(),
  /** What the check found on some of the nodes. */
  warnings: optional(z.array(z.string())),
  /** In an ordered stack: the services to deploy, even if their files did not change. */
  queued: optional(z.array(z.string())),
  /**
   * In an ordered stack: service → its version index before skep submitted it, or 0 if it did not exist. Written first,
   * so any controller can tell from the swarm whether the update arrived.
   */
  submitted: optional(z.record(z.string(), z.number())),
  /** True until skep has seen the last submission end. */
  isSubmitting: flag,
  /** True: the stack had neither services nor data before it, so its waves overlap their monitor periods. */
  isFresh: flag,
});
export type DeploymentAttempt = Stored<typeof deploymentAttemptSchema>;

const failedVersionSchema = z.object({
  hash: z.string(),
  /** Leaves out the values of variables. */
  definition: z.string(),
  /** Written by skep 0.9 only, for a version that it withdrew. */
  inputs: optional(z.string()),
  /** True: an HTTP check failed, and any service with this flag may have been the cause. */
  isSuspect: flag,
});

/** The persisted state of a deployed stack. */
export const stackRecordSchema = z.object({
  /** The hash of the desired deployment that was deployed last. Empty before the first, and while `attempt` is submitted. */
  hash: z.string(),
  /** When that hash was deployed, in ms since the epoch. */
  at: z.number(),
  commit: z.string().nullable(),
  /** Service → the hash of its spec as Docker stored it. A later difference is drift. */
  services: z.record(z.string(), z.string()),
  /** Keyed by service. Missing where only an earlier version of skep, which did not verify, deployed the service. */
  verified: optional(z.record(z.string(), verifiedServiceSchema)),
  /** Service that differs from its files → the number of consecutive deployments that failed to correct it. */
  mismatches: optional(z.record(z.string(), z.int())),
  /** True: all services were healthy, and what the stack no longer needs was removed. */
  isClean: z.boolean(),
  /** When the services received the registry login without a deployment, if they have since the last one. */
  loginAt: optional(z.number()),
  /**
   * Service → why Docker rolled it back from `hash`. Persisted because Docker discards the reason on the next update.
   */
  rolledBack: optional(z.record(z.string(), z.string())),
  /** The time of the last `skep retry` that found the stack healthy, if any. */
  askedAt: optional(z.number()),
  /** With `images: Follow`: image → the digest that was deployed last. */
  images: optional(z.record(z.string(), z.string())),
  /** Warnings that docker printed during the deployment. */
  notices: optional(z.array(z.string())),
  /** The digests of the holds, and the keys of the findings about data, that an operator has confirmed. */
  allowed: optional(z.array(z.string())),
  /** The hash of the desired deployment to which `allowed` applies. Omitted by skep 0.8. */
  allowedFor: optional(z.string()),
  /** True: changed files have ended a rollback, and have not changed any service yet. */
  wasRolledBack: flag,
  /** Written by skep 0.7 only: an operator agreed that the deployment in progress leaves data behind. */
  agreed: optional(z.string()),
  /** The latest deployment. Omitted by skep 0.7, which reads its phase from `hash`, `attempt` and `isClean`. */
  deployment: optional(deploymentRecordSchema),
  /** The check of files that are not deployed yet. */
  check: optional(deploymentCheckSchema),
  /** The deployment in progress, once it has passed its checks. */
  attempt: optional(deploymentAttemptSchema),
  /** The last deployments that became healthy, newest first. */
  releases: optional(z.array(releaseSchema)),
  /** The releases before those, with only their differences. `without`: the services that only the next newer one has. */
  olderReleases: optional(z.array(releaseSchema.extend({ without: z.array(z.string()) }))),
  /** Built image of the releases that left the list last → when its release was superseded, in ms since the epoch. */
  droppedImages: optional(z.record(z.string(), z.number())),
  rollback: optional(rollbackSchema),
  /** The last rollback intent that skep has handled, and why it refused it, if it did. */
  rollbackRequest: optional(z.object({ id: z.string(), refusal: optional(z.string()) })),
  /** Service → a version that failed and was rolled back. */
  failedVersions: optional(z.record(z.string(), failedVersionSchema)),
  /** Worker whose exits with 0 are no failure → the last version that has shown this. */
  recycling: optional(z.record(z.string(), z.string())),
  /** One-shot job → its last run. */
  jobRuns: optional(z.record(z.string(), jobRunSchema)),
  /** Service → its last backup before a job. */
  jobBackups: optional(z.record(z.string(), jobBackupSchema)),
});
export type StackRecord = Stored<typeof stackRecordSchema>;
