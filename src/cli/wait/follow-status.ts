import type { StatusFile } from '../../model/status/status.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

/** Status files change at most a few times a second. */
const POLL_MS = 250;

/** How long the controller may be down before a command stops waiting: enough for a restart or a failover. */
export const CONTROLLER_GRACE_MS = 20_000;

interface Following {
  readonly cluster: string;
  readonly statusDir: string;
  /** Omitted: no limit. */
  readonly timeoutMs?: number | undefined;
  /** How long to wait without a controller. Omitted: no limit. */
  readonly graceMs?: number;
  /** Called once for each outage of the controller, including one that began before the command. */
  readonly onNoController?: (file: StatusFile | null) => void | Promise<void>;
}

type Outcome<T> =
  { readonly end: 'done'; readonly value: T } | { readonly end: 'interrupted' | 'noController' | 'timeout' };

/**
 * Reads a cluster's status until `check` returns a value other than undefined. The status is checked once more after an
 * interrupt or a timeout, so a result is never missed.
 */
export async function followStatus<T>(
  { cluster, statusDir, timeoutMs = Infinity, graceMs = Infinity, onNoController }: Following,
  { clock, signal }: CliContext,
  check: (file: StatusFile | null) => T | undefined,
): Promise<Outcome<T>> {
  const deadline = clock.monotonic() + timeoutMs;
  let downSince: number | null = null;
  for (;;) {
    const file = await readStatus(statusDir, cluster);
    const value = check(file);
    if (value !== undefined) return { end: 'done', value };
    if (signal.aborted) return { end: 'interrupted' };
    if (isAlive(await readController(statusDir), clock.now())) downSince = null;
    else if (downSince === null) {
      downSince = clock.monotonic();
      await onNoController?.(file);
    }
    if (downSince !== null && clock.monotonic() - downSince >= graceMs) return { end: 'noController' };
    if (clock.monotonic() >= deadline) return { end: 'timeout' };
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
}
