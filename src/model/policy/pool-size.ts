import { z } from 'zod';

/** The persisted state of an autoscaled worker pool. Written only when `count`, `most` or `short` changes. */
export const poolSizeSchema = z.object({
  /** The current target number of nodes. */
  count: z.int(),
  /** The peak number of nodes needed since `since`. */
  most: z.int(),
  /** ms since the epoch. */
  since: z.number(),
  /** When tasks started waiting for requested machines that have not been created, in ms since the epoch. */
  short: z.exactOptional(z.number()),
  /** The capacity of one node, for use while the pool is empty. */
  node: z.exactOptional(
    z.object({
      machineHash: z.string(),
      resources: z.object({ nanoCpus: z.number(), memoryBytes: z.number() }),
      platform: z.object({ os: z.string(), arch: z.string() }),
    }),
  ),
});
export type PoolSize = z.output<typeof poolSizeSchema>;
/** Keyed by pool name. */
export type PoolSizes = Readonly<Record<string, PoolSize>>;
