import type { ClusterStatus } from '../status/status.ts';
import type { ReportedDeployment } from '../status/trends.ts';
import type { ClusterProblem } from './cluster-problem.ts';
import { failedInWatch } from './service-problems.ts';

/** The one rule by which notifications and the web UI blame a problem on a deployment. */

/** The problem that causes this one, directly or not, or else the problem itself. */
export function rootOf(problem: ClusterProblem, problems: readonly ClusterProblem[]): ClusterProblem {
  const explanation = problem.explainedBy && problems.find(({ id }) => id === problem.explainedBy);
  return explanation ? rootOf(explanation, problems) : problem;
}

/** Undefined if a lost node or another service explains the problem, or no recent deployment can. */
export function causingDeployment(
  status: ClusterStatus,
  problem: ClusterProblem,
  root: ClusterProblem,
): ReportedDeployment | undefined {
  const isBlocked =
    problem.source === 'service' &&
    status.services?.some(({ name, blockedBy }) => name === problem.subject?.name && blockedBy !== undefined);
  const isOfLostNode = root.reason === 'NodeDown' || root.reason === 'DataNodeLost' || root.awaitsDataNode;
  return isBlocked || isOfLostNode ? undefined : suspectOf(status, problem);
}

export const isRollingBackNow = ({ state, rollback }: NonNullable<ClusterStatus['stacks']>[number]): boolean =>
  state === 'Deploying' && rollback?.isComplete === false;

/** The latest deployment of the problem's stack, if it may yet fail or has failed, and it changed the problem's subject. */
function suspectOf(status: ClusterStatus, { subject, source }: ClusterProblem): ReportedDeployment | undefined {
  if (source === 'backup' || !subject || subject.kind === 'Node') return undefined;
  const check = status.httpChecks?.find(({ url }) => url === subject.name);
  const stackName = check?.stack ?? subject.name;
  const stack = status.stacks?.find(({ name, services = [] }) =>
    subject.kind !== 'Service' ? name === stackName : services.some((service) => service.name === subject.name),
  );
  const deployment = status.deployments?.find((candidate) => candidate.stack === stack?.name);
  if (!stack || !deployment || deployment.hash !== stack.hash) return undefined;
  // A held commit has not been deployed.
  if (stack.state === 'Held' && deployment.isHeld) return undefined;
  // The planner has found another cause, such as a database that went down.
  if (stack.deployment?.outage && deployment.result === 'Succeeded') return undefined;
  // The alert for a site may precede the verdict on its deployment.
  const { startedAt, endedAt = startedAt } = deployment;
  const blamedUntil = stack.rollback && stack.rollback.at < endedAt ? stack.rollback.at : endedAt;
  if (check?.state === 'Failing' && startedAt <= check.since && check.since <= blamedUntil) return deployment;
  const change = stack.services?.find(({ name }) => name === subject.name)?.change;
  const isChanged = change !== undefined && change.commit === deployment.commit;
  // The alert for a service may precede the verdict too.
  if (source === 'service' && isChanged && stack.deployment?.phase === 'watch') return deployment;
  // A rollback replaces the service's last change.
  if (isRollingBackNow(stack) && deployment.services?.some(({ name, failure }) => name === subject.name && failure))
    return deployment;
  if (deployment.result === 'Succeeded' || deployment.result === 'Superseded') return undefined;
  // The commit no longer runs. It remains the cause only of an automatic rollback, and of an outage that preceded that.
  if (stack.state === 'RolledBack' && (stack.rollback?.by || (check && check.since > blamedUntil))) return undefined;
  if (stack.state === 'Healthy' || (stack.state === 'Degraded' && !failedInWatch(status, stack))) return undefined;
  return subject.kind !== 'Service' || isChanged ? deployment : undefined;
}
