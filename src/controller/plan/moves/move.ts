import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { DOWNTIME_PHASES, isStoppedByMove, type Move } from '../../../model/data/move.ts';
import type { Placement } from '../../../model/policy/pinned-node.ts';
import { type MovingService, placementsToFollow, placementsToStop } from './others.ts';

/**
 * Moves a service and its data to another node: copy while the service runs, stop it, copy the changes, start it there. Pure.
 *
 * The live service spec is the only authority on where the data is: the pinned node changes at the observed version, and
 * the replica count follows. That version also proves that nobody has started the service since it stopped: starting
 * it changes the version, and then the final copy is repeated. Services that share its volumes follow it: see `others.ts`.
 */

/** The state of a move, as observed by one reconciliation. */
export interface MoveObservation {
  readonly now: number;
  /** Null: the service was removed. */
  readonly service: (MovingService & { readonly version: number }) | null;
  /** The services that move with it and still exist, by name. */
  readonly others: Readonly<Record<string, MovingService>>;
  /** Their tasks that have not exited, including those that are shutting down. */
  readonly tasks: readonly { readonly service: string; readonly isRunning: boolean }[];
  /** Those of the services that exit on purpose, so that the downtime ends without a running task of theirs. */
  readonly transient?: readonly string[];
  /** When the last of the lasting services started a task, by its node's clock. Omitted if unknown. */
  readonly startedAt?: number;
  /** The result of this phase's work. Null: the work is running, or the phase has none. */
  readonly result: DataResult | null;
  /** Why the service cannot move to the destination now. Null: it can. */
  readonly obstacle: string | null;
  /** The source has failed, and the final copy is in the repository. See `failed-source.ts`. */
  readonly isWithoutSource?: boolean;
  /** After an election, the source may yet turn out to be ready. */
  readonly isSourceUnknown?: boolean;
  /** A job has used the volumes since the stop. That cancels the move, unless it finishes without its source. */
  readonly hasJobRun?: boolean;
  /** The node on which the service runs, if that is not the source, and it could not return there now. */
  readonly runsAwayOn?: string | undefined;
  /** The destination is down or gone, and the service runs on another node. */
  readonly hasLeftLostDestination?: boolean;
  /** A deployment that was planned for the source is still running, and may yet start a service there. */
  readonly isDeploying?: boolean;
  /** The service was removed, and the record has the destination's copy as the only current one. */
  readonly isDelivered?: boolean;
}

/** The part that the swarm alone provides. */
export type ServicesObservation = Pick<
  MoveObservation,
  'now' | 'service' | 'others' | 'tasks' | 'transient' | 'startedAt'
>;

export interface MovePlan {
  /** The same object if the phase continues. */
  readonly next: Move;
  /** The update to apply to the service. */
  readonly placement: Placement | null;
  /** The updates for the services that move with it, by name. */
  readonly others: Readonly<Record<string, Placement>>;
}
type ServiceMovePlan = Omit<MovePlan, 'others'>;

/** The final copy reads every file written since the previous round started, so a short catch-up round always precedes it. */
const MIN_ROUNDS = 2;
const MAX_ROUNDS = 5;
/** A round that takes no longer than this is followed by the final copy. */
const SHORT_ROUND_MS = 20_000;
/** Another round is worthwhile while each takes less than this share of the previous one. */
const SHRINK_FACTOR = 0.7;
/** Consecutive failures before the move is canceled. While the service is stopped, skep retries until the downtime limit. */
const MAX_FAILURES = 3;
/** The minimum time between two attempts at the final copy. Work on a node that no longer exists fails immediately. */
const RETRY_INTERVAL_MS = 1_000;
/** Without a source, the attempts have no limit, so the time between them doubles up to this. */
const MAX_RETRY_INTERVAL_MS = 60_000;
/** After this long, the move ends with the report that the service is not running. */
const START_TIMEOUT_MS = 120_000;
/** A rollout's move ends sooner, so that the first alert about its service already has the way back. */
const ROLLOUT_START_TIMEOUT_MS = 60_000;
/** The controller's clock ends the downtime, unless a node reports a start that is earlier by more than this. */
const MAX_CLOCK_ERROR_MS = 30_000;

