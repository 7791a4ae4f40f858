import { canonicalJson, sha256 } from '../../model/hash.ts';
import { PROXY_KIND, PROXY_SERVICE } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';

/** Caddy's configuration and the Docker service of the proxy. Pure. */

export interface ServedRoute {
  readonly host: string;
  /** `SERVICE:PORT` */
  readonly upstream: string;
  /** The secret with the certificate chain and its key. */
  readonly secret: { readonly id: string; readonly name: string };
  /** Identifies the certificate. Caddy loads one that several hosts share only once. */
  readonly fingerprint: string;
}

/** For load balancers. */
const HEALTH_PATH = '/.skep/health';
export const CHALLENGE_PATH = '/.well-known/acme-challenge/';

const PORTS = { http: 80, https: 443 } as const;
const CONFIG_PATH = '/etc/skep-edge.json';
const SECOND_NS = 1e9;
/** A proxy that is told to stop fails its health path for this long, and still serves, so that a load balancer can take it out. */
const DRAIN_S = 6;
/** Then requests in progress get this long. New connections are refused meanwhile. */
const GRACE_S = 4;
/** The pause before the next node, in which a load balancer notices that this one is back. */
const UPDATE_DELAY_S = 10;

const respond = (status: number, fields: object = {}) => [
  { handler: 'static_response', status_code: status, ...fields },
];

/**
 * @param thumbprint that of the ACME account key. The answer to a challenge is its token and this thumbprint, so every
 *   node can answer for any host, without a restart. Only the holder of the key can use that.
 */
export function caddyConfigOf(routes: readonly ServedRoute[], thumbprint: string | null): string {
  const challenge = {
    match: [{ path_regexp: { name: 'acme', pattern: `^${CHALLENGE_PATH.replace('.', '\\.')}([\\w-]+)$` } }],
    handle: respond(200, { headers: { 'Content-Type': ['text/plain'] }, body: `{http.regexp.acme.1}.${thumbprint}` }),
  };
  const redirect = {
    match: [{ host: routes.map(({ host }) => host) }],
    handle: respond(308, { headers: { Location: ['https://{http.request.host}{http.request.uri}'] } }),
  };
  const common = { automatic_https: { disable: true }, read_header_timeout: '30s' };
  const http = {
    ...common,
    listen: [`:${PORTS.http}`],
    routes: [
      { match: [{ path: [HEALTH_PATH], vars: { '{http.shutting_down}': ['true'] } }], handle: respond(503) },
      { match: [{ path: [HEALTH_PATH] }], handle: respond(200) },
      ...(thumbprint === null ? [] : [challenge]),
      ...(routes.length > 0 ? [redirect] : []),
      { handle: respond(404) },
    ],
  };
  const https = {
    ...common,
    listen: [`:${PORTS.https}`],
    protocols: ['h1', 'h2'],
    routes: [...routes.map(proxyRoute), { handle: respond(404) }],
    tls_connection_policies: routes.map(({ host, fingerprint }) => ({
      match: { sni: [host] },
      certificate_selection: { any_tag: [fingerprint] },
    })),
  };
  const files = routes.map(({ secret, fingerprint }) => {
    const path = `/run/secrets/${secret.name}`;
    return { certificate: path, key: path, tags: [fingerprint] };
  });
  return JSON.stringify({
    admin: { disabled: true, config: { persist: false } },
    apps: {
      http: {
        shutdown_delay: `${DRAIN_S}s`,
        grace_period: `${GRACE_S}s`,
        servers: { http, ...(routes.length > 0 && { https }) },
      },
      tls: { certificates: { load_files: files }, disable_ocsp_stapling: true },
    },
  });
}

const proxyRoute = ({ host, upstream }: ServedRoute) => ({
  match: [{ host: [host] }],
  handle: [
    {
      handler: 'reverse_proxy',
      upstreams: [{ dial: upstream }],
      // Retries a connection to a task that is being replaced.
      load_balancing: { try_duration: '5s' },
      transport: { protocol: 'http', dial_timeout: '2s' },
    },
  ],
});

/** Host → upstream, in a configuration from `caddyConfigOf`. */
export function upstreamsIn(config = '{}'): ReadonlyMap<string, string> {
  const routes: readonly Partial<ReturnType<typeof proxyRoute>>[] =
    JSON.parse(config).apps?.http?.servers?.https?.routes ?? [];
  return new Map(
    routes.flatMap(({ match, handle }) => {
      const [host, upstream] = [match?.[0]?.host[0], handle?.[0]?.upstreams?.[0]?.dial];
      return host && upstream ? [[host, upstream] as const] : [];
    }),
  );
}

export interface ProxyInputs {
  readonly image: string;
  readonly config: { readonly id: string; readonly name: string };
  readonly routes: readonly ServedRoute[];
  /** Network IDs. */
  readonly networks: readonly string[];
  /** True: the running proxy serves no route yet, so all nodes can restart at once. */
  readonly isIdle: boolean;
}

/** Host mode preserves the client's address. The proxy has no Docker socket, volume or writable root. */
export function proxyServiceOf({ image, config, routes, networks, isIdle }: ProxyInputs) {
  const fileAt = (Name: string) => ({ Name, UID: '0', GID: '0', Mode: 0o400 });
  const publish = (port: number) => ({
    Protocol: 'tcp',
    PublishMode: 'host',
    PublishedPort: port,
    TargetPort: port,
  });
  const update = {
    Parallelism: isIdle ? 0 : 1,
    Delay: UPDATE_DELAY_S * SECOND_NS,
    Order: 'stop-first',
    FailureAction: 'pause',
  };
  const spec = {
    Name: PROXY_SERVICE,
    Mode: { Global: {} },
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Command: ['caddy', 'run', '--config', CONFIG_PATH],
        Env: ['XDG_DATA_HOME=/tmp', 'XDG_CONFIG_HOME=/tmp'],
        ReadOnly: true,
        CapabilityDrop: ['ALL'],
        CapabilityAdd: ['CAP_NET_BIND_SERVICE'],
        Mounts: [{ Type: 'tmpfs', Target: '/tmp' }],
        StopGracePeriod: (DRAIN_S + GRACE_S + 2) * SECOND_NS,
        Configs: [{ ConfigID: config.id, ConfigName: config.name, File: fileAt(CONFIG_PATH) }],
        Secrets: routes.map(({ secret }) => ({
          SecretID: secret.id,
          SecretName: secret.name,
          File: fileAt(secret.name),
        })),
      },
      Networks: networks.map((Target) => ({ Target })),
    },
    EndpointSpec: { Mode: 'dnsrr', Ports: [publish(PORTS.http), publish(PORTS.https)] },
    UpdateConfig: update,
    RollbackConfig: update,
  };
  return {
    ...spec,
    Labels: { [LABEL.kind]: PROXY_KIND.service, [LABEL.hash]: sha256(canonicalJson(spec)).slice(0, 16) },
  };
}
