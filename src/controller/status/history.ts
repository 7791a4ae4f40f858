import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { formatConvergence } from '../../model/status/history-change.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';
import type { ClusterVerdict } from './verdict.ts';

/** Maximum number of changes in a status. */
const MAX_HISTORY_ENTRIES = 10;

/** A change starts when Ready becomes False, and ends when Ready becomes True or the cluster is deleted. */
export function historyOf(
  verdict: ClusterVerdict,
  { before, observed, record }: StatusInput,
): ClusterStatus['history'] {
  const history = before?.status.history ?? [];
  if (!verdict.ready) return history;
  const previousReady = before?.status.conditions.find((condition) => condition.type === 'Ready');
  const isNew = history.length === 0 || history.at(-1)?.result === 'Deleted';
  // Every swarm that skep created has a founder. An adopted swarm has none.
  const isAdopted = record?.founder === null;
  if (isNew && record?.firstReadyAt && (isAdopted || !before)) {
    const change = isAdopted ? 'adopted' : 'created';
    return [...history, { at: isoTime(record.firstReadyAt), change, durationMs: 0, result: verdict.reason }];
  }
  if (previousReady?.status !== 'False') return history;
  const durationMs = Math.max(0, Math.round(observed.now - fromIsoTime(previousReady.lastTransitionTime)));
  const change =
    verdict.phase === 'Deleted'
      ? removalOf(verdict)
      : isNew && record?.firstReadyAt !== null
        ? 'created'
        : formatConvergence({ generation: record?.generation ?? 0, after: previousReady.reason });
  return [...history, { at: isoTime(observed.now), change, durationMs, result: verdict.reason }].slice(
    -MAX_HISTORY_ENTRIES,
  );
}

const removalOf = ({ released }: ClusterVerdict): string => (released ? 'released' : 'deleted');
