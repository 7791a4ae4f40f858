import { type Move, servicesInMove } from '../../model/data/move.ts';
import type { RequestResult } from '../../model/data/operation.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

type RecentAction = NonNullable<ClusterStatus['done']>[number];

/** The results of the last requested move, restores and upgrades. Read from the record, so they survive a crash. */
export function finishedRequestsOf(record: StatusInput['record']): readonly RecentAction[] {
  const { move, results = [], services = {} } = record?.backups ?? {};
  return [
    ...(move?.phase === 'over' ? [finishedMoveEntry(move)] : []),
    ...results.flatMap(finishedRestoreEntries),
    ...Object.entries(services).flatMap(([service, { upgraded }]): readonly RecentAction[] => {
      if (!upgraded) return [];
      const what = `${upgraded.hasSucceeded ? 'upgraded' : 'did not upgrade'} ${service}`;
      return [{ at: isoTime(upgraded.at), what, why: upgraded.message, request: 'Upgrade' }];
    }),
  ];
}

function finishedMoveEntry(move: Move): RecentAction {
  const { from, to, since, why, awayMs, replicas } = move;
  const service = servicesInMove(move).join(' and ');
  const common = { at: isoTime(since), request: 'Move' } as const;
  const downtime = awayMs === undefined ? '' : `downtime ${Math.round(awayMs / 1_000)} s`;
  if (why !== undefined)
    return { ...common, what: `did not move ${service} to ${to}`, why: downtime === '' ? why : `${why}; ${downtime}` };
  const detail = downtime || (replicas === 0 ? 'still scaled to 0' : 'not running yet');
  return { ...common, what: `moved ${service} from ${from} to ${to}, ${detail}`, why: '' };
}

function finishedRestoreEntries({
  kind,
  service,
  endedAt,
  hasSucceeded,
  message,
}: RequestResult): readonly RecentAction[] {
  if (kind === 'Backup') return [];
  const [successVerb, failureVerb] = RESTORE_VERBS[kind];
  const summary = `${hasSucceeded ? successVerb : failureVerb} ${service}`;
  return [{ at: isoTime(endedAt), what: summary, why: message, request: 'Restore' }];
}

const RESTORE_VERBS = {
  Restore: ['restored', 'did not restore'],
  Undo: ['undid the restore of', 'did not undo the restore of'],
  StartEmpty: ['skipped the restore of', 'did not skip the restore of'],
} as const;
