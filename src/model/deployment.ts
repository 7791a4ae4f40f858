import { z } from 'zod';
import { flag, optional, type Stored } from './stored.ts';

/** The persisted state of the deployment of one version of a stack. Times are in ms since the epoch. */

/**
 * - `check`: no service has been changed yet.
 * - `submit`: skep sends services to Docker, in waves if the stack is ordered. A retry or a drift correction returns here.
 * - `settle`: skep waits until the stack is healthy.
 * - `watch`: the stack has been healthy, but a failure still counts against the deployment.
 * - `done`: it no longer does.
 */
export const DEPLOYMENT_PHASES = ['check', 'submit', 'settle', 'watch', 'done'] as const;

/** The length of the phase `watch`, unless the stack's entry sets it. */
export const DEFAULT_WATCH = '5m';

/** `UpdateStopped`: Docker paused the update, or rolled it back. */
export const FAILURE_REASONS = ['UpdateStopped', 'JobFailed', 'Timeout', 'Crashed', 'CheckFailed'] as const;
export type FailureReason = (typeof FAILURE_REASONS)[number];

export const JOB_RESULTS = ['running', 'complete', 'failed'] as const;

/** `Unknown`: the stack became healthy, but an outage kept skep from completing the watch. */
export const DEPLOYMENT_RESULTS = ['Succeeded', 'Failed', 'RolledBack', 'Unknown'] as const;

/** A route's host and path → the Docker service and the port to which it led. */
const routesSchema = z.record(z.string(), z.object({ service: z.string(), port: z.int() }));

const serviceChangeSchema = z.object({
  /** True: the service did not exist before. */
  isNew: flag,
  /** Omitted unless the image of an existing service changes. */
  image: optional(z.object({ from: z.string(), to: z.string() })),
  /** True: the deployment leaves the service's image as it is. Omitted by skep 0.12. */
  keepsImage: flag,
  /** Set if the deployment lowers a long-running service to no replicas, or gives such a service replicas again. */
  scaling: optional(z.enum(['stop', 'start'])),
  /** HTTP check → when it got a server error before the service's update. Dropped if it passes before the deployment fails. */
  earlierErrors: optional(z.record(z.string(), z.number())),
  /** In edition 2: the hash of the version that the service's tasks had before this deployment submitted it, if known. */
  serving: optional(z.string()),
  /** What a withdrawal needs to know about that version. Omitted by skep 0.9. */
  servingState: optional(
    z.object({
      /** With its digest, if it has one. */
      image: optional(z.string()),
      replicas: optional(z.int()),
      /** The host name of its permanent pin. */
      pinnedNode: optional(z.string()),
      routes: optional(routesSchema),
      /** True: it ran all its tasks until the submission, with the same mounts as the new version. */
      mayRestart: flag,
    }),
  ),
  /** In edition 2: its routes with this deployment's version, which may never belong to a release. */
  routes: optional(routesSchema),
  /** The end of the watch, while the service would return to `serving` if it kept crashing. */
  withdrawableUntil: optional(z.number()),
  /** Set if this deployment only continues the watch of an earlier one: the time from which crashes count. */
  inheritedFrom: optional(z.number()),
  /** Written before skep returns the service to `serving`. It counts only while the service has that version. */
  withdrawal: optional(z.object({ at: z.number(), why: z.string() })),
  /** Set once Docker has this version of a one-shot job. */
  job: optional(z.enum(JOB_RESULTS)),
  /** The evidence against the service, and when skep first saw it. It is provisional until the deployment has a `failure`. */
  failure: optional(
    z.object({
      reason: z.enum(FAILURE_REASONS),
      at: z.number(),
      /** True: an HTTP check has failed the deployment, but it does not point at this service. */
      isBystander: flag,
      /** Describes the errors of an HTTP check for which the service is to be withdrawn. */
      serverErrors: optional(z.string()),
    }),
  ),
  /** The last outage of something that the service needs. Its failures until the end of it prove nothing. */
  outage: optional(z.object({ cause: z.string(), endedAt: optional(z.number()) })),
});
export type ServiceChangeRecord = Stored<typeof serviceChangeSchema>;
export type Withdrawal = NonNullable<ServiceChangeRecord['withdrawal']>;

export const deploymentRecordSchema = z.object({
  /** The hash of the desired deployment. */
  hash: z.string(),
  phase: z.enum(DEPLOYMENT_PHASES),
  startedAt: z.number(),
  /** The services that differ from what ran before, or from the last healthy deployment. */
  services: z.record(z.string(), serviceChangeSchema),
  /** The ID of each node that was down during the deployment → when it returned, or null. */
  downNodes: optional(z.record(z.string(), z.number().nullable())),
  /** The HTTP checks that passed before the first service was changed. */
  passingChecks: optional(z.array(z.string())),
  /** How the changed services failed, without advice. Omitted unless the evidence points at the deployment. */
  failure: optional(z.string()),
  /** Omitted while it is open. */
  result: optional(z.enum(DEPLOYMENT_RESULTS)),
});
export type DeploymentRecord = Stored<typeof deploymentRecordSchema>;

export const isInherited = (change: ServiceChangeRecord | undefined): boolean => change?.inheritedFrom !== undefined;

/** Whether the deployment itself changes the service. */
export const isChangedBy = ({ services }: DeploymentRecord, name: string): boolean =>
  name in services && !isInherited(services[name]);

/** The deployment with the entry of each changed service replaced by the result of `map`. */
export function mapChanges(
  deployment: DeploymentRecord,
  map: (change: ServiceChangeRecord, name: string) => ServiceChangeRecord,
): DeploymentRecord {
  const services = Object.entries(deployment.services).map(([name, change]) => [name, map(change, name)] as const);
  return { ...deployment, services: Object.fromEntries(services) };
}
