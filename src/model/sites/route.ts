import type { z } from 'zod';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import type { routeStatusSchema } from '../status/site-status.ts';
import type { UnpassedCheck } from './http-check.ts';

/** The global service that serves all routes of a cluster. */
export const PROXY_SERVICE = 'skep-edge';
/** The values of `skep.kind` on the proxy and on what belongs to it. */
export const PROXY_KIND = { service: 'proxy', object: 'proxy-data' } as const;
export const PROXY_PORTS: readonly string[] = ['80/tcp', '443/tcp'];

export interface Route {
  readonly stack: string;
  readonly host: string;
  /** The Docker service name. */
  readonly service: string;
  readonly port: number;
  /** The user's own PEM file, as the spec names it. */
  readonly certificate?: string | undefined;
  /** Its service does not run the stack's current files yet, so the proxy keeps the host's current target. */
  readonly isFrozen?: true;
}

export const routesOf = ({ spec }: ClusterSpec): readonly Route[] =>
  (spec.stacks ?? []).flatMap(({ name: stack, routes = [] }) =>
    routes.map((route) => ({ ...route, stack, service: `${stack}_${route.service}` })),
  );

export const routeUrlOf = (host: string): string => `https://${host}/`;

export type RouteStatus = z.output<typeof routeStatusSchema>;

/** Whether a route with this problem cannot be served, and therefore has no check. */
export const lacksCertificate = (problem: string | undefined): boolean =>
  problem === 'DnsRecordMissing' || problem === 'CertificateMissing';

/** Whether a check's request may still reach an upstream that the spec no longer names. */
export const isBehindPendingRoute = ({ url }: { readonly url: string }, routes: readonly RouteStatus[] = []): boolean =>
  routes.some(({ host, state }) => state === 'Pending' && `${url}/`.startsWith(routeUrlOf(host)));

/** The first route that a deployment still waits for. A missing certificate or DNS record fails no deployment. */
export function unreadyRouteOf(routes: readonly RouteStatus[] = []): UnpassedCheck | undefined {
  const route =
    routes.find(({ problem }) => problem === 'RouteRefused') ?? routes.find(({ state }) => state === 'Pending');
  const updating = routes.find(({ isUpdating }) => isUpdating);
  if (!route && updating) return { message: 'the proxy is restarting, one node at a time', hasFailed: false };
  return route && { message: `route ${route.host}: ${route.because}`, hasFailed: route.state === 'Failed' };
}
