import { keepsWebSockets } from '../../model/sites/proxy-image.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { readCaddyConfig } from './caddy-config.ts';
import { type ConfigChange, type ConfigInputs, configChangesOf, GROWTH } from './config-changes.ts';
import { type Delivery, isDelivering, tasksOf } from './delivery.ts';
import { pullChangedImage, unchangedImageOf, unpinnedImageOf } from './next-image.ts';
import {
  bootConfigOf,
  canReach,
  currentConfigOf,
  hasLoaderConflict,
  imageNameOf,
  isPaused,
  isUpdating,
  loaderOf,
  mayRepeat,
  mayResume,
  type PlannedRoute,
  proxyOf,
  servedRoutesOf,
  wantedRoutesOf,
} from './plan-proxy.ts';
import { RETRY_LABEL } from './proxy-service.ts';
import { hasVolume, objectsOf, type ProxyApiService, type ProxyState } from './proxy-store.ts';
import { loaderSpecOf, prepareConfig, removeUnused, submitProxy, type WriteDeps } from './proxy-writes.ts';
import { networkReasonsOf, type RestartReasons, reasonsWithoutReload } from './restart-reasons.ts';

/**
 * Takes the next step towards the wanted proxy. A proxy with a loader needs up to three passes for a change:
 *
 * 1. The loader gets the new configuration, in which each served route keeps a target that the proxy can reach.
 * 2. Once nodes have accepted that, the proxy restarts with it, if its networks or its image must change.
 * 3. The loader gets the remaining targets.
 */

export interface ApplyDeps extends WriteDeps, ConfigInputs {
  /** Whether the proxy runs on every node that is ready for it. */
  readonly runsEverywhere: boolean;
  /** Whether a task of the proxy has run for longer than one that crashes at its start. */
  readonly isProxyUp: boolean;
  /** Why a task of the proxy has failed, if one has. */
  readonly proxyFailure?: string | undefined;
  /** True: that failure is Caddy's own, so the configuration with which it boots may be invalid. */
  readonly exitsAtStart?: boolean | undefined;
  /** False while skep 0.12 may lead again, which cannot manage a loader. */
  readonly mayAddLoader: boolean;
  /** True: the proxy may be holding requests for a service, and a reload would fail them. */
  readonly isHolding: boolean;
}

export interface Progress {
  /**
   * - `updating`: a change is on its way to the nodes.
   * - `postponed`: a reload waits for a service.
   * - `retrying`: a configuration that was rejected is on its way again.
   * - `stalled`: the proxy runs nowhere, or Docker has paused its update.
   */
  readonly state: 'settled' | 'updating' | 'postponed' | 'retrying' | 'stalled';
  /** The changes in a configuration that no node has accepted. */
  readonly rejected?: readonly ConfigChange[] | undefined;
}

const UPDATING: Progress = { state: 'updating' };

/**
 * An update of the proxy finishes first, so only one node is ever down. Rejects if the spec names an image that the manager
 * neither has nor can pull, but only after the proxy has its other changes, such as a renewed certificate.
 */
export async function applyProxy(
  state: ProxyState,
  routes: readonly PlannedRoute[],
  delivery: Delivery | null,
  deps: ApplyDeps,
): Promise<Progress> {
  const [proxy, loader] = [proxyOf(state), loaderOf(state)];
  if (proxy && isUpdating(proxy, deps.clock.now())) return UPDATING;
  // skep 0.12 has led in between. This loader would send its old routes to the proxy as soon as that has the volume again.
  if (loader && !delivery) return deps.store.removeService(loader).then(() => UPDATING);
  // If a conversion has stopped at its first node, the tasks that still run have no admin socket.
  const tasks = tasksOf(state, proxy);
  const canReload =
    tasks.length > 0 ? tasks.some(({ Spec }) => hasVolume({ Spec: { TaskTemplate: Spec } })) : deps.isProxyUp;
  return proxy && delivery && canReload && bootConfigOf(state)
    ? applyThroughLoader(state, proxy, routes, delivery, deps)
    : applyByRestart(state, routes, deps);
}

/** The reasons for a restart, with those of the image and of a paused update. `image` is null if the proxy keeps its own. */
async function planRestart(state: ProxyState, { texts, isEdit }: RestartReasons, deps: ApplyDeps) {
  const proxy = proxyOf(state);
  const pulled = await pullChangedImage(state, isEdit, deps);
  const changed = pulled instanceof Error ? null : pulled;
  const unpinned = changed ? null : await unpinnedImageOf(state, deps);
  const reasons = [
    ...texts,
    ...(changed ? [`its image changed to ${changed.name}`] : []),
    ...(unpinned ? [`a node has ${unpinned.name}, but cannot pull its digest`] : []),
    ...(proxy && mayResume(proxy, deps.runsEverywhere, deps.clock.now()) ? ['its paused update continues'] : []),
  ];
  return { reasons, image: changed ?? unpinned, imageError: pulled instanceof Error ? pulled : null };
}

