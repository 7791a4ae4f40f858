import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT } from '../exit.ts';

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
  let last = '';
  while (!signal.aborted) {
    const move = (await readStatus(statusDir, name))?.status.move;
    if (move?.service === service && Date.parse(move.askedAt) >= since) {
      const { state, because, from, to, awaySeconds } = move;
      const away = awaySeconds === undefined ? '' : ` Downtime: ${awaySeconds} s.`;
      if (state === 'Moved') {
        print(context, printable(`${name}: ${service} moved from ${from} to ${to}: ${because}.${away}`));
        if (isCancelled) say(context, `${name}: the cancellation came too late.`);
        return isCancelled || (awaySeconds === undefined && replicas > 0) ? EXIT.trouble : EXIT.asWanted;
      }
      if (state === 'NotMoved') {
        say(context, printable(`${name}: ${service} was not moved: ${because}.${away}`));
        return isCancelled ? EXIT.asWanted : EXIT.trouble;
      }
      if (because !== last) say(context, `${timeOfDay(clock.now())} ${printable(`${service}  ${because}`)}`);
      last = because;
    }
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
  return EXIT.trouble;
}
