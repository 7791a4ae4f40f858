import type { Clock } from '../base/clock.ts';
import { fail, ok, type Result } from '../base/result.ts';
import { formatUtcTime } from '../model/iso-time.ts';
import type { Problem } from '../model/problem.ts';
import type { Step } from '../model/step.ts';
import type { Provider } from '../providers/provider.ts';
import type { DataRef } from '../providers/service-data.ts';

/** How often a stopped service's container is checked while it delays the service's start. */
const EXIT_POLL_MS = 1_000;
/** Docker's default `stop_grace_period`. */
const DEFAULT_GRACE_MS = 10_000;
/** Time for the stop to reach the node, and for a killed process to exit. */
const EXIT_MARGIN_MS = 30_000;

/**
 * Fails while the old container of a stopped service may still run on the node where the step would start a new one. If
 * that engine does not respond, the container counts as running until Docker must have killed it.
 */
export async function checkExit(
  { service, name, afterExitOn: machine, stoppedAt = 0 }: Extract<Step, { kind: 'place-service' }>,
  { data }: Provider,
  ref: DataRef,
  clock: Clock,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const running = machine && (await data?.runsService?.(ref, machine, service, signal));
  if (!running || (running.ok && !running.value)) return ok(undefined);
  const waiting = (what: string) => fail({ kind: 'throttled', retryAfterMs: EXIT_POLL_MS, what } as const);
  if (running.ok) return waiting(`the previous container of ${name} on ${machine} has not exited yet`);
  const times = await data?.stopTimesOf?.(ref, service, signal);
  if (times && !times.ok) return times;
  const { graceMs = DEFAULT_GRACE_MS, updatedAt = 0 } = times?.value ?? {};
  const now = clock.now();
  // The stop can take effect later than it was recorded. A manager whose clock is far ahead must not keep the service down.
  const exitedAt = Math.max(stoppedAt, updatedAt <= now + EXIT_MARGIN_MS ? updatedAt : 0) + graceMs + EXIT_MARGIN_MS;
  return now >= exitedAt
    ? ok(undefined)
    : waiting(
        `${machine} does not respond, and the previous container of ${name} may run until ${formatUtcTime(exitedAt)}`,
      );
}
