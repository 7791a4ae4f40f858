import { isStoppedByMove } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Situation } from '../situation.ts';

/**
 * A service that a move, backup or restore has stopped. It has no task, so the holds that it puts on its node are missing.
 * @param hostname only a service that may start again on this node
 */
export function stoppedServiceIn({ record }: Situation, hostname?: string): string | undefined {
  const { move, operation } = record.backups ?? {};
  const isOn = (...nodes: readonly string[]): boolean => hostname === undefined || nodes.includes(hostname);
  if (move && isStoppedByMove(move) && isOn(move.from, move.to)) return move.service;
  return operation && isOn(operation.node) ? servicesStoppedBy(operation)[0] : undefined;
}
