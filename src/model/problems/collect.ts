import type { ClusterStatus } from '../status/status.ts';
import { isProblemReason, PROBLEM_REASONS, SEVERITIES } from './catalog.ts';
import { type ClusterProblem, clusterProblem } from './cluster-problem.ts';
import { type DataInputs, dataProblemsOf } from './data-problems.ts';
import { nodeProblemsOf } from './node-problems.ts';
import { type ServiceInputs, serviceProblemsOf } from './service-problems.ts';

/**
 * Every problem and recommendation of a cluster, worst first. It reads only the status, so it also evaluates files that
 * an earlier version wrote.
 */
export function problemsOf(status: ClusterStatus): readonly ClusterProblem[] {
  const ofNodes = nodeProblemsOf(status);
  const ofWorkloads = workloadProblemsOf(status).map((problem) => withLostNode(problem, ofNodes, status));
  return worstFirst([...ofNodes, ...ofWorkloads]);
}

export type WorkloadInputs = ServiceInputs & DataInputs & Pick<ClusterStatus, 'notices'>;
type Notice = NonNullable<WorkloadInputs['notices']>[number];

/** The part of `problemsOf` that does not depend on the phase. The controller needs it to word the phase's message. */
export function workloadProblemsOf(status: WorkloadInputs): readonly ClusterProblem[] {
  const notices = new Set(status.notices);
  // A notice that restates the state of a backup or job is merged with it.
  const ofData = dataProblemsOf(status).map(([problem, kind]) => {
    const isOwn = ({ subject }: Notice): boolean => subject === undefined || subject.name === problem.subject?.name;
    const notice = [...notices].find((candidate) => candidate.kind === kind && isOwn(candidate));
    if (!notice) return problem;
    notices.delete(notice);
    const { cause, remedy, notification } = noticeProblem(notice);
    return { ...problem, cause, remedy, notification };
  });
  return worstFirst([...serviceProblemsOf(status), ...ofData, ...[...notices].map(noticeProblem)]);
}

function noticeProblem({ kind, what, cure, subject, condition }: Notice): ClusterProblem {
  const reason = condition !== undefined && isProblemReason(condition) ? condition : kind;
  const notification = { reason, text: `${what}: ${cure}` };
  return clusterProblem(reason, { source: 'notice', subject, message: what, remedy: cure, notification });
}

/** Links a problem of a node, or of a service that ran there, to the loss of that node. */
function withLostNode(
  problem: ClusterProblem,
  ofNodes: readonly ClusterProblem[],
  { nodes }: ClusterStatus,
): ClusterProblem {
  const { subject } = problem;
  const isAffectedBy = (node: string | undefined): boolean =>
    subject?.kind === 'Service'
      ? nodes.find(({ name }) => name === node)?.services?.[subject.name] !== undefined
      : subject?.kind === 'Node' && subject.name === node;
  const lost = ofNodes.find((other) => other.reason === 'NodeDown' && isAffectedBy(other.subject?.name));
  return lost ? { ...problem, explainedBy: lost.id } : problem;
}

const worstFirst = (problems: readonly ClusterProblem[]): readonly ClusterProblem[] =>
  [...problems].sort(
    (a, b) =>
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
      PROBLEM_REASONS.indexOf(a.reason) - PROBLEM_REASONS.indexOf(b.reason),
  );
