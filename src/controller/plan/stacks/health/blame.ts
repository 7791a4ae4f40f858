import { type DeploymentRecord, mapChanges } from '../../../../model/deployment.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import { currentRelease, withFailure } from '../rollback/releases.ts';
import { type DeploymentPlan, STACK_RECHECK_MS, type StackSituation } from '../stack-plan.ts';
import { type CrashVerdict, crashVerdictsOf } from './crashes.ts';
import { type Evidence, evidenceOf, LATE_FAILURES } from './evidence.ts';
import {
  BURST_PATIENCE_MS,
  currentOutageOf,
  mayNeedOtherNode,
  NODE_DETECTION_MS,
  outageExplaining,
  UNNOTICED_OUTAGE_MS,
  watchOf,
} from './outages.ts';

/**
 * Decides whether a deployment has failed. It has only if a service that it changed fails, and no outage of a node or
 * dependency explains that. Evidence is a sign of failure, such as a crashed task (see evidence.ts). The watch period
 * follows the moment at which the deployment first became healthy, and was saved as a release.
 */

/**
 * Decides whether a deployment that has not been healthy yet has failed, and records which services caused that. The
 * failure lasts only as long as its evidence.
 */
export function withEarlyFailure(stack: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  const { failure: recordedFailure, ...deployment } = plan.deployment;
  if (plan.nextRecord && currentRelease(stack, plan.nextRecord)?.failure !== undefined) return plan;
  // A repair of a release that has been healthy says nothing about that release.
  const isRepair = plan.nextRecord && currentRelease(stack, plan.nextRecord);
  const hasFailed = !isRepair && plan.failure && (plan.state === 'Failed' || plan.state === 'RolledBack');
  const evidence = hasFailed ? evidenceOf('early', stack, plan) : [];
  // An outage that starts after the verdict does not undo it.
  const wasAlreadyCounted = ({ service, reason }: Evidence): boolean =>
    recordedFailure !== undefined && deployment.services[service]?.failure?.reason === reason;
  const counted = evidence.filter(
    (one) => wasAlreadyCounted(one) || !outageExplaining(one, deployment, stack.situation.swarm),
  );
  const markedDeployment = withCrashing(withSuspects(deployment, counted, stack), verdictsIn(stack, plan));
  if (!plan.failure || counted.length === 0)
    return withOutageNamed(stack, { ...plan, deployment: markedDeployment }, evidence);
  // Waiting prolongs the downtime of every failed update, so skep waits only if it cannot reach a node itself.
  const hasUnreachableNode = stack.situation.nodes.some(
    ({ machine, member }) => !machine.engine && member?.state === 'ready',
  );
  if (recordedFailure === undefined && hasUnreachableNode && mayBeOutage(stack, markedDeployment))
    return { ...plan, deployment: markedDeployment, isUndecided: true, recheckMs: STACK_RECHECK_MS };
  return { ...plan, deployment: { ...markedDeployment, failure: plan.cause } };
}

/**
 * Decides whether a deployment that became healthy has failed within its watch period. Such a failure is final: the
 * release is no longer a rollback target. The verdict is postponed while an outage may explain the evidence. A single
 * crash that Docker restarts is not enough.
 */
export function withLateFailure(stack: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  const { nextRecord } = plan;
  const release = nextRecord && currentRelease(stack, nextRecord);
  if (!release) return plan;
  const verdicts = verdictsIn(stack, plan);
  // Another service may still fail, and be withdrawn.
  if (release.failure !== undefined) return { ...plan, deployment: withCrashing(plan.deployment, verdicts) };
  const describe = (some: readonly CrashVerdict[]): string =>
    `${LATE_FAILURES.Crashed(some.map(({ service }) => service).join(', '))} after the deployment`;
  const decided = verdicts.filter(({ isDecided }) => isDecided);
  if (decided.length > 0) {
    const failure = describe(decided);
    const deployment = { ...withCrashing(withSuspects(plan.deployment, [], stack), verdicts), failure };
    return { ...plan, nextRecord: withFailure(nextRecord, release.hash, failure), deployment };
  }
  const judged = withLateEvidence(stack, { ...plan, nextRecord }, release);
  const marked = { ...judged, deployment: withCrashing(judged.deployment, verdicts) };
  return verdicts.length === 0 || judged.deployment.failure ? marked : undecided(marked, describe(verdicts));
}

const verdictsIn = (stack: StackSituation, { nextRecord, deployment }: DeploymentPlan): readonly CrashVerdict[] =>
  nextRecord ? crashVerdictsOf(stack.liveServices, stack, { ...nextRecord, deployment }) : [];

/** Marks the crashing services that have no other failure, so that the record has the time when skep first saw that. */
const withCrashing = (deployment: DeploymentRecord, verdicts: readonly CrashVerdict[]): DeploymentRecord =>
  mapChanges(deployment, (change, name) => {
    const verdict = verdicts.find(({ service }) => service === name);
    return verdict && (!change.failure || change.failure.isBystander)
      ? { ...change, failure: { reason: 'Crashed', at: verdict.seenAt } }
      : change;
  });

