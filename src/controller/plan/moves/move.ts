import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { Move } from '../../../model/data/move.ts';
import type { Placement } from '../../../model/policy/pinned-node.ts';
import { type MovingService, toFollow, toStop } from './others.ts';

/**
 * Moves a service and its data to another node: copy while the service runs, stop it, copy the changes, start it there. Pure.
 *
 * The live service spec is the only authority on where the data is: the pinned node and the replica count change in one
 * update, at the observed version. That version also proves that nobody has started the service since it stopped: starting
 * it changes the version, and then the final copy is repeated. Services that share its volumes follow it: see `others.ts`.
 */

/** What one reconciliation observed. */
export interface MoveObservation {
  readonly now: number;
  /** Null: the service was removed. */
  readonly service: (MovingService & { readonly version: number }) | null;
  /** The services that move with it and still exist, by name. */
  readonly others: Readonly<Record<string, MovingService>>;
  /** Their tasks that have not exited, including those that are shutting down. */
  readonly tasks: readonly { readonly service: string; readonly runs: boolean }[];
  /** The result of this phase's work. Null: the work is running, or the phase has none. */
  readonly result: DataResult | null;
  /** Why the service cannot move to the destination now. Null: it can. */
  readonly obstacle: string | null;
}

export interface MovePlan {
  /** The same object if the phase continues. */
  readonly next: Move;
  /** The update to apply to the service. */
  readonly place: Placement | null;
  /** The updates for the services that move with it, by name. */
  readonly others: Readonly<Record<string, Placement>>;
}
type OwnPlan = Omit<MovePlan, 'others'>;

/** The final copy reads every file written since the previous round started, so a short catch-up round always precedes it. */
const MIN_ROUNDS = 2;
const MAX_ROUNDS = 5;
/** A round that takes no longer than this is followed by the final copy. */
const SHORT_ROUND_MS = 20_000;
/** Another round is worthwhile while each takes less than this share of the previous one. */
const SHRINK_FACTOR = 0.7;
/** Consecutive failures before the move is canceled. While the service is stopped, skep retries until the downtime limit. */
const MAX_FAILURES = 3;
/** After this long, the move ends with the report that the service is not running. */
const START_TIMEOUT_MS = 120_000;

export function planMove(before: Move, sight: MoveObservation): MovePlan {
  const plan = planService(before, sight);
  const { next, place } = plan;
  if (DOWNTIME_PHASES.includes(next.phase))
    return { ...plan, others: next.phase === before.phase ? toStop(next, sight) : {} };
  // The others can be placed only after the service itself.
  const others = place === null && next.phase !== 'return' ? toFollow(next, sight) : {};
  const isWaiting = next.phase !== before.phase && Object.keys(others).length > 0;
  return { next: isWaiting ? before : next, place, others };
}

function planService(before: Move, sight: MoveObservation): OwnPlan {
  const { service, now } = sight;
  const move =
    before.awayMs === undefined && isRunningAgain(before, sight)
      ? { ...before, awayMs: now - (before.stoppedAt ?? now) }
      : before;
  const go = (next: Move, place: Placement | null = null): OwnPlan => ({ next, place });
  if (move.phase === 'over') return go(move);
  if (service === null) return go(enter(move, 'over', now, { why: 'the service was removed' }));
  // An operator may have pinned the service to the destination by hand, without its data.
  const isLanded = service.home === move.to && move.isWhole === true;
  if (isLanded && service.replicas < move.replicas) return go(move, { replicas: move.replicas });
  if (isLanded && move.phase !== 'aside') {
    // A cancellation came too late.
    const { why: _, ...landed } = move;
    return go(enter(landed, 'aside', now));
  }
  // An unpinned service could start on another node during the copy, or return to its old data.
  if (service.home === null) return go(move, { home: move.phase === 'aside' ? move.to : move.from });
  if (!isLanded && service.home !== move.from) {
    const why = `the service was pinned to ${service.home} during the move`;
    return service.replicas < move.replicas
      ? go(move, { replicas: move.replicas })
      : go(enter(move, 'over', now, { why }));
  }
  const isAway = move.stoppedAt !== undefined && DOWNTIME_PHASES.includes(move.phase);
  if (isAway && now - (move.stoppedAt ?? now) > move.limitMs)
    return go(
      cancelMove(
        move,
        now,
        `the downtime limit of ${describeDuration(move.limitMs)} (--max-downtime) was reached${move.trouble ? `: ${move.trouble}` : ''}`,
      ),
    );
  if (isAway && sight.obstacle !== null) return go(cancelMove(move, now, sight.obstacle));
  return phaseOf(move, sight, service);
}

const DOWNTIME_PHASES: readonly Move['phase'][] = ['stop', 'last-copy', 'last-bring', 'start'];

/** Whether the move has stopped the service. Any other update of the service could start it. */
export const isStoppedByMove = ({ phase }: Move): boolean => phase === 'return' || DOWNTIME_PHASES.includes(phase);

