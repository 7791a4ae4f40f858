import { z } from 'zod';
import { time } from '../status/time.ts';
import { optional, type Stored } from '../stored.ts';

/** The runs of a stack's one-shot jobs, and operators' requests to run a completed one again. */

const RERUN_STATES = ['Queued', 'Running', 'Completed', 'Failed', 'Refused'] as const;

export const jobRunSchema = z.object({
  /** The hash of the job's version. */
  hash: z.string(),
  /** When skep first saw that its last run had completed, in ms since the epoch. Omitted if it has not. */
  completedAt: optional(z.number()),
  /** The last request to run it again. */
  rerun: optional(
    z.object({
      id: z.string(),
      state: z.enum(RERUN_STATES),
      /** The service's version index when the request was accepted. Another one shows that Docker has the request. */
      version: z.number(),
      /** For a Docker job: its iteration at the same time. It overrides `version`, which a Raft election also changes. */
      jobIteration: optional(z.number()),
      /** For a service with `skep.one-shot`, which only a forced update runs: the number of those at the same time. */
      forcedUpdates: optional(z.number()),
      /** Why it was refused, or how it failed. */
      because: optional(z.string()),
    }),
  ),
});
export type JobRun = Stored<typeof jobRunSchema>;

export const jobRunStatusSchema = z.strictObject({
  name: z.string().describe('The Docker service name'),
  hash: z.string().describe("Hash of the job's version"),
  completedAt: time('When its last run completed; if absent: it has not').optional(),
  rerun: z
    .strictObject({
      id: z.string().describe('Identifies the request'),
      state: z.enum(RERUN_STATES).describe('Its progress or result'),
      because: z.string().optional().describe('Why it was refused, or how it failed; if absent: neither'),
    })
    .optional()
    .describe('The last `skep retry --job` for it; if absent: none'),
});
export type JobRunStatus = z.output<typeof jobRunStatusSchema>;
