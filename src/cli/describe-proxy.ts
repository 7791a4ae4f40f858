import { routeDifferences } from '../controller/plan/stacks/diff/route-differences.ts';
import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import { type ProxyFacts, proxyEffectOf } from '../model/sites/proxy-effect.ts';
import { PROXY_SERVICE, routesOf } from '../model/sites/route.ts';

/** What `skep deploy` and `skep push` say about changed routes, and what that interrupts. Pure. */

export const PROXY_RESTARTS = `The proxy ${PROXY_SERVICE} restarts`;
export const RESTART_EFFECT =
  'Every site of the cluster then loses its open connections, and each node briefly refuses new ones.';

export function describeProxyChange(next: ClusterSpec, previous: ClusterSpec, facts: ProxyFacts = {}): string[] {
  return routeDifferences(next, previous, facts.services).flatMap(({ sign, subject, change }) => {
    const effect = sign === '~' && subject === `service ${PROXY_SERVICE}` && proxyEffectOf(next, previous, facts);
    if (!effect) return `${sign} ${subject}: ${change}`;
    const { restarts, causes, conditions, closesWebSockets } = effect;
    const why = causes.length > 0 ? ` (${causes.join('; ')})` : '';
    if (restarts) return `${PROXY_RESTARTS}${why}. ${RESTART_EFFECT}`;
    const streams = closesWebSockets
      ? "That closes every site's WebSockets, because the tag of spec.https.image does not name Caddy 2.7 or later"
      : 'Transfers and WebSockets continue';
    return [
      `The proxy ${PROXY_SERVICE} reloads its configuration${why}. ${streams}. A few HTTP/1.1 requests may fail at that moment.`,
      ...(conditions.length > 0 ? [`It restarts if ${conditions.join(', or if ')}. ${RESTART_EFFECT}`] : []),
    ];
  });
}

/** A push does not load the stacks' files, so it cannot tell whether they publish a port that loses its route. */
export function describePushedRoutes(next: ClusterSpec, previous: ClusterSpec): readonly string[] {
  const isRouted = (service: string, port: number) =>
    routesOf(next).some((route) => route.service === service && route.port === port);
  const unrouted = routesOf(previous).flatMap(({ stack, service, port }) =>
    next.spec.stacks?.some(({ name }) => name === stack) && !isRouted(service, port)
      ? `Warning: no route leads to port ${port} of ${service} any more. If its Compose file publishes that port, it opens again.`
      : [],
  );
  return [...describeProxyChange(next, previous), ...new Set(unrouted)];
}
