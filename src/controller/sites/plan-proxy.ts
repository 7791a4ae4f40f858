import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import {
  LOADER_SERVICE,
  PROXY_KIND,
  PROXY_SERVICE,
  type Route,
  routeNameOf,
  routeServing,
  routeUrlOf,
} from '../../model/sites/route.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { type CaddyRoute, readCaddyConfig, type ServedRoute } from './caddy-config.ts';
import { ORDER_HISTORY_MS } from './order-schedule.ts';
import {
  hasVolume,
  objectsOf,
  type ProxyApiNetwork,
  type ProxyApiService,
  type ProxyState,
  type StoredObject,
} from './proxy-store.ts';

/** Decides what the proxy serves, and what is no longer needed. Pure. */

/** Longer than an update of seven nodes. After that, one stuck node no longer delays changes and orders. */
const MAX_UPDATE_MS = 5 * 60_000;
/** With the long pauses for a load balancer, an update takes this many times the pause between two nodes. */
const MAX_UPDATE_DELAYS = 20;
const MAX_UPDATE_START_MS = 10_000;
/** How long a new proxy may take to start on all nodes. */
const MAX_START_MS = 2 * 60_000;

export const proxyOf = ({ services }: ProxyState): ProxyApiService | undefined =>
  services.find(({ Spec }) => Spec.Name === PROXY_SERVICE && Spec.Labels?.[LABEL.kind] === PROXY_KIND.service);

/** Also a loader that is left over beside a proxy without the volume. */
export const loaderOf = ({ services }: ProxyState): ProxyApiService | undefined =>
  services.find(({ Spec }) => Spec.Name === LOADER_SERVICE && Spec.Labels?.[LABEL.kind] === PROXY_KIND.loader);

/** The service that has the current configuration and certificates. */
const configuredServiceOf = (state: ProxyState): ProxyApiService | undefined =>
  (hasVolume(proxyOf(state)) ? loaderOf(state) : undefined) ?? proxyOf(state);

/** Whether another service has the loader's name, or the volume, through which it could control the proxy. */
export const hasLoaderConflict = (state: ProxyState): boolean =>
  state.services.some(
    (one) => one !== proxyOf(state) && one !== loaderOf(state) && (hasVolume(one) || one.Spec.Name === LOADER_SERVICE),
  );

/** The name of the proxy's image, also if the service refers to it by its ID. */
export function imageNameOf(state: ProxyState): string | undefined {
  const { Labels, TaskTemplate } = proxyOf(state)?.Spec ?? {};
  const image = TaskTemplate?.ContainerSpec?.Image;
  return image?.startsWith('sha256:') ? (Labels?.[LABEL.image] ?? image) : image;
}

/** Why the proxy must not be created, and the stack of the service that is in its way. Null if there is no conflict. */
export function conflictOf(
  state: ProxyState,
): { readonly because: string; readonly stack?: string | undefined } | null {
  if (proxyOf(state)) return null;
  if (state.services.some(({ Spec }) => Spec.Name === PROXY_SERVICE))
    return { because: `a service that skep did not create is named ${PROXY_SERVICE}` };
  const conflict = proxyPortConflictOf(
    state.services.map(({ Spec }) => ({
      name: Spec.Name,
      ports: Spec.EndpointSpec?.Ports?.map((port) => `${port.PublishedPort}/${port.Protocol ?? 'tcp'}`),
      stack: Spec.Labels?.[STACK_LABEL],
    })),
  );
  return conflict && { because: `service ${conflict.because}`, stack: conflict.publisher.stack };
}

/** Docker resets the update status when it accepts an update, and sets it a moment later. */
export function isUpdating(
  { UpdateStatus: update, Spec, PreviousSpec, UpdatedAt }: ProxyApiService,
  now: number,
): boolean {
  if (update?.State === undefined)
    return PreviousSpec !== undefined && now - Date.parse(UpdatedAt) < MAX_UPDATE_START_MS;
  const limitMs = Math.max(MAX_UPDATE_MS, (MAX_UPDATE_DELAYS * (Spec.UpdateConfig?.Delay ?? 0)) / 1e6);
  return update.State === 'updating' && now - Date.parse(update.StartedAt ?? '') < limitMs;
}

/** Docker pauses an update when a task fails, and leaves the remaining nodes with the old routes and certificates. */
export const isPaused = ({ UpdateStatus: update }: ProxyApiService): boolean => update?.State === 'paused';

/** A failed update is not repeated more often than a whole update takes. */
export const mayRepeat = ({ UpdatedAt }: ProxyApiService, now: number): boolean =>
  now - Date.parse(UpdatedAt) >= MAX_UPDATE_MS;

/** A paused update continues once its failed task runs. */
export const mayResume = (proxy: ProxyApiService, runsEverywhere: boolean, now: number): boolean =>
  isPaused(proxy) && runsEverywhere && mayRepeat(proxy, now);

const configIn = (spec: unknown, state: ProxyState): StoredObject<'config'> | undefined =>
  objectsOf(state, 'config').find(({ id }) => JSON.stringify(spec ?? {}).includes(`"${id}"`));

