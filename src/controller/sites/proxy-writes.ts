import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import {
  type CaddyInputs,
  type CaddyRoute,
  caddyConfigOf,
  onePerHost,
  type ServedCertificate,
  type ServedRoute,
} from './caddy-config.ts';
import { generatePlaceholder, parseCertificate } from './certificates.ts';
import type { ProxySettings } from './config-changes.ts';
import type { ProxyMember } from './delivery.ts';
import type { NodeImageStore } from './next-image.ts';
import { closesPorts, loaderOf, networksFor, obsoleteObjectsOf, ownNetworkOf, proxyOf } from './plan-proxy.ts';
import {
  loaderServiceOf,
  type ProxyFiles,
  type ProxyImage,
  proxyFilesOf,
  proxyServiceOf,
  RESTART_TIMING,
} from './proxy-service.ts';
import { objectsOf, type ProxyState, type ProxyStore } from './proxy-store.ts';

/** Writes the proxy, its loader and what they refer to. apply-proxy.ts decides when. */

export interface WriteDeps extends ProxySettings {
  readonly store: ProxyStore;
  /** The nodes that run the proxy, if the cluster has several. */
  readonly nodes: readonly NodeImageStore[];
  /** The other nodes that should run it. */
  readonly waitingNodes: readonly NodeImageStore[];
  readonly members: readonly ProxyMember[];
  /** Of the ACME account key. Null without an account. */
  readonly thumbprint: string | null;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/** A reserved domain, which no route can use on the internet. */
const PLACEHOLDER_HOST = 'skep-edge.invalid';

/** The configuration for these routes. `stored` is its config, if the swarm already has one. */
export async function prepareConfig(
  state: ProxyState,
  routes: readonly ServedRoute[],
  reload: CaddyInputs['reload'],
  deps: WriteDeps,
) {
  const { store, thumbprint, topology, trustedProxies } = deps;
  const acme = thumbprint === null ? null : { thumbprint, placeholder: await placeholderOf(state, deps) };
  const text = caddyConfigOf({ routes, acme, trustedProxies, shutdown: RESTART_TIMING[topology], reload });
  const stored = objectsOf(state, 'config').find(({ data }) => data === text);
  async function createFiles(): Promise<ProxyFiles> {
    const config = stored ?? (await store.create({ type: 'config' }, text, reload !== null));
    return proxyFilesOf(config, [...onePerHost(routes), ...(acme ? [acme.placeholder] : [])]);
  }
  return { stored, createFiles };
}

async function placeholderOf(state: ProxyState, { store, clock }: WriteDeps): Promise<ServedCertificate> {
  const stored = objectsOf(state, 'certificate').find(({ host }) => host === PLACEHOLDER_HOST);
  if (stored) return { secret: stored, fingerprint: stored.fingerprint };
  const parsed = parseCertificate(generatePlaceholder(PLACEHOLDER_HOST), PLACEHOLDER_HOST, clock.now());
  if (!parsed.ok) throw new Error(`the placeholder certificate ${parsed.problem}`);
  const { pem, ...facts } = parsed.value;
  const secret = await store.create({ type: 'certificate', host: PLACEHOLDER_HOST, issuer: null, ...facts }, pem);
  return { secret, fingerprint: facts.fingerprint };
}

interface Restart {
  readonly image: ProxyImage;
  readonly files: ProxyFiles;
  /** The routes whose services it must reach. */
  readonly routes: readonly CaddyRoute[];
  readonly reloads: boolean;
  readonly isIdle: boolean;
  readonly reasons: readonly string[];
}

/** Creates the proxy, or restarts it. */
export async function submitProxy(state: ProxyState, restart: Restart, deps: WriteDeps): Promise<void> {
  const { store, topology, sink } = deps;
  const needed = networksFor(state, restart.routes);
  const networks = needed.map(({ Id }) => Id);
  const [first] = needed;
  if (first && closesPorts(needed)) networks.push(ownNetworkOf(state)?.Id ?? (await store.createNetwork(first)));
  const proxy = proxyOf(state);
  await store.submitService(proxyServiceOf({ ...restart, networks, topology }), proxy);
  if (proxy) sink.emit('SKP334', { what: restart.reasons.join('; ') });
}

export const loaderSpecOf = (image: string, files: ProxyFiles, { members }: WriteDeps, isRetry = false) =>
  loaderServiceOf({ image, files, isRetry, engineVersions: members.map(({ engineVersion }) => engineVersion) });

/** The loader goes first, so that none is left to send old routes to a later proxy. */
export async function removeProxy(state: ProxyState, deps: Pick<WriteDeps, 'store' | 'clock'>): Promise<void> {
  for (const service of [loaderOf(state), proxyOf(state)]) if (service) await deps.store.removeService(service);
  await removeUnused({ ...state, services: [] }, [], deps);
}

/** @param routes those that the proxy has or is about to get */
export async function removeUnused(
  state: ProxyState,
  routes: readonly ServedRoute[],
  { store, clock }: Pick<WriteDeps, 'store' | 'clock'>,
): Promise<void> {
  const needed = routes.map(({ secret }) => secret.id);
  for (const object of obsoleteObjectsOf(state, needed, clock.now())) await store.remove(object);
  const network = ownNetworkOf(state);
  if (network && !JSON.stringify(proxyOf(state) ?? {}).includes(`"${network.Id}"`)) await store.removeNetwork(network);
}
