import { SKEP } from '../commands.ts';
import { sentenceOf } from '../diagnosis.ts';
import { shortCommit } from '../image-names.ts';
import { notificationOf } from '../problems/alert-policy.ts';
import { causingDeployment, isRollingBackNow } from '../problems/blame.ts';
import { catalogRowOf, type ProblemReason } from '../problems/catalog.ts';
import type { ClusterProblem } from '../problems/cluster-problem.ts';
import { isWithdrawal } from '../problems/service-problems.ts';
import { withStepsThatFit } from '../problems/steps-that-fit.ts';
import type { Subject } from '../problems/subject.ts';
import { PROXY_SERVICE } from '../sites/route.ts';
import type { AlertWording } from './fleet-status.ts';
import type { ClusterStatus } from './status.ts';
import type { ReportedDeployment } from './trends.ts';

/** Words a problem for a person who reads it on a phone, where the title may be all that is shown. */

/** Completes "shop_web in prod …". Every other reason uses the title of its catalog row. */
const PREDICATES: Partial<Record<ProblemReason, string>> = {
  ServiceDown: 'is down',
  ServiceDegraded: 'is degraded',
  RecurringCrashes: 'keeps crashing',
  JobFailed: 'failed',
  NodeDown: 'is down',
  SiteDown: 'is down',
  StackFailed: 'failed to deploy',
  StackRolledBack: 'was rolled back',
  StackHeld: 'waits for an operator',
  StackDegraded: 'is unhealthy',
  Degraded: 'is degraded',
  QuorumLost: 'has lost its quorum',
};

const CAUSE_PREDICATES: Readonly<Record<string, string>> = {
  Crashed: 'is crashing',
  Killed: 'is crashing',
  OutOfMemory: 'runs out of memory',
};

/** @param root the problem that causes this one, or the problem itself */
export function alertWordingOf(
  cluster: string,
  status: ClusterStatus,
  problem: ClusterProblem,
  root: ClusterProblem,
): AlertWording {
  const { reason, subject, source } = problem;
  const predicate = predicateOf(status, problem);
  const label = labelOf(status, problem);
  const place = subject ? `${nameInMessages(subject)} in ${cluster}` : cluster;
  const rootLabel = reason === 'SiteDown' && root !== problem && labelOf(status, root);
  const why = rootLabel ? `: ${root.reason === 'NodeDown' ? 'node ' : ''}${rootLabel}` : '';
  const deployment = causingDeployment(status, problem, root);
  const hasTasks = source === 'service' || reason === 'RecurringCrashes' || reason === 'JobFailed';
  return {
    title: predicate ? `${place} ${predicate}${why}` : `${place}: ${catalogRowOf(reason).title}`,
    ...(label && { label }),
    ...(root !== problem && isEffect(status, problem, root) && { isEffect: true }),
    ...(!isRestatement(problem) && { detail: detailOf(cluster, status, problem, predicate !== undefined) }),
    ...(deployment?.commit && { commit: describeCommit(deployment) }),
    ...((source === 'site' || source === 'stack') && { command: SKEP.explain(cluster) }),
    ...(hasTasks && subject && { command: SKEP.explain(cluster, subject.name) }),
  };
}

const serviceOf = ({ services }: ClusterStatus, { source, subject }: ClusterProblem) =>
  source === 'service' ? services?.find(({ name }) => name === subject?.name) : undefined;

function predicateOf(status: ClusterStatus, problem: ClusterProblem): string | undefined {
  if (problem.isNews && problem.reason === 'StackDegraded') return 'failed after its deployment';
  if (isWithdrawal(problem, status)) return PREDICATES.StackFailed;
  const { cause, isHanging } = serviceOf(status, problem) ?? {};
  if (isHanging) return 'fails its health check';
  return CAUSE_PREDICATES[cause?.reason ?? ''] ?? PREDICATES[problem.reason];
}

function labelOf(status: ClusterStatus, problem: ClusterProblem): string | undefined {
  const predicate = predicateOf(status, problem);
  return problem.subject && predicate && `${nameInMessages(problem.subject)} ${predicate}`;
}

