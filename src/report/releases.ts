import type { ClusterStatus } from '../model/status/status.ts';

/** What commands and the web UI say about rolling a stack back. */

export type StackStatus = NonNullable<ClusterStatus['stacks']>[number];

export const isFailing = ({ state, lateFailure }: StackStatus): boolean =>
  ['Failed', 'RolledBack', 'Degraded'].includes(state) || lateFailure !== undefined;

export const canRollBack = ({ lastHealthy, rollback }: StackStatus): boolean => lastHealthy !== undefined && !rollback;

export const describeLastHealthy = ({ lastHealthy }: StackStatus): string =>
  `its last healthy deployment${lastHealthy?.commit ? ` (commit ${lastHealthy.commit.slice(0, 8)})` : ''}`;

/** The warning that reverting the files would run an old version of a job, if it would. */
export function revertWarnings({ lastHealthy }: StackStatus): readonly string[] {
  const jobs = lastHealthy?.changedJobs?.join(', ');
  return jobs
    ? [
        `Reverting the files would run the old version of ${jobs} again. To avoid that, restore its current definition before you push the revert.`,
      ]
    : [];
}

/** The commits of the stack's deployments since the last healthy one, newest first. Each is the last one of its push. */
export const commitsDeployedSince = (
  { deployments = [] }: ClusterStatus,
  { name, lastHealthy }: StackStatus,
): readonly string[] => [
  ...new Set(
    deployments.flatMap(({ stack, startedAt, commit }) =>
      stack === name && commit && lastHealthy && startedAt > lastHealthy.at ? commit : [],
    ),
  ),
];
