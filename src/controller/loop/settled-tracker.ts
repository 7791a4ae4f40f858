import type { ClusterName } from '../../model/ids.ts';
import type { Outcome, SettledState } from './workers.ts';

/** Consecutive times a cluster must be found settled. The first may be just before another change starts. */
const REQUIRED_SETTLED_COUNT = 2;

/** Tracks whether every cluster is settled, for `--once`. */
export interface SettledTracker {
  /** Records the outcome of a reconciliation. Returns true if the cluster should be checked again soon. */
  note(cluster: ClusterName, outcome: Outcome): boolean;
  /** Call when the cluster has changed and must settle again. */
  forget(cluster: ClusterName): void;
  allRest(clusters: Iterable<ClusterName>): boolean;
  results(clusters: Iterable<ClusterName>): readonly SettledCluster[];
}

export interface SettledCluster extends SettledState {
  readonly name: ClusterName;
}

export function createSettledTracker(): SettledTracker {
  const rests = new Map<ClusterName, { readonly times: number; readonly rest: SettledState }>();
  return {
    note(cluster, { rest }) {
      if (!rest) {
        rests.delete(cluster);
        return false;
      }
      const times = (rests.get(cluster)?.times ?? 0) + 1;
      rests.set(cluster, { times, rest });
      return times < REQUIRED_SETTLED_COUNT;
    },
    forget: (cluster) => void rests.delete(cluster),
    allRest: (clusters) => [...clusters].every((cluster) => (rests.get(cluster)?.times ?? 0) >= REQUIRED_SETTLED_COUNT),
    results: (clusters) =>
      [...clusters].sort().flatMap((name) => {
        const known = rests.get(name);
        return known ? [{ name, ...known.rest }] : [];
      }),
  };
}
