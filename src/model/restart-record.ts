import { z } from 'zod';
import type { MachineId } from './ids.ts';
import { branded, flag, optional, type Stored } from './stored.ts';

/** The last reboot that skep scheduled for a server. Stored on the record, so any controller can continue it. */
export const restartSchema = z.object({
  machine: branded<MachineId>(),
  /** Human-readable. */
  why: z.string(),
  /**
   * `drains`: the server is being drained. `restarts`: the reboot was requested, or is about to be. `over`: the server
   * is back up.
   */
  state: z.enum(['drains', 'restarts', 'over']),
  /** When the state was entered, in ms since the epoch. During the reboot, this also identifies it. */
  at: z.number(),
  /** True if an operator requested the reboot. Omitted if the server needed it. */
  isAsked: flag,
  /** Why the server needed a reboot, as in `HostCondition.what`. Omitted if it did not, or the reason is unknown. */
  needed: optional(z.string()),
});
export type Restart = Stored<typeof restartSchema>;
