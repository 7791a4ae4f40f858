import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { Move } from '../../../model/data/move.ts';
import type { Placement } from '../../../model/policy/home.ts';
import { type MovingService, toFollow, toStop } from './others.ts';

/**
 * Moves a service with its data to another node: copies while it runs, stops it, copies what is new, starts it there. Pure.
 *
 * The living service is the only truth about where the data is: its home, and how many replicas it has, change in one
 * update, at the version that was seen. That version also proves that nobody started the service since it stood still:
 * whatever starts it makes another version, and then the last copy is made anew. Others that use its volumes follow it: `others.ts`.
 */

/** What one look shows. */
export interface MoveSight {
  readonly now: number;
  /** Null: it is gone. */
  readonly service: (MovingService & { readonly version: number }) | null;
  /** Those that move with it and are still there, by name. */
  readonly others: Readonly<Record<string, MovingService>>;
  /** Tasks of them all that have not ended yet, also while they stop. */
  readonly tasks: readonly { readonly service: string; readonly runs: boolean }[];
  /** How the work of this phase ended. Null: it goes on, or there is none. */
  readonly result: DataResult | null;
  /** Why the new node cannot take the service now. Null: it can. */
  readonly obstacle: string | null;
}

export interface MovePlan {
  /** The same object: this phase goes on. */
  readonly next: Move;
  /** What is to be changed on the living service, in one update. */
  readonly place: Placement | null;
  /** The same for those that move with it, by name. */
  readonly others: Readonly<Record<string, Placement>>;
}
type OwnPlan = Omit<MovePlan, 'others'>;

/** Our choice: a copy that takes no longer is followed by the standstill, which takes about as long. */
const SHORT_MS = 20_000;
const SHORTER = 0.7;
/** How often all is copied at most while the service runs. Each time less is new. */
const MOST_ROUNDS = 5;
/** Then it is not moved. While it stands still skep tries as long as it may be away. */
const MOST_FAILURES = 3;
/** Then it is said that the service does not run on its new node. */
const START_MS = 120_000;

export function planMove(before: Move, sight: MoveSight): MovePlan {
  const plan = planService(before, sight);
  const { next, place } = plan;
  if (IN_STANDSTILL.includes(next.phase))
    return { ...plan, others: next.phase === before.phase ? toStop(next, sight) : {} };
  // Until it has its place, nobody knows where the others belong.
  const others = place === null && next.phase !== 'return' ? toFollow(next, sight) : {};
  const isWaiting = next.phase !== before.phase && Object.keys(others).length > 0;
  return { next: isWaiting ? before : next, place, others };
}

function planService(before: Move, sight: MoveSight): OwnPlan {
  const { service, now } = sight;
  const move =
    before.awayMs === undefined && isBack(before, sight)
      ? { ...before, awayMs: now - (before.stoppedAt ?? now) }
      : before;
  const go = (next: Move, place: Placement | null = null): OwnPlan => ({ next, place });
  if (move.phase === 'over') return go(move);
  if (service === null) return go(enter(move, 'over', now, { why: 'it is gone' }));
  // A person may have sent it there by hand, without its data.
  const isLanded = service.home === move.to && move.isWhole === true;
  if (isLanded && service.replicas < move.replicas) return go(move, { replicas: move.replicas });
  if (isLanded && move.phase !== 'aside') {
    // It was called off too late.
    const { why: _, ...landed } = move;
    return go(enter(landed, 'aside', now));
  }
  // Without this it might start elsewhere while it is copied, or go back to its old data.
  if (service.home === null) return go(move, { home: move.phase === 'aside' ? move.to : move.from });
  if (!isLanded && service.home !== move.from) {
    const why = `somebody gave it another home, ${service.home}`;
    return service.replicas < move.replicas
      ? go(move, { replicas: move.replicas })
      : go(enter(move, 'over', now, { why }));
  }
  const isAway = move.stoppedAt !== undefined && IN_STANDSTILL.includes(move.phase);
  if (isAway && now - (move.stoppedAt ?? now) > move.limitMs)
    return go(
      callOff(
        move,
        now,
        `it would have been away for longer than ${describeDuration(move.limitMs)}${move.trouble ? `: ${move.trouble}` : ''}`,
      ),
    );
  if (isAway && sight.obstacle !== null) return go(callOff(move, now, sight.obstacle));
  return phaseOf(move, sight, service);
}

