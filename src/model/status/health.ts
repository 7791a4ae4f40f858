import { affectsHealth } from '../problems/catalog.ts';
import type { ClusterProblem } from '../problems/cluster-problem.ts';
import { problemsOf, type WorkloadInputs, workloadProblemsOf } from '../problems/collect.ts';
import { judgedPhaseOf } from './scheduled-changes.ts';
import type { ClusterStatus } from './status.ts';

/** The phase and the `Ready` condition describe nodes only. The `Healthy` condition adds this view of the problems. */

export type HealthProblem = ClusterProblem;

/** What makes a Ready cluster unhealthy, worst first: any problem of a workload or drift, and the errors among notices. */
export const healthProblemsOf = (status: WorkloadInputs): readonly HealthProblem[] =>
  workloadProblemsOf(status).filter((problem) => affectsHealth(problem.reason) && !isExpectedState(problem));

/** A stack that is degraded, or a site that is down, only by planned downtime or an update, which is reported instead. */
const isExpectedState = ({ reason, severity }: ClusterProblem): boolean =>
  (reason === 'StackDegraded' || reason === 'SiteDown') && severity === 'progress';

/** In a crash loop, all tasks run most of the time. A failed update is reported by its stack. */
export function crashLoopsOf(status: WorkloadInputs) {
  const { services = [], servicesBelowStrength } = status;
  const degraded = new Set(
    workloadProblemsOf(status).flatMap(({ reason, subject }) => (reason === 'ServiceDegraded' ? subject?.name : [])),
  );
  return services.filter(
    ({ name, update, running }) =>
      degraded.has(name) && !update && running > 0 && !servicesBelowStrength.some((other) => other.name === name),
  );
}

export const AS_DECLARED = 'everything is as declared';

/** The sentence for a cluster whose nodes are ready. */
export function describeHealth(problems: readonly HealthProblem[]): string {
  const [worst] = problems;
  if (!worst) return AS_DECLARED;
  const isCounted = ({ isSummary, severity }: HealthProblem): boolean =>
    !isSummary && (severity !== 'progress' || worst.severity === 'progress');
  const others = problems.filter(isCounted).length - 1;
  return others > 0 ? `${worst.message} (and ${others} more ${others === 1 ? 'problem' : 'problems'})` : worst.message;
}

/** Whether skep manages the workloads in this phase. */
export const managesWorkloads = (phase: ClusterStatus['phase']): boolean =>
  !['Pending', 'Deleting', 'Deleted', 'Orphaned'].includes(phase);

/**
 * The problem that belongs in the headline. A phase other than Ready already shows that the cluster is not as declared,
 * so it gets only the errors of workloads and hosts, and the problems that are worse than the phase suggests.
 */
export function headlineProblemOf(status: ClusterStatus, problems = problemsOf(status)): HealthProblem | undefined {
  const phase = judgedPhaseOf(status);
  if (!managesWorkloads(phase)) return undefined;
  const isChanging = phase === 'Creating' || phase === 'Updating';
  return problems.find((problem) => {
    const { severity, source } = problem;
    // The phase Held does not show that the cluster is degraded.
    if (source === 'cluster') return phase !== status.phase;
    if (severity === 'advice' || isExpectedState(problem)) return false;
    if (source === 'hold' || source === 'node' || source === 'network')
      return severity === 'error' && phase !== 'Degraded';
    return phase === 'Ready' || severity === 'error' || (severity === 'warning' && isChanging);
  });
}
