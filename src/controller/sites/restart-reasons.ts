import { PROXY_SERVICE, routeNameOf } from '../../model/sites/route.ts';
import { readCaddyConfig, targetOf } from './caddy-config.ts';
import { renewalTimeOf } from './order-schedule.ts';
import {
  closesPorts,
  currentConfigOf,
  networksOf,
  ownNetworkOf,
  type ProxyPlan,
  servedCertificateOf,
  upstreamNetworksOf,
} from './plan-proxy.ts';
import type { Topology } from './proxy-service.ts';
import { objectsOf, type ProxyState } from './proxy-store.ts';

/**
 * Decides whether the proxy must restart. Pure. Any other difference from what this version of skep would write waits
 * for the next restart, so an upgrade restarts nothing.
 */

export interface ProxySettings {
  readonly image: string | undefined;
  readonly trustedProxies: readonly string[];
  readonly topology: Topology;
  /** Whether a maintenance window is open, or the cluster has none. */
  readonly isWindowOpen: boolean;
}

interface RestartInputs extends ProxySettings {
  /** Of the ACME account key. Null without an account. */
  readonly thumbprint: string | null;
  /** True: a challenge has failed, and may have been redirected to HTTPS. */
  readonly mayBeRedirected: boolean;
}

interface RestartReason {
  readonly text: string;
  /**
   * True: a person has changed the hosts or the trusted proxies, and has seen the restart in the plan. A route's target does
   * not count, because a rollback or a withdrawal changes it too.
   */
  readonly isEdit?: true;
}

const edit = (text: string): RestartReason => ({ text, isEdit: true });

/** Empty if the proxy stays as it is, apart from a change of its image. */
export function restartReasonsOf(
  state: ProxyState,
  plan: ProxyPlan,
  inputs: RestartInputs,
  now: number,
): readonly RestartReason[] {
  const text = currentConfigOf(state)?.data;
  if (text === undefined) return [{ text: 'its configuration is missing' }];
  const config = readCaddyConfig(text);
  const attached = networksOf(state, PROXY_SERVICE) ?? [];
  const reachable = plan.routes.map((route) => upstreamNetworksOf(state, route)).filter(({ length }) => length > 0);
  const routeReasons = plan.routes.map((route) => {
    const { host, upstream, secret } = route;
    const served = servedCertificateOf(state, host);
    const name = routeNameOf(route);
    const current = config.routes.get(name);
    // The network of a service that does not exist yet would interrupt the other sites a second time.
    const awaitsService =
      config.routes.size > 0 && upstream !== undefined && upstreamNetworksOf(state, route).length === 0;
    if (!served || !current) return !awaitsService && edit(`${name} was added`);
    if (targetOf(current) !== targetOf(route)) return `${name} now leads to ${targetOf(route)}`;
    const next = objectsOf(state, 'certificate').find(({ id }) => id === secret.id);
    const isRenewal = served.issuer !== null && served.issuer === next?.issuer;
    const canWait = isRenewal && !inputs.isWindowOpen && now < renewalTimeOf(served, 'urgent');
    return served.id !== secret.id && !canWait && `${host} has a new certificate`;
  });
  const removed = [...config.routes.keys()].filter((name) => !plan.routes.some((route) => routeNameOf(route) === name));
  const reasons = [
    ...routeReasons,
    ...removed.map((name) => edit(`${name} was removed`)),
    inputs.thumbprint !== null && !text.includes(inputs.thumbprint) && 'the ACME account is new',
    config.trustedProxies !== undefined &&
      String(config.trustedProxies) !== String(inputs.trustedProxies) &&
      edit('the trusted proxies changed'),
    closesPorts(attached) && 'it has only internal networks, so its ports are closed',
    !config.drains && inputs.topology !== 'oneNode' && 'the cluster now has several nodes',
    inputs.mayBeRedirected && !config.answersChallengesOverTls && 'it must answer challenges on port 443',
  ].flatMap((reason) => (typeof reason === 'string' ? { text: reason } : reason || []));
  // A network that the proxy no longer needs cannot be removed with its stack.
  const hasOtherNetworks =
    reachable.some((networks) => !networks.some((network) => attached.includes(network))) ||
    attached.some((network) => network !== ownNetworkOf(state) && !reachable.flat().includes(network));
  return reasons.length === 0 && hasOtherNetworks ? [{ text: 'the networks of a routed service changed' }] : reasons;
}
