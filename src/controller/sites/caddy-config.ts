import { createRecentResults } from '../../base/memoize.ts';
import { CHALLENGE_PATH } from '../../model/cluster-spec/routes-schema.ts';
import { PROXY_HEALTH_PATH } from '../../model/sites/proxy-health.ts';
import { type RouteAddress, routeNameOf, routeUrlOf } from '../../model/sites/route.ts';
import { CHECK_USER_AGENT } from './probe.ts';

/** Caddy's configuration. Pure. */

export interface ServedCertificate {
  /** The secret with the certificate chain and its key. */
  readonly secret: { readonly id: string; readonly name: string };
  /** Identifies the certificate. Caddy loads one that several hosts share only once. */
  readonly fingerprint: string;
}

/** A route in a configuration. It has either `upstream` or `redirectTo`. */
export interface CaddyRoute extends RouteAddress {
  /** `SERVICE:PORT` */
  readonly upstream?: string | undefined;
  readonly stripPath?: true | undefined;
  /** A host. */
  readonly redirectTo?: string | undefined;
}

export type ServedRoute = CaddyRoute & ServedCertificate;

/** What the route does with a request. Two routes with the same name and target are the same. */
export const targetOf = ({ path, upstream, stripPath, redirectTo }: CaddyRoute): string =>
  redirectTo === undefined ? `${upstream}${stripPath ? ` without ${path}` : ''}` : routeUrlOf({ host: redirectTo });

/** One route of each host, for what a host has only once. */
export const onePerHost = <T extends RouteAddress>(routes: readonly T[]): readonly T[] =>
  routes.filter(({ host }, index) => routes.findIndex((other) => other.host === host) === index);

export interface CaddyInputs {
  readonly routes: readonly ServedRoute[];
  /**
   * Null without an ACME account. The answer to a challenge is its token and the thumbprint of the account key, so every
   * node can answer for any host, without a restart. Only the holder of the key can use that. `placeholder` completes
   * the TLS handshake for a host that has no certificate yet.
   */
  readonly acme: { readonly thumbprint: string; readonly placeholder: ServedCertificate } | null;
  readonly trustedProxies: readonly string[];
  readonly shutdown: { readonly drainS: number; readonly graceS: number };
  /**
   * Null for a proxy without the admin socket, which reads its certificates from files. Otherwise the text is a Go template,
   * in which Docker inlines the secrets on each node, so that a reload carries the certificates.
   */
  readonly reload: { readonly keepsWebSockets: boolean } | null;
}

/** Where both services mount their volume. */
export const VOLUME_PATH = '/run/skep-edge';
export const PORTS = { http: 80, https: 443 } as const;

/** How long a request waits for a service that accepts no connection. A check must get its 502 before it times out. */
const HOLD = { client: '30s', check: '5s' } as const;

/** Go's default, which Caddy 2.11.2 has too. Caddy 2.11.9 allows only 16 KiB, which a browser's cookies can exceed. */
const MAX_HEADER_BYTES = 1 << 20;

/**
 * A task that stops closes its idle connections, and a request that has just been sent on one is lost. Caddy's HTTP client
 * sends it again if it is a GET or HEAD request without a body, so only those share connections.
 */
const REPEATABLE = { method: ['GET', 'HEAD'], header: { 'Content-Length': null } };
const KEEP_ALIVE = {
  /** A node that dies closes no connection, and a request on one would hang, so idle connections are dropped early. */
  reused: { idle_timeout: '4s' },
  never: { enabled: false },
} as const;

/** Browsers cache a permanent redirect forever by default, and would then loop once two names are swapped. */
const REDIRECT_CACHE = 'max-age=3600';
/** A reload closes WebSockets after this time. Until then, each keeps its configuration in memory. */
const STREAM_CLOSE_DELAY = '24h';
const REQUEST_URI = '{http.request.uri}';

const respond = (status: number, fields: object = {}) => [
  { handler: 'static_response', status_code: status, ...fields },
];

const subroute = (routes: readonly object[]) => [{ handler: 'subroute', routes }];

/** Docker and Caddy both expand text in braces, also to secrets and files. The spec allows none, and nothing else may add any. */
function assertPlainValues({ routes, acme, trustedProxies }: CaddyInputs): void {
  const values = [
    ...routes.flatMap(({ host, path, upstream, redirectTo }) => [host, path, upstream, redirectTo]),
    ...[...routes, ...(acme ? [acme.placeholder] : [])].flatMap(({ secret, fingerprint }) => [
      secret.name,
      fingerprint,
    ]),
    ...trustedProxies,
    acme?.thumbprint,
  ];
  const invalid = values.find((value) => value !== undefined && /[^\w.:/~-]/.test(value));
  if (invalid) throw new Error(`${JSON.stringify(invalid)} has a character that its configuration must not contain`);
}

