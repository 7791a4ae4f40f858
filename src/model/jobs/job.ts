import { z } from 'zod';
import type { StoredDiagnosis } from '../diagnosis.ts';

/** The persisted state of a scheduled job. Times are in ms since the epoch. */

const runSchema = z.object({
  /** The scheduled time. */
  due: z.number(),
  /** When skep decided to start the run. */
  at: z.number(),
  /** True once the run was observed on the service. It is never started again after that. */
  hasBegun: z.exactOptional(z.literal(true)),
});

export const jobRecordSchema = z.object({
  /** The schedule from the labels. A changed schedule applies from when it is observed. */
  schedule: z.string(),
  /** All scheduled times up to this one have been handled. */
  until: z.number(),
  /** The pending or current run. Persisted before it starts. */
  run: z.exactOptional(runSchema),
  /** The last finished run. `why` is set if it failed. */
  last: z.exactOptional(z.object({ due: z.number(), endedAt: z.number(), why: z.exactOptional(z.string()) })),
  /** True if the last run was started outside skep. */
  byOthers: z.exactOptional(z.literal(true)),
  /** Runs skipped since then: their count, the last one's scheduled time, and the reason. */
  missed: z.exactOptional(z.object({ count: z.int(), due: z.number(), why: z.string() })),
});

export type JobRecord = Readonly<z.output<typeof jobRecordSchema>>;

export const JOB_STATES = ['Waiting', 'Running', 'Done', 'Failed', 'Missed'] as const;

/** A scheduled job's state, as evaluated by the planner. */
export interface JobState extends StoredDiagnosis {
  readonly service: string;
  readonly schedule: string;
  readonly state: (typeof JOB_STATES)[number];
  /** The reason and remediation. Empty if healthy. */
  readonly because: string;
  /** For the state `Missed`: `because` without the remediation. */
  readonly skipped?: string;
  /** The last finished run. Null if skep observed none. */
  readonly last: { readonly due: number; readonly endedAt: number } | null;
  /** Null if there is no next run, or it is unknown. */
  readonly next: number | null;
}
