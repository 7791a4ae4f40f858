import { fail } from '../../base/result.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { PROXY_PORTS, routesOf } from '../../model/sites/route.ts';
import { type ObservedStack, requiredPortsOf } from '../../model/stack.ts';

/** Marks a stack invalid if it publishes a port of the proxy, or lacks a service that it routes to. Pure. */
export function withoutRouteConflicts(spec: ClusterSpec, stacks: readonly ObservedStack[]): readonly ObservedStack[] {
  const routes = routesOf(spec);
  if (routes.length === 0) return stacks;
  return stacks.map((stack) => {
    // A saved release cannot be corrected.
    if (!stack.desired?.ok || stack.rollback) return stack;
    const { services } = stack.desired.value;
    const [problem] = [
      ...services.flatMap((service) =>
        PROXY_PORTS.filter((port) => requiredPortsOf(service).includes(port)).map((port) => {
          // skep unpublishes the port that a route leads to, so this one is another.
          const own = routes.find((route) => route.service === service.name);
          return own
            ? `the route ${own.host} leads to port ${own.port} of ${service.name}, which publishes another of its ports as ${port}: correct the route's port, or unpublish ${port}`
            : `${service.name} publishes port ${port}, which routes need: unpublish it, or remove the routes`;
        }),
      ),
      ...routes
        .filter((route) => route.stack === stack.name && !services.some(({ name }) => name === route.service))
        .map(({ host, service }) => `the route ${host} leads to ${service}, which the files do not declare`),
    ];
    return problem === undefined ? stack : { ...stack, desired: fail(problem) };
  });
}
