import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';

/** Retains the start of each drift. A drift is recognized by its text, so its images must already be labeled or hidden. */
export function withDriftStarts(status: ClusterStatus, before: StatusFile | null): ClusterStatus {
  const drift = status.drift.map((entry) => {
    const previous = before?.status.drift.find(
      ({ what, difference }) => what === entry.what && difference === entry.difference,
    );
    return { ...entry, since: previous?.since ?? entry.since };
  });
  return { ...status, drift };
}
