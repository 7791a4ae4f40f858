import { z } from 'zod';
import type { HostCondition } from './hosts/host-conditions.ts';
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

/** How long a reboot request stays valid. Nobody expects a reboot days later. */
export const REBOOT_REQUEST_TTL_MS = 24 * 3_600_000;

/**
 * Within this time after a reboot, the same reason is not considered new, e.g. a file that is recreated on every boot.
 */
const SAME_REASON_WINDOW_MS = 3_600_000;

/** Whether a server still requests a reboot that it has already had. Another would not help. */
export function isRebootFutile({ what, since }: HostCondition, last: Restart | undefined): boolean {
  if (last?.state !== 'over') return false;
  return since === undefined || since < last.at + (what === last.needed ? SAME_REASON_WINDOW_MS : 0);
}
