import { alertPolicyOf, delayOfPolicy, notificationOf } from '../problems/alert-policy.ts';
import type { ClusterProblem } from '../problems/cluster-problem.ts';
import type { IndexProblem } from './fleet-status.ts';
import { managesWorkloads } from './health.ts';
import { DOCUMENT_MISSING } from './pending-deletion.ts';
import type { ClusterStatus } from './status.ts';
import { appliesTo } from './troubles.ts';

/** The view of a cluster's problems that notifications and `skep_problem` read. */
export function indexProblemsOf(status: ClusterStatus, problems: readonly ClusterProblem[]): readonly IndexProblem[] {
  const byId = new Map(problems.map((problem) => [problem.id, problem]));
  const explanationOf = ({ explainedBy }: ClusterProblem) => byId.get(explainedBy ?? '');
  const rootOf = (problem: ClusterProblem): ClusterProblem => {
    const explanation = explanationOf(problem);
    return explanation ? rootOf(explanation) : problem;
  };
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
      const root = rootOf(problem);
      return {
        ...entry,
        alert: {
          reason: notification.reason,
          because: notification.text,
          delayMs: isOverdue ? 0 : delayOfPolicy(alertPolicyOf(problem), status.alerts?.delayMs),
          ...(root !== problem && { group: root.id }),
          ...(isOnlySummary(problem) && { summary: true as const }),
          ...(isIntermittent && { intermittent: true as const }),
        },
      };
    });
}

/** A deployment that fails is news even if its service was already reported. */
const isOnlySummary = ({ reason, isSummary }: ClusterProblem): boolean =>
  isSummary === true && reason !== 'StackFailed' && reason !== 'StackRolledBack';
