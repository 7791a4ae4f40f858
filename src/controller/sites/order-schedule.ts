/** When a certificate may be ordered. Pure. Times are in ms since the epoch. */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** Every order counts for this long, whatever its result: one that seemed to fail may have been issued. */
export const ORDER_HISTORY_MS = 14 * 24 * HOUR_MS;

/**
 * The pause after the first, second, … order for a host. Let's Encrypt allows five failed validations of a host in an hour,
 * and five certificates for it, and then one more every 34 hours.
 */
const PAUSES_MS = [MINUTE_MS, 10 * MINUTE_MS, HOUR_MS, 6 * HOUR_MS];
const LONGEST_PAUSE_MS = 36 * HOUR_MS;
const MAX_ORDERS_PER_HOUR = 4;

interface Order {
  readonly at: number;
  readonly notBefore?: number | undefined;
}

/** The share of a certificate's lifetime that remains at each stage of its renewal. */
const REMAINING = {
  /** The rest is left to notice and repair a renewal that fails. */
  due: 1 / 3,
  /** Neither a maintenance window nor a failing check before the order delays it any longer. */
  urgent: 1 / 6,
} as const;

export const renewalTimeOf = (
  { validFrom, validTo }: { readonly validFrom: number; readonly validTo: number },
  stage: keyof typeof REMAINING,
): number => validTo - (validTo - validFrom) * REMAINING[stage];

/** @param retriedAt when an operator last ran `skep retry`, which skips the pause, but not the hourly limit */
export function nextOrderTime(orders: readonly Order[], now: number, retriedAt = 0): number {
  const recent = orders.filter(({ at }) => now - at < ORDER_HISTORY_MS).sort((a, b) => b.at - a.at);
  const [last] = recent;
  if (!last) return 0;
  const paused = last.at + (PAUSES_MS[recent.length - 1] ?? LONGEST_PAUSE_MS);
  const limited = (recent[MAX_ORDERS_PER_HOUR - 1]?.at ?? 0) + HOUR_MS;
  return Math.max(retriedAt > last.at ? last.at + MINUTE_MS : paused, limited, last.notBefore ?? 0);
}
