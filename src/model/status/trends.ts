import { z } from 'zod';
import { deployedServicesSchema } from './deployment-status.ts';
import { isDirtyField } from './source-status.ts';
import { time } from './time.ts';

/** The recent past, for the web UI's timeline and charts. It is part of the status, so it survives a failover. */

export const MAX_DEPLOYMENTS = 20;
export const MAX_BACKUPS_PER_SERVICE = 30;
export const TASK_HISTORY_MS = 24 * 3_600_000;

export const deploymentSchema = z.strictObject({
  stack: z.string().describe('The stack'),
  hash: z.string().describe('Hash of the files that were deployed'),
  startedAt: time('When skep started the deployment'),
  endedAt: time('When skep observed the result; if absent: in progress').optional(),
  result: z
    .enum(['Deploying', 'Succeeded', 'Failed', 'RolledBack', 'Superseded', 'Unknown'])
    .describe(
      'Succeeded: the stack was observed healthy, and did not crash soon afterwards. Superseded: its files changed before there was a result. Unknown: it was healthy, but an outage kept skep from watching it',
    ),
  isHeld: z.literal(true).optional().describe('Present only if the result is Failed because skep held the deployment'),
  summary: z.string().describe('What was deployed, and why; never the values of variables'),
  services: deployedServicesSchema,
  message: z.string().optional().describe('Why it failed or was rolled back'),
  cause: z.string().optional().describe('`message` without its advice; if absent: no message, or written by skep 0.7'),
  commit: z.string().optional().describe("The last commit to the stack's files; if absent: not caused by a commit"),
  author: z.string().optional().describe('The commit author'),
  subject: z.string().optional().describe('The commit subject'),
  isDirty: isDirtyField,
  releasedBy: z.string().optional().describe('Who ran skep deploy; if absent: the stack has no release'),
});
export type ReportedDeployment = z.output<typeof deploymentSchema>;

const taskSampleSchema = z.strictObject({
  at: time('Start of the interval: a minute in the last hour, and 15 minutes before that'),
  running: z.int().nullable().describe('Running tasks, without jobs, until the next sample; if null: not observed'),
  desired: z.int().describe('Desired tasks until the next sample, without those that an update is still starting'),
  missing: z.int().optional().describe('The most tasks that were missing during the interval; if absent: none'),
  lowest: z.int().optional().describe('Running tasks at that moment; if absent: none were missing'),
  restarts: z.int().optional().describe('Tasks that Docker replaced outside an update; if absent: none'),
});
export type TaskSample = z.output<typeof taskSampleSchema>;

export const taskHistorySchema = z.strictObject({
  samples: z.array(taskSampleSchema).describe('Intervals of the last day in which something changed, oldest first'),
  restarts: z
    .array(
      z.strictObject({
        service: z.string().describe('The Docker service name'),
        count: z.int().describe('Observed restarts since the last full day without any'),
        lastAt: time('When the last restart was observed'),
      }),
    )
    .describe('Services with a restart in the last day'),
});
export type TaskHistory = z.output<typeof taskHistorySchema>;

export const backupRunSchema = z.strictObject({
  service: z.string().describe('The Docker service name'),
  at: time('When the backup started'),
  bytes: z.int().describe('Its size before compression'),
  durationMs: z.int().optional().describe('How long it took, ms; if absent: unknown'),
});
export type BackupRun = z.output<typeof backupRunSchema>;