/** Between two crashes all tasks run, so the stack would otherwise be Healthy. */
const undecided = (plan: DeploymentPlan, cause: string): DeploymentPlan => ({
  ...plan,
  ...(plan.state === 'Healthy' && { state: 'Degraded', cause }),
  isUndecided: true,
  recheckMs: STACK_RECHECK_MS,
});

/** Weighs the late evidence against all changed services together. */
function withLateEvidence(
  stack: StackSituation,
  plan: DeploymentPlan & { readonly nextRecord: StackRecord },
  release: HealthyRelease,
): DeploymentPlan {
  const { deployment, nextRecord } = plan;
  const { endsAt } = watchOf(stack, release, deployment);
  // Later crashes show whether those at the end of the watch were one brief fault.
  const isFollowUp = ({ service, reason }: Evidence): boolean =>
    reason === 'Crashed' && deployment.services[service]?.failure?.reason === reason;
  const evidence = evidenceOf('late', stack, plan).filter(
    (one) => one.at > release.at && (one.at <= endsAt || isFollowUp(one)),
  );
  const counted = evidence.filter((one) => !outageExplaining(one, deployment, stack.situation.swarm));
  const burstAt = startOfBurst(deployment, counted);
  const hasRecovered = burstAt !== null && stack.situation.now - burstAt >= BURST_PATIENCE_MS;
  const hasEnoughEvidence = !hasRecovered && (counted.length > 1 || counted.some(({ isWeak }) => !isWeak));
  const markedDeployment = withSuspects(deployment, hasEnoughEvidence ? counted : [], stack);
  const [first] = counted;
  if (!first || !hasEnoughEvidence) return withOutageNamed(stack, { ...plan, deployment: markedDeployment }, evidence);
  const names = new Set(counted.flatMap(({ service, reason }) => (reason === first.reason ? service : [])));
  const failure = `${LATE_FAILURES[first.reason]([...names].join(', '))} after the deployment`;
  if (burstAt === null && !mayBeOutage(stack, markedDeployment))
    return {
      ...plan,
      nextRecord: withFailure(nextRecord, release.hash, failure),
      deployment: { ...markedDeployment, failure },
    };
  return undecided({ ...plan, deployment: markedDeployment }, failure);
}

/**
 * Names the outage, if any, that explains why a stack is Degraded after its watch period. The deployment cannot fail
 * any more, but an outage must still not look like a reason to roll it back.
 */
export function withCurrentOutage(stack: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  if (plan.state !== 'Degraded') return plan;
  const [outage] = Object.keys(plan.deployment.services).flatMap(
    (name) => currentOutageOf(name, stack, plan.deployment) ?? [],
  );
  return outage === undefined ? plan : { ...plan, outage };
}

/**
 * When the crashes started, if they are so close together that one brief fault, such as a database that drops its
 * connections, can explain them all. Otherwise null.
 */
function startOfBurst({ services }: DeploymentRecord, evidence: readonly Evidence[]) {
  if (evidence.length === 0 || !evidence.every(({ isWeak }) => isWeak)) return null;
  const times = evidence.map(({ at }) => at);
  // Docker retains only the last few tasks of a crash loop.
  const start = Math.min(...times, ...Object.values(services).flatMap(({ failure }) => failure?.at ?? []));
  return Math.max(...times) - start < UNNOTICED_OUTAGE_MS ? start : null;
}

/** Marks the services that the evidence names as failed, and clears the failure of all others. */
function withSuspects(deployment: DeploymentRecord, evidence: readonly Evidence[], { situation }: StackSituation) {
  return mapChanges(deployment, ({ failure, ...change }, name) => {
    const reason = evidence.find(({ service }) => service === name)?.reason;
    return reason ? { ...change, failure: { reason, at: failure?.at ?? situation.now } } : change;
  });
}

/** Whether each failed service has a dependency whose node may have failed without Docker having noticed yet. */
const mayBeOutage = (stack: StackSituation, { services }: DeploymentRecord): boolean =>
  stack.situation.swarm.members.length > 1 &&
  Object.entries(services).every(
    ([name, { failure }]) =>
      !failure || (stack.situation.now - failure.at < NODE_DETECTION_MS && mayNeedOtherNode(name, stack)),
  );

/**
 * Puts the outage first in the message of a stack that is failing because of one, so that operators do not blame the
 * deployment. Returns the plan unchanged if the stack is not failing, or there is no outage.
 */
function withOutageNamed(stack: StackSituation, plan: DeploymentPlan, evidence: readonly Evidence[]): DeploymentPlan {
  const { deployment, state, cause } = plan;
  if (state !== 'Degraded' && state !== 'Failed' && state !== 'RolledBack') return plan;
  const [outage] = [
    ...Object.values(deployment.services).flatMap(({ outage: one }) =>
      one && one.endedAt === undefined ? one.cause : [],
    ),
    ...evidence.flatMap((one) => outageExplaining(one, deployment, stack.situation.swarm) ?? []),
  ];
  if (outage === undefined) return plan;
  return { ...plan, outage, cause: `${outage}, so failures do not count against the deployment; ${cause}` };
}
