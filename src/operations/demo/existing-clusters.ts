import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { PROVIDER_KINDS } from '../../model/ids.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import { TRAITS } from '../../model/provider-traits.ts';
import type { RunOptions } from '../../model/run-options.ts';
import { readFleet } from '../../report/status-files.ts';
import type { PreviewDeps } from '../preview/deps.ts';

/** The clusters known to exist. */
export interface ExistingClusters {
  readonly clusters: readonly string[];
  /** Why a provider could not list its clusters. Null if every relevant provider responded. */
  readonly listError: string | null;
}

/**
 * Uses the status files. If there are none, for example after their mount was lost, lists the records that providers
 * store with the clusters.
 */
export async function findExistingClusters({ paths, owner }: RunOptions, deps: PreviewDeps): Promise<ExistingClusters> {
  const { clusters } = await readFleet(paths.status);
  const fromStatus = clusters.filter((file) => file.status.phase !== 'Deleted').map((file) => file.metadata.name);
  if (fromStatus.length > 0) return { clusters: fromStatus, listError: null };
  const lists = await Promise.all(
    PROVIDER_KINDS.map(async (kind) => {
      const provider = await deps.provider(kind, owner, paths);
      try {
        return { kind, list: await provider.records.list(deps.signal) };
      } finally {
        await provider.close();
      }
    }),
  );
  const recorded = lists.flatMap(({ list }) => (list.ok ? list.value.map(({ cluster }) => cluster) : []));
  const problem = lists.flatMap(({ kind, list }) =>
    TRAITS[kind].usesLocalEngine && !list.ok ? [list.problem] : [],
  )[0];
  const isUncertain =
    problem !== undefined && ((await hadClusters(paths.state)) || !isNoEngine(problem, deps.env.DOCKER_HOST));
  return { clusters: recorded, listError: isUncertain ? describeProblem(problem) : null };
}

/** While local clusters exist, the controller keeps a file in the state directory that names their engine. */
const hadClusters = (state: string): Promise<boolean> =>
  access(join(state, 'docker-engine')).then(
    () => true,
    () => false,
  );

/**
 * Whether Docker is missing or inaccessible to this user. That is common on hosts where people try skep, and such users
 * have no local clusters.
 */
const isNoEngine = (problem: Problem, dockerHost: string | undefined): boolean =>
  problem.kind === 'unreachable' &&
  (/ENOENT|EACCES|permission denied/i.test(problem.detail) || !(dockerHost || 'unix://').startsWith('unix://'));