export const currentConfigOf = (state: ProxyState) => configIn(configuredServiceOf(state)?.Spec, state);

/** The configuration of the proxy's last restart. */
export const bootConfigOf = (state: ProxyState) => configIn(proxyOf(state)?.Spec, state);

/** Whether some nodes may still run the proxy's previous spec. */
const isMixed = (proxy: ProxyApiService, now: number): boolean => isUpdating(proxy, now) || isPaused(proxy);

/** The routes by name, for each version of the proxy that a node may run. For what a loader has delivered, see delivery.ts. */
export function runningRoutesOf(state: ProxyState, now: number): readonly ReadonlyMap<string, CaddyRoute>[] {
  const proxy = proxyOf(state);
  const previous = proxy && isMixed(proxy, now) ? [proxy.PreviousSpec] : [];
  // A previous version with the volume gets the loader's configuration.
  const specs = [configuredServiceOf(state)?.Spec, ...previous.filter((spec) => !hasVolume({ Spec: spec }))];
  return specs.map((spec) => readCaddyConfig(configIn(spec, state)?.data).routes);
}

/** A challenge may arrive at any node, so no order starts while one is restarting. */
export function answersChallenges(
  state: ProxyState,
  thumbprint: string,
  runsEverywhere: boolean,
  now: number,
): boolean {
  const proxy = proxyOf(state);
  if (!proxy || isUpdating(proxy, now)) return false;
  if (!runsEverywhere && now - Date.parse(proxy.CreatedAt) < MAX_START_MS) return false;
  return currentConfigOf(state)?.data.includes(thumbprint) ?? false;
}

/** What a route's certificate should be: one from this ACME directory, or this one of the user's. */
export type WantedCertificate = { readonly issuer: string } | { readonly fingerprint: string | null };

export const isWanted = (certificate: StoredObject<'certificate'>, wanted: WantedCertificate): boolean =>
  'issuer' in wanted ? certificate.issuer === wanted.issuer : certificate.fingerprint === wanted.fingerprint;

/** The certificate that the proxy has for the host. */
export function servedCertificateOf(state: ProxyState, host: string): StoredObject<'certificate'> | undefined {
  const spec = JSON.stringify(configuredServiceOf(state)?.Spec ?? {});
  return objectsOf(state, 'certificate').find((one) => one.host === host && spec.includes(`"${one.id}"`));
}

/**
 * Until the wanted certificate exists, the host keeps any other that it has. A user's certificate that the loader lacks does
 * not count, because Caddy may have rejected it, and it would then block every later configuration.
 */
export function certificateOf(state: ProxyState, host: string, wanted: WantedCertificate) {
  const own = objectsOf(state, 'certificate')
    .filter((certificate) => certificate.host === host)
    .sort((a, b) => b.validTo - a.validTo || (a.name < b.name ? -1 : 1));
  const spare = own.find(({ issuer }) => issuer !== null || !loaderOf(state));
  return own.find((one) => isWanted(one, wanted)) ?? servedCertificateOf(state, host) ?? spare;
}

/** The overlay networks of a service. Null if it does not exist. */
export function networksOf({ services, networks }: ProxyState, service: string): readonly ProxyApiNetwork[] | null {
  const live = services.find(({ Spec }) => Spec.Name === service);
  if (!live) return null;
  return networks.filter(({ Id }) => live.Spec.TaskTemplate.Networks?.some(({ Target }) => Target === Id));
}

/** Empty for a redirect. */
const serviceOf = (route: CaddyRoute | undefined): string => route?.upstream?.replace(/:\d+$/, '') ?? '';

export const upstreamNetworksOf = (state: ProxyState, route: CaddyRoute): readonly ProxyApiNetwork[] =>
  networksOf(state, serviceOf(route)) ?? [];

/** Whether the proxy shares a network with the route's service, in each version that a node may run. */
export function canReach(state: ProxyState, route: CaddyRoute, now: number): boolean {
  const proxy = proxyOf(state);
  const specs = [proxy?.Spec, ...(proxy && isMixed(proxy, now) ? [proxy.PreviousSpec] : [])];
  const networks = upstreamNetworksOf(state, route);
  return specs.every((spec) =>
    spec?.TaskTemplate?.Networks?.some(({ Target }) => networks.some(({ Id }) => Id === Target)),
  );
}

/** Docker publishes no port of a container that has only internal networks (moby/moby#44986). */
export const closesPorts = (networks: readonly ProxyApiNetwork[]): boolean =>
  networks.length > 0 && networks.every(({ Internal }) => Internal);

/** The network that the proxy joins only to have its ports. */
export const ownNetworkOf = ({ networks }: ProxyState): ProxyApiNetwork | undefined =>
  networks.find(({ Labels }) => Labels?.[LABEL.kind] === PROXY_KIND.object);

export type PlannedRoute = Route & { readonly wanted: WantedCertificate };

export const declaredRouteOf = ({ host, path, service, port, stripPath, redirectTo }: Route): CaddyRoute =>
  redirectTo === undefined ? { host, path, upstream: `${service}:${port}`, stripPath } : { host, redirectTo };

