import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { composeKeyOf } from '../compose-key.ts';
import type { StackRecord } from '../stack-record.ts';
import { type RouteAddress, routeNameOf } from './route.ts';

type Records = Readonly<Record<string, StackRecord>>;

/** The withdrawn services, if a release or the deployment knows where the routes of their previous version led. */
export const withdrawnVersionsOf = (records: Records = {}) =>
  Object.values(records).flatMap(({ deployment, releases = [], olderReleases = [] }) =>
    Object.entries(deployment?.services ?? {}).flatMap(([service, { serving, servingState, withdrawal }]) => {
      const release = [...releases, ...olderReleases].find(({ services }) => services[service] === serving);
      const routes = release?.routes ?? servingState?.routes;
      return withdrawal && (release || routes) ? { service, hash: serving, routes } : [];
    }),
  );

/** Where the route led in a release. A host that is newer than the release continues one that now redirects to it. */
export const savedUpstreamOf = <T>(
  saved: Readonly<Record<string, T>> | undefined,
  route: RouteAddress & { readonly redirectFrom?: readonly string[] | undefined },
): T | undefined => [routeNameOf(route), ...(route.redirectFrom ?? [])].map((name) => saved?.[name]).find(Boolean);

/** The spec as the proxy must serve it. A rollback or a withdrawal restores a route's service and port, but none of its other fields. */
export function withRestoredRoutes(cluster: ClusterSpec, records: Records = {}): ClusterSpec {
  const withdrawn = withdrawnVersionsOf(records);
  const stacks = cluster.spec.stacks?.map((stack) => {
    const { rollback, releases = [], olderReleases = [] } = records[stack.name] ?? {};
    const { to, services } = (rollback?.isStarted ? rollback : rollback?.replaces) ?? {};
    const saved = [...releases, ...olderReleases].find(({ hash }) => hash === to)?.routes;
    if ((!saved && withdrawn.length === 0) || !stack.routes) return stack;
    const routes = stack.routes.map((route) => {
      const rolledBack = savedUpstreamOf(saved, route);
      const restored =
        rolledBack && (services?.includes(rolledBack.service) ?? true)
          ? rolledBack
          : savedUpstreamOf(
              withdrawn.find(({ service }) => service === `${stack.name}_${route.service}`)?.routes,
              route,
            );
      return restored ? { ...route, service: composeKeyOf(restored.service, stack.name), port: restored.port } : route;
    });
    return { ...stack, routes };
  });
  return stacks ? { ...cluster, spec: { ...cluster.spec, stacks } } : cluster;
}