/**
 * The next state of a move, with the updates for its service and for the others that share its volumes. During the
 * downtime, the others are stopped. Outside it, they are pinned to the node with the data, and the phase does not
 * change until they are.
 */
export function planMove(previous: Move, observation: MoveObservation): MovePlan {
  const plan = planService(previous, observation);
  const { next, placement } = plan;
  if (DOWNTIME_PHASES.includes(next.phase))
    return { ...plan, others: next.phase === previous.phase ? placementsToStop(next, observation) : {} };
  // They may be running elsewhere too, and a pin to the failed source would stop them.
  if (next.phase === 'over' && next.why !== undefined && observation.runsAwayOn !== undefined)
    return { ...plan, others: {} };
  // They would follow a service that has left the destination to the source, whose volumes are being emptied.
  if (previous.phase === 'aside' && observation.service && observation.service.home !== previous.to)
    return { ...plan, others: {} };
  // The others can be placed only after the service itself.
  const others =
    placement === null && next.phase !== 'return'
      ? placementsToFollow(next, observation, isStoppedByMove(previous))
      : {};
  const isWaiting = next.phase !== previous.phase && Object.keys(others).length > 0;
  return { next: isWaiting ? previous : next, placement, others };
}

/**
 * Plans the move for its main service. First handles what can happen in any phase: a removed or repinned service, a
 * completed switch to the destination, the downtime limit and obstacles. `planPhase` handles the rest.
 */
function planService(previous: Move, observation: MoveObservation): ServiceMovePlan {
  const { service, now } = observation;
  const timed = withDowntime(withReplicas(previous, observation), observation);
  const move = observation.isWithoutSource && observation.hasJobRun ? withUncertainSource(timed) : timed;
  const planOf = (next: Move, placement: Placement | null = null): ServiceMovePlan => ({ next, placement });
  if (move.phase === 'over') return planOf(move);
  if (service === null) return planOf(afterRemoval(move, observation));
  // An operator may have pinned the service to the destination by hand, without its data.
  const isSwitchedOver = service.home === move.to && move.isWhole === true;
  // This phase runs to its end wherever the service is, because its files allow the return. It can be repeated days later,
  // when the service may have been scaled down on purpose.
  if (move.phase === 'aside')
    return service.home === null && !observation.hasLeftLostDestination
      ? planOf(move, { home: move.to })
      : planPhase(move, observation, service);
  if (isSwitchedOver) {
    if (service.replicas < move.replicas) return planOf(move, { replicas: move.replicas });
    // A cancellation came too late.
    const { why: _, ...switchedMove } = move;
    return planOf(enterPhase(switchedMove, 'aside', now));
  }
  // An operator has started the service. A pin to the failed source would stop it, on what may be its latest data.
  const { runsAwayOn } = observation;
  if (service.home === null && runsAwayOn !== undefined) {
    if (observation.isSourceUnknown) return planOf(move);
    const why = `${move.from} has failed, and the service was started on ${runsAwayOn}, where skep has not confirmed its data`;
    return move.isWhole && runsAwayOn === move.to
      ? planOf(withUncertainSource(move), { home: move.to })
      : planOf(enterPhase(move, 'over', now, cancellationOf(move, why)));
  }
  // An unpinned service could start on another node during the copy, or return to its old data.
  if (service.home === null) return planOf(move, { home: move.from });
  if (service.home !== move.from) {
    const reason = `the service was pinned to ${service.home} during the move`;
    return service.replicas < move.replicas
      ? planOf(move, { replicas: move.replicas })
      : planOf(enterPhase(move, 'over', now, { why: reason }));
  }
  const mayReturn =
    move.stoppedAt !== undefined && DOWNTIME_PHASES.includes(move.phase) && !observation.isWithoutSource;
  if (mayReturn && now - (move.stoppedAt ?? now) > move.limitMs)
    return planOf(
      cancelMove(
        move,
        now,
        `the downtime limit of ${describeDuration(move.limitMs)} (${limitNameOf(move)}) was reached${move.trouble ? `: ${move.trouble}` : ''}`,
      ),
    );
  if (mayReturn && observation.obstacle !== null) return planOf(cancelMove(move, now, observation.obstacle));
  return planPhase(move, observation, service);
}

