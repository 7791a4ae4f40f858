import { routeNameOf } from '../../model/sites/route.ts';
import { readCaddyConfig, type ServedRoute, targetOf } from './caddy-config.ts';
import { renewalTimeOf } from './order-schedule.ts';
import { currentConfigOf, servedCertificateOf, upstreamNetworksOf } from './plan-proxy.ts';
import type { Topology } from './proxy-service.ts';
import { objectsOf, type ProxyState } from './proxy-store.ts';

/**
 * Decides whether the proxy needs a new configuration. Pure. Any other difference from what this version of skep would write
 * waits for the next change, so an upgrade neither restarts nor reloads the proxy.
 */

export interface ProxySettings {
  readonly image: string | undefined;
  readonly trustedProxies: readonly string[];
  readonly topology: Topology;
  /** Whether a maintenance window is open, or the cluster has none. */
  readonly isWindowOpen: boolean;
}

export interface ConfigInputs extends ProxySettings {
  /** Of the ACME account key. Null without an account. */
  readonly thumbprint: string | null;
  /** True: a challenge has failed, and may have been redirected to HTTPS. */
  readonly mayBeRedirected: boolean;
}

export interface ConfigChange {
  /** `added`, `removed` and `trust` are edits of a person. A target also changes in a rollback or a withdrawal. */
  readonly kind: 'added' | 'removed' | 'target' | 'certificate' | 'trust' | 'setting';
  readonly text: string;
  /** The name of the route, or for a certificate the host. */
  readonly name?: string;
}

/** @param keepsWebSockets whether reloads should. Omitted if the change restarts the proxy */
export function configChangesOf(
  state: ProxyState,
  routes: readonly ServedRoute[],
  inputs: ConfigInputs & { readonly keepsWebSockets?: boolean },
  now: number,
): readonly ConfigChange[] {
  const text = currentConfigOf(state)?.data;
  if (text === undefined) return [{ kind: 'setting', text: 'its configuration is missing' }];
  const config = readCaddyConfig(text);
  const ofRoutes = routes.flatMap((route): readonly ConfigChange[] => {
    const { host, upstream, secret } = route;
    const name = routeNameOf(route);
    const [current, served] = [config.routes.get(name), servedCertificateOf(state, host)];
    // A service that does not exist yet would interrupt the other sites a second time, for its network.
    const awaitsService = config.routes.size > 0 && upstream && upstreamNetworksOf(state, route).length === 0;
    if (!served || !current) return awaitsService ? [] : [{ kind: 'added', name, text: `${name} was added` }];
    if (targetOf(current) !== targetOf(route))
      return [{ kind: 'target', name, text: `${name} now leads to ${targetOf(route)}` }];
    const next = objectsOf(state, 'certificate').find(({ id }) => id === secret.id);
    const isRenewal = served.issuer !== null && served.issuer === next?.issuer;
    const canWait = isRenewal && !inputs.isWindowOpen && now < renewalTimeOf(served, 'urgent');
    if (served.id === secret.id || canWait) return [];
    return [{ kind: 'certificate', name: host, text: `${host} has a new certificate` }];
  });
  const removed = [...config.routes.keys()].filter((name) => !routes.some((route) => routeNameOf(route) === name));
  const { thumbprint, trustedProxies, topology, mayBeRedirected, keepsWebSockets = config.keepsWebSockets } = inputs;
  const settings = [
    thumbprint !== null && !text.includes(thumbprint) && 'the ACME account is new',
    !config.drains && topology !== 'oneNode' && GROWTH,
    mayBeRedirected && !config.answersChallengesOverTls && 'it must answer challenges on port 443',
    (config.keepsWebSockets ?? keepsWebSockets) !== keepsWebSockets && 'its image has other settings for WebSockets',
  ];
  const changes: readonly ConfigChange[] = [
    ...ofRoutes,
    ...removed.map((name) => ({ kind: 'removed', name, text: `${name} was removed` }) as const),
    ...(String(config.trustedProxies ?? trustedProxies) === String(trustedProxies)
      ? []
      : [{ kind: 'trust', text: 'the trusted proxies changed' } as const]),
    ...settings.flatMap((setting) => (setting ? ({ kind: 'setting', text: setting } as const) : [])),
  ];
  // The routes of a host share its certificate.
  return changes.filter((change, index) => changes.findIndex((other) => other.text === change.text) === index);
}

export const GROWTH = 'the cluster now has several nodes';
