import { stepsOrText } from '../diagnosis.ts';
import { isExposureMuted } from '../exposure/mutes.ts';
import { isSwarmWideHold } from '../hold.ts';
import { DOCUMENT_MISSING } from '../status/pending-deletion.ts';
import type { ClusterStatus, Notice } from '../status/status.ts';
import { isProblemReason, PROBLEM_REASONS, SEVERITIES } from './catalog.ts';
import { type ClusterProblem, clusterProblem } from './cluster-problem.ts';
import { type DataInputs, dataProblemsOf } from './data-problems.ts';
import { type DataNodeInputs, withLostDataNode } from './lost-data-node.ts';
import { nodeProblemsOf } from './node-problems.ts';
import { type ServiceInputs, serviceProblemsOf, tasksProblemId } from './service-problems.ts';
import { type SiteInputs, siteProblemsOf } from './site-problems.ts';
import { withStepsThatFit } from './steps-that-fit.ts';
import { withWayBack } from './way-back.ts';

/**
 * Every problem and recommendation of a cluster, worst first. It reads only the status, so it also evaluates files that
 * an earlier version wrote.
 */
export function problemsOf(status: ClusterStatus): readonly ClusterProblem[] {
  const ofNodes = nodeProblemsOf(status);
  const ofWorkloads = workloadProblemsOf(status).map((problem) =>
    withWayBack(withLostNode(problem, ofNodes, status), status),
  );
  return withMutes(worstFirst([...ofNodes, ...ofWorkloads, ...status.warnings.map(specWarning)]), status);
}

/** The status without the recommendations that `spec.alerts.mute` dismisses. */
export function withoutDismissedAdvice(status: ClusterStatus): ClusterStatus {
  if (!status.alerts) return status;
  const isShown = (problem: ClusterProblem): boolean => problem.severity !== 'advice' || !isMuted(problem, status);
  const { notices: all = [], ...rest } = status;
  const notices = all.filter((notice) => isShown(noticeProblem(notice)));
  const warnings = status.warnings.filter((warning) => isShown(specWarning(warning)));
  return { ...rest, warnings, ...(notices.length > 0 && { notices }) };
}

const isMuted = ({ reason, subject, notification }: ClusterProblem, { alerts }: ClusterStatus): boolean =>
  isExposureMuted(reason, subject?.name, alerts?.mute) ||
  (alerts?.mute ?? []).some(
    (mute) =>
      (mute.reason === reason || mute.reason === notification?.reason) &&
      (mute.subject === undefined || mute.subject === subject?.name),
  );

/** Muting a node or a network fault also mutes the phase Degraded that it causes. */
function withMutes(problems: readonly ClusterProblem[], status: ClusterStatus): readonly ClusterProblem[] {
  const muted = problems.filter((problem) => isMuted(problem, status));
  const isOfMuted = ({ source, explainedBy }: ClusterProblem): boolean =>
    source === 'cluster' && muted.some(({ id }) => id === explainedBy);
  return problems.map((problem) =>
    muted.includes(problem) || isOfMuted(problem) ? { ...problem, isMuted: true } : problem,
  );
}

/** A warning starts with its field. */
function specWarning(message: string): ClusterProblem {
  const name = /^(spec\S*): /.exec(message)?.[1];
  return clusterProblem('SpecWarning', {
    source: 'notice',
    message,
    subject: name ? { kind: 'Field', name } : undefined,
  });
}

export type WorkloadInputs = ServiceInputs & SiteInputs & DataInputs & DataNodeInputs;

/** The part of `problemsOf` that does not depend on the phase. The controller needs it to word the phase's message. */
export function workloadProblemsOf(status: WorkloadInputs): readonly ClusterProblem[] {
  const notices = new Set(status.notices);
  // A notice that restates the state of a backup or job is merged with it.
  const ofData = dataProblemsOf(status).map(([problem, kind]) => {
    const isOwn = ({ subject }: Notice): boolean => subject === undefined || subject.name === problem.subject?.name;
    const notice = [...notices].find((candidate) => candidate.kind === kind && isOwn(candidate));
    if (!notice) return problem;
    notices.delete(notice);
    const { cause, nextSteps, notification } = noticeProblem(notice);
    return { ...problem, cause: problem.cause === problem.message ? cause : problem.cause, nextSteps, notification };
  });
  const ofServices = serviceProblemsOf(status).map((problem) => withLostDataNode(problem, status));
  return worstFirst([
    ...ofServices,
    ...siteProblemsOf(status, ofServices),
    ...ofData,
    ...[...notices].map(noticeProblem),
  ]);
}

function noticeProblem({ kind, what, cure, nextSteps: steps, subject, condition }: Notice): ClusterProblem {
  const reason = condition !== undefined && isProblemReason(condition) ? condition : kind;
  const nextSteps = stepsOrText(steps, cure);
  const notification = { reason, text: withStepsThatFit(what, nextSteps, ': ') };
  const id = kind === 'RecurringCrashes' && subject && { id: tasksProblemId(subject.name) };
  return clusterProblem(reason, { source: 'notice', subject, message: what, nextSteps, notification, ...id });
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

const isOfWholeSwarm = (problem: ClusterProblem): boolean =>
  problem.reason === DOCUMENT_MISSING || isSwarmWideHold(problem);

function worstFirst(problems: readonly ClusterProblem[]): readonly ClusterProblem[] {
  const outages = new Set(problems.flatMap(({ id, reason }) => (reason === 'ServiceDown' ? id : [])));
  /** A failed deployment whose services run is less urgent than a service that is down. */
  function rankOf({ reason, source, explainedBy = '' }: ClusterProblem): number {
    const rank = PROBLEM_REASONS.indexOf(reason);
    const isOutranked = source === 'stack' && outages.size > 0 && !outages.has(explainedBy);
    return isOutranked ? Math.max(rank, PROBLEM_REASONS.indexOf('ServiceDown') + 0.5) : rank;
  }
  return [...problems].sort(
    (a, b) =>
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
      Number(isOfWholeSwarm(b)) - Number(isOfWholeSwarm(a)) ||
      rankOf(a) - rankOf(b) ||
      Number(b.awaitsDataNode ?? false) - Number(a.awaitsDataNode ?? false),
  );
}
