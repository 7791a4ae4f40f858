import { EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { readController } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { followStatus } from './follow-status.ts';

/** Long enough for a reboot of the controller's server, after which the move continues. */
const GRACE_MS = 120_000;

type Move = NonNullable<ClusterStatus['move']>;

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
 * continues if the command is interrupted, or fails for lack of a controller.
 */
export async function waitForMove(
  { name, service, replicas, since, statusDir, isCancelled = false }: AwaitedMove,
  context: CliContext,
): Promise<number> {
  const moveIn = (file: StatusFile | null): Move | undefined => {
    const move = file?.status.move;
    return move?.service === service && Date.parse(move.askedAt) >= since ? move : undefined;
  };
  let last: Move | undefined;
  async function warn(headline: string): Promise<void> {
    const advice = startControllerAdvice(await readController(statusDir));
    printStderr(context, printable(`${headline} ${describeWithoutController(service, last)} ${advice}`));
  }
  const onNoController = () => warn('No controller is running.');
  const outcome = await followStatus(
    { cluster: name, statusDir, graceMs: GRACE_MS, onNoController },
    context,
    (file) => {
      const move = moveIn(file);
      if (!move) return undefined;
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
      if (because !== last?.because)
        printStderr(context, `${timeOfDay(context.clock.now())} ${printable(`${service}  ${because}`)}`);
      last = move;
      return undefined;
    },
  );
  if (outcome.end === 'done') return outcome.value;
  if (outcome.end === 'noController') {
    await warn(`No controller has run for ${describeDuration(GRACE_MS)}.`);
    printStderr(context, `The next controller continues with this request. To follow it, run: ${SKEP.status(name)}`);
  }
  return EXIT.failure;
}

/** A controller can exit between an update of the service and its next status, so this is the last known state. */
function describeWithoutController(service: string, move: Move | undefined): string {
  if (!move) return `The move has not started, and skep has not stopped ${service}.`;
  return move.state === 'Away'
    ? `${service} was last reported as stopped, and without a controller it can stay stopped, also past --max-downtime.`
    : `${service} was last reported as running on ${move.from}, and the move does not proceed.`;
}
