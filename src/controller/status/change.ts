import { isoTime } from '../../model/iso-time.ts';
import { changesOf } from '../../model/spec-changes.ts';
import { type ClusterStatus, MAX_CHANGED_LINES } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

/** The most recently accepted spec change, from this reconciliation or an earlier one. */
export function changeOf({ record, observed, before, author }: StatusInput): Pick<ClusterStatus, 'change'> {
  const last = observed.record.ok ? observed.record.value : null;
  const known = before?.status.change;
  // A new cluster has no previous version, even if its name was used before.
  if (observed.record.ok && last === null) return {};
  if (!record || !last || record.specHash === last.specHash) return known ? { change: known } : {};
  const all = changesOf(last.spec, record.spec);
  const more = all.length - MAX_CHANGED_LINES;
  const lines = more > 0 ? [...all.slice(0, MAX_CHANGED_LINES - 1), `and ${more + 1} more`] : [...all];
  const by = author === 'by hand' ? { commit: null } : (author ?? { commit: record.source.commit });
  return { change: { at: isoTime(observed.now), ...by, lines } };
}