/** The next state of a move whose service was removed or renamed. Its cleanup needs only the volumes. */
function afterRemoval(move: Move, { result, isDelivered, now }: MoveObservation): Move {
  if (move.phase === 'aside' || move.phase === 'tidy') return result ? afterCleanup(move, result, now) : move;
  const { why: _, ...switchedMove } = move;
  if (move.isWhole && isDelivered) return enterPhase(switchedMove, 'aside', now);
  // With a complete copy, the service may have run on the destination unseen, so both copies stay.
  return enterPhase(
    move,
    move.isWhole ? 'over' : cleanupPhaseOf(move),
    now,
    cancellationOf(move, 'the service was removed'),
  );
}

const limitNameOf = ({ rollout }: Move): string => (rollout ? 'rollout.maxDowntime' : '--max-downtime');

/** The move with the present replica counts, which may change until it stops the services. The same object if none has. */
function withReplicas(move: Move, { service, others }: MoveObservation): Move {
  if ((move.phase !== 'copy' && move.phase !== 'bring') || service === null) return move;
  const counts = Object.entries(move.others ?? {}).map(
    ([name, count]) => [name, others[name]?.replicas ?? count] as const,
  );
  if (service.replicas === move.replicas && counts.every(([name, count]) => move.others?.[name] === count)) return move;
  return { ...move, replicas: service.replicas, ...(move.others && { others: Object.fromEntries(counts) }) };
}

/** The move with its downtime, once that has ended. Otherwise the same object. */
export function withDowntime(move: Move, observation: ServicesObservation): Move {
  if (move.awayMs !== undefined || !isRunningAgain(move, observation)) return move;
  // A task that an operator has started elsewhere does not run on the moved data.
  if (move.why === undefined && observation.service && observation.service.home !== move.to) return move;
  const { now, startedAt = now } = observation;
  const { stoppedAt = now } = move;
  // The services may have started during a pause, or while no controller ran.
  const wasUnseen = now - startedAt > MAX_CLOCK_ERROR_MS;
  // Only a cancellation can leave the old tasks running.
  const endedAt = wasUnseen && (startedAt > stoppedAt || move.why !== undefined) ? startedAt : now;
  return { ...move, awayMs: Math.max(0, endedAt - stoppedAt) };
}

/** Whether every service that the move stopped runs all its replicas again, which ends the downtime. */
function isRunningAgain(
  { stoppedAt, phase, service, replicas, others }: Move,
  observation: ServicesObservation,
): boolean {
  if (stoppedAt === undefined || !['aside', 'tidy', 'over'].includes(phase)) return false;
  const expectedServices = Object.entries({ [service]: replicas, ...others }).filter(
    ([name, count]) =>
      count > 0 && !observation.transient?.includes(name) && (name === service || observation.others[name]),
  );
  const runningCount = (name: string): number =>
    observation.tasks.filter((task) => task.service === name && task.isRunning).length;
  return expectedServices.length > 0 && expectedServices.every(([name, count]) => runningCount(name) >= count);
}

/**
 * Cancels the move: the service keeps running on the source node, or restarts there. Returns the same object if the
 * service has already switched to the destination, or the move is already canceled or over.
 */
export function cancelMove(move: Move, now: number, reason: string): Move {
  if (['aside', 'return', 'tidy', 'over'].includes(move.phase)) return move;
  const { version } = move;
  const cancellation = { ...cancellationOf(move, reason), ...(version !== undefined && { version }) };
  return enterPhase(move, move.stoppedAt === undefined ? cleanupPhaseOf(move) : 'return', now, cancellation);
}

/** skep notices the failure of a source only after a while, so the rounds stay whatever that node's state. */
const cancellationOf = ({ copied, finalVersion }: Move, why: string): Partial<Move> => ({
  why,
  ...(copied && finalVersion === undefined && { keepsRounds: true }),
});

