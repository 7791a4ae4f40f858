import { z } from 'zod';
import { time } from './time.ts';

/** Recent and upcoming activity, which shows that a healthy cluster is being maintained. */

/** The number of recent actions shown. */
export const MAX_RECENT_ACTIONS = 3;

export const doneSchema = z.strictObject({
  at: time('When'),
  what: z.string().describe('What skep did, e.g. `restarted m2`'),
  why: z.string().describe('What it was for, or why it failed; empty: `what` says enough'),
  request: z
    .enum(['Move', 'Restore'])
    .optional()
    .describe('What a person had asked for by a command; missing: skep did it by itself'),
  others: z.int().optional().describe('How many of the same it did right before; missing: none'),
});

export const upcomingSchema = z.strictObject({
  kind: z
    .enum(['WindowOpens', 'WindowCloses', 'Backup', 'Job'])
    .describe('A maintenance window opens or closes, or the backups of services or a job begin'),
  at: time('When'),
  job: z.string().optional().describe('The service, with Job'),
});
