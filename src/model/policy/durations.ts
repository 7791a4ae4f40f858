import { z } from 'zod';
import { optional, type Stored } from '../stored.ts';

const durationSchema = z.object({
  /** Moving average, ms. */
  ms: z.number(),
  /** The number of samples. */
  count: z.int(),
});
type Duration = Stored<typeof durationSchema>;

/** Measured step durations in this cluster. Stored on the record for plan estimates. */
export const durationsSchema = z.object({
  /** From the request for a machine until its node is admitted. */
  startup: optional(durationSchema),
  /** From the beginning of a drain until the machine is removed. */
  drain: optional(durationSchema),
});
export type Durations = Stored<typeof durationsSchema>;

export interface DurationSample {
  readonly kind: keyof Durations;
  readonly ms: number;
}

/** The approximate number of samples in the moving average: about the size of a pool. */
const AVERAGE_WINDOW = 10;

/** Adds the samples to the averages. */
export function durationsAfter(durations: Durations, samples: readonly DurationSample[]): Durations {
  const after: Partial<Record<DurationSample['kind'], Duration>> = { ...durations };
  for (const { kind, ms } of samples) {
    const { ms: average, count } = after[kind] ?? { ms: 0, count: 0 };
    after[kind] = { ms: Math.round(average + (ms - average) / Math.min(count + 1, AVERAGE_WINDOW)), count: count + 1 };
  }
  return after;
}