/**
 * The routes that have a certificate. A request that is served now stays with its target until the new one can serve it.
 * @param isReachable for a reload, which changes no network
 */
export function servedRoutesOf(
  state: ProxyState,
  routes: readonly PlannedRoute[],
  isReachable = (_: CaddyRoute) => true,
): readonly ServedRoute[] {
  // No request stays with a route that is being removed, or with a redirect to one.
  const remaining = [...readCaddyConfig(currentConfigOf(state)?.data).routes.values()].filter((one) =>
    routes.some((route) => routeNameOf(route) === (one.redirectTo ?? routeNameOf(one))),
  );
  const servingOf = (route: Route) => routeServing(routeUrlOf(route), remaining);
  function awaitsNetwork(route: Route): boolean {
    const serving = servingOf(route);
    return serving !== undefined && !isReachable(declaredRouteOf(route)) && (!serving.upstream || isReachable(serving));
  }
  function choose(route: PlannedRoute, isReady: boolean): readonly ServedRoute[] {
    const certificate = certificateOf(state, route.host, route.wanted);
    const serving = isReady ? undefined : servingOf(route);
    // A new path would take requests from the route that serves them now.
    if (!certificate || (serving && serving.path !== route.path)) return [];
    return [{ ...(serving ?? declaredRouteOf(route)), secret: certificate, fingerprint: certificate.fingerprint }];
  }
  // A partial rollback may remove a path's service, and leave the service that takes over with another release.
  function isOrphanedPath(route: Route): boolean {
    const service = route.path && serviceOf(servingOf(route));
    return service ? networksOf(state, service) === null : false;
  }
  // The release that changes the service or the port may never run.
  const runsRelease = (route: Route): boolean =>
    networksOf(state, route.service) !== null && (!route.isFrozen || isOrphanedPath(route)) && !awaitsNetwork(route);
  const proxied = routes.flatMap((route) => (route.redirectTo === undefined ? choose(route, runsRelease(route)) : []));
  const isProxied = (host: string): boolean => proxied.some((one) => routeNameOf(one) === host && one.upstream);
  const redirects = routes.flatMap((route) => {
    const { redirectTo, ...direct } = route;
    if (redirectTo === undefined) return [];
    const service = serviceOf(servingOf(route));
    if (!service) return choose(route, isProxied(redirectTo));
    // A working site redirects only to a host that works. That can take days, in which the site follows its releases.
    if (isProxied(redirectTo)) return choose(route, runsRelease(direct));
    return choose(direct, runsRelease(direct) && (service === route.service || networksOf(state, service) === null));
  });
  return [...proxied, ...redirects].sort((a, b) => (routeNameOf(a) < routeNameOf(b) ? -1 : 1));
}

/**
 * The proxy joins one network of each routed service. A shared network would mix the short names of different stacks.
 * It prefers a network that is not internal, because the database is usually on the internal one.
 */
export function networksFor(state: ProxyState, routes: readonly CaddyRoute[]): readonly ProxyApiNetwork[] {
  const attached = networksOf(state, PROXY_SERVICE) ?? [];
  const rankOf = (network: ProxyApiNetwork): number =>
    (network.Internal ? 2 : 0) + (attached.includes(network) ? 0 : 1);
  const byId = (a: ProxyApiNetwork, b: ProxyApiNetwork): number => (a.Id < b.Id ? -1 : 1);
  const networks = routes.flatMap(
    (route) => upstreamNetworksOf(state, route).toSorted((a, b) => rankOf(a) - rankOf(b) || byId(a, b))[0] ?? [],
  );
  return [...new Set(networks)].sort(byId);
}

/**
 * The routes whose networks a proxy with a loader needs. They include those that wait for a certificate, so that the restart
 * comes with the deployment that announced it, and not days later with a DNS record.
 */
export const wantedRoutesOf = (state: ProxyState, routes: readonly PlannedRoute[]): readonly CaddyRoute[] => [
  ...servedRoutesOf(state, routes),
  ...routes.flatMap((route) => (certificateOf(state, route.host, route.wanted) ? [] : declaredRouteOf(route))),
];

/**
 * An ordered certificate stays until it expires or is renewed, even without a route, so that removing and adding a route
 * costs no order.
 * @param needed the IDs of what the proxy has or is about to get
 */
export function obsoleteObjectsOf(state: ProxyState, needed: readonly string[], now: number): readonly StoredObject[] {
  const specs = [proxyOf(state), loaderOf(state)].map((service) => [service?.Spec, service?.PreviousSpec]);
  const referenced = JSON.stringify([specs, needed]);
  const isSuperseded = ({ host, issuer, validTo }: StoredObject<'certificate'>): boolean =>
    objectsOf(state, 'certificate').some((one) => one.host === host && one.issuer === issuer && one.validTo > validTo);
  return state.objects.filter((object) => {
    if (object.type === 'account' || referenced.includes(`"${object.id}"`)) return false;
    if (object.type === 'order') return now - object.at >= ORDER_HISTORY_MS;
    return object.type === 'config' || object.issuer === null || object.validTo <= now || isSuperseded(object);
  });
}
