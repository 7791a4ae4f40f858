import { EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { lastRequestOf, type Move as RecordedMove } from '../../model/data/move.ts';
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

/** The controller drops a request that has not started within a day. The extra minute allows for a start at the last moment. */
const QUEUE_LIMIT_MS = 86_400_000 + 60_000;

type Move = NonNullable<ClusterStatus['move']>;

interface AwaitedMove {
  readonly name: string;
  readonly service: string;
  readonly to: string;
  /** When the move was requested, in ms since the epoch. */
  readonly since: number;
  /** When this command queued a later request for it. */
  readonly requestedAt?: number;
  /** Reads the last move from the cluster record. Undefined if that fails. */
  readonly readMove: () => Promise<RecordedMove | undefined>;
  readonly statusDir: string;
  /** The operator has cancelled the move, so success means that the service stays on its node. */
  readonly isCancelled?: boolean;
}

/**
 * Waits until the moving service runs again, and returns the exit code. Prints each change of progress to stderr. The move
 * continues if the command is interrupted, or fails for lack of a controller.
 */
export async function waitForMove(awaited: AwaitedMove, context: CliContext): Promise<number> {
  const { name, service, since, requestedAt = since, statusDir, readMove } = awaited;
  const isAwaited = (move: Pick<Move, 'service' | 'to'>, askedAt: number): boolean =>
    move.service === service && askedAt >= since && (awaited.isCancelled || move.to === awaited.to);
  const isResult = (move: Move): boolean => isAwaited(move, Date.parse(move.askedAt));
  let last: Move | undefined;
  let lastOther: Move | undefined;
  async function warn(headline: string): Promise<void> {
    const advice = startControllerAdvice(await readController(statusDir));
    printStderr(context, printable(`${headline} ${describeWithoutController(service, last)} ${advice}`));
  }
  /** Returns the awaited move once it has ended, and any other move whenever its state changes. */
  function check(file: StatusFile | null): Move | undefined {
    const move = file?.status.move;
    if (!move) return undefined;
    if (!isResult(move))
      return move.askedAt === lastOther?.askedAt && move.state === lastOther.state ? undefined : move;
    if (move.state === 'Moved' || move.state === 'NotMoved') return move;
    if (move.because !== last?.because)
      printStderr(context, `${timeOfDay(context.clock.now())} ${printable(`${service}  ${move.because}`)}`);
    last = move;
    return undefined;
  }
  function reportEnd(cause: string): number {
    printStderr(
      context,
      printable(`${name}: the request for ${service} has ended: ${cause}. See ${SKEP.status(name)}`),
    );
    return EXIT.failure;
  }
  const onNoController = () => warn('No controller is running.');
  const following = { cluster: name, statusDir, graceMs: GRACE_MS, onNoController };
  for (;;) {
    const outcome = await followStatus<Move | 'expired'>(
      following,
      context,
      (file) => check(file) ?? (!last && context.clock.now() - requestedAt > QUEUE_LIMIT_MS ? 'expired' : undefined),
    );
    if (outcome.end === 'noController') {
      await warn(`No controller has run for ${describeDuration(GRACE_MS)}.`);
      printStderr(context, `The next controller continues with this request. To follow it, run: ${SKEP.status(name)}`);
    }
    if (outcome.end !== 'done') return EXIT.failure;
    if (outcome.value === 'expired') return reportEnd('it did not start within a day');
    if (isResult(outcome.value)) return reportResult(outcome.value, awaited, context);
    lastOther = outcome.value;
    const recorded = await readMove();
    if (recorded && !isAwaited(recorded, recorded.asked) && lastRequestOf(recorded) >= requestedAt)
      return reportEnd(last ? 'a later move has replaced its result' : 'a cancellation has dropped it');
  }
}

/** Prints how the move has ended, and returns the exit code. */
async function reportResult(
  { service, state, because, from, to, askedAt, awaySeconds }: Move,
  { name, isCancelled, readMove }: AwaitedMove,
  context: CliContext,
): Promise<number> {
  const downtime = awaySeconds === undefined ? '' : ` Downtime: ${awaySeconds} s.`;
  if (state === 'NotMoved') {
    printStderr(context, printable(`${name}: ${service} was not moved: ${because}.${downtime}`));
    return isCancelled ? EXIT.success : EXIT.failure;
  }
  print(context, printable(`${name}: ${service} moved from ${from} to ${to}: ${because}.${downtime}`));
  if (isCancelled) {
    printStderr(context, `${name}: the cancellation came too late.`);
    return EXIT.failure;
  }
  if (awaySeconds !== undefined) return EXIT.success;
  // Only the move knows whether the service should run: other work may have had it stopped at the time of the request.
  const recorded = await readMove();
  return recorded?.asked === Date.parse(askedAt) && recorded.replicas === 0 ? EXIT.success : EXIT.failure;
}

/** Whether the service is stopped, by the last status of a controller that no longer runs. */
export function describeLastMove(service: string, { move }: ClusterStatus): string {
  const isMoving =
    (move?.state === 'Away' || move?.state === 'Copying') && [move.service, ...(move.with ?? [])].includes(service);
  return printable(isMoving ? describeWithoutController(service, move) : `No move of ${service} was in progress.`);
}

/** A controller can exit between an update of the service and its next status, so this is the last known state. */
function describeWithoutController(service: string, move: Move | undefined): string {
  if (!move) return `The move has not started, so it has not stopped ${service}.`;
  return move.state === 'Away'
    ? `${service} was last reported as stopped, and without a controller it can stay stopped, also past --max-downtime.`
    : `${service} was last reported as running on ${move.from}, and the move does not proceed.`;
}