export function caddyConfigOf(inputs: CaddyInputs): string {
  assertPlainValues(inputs);
  const { routes, acme, trustedProxies, shutdown, reload } = inputs;
  const proxying = {
    trusted_proxies: trustedProxies,
    ...(reload?.keepsWebSockets && { stream_close_delay: STREAM_CLOSE_DELAY }),
  };
  const challenge = {
    match: [{ path_regexp: { name: 'acme', pattern: `^${CHALLENGE_PATH.replace('.', '\\.')}([\\w-]+)$` } }],
    handle: respond(200, {
      headers: { 'Content-Type': ['text/plain'], 'Cache-Control': ['no-store'] },
      body: `{http.regexp.acme.1}.${acme?.thumbprint}`,
    }),
  };
  const challenges = acme ? [challenge] : [];
  const hosts = onePerHost(routes);
  const redirect = {
    match: [{ host: hosts.map(({ host }) => host) }],
    handle: respond(308, { headers: { Location: ['https://{http.request.host}{http.request.uri}'] } }),
  };
  const clientHeaders = clientHeaderRoutes(trustedProxies);
  const longestPathFirst = routes.toSorted((a, b) => (b.path?.length ?? 0) - (a.path?.length ?? 0));
  const routed = longestPathFirst.flatMap((route): readonly object[] => {
    if (route.redirectTo !== undefined) return [redirectRoute(route)];
    return [
      // A check on an open connection could reach a task that is being replaced.
      proxyRoute(route, proxying, HOLD.check, KEEP_ALIVE.never, { header: { 'User-Agent': [CHECK_USER_AGENT] } }),
      proxyRoute(route, proxying, HOLD.client, KEEP_ALIVE.reused, REPEATABLE),
      proxyRoute(route, proxying, HOLD.client, KEEP_ALIVE.never),
    ];
  });
  // On port 80, a request that passed all routes would be redirected to the HTTPS URL that it already has.
  const sites = [...routed, { handle: respond(404) }];
  const terminatedInFront = {
    match: [{ remote_ip: { ranges: trustedProxies }, header: { 'X-Forwarded-Proto': ['https'] } }],
    handle: subroute([...clientHeaders, ...sites]),
  };
  const common = { automatic_https: { disable: true }, read_header_timeout: '30s', max_header_bytes: MAX_HEADER_BYTES };
  const http = {
    ...common,
    listen: [`:${PORTS.http}`],
    routes: [
      { match: [{ path: [PROXY_HEALTH_PATH], vars: { '{http.shutting_down}': ['true'] } }], handle: respond(503) },
      { match: [{ path: [PROXY_HEALTH_PATH] }], handle: respond(200) },
      ...challenges,
      ...(trustedProxies.length > 0 ? [terminatedInFront] : []),
      ...(routes.length > 0 ? [redirect] : []),
      { handle: respond(404) },
    ],
  };
  const selecting = ({ fingerprint }: ServedCertificate) => ({ certificate_selection: { any_tag: [fingerprint] } });
  const placeholders = acme ? [acme.placeholder] : [];
  const https = {
    ...common,
    listen: [`:${PORTS.https}`],
    protocols: ['h1', 'h2'],
    // skep 0.8, which leads again after a downgrade, fails on a route here whose matcher has no host.
    routes: [{ handle: subroute([...challenges, ...clientHeaders]) }, ...sites],
    tls_connection_policies: [
      ...hosts.map((route) => ({ match: { sni: [route.host] }, ...selecting(route) })),
      ...placeholders.map(selecting),
    ],
  };
  const certificates = [...hosts, ...placeholders].map(({ secret, fingerprint }) => {
    const pem = reload ? `{{js (secret \`${secret.name}\`)}}` : `/run/secrets/${secret.name}`;
    return { certificate: pem, key: pem, tags: [fingerprint] };
  });
  return JSON.stringify({
    admin: reload ? { listen: `unix/${VOLUME_PATH}/admin.sock` } : { disabled: true, config: { persist: false } },
    // Otherwise each health check of the loader would add lines to the log.
    ...(reload && { logging: { logs: { default: { level: 'WARN' } } } }),
    apps: {
      http: {
        shutdown_delay: `${shutdown.drainS}s`,
        grace_period: `${shutdown.graceS}s`,
        servers: { http, ...(certificates.length > 0 && { https }) },
      },
      tls: { certificates: { [reload ? 'load_pem' : 'load_files']: certificates }, disable_ocsp_stapling: true },
    },
  });
}

