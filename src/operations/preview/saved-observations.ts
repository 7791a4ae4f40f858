import { readFile, realpath, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { realPathOf, repositoryOf } from '../../base/ask-git.ts';
import { badInput } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { isWithin } from '../../compose/project/entries.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { PUBLISHERS_FILE, publishersSchema } from '../../model/status/status-branch.ts';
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
  /** From the status branch: the specs directory of each cluster's controller, relative to the repository. */
  readonly specDirectories?: ReadonlyMap<string, string>;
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
  const publishers = parseJson(publishersSchema, await readFile(join(path, PUBLISHERS_FILE), 'utf8').catch(() => ''));
  const specDirectories = new Map(
    Object.entries(publishers ?? {}).map(([file, { specs }]) => [file.replace(/\.json$/, ''), specs]),
  );
  return { observations, reportedStacks, isDirectory, specDirectories };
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

/**
 * The saved clusters whose specs belong in `specs`. The status branch also has the clusters of controllers that follow
 * other directories of the repository. A cluster whose directory is unknown is included.
 */
export async function savedClustersOf(specs: string, { observations, specDirectories }: SavedObservations) {
  const directory = await realpath(specs).catch(() => specs);
  const root = repositoryOf(directory);
  return [...observations.keys()].filter((name) => {
    const followed = specDirectories?.get(name);
    return root === null || followed === undefined || isWithin(directory, resolve(root, followed));
  });
}

/** A status file has only its cluster's name, so controllers that share the status branch overwrite each other's. */
export function otherClusterWarnings(name: string, specFile: string, { specDirectories }: SavedObservations) {
  const [followed, path] = [specDirectories?.get(name), realPathOf(specFile)];
  const root = repositoryOf(path);
  if (root === null || followed === undefined || isWithin(resolve(root, followed), path)) return [];
  return [
    `this plan may be wrong: the status of ${name} comes from the controller of ${followed}, and this spec is not in that directory. Clusters of one name cannot share the status branch`,
  ];
}