/**
 * For a proxy that has no volume, or runs with it nowhere. The latter gets a configuration that no node has accepted only
 * if Caddy exits with the one that it has. Otherwise an invalid one could replace one that works.
 */
async function applyByRestart(state: ProxyState, routes: readonly PlannedRoute[], deps: ApplyDeps): Promise<Progress> {
  const proxy = proxyOf(state);
  const served = servedRoutesOf(state, routes);
  const hadVolume = hasVolume(proxy);
  const reloadWith = (image = '') => ({ keepsWebSockets: keepsWebSockets(image) });
  let needed = reasonsWithoutReload(state, served, configChangesOf(state, served, deps, deps.clock.now()));
  const boot = hadVolume ? bootConfigOf(state) : undefined;
  const keepsFiles = boot !== undefined && !(deps.proxyFailure && deps.exitsAtStart);
  if (boot) needed = networkReasonsOf(state, wantedRoutesOf(state, routes), routes);
  // The loader is no guide here, because Docker rolls back each of its updates while the proxy is down.
  if (boot && !keepsFiles) {
    const { stored } = await prepareConfig(state, served, reloadWith(imageNameOf(state)), deps);
    if (stored?.id !== boot.id)
      needed = { ...needed, texts: [...needed.texts, 'it cannot start, and its configuration has changed'] };
  }
  const { reasons, image: next, imageError } = await planRestart(state, needed, deps);
  if (proxy && reasons.length === 0) {
    if (imageError) throw imageError;
    return hadVolume || isPaused(proxy) ? { state: 'stalled' } : settle(state, proxy, routes, deps);
  }
  // A proxy that only answers challenges restarts for its first route anyway.
  const mayConvert = !hadVolume && deps.mayAddLoader && served.length > 0 && !hasLoaderConflict(state);
  const obstacle = mayConvert ? await isolatingFeatureOf(deps) : undefined;
  if (obstacle) reasons.push(`it cannot reload, because Docker uses ${obstacle} on a node`);
  const reloads = hadVolume || (mayConvert && !obstacle);
  const wanted = reloads ? wantedRoutesOf(state, routes) : served;
  const image = next ?? (await unchangedImageOf(state, deps));
  const files = keepsFiles
    ? filesOf(proxy)
    : await (await prepareConfig(state, served, reloads ? reloadWith(image.name) : null, deps)).createFiles();
  const wasIdle = readCaddyConfig(currentConfigOf(state)?.data).routes.size === 0;
  const isIdle = proxy !== undefined && wasIdle && served.length > 0;
  await submitProxy(state, { image, files, routes: wanted, reloads, isIdle, reasons }, deps);
  const loader = loaderOf(state);
  const loaded = keepsFiles && loader ? filesOf(loader) : files;
  if (reloads) await deps.store.submitService(loaderSpecOf(image.pinned ?? image.name, loaded, deps), loader);
  return UPDATING;
}

/** A node that does not respond delays no renewal, and is assumed to be configured like the manager. */
async function isolatingFeatureOf({ store, nodes, waitingNodes }: ApplyDeps): Promise<string | undefined> {
  const others = [...nodes, ...waitingNodes].map((node) => node.isolatingFeature().catch(() => undefined));
  return (await Promise.all([store.isolatingFeature(), ...others])).find(Boolean);
}

const filesOf = (service: ProxyApiService | undefined) => service?.Spec.TaskTemplate.ContainerSpec ?? {};

