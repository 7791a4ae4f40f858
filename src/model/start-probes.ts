import { z } from 'zod';

/**
 * The services whose health check has a start interval, by their key in the Compose file. A listed service gets the
 * `start_interval` of its file, and the values here for whatever its file does not set. `skep deploy` changes an item only
 * when that service restarts anyway, so neither a new skep nor a new Docker changes a translation.
 */
export const startProbesSchema = z.record(
  z.string(),
  z.object({ intervalMs: z.number().positive().optional(), periodMs: z.number().positive().optional() }),
);
export type StartProbes = Readonly<z.infer<typeof startProbesSchema>>;
export type StartProbe = StartProbes[string];

/** The first major version of Docker, both engine and client, that has `start_interval`. */
export const START_INTERVAL_MAJOR = 25;
