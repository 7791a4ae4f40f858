import { type Move, servicesInMove } from '../../model/data/move.ts';
import type { RequestResult } from '../../model/data/operation.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

type Done = NonNullable<ClusterStatus['done']>[number];

/** The results of the last requested move and restores. Read from the record, so they survive a crash. */
export function finishedRequestsOf(record: StatusInput['record']): readonly Done[] {
  const { move, results = [] } = record?.backups ?? {};
  return [...(move?.phase === 'over' ? [finishedMoveEntry(move)] : []), ...results.flatMap(restored)];
}

function finishedMoveEntry(move: Move): Done {
  const { from, to, since, why, awayMs, replicas } = move;
  const service = servicesInMove(move).join(' and ');
  const common = { at: isoTime(since), request: 'Move' } as const;
  const away = awayMs === undefined ? '' : `downtime ${Math.round(awayMs / 1_000)} s`;
  if (why !== undefined)
    return { ...common, what: `did not move ${service} to ${to}`, why: away === '' ? why : `${why}; ${away}` };
  const rest = away || (replicas === 0 ? 'still scaled to 0' : 'not running yet');
  return { ...common, what: `moved ${service} from ${from} to ${to}, ${rest}`, why: '' };
}

function restored({ kind, service, endedAt, hasSucceeded, message }: RequestResult): readonly Done[] {
  if (kind === 'Backup') return [];
  const [done, failed] = RESTORE_VERBS[kind];
  const what = `${hasSucceeded ? done : failed} ${service}`;
  return [{ at: isoTime(endedAt), what, why: message, request: 'Restore' }];
}

const RESTORE_VERBS = {
  Restore: ['restored', 'did not restore'],
  Undo: ['undid the restore of', 'did not undo the restore of'],
  StartEmpty: ['skipped the restore of', 'did not skip the restore of'],
} as const;
