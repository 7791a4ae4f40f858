import { type DeploymentRecord, isChangedBy, mapChanges } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { type HttpCheck, isCheckDown, withoutCertificateFaults } from '../../../../model/sites/http-check.ts';
import { PROXY_SERVICE } from '../../../../model/sites/route.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isJob } from '../../drains/placement.ts';
import { attemptOf } from '../deployment/progress.ts';
import { currentRelease } from '../rollback/releases.ts';
import {
  type DeploymentPlan,
  dependencyNamesIn,
  hasDesiredVersion,
  STACK_RECHECK_MS,
  type StackSituation,
} from '../stack-plan.ts';
import { checkIdOf, checkVerdictOf, culpritsOf } from './check-verdict.ts';
import { isUnderReplicated } from './health.ts';
import { outageExplaining } from './outages.ts';

/** The evidence that a stack's HTTP checks give against its deployment. check-verdict.ts decides which checks count. */

/** Three requests in a row, so that a task that is still warming up does not fail its release. */
const MIN_FAILING_MS = 15_000;

const checksOf = ({ observed, situation }: StackSituation): readonly HttpCheck[] =>
  withoutCertificateFaults(situation.httpChecks).filter(({ stack }) => stack === observed.name);

/**
 * Records which HTTP checks pass, until the deployment changes its first service. Only those can later count against
 * the deployment, because the others were not working before it either.
 */
export function withPassingChecks(stack: StackSituation, deployment: DeploymentRecord): DeploymentRecord {
  if (deployment.phase !== 'check' || !stack.situation.httpChecks) return deployment;
  const { passingChecks: _, ...rest } = deployment;
  const passingChecks = checksOf(stack).flatMap((check) => (check.state === 'Passing' ? checkIdOf(check) : []));
  return passingChecks.length > 0 ? { ...rest, passingChecks } : rest;
}

/**
 * Records for each service that waits for its wave the checks that get server errors meanwhile, as after a migration that
 * breaks the old version. Errors that follow the update of one of its dependencies are omitted, because both return
 * together. A check that passes again is dropped, unless the deployment has failed by then.
 */
export function withEarlierErrors(
  stack: StackSituation,
  record: StackRecord | undefined,
  deployment: DeploymentRecord,
) {
  if (deployment.failure !== undefined || !stack.situation.httpChecks) return deployment;
  const checks = checksOf(stack).filter((check) => deployment.passingChecks?.includes(checkIdOf(check)));
  // The swarm may show an update late, so the record says whether it was sent.
  const { submitted } = attemptOf(stack, record) ?? {};
  const isWaiting = (service: ServiceView): boolean =>
    submitted !== undefined && !(service.name in submitted) && !hasDesiredVersion(service, stack);
  return mapChanges(deployment, ({ earlierErrors: known = {}, ...change }, name) => {
    const needed = [name, ...dependencyNamesIn(stack)(name)];
    const entries = checks.flatMap((check) => {
      const { responseStatus = 0, passedAt, since } = check;
      const culprits = culpritsOf(check, stack, deployment).filter((one) => needed.includes(one.name));
      const isEarly = responseStatus >= 500 && culprits.some((one) => one.name === name) && culprits.every(isWaiting);
      const at = isEarly ? fromIsoTime(since) : known[checkIdOf(check)];
      return at === undefined || (passedAt && fromIsoTime(passedAt) > at) ? [] : [[checkIdOf(check), at] as const];
    });
    return entries.length > 0 ? { ...change, earlierErrors: Object.fromEntries(entries) } : change;
  });
}

/** The stack's checks that passed before the deployment and are down now, for whatever reason. */
export const downChecksOf = (stack: StackSituation, { passingChecks = [] }: DeploymentRecord): readonly HttpCheck[] =>
  checksOf(stack).filter((check) => passingChecks.includes(checkIdOf(check)) && isCheckDown(check));

const verdictIn = (check: HttpCheck, stack: StackSituation, { nextRecord, deployment }: DeploymentPlan) =>
  checkVerdictOf(check, stack, nextRecord ? { ...nextRecord, deployment } : undefined);

/** The stack's checks whose errors count against the deployment. */
export const regressionsOf = (stack: StackSituation, plan: DeploymentPlan): readonly HttpCheck[] =>
  checksOf(stack).filter((check) => verdictIn(check, stack, plan) === 'Regression');

/**
 * Evidence from an HTTP check that passed before the deployment and now keeps failing. Empty if there is none, or if an
 * under-replicated, unchanged service may be the cause. A request may pass through any service and
 * node, so a lasting error counts against every changed service, or against none.
 */
export function failedChecks(stack: StackSituation, plan: DeploymentPlan) {
  const { nextRecord, deployment } = plan;
  const { swarm } = stack.situation;
  const { routes = [] } = stack.declared;
  const proxy = swarm.services.filter(({ name }) => name === PROXY_SERVICE && routes.length > 0);
  const services = [...stack.liveServices.filter((service) => !isJob(service)), ...proxy];
  const unchangedServiceLacksTasks = services.some(
    (service) => isUnderReplicated(service, swarm) && !isChangedBy(deployment, service.name),
  );
  const steadySince = Math.max(
    (nextRecord && currentRelease(stack, nextRecord)?.at) ?? Number.POSITIVE_INFINITY,
    ...services.map((service) => service.deployment?.startedAt ?? 0),
  );
  const check = regressionsOf(stack, plan).find((one) => {
    const { since, serverErrorsSince = since, checkedAt = since } = one;
    // The time of a maintenance page does not count toward the errors that follow it.
    const mayFollowMaintenance = verdictIn({ ...one, responseStatus: 503 }, stack, plan) === 'Maintenance';
    const failingSince = fromIsoTime(mayFollowMaintenance ? serverErrorsSince : since);
    return fromIsoTime(checkedAt) - Math.max(failingSince, steadySince) >= MIN_FAILING_MS;
  });
  if (!check?.checkedAt || unchangedServiceLacksTasks) return [];
  const at = fromIsoTime(check.checkedAt);
  const evidence = Object.keys(deployment.services).map(
    (service) => ({ service, reason: 'CheckFailed', at, node: null }) as const,
  );
  const explained = evidence.filter((one) => outageExplaining(one, deployment, swarm));
  return explained.length > 0 ? explained : evidence;
}

/**
 * Reports a release that an HTTP check has failed as Degraded until that check passes again, although all its tasks
 * run. During the watch period, a check that is down but has not failed the release only schedules a recheck.
 */
export function withCheckVerdict(stack: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  const { deployment, state } = plan;
  const down = downChecksOf(stack, deployment);
  if (down.length === 0 || state !== 'Healthy') return plan;
  const failedAt = Object.values(deployment.services).find(({ failure }) => failure?.reason === 'CheckFailed')?.failure
    ?.at;
  const check = down.find(({ passedAt }) => failedAt && (!passedAt || fromIsoTime(passedAt) < failedAt));
  if (check && deployment.failure !== undefined)
    return { ...plan, state: 'Degraded', cause: `${deployment.failure} (${check.url})` };
  return deployment.phase === 'watch' ? { recheckMs: STACK_RECHECK_MS, ...plan } : plan;
}