function isRunningAgain({ stoppedAt, phase, service, replicas, others }: Move, sight: MoveObservation): boolean {
  if (stoppedAt === undefined || (phase !== 'aside' && phase !== 'tidy')) return false;
  const wanted = Object.entries({ [service]: replicas, ...others }).filter(
    ([name, count]) => count > 0 && (name === service || sight.others[name]),
  );
  const runs = (name: string): boolean => sight.tasks.some((task) => task.service === name && task.runs);
  return wanted.length > 0 && wanted.every(([name]) => runs(name));
}

/** Cancels the move: the service keeps running on the source node, or restarts there. Has no effect after the switch. */
export function cancelMove(move: Move, now: number, why: string): Move {
  if (['aside', 'return', 'tidy', 'over'].includes(move.phase)) return move;
  const { version } = move;
  const back = { why, ...(version !== undefined && { version }) };
  return enter(move, move.stoppedAt === undefined ? 'tidy' : 'return', now, back);
}

function enter(
  { version: _, trouble: __, ...move }: Move,
  phase: Move['phase'],
  now: number,
  more: Partial<Move> = {},
): Move {
  const counted = phase === 'last-copy' && { finalCopies: (move.finalCopies ?? 0) + 1 };
  return { ...move, phase, since: now, failures: 0, ...counted, ...more };
}

const withoutCopy = ({ isWhole: _, ...move }: Move): Move => move;

/** Retries the phase, or cancels the move. The service has not been stopped yet. */
function retryOrCancel(move: Move, trouble: string, now: number): Move {
  const failures = move.failures + 1;
  return failures < MAX_FAILURES ? enter(move, move.phase, now, { failures, trouble }) : cancelMove(move, now, trouble);
}

function phaseOf(move: Move, sight: MoveObservation, service: NonNullable<MoveObservation['service']>): OwnPlan {
  const { now, tasks, obstacle } = sight;
  const { phase, version } = move;
  // Otherwise the previous snapshot would be mistaken for this one.
  const isUntold =
    (phase === 'copy' || phase === 'last-copy') && sight.result?.problem === null && !sight.result.copied;
  const result = isUntold ? { problem: 'restic did not report the ID of its snapshot' } : sight.result;
  const stay: OwnPlan = { next: move, place: null };
  const isStarted = tasks.length > 0 || Object.keys(toStop(move, sight)).length > 0;
  const go = (to: Move['phase'], more: Partial<Move> = {}): OwnPlan => ({
    next: enter(move, to, now, more),
    place: null,
  });
  switch (phase) {
    case 'copy':
    case 'bring': {
      if (result === null) return stay;
      if (result.problem !== null) return { next: retryOrCancel(move, result.problem, now), place: null };
      if (phase === 'copy') return go('bring', result.copied && { copied: result.copied });
      const rounds = move.rounds + 1;
      const tookMs = now - move.roundAt;
      const isShrinking =
        tookMs > SHORT_ROUND_MS && tookMs < (move.roundMs ?? Number.POSITIVE_INFINITY) * SHRINK_FACTOR;
      if (rounds < MIN_ROUNDS || (isShrinking && rounds < MAX_ROUNDS))
        return go('copy', { rounds, roundAt: now, roundMs: tookMs });
      if (tookMs > move.limitMs)
        return {
          next: cancelMove(
            move,
            now,
            `an incremental copy takes ${describeDuration(tookMs)}, which exceeds the downtime limit of ${describeDuration(move.limitMs)}; raise --max-downtime, or retry when the service writes less`,
          ),
          place: null,
        };
      return obstacle === null
        ? go('stop', { rounds, stoppedAt: now })
        : { next: cancelMove(move, now, obstacle), place: null };
    }
    case 'stop':
      // Once the version has changed, a late request can no longer start the service on the destination.
      if (service.replicas > 0 || service.version === version) return { next: move, place: { replicas: 0 } };
      return isStarted ? stay : go('last-copy', { version: service.version });
    case 'last-copy':
    case 'last-bring':
    case 'start': {
      // The service may have been started meanwhile, and have written data that the copy lacks.
      if (service.version !== version || service.replicas > 0 || isStarted)
        return { next: enter(withoutCopy(move), 'stop', now, version === undefined ? {} : { version }), place: null };
      if (phase === 'start') return { next: move, place: { home: move.to, replicas: move.replicas } };
      if (result === null) return stay;
      if (result.problem !== null) return go('last-copy', { version, trouble: result.problem });
      if (phase === 'last-bring') return go('start', { version, isWhole: true });
      return go('last-bring', { version, ...(result.copied && { copied: result.copied }) });
    }
    case 'return':
      // The version must change, as in `stop`.
      return service.replicas < move.replicas || service.version === version
        ? { next: move, place: { replicas: move.replicas } }
        : { next: enter(withoutCopy(move), 'tidy', now), place: null };
    case 'aside':
    case 'tidy': {
      if (result === null) return stay;
      const isUp = move.awayMs !== undefined || move.stoppedAt === undefined || move.replicas === 0;
      if (!isUp && now - move.since < START_TIMEOUT_MS) return stay;
      return go('over', result.problem === null ? {} : { trouble: result.problem });
    }
    case 'over':
      return stay;
  }
}
