import { isCacheImage, isReplicatingImage } from '../../../../model/data/database-image.ts';
import { isDatabase } from '../../../../model/data/plain-files.ts';
import { type DeploymentRecord, isChangedBy, mapChanges } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import type { HttpCheck } from '../../../../model/sites/http-check.ts';
import { PROXY_SERVICE, routeUrlOf } from '../../../../model/sites/route.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { currentRelease, hasRunOnce } from '../rollback/releases.ts';
import { type DeploymentPlan, hasSafeDefaults, type StackSituation } from '../stack-plan.ts';
import { failedChecks, regressionsOf } from './http-checks.ts';
import { lastStartOf, outageExplaining } from './outages.ts';
import { servicesBehind } from './route-starts.ts';

/** Which services a failed HTTP check points at, and whether its errors justify their withdrawal. */

/** As long as a brief fault may last. */
const MIN_ERRORS_MS = 20_000;
/** After its successor has started, an old task may still respond: Docker's delay of 2 s, and its default grace period. */
const OLD_TASK_STOP_MS = 12_000;

const isDataStore = (service: ServiceView): boolean =>
  isDatabase(service) || [isCacheImage, isReplicatingImage].some((matches) => matches(service.image ?? ''));

/** The changed long-running services behind the check's route or, if there are none, all changed ones. */
function culpritsOf(check: HttpCheck, stack: StackSituation, deployment: DeploymentRecord): readonly ServiceView[] {
  const changed = stack.liveServices.filter(
    (one) =>
      isChangedBy(deployment, one.name) &&
      one.replicas !== 0 &&
      !hasRunOnce(one) &&
      !isScheduled(one.labels) &&
      !isDataStore(one),
  );
  const route = stack.declared.routes?.find((one) => check.route && routeUrlOf(one) === check.url);
  const behind = changed.filter(({ name }) => route && servicesBehind(route, stack).includes(name));
  return behind.length > 0 ? behind : changed;
}

/** Whether the new version has never passed the check, and has responded with server errors for long enough. */
function hasOnlyErrors(check: HttpCheck, culprits: readonly ServiceView[], healthyAt: number, stack: StackSituation) {
  const { serverErrorsSince, checkedAt, passedAt } = check;
  if (!serverErrorsSince || !checkedAt) return false;
  // A task that started after the stack was healthy has replaced one of the new version.
  const updatedAt = ({ deployment }: ServiceView): number => Math.min(deployment?.startedAt ?? healthyAt, healthyAt);
  const stoppedAt = culprits.map((one) => updatedAt(one) + (one.updateOrder === 'start-first' ? OLD_TASK_STOP_MS : 0));
  if (passedAt && fromIsoTime(passedAt) > Math.max(...stoppedAt)) return false;
  const storesUpAt = lastStartOf(stack.liveServices.filter(isDataStore), stack.situation.swarm);
  const since = Math.max(fromIsoTime(serverErrorsSince), storesUpAt, ...culprits.map(updatedAt));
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
  const failing = regressionsOf(stack, plan.deployment)
    .filter(({ state }) => state === 'Failing')
    .map((check) => ({ check, culprits: culpritsOf(check, stack, plan.deployment) }));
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
  return regressionsOf(stack, deployment).find(
    ({ since, checkedAt = since }) => fromIsoTime(checkedAt) < Math.max(...healthyAt),
  );
}
