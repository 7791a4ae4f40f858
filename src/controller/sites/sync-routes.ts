import { mapLimit } from '../../base/concurrency.ts';
import type { Result } from '../../base/result.ts';
import { type AcmeSettings, DEFAULT_PROXY_IMAGE, LETS_ENCRYPT } from '../../model/cluster-spec/routes-schema.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import { CERTIFICATE_WARNING_MS } from '../../model/sites/http-check.ts';
import { PROXY_SERVICE, type Route, type RouteStatus } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { generateKey, parseCertificate, thumbprintOf } from './certificates.ts';
import { type Delay, ensureCertificate, type OrderDeps } from './ensure-certificate.ts';
import { renewalTimeOf } from './order-schedule.ts';
import {
  answersChallenges,
  certificateOf,
  conflictOf,
  isPaused,
  isUpdating,
  isWanted,
  mayResume,
  networksOf,
  obsoleteObjectsOf,
  planProxy,
  proxyOf,
  type WantedCertificate,
} from './plan-proxy.ts';
import { caddyConfigOf, proxyServiceOf } from './proxy-config.ts';
import { objectsOf, type ProxyState, type StoredObject } from './proxy-store.ts';
import type { Obstacle } from './self-check.ts';

/**
 * One pass over a cluster's routes: stores certificates, updates the proxy, and orders what is due. It starts from what the
 * swarm has, so it can be interrupted anywhere and repeated by another controller.
 */

export interface SyncDeps extends Omit<OrderDeps, 'account' | 'selfCheck'> {
  readonly routes: readonly Route[];
  /** The names of the declared stacks. */
  readonly stacks: readonly string[];
  readonly image: string | undefined;
  readonly acme: AcmeSettings | undefined;
  /** Whether the proxy runs on every node that is ready for it. */
  readonly runsEverywhere: boolean;
  readFile(name: string): Promise<Result<string, string>>;
  selfCheck(host: string, thumbprint: string): Promise<Obstacle | null>;
}

export interface SyncResult {
  readonly routes: readonly RouteStatus[];
  /** The hosts whose order had to wait for the proxy, so that this pass learned nothing about their problems. */
  readonly postponed?: readonly string[];
  /** When the next pass has something to do, in ms since the epoch. */
  readonly nextAt: number;
}

/** A route, and why it lacks the certificate that it should have. */
type RouteWork = Route & { readonly wanted: WantedCertificate; readonly delay?: Delay | undefined };

const MAX_PARALLEL_ORDERS = 4;
const AWAITING_PROXY = 'waiting until the proxy runs on every node';
const POLL_MS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;

export async function syncRoutes(deps: SyncDeps, signal: AbortSignal): Promise<SyncResult> {
  const { store, clock } = deps;
  const first = await store.read();
  if (deps.routes.length === 0) return removeProxy(first, deps);
  const conflict = conflictOf(first);
  if (conflict !== null) {
    // A declared stack gives the port up with its next deployment, or is refused itself.
    const isTemporary = deps.stacks.includes(conflict.stack ?? '');
    const verdictOf = (route: Route): RouteStatus =>
      isTemporary
        ? { stack: route.stack, host: route.host, service: route.service, state: 'Pending', because: conflict.because }
        : refused(route, `${conflict.because}; change that service, or remove the routes`);
    return { routes: deps.routes.map(verdictOf), nextAt: NEVER };
  }

  const key = await accountKeyOf(first, deps);
  const routes = await mapLimit(deps.routes, 1, (route) => storeOwnCertificate(route, first, deps));
  const ordered = key === null ? routes : await orderDueCertificates(routes, first, key, deps, signal);
  // The orders come first, so that one restart of the proxy brings all new certificates.
  const state = await store.read();
  const isSettled = await applyProxy(state, ordered, key, deps);
  const times = ordered.map((route) => route.delay?.until ?? dueTimeOf(route, state));
  return {
    routes: ordered
      .map((route) => statusOf(route, state, clock.now()))
      .map((status) => (isSettled || status.state !== 'Configured' ? status : { ...status, isUpdating: true })),
    postponed: ordered.flatMap(({ host, delay }) => (delay?.isPostponed ? host : [])),
    nextAt: Math.min(...times, isSettled ? NEVER : clock.now() + POLL_MS),
  };
}

function orderDueCertificates(
  routes: readonly RouteWork[],
  state: ProxyState,
  key: string,
  deps: SyncDeps,
  signal: AbortSignal,
): Promise<readonly RouteWork[]> {
  const { acme, clock } = deps;
  const thumbprint = thumbprintOf(key);
  const canAnswer = answersChallenges(state, thumbprint, deps.runsEverywhere, clock.now());
  const soon = (): number => clock.now() + POLL_MS;
  async function order(route: RouteWork): Promise<RouteWork> {
    if (!acme || dueTimeOf(route, state) > clock.now()) return route;
    if (!canAnswer) return { ...route, delay: { message: AWAITING_PROXY, isPostponed: true, until: soon() } };
    const account = { directory: acme.directory ?? LETS_ENCRYPT, email: acme.email, key };
    const selfCheck = async (host: string) => (acme.selfCheck ? deps.selfCheck(host, thumbprint) : null);
    const delay = await ensureCertificate(route, state, { ...deps, account, selfCheck }, signal).catch(
      (error): Delay => ({ message: error.message, fault: 'other', until: soon() }),
    );
    return delay ? { ...route, delay } : route;
  }
  // The first order creates the account, which concurrent orders would each try.
  return mapLimit(routes, objectsOf(state, 'order').length > 0 ? MAX_PARALLEL_ORDERS : 1, order);
}

