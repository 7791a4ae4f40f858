import { alertPolicyOf, delayOfPolicy, notificationOf } from '../problems/alert-policy.ts';
import { rootOf } from '../problems/blame.ts';
import type { ClusterProblem } from '../problems/cluster-problem.ts';
import { appliesTo } from './alert-reasons.ts';
import { alertWordingOf } from './alert-wording.ts';
import type { IndexProblem } from './fleet-status.ts';
import { managesWorkloads } from './health.ts';
import { DOCUMENT_MISSING } from './pending-deletion.ts';
import type { ClusterStatus } from './status.ts';

/** The view of a cluster's problems that notifications and `skep_problem` read. Only with `cluster` is it worded. */
export function indexProblemsOf(
  status: ClusterStatus,
  problems: readonly ClusterProblem[],
  cluster?: string,
): readonly IndexProblem[] {
  const isConfirmed = ({ reason }: ClusterProblem): boolean =>
    reason === DOCUMENT_MISSING && status.deletionConfirmed === true;
  const notifies = (problem: ClusterProblem): boolean =>
    alertPolicyOf(problem) !== 'never' && problem.severity !== 'progress' && !problem.isMuted && !isConfirmed(problem);
  const isManaged = ({ source }: ClusterProblem): boolean =>
    managesWorkloads(status.phase) || status.deletesAt !== undefined || source === 'cluster' || source === 'hold';
  return problems
    .filter((problem) => problem.severity !== 'advice' && isManaged(problem) && appliesTo(status, problem))
    .map((problem): IndexProblem => {
      const { id, reason, severity, subject, isMuted, isOverdue, isIntermittent } = problem;
      const entry = { id, reason, severity, ...(subject && { subject }), ...(isMuted && { muted: true as const }) };
      if (!notifies(problem)) return entry;
      const notification = notificationOf(problem);
      const root = rootOf(problem, problems);
      const revision = problem.isNews && status.stacks?.find(({ name }) => name === subject?.name)?.hash;
      return {
        ...entry,
        alert: {
          reason: notification.reason,
          because: notification.text,
          delayMs: isOverdue ? 0 : delayOfPolicy(alertPolicyOf(problem), status.alerts?.delayMs),
          ...(root !== problem && { group: root.id }),
          ...(problem.isSummary && !problem.isNews && { summary: true as const }),
          ...(isIntermittent && { intermittent: true as const }),
          ...(revision && { revision }),
          ...(cluster && { wording: alertWordingOf(cluster, status, problem, root) }),
        },
      };
    });
}
