import { mapLimit } from '../../base/concurrency.ts';
import type { Result } from '../../base/result.ts';
import { type AcmeSettings, LETS_ENCRYPT } from '../../model/cluster-spec/routes-schema.ts';
import {
  PROXY_SERVICE,
  pendingStatusOf,
  type Route,
  type RouteStatus,
  routeNameOf,
  statusAmong,
} from '../../model/sites/route.ts';
import { type ApplyDeps, applyProxy } from './apply-proxy.ts';
import { onePerHost, readCaddyConfig } from './caddy-config.ts';
import { generateKey, parseCertificate, thumbprintOf } from './certificates.ts';
import { type DeliveryInputs, deliveryOf, isDelivering } from './delivery.ts';
import { type Delay, ensureCertificate, type OrderDeps } from './ensure-certificate.ts';
import { renewalTimeOf } from './order-schedule.ts';
import {
  answersChallenges,
  canReach,
  certificateOf,
  conflictOf,
  currentConfigOf,
  isPaused,
  isUpdating,
  isWanted,
  loaderOf,
  proxyOf,
  runningRoutesOf,
  upstreamNetworksOf,
} from './plan-proxy.ts';
import { objectsOf, type ProxyState } from './proxy-store.ts';
import { removeProxy } from './proxy-writes.ts';
import { type RouteWork, refused, statusesOf } from './route-status.ts';
import type { Obstacle } from './self-check.ts';

/**
 * One pass over a cluster's routes: stores certificates, updates the proxy, and orders what is due. It starts from what the
 * swarm has, so it can be interrupted anywhere and repeated by another controller.
 */

/** What a pass hands to the next one. A new controller starts without it, and only waits again. */
export interface PassTimes extends Pick<DeliveryInputs, 'laggingSince'> {
  /** Since when a reload has waited for a service, in ms of the monotonic clock. */
  readonly postponedSince?: number | undefined;
}

export interface SyncDeps
  extends Omit<ApplyDeps, 'thumbprint' | 'mayBeRedirected' | 'isHolding'>,
    DeliveryInputs,
    PassTimes,
    Omit<OrderDeps, 'account' | 'selfCheck' | 'isUrgent'> {
  readonly routes: readonly Route[];
  /** The names of the declared stacks. */
  readonly stacks: readonly string[];
  readonly acme: AcmeSettings | undefined;
  /** The routed services that are being updated, or have just lost their last task. */
  readonly interruptedServices: readonly string[];
  readFile(name: string): Promise<Result<string, string>>;
  selfCheck(host: string, thumbprint: string): Promise<Obstacle | null>;
}

export interface RouteSyncResult {
  readonly routes: readonly RouteStatus[];
  /** The hosts whose order had to wait for the proxy, so that this pass learned nothing about their problems. */
  readonly postponed?: readonly string[];
  /** The names of the routes that the proxy may serve, or for which it may be on a network. Omitted until it has settled. */
  readonly served?: readonly string[] | undefined;
  readonly times?: PassTimes;
  /** When the next pass has something to do, in ms since the epoch. */
  readonly nextAt: number;
}

const MAX_PARALLEL_ORDERS = 4;
const AWAITING_PROXY = 'waiting until the proxy runs on every node';
const MAX_POSTPONEMENT_MS = 2 * 60_000;
const POLL_MS = 5_000;
/** A pass that has neither written nor waited for longer than this does not read the swarm again. */
const MAX_STATE_AGE_MS = 250;
const NEVER = Number.POSITIVE_INFINITY;

