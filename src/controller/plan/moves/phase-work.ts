import type { Move } from '../../../model/data/move.ts';
import type { RecordedWork } from '../../../model/data/recorded-work.ts';
import type { MachineId } from '../../../model/ids.ts';
import { isoTime } from '../../../model/iso-time.ts';
import type { Step } from '../../../model/step.ts';
import type { LiveSituation } from '../situation.ts';

/** The container work of each phase of a move. */

/**
 * Starts the containers of the final copy during a catch-up round, so that their startup does not add to the downtime.
 * A catch-up round is any round of copying after the first. Empty outside the `bring` phase of such a round.
 */
export function standbysFor(move: Move, situation: LiveSituation): readonly Step[] {
  if (move.phase !== 'bring' || move.rounds === 0) return [];
  return (['last-copy', 'last-bring'] as const).flatMap((phase) => {
    const firstAttempt = workForPhase({ ...move, phase, finalCopies: 1 }, situation);
    if (!firstAttempt) return [];
    const { machine, id, service, act } = firstAttempt;
    return [{ kind: 'prepare-data-work', machine, work: { id, service, act }, why: 'this shortens the downtime' }];
  });
}

/** The record of the container work for the move's phase. Null if the phase has none. */
export function workForPhase(move: Move, situation: LiveSituation): RecordedWork | null {
  const { phase, service, asked, finalCopies = 0 } = move;
  const operation = operationForPhase(move);
  // The ID of final work is known before the service stops, for its standby container. Every attempt has its own.
  const attempt =
    phase === 'last-copy' || phase === 'last-bring' ? `${phase}-${asked}-${finalCopies}` : situation.record.revision;
  return (
    operation && {
      id: `${attempt}-${service}`,
      machine: machineOf(operation.hostname, situation),
      service,
      act: operation.act,
      at: situation.now,
    }
  );
}

/** The work of a phase, and the node that does it. Null: the phase has none. */
export function operationForPhase(move: Move): { readonly hostname: string; readonly act: RecordedWork['act'] } | null {
  const { phase, from, to, sources, rounds, copied, asked, keepsRounds } = move;
  const renameOperation = {
    kind: 'aside',
    sources,
    mark: asideMarkOf(move),
    ...(keepsRounds && { keepsRounds }),
  } as const;
  const { id: backup = '', bytes = 0 } = copied ?? {};
  const suffix = volumeSuffix('before', asked);
  const restore = { kind: 'restore', way: 'files', backup, bytes, sources, mark: suffix, isOfMove: true } as const;
  switch (phase) {
    case 'copy':
      return {
        hostname: from,
        act: { kind: 'copy', sources, round: rounds === 0 ? 'first' : 'again', isOfMove: true },
      };
    case 'last-copy':
      return { hostname: from, act: { kind: 'copy', sources, round: 'last' } };
    case 'bring':
      return { hostname: to, act: { ...restore, isAhead: true } };
    case 'last-bring':
      return { hostname: to, act: restore };
    case 'aside':
      return { hostname: from, act: renameOperation };
    case 'tidy':
      // A later move reuses data marked as moved, so the node's own earlier data must not get that mark.
      return { hostname: to, act: move.isFresh ? renameOperation : { ...renameOperation, mark: suffix } };
    default:
      return null;
  }
}

/** The mark of the files that the move sets aside. */
export const asideMarkOf = ({ asked }: Pick<Move, 'asked'>): string => volumeSuffix('moved', asked);

/** The suffix for the name of a volume that a move sets aside, in UTC, for example `_moved_20261223_021005`. */
const volumeSuffix = (label: string, timestamp: number): string =>
  ['', label, ...isoTime(timestamp).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');

/** The ID of the machine with this host name, or the host name itself if no node has it. */
export const machineOf = (hostname: string, { nodes }: LiveSituation): MachineId =>
  nodes.find(({ member }) => member?.hostname === hostname)?.machine.id ?? (hostname as MachineId);
