import { z } from 'zod';
import { JOB_STATES } from '../jobs/job.ts';
import { diagnosisFields } from './next-steps-schema.ts';
import { time } from './time.ts';

/** The status of a scheduled job. */
export const jobSchema = z.strictObject({
  service: z.string().describe('The Docker service name'),
  schedule: z.string().describe('The schedule, from the service label'),
  state: z.enum(JOB_STATES).describe('State of the last run'),
  because: z.string().describe('The cause of a problem and what to do about it. Empty if there is no problem'),
  ...diagnosisFields,
  skipped: z.string().optional().describe('For the state Missed: which runs were skipped, and why'),
  last: z
    .strictObject({ at: time('Scheduled time of the run'), endedAt: time('When the run finished') })
    .nullable()
    .describe('The last finished run; if null: none'),
  nextAt: time('When the next run starts').nullable().describe('Null: never, or not known'),
});
