import { fail } from '../../base/result.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import { PROXY_VOLUME, type Route, routeNameOf, routesOf } from '../../model/sites/route.ts';
import { type DesiredService, type ObservedStack, requiredPortsOf } from '../../model/stack.ts';

/** Marks a stack invalid if it has a port or the volume of the proxy, or lacks a service that it routes to. Pure. */
export function withoutRouteConflicts(spec: ClusterSpec, stacks: readonly ObservedStack[]): readonly ObservedStack[] {
  const routes = routesOf(spec).filter(({ redirectTo }) => redirectTo === undefined);
  if (routes.length === 0) return stacks;
  return stacks.map((stack) => {
    // A saved release cannot be corrected.
    if (!stack.desired?.ok || stack.rollback) return stack;
    const { services } = stack.desired.value;
    const problem =
      portProblemOf(services, routes) ?? volumeProblemOf(services) ?? missingServiceOf(stack.name, services, routes);
    return problem === undefined ? stack : { ...stack, desired: fail(problem) };
  });
}

function portProblemOf(services: readonly DesiredService[], routes: readonly Route[]): string | undefined {
  const conflict = proxyPortConflictOf(services.map((one) => ({ name: one.name, ports: requiredPortsOf(one) })));
  if (!conflict) return undefined;
  const { publisher, port, because } = conflict;
  // skep unpublishes the port that a route leads to, so this one is another.
  const own = routes.find(({ service }) => service === publisher.name);
  // A route speaks plain HTTP, so it cannot lead to the port that serves the service's own HTTPS.
  return own && port !== '443/tcp'
    ? `the route ${routeNameOf(own)} leads to port ${own.port} of ${own.service}, which publishes another of its ports as ${port}: correct the route's port, or unpublish ${port}`
    : `${because}: unpublish it, or remove the routes`;
}

function volumeProblemOf(services: readonly DesiredService[]): string | undefined {
  const user = services.find(({ mountPoints = [] }) => mountPoints.some(({ source }) => source === PROXY_VOLUME));
  return (
    user &&
    `${user.name} mounts the volume ${PROXY_VOLUME}, which has the proxy's admin socket and keys: give the volume another name, or remove that mount`
  );
}

function missingServiceOf(stack: string, services: readonly DesiredService[], routes: readonly Route[]) {
  const missing = routes.find((route) => route.stack === stack && !services.some(({ name }) => name === route.service));
  return missing && `the route ${routeNameOf(missing)} leads to ${missing.service}, which the files do not declare`;
}
