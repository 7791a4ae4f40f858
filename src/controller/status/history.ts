import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { formatConvergence } from '../../model/status/history-change.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';
import type { Verdict } from './verdict.ts';

/** Maximum number of changes in a status. */
const MAX_HISTORY_ENTRIES = 10;

/** A change starts when Ready becomes False, and ends when Ready becomes True or the cluster is deleted. */
export function historyOf(verdict: Verdict, { before, observed, record }: StatusInput): ClusterStatus['history'] {
  const past = before?.status.history ?? [];
  if (!verdict.ready) return past;
  const last = before?.status.conditions.find((c) => c.type === 'Ready');
  const isNew = past.length === 0 || past.at(-1)?.result === 'Deleted';
  // Every swarm that skep created has a founder. An adopted swarm has none.
  const isTheirs = record?.founder === null;
  if (isNew && record?.firstReadyAt && (isTheirs || !before)) {
    const change = isTheirs ? 'adopted' : 'created';
    return [...past, { at: isoTime(record.firstReadyAt), change, durationMs: 0, result: verdict.reason }];
  }
  if (last?.status !== 'False') return past;
  const durationMs = Math.max(0, Math.round(observed.now - fromIsoTime(last.lastTransitionTime)));
  const change =
    verdict.phase === 'Deleted'
      ? removalOf(verdict)
      : isNew && record?.firstReadyAt !== null
        ? 'created'
        : formatConvergence({ generation: record?.generation ?? 0, after: last.reason });
  return [...past, { at: isoTime(observed.now), change, durationMs, result: verdict.reason }].slice(
    -MAX_HISTORY_ENTRIES,
  );
}

const removalOf = ({ released }: Verdict): string => (released ? 'released' : 'deleted');
