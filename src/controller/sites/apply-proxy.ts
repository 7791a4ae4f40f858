import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import { caddyConfigOf, onePerHost, type ServedCertificate } from './caddy-config.ts';
import { generatePlaceholder, parseCertificate } from './certificates.ts';
import { type NodeImageStore, pullChangedImage, unchangedImageOf, unpinnedImageOf } from './next-image.ts';
import {
  closesPorts,
  isPaused,
  isUpdating,
  mayResume,
  obsoleteObjectsOf,
  ownNetworkOf,
  type ProxyPlan,
  planProxy,
  proxyOf,
} from './plan-proxy.ts';
import { type ProxyImage, proxyServiceOf, RESTART_TIMING } from './proxy-service.ts';
import { objectsOf, type ProxyState, type ProxyStore } from './proxy-store.ts';
import { type ProxySettings, restartReasonsOf } from './restart-reasons.ts';
import type { RouteWork } from './route-status.ts';

/** Creates, updates and removes the proxy, and what only it uses. */

export interface ApplyDeps extends ProxySettings {
  readonly store: ProxyStore;
  /** The nodes that run the proxy, if the cluster has several. */
  readonly nodes: readonly NodeImageStore[];
  /** The other nodes that should run it. */
  readonly waitingNodes: readonly NodeImageStore[];
  readonly clock: Clock;
  readonly sink: EventSink;
  /** Whether the proxy runs on every node that is ready for it. */
  readonly runsEverywhere: boolean;
}

/** A reserved domain, which no route can use on the internet. */
const PLACEHOLDER_HOST = 'skep-edge.invalid';

/**
 * An update in progress finishes first, so only one node is ever down. Rejects if the spec names an image that the manager
 * neither has nor can pull, but only after the proxy has its other changes, such as a renewed certificate.
 */
export async function applyProxy(
  state: ProxyState,
  routes: readonly RouteWork[],
  thumbprint: string | null,
  deps: ApplyDeps,
): Promise<'updating' | 'paused' | 'settled'> {
  const { store, clock, sink } = deps;
  const proxy = proxyOf(state);
  if (proxy && isUpdating(proxy, clock.now())) return 'updating';
  const plan = planProxy(state, routes);
  const mayBeRedirected = routes.some(({ delay }) => delay?.mayBeRedirected);
  const changes = restartReasonsOf(state, plan, { ...deps, thumbprint, mayBeRedirected }, clock.now());
  const changedImage = await pullChangedImage(
    state,
    changes.some(({ isEdit }) => isEdit),
    deps,
  );
  const newImage = changedImage instanceof Error ? null : changedImage;
  const unpinned = newImage ? null : await unpinnedImageOf(state, deps);
  const reasons = [
    ...changes.map(({ text }) => text),
    ...(newImage ? [`its image changed to ${newImage.name}`] : []),
    ...(unpinned ? [`a node has ${unpinned.name}, but cannot pull its digest`] : []),
    ...(proxy && mayResume(proxy, deps.runsEverywhere, clock.now()) ? ['its paused update continues'] : []),
  ];
  if (!proxy || reasons.length > 0) {
    const image = newImage ?? unpinned ?? (await unchangedImageOf(state, deps));
    await store.submitProxy(await prepareProxy(state, plan, image, thumbprint, deps), proxy);
    if (proxy) sink.emit('SKP334', { what: reasons.join('; ') });
    return 'updating';
  }
  if (changedImage instanceof Error) throw changedImage;
  if (isPaused(proxy)) return 'paused';
  // The first route reaches all nodes at once, which a later `skep restart` must not. This update replaces no task.
  if (proxy.Spec.UpdateConfig?.Parallelism === 0 && deps.topology !== 'oneNode') {
    const rolling = { ...proxy.Spec.UpdateConfig, Parallelism: 1 };
    await store.submitProxy({ ...proxy.Spec, UpdateConfig: rolling, RollbackConfig: rolling }, proxy);
    return 'updating';
  }
  await removeUnused(
    state,
    plan.routes.map(({ secret }) => secret.id),
    deps,
  );
  return 'settled';
}

export async function removeProxy(state: ProxyState, deps: ApplyDeps): Promise<void> {
  const proxy = proxyOf(state);
  if (proxy) await deps.store.removeProxy(proxy);
  await removeUnused({ ...state, services: [] }, [], deps);
}

async function removeUnused(state: ProxyState, needed: readonly string[], { store, clock }: ApplyDeps): Promise<void> {
  for (const object of obsoleteObjectsOf(state, needed, clock.now())) await store.remove(object);
  const network = ownNetworkOf(state);
  if (network && !JSON.stringify(proxyOf(state) ?? {}).includes(`"${network.Id}"`)) await store.removeNetwork(network);
}

/** Creates everything that the service refers to, and returns its spec. */
async function prepareProxy(
  state: ProxyState,
  plan: ProxyPlan,
  image: ProxyImage,
  thumbprint: string | null,
  deps: ApplyDeps,
) {
  const { store, topology, trustedProxies } = deps;
  const acme = thumbprint === null ? null : { thumbprint, placeholder: await placeholderOf(state, deps) };
  const text = caddyConfigOf({ routes: plan.routes, acme, trustedProxies, shutdown: RESTART_TIMING[topology] });
  const config =
    objectsOf(state, 'config').find(({ data }) => data === text) ?? (await store.create({ type: 'config' }, text));
  const networks = plan.networks.map(({ Id }) => Id);
  const [first] = plan.networks;
  if (first && closesPorts(plan.networks)) networks.push(ownNetworkOf(state)?.Id ?? (await store.createNetwork(first)));
  const certificates = [...onePerHost(plan.routes), ...(acme ? [acme.placeholder] : [])];
  return proxyServiceOf({ image, config, certificates, networks, isIdle: plan.isIdle, topology });
}

async function placeholderOf(state: ProxyState, { store, clock }: ApplyDeps): Promise<ServedCertificate> {
  const stored = objectsOf(state, 'certificate').find(({ host }) => host === PLACEHOLDER_HOST);
  if (stored) return { secret: stored, fingerprint: stored.fingerprint };
  const parsed = parseCertificate(generatePlaceholder(PLACEHOLDER_HOST), PLACEHOLDER_HOST, clock.now());
  if (!parsed.ok) throw new Error(`the placeholder certificate ${parsed.problem}`);
  const { pem, ...facts } = parsed.value;
  const secret = await store.create({ type: 'certificate', host: PLACEHOLDER_HOST, issuer: null, ...facts }, pem);
  return { secret, fingerprint: facts.fingerprint };
}
