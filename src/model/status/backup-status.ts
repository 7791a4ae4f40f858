import { z } from 'zod';
import { BACKUP_STATES, BACKUP_WARNINGS } from '../data/backups.ts';
import { BACKUP_METHODS } from '../data/snapshot.ts';
import { diagnosisFields, nextStepsSchema } from './next-steps-schema.ts';
import { time } from './time.ts';

const snapshotSchema = () =>
  z.strictObject({
    id: z.string().describe('The restic snapshot ID'),
    at: time('When the backup started'),
    bytes: z.int().describe('Its size before compression'),
    way: z.enum(BACKUP_METHODS).describe('The backup method'),
  });

/** The backup status of one service. */
export const backupSchema = z.strictObject({
  service: z.string().describe('The Docker service name'),
  way: z.enum(BACKUP_METHODS).optional().describe('Backup method: how its data is copied; if absent: not specified'),
  state: z.enum(BACKUP_STATES).describe('Backup state: see docs/guides/backups.md'),
  because: z.string().describe('The cause of a problem and what to do about it. Empty if there is no problem'),
  ...diagnosisFields,
  lastGoodAt: time('When the last good backup started').nullable().describe('Null: there is none'),
  bytes: z.int().nullable().describe('Size of the last good backup; if null: there is none'),
  restore: z
    .strictObject({
      at: time('When'),
      of: z.enum(['rows', 'files']).describe('What was counted'),
      count: z.int().describe('The count'),
    })
    .optional()
    .describe('The last restore test; if absent: never tested'),
  restoreTestFailed: z
    .string()
    .optional()
    .describe('Why the latest restore test failed; if absent: it passed, or none ran'),
  restorable: z
    .array(z.string())
    .optional()
    .describe('Start times of the latest backups available to skep restore, newest first; if absent: none'),
  restored: time('Start time of the most recently restored backup; if absent: none').optional(),
  undoImage: z
    .string()
    .optional()
    .describe('After a change of the major version: the image that skep restore --undo returns to'),
  replacedAt: time('When a restore, an undo or an upgrade last replaced the data; if absent: unknown').optional(),
  upgrade: z
    .strictObject({
      state: z.enum(['Running', 'Succeeded', 'Failed']).describe('Succeeded: the new version was seen running'),
      at: time('When it started, or when it ended'),
      message: z.string().describe('The versions, and then the result, the downtime and the replaced data'),
    })
    .optional()
    .describe('The running or last major upgrade of PostgreSQL; if absent: none'),
  snapshot: snapshotSchema().optional().describe('The last good backup; if absent: none is known'),
  notRestored: snapshotSchema()
    .optional()
    .describe('The backup of data that the service started without. If present, skep restore uses it by default'),
  renamedFrom: z
    .string()
    .optional()
    .describe('While the service awaits a restore: its name before its stack was renamed, whose backups are offered'),
  node: z.string().optional().describe('The node that holds the data of the service; if absent: unknown'),
  restoreTo: z
    .string()
    .optional()
    .describe('The node that skep restore uses by default; if absent: no suitable node is available'),
  sharedWith: z
    .array(z.string())
    .optional()
    .describe('Other services that use the same volumes, and stop during a restore; if absent: none'),
  warnings: z
    .array(
      z.strictObject({
        reason: z.enum(BACKUP_WARNINGS).describe('See docs/guides/backups.md'),
        message: z.string().describe('What was observed, and what to do'),
        cause: z.string().optional().describe('`message` without its advice; if absent: see `message`'),
        nextSteps: nextStepsSchema,
      }),
    )
    .optional()
    .describe('Reasons to doubt these backups; if absent: none'),
});

/** A backup or restore that an operator requested. */
export const backupRequestSchema = z.strictObject({
  id: z.string().describe('Identifies the request'),
  kind: z.enum(['Backup', 'Restore', 'Undo', 'StartEmpty']).describe('What was requested'),
  service: z.string().describe('The Docker service name'),
  requestedAt: time('When the request was made'),
  state: z.enum(['Queued', 'Running', 'Succeeded', 'Failed']).describe('Succeeded: the result was observed'),
  message: z.string().describe('What the request waits for, its current phase, or its outcome'),
});
