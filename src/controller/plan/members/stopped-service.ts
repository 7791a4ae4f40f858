import { isStoppedByMove } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Situation } from '../situation.ts';

/** A service that a move, backup or restore has stopped. It has no task, so the holds that it puts on its node are missing. */
export function stoppedServiceIn({ record }: Situation): string | undefined {
  const { move, operation } = record.backups ?? {};
  return move && isStoppedByMove(move) ? move.service : servicesStoppedBy(operation)[0];
}
