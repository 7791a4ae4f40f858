import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { badInput } from '../../base/exit.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { readFleet } from '../../report/status-files.ts';
import { readObserved } from './observe-cluster.ts';

/** Observations saved in status files. */
export interface SavedObservations {
  readonly observations: ReadonlyMap<string, Observed>;
  /** The states of each cluster's stacks, as its controller reported them. */
  readonly reportedStacks: ReadonlyMap<string, ClusterStatus['stacks']>;
  /**
   * True if read from a whole status directory. A spec without a status then declares a cluster that does not exist
   * yet.
   */
  readonly isDirectory: boolean;
}

/** Reads one status file, or a directory of them. */
export async function readSavedObservations(path: string): Promise<SavedObservations> {
  const isDirectory = (await stat(path).catch(() => null))?.isDirectory() ?? false;
  if (!isDirectory) {
    const { file, observed } = await readObserved(path);
    const reportedStacks = new Map([[observed.cluster, file.status.stacks]]);
    return { observations: new Map([[observed.cluster, observed]]), reportedStacks, isDirectory };
  }
  const { clusters, unreadable } = await readFleet(path);
  if (unreadable.length > 0) throw badInput(unreadable.map((file) => join(path, file)).join('\n'));
  const observations = new Map<string, Observed>();
  for (const { metadata, status } of clusters) {
    if (status.phase === 'Deleted') continue;
    const { observed } = await readObserved(join(path, `${metadata.name}.json`));
    observations.set(metadata.name, observed);
  }
  const reportedStacks = new Map(clusters.map(({ metadata, status }) => [metadata.name, status.stacks]));
  return { observations, reportedStacks, isDirectory };
}

/** The observation of a cluster that does not exist. */
export function emptyObservation(cluster: ClusterName, now: number): Observed {
  const shared = { state: 'absent', differences: [], forwardTo: null, leftovers: 0, images: {} } as const;
  return {
    cluster,
    now,
    record: { ok: true, value: null },
    infrastructure: { ok: true, value: { machines: [], shared, unmanaged: [] } },
    swarm: { ok: true, value: null },
  };
}
