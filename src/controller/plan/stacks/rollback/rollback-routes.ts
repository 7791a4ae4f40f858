import type { ServiceChangeRecord } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { NO_SERVICE, unservedRoutesOf } from '../../../../model/rollback-risks.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import { isDownOnPurpose, withoutCertificateFaults } from '../../../../model/sites/http-check.ts';
import { formerRouteOf, savedUpstreamOf } from '../../../../model/sites/restored-routes.ts';
import { routeNameOf, routeUrlOf, unreadyRouteOf } from '../../../../model/sites/route.ts';
import type { HealthyRelease, Rollback, StackRecord } from '../../../../model/stack-record.ts';
import type { RollbackTarget } from '../../../../model/status/rollback-status.ts';
import { checkVerdictOf } from '../health/check-verdict.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { releasesOf } from './release-list.ts';
import { currentRelease, mapReleases } from './releases.ts';

/** A stack's routes are part of its releases. See `model/sites/restored-routes.ts` for how the proxy follows a rollback. */

const routeChecksOf = ({ observed, situation }: StackSituation) =>
  withoutCertificateFaults(situation.httpChecks).filter(({ stack, route }) => route && stack === observed.name);

/** The stack's routes, as pairs of a name and the service and port that it leads to. */
export const upstreamsOf = ({ declared: { name, routes = [] } }: StackSituation) =>
  routes.map((route) => [routeNameOf(route), { service: `${name}_${route.service}`, port: route.port }] as const);

/**
 * Records on the current release the service and port of each route, so that a rollback can restore them. An edited
 * route replaces its entry only once its check passes. Does nothing unless the stack is Healthy.
 */
export function withRoutesRecorded(stack: StackSituation, record: StackRecord, { state }: StackPlan): StackRecord {
  const current = currentRelease(stack, record);
  if (!current || !stack.declared.routes?.length || state !== 'Healthy') return record;
  const works = (name: string): boolean => {
    const route = stack.situation.routes?.find((one) => routeNameOf(one) === name);
    if (route?.state !== 'Configured' || route.isUpdating) return false;
    return routeChecksOf(stack).some((check) => check.url === routeUrlOf(route) && check.state === 'Passing');
  };
  const routes = Object.fromEntries(
    upstreamsOf(stack).map(([name, upstream]) => [name, works(name) ? upstream : (current.routes?.[name] ?? upstream)]),
  );
  if (isSameJson(routes, current.routes ?? {})) return record;
  return mapReleases(record, (release) => (release === current ? { ...release, routes } : release));
}

/** Whether a route of the service in the latest release led elsewhere with the version that was serving. */
export function needsOtherRoutes(
  name: string,
  { serving, servingState }: ServiceChangeRecord,
  record: StackRecord,
): boolean {
  const releases = releasesOf(record);
  const previous = releases.find(({ services }) => services[name] === serving)?.routes ?? servingState?.routes;
  return Object.entries(releases[0]?.routes ?? {}).some(
    ([key, route]) => route.service === name && !isSameJson(route, previous?.[key] ?? route),
  );
}

/** The routes that a rollback to the release would point at another service or port, or leave without a service. */
export function routeChangesOf(release: HealthyRelease, stack: StackSituation): Pick<RollbackTarget, 'routes'> {
  const routes = (stack.declared.routes ?? []).flatMap((declared) => {
    const { host, path } = declared;
    const former = formerRouteOf(declared, stack.declared, release);
    const current = { service: `${stack.declared.name}_${declared.service}`, port: declared.port };
    const { service, port } = savedUpstreamOf(release.routes, former ?? declared) ?? current;
    const from = `${current.service}:${current.port}`;
    const to = service in release.services ? `${service}:${port}` : NO_SERVICE;
    return from === to ? [] : { host, ...(path && { path }), service: former ? current.service : service, from, to };
  });
  return routes.length > 0 ? { routes } : {};
}

/**
 * The HTTP checks of the stack's routes that do not yet show that its current tasks work: they are not passing, or last
 * ran before `at` or before the latest start of a task. Excludes those that are down because a service was stopped.
 */
export function unpassedChecksOf(stack: StackSituation, record: StackRecord | undefined, at = 0) {
  const starts = stack.liveServices.map(({ deployment }) => deployment?.startedAt ?? 0);
  // Ignore a future timestamp from a node whose clock is ahead.
  const since = Math.max(at, ...starts.filter((start) => start <= stack.situation.now));
  return routeChecksOf(stack)
    .filter(({ state, checkedAt }) => state !== 'Passing' || !checkedAt || fromIsoTime(checkedAt) < since)
    .filter((check) => !isDownOnPurpose(checkVerdictOf(check, stack, record)));
}

/**
 * Decides whether a rollback is complete, and adds to the plan's message what it still waits for. Healthy tasks do not
 * show that clients reach them, so a rollback is complete only once its routes' checks have passed.
 */
export function withRouteChecks(
  stack: StackSituation,
  rollback: Rollback,
  release: HealthyRelease,
  deployed: StackPlan,
): { readonly plan: StackPlan; readonly isComplete: boolean } {
  if (deployed.state !== 'Healthy') return { plan: deployed, isComplete: false };
  const unserved = unservedRoutesOf(routeChangesOf(release, stack), rollback.services);
  const cause = [deployed.cause, ...unserved.map((route) => `route ${routeNameOf(route)} has no service`)].join(
    ', and ',
  );
  const plan = { ...deployed, cause };
  if (rollback.isChecked) return { plan, isComplete: true };
  const { routes } = stack.situation;
  const waiting = (reason: string) => ({
    plan: { ...plan, cause: `${plan.cause}, but ${reason}`, recheckMs: STACK_RECHECK_MS },
    isComplete: false,
  });
  // Until the proxy has a restored route, that route has no check, or one that still reaches the newer service.
  const unready = unreadyRouteOf(
    routes?.filter(({ service }) => stack.liveServices.some(({ name }) => name === service)),
  );
  if (unready) return waiting(unready.message);
  const check = unpassedChecksOf(stack, deployed.nextRecord ?? undefined, rollback.at).find(
    ({ url }) => !unserved.map(routeUrlOf).includes(url),
  );
  if (!check) return { plan, isComplete: true };
  const result = check.state === 'Passing' ? '' : `: ${check.because}`;
  return waiting(`the check of ${check.url} has not passed yet${result}`);
}