export async function syncRoutes(deps: SyncDeps, signal: AbortSignal): Promise<RouteSyncResult> {
  const { store, clock } = deps;
  const first = await store.read();
  const [readAt, writes] = [clock.monotonic(), store.writeCount()];
  if (deps.routes.length === 0) {
    await removeProxy(first, deps);
    return { routes: [], served: [], nextAt: NEVER };
  }
  const conflict = conflictOf(first);
  if (conflict !== null) {
    // A declared stack gives the port up with its next deployment, or is refused itself.
    const isTemporary = deps.stacks.includes(conflict.stack ?? '');
    const verdictOf = (route: Route): RouteStatus =>
      isTemporary
        ? pendingStatusOf(route, conflict.because)
        : refused(route, conflict.because, 'change that service, or remove the routes');
    return { routes: deps.routes.map(verdictOf), served: [], nextAt: NEVER };
  }

  const key = await accountKeyOf(first, deps);
  const stored = await mapLimit(onePerHost(deps.routes), 1, (route) => storeOwnCertificate(route, first, deps));
  const hosts = key === null ? stored : await orderDueCertificates(stored, first, key, deps, signal);
  const ordered = hosts.flatMap(({ host, wanted, delay }) =>
    deps.routes.flatMap((route): RouteWork[] => (route.host === host ? [{ ...route, wanted, delay }] : [])),
  );
  // The orders come first, so that one change of the proxy brings all new certificates.
  const isCurrent = store.writeCount() === writes && clock.monotonic() - readAt <= MAX_STATE_AGE_MS;
  const state = isCurrent ? first : await store.read();
  return updateProxy(state, ordered, key === null ? null : thumbprintOf(key), deps);
}

async function updateProxy(
  state: ProxyState,
  routes: readonly RouteWork[],
  thumbprint: string | null,
  deps: SyncDeps,
): Promise<RouteSyncResult> {
  const { cluster, clock, previous, postponedSince = clock.monotonic() } = deps;
  const proxy = proxyOf(state);
  // A loader cannot run on a node that a conversion has yet to reach, so its time starts when the update ends.
  const isRestarting = proxy !== undefined && isUpdating(proxy, clock.now());
  const delivery = deliveryOf(state, isRestarting ? { ...deps, laggingSince: new Map() } : deps, clock.monotonic());
  const mayBeRedirected = routes.some(({ delay }) => delay?.mayBeRedirected);
  const isHolding = clock.monotonic() - postponedSince < MAX_POSTPONEMENT_MS && mayHoldRequests(state, deps);
  const planned = delivery && !loaderOf(state) ? withServedTargets(routes, previous) : routes;
  const progress = await applyProxy(state, planned, delivery, { ...deps, thumbprint, mayBeRedirected, isHolding });
  const now = clock.now();
  const times = { laggingSince: delivery?.laggingSince, ...(progress.state === 'postponed' && { postponedSince }) };
  const served =
    progress.state === 'settled'
      ? [...runningRoutesOf(state, now).flatMap((running) => [...running.keys()]), ...routes.map(routeNameOf)]
      : undefined;
  // During an update, the failure may be that of the version that is being replaced.
  const isBroken = progress.state !== 'updating' && (!deps.isProxyUp || (proxy && isPaused(proxy)));
  if (isBroken && deps.proxyFailure !== undefined) {
    const because = `the proxy ${PROXY_SERVICE} cannot run: ${deps.proxyFailure}`;
    return { routes: routes.map((route) => refused(route, because)), served, times, nextAt: now + POLL_MS };
  }
  const dueTimes = routes.map((route) => route.delay?.until ?? dueTimeOf(route, state));
  const isAtRest = progress.state === 'settled' && !progress.rejected && !delivery?.awaited.length;
  return {
    routes: statusesOf(routes, { cluster, state, progress, delivery, previous, now }),
    served,
    times,
    postponed: routes.flatMap(({ host, delay }) => (delay?.isPostponed ? host : [])),
    nextAt: Math.min(...dueTimes, isAtRest ? NEVER : now + POLL_MS),
  };
}

/**
 * If the loader was removed, only the last status tells what the proxy serves. A frozen route would return to its target of
 * the proxy's last restart.
 */
const withServedTargets = (routes: readonly RouteWork[], previous: readonly RouteStatus[]): readonly RouteWork[] =>
  routes.map((route) => {
    const { isFrozen: _, ...declared } = route;
    return statusAmong(previous, route)?.state === 'Configured' ? declared : route;
  });

