import { EXIT } from '../../base/exit.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Status files change at most a few times a second. */
const POLL_MS = 250;

interface AwaitedMove {
  readonly name: string;
  readonly service: string;
  /** 0 if the service was already stopped, and so is not expected to run. */
  readonly replicas: number;
  /** When the move was requested, in ms since the epoch. */
  readonly since: number;
  readonly statusDir: string;
  /** The operator has cancelled the move, so success means that the service stays on its node. */
  readonly isCancelled?: boolean;
}

/**
 * Waits until the moving service runs again, and returns the exit code. Prints each change of progress to stderr. The move
 * continues if the command is interrupted.
 */
export async function waitForMove(
  { name, service, replicas, since, statusDir, isCancelled = false }: AwaitedMove,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  let lastProgress = '';
  while (!signal.aborted) {
    const move = (await readStatus(statusDir, name))?.status.move;
    if (move?.service === service && Date.parse(move.askedAt) >= since) {
      const { state, because, from, to, awaySeconds } = move;
      const downtime = awaySeconds === undefined ? '' : ` Downtime: ${awaySeconds} s.`;
      if (state === 'Moved') {
        print(context, printable(`${name}: ${service} moved from ${from} to ${to}: ${because}.${downtime}`));
        if (isCancelled) printStderr(context, `${name}: the cancellation came too late.`);
        return isCancelled || (awaySeconds === undefined && replicas > 0) ? EXIT.failure : EXIT.success;
      }
      if (state === 'NotMoved') {
        printStderr(context, printable(`${name}: ${service} was not moved: ${because}.${downtime}`));
        return isCancelled ? EXIT.success : EXIT.failure;
      }
      if (because !== lastProgress)
        printStderr(context, `${timeOfDay(clock.now())} ${printable(`${service}  ${because}`)}`);
      lastProgress = because;
    }
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
  return EXIT.failure;
}
