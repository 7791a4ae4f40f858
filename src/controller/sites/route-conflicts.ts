import { fail } from '../../base/result.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import { type Route, routeNameOf, routesOf } from '../../model/sites/route.ts';
import { type DesiredService, type ObservedStack, requiredPortsOf } from '../../model/stack.ts';

/** Marks a stack invalid if it publishes a port of the proxy, or lacks a service that it routes to. Pure. */
export function withoutRouteConflicts(spec: ClusterSpec, stacks: readonly ObservedStack[]): readonly ObservedStack[] {
  const routes = routesOf(spec).filter(({ redirectTo }) => redirectTo === undefined);
  if (routes.length === 0) return stacks;
  return stacks.map((stack) => {
    // A saved release cannot be corrected.
    if (!stack.desired?.ok || stack.rollback) return stack;
    const { services } = stack.desired.value;
    const problem = portProblemOf(services, routes) ?? missingServiceOf(stack.name, services, routes);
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

function missingServiceOf(stack: string, services: readonly DesiredService[], routes: readonly Route[]) {
  const missing = routes.find((route) => route.stack === stack && !services.some(({ name }) => name === route.service));
  return missing && `the route ${routeNameOf(missing)} leads to ${missing.service}, which the files do not declare`;
}