async function applyThroughLoader(
  state: ProxyState,
  proxy: ProxyApiService,
  routes: readonly PlannedRoute[],
  delivery: Delivery,
  deps: ApplyDeps,
): Promise<Progress> {
  const { store, clock } = deps;
  const loader = loaderOf(state);
  // Another update would make an unconfirmed configuration the one to which Docker rolls back.
  if (loader && !delivery.isConfirmed && isUpdating(loader, clock.now()))
    return loader.Spec.Labels?.[LABEL.proxy] === RETRY_LABEL ? { state: 'retrying' } : UPDATING;
  const current = readCaddyConfig(currentConfigOf(state)?.data);
  const wanted = [...current.routes.values(), ...wantedRoutesOf(state, routes)];
  const { texts, isEdit } = networkReasonsOf(state, wanted, routes);
  // The pauses of an update and the image's pin depend on the topology too.
  const hasGrown = delivery.isConfirmed && current.drains && !readCaddyConfig(bootConfigOf(state)?.data).drains;
  const needed = { texts: hasGrown ? [...texts, GROWTH] : texts, isEdit };
  const { reasons, image: next, imageError } = await planRestart(state, needed, deps);

  const reload = await updateLoader(state, proxy, routes, next?.name, deps);
  if (reload.state !== 'settled') return reload;
  const { rejected } = reload;
  if (isDelivering(state, delivery, clock.now())) return { state: 'updating', rejected };
  // That image may exit with the served configuration, and the one for it was rejected.
  if (rejected && next && current.keepsWebSockets && !keepsWebSockets(next.name)) return reload;
  if (reasons.length > 0) {
    const image = next ?? (await unchangedImageOf(state, deps));
    const files = filesOf(delivery.isConfirmed ? loader : proxy);
    await submitProxy(state, { image, files, routes: wanted, reloads: true, isIdle: false, reasons }, deps);
    return { state: 'updating', rejected };
  }
  if (imageError) throw imageError;
  if (isPaused(proxy)) return { state: 'stalled', rejected };
  // The rejected config must stay, because it is the only trace of that attempt.
  if (rejected) return reload;
  const live = filesOf(loader);
  const spec = loaderSpecOf(proxy.Spec.TaskTemplate.ContainerSpec?.Image ?? '', live, deps);
  const { Image, Healthcheck } = spec.TaskTemplate.ContainerSpec;
  const isCurrent = live.Image === Image && live.Healthcheck?.Interval === Healthcheck.Interval;
  if (!loader || isCurrent || (isRolledBack(loader) && !mayRepeat(loader, clock.now())))
    return settle(state, proxy, routes, deps);
  // The loader follows the proxy's image, and the nodes' Docker versions. The same configuration causes no reload.
  await store.submitService(spec, loader);
  return UPDATING;
}

const isRolledBack = ({ UpdateStatus: update }: ProxyApiService): boolean =>
  update?.State?.startsWith('rollback') ?? false;

/**
 * `settled` if it has no change to send now.
 * @param nextImage the image to which the proxy is about to move
 */
async function updateLoader(
  state: ProxyState,
  proxy: ProxyApiService,
  routes: readonly PlannedRoute[],
  nextImage: string | undefined,
  deps: ApplyDeps,
): Promise<Progress> {
  const now = deps.clock.now();
  const loader = loaderOf(state);
  const served = servedRoutesOf(state, routes, (route) => canReach(state, route, now));
  // The next image resumes with this configuration.
  const running = imageNameOf(state) ?? '';
  const reload = { keepsWebSockets: [running, nextImage ?? running].every(keepsWebSockets) };
  // Only a restart waits for a maintenance window.
  const changes = configChangesOf(state, served, { ...deps, ...reload, isWindowOpen: true }, now);
  if (loader && changes.length === 0) return { state: 'settled' };
  const { stored, createFiles } = await prepareConfig(state, served, reload, deps);
  // Docker erases the spec that it has rolled back, but its config is still there. The proxy's own configs were accepted.
  const isRetry =
    loader && isRolledBack(loader) && stored !== undefined && !JSON.stringify(proxy).includes(`"${stored.id}"`);
  if (isRetry && !mayRepeat(loader, now)) return { state: 'settled', rejected: changes };
  const rejected = isRetry ? changes : undefined;
  if (loader && deps.isHolding && changes.every(({ kind }) => kind === 'added' || kind === 'certificate'))
    return { state: 'postponed', rejected };
  // The image of a paused update may be what has failed.
  const image = ((isPaused(proxy) && loader) || proxy).Spec.TaskTemplate.ContainerSpec?.Image ?? '';
  const spec = loaderSpecOf(image, await createFiles(), deps, isRetry);
  await deps.store.submitService(spec, loader);
  if (changes.length > 0) deps.sink.emit('SKP335', { what: changes.map(({ text }) => text).join('; ') });
  // If Docker rolls this update back, an earlier config that is still stored would count as the rejected one.
  const inUse = JSON.stringify([proxy, loader?.Spec, spec]);
  for (const config of objectsOf(state, 'config'))
    if (!inUse.includes(`"${config.id}"`)) await deps.store.remove(config);
  return { state: 'updating', rejected };
}

async function settle(
  state: ProxyState,
  proxy: ProxyApiService,
  routes: readonly PlannedRoute[],
  deps: ApplyDeps,
): Promise<Progress> {
  // The first route reaches all nodes at once, which a later `skep restart` must not. This update replaces no task.
  if (proxy.Spec.UpdateConfig?.Parallelism === 0 && deps.topology !== 'oneNode') {
    const rolling = { ...proxy.Spec.UpdateConfig, Parallelism: 1 };
    await deps.store.submitService({ ...proxy.Spec, UpdateConfig: rolling, RollbackConfig: rolling }, proxy);
    return UPDATING;
  }
  await removeUnused(state, servedRoutesOf(state, routes), deps);
  return { state: 'settled' };
}
