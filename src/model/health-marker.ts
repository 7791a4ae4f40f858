import { z } from 'zod';
import type { MachineId } from './ids.ts';
import { branded, type Stored } from './stored.ts';

/**
 * Self-healing state that neither the machine nor the swarm can provide. Stored on the record, so it survives
 * controller restarts.
 */
export const healthMarkerSchema = z.object({
  /**
   * What `at` marks. `bad`: the machine became unhealthy. `start`: skep started it. `startup`: skep gave up on it
   * because it never joined.
   */
  kind: z.enum(['bad', 'start', 'startup']),
  machine: branded<MachineId>(),
  pool: z.string(),
  /** ms since the epoch. */
  at: z.number(),
});
export type HealthMarker = Stored<typeof healthMarkerSchema>;
