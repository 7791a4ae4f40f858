import { z } from 'zod';
import { CAUSE_REASONS } from '../service/diagnosis.ts';
import { isDirtyField } from './source-status.ts';
import { time } from './time.ts';

const causeSchema = z.strictObject({
  reason: z.enum(CAUSE_REASONS).describe('Machine-readable cause: see docs/guides/services.md'),
  message: z.string().describe('What was observed; never log text'),
  nextStep: z.string().describe('What to do about it'),
  command: z.string().optional().describe('The command in `nextStep`; if absent: it has none'),
});

export const serviceStatusSchema = z.strictObject({
  name: z.string().describe('As in `docker service ls`'),
  image: z.string().optional().describe('Without its digest; if absent: not known'),
  runningImages: z
    .array(z.string())
    .optional()
    .describe('The images of its running tasks; if absent: they all have `image`'),
  running: z.int().describe('Running tasks'),
  declared: z.int().nullable().describe('Desired tasks; if null: one per node'),
  stack: z.string().optional().describe('Its stack; if absent: none'),
  job: z.literal(true).optional().describe('Present only for jobs'),
  isCompleted: z.literal(true).optional().describe('Present only for a one-shot job that has completed'),
  update: z
    .enum(['updating', 'paused', 'rolled-back'])
    .optional()
    .describe("The state of Docker's last update; if absent: finished"),
  cause: causeSchema.optional().describe('Why its tasks fail or cannot be scheduled; if absent: none is known'),
  isHanging: z.literal(true).optional().describe('Present only if a task runs although its health check keeps failing'),
  blockedBy: z
    .string()
    .optional()
    .describe('A service that this failing one needs, and that is down or hangs; if absent: none'),
  downSince: time(
    'Since when no task has run during an update; if absent: a task runs, or there is no update',
  ).optional(),
  startingSince: time(
    'Since when its tasks have been starting after planned downtime; if absent: they are not',
  ).optional(),
  downtime: z
    .enum(['planned', 'overdue'])
    .optional()
    .describe('planned: skep stopped tasks for maintenance. overdue: `downSince` is older than the alert delay'),
});
export type ServiceStatus = z.output<typeof serviceStatusSchema>;

const serviceChangeSchema = z.strictObject({
  at: time('When skep started to deploy the change'),
  hash: z.string().describe("Hash of the service's files after the change"),
  commit: z
    .string()
    .nullable()
    .describe("The last commit to the stack's files at that time; if null: not a Git checkout, or not committed"),
  author: z.string().optional().describe('The commit author'),
  subject: z.string().optional().describe('The commit subject'),
  isDirty: isDirtyField,
  summary: z.string().describe('The changed fields, with the values of only image and replicas'),
});
export type ServiceChange = z.output<typeof serviceChangeSchema>;

/** A service as the compose files of a stack declare it. */
export const declaredServiceSchema = z.strictObject({
  name: z.string().describe('As in `docker service ls`'),
  image: z.string().optional().describe('The declared image; if absent: none'),
  change: serviceChangeSchema.optional().describe('The last change that skep deployed; if absent: unknown'),
});
export type DeclaredService = z.output<typeof declaredServiceSchema>;
