import type { ClusterSpec } from '../../../../model/cluster-spec/schema.ts';
import type { Difference } from '../../../../model/plan.ts';
import { isSimulated } from '../../../../model/provider-traits.ts';
import { type ProxyEffect, proxyEffectOf } from '../../../../model/sites/proxy-effect.ts';
import { PROXY_SERVICE, type Route, routeNameOf, routesOf, routeTargetOf } from '../../../../model/sites/route.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';

/**
 * Lists the routes that a spec adds, changes or removes, and the effect on their proxy, for the user-facing diff.
 * Routes have their own reconciler, so no step of the plan shows these changes. Empty for a simulated cluster.
 * @param previous the spec that the controller accepted last. Undefined if the cluster does not exist yet
 * @param services the cluster's services, if they are known
 */
export function routeDifferences(
  next: ClusterSpec,
  previous: ClusterSpec | undefined,
  services?: readonly ServiceView[] | null,
): readonly Difference[] {
  if (isSimulated(next.spec.provider)) return [];
  const before = previous ? routesOf(previous) : [];
  const after = routesOf(next);
  const routes = [...new Set([...after, ...before].map(routeNameOf))].flatMap((name): Difference[] => {
    const [from, to] = [before, after].map(
      (all) => all.filter((one) => routeNameOf(one) === name).map(describeRoute)[0],
    );
    if (from === to) return [];
    const change = [from, to].filter(Boolean).join(' → ');
    return [{ sign: !from ? '+' : !to ? '-' : '~', subject: `route ${name}`, change }];
  });
  const proxy = (sign: Difference['sign'], change: string) => [
    ...routes,
    { sign, subject: `service ${PROXY_SERVICE}`, change },
  ];
  if (before.length + after.length === 0) return [];
  if (!previous || before.length === 0) return proxy('+', 'the proxy, on ports 80 and 443 of every node');
  if (after.length === 0) return proxy('-', 'no route needs the proxy');
  const effect = proxyEffectOf(next, previous, { services });
  return effect ? proxy('~', describeEffect(effect)) : [];
}

function describeEffect({ restarts, causes, conditions, closesWebSockets }: ProxyEffect): string {
  const reload = `reloads its configuration${closesWebSockets ? ', which closes WebSockets with this image' : ''}`;
  const otherwise = conditions.length > 0 ? `, or restarts if ${conditions.join(', or if ')}` : '';
  return [...causes, restarts ? 'restarts on one node at a time' : reload + otherwise].join('; ');
}

/** Other proxies strip a path by default, so the example shows what the service gets. */
function describeRoute(route: Route): string {
  const { host, path, stripPath, redirectTo, service, port, certificate } = route;
  const file = certificate === undefined ? '' : ` with ${certificate}`;
  if (redirectTo !== undefined) return `redirect to ${routeTargetOf(route)}${file}`;
  const example = path ? ` (${host}${path}/users → ${service}:${port}${stripPath ? '' : path}/users)` : '';
  return `${service}:${port}${file}${example}`;
}
