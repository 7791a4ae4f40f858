import { z } from 'zod';
import { JOB_STATES } from '../jobs/job.ts';
import { time } from './time.ts';

/** The status of a scheduled job. */
export const jobSchema = z.strictObject({
  service: z.string().describe('As Docker names it'),
  schedule: z.string().describe('When it runs, as its label says'),
  state: z.enum(JOB_STATES).describe('How its last run fares, in one word'),
  because: z.string().describe('Why, and what to do; empty: all is well'),
  last: z
    .strictObject({ at: time('For which time it was'), endedAt: time('When it ended') })
    .nullable()
    .describe('The last run that ended; null: none did'),
  nextAt: time('When the next one begins').nullable().describe('Null: never, or not known'),
});
