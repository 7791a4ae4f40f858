import { z } from 'zod';
import { fileSetHeadSchema } from './file-set.ts';

/** What an installed copy reports about itself, to the other copies and to `skep installed status`. */
export const copyReportSchema = z.object({
  cluster: z.string(),
  machine: z.string(),
  /** The full version, e.g. `0.7.0`. */
  version: z.string(),
  /**
   * - `starting`: has not read the lease yet.
   * - `leader`: holds the lease.
   * - `standby`: follows the leader, or waits for the lease.
   * - `observer`: no copy can lead, e.g. without a quorum. Observes and notifies, but changes nothing.
   * - `excluded`: must not lead, because it was declared lost or is outdated.
   */
  role: z.enum(['starting', 'leader', 'standby', 'observer', 'excluded']),
  /** The manager whose copy holds the lease. Null if there is none, or this copy cannot tell. */
  leader: z.string().nullable(),
  /** The highest term that this copy has seen. */
  term: z.int(),
  uptimeMs: z.number(),
  /** The file set in effect on this copy. */
  files: fileSetHeadSchema.nullable(),
  /** The registered copies, as this copy last read them. */
  copies: z.array(z.object({ machine: z.string(), version: z.string() })),
  /** The minor version that the cluster record is written for. An older skep cannot lead. */
  writer: z.string().nullable(),
  /** Why this copy cannot lead now, or null if it can. */
  problem: z.string().nullable(),
  /** Why this copy cannot write its state. Omitted if it can. */
  diskProblem: z.exactOptional(z.string()),
});
export type CopyReport = Readonly<z.infer<typeof copyReportSchema>>;
