import type { HostCondition } from './hosts/host-conditions.ts';
import type { Restart } from './restart-record.ts';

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
