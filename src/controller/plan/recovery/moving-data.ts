import { describeCopy, isCurrent, unpackCopies } from '../../../model/data/volumes.ts';
import type { ClusterRecord } from '../../../model/record.ts';

/**
 * What an operator must know before a recovery removes a manager while a rollout moves data: either of two machines may
 * have the current data. Empty at other times.
 */
export function replacementWarnings(
  { rollout, data, backups }: ClusterRecord,
  removes: readonly string[],
): readonly string[] {
  if (!data || removes.length === 0 || !(rollout?.surgeFor ?? rollout?.moves)) return [];
  const current = unpackCopies(data).filter((copy) => isCurrent(copy) && copy.disk);
  const move = backups?.move;
  // The record learns of the switch only afterwards.
  const switching = move?.phase === 'start' ? `, but ${move.service} may already have started on ${move.to}` : '';
  return [
    `first try to start ${removes.join(' and ')} instead, which needs no recovery. A rollout is moving data between nodes, and the current data is ${current.map(describeCopy).join(', ')}${switching}`,
  ];
}
