import { type DeploymentRecord, mapChanges } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import type { HttpCheck } from '../../../../model/sites/http-check.ts';
import { PROXY_SERVICE } from '../../../../model/sites/route.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { currentRelease } from '../rollback/releases.ts';
import { type DeploymentPlan, hasSafeDefaults, type StackSituation } from '../stack-plan.ts';
import { culpritsOf, hasNewVersionPassed, isDataStore, updatedAt } from './check-verdict.ts';
import { downChecksOf, failedChecks, regressionsOf } from './http-checks.ts';
import { lastStartOf, outageExplaining } from './outages.ts';

/** Which services a failed HTTP check points at, and whether its errors justify their withdrawal. */

/** As long as a brief fault may last. */
const MIN_ERRORS_MS = 20_000;

/** Whether the new version has never passed the check, and has responded with server errors for long enough. */
function hasOnlyErrors(check: HttpCheck, culprits: readonly ServiceView[], healthyAt: number, stack: StackSituation) {
  const { serverErrorsSince, checkedAt } = check;
  if (!serverErrorsSince || !checkedAt || hasNewVersionPassed(check, culprits, healthyAt)) return false;
  const storesUpAt = lastStartOf(stack.liveServices.filter(isDataStore), stack.situation.swarm);
  const since = Math.max(
    fromIsoTime(serverErrorsSince),
    storesUpAt,
    ...culprits.map((one) => updatedAt(one, healthyAt)),
  );
  return fromIsoTime(checkedAt) - since >= MIN_ERRORS_MS;
}

/** Whether the proxy, a node, a database or Docker's DNS may be the cause now, even if the release has already failed. */
function hasOtherFault(stack: StackSituation, plan: DeploymentPlan): boolean {
  const { liveServices, situation } = stack;
  const evidence = failedChecks(stack, plan);
  const names = [PROXY_SERVICE, ...liveServices.map(({ name }) => name)];
  return (
    evidence.every((one) => outageExplaining(one, plan.deployment, situation.swarm)) ||
    liveServices.some((service) => isDataStore(service) && service.isHanging) ||
    (situation.infrastructure.network?.faults ?? []).some(({ kind, service }) =>
      kind === 'NameLost' || kind === 'WayLost' ? !service || names.includes(service.name) : kind === 'PacketsLost',
    )
  );
}

/**
 * Once an HTTP check has failed a release in its watch, marks the services that the check does not point at, and in
 * edition 2 those that are to be withdrawn. The first withdrawal fixes these marks: the check then no longer sees the
 * release, and the other culprits must follow.
 */
export function withCheckCulprits(stack: StackSituation, plan: DeploymentPlan): DeploymentPlan {
  const release = plan.nextRecord && currentRelease(stack, plan.nextRecord);
  const isWithdrawing = Object.values(plan.deployment.services).some(
    (one) => one.withdrawal && one.failure?.serverErrors,
  );
  if (release?.failure === undefined || isWithdrawing) return plan;
  const failing = regressionsOf(stack, plan).map((check) => ({
    check,
    culprits: culpritsOf(check, stack, plan.deployment),
  }));
  const mayWithdraw = hasSafeDefaults(stack) && !hasOtherFault(stack, plan);
  const deployment = mapChanges(plan.deployment, (change, name) => {
    const own = failing.filter(({ culprits }) => culprits.some((service) => service.name === name));
    const { check } = own.find((one) => mayWithdraw && hasOnlyErrors(one.check, one.culprits, release.at, stack)) ?? {};
    // The crashes of another service may have failed the release first.
    const marked: typeof change.failure =
      change.failure ?? (check && { reason: 'CheckFailed', at: stack.situation.now });
    if (marked?.reason !== 'CheckFailed') return change;
    const isBystander = failing.length > 0 ? own.length === 0 : marked.isBystander;
    const errors = check && { serverErrors: `the check of ${check.url} failed: ${check.because}` };
    return {
      ...change,
      failure: { reason: marked.reason, at: marked.at, ...(isBystander && { isBystander }), ...errors },
    };
  });
  return { ...plan, deployment };
}

/** The failing check that has not run since the services that were withdrawn for its errors became healthy, if any. */
export function outdatedCheckOf(
  withdrawn: readonly ServiceView[],
  stack: StackSituation,
  deployment: DeploymentRecord,
) {
  const healthyAt = withdrawn.flatMap(({ name, deployment: facts }) =>
    deployment.services[name]?.failure?.serverErrors && facts?.startedAt ? facts.startedAt + facts.monitorMs : [],
  );
  return downChecksOf(stack, deployment).find(
    ({ since, checkedAt = since }) => fromIsoTime(checkedAt) < Math.max(...healthyAt),
  );
}