/** Before its first download, a move has not touched the destination's volumes, and must not empty them. */
const cleanupPhaseOf = ({ phase, rounds }: Move): Move['phase'] => (phase === 'copy' && rounds === 0 ? 'over' : 'tidy');

/**
 * The move at the start of a phase. The service version and the problem of the previous phase are dropped, unless
 * `overrides` has them.
 */
function enterPhase(
  { version: _, trouble: __, ...move }: Move,
  phase: Move['phase'],
  now: number,
  overrides: Partial<Move> = {},
): Move {
  const finalCopyCount = phase === 'last-copy' && { finalCopies: (move.finalCopies ?? 0) + 1 };
  return { ...move, phase, since: now, failures: 0, ...finalCopyCount, ...overrides };
}

const afterCleanup = (move: Move, { problem }: DataResult, now: number): Move =>
  enterPhase(move, 'over', now, problem === null ? {} : { trouble: problem });

/**
 * The move that switches without its source, although its service was updated or a job has run since the final copy. The
 * source may have later writes, so no verification may release that node.
 */
const withUncertainSource = (move: Move): Move => (move.isUncertain ? move : { ...move, isUncertain: true });

/** The move without `isWhole`, its record that the destination has a complete copy, and without any doubt about that. */
const withoutCopy = ({ isWhole: _, isUncertain: __, ...move }: Move): Move => move;

/**
 * Repeats a phase that failed while the service was still running, or cancels the move at `MAX_FAILURES` failures in a
 * row.
 */
function retryOrCancel(move: Move, problem: string, now: number): Move {
  const failures = move.failures + 1;
  return failures < MAX_FAILURES
    ? enterPhase(move, move.phase, now, { failures, trouble: problem })
    : cancelMove(move, now, problem);
}

/** Repeats a failed final download with the same snapshot, after a pause. The count gives the attempt its own work ID. */
function repeatDownload(move: Move, problem: string, now: number): Move {
  const { failures, finalCopies = 0, since } = move;
  return now - since < Math.min(RETRY_INTERVAL_MS * 2 ** failures, MAX_RETRY_INTERVAL_MS)
    ? { ...move, trouble: problem }
    : { ...move, since: now, failures: failures + 1, finalCopies: finalCopies + 1, trouble: problem };
}

/**
 * Ends a move because the first round of copying found that a volume on either node is not an ordinary local one, and
 * removes the pin if the move added it. Nothing has been written to the destination.
 */
function refuse(move: Move, reason: string | null, now: number): ServiceMovePlan {
  const node = move.phase === 'copy' ? move.from : move.to;
  const why = `on ${node}, ${reason}. skep moves only ordinary local volumes. If both nodes mount the same data, use a placement constraint instead, such as node.hostname==${move.to}`;
  return { next: enterPhase(move, 'over', now, { why }), placement: move.wasUnpinned ? { home: null } : null };
}

/**
 * Evaluates the current phase. `copy` backs the volumes up on the source node, and `bring` restores them on the
 * destination; both repeat in rounds, and once more after `stop`. `return` restarts a canceled move's service on the
 * source node. `aside` and `tidy` rename the data that is no longer needed, on the source and the destination.
 */
