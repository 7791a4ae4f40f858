import type { z } from 'zod';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import type { StackDeclaration } from '../cluster-spec/stacks-schema.ts';
import type { routeStatusSchema } from '../status/site-status.ts';
import type { UnpassedCheck } from './http-check.ts';

/** The global service that serves all routes of a cluster. */
export const PROXY_SERVICE = 'skep-edge';
/** The global service whose health check loads the current configuration into the proxy of its node. */
export const LOADER_SERVICE = 'skep-edge-config';
/** The tmpfs volume that both share. It has the proxy's admin socket, and its current configuration with all keys. */
export const PROXY_VOLUME = 'skep-edge';
/** The values of `skep.kind` on the proxy and on what belongs to it. */
export const PROXY_KIND = { service: 'proxy', loader: 'proxy-loader', object: 'proxy-data' } as const;
export const PROXY_PORTS: readonly string[] = ['80/tcp', '443/tcp'];

/** What identifies a route. */
export interface RouteAddress {
  readonly host: string;
  /** Omitted for the route that serves the rest of its host. */
  readonly path?: string | undefined;
}

export interface Route extends RouteAddress {
  readonly stack: string;
  /** The Docker service name. */
  readonly service: string;
  readonly port: number;
  readonly stripPath?: true | undefined;
  /** For a name in `redirectFrom`: the host of its route, whose service, port and certificate file it shares. */
  readonly redirectTo?: string | undefined;
  /** The user's own PEM file, as the spec names it. */
  readonly certificate?: string | undefined;
  /** Its service does not run the stack's current files yet, so the proxy keeps the route's current target. */
  readonly isFrozen?: true;
}

/** Each name in `redirectFrom` becomes a route of its own. */
export const stackRoutesOf = ({ name: stack, routes = [] }: Pick<StackDeclaration, 'name' | 'routes'>): Route[] =>
  routes.flatMap(({ redirectFrom = [], stripPath, ...declared }) => {
    const route = { ...declared, ...(stripPath && { stripPath }), stack, service: `${stack}_${declared.service}` };
    return [route, ...redirectFrom.map((host) => ({ ...route, host, redirectTo: route.host }))];
  });

export const routesOf = ({ spec }: ClusterSpec): readonly Route[] => (spec.stacks ?? []).flatMap(stackRoutesOf);

/** Whether a route has a field for which skep 0.12 rejects the whole spec. */
export const hasPathsOrRedirects = ({ spec }: ClusterSpec): boolean =>
  (spec.stacks ?? []).some(({ routes = [] }) =>
    routes.some(({ path, stripPath, redirectFrom }) => (path ?? stripPath ?? redirectFrom) !== undefined),
  );

/** `example.com` or `example.com/api`. It is also the key of the route in a release. */
export const routeNameOf = ({ host, path = '' }: RouteAddress): string => host + path;

export const isSameRoute = (a: RouteAddress, b: RouteAddress): boolean => a.host === b.host && a.path === b.path;

/** The URL that the route's check requests. */
export const routeUrlOf = ({ host, path = '/' }: RouteAddress): string => `https://${host}${path}`;

/** The route that gets a request for this URL, which has no query: as in the proxy, that with the longest matching path. */
export function routeServing<T extends RouteAddress>(url: string, routes: readonly T[]): T | undefined {
  const requested = `${url}/`.toLowerCase();
  return routes
    .filter((route) => requested.startsWith(`https://${routeNameOf(route)}/`.toLowerCase()))
    .sort((a, b) => (b.path?.length ?? 0) - (a.path?.length ?? 0))[0];
}

/** What a route does with a request, for comparisons and messages. */
export function routeTargetOf(
  route: Pick<RouteStatus, 'path' | 'service' | 'port' | 'stripPath' | 'redirectTo'>,
): string {
  const { path, service, port, stripPath, redirectTo } = route;
  if (redirectTo !== undefined) return routeUrlOf({ host: redirectTo });
  return `${service}:${port}${stripPath ? ` without ${path}` : ''}`;
}

export type RouteStatus = z.output<typeof routeStatusSchema>;

/** The fields of a route's status that repeat its declaration. */
export const statusFieldsOf = ({ stack, host, path, stripPath, redirectTo, service, port }: Route) => ({
  ...{ stack, host, ...(path && { path }), ...(stripPath && { stripPath }), ...(redirectTo && { redirectTo }) },
  ...{ service, port },
});

export const pendingStatusOf = (route: Route, because: string): RouteStatus => ({
  ...statusFieldsOf(route),
  state: 'Pending',
  because,
});

/** The status of the route with this very target. A status of skep 0.8 has no port. */
export const statusAmong = (statuses: readonly RouteStatus[], route: Route): RouteStatus | undefined =>
  statuses.find(
    (status) => isSameRoute(status, route) && routeTargetOf({ port: route.port, ...status }) === routeTargetOf(route),
  );

/** Whether a route with this problem cannot be served, and therefore has no check. */
export const lacksCertificate = (problem: string | undefined): boolean =>
  problem === 'DnsRecordMissing' || problem === 'CertificateMissing';

/** Whether a check's request may still reach an upstream that the spec no longer names. */
export const isBehindPendingRoute = ({ url }: { readonly url: string }, routes: readonly RouteStatus[] = []): boolean =>
  routeServing(url, routes)?.state === 'Pending';

/** The first route that a deployment still waits for. A missing certificate or DNS record fails no deployment. */
export function unreadyRouteOf(routes: readonly RouteStatus[] = []): UnpassedCheck | undefined {
  const route =
    routes.find(({ problem }) => problem === 'RouteRefused') ?? routes.find(({ state }) => state === 'Pending');
  const updating = routes.find(({ isUpdating }) => isUpdating);
  if (!route && updating) return { message: 'a change of the proxy has not reached every node', hasFailed: false };
  return route && { message: `route ${routeNameOf(route)}: ${route.because}`, hasFailed: route.state === 'Failed' };
}