const IN_STANDSTILL: readonly Move['phase'][] = ['stop', 'last-copy', 'last-bring', 'start'];

/** Whoever else changes the service now may start it. */
export const isStandingStill = ({ phase }: Move): boolean => phase === 'return' || IN_STANDSTILL.includes(phase);

function isBack({ stoppedAt, phase, service, replicas, others }: Move, sight: MoveSight): boolean {
  if (stoppedAt === undefined || (phase !== 'aside' && phase !== 'tidy')) return false;
  const wanted = Object.entries({ [service]: replicas, ...others }).filter(
    ([name, count]) => count > 0 && (name === service || sight.others[name]),
  );
  const runs = (name: string): boolean => sight.tasks.some((task) => task.service === name && task.runs);
  return wanted.length > 0 && wanted.every(([name]) => runs(name));
}

/** The way back: the service keeps its home, or gets its task there again. Not once it has another home. */
export function callOff(move: Move, now: number, why: string): Move {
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
  return { ...move, phase, since: now, failures: 0, ...more };
}

const withoutCopy = ({ isWhole: _, ...move }: Move): Move => move;

/** The same once more, or not at all: nothing has happened to the service yet. */
function again(move: Move, trouble: string, now: number): Move {
  const failures = move.failures + 1;
  return failures < MOST_FAILURES ? enter(move, move.phase, now, { failures, trouble }) : callOff(move, now, trouble);
}

function phaseOf(move: Move, sight: MoveSight, service: NonNullable<MoveSight['service']>): OwnPlan {
  const { now, tasks, obstacle } = sight;
  const { phase, version } = move;
  // Else the copy before it would be taken for this one.
  const isUntold =
    (phase === 'copy' || phase === 'last-copy') && sight.result?.problem === null && !sight.result.copied;
  const result = isUntold ? { problem: 'restic did not say which copy it made' } : sight.result;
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
      if (result.problem !== null) return { next: again(move, result.problem, now), place: null };
      if (phase === 'copy') return go('bring', result.copied && { copied: result.copied });
      const rounds = move.rounds + 1;
      const tookMs = now - move.roundAt;
      // The first one copies all. Once another one is hardly shorter, the standstill will be no shorter either.
      const isWorth = tookMs > SHORT_MS && tookMs < (move.roundMs ?? Number.POSITIVE_INFINITY) * SHORTER;
      if (isWorth && rounds < MOST_ROUNDS) return go('copy', { rounds, roundAt: now, roundMs: tookMs });
      if (tookMs > move.limitMs)
        return {
          next: callOff(
            move,
            now,
            `its data changes faster than it is copied: a copy of what is new takes ${describeDuration(tookMs)}`,
          ),
          place: null,
        };
      return obstacle === null
        ? go('stop', { rounds, stoppedAt: now })
        : { next: callOff(move, now, obstacle), place: null };
    }
    case 'stop':
      // At another version, a late request can no longer start it on the new node.
      if (service.replicas > 0 || service.version === version) return { next: move, place: { replicas: 0 } };
      return isStarted ? stay : go('last-copy', { version: service.version });
    case 'last-copy':
    case 'last-bring':
    case 'start': {
      // Somebody may have started it meanwhile, and it wrote what the copy does not have.
      if (service.version !== version || service.replicas > 0 || isStarted)
        return { next: enter(withoutCopy(move), 'stop', now, version === undefined ? {} : { version }), place: null };
      if (phase === 'start') return { next: move, place: { home: move.to, replicas: move.replicas } };
      if (result === null) return stay;
      if (result.problem !== null) return go('last-copy', { version, trouble: result.problem });
      if (phase === 'last-bring') return go('start', { version, isWhole: true });
      return go('last-bring', { version, ...(result.copied && { copied: result.copied }) });
    }
    case 'return':
      // As above.
      return service.replicas < move.replicas || service.version === version
        ? { next: move, place: { replicas: move.replicas } }
        : { next: enter(withoutCopy(move), 'tidy', now), place: null };
    case 'aside':
    case 'tidy': {
      if (result === null) return stay;
      const isUp = move.awayMs !== undefined || move.stoppedAt === undefined || move.replicas === 0;
      if (!isUp && now - move.since < START_MS) return stay;
      return go('over', move.why === undefined ? {} : { why: move.why });
    }
    case 'over':
      return stay;
  }
}
