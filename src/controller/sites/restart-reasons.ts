import { PROXY_SERVICE, type Route } from '../../model/sites/route.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import type { CaddyRoute } from './caddy-config.ts';
import type { ConfigChange } from './config-changes.ts';
import { closesPorts, networksFor, networksOf, ownNetworkOf, upstreamNetworksOf } from './plan-proxy.ts';
import type { ProxyApiNetwork, ProxyState } from './proxy-store.ts';

/** Decides whether the proxy must restart, apart from a change of its image. Pure. */

export interface RestartReasons {
  /** Empty if the proxy keeps its tasks. */
  readonly texts: readonly string[];
  /** True: a person has caused the restart, and has seen it in a plan. */
  readonly isEdit: boolean;
}

const CLOSED_PORTS = 'it has only internal networks, so its ports are closed';

/** For a proxy without the volume, which every change restarts. */
export function reasonsWithoutReload(
  state: ProxyState,
  routes: readonly CaddyRoute[],
  changes: readonly ConfigChange[],
): RestartReasons {
  const texts = changes.map(({ text }) => text);
  if (closesPorts(networksOf(state, PROXY_SERVICE) ?? [])) texts.push(CLOSED_PORTS);
  return {
    texts: texts.length > 0 ? texts : networkReasonsOf(state, routes).texts,
    isEdit: changes.some(({ kind }) => kind === 'added' || kind === 'removed' || kind === 'trust'),
  };
}

/** The networks of the stacks that have a frozen route, which may need any of them once its release runs. */
const unsettledNetworksOf = (state: ProxyState, declared: readonly Route[]): readonly ProxyApiNetwork[] =>
  state.services
    .filter(({ Spec }) => declared.some(({ stack, isFrozen }) => isFrozen && stack === Spec.Labels?.[STACK_LABEL]))
    .flatMap(({ Spec }) => networksOf(state, Spec.Name) ?? []);

/**
 * For a proxy that must reach these routes. Docker replaces a task for any change of its networks.
 * @param declared the spec's routes. The proxy does not restart to leave a network that it may have to join again
 */
export function networkReasonsOf(
  state: ProxyState,
  routes: readonly CaddyRoute[],
  declared: readonly Route[] = [],
): RestartReasons {
  const attached = networksOf(state, PROXY_SERVICE) ?? [];
  const reachable = routes.map((route) => upstreamNetworksOf(state, route)).filter(({ length }) => length > 0);
  const needed = [ownNetworkOf(state), ...reachable.flat(), ...unsettledNetworksOf(state, declared)];
  // A network that the proxy no longer needs cannot be removed with its stack.
  const hasOtherNetworks =
    reachable.some((networks) => !networks.some((network) => attached.includes(network))) ||
    attached.some((network) => !needed.includes(network));
  if (!hasOtherNetworks) return { texts: closesPorts(attached) ? [CLOSED_PORTS] : [], isEdit: false };
  const [before, after] = [stacksOf(attached), stacksOf(networksFor(state, routes))];
  const ofStacks = [
    ...after.flatMap((stack) => (before.includes(stack) ? [] : `it joins the network of ${stack}`)),
    ...before.flatMap((stack) => (after.includes(stack) ? [] : `it leaves the network of ${stack}`)),
  ];
  // A rollback can change the networks too, but no stack comes or goes in it.
  return ofStacks.length > 0
    ? { texts: ofStacks, isEdit: true }
    : { texts: ['the networks of a routed service changed'], isEdit: false };
}

const stacksOf = (networks: readonly ProxyApiNetwork[]): readonly string[] => [
  ...new Set(networks.flatMap(({ Labels }) => Labels?.[STACK_LABEL] ?? [])),
];