/** A service of a lost node has a problem of its own if, for example, it fits on no other node. */
function isEffect(status: ClusterStatus, problem: ClusterProblem, root: ClusterProblem): boolean {
  if (problem.reason === 'SiteDown') return true;
  const service = serviceOf(status, problem);
  if (!service) return false;
  const isWaiting = service.cause === undefined || service.cause.reason === 'Unschedulable';
  return service.blockedBy !== undefined || (root.reason === 'NodeDown' && isWaiting);
}

export function nameInMessages({ kind, name }: Subject): string {
  if (kind === 'Site') return name.replace(/^https?:\/\/|\/$/g, '');
  return kind === 'Stack' ? `stack ${name}` : name;
}

/** The phase Degraded says nothing that its lost node does not. */
const isRestatement = ({ reason, explainedBy }: ClusterProblem): boolean =>
  reason === 'Degraded' && explainedBy !== undefined;

/** What the title does not say. */
function detailOf(cluster: string, status: ClusterStatus, problem: ClusterProblem, hasPredicate: boolean): string {
  const { reason, source, subject, cause, details, nextSteps } = problem;
  const withRemedy = (text: string): string => withStepsThatFit(text, nextSteps);
  if (reason === 'Degraded') return status.summary ?? status.because;
  if (reason === 'NodeDown') {
    const node = status.nodes.find(({ name }) => name === subject?.name);
    const services = Object.keys(node?.services ?? {}).sort();
    const tasks = services.length > 0 ? `it ran tasks of ${services.join(', ')}` : 'it ran no tasks';
    // Its proxy may outlive a Docker engine that hangs, and then passes the load balancer's check.
    const proxy = services.includes(PROXY_SERVICE)
      ? '; clients that reach this node may fail: take it out of DNS or your load balancer'
      : '';
    return `${node?.message ? `${node.message}; ` : ''}${tasks}${proxy}`;
  }
  if (source === 'service') {
    const service = status.services?.find(({ name }) => name === subject?.name);
    if (!service) return problem.message;
    const shortfall = status.servicesBelowStrength.find(({ name }) => name === subject?.name);
    const count = service.cause && shortfall ? `${shortfall.running} of ${shortfall.declared} tasks are running: ` : '';
    const isRollingBack = status.stacks?.some((stack) => stack.name === service.stack && isRollingBackNow(stack));
    return isRollingBack ? `${count}${cause}; a rollback is in progress` : withRemedy(count + cause);
  }
  if (!hasPredicate) return notificationOf(problem).text;
  if (reason === 'SiteDown') return withRemedy(cause) + releaseClauseOf(cluster, status, problem);
  if (source !== 'stack') return withRemedy(cause);
  const checks = (status.httpChecks ?? []).filter(({ stack }) => stack === subject?.name);
  const isServing = checks.length > 0 && checks.every(({ state }) => state === 'Passing');
  return withStepsThatFit(
    (isServing ? 'its site answers now; ' : '') + sentenceOf({ cause, details }),
    nextSteps,
    '; ',
  );
}

/** Names the deployment or the requested rollback that a site's outage may come from, unless another problem explains it. */
function releaseClauseOf(cluster: string, { httpChecks, stacks }: ClusterStatus, problem: ClusterProblem): string {
  const check = httpChecks?.find(({ url }) => url === problem.subject?.name);
  const stack = stacks?.find(({ name }) => name === check?.stack);
  if (!check || !stack || problem.explainedBy !== undefined) return '';
  if (stack.state === 'Deploying') return `; stack ${stack.name} is being deployed: ${stack.because}`;
  if (stack.state !== 'RolledBack' || !stack.rollback?.by || check.since < stack.rollback.at) return '';
  return `; if the rollback caused this, undo it with ${SKEP.rollback(cluster, stack.name, { cancel: true })}`;
}

function describeCommit({ commit = '', subject, author, isDirty }: ReportedDeployment): string {
  return `commit ${shortCommit({ commit, isDirty })}${author ? ` by ${author}` : ''}${subject ? `: ${subject}` : ''}`;
}
