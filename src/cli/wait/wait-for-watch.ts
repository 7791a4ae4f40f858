import { badInput, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { evaluateWatch, type WatchResult } from '../../operations/wait/evaluate-watch.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { createProgressFilter } from './progress-filter.ts';
import { printTimed, type WaitOptions } from './wait-for.ts';

/** A watch lasts minutes. */
const POLL_MS = 2_000;

/**
 * Waits until the controller has finished watching a deployment, and returns the exit code. The watch itself does not
 * count toward the timeout.
 * @param deployment as `STACK@HASH`
 */
export async function waitForWatch(
  cluster: string,
  deployment: string,
  { statusDir, timeoutMs }: Pick<WaitOptions, 'statusDir' | 'timeoutMs'>,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  const [, stack, hash] = /^([^@]+)@([\da-f]{16})$/.exec(deployment) ?? [];
  if (!stack || !hash)
    throw badInput(`--stack ${deployment}: expected STACK@HASH, with the whole deployment.hash of the stack's status`);
  const shouldPrint = createProgressFilter();
  for (let remainingMs = timeoutMs; !signal.aborted;) {
    const polledAt = clock.monotonic();
    const file = await readStatus(statusDir, cluster);
    const reported = file && evaluateWatch(file.status, stack, hash);
    const isCurrent = reported?.kind === 'failed' || isAlive(await readController(statusDir), clock.now());
    const { kind, message }: WatchResult =
      reported && isCurrent ? reported : { kind: 'unknown', message: `no running controller reports ${cluster}` };
    const isTimeout = kind === 'unknown' && remainingMs <= 0;
    const line = isTimeout ? `no result after ${describeDuration(timeoutMs)}: ${message}` : message;
    if (shouldPrint(line, polledAt)) printTimed(stack, line, context);
    if (kind === 'passed') return EXIT.success;
    if (kind === 'failed' || isTimeout) break;
    await clock.sleep(POLL_MS, signal).catch(() => {});
    if (kind === 'unknown') remainingMs -= clock.monotonic() - polledAt;
  }
  return EXIT.failure;
}
