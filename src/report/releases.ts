import { ON_CONTROLLER_HOST, SKEP } from '../model/commands.ts';
import { describeSourceCommit } from '../model/image-names.ts';
import { risksOf } from '../model/rollback-risks.ts';
import { isShippedImage } from '../model/shipped-images.ts';
import type { RollbackTarget } from '../model/status/rollback-status.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { withdrawnServicesOf } from '../model/status/withdrawn-services.ts';

/** What commands and the web UI say about rolling a stack back. */

export type StackStatus = NonNullable<ClusterStatus['stacks']>[number];

/** False if an outage that the deployment did not cause explains the stack's state. */
export const isFailing = ({ state, lateFailure, deployment, isMoving }: StackStatus): boolean =>
  (['Failed', 'RolledBack', 'Degraded'].includes(state) && !deployment?.outage && !isMoving) ||
  lateFailure !== undefined;

/** False if the failure left every service on the last healthy deployment, as a failed check does. */
export const needsRollback = (stack: StackStatus): boolean => isFailing(stack) && !stack.lastHealthy?.isRunning;

export const canRollBack = ({ lastHealthy, rollback }: StackStatus): boolean =>
  lastHealthy !== undefined && (!rollback || (withdrawnServicesOf({ rollback }).length > 0 && !lastHealthy.isRunning));

const describeHealthy = (target: Partial<RollbackTarget> | undefined, isLatest: boolean): string =>
  `${isLatest ? 'its last' : 'an earlier'} healthy deployment${target?.commit ? ` (commit ${describeSourceCommit({ ...target, commit: target.commit })})` : ''}`;

export const describeTarget = ({ rollbackTargets }: StackStatus, target: RollbackTarget): string =>
  describeHealthy(target, rollbackTargets?.[0]?.id === target.id);

/** The deployment to which the stack is rolled back, or to which a plain rollback would return. */
export const describeLastHealthy = ({ lastHealthy, rollback, rollbackTargets }: StackStatus): string =>
  describeHealthy(
    rollbackTargets?.find(({ at, commit }) => at === lastHealthy?.at && commit === lastHealthy.commit) ?? lastHealthy,
    rollback?.to === undefined || rollback.to === rollbackTargets?.[0]?.id,
  );

/** Completes "To return STACK to its last healthy deployment". Empty if that has no known risk. */
export function riskClauseOf({ rollbackTargets: [target] = [] }: StackStatus): string {
  const risks = target ? risksOf(target) : [];
  return risks.length > 0 ? `, although ${risks.join(', and ')}` : '';
}

/** The warning that reverting the files would run an old version of a job, if it would. */
function revertWarnings({ lastHealthy, services = [] }: StackStatus): readonly string[] {
  const { changedJobs = [] } = lastHealthy ?? {};
  if (changedJobs.length === 0) return [];
  // The definition of a built job does not name its version.
  const isBuilt = services.some(({ name, image = '' }) => changedJobs.includes(name) && isShippedImage(image));
  const advice = isBuilt
    ? 'If that job has migrated the database, keep those migrations when you revert the code.'
    : 'To avoid that, restore its current definition before you push the revert, or correct that definition if the job failed.';
  return [`Reverting the files would run the old version of ${changedJobs.join(', ')} again. ${advice}`];
}

/** The warning that reverting these commits would also change other stacks, if they were deployed there too. */
function sharedCommitWarnings({ deployments = [] }: ClusterStatus, { name }: StackStatus, commits: readonly string[]) {
  const others = deployments.flatMap(({ stack, commit }) =>
    stack !== name && commit && commits.includes(commit) ? stack : [],
  );
  if (others.length === 0) return [];
  return [
    `The command below also reverts changes to stack ${[...new Set(others)].join(', ')}. To retain those, edit the files of ${name} instead.`,
  ];
}

/** The commits of the stack's deployments since the last healthy one, newest first. Each is the last one of its push. */
const commitsDeployedSince = (
  { deployments = [] }: ClusterStatus,
  { name, lastHealthy }: StackStatus,
): readonly string[] => [
  ...new Set(
    deployments.flatMap(({ stack, startedAt, commit }) =>
      stack === name && commit && lastHealthy && startedAt > lastHealthy.at ? commit : [],
    ),
  ),
];

/** The newest commit at which the stack had the files of its last healthy deployment. */
export const lastHealthyCommit = ({ lastHealthy }: StackStatus): string | null =>
  lastHealthy?.lastCommit ?? lastHealthy?.commit ?? null;

/**
 * Sentences on how to make a rollback permanent.
 * @param inGit the commits to revert. Null without a work tree, as on a manager: they then come from the status
 */
export function revertAdvice(
  status: ClusterStatus,
  stack: StackStatus,
  inGit: readonly string[] | null,
): readonly string[] {
  if (stack.release)
    return [
      ...revertWarnings(stack),
      `To make this permanent, revert or correct the change, and run: ${SKEP.deploy()}`,
    ];
  const commits = inGit ?? commitsDeployedSince(status, stack);
  if (commits.length === 0) return [...revertWarnings(stack), 'To make this permanent, undo the change in its files.'];
  const since = lastHealthyCommit(stack)?.slice(0, 8) ?? 'that deployment';
  const caveat = `The command below names only commits that were deployed. Also revert any other commit to the stack's files after ${since}.`;
  return [
    ...revertWarnings(stack),
    ...(inGit ? [] : [caveat]),
    ...sharedCommitWarnings(status, stack, commits),
    `To make this permanent, run: ${ON_CONTROLLER_HOST.revertCommits(commits)}`,
  ];
}
