import type { Move } from '../../../model/data/move.ts';
import { hasSwitched, writerOn } from '../data/reused-volumes.ts';
import type { LiveSituation } from '../situation.ts';
import { hasNoWayBack } from './failed-source.ts';
import { cancelMove } from './move.ts';

/** What a move in progress does about a writer on the node that does not have the current data. Both copies then stay. */

/** The move that cannot be verified, if a writer has run on its source since the switch. Otherwise the same object. */
export const withSourceWriter = (move: Move, situation: LiveSituation): Move =>
  move.dataOn !== '' && hasSwitched(move, situation) && writerOn(move.from, move, situation)
    ? { ...move, dataOn: '' }
    : move;

/**
 * Cancels the move if a writer has run on its destination before the switch, because another download would replace those
 * writes. The cleanup then keeps that node's files. Otherwise returns the same object.
 */
export function applyDestinationWriter(move: Move, situation: LiveSituation): Move {
  const writer = hasSwitched(move, situation) ? undefined : writerOn(move.to, move, situation);
  if (!writer) return move;
  const { isFresh, ...rest } = move;
  const keeping = isFresh ? rest : move;
  const why = `${writer.name} has run on ${move.to} before the switch, and its writes there are not on ${move.from}`;
  // The first download sets those files aside anyway, and a move that ended now would leave the service unpinned.
  const mayContinue = (move.phase === 'copy' && move.rounds === 0) || hasNoWayBack(move, situation);
  return mayContinue ? keeping : cancelMove(keeping, situation.now, why);
}
