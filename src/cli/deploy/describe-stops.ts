import { isNewerMinor } from '../../base/versions.ts';
import { isDeclaredStopped } from '../../controller/plan/stacks/health/stopped-services.ts';
import { servicesBehind } from '../../controller/plan/stacks/stack-plan.ts';
import { shownUrlOf } from '../../model/cluster-spec/http-checks-schema.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { withoutDigest } from '../../model/image-reference.ts';
import { isDownOnPurpose } from '../../model/sites/http-check.ts';
import { routeUrlOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { observedServices } from '../../operations/deploy/observed-stack.ts';
import { withdrawnImagesOf } from '../../operations/deploy/release/rollback-guard.ts';

/** What `skep deploy` says about the services that a release stops with `replicas: 0`. Pure. */

/** For the plan: each site that goes down, or may. */
export function describeStops({ stack, rendered: { desired }, status }: DeployPlan): readonly string[] {
  const live = observedServices(status) ?? [];
  const stopped = desired.services
    .filter((one) => isDeclaredStopped(one) && live.some(({ name, replicas }) => name === one.name && replicas !== 0))
    .map(({ name }) => name);
  if (stopped.length === 0) return [];
  const keysOf = (names: readonly string[]): string => names.map((name) => composeKeyOf(name, stack.name)).join(', ');
  const mayGoDown = (url: string): string => `${url} goes down if it needs ${keysOf(stopped)}`;
  const routes = (stack.routes ?? []).map((route) => {
    const url = routeUrlOf(route);
    const needed = servicesBehind(route, { declared: stack, desired }).filter((name) => stopped.includes(name));
    if (needed.includes(`${stack.name}_${route.service}`)) return `${url} goes down, because ${route.service} stops`;
    return needed.length > 0
      ? `${url} may go down, because ${route.service} depends on ${keysOf(needed)}`
      : mayGoDown(url);
  });
  const sites = [...routes, ...(stack.httpChecks ?? []).map(({ url }) => mayGoDown(shownUrlOf(url)))];
  const failed = withdrawnImagesOf(stack.name, status).flatMap(({ service, to = '' }) => {
    const { image = '' } = desired.services.find(({ name }) => name === service) ?? {};
    const isWithdrawn = image === to || image === withoutDigest(to) || withoutDigest(image) === to;
    return isWithdrawn && stopped.includes(service) ? service : [];
  });
  const { writer } = status?.status.controller ?? {};
  const outcome =
    writer !== undefined && isNewerMinor('0.13', writer)
      ? `Warning: the controller runs skep ${writer}, which takes a site that is down for a failed release, and may start ${keysOf(stopped)} again. Upgrade it first.`
      : 'Neither the statuses 502 to 504 nor a missing response fail this release, whatever causes them.';
  return [
    `${keysOf(stopped)}: no replicas until a later release gives ${stopped.length === 1 ? 'it' : 'them'} some`,
    ...sites,
    ...(sites.length > 0 ? [outcome] : []),
    ...failed.map(
      (name) =>
        `Warning: ${keysOf([name])} gets the image that skep withdrew, and skep cannot withdraw it again after a stop. Deploy the last healthy version instead, without --no-build.`,
    ),
  ];
}

/** For the result: the sites that are down because of a stop, each with its line. */
export function stoppedSitesOf(
  stack: string,
  { httpChecks = [], routes = [], notices = [] }: Partial<ClusterStatus> = {},
) {
  // The last check may have passed while the tasks were stopping.
  const stopped = notices.flatMap(({ kind, subject, what }) =>
    kind === 'SiteStopped' && routes.some((route) => route.stack === stack && routeUrlOf(route) === subject?.name)
      ? ([[subject?.name, what]] as const)
      : [],
  );
  const down = httpChecks.flatMap(({ url, verdict, because, cause = because, ...check }) =>
    check.stack === stack && isDownOnPurpose(verdict) ? ([[url, `${url} is down: ${cause}`]] as const) : [],
  );
  return new Map([...down, ...stopped]);
}
