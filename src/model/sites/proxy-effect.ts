import { DEFAULT_PROXY_IMAGE } from '../cluster-spec/routes-schema.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { LABEL } from '../swarm/labels.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { keepsWebSockets, proxyImageChange, runningProxyImage } from './proxy-image.ts';
import { PROXY_KIND, PROXY_VOLUME, type Route, routeNameOf, routesOf, routeTargetOf } from './route.ts';

/** Predicts what a change of the spec does to a running proxy, for plans. */

export interface ProxyEffect {
  /** False: it reloads, unless one of `conditions` holds. */
  readonly restarts: boolean;
  /** Why it restarts, or which of its own settings change. */
  readonly causes: readonly string[];
  /** What would make it restart, and is not known here. Each completes "it restarts if". */
  readonly conditions: readonly string[];
  /** True: even a reload closes WebSockets. */
  readonly closesWebSockets: boolean;
}

export interface ProxyFacts {
  /** The cluster's services, if they are known. */
  readonly services?: readonly ServiceView[] | null | undefined;
  /** Equal for two Docker services that are on the same networks. Undefined if they are unknown. */
  readonly networksOf?: ((service: string) => string | undefined) | undefined;
}

/** False for a proxy without the admin socket, such as that of skep 0.12. Undefined if there is no proxy. */
export function proxyReloads(services: ProxyFacts['services']): boolean | undefined {
  const proxy = services?.find(({ labels }) => labels[LABEL.kind] === PROXY_KIND.service);
  return proxy && proxy.mountTargets?.[PROXY_VOLUME] !== undefined;
}

const sortedText = (routes: readonly Route[], describe: (route: Route) => string): string =>
  String(routes.map(describe).sort());

/** Null if the proxy stays as it is. Both specs must have routes. */
export function proxyEffectOf(next: ClusterSpec, previous: ClusterSpec, facts: ProxyFacts = {}): ProxyEffect | null {
  const [from, to] = [previous.spec.https, next.spec.https];
  const [before, after] = [routesOf(previous), routesOf(next)];
  const differ = (describe: (route: Route) => string) => sortedText(before, describe) !== sortedText(after, describe);
  const haveTrustedProxiesChanged = String(from?.trustedProxies ?? []) !== String(to?.trustedProxies ?? []);
  const reloads = proxyReloads(facts.services);
  const stacks = [...onlyIn(after, before, 'stack'), ...onlyIn(before, after, 'stack')];
  const isEdited = reloads === false ? haveTrustedProxiesChanged || differ(routeNameOf) : stacks.length > 0;
  const runningImage = from?.image ?? runningProxyImage(facts.services) ?? DEFAULT_PROXY_IMAGE;
  const image = proxyImageChange(runningImage, to?.image, isEdited);
  const haveRoutesChanged = differ((route) => `${routeNameOf(route)} ${routeTargetOf(route)} ${route.certificate}`);
  if (!image && !haveTrustedProxiesChanged && !haveRoutesChanged) return null;
  const restartCauses = [
    ...(image ? [`image: ${runningImage} → ${image}`] : []),
    ...onlyIn(after, before, 'stack').map((stack) => `it joins the network of ${stack}`),
    ...onlyIn(before, after, 'stack').map((stack) => `it leaves the network of ${stack}`),
  ];
  const services = [...apartFrom(after, before, facts), ...apartFrom(before, after, facts)];
  return {
    restarts: restartCauses.length > 0 || reloads === false,
    causes: [...restartCauses, ...(haveTrustedProxiesChanged ? ['trustedProxies'] : [])],
    conditions: [
      ...(services.length > 0 ? [`it must join or leave a network for ${services.join(', ')}`] : []),
      ...(facts.services ? [] : ['skep 0.12 or earlier started it']),
    ],
    closesWebSockets: !keepsWebSockets(runningImage),
  };
}

const onlyIn = (routes: readonly Route[], others: readonly Route[], field: 'stack' | 'service'): readonly string[] =>
  [...new Set(routes.map((route) => route[field]))].filter((value) => others.every((other) => other[field] !== value));

/** The services that only `routes` lead to, and that are not known to share their networks with a service of `others`. */
function apartFrom(routes: readonly Route[], others: readonly Route[], facts: ProxyFacts): readonly string[] {
  const networksOf = (service: string): string | undefined =>
    facts.networksOf?.(service) ?? facts.services?.find(({ name }) => name === service)?.deployment?.spec?.networks;
  return onlyIn(routes, others, 'service').filter((service) => {
    const networks = networksOf(service);
    return networks === undefined || others.every((other) => networksOf(other.service) !== networks);
  });
}
