import type { ClusterSpec } from '../cluster-spec/schema.ts';
import type { StackDeclaration } from '../cluster-spec/stacks-schema.ts';
import { composeKeyOf } from '../compose-key.ts';
import type { HealthyRelease, StackRecord } from '../stack-record.ts';
import { type RouteAddress, routeNameOf, routeServing, routeUrlOf } from './route.ts';

type Records = Readonly<Record<string, StackRecord>>;
type DeclaredRoute = NonNullable<StackDeclaration['routes']>[number];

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

/** The route that served a path in a release that has neither the path nor its service. Undefined for any other route. */
export function formerRouteOf(
  route: DeclaredRoute,
  { name, routes = [] }: Pick<StackDeclaration, 'name' | 'routes'>,
  release: HealthyRelease,
): DeclaredRoute | undefined {
  if (`${name}_${route.service}` in release.services) return undefined;
  const saved = routes.filter((other) => savedUpstreamOf(release.routes, other));
  const former = routeServing(routeUrlOf(route), saved);
  // A route can strip only its own path.
  return former === route || former?.stripPath ? undefined : former;
}

/** The spec as the proxy must serve it. A rollback or a withdrawal restores a route's service and port, but none of its other fields. */
export function withRestoredRoutes(cluster: ClusterSpec, records: Records = {}): ClusterSpec {
  const withdrawn = withdrawnVersionsOf(records);
  const stacks = cluster.spec.stacks?.map((stack) => {
    const { rollback, releases = [], olderReleases = [] } = records[stack.name] ?? {};
    const { to, services } = (rollback?.isStarted ? rollback : rollback?.replaces) ?? {};
    const release = [...releases, ...olderReleases].find(({ hash }) => hash === to);
    const saved = release?.routes;
    if ((!saved && withdrawn.length === 0) || !stack.routes) return stack;
    const isRolledBack = (service: string): boolean => services?.includes(service) ?? true;
    function restore(route: DeclaredRoute): DeclaredRoute {
      const former = release && isRolledBack(`${stack.name}_${route.service}`) && formerRouteOf(route, stack, release);
      if (former) {
        const { stripPath: _, ...unstripped } = route;
        const { service, port } = restore(former);
        return { ...unstripped, service, port };
      }
      const rolledBack = savedUpstreamOf(saved, route);
      const restored =
        rolledBack && isRolledBack(rolledBack.service)
          ? rolledBack
          : savedUpstreamOf(
              withdrawn.find(({ service }) => service === `${stack.name}_${route.service}`)?.routes,
              route,
            );
      return restored ? { ...route, service: composeKeyOf(restored.service, stack.name), port: restored.port } : route;
    }
    return { ...stack, routes: stack.routes.map(restore) };
  });
  return stacks ? { ...cluster, spec: { ...cluster.spec, stacks } } : cluster;
}