/** Caddy ties a held request to its configuration. An update may have started since the reconciliation, during an order. */
function mayHoldRequests(state: ProxyState, { interruptedServices, clock }: SyncDeps): boolean {
  const routes = [...readCaddyConfig(currentConfigOf(state)?.data).routes.values()];
  // A site is down until the proxy has restarted for its network, and that restart follows the reload.
  if (routes.some((route) => upstreamNetworksOf(state, route).length > 0 && !canReach(state, route, clock.now())))
    return false;
  return state.services.some(
    (service) =>
      routes.some(({ upstream }) => upstream?.startsWith(`${service.Spec.Name}:`)) &&
      service.Spec.Mode?.Replicated?.Replicas !== 0 &&
      (interruptedServices.includes(service.Spec.Name) || isUpdating(service, clock.now())),
  );
}

async function orderDueCertificates(
  routes: readonly RouteWork[],
  state: ProxyState,
  key: string,
  deps: SyncDeps,
  signal: AbortSignal,
): Promise<readonly RouteWork[]> {
  const { acme, clock } = deps;
  if (!acme) return routes;
  const thumbprint = thumbprintOf(key);
  const account = { directory: acme.directory ?? LETS_ENCRYPT, email: acme.email, key };
  const selfCheck = acme.selfCheck ? (host: string) => deps.selfCheck(host, thumbprint) : null;
  // A reload could fail the authority's request.
  const isReloading = isDelivering(state, deliveryOf(state, deps, clock.monotonic()), clock.now());
  const canAnswer =
    deps.isProxyUp && !isReloading && answersChallenges(state, thumbprint, deps.runsEverywhere, clock.now());
  const soon = (): number => clock.now() + POLL_MS;
  async function order(route: RouteWork): Promise<Delay | null> {
    if (!canAnswer) return { message: AWAITING_PROXY, isPostponed: true, until: soon() };
    const certificate = certificateOf(state, route.host, route.wanted);
    const isUrgent = certificate !== undefined && clock.now() >= renewalTimeOf(certificate, 'urgent');
    return ensureCertificate(route, state, { ...deps, account, selfCheck, isUrgent }, signal).catch(
      (error): Delay => ({ message: error.message, fault: 'other', until: soon() }),
    );
  }
  const due = routes.filter((route) => dueTimeOf(route, state) <= clock.now());
  // The first order creates the account, which concurrent orders would each try.
  const delays = await mapLimit(due, objectsOf(state, 'order').length > 0 ? MAX_PARALLEL_ORDERS : 1, order);
  return routes.map((route) => ({ ...route, delay: delays[due.indexOf(route)] ?? route.delay }));
}

async function accountKeyOf(state: ProxyState, { acme, store }: SyncDeps): Promise<string | null> {
  if (!acme) return null;
  return (objectsOf(state, 'account')[0] ?? (await store.create({ type: 'account' }, generateKey()))).data;
}

async function storeOwnCertificate(route: Route, state: ProxyState, deps: SyncDeps): Promise<RouteWork> {
  const { host, certificate: file } = route;
  if (file === undefined) return { ...route, wanted: { issuer: deps.acme?.directory ?? LETS_ENCRYPT } };
  const invalid = (message: string): RouteWork => ({
    ...route,
    wanted: { fingerprint: null },
    delay: { message, fault: 'other', until: NEVER },
  });
  const text = await deps.readFile(file);
  if (!text.ok) return invalid(text.problem);
  const parsed = parseCertificate(text.value, host, deps.clock.now());
  if (!parsed.ok) return invalid(`${file} ${parsed.problem}`);
  const { pem, ...facts } = parsed.value;
  const wanted = { fingerprint: facts.fingerprint };
  if (certificateOf(state, host, wanted)?.fingerprint !== facts.fingerprint)
    await deps.store.create({ type: 'certificate', host, issuer: null, ...facts }, pem);
  return { ...route, wanted };
}

/** When skep should order a certificate for the route. */
function dueTimeOf({ host, wanted }: RouteWork, state: ProxyState): number {
  if (!('issuer' in wanted)) return NEVER;
  const certificate = certificateOf(state, host, wanted);
  return certificate && isWanted(certificate, wanted) ? renewalTimeOf(certificate, 'due') : 0;
}
