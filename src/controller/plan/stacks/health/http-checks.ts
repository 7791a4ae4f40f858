import { type DeploymentRecord, isChangedBy } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { type HttpCheck, isCheckDown, withoutCertificateFaults } from '../../../../model/sites/http-check.ts';
import { isBehindPendingRoute, PROXY_SERVICE, routeUrlOf } from '../../../../model/sites/route.ts';
import { isJob } from '../../drains/placement.ts';
import { currentRelease } from '../rollback/releases.ts';
import { type DeploymentPlan, STACK_RECHECK_MS, type StackSituation } from '../stack-plan.ts';
import { isUnderReplicated } from './health.ts';
import { outageExplaining } from './outages.ts';

/** What a stack's HTTP checks say about its deployment. A check that gets no response says nothing. */

/** Three requests in a row, so that a task that is still warming up does not fail its release. */
const MIN_FAILING_MS = 15_000;

const checksOf = ({ observed, situation }: StackSituation): readonly HttpCheck[] =>
  withoutCertificateFaults(situation.httpChecks).filter(({ stack }) => stack === observed.name);

/** Identifies a check in `passingChecks`. A route's check and a declared one may have the same URL. */
const idOf = ({ url, route }: HttpCheck): string => (route ? `route ${url}` : url);

/**
 * Records which HTTP checks pass, until the deployment changes its first service. Only those can later count against
 * the deployment, because the others were not working before it either.
 */
export function withPassingChecks(stack: StackSituation, deployment: DeploymentRecord): DeploymentRecord {
  if (deployment.phase !== 'check' || !stack.situation.httpChecks) return deployment;
  const { passingChecks: _, ...rest } = deployment;
  const passingChecks = checksOf(stack).flatMap((check) => (check.state === 'Passing' ? idOf(check) : []));
  return passingChecks.length > 0 ? { ...rest, passingChecks } : rest;
}

/** The stack's checks that passed before the deployment and are down now. */
export const regressionsOf = (stack: StackSituation, { passingChecks = [] }: DeploymentRecord): readonly HttpCheck[] =>
  checksOf(stack).filter((check) => passingChecks.includes(idOf(check)) && isCheckDown(check));

/**
 * Evidence from an HTTP check that passed before the deployment and now keeps failing. Empty if there is none, or if a
 * new route or an under-replicated, unchanged service may be the cause. A request may pass through any service and
 * node, so a lasting error counts against every changed service, or against none.
 */
export function failedChecks(stack: StackSituation, { nextRecord, deployment }: DeploymentPlan) {
  const { swarm } = stack.situation;
  const { routes = [] } = stack.declared;
  // Until a new route works, the proxy responds to the stack's other checks with errors of its own.
  const passing = [
    ...(deployment.passingChecks ?? []),
    ...checksOf(stack).flatMap((check) => (check.passedAt ? idOf(check) : [])),
  ];
  if (routes.some((route) => !passing.includes(`route ${routeUrlOf(route)}`))) return [];
  const proxy = swarm.services.filter(({ name }) => name === PROXY_SERVICE && routes.length > 0);
  const services = [...stack.liveServices.filter((service) => !isJob(service)), ...proxy];
  const unchangedServiceLacksTasks = services.some(
    (service) => isUnderReplicated(service, swarm) && !isChangedBy(deployment, service.name),
  );
  const steadySince = Math.max(
    (nextRecord && currentRelease(stack, nextRecord)?.at) ?? Number.POSITIVE_INFINITY,
    ...services.map((service) => service.deployment?.startedAt ?? 0),
  );
  const regressions = regressionsOf(stack, deployment).filter(
    (one) => !isBehindPendingRoute(one, stack.situation.routes),
  );
  const check = regressions.find(
    ({ state, since, checkedAt = since }) =>
      state === 'Failing' && fromIsoTime(checkedAt) - Math.max(fromIsoTime(since), steadySince) >= MIN_FAILING_MS,
  );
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
  const regressions = regressionsOf(stack, deployment);
  if (regressions.length === 0 || state !== 'Healthy') return plan;
  const failedAt = Object.values(deployment.services).find(({ failure }) => failure?.reason === 'CheckFailed')?.failure
    ?.at;
  const check = regressions.find(({ passedAt }) => failedAt && (!passedAt || fromIsoTime(passedAt) < failedAt));
  if (check && deployment.failure !== undefined)
    return { ...plan, state: 'Degraded', cause: `${deployment.failure} (${check.url})` };
  return deployment.phase === 'watch' ? { recheckMs: STACK_RECHECK_MS, ...plan } : plan;
}
