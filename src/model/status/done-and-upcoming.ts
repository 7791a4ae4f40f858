import { z } from 'zod';
import { time } from './time.ts';

/** Recent and upcoming activity, which shows that a healthy cluster is being maintained. */

/** The number of recent actions shown. */
export const MAX_RECENT_ACTIONS = 3;

export const doneSchema = z.strictObject({
  at: time('When'),
  what: z.string().describe('What skep did, e.g. `restarted m2`'),
  why: z.string().describe('Purpose of the action, or why it failed; if empty: `what` is sufficient'),
  request: z
    .enum(['Move', 'Restore', 'Upgrade'])
    .optional()
    .describe('The operator request behind the action; if absent: it was automatic'),
  others: z.int().optional().describe('Number of similar actions directly before; if absent: none'),
});

export const upcomingSchema = z.strictObject({
  kind: z
    .enum(['WindowOpens', 'WindowCloses', 'Backup', 'Job'])
    .describe('A maintenance window opens or closes, or service backups or a job start'),
  at: time('When'),
  job: z.string().optional().describe('The service, if kind is Job'),
});