function planPhase(
  move: Move,
  observation: MoveObservation,
  service: NonNullable<MoveObservation['service']>,
): ServiceMovePlan {
  const { now, tasks, obstacle, isWithoutSource } = observation;
  const { phase, version } = move;
  // Otherwise the previous snapshot would be mistaken for this one.
  const isSnapshotIdMissing =
    (phase === 'copy' || phase === 'last-copy') && observation.result?.problem === null && !observation.result.copied;
  const result: DataResult | null = isSnapshotIdMissing
    ? { problem: 'restic did not report the ID of its snapshot' }
    : observation.result;
  const unchanged: ServiceMovePlan = { next: move, placement: null };
  // The swarm lists the old tasks of a node that is down, but the final copy has shown that their containers had exited.
  const hasTasks = tasks.length > 0 && !isWithoutSource;
  const mayBeWriting = hasTasks || Object.keys(placementsToStop(move, observation)).length > 0;
  const transitionTo = (nextPhase: Move['phase'], overrides: Partial<Move> = {}): ServiceMovePlan => ({
    next: enterPhase(move, nextPhase, now, overrides),
    placement: null,
  });
  switch (phase) {
    case 'copy':
    case 'bring': {
      if (result === null) return unchanged;
      if (result.isRefused && move.rounds === 0) return refuse(move, result.problem, now);
      if (result.problem !== null) return { next: retryOrCancel(move, result.problem, now), placement: null };
      if (phase === 'copy') return transitionTo('bring', result.copied && { copied: result.copied });
      const rounds = move.rounds + 1;
      const elapsedMs = now - move.roundAt;
      const isShrinking =
        elapsedMs > SHORT_ROUND_MS && elapsedMs < (move.roundMs ?? Number.POSITIVE_INFINITY) * SHRINK_FACTOR;
      // A long round may have included a pause, or a wait for an image or a deployment.
      const isTooLong = elapsedMs > move.limitMs;
      if (rounds < MIN_ROUNDS || ((isShrinking || isTooLong) && rounds < MAX_ROUNDS))
        return transitionTo('copy', { rounds, roundAt: now, roundMs: elapsedMs });
      if (isTooLong)
        return {
          next: cancelMove(
            move,
            now,
            `an incremental copy takes ${describeDuration(elapsedMs)}, which exceeds the downtime limit of ${describeDuration(move.limitMs)}; raise ${limitNameOf(move)}, or retry when the service writes less`,
          ),
          placement: null,
        };
      return obstacle === null
        ? transitionTo('stop', { rounds, stoppedAt: now })
        : { next: cancelMove(move, now, obstacle), placement: null };
    }
    case 'stop':
      // Once the version has changed, a late request can no longer start the service on the destination.
      if (service.replicas > 0 || service.version === version) return { next: move, placement: { replicas: 0 } };
      return mayBeWriting ? unchanged : transitionTo('last-copy', { version: service.version });
    case 'last-copy':
    case 'last-bring':
    case 'start': {
      const isUpdated = service.version !== version;
      if (isUpdated && isWithoutSource && observation.isSourceUnknown) return unchanged;
      // The service may have been started meanwhile, and have written data that the copy lacks.
      if (version === undefined || (isUpdated && !isWithoutSource) || service.replicas > 0 || mayBeWriting)
        return {
          next: enterPhase(withoutCopy(move), 'stop', now, version === undefined ? {} : { version }),
          placement: null,
        };
      if (phase === 'start' && observation.isDeploying) return unchanged;
      if (phase === 'start')
        return {
          next: isUpdated ? withUncertainSource(move) : move,
          placement: { home: move.to, replicas: move.replicas },
        };
      const final = { version, finalVersion: version };
      if (isWithoutSource && phase === 'last-copy') return transitionTo('last-bring', final);
      if (result === null) return unchanged;
      if (result.problem !== null && isWithoutSource)
        return { next: repeatDownload({ ...move, ...final }, result.problem, now), placement: null };
      if (result.problem !== null)
        return now - move.since < RETRY_INTERVAL_MS
          ? unchanged
          : transitionTo('last-copy', { ...(phase === 'last-bring' ? final : { version }), trouble: result.problem });
      if (phase === 'last-bring') return transitionTo('start', { ...final, isWhole: true });
      return transitionTo('last-bring', { ...final, ...(result.copied && { copied: result.copied }) });
    }
    case 'return':
      // The version must change, as in `stop`.
      return service.replicas < move.replicas || service.version === version
        ? { next: move, placement: { replicas: move.replicas } }
        : { next: enterPhase(withoutCopy(move), 'tidy', now), placement: null };
    case 'aside':
    case 'tidy': {
      if (result === null) return unchanged;
      const isUp = move.awayMs !== undefined || move.stoppedAt === undefined || move.replicas === 0;
      const timeoutMs =
        move.rollout && phase === 'aside' ? Math.min(ROLLOUT_START_TIMEOUT_MS, move.limitMs) : START_TIMEOUT_MS;
      if (!isUp && now - move.since < timeoutMs) return unchanged;
      return { next: afterCleanup(move, result, now), placement: null };
    }
    case 'over':
      return unchanged;
  }
}