async function removeProxy(state: ProxyState, { store, clock }: SyncDeps): Promise<SyncResult> {
  const proxy = proxyOf(state);
  if (proxy) await store.removeProxy(proxy);
  for (const object of obsoleteObjectsOf({ ...state, services: [] }, [], clock.now())) await store.remove(object);
  return { routes: [], nextAt: NEVER };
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

/** Returns whether the proxy is as it should be. An update in progress finishes first, so only one node is ever down. */
async function applyProxy(state: ProxyState, routes: readonly RouteWork[], key: string | null, deps: SyncDeps) {
  const { store, clock, image = DEFAULT_PROXY_IMAGE } = deps;
  const proxy = proxyOf(state);
  if (proxy && isUpdating(proxy, clock.now())) return false;
  const plan = planProxy(state, routes);
  const text = caddyConfigOf(plan.routes, key === null ? null : thumbprintOf(key));
  const config =
    objectsOf(state, 'config').find(({ data }) => data === text) ?? (await store.create({ type: 'config' }, text));
  const spec = proxyServiceOf({ ...plan, image, config });
  const isCurrent = proxy?.Spec.Labels?.[LABEL.hash] === spec.Labels[LABEL.hash];
  if (!proxy || !isCurrent || mayResume(proxy, deps.runsEverywhere, clock.now())) {
    await store.submitProxy(spec, proxy);
    return false;
  }
  if (isPaused(proxy)) return false;
  const needed = [config.id, ...plan.routes.map(({ secret }) => secret.id)];
  for (const object of obsoleteObjectsOf(state, needed, clock.now())) await store.remove(object);
  return true;
}

/** When skep should order a certificate for the route. */
function dueTimeOf({ host, wanted }: RouteWork, state: ProxyState): number {
  if (!('issuer' in wanted)) return NEVER;
  const certificate = certificateOf(state, host, wanted);
  return certificate && isWanted(certificate, wanted) ? renewalTimeOf(certificate) : 0;
}

const refused = ({ stack, host, service }: Route, because: string): RouteStatus => ({
  ...{ stack, host, service },
  state: 'Failed',
  problem: 'RouteRefused',
  because,
});

function statusOf(route: RouteWork, state: ProxyState, now: number): RouteStatus {
  const { stack, host, service, wanted, delay } = route;
  const names = { stack, host, service };
  if (networksOf(state, service)?.length === 0)
    return refused(route, `${service} is on no overlay network, so the proxy cannot reach it`);
  const certificate = certificateOf(state, host, wanted);
  if (!certificate) {
    const because = delay?.message ?? 'waiting for a certificate';
    if (!delay?.fault) return { ...names, state: 'Pending', because };
    return {
      ...names,
      state: 'Failed',
      problem: delay.fault === 'dns' ? 'DnsRecordMissing' : 'CertificateMissing',
      because,
    };
  }
  const certificateExpiresAt = isoTime(certificate.validTo);
  const proxy = proxyOf(state);
  if (proxy && isPaused(proxy))
    return refused(
      route,
      `the update of ${PROXY_SERVICE} stopped because a task failed; it continues once that task runs`,
    );
  const hasHost = (spec: unknown): boolean =>
    objectsOf(state, 'certificate').some(
      (one) => one.host === host && JSON.stringify(spec ?? {}).includes(`"${one.id}"`),
    );
  const isServed = hasHost(proxy?.Spec) && (hasHost(proxy?.PreviousSpec) || !proxy || !isUpdating(proxy, now));
  if (!isServed)
    return {
      ...names,
      state: 'Pending',
      because: 'the proxy is restarting with it',
      certificateExpiresAt,
    };
  if (networksOf(state, service) === null)
    return { ...names, state: 'Pending', because: `${service} is not deployed`, certificateExpiresAt };
  return { ...names, state: 'Configured', certificateExpiresAt, ...certificateVerdict(certificate, delay, now) };
}

/** A short-lived certificate always has less than 14 days left, so an ordered one expires only if its renewal fails. */
function certificateVerdict(
  { host, issuer, validTo }: StoredObject<'certificate'>,
  delay: Delay | undefined,
  now: number,
): Pick<RouteStatus, 'because' | 'problem'> {
  const validity = `the certificate of ${host} is valid until ${formatUtcTime(validTo)}`;
  const isExpiring = validTo - now < CERTIFICATE_WARNING_MS;
  if (delay?.fault)
    return {
      problem: isExpiring ? 'SiteCertificateExpires' : 'CertificateRenewalFailed',
      because: `${validity}, and skep cannot replace it: ${delay.message}`,
    };
  if (isExpiring && issuer === null && !delay)
    return { problem: 'SiteCertificateExpires', because: `${validity}: replace its file` };
  return { because: validity };
}