/**
 * Caddy itself replaces X-Forwarded-For and X-Forwarded-Proto, unless the peer is trusted. A trusted peer passes on
 * whatever its client sent, so only the last address, which the peer added, becomes X-Real-IP.
 */
function clientHeaderRoutes(trustedProxies: readonly string[]) {
  const setClient = (address: string) => [
    { handler: 'headers', request: { set: { 'X-Real-Ip': [address] }, delete: ['Forwarded', 'X-Forwarded-Host'] } },
  ];
  const lastAddress = { '{http.request.header.X-Forwarded-For}': { name: 'client', pattern: '([0-9a-fA-F:.]+)$' } };
  const trusted = {
    match: [{ remote_ip: { ranges: trustedProxies }, vars_regexp: lastAddress }],
    handle: setClient('{http.regexp.client.1}'),
  };
  return [{ handle: setClient('{http.request.remote.host}') }, ...(trustedProxies.length > 0 ? [trusted] : [])];
}

const redirectRoute = ({ host, redirectTo }: CaddyRoute) => ({
  match: [{ host: [host] }],
  handle: respond(308, {
    headers: { Location: [`https://${redirectTo}${REQUEST_URI}`], 'Cache-Control': [REDIRECT_CACHE] },
  }),
});

/** A request is held only while connection attempts fail, because the service may have received anything else. */
const proxyRoute = (
  { host, path, stripPath, upstream }: CaddyRoute,
  settings: object,
  hold: string,
  keepAlive: object,
  match = {},
) => ({
  match: [{ host: [host], ...(path && { path: [path, `${path}/*`] }), ...match }],
  handle: [
    ...(stripPath ? [{ handler: 'rewrite', strip_path_prefix: path }] : []),
    {
      handler: 'reverse_proxy',
      upstreams: [{ dial: upstream }],
      ...settings,
      // Matches no request. By default, Caddy repeats a GET request that crashes the service for the whole duration.
      load_balancing: { try_duration: hold, retry_match: [{ not: [{ path: ['*'] }] }] },
      transport: { protocol: 'http', dial_timeout: '2s', keep_alive: keepAlive },
    },
  ],
});

/** The fields that `readCaddyConfig` reads. */
interface WrittenRoute {
  readonly match?: readonly { readonly host?: readonly string[]; readonly path?: readonly string[] }[];
  readonly handle?: readonly {
    readonly upstreams?: readonly { readonly dial: string }[];
    readonly trusted_proxies?: readonly string[];
    readonly stream_close_delay?: string;
    readonly strip_path_prefix?: string;
    readonly headers?: { readonly Location?: readonly string[] };
  }[];
}

function parseRoute({ match: [matcher] = [], handle = [] }: WrittenRoute): readonly CaddyRoute[] {
  const [host, path] = [matcher?.host?.[0], matcher?.path?.[0]];
  const upstream = handle.at(-1)?.upstreams?.[0]?.dial;
  const redirectTo = handle[0]?.headers?.Location?.[0]?.slice('https://'.length, -REQUEST_URI.length);
  if (host && upstream) return [{ host, path, upstream, stripPath: handle[0]?.strip_path_prefix ? true : undefined }];
  return host && redirectTo ? [{ host, redirectTo }] : [];
}

/** A pass reads the current, the previous and the boot configuration for each route. */
const recentConfigs = createRecentResults<ReturnType<typeof parseCaddyConfig>>(3);

/** The settings in a configuration that this or an earlier version of skep wrote. */
export const readCaddyConfig = (text = '{}') => recentConfigs(text, () => parseCaddyConfig(text));

function parseCaddyConfig(text: string) {
  const { servers, shutdown_delay: drain = '0s' } = JSON.parse(text).apps?.http ?? {};
  const written: readonly WrittenRoute[] = servers?.https?.routes ?? [];
  const routes = written.flatMap(parseRoute).map((route) => [routeNameOf(route), route] as const);
  const reverseProxy = written.flatMap(({ handle = [] }) => handle).find(({ upstreams }) => upstreams);
  return {
    /** By name. */
    routes: new Map(routes) as ReadonlyMap<string, CaddyRoute>,
    /** Undefined if no route leads to a service. */
    trustedProxies: reverseProxy && (reverseProxy.trusted_proxies ?? []),
    /** Undefined if no route leads to a service. */
    keepsWebSockets: reverseProxy && reverseProxy.stream_close_delay !== undefined,
    drains: drain !== '0s',
    answersChallengesOverTls: JSON.stringify(written).includes('acme-challenge'),
  };
}
