import { PROXY_KIND, PROXY_PORTS, PROXY_SERVICE, type Route } from '../../model/sites/route.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { ORDER_HISTORY_MS } from './order-schedule.ts';
import { type ServedRoute, upstreamsIn } from './proxy-config.ts';
import { type ApiService, objectsOf, type ProxyState, type StoredObject } from './proxy-store.ts';

/** Decides what the proxy serves, and what is no longer needed. Pure. */

/** Longer than an update of seven nodes. After that, one stuck node no longer delays changes and orders. */
const MAX_UPDATE_MS = 5 * 60_000;
const MAX_UPDATE_START_MS = 10_000;
/** How long a new proxy may take to start on all nodes. */
const MAX_START_MS = 2 * 60_000;

export const proxyOf = ({ services }: ProxyState): ApiService | undefined =>
  services.find(({ Spec }) => Spec.Name === PROXY_SERVICE && Spec.Labels?.[LABEL.kind] === PROXY_KIND.service);

/** Why the proxy must not be created, and the stack of the service that is in its way. Null if there is no conflict. */
export function conflictOf(
  state: ProxyState,
): { readonly because: string; readonly stack?: string | undefined } | null {
  if (proxyOf(state)) return null;
  for (const { Spec } of state.services) {
    if (Spec.Name === PROXY_SERVICE) return { because: `a service that skep did not create is named ${PROXY_SERVICE}` };
    const ports = (Spec.EndpointSpec?.Ports ?? []).map((port) => `${port.PublishedPort}/${port.Protocol ?? 'tcp'}`);
    const port = PROXY_PORTS.find((candidate) => ports.includes(candidate));
    if (port)
      return {
        because: `service ${Spec.Name} publishes port ${port}, which routes need`,
        stack: Spec.Labels?.[STACK_LABEL],
      };
  }
  return null;
}

/** Docker resets the update status when it accepts an update, and sets it a moment later. */
export const isUpdating = ({ UpdateStatus: update, PreviousSpec, UpdatedAt }: ApiService, now: number): boolean =>
  update?.State === undefined
    ? PreviousSpec !== undefined && now - Date.parse(UpdatedAt) < MAX_UPDATE_START_MS
    : update.State === 'updating' && now - Date.parse(update.StartedAt ?? '') < MAX_UPDATE_MS;

/** Docker pauses an update when a task fails, and leaves the remaining nodes with the old routes and certificates. */
export const isPaused = ({ UpdateStatus: update }: ApiService): boolean => update?.State === 'paused';

/** A paused update continues once its failed task runs, but not more often than a whole update takes. */
export const mayResume = (proxy: ApiService, runsEverywhere: boolean, now: number): boolean =>
  isPaused(proxy) && runsEverywhere && now - Date.parse(proxy.UpdatedAt) >= MAX_UPDATE_MS;

function currentConfigOf(state: ProxyState): StoredObject<'config'> | undefined {
  const spec = JSON.stringify(proxyOf(state)?.Spec ?? {});
  return objectsOf(state, 'config').find(({ id }) => spec.includes(`"${id}"`));
}

/** A challenge may arrive at any node, so no order starts while one is restarting. */
export function answersChallenges(
  state: ProxyState,
  thumbprint: string,
  runsEverywhere: boolean,
  now: number,
): boolean {
  const proxy = proxyOf(state);
  if (!proxy || isUpdating(proxy, now)) return false;
  if (!runsEverywhere && now - Date.parse(proxy.CreatedAt) < MAX_START_MS) return false;
  return currentConfigOf(state)?.data.includes(thumbprint) ?? false;
}

/** What a route's certificate should be: one from this ACME directory, or this one of the user's. */
export type WantedCertificate = { readonly issuer: string } | { readonly fingerprint: string | null };

export const isWanted = (certificate: StoredObject<'certificate'>, wanted: WantedCertificate): boolean =>
  'issuer' in wanted ? certificate.issuer === wanted.issuer : certificate.fingerprint === wanted.fingerprint;

/** Until the wanted certificate exists, the host keeps any other that it has. */
export function certificateOf(state: ProxyState, host: string, wanted: WantedCertificate) {
  const own = objectsOf(state, 'certificate')
    .filter((certificate) => certificate.host === host)
    .sort((a, b) => b.validTo - a.validTo || (a.name < b.name ? -1 : 1));
  const served = JSON.stringify(proxyOf(state)?.Spec ?? {});
  return own.find((one) => isWanted(one, wanted)) ?? own.find(({ id }) => served.includes(`"${id}"`)) ?? own[0];
}

/** The overlay networks of a service. Null if it does not exist. */
export function networksOf({ services, networks }: ProxyState, service: string): readonly string[] | null {
  const live = services.find(({ Spec }) => Spec.Name === service);
  if (!live) return null;
  return (live.Spec.TaskTemplate.Networks ?? []).flatMap(({ Target }) => (networks.includes(Target) ? Target : []));
}

/**
 * The proxy joins one network of each routed service. A shared network would mix the short names of different stacks.
 * It stays on a network while it can, because every change restarts it.
 */
export function planProxy(state: ProxyState, routes: readonly (Route & { readonly wanted: WantedCertificate })[]) {
  const attached = networksOf(state, PROXY_SERVICE) ?? [];
  const upstreams = upstreamsIn(currentConfigOf(state)?.data);
  const served: ServedRoute[] = [];
  const networks = new Set<string>();
  for (const { host, service, port, wanted, isFrozen } of [...routes].sort((a, b) => (a.host < b.host ? -1 : 1))) {
    const certificate = certificateOf(state, host, wanted);
    if (!certificate) continue;
    // A renamed service may never be deployed, so the site stays with the one that serves it now.
    const upstream =
      (networksOf(state, service) && !isFrozen ? undefined : upstreams.get(host)) ?? `${service}:${port}`;
    served.push({ host, upstream, secret: certificate, fingerprint: certificate.fingerprint });
    const own = [...(networksOf(state, upstream.replace(/:\d+$/, '')) ?? [])].sort();
    const network = own.find((id) => attached.includes(id)) ?? own[0];
    if (network) networks.add(network);
  }
  const hasSecrets = (proxyOf(state)?.Spec.TaskTemplate.ContainerSpec?.Secrets ?? []).length > 0;
  return {
    routes: served,
    networks: [...networks].sort(),
    isIdle: proxyOf(state) !== undefined && !hasSecrets && served.length > 0,
  };
}

/**
 * An ordered certificate stays until it expires or is renewed, even without a route, so that removing and adding a route
 * costs no order.
 * @param needed the IDs of what the proxy has or is about to get
 */
export function obsoleteObjectsOf(state: ProxyState, needed: readonly string[], now: number): readonly StoredObject[] {
  const proxy = proxyOf(state);
  const referenced = JSON.stringify([proxy?.Spec, proxy?.PreviousSpec, needed]);
  const isSuperseded = ({ host, issuer, validTo }: StoredObject<'certificate'>): boolean =>
    objectsOf(state, 'certificate').some((one) => one.host === host && one.issuer === issuer && one.validTo > validTo);
  return state.objects.filter((object) => {
    if (object.type === 'account' || referenced.includes(`"${object.id}"`)) return false;
    if (object.type === 'order') return now - object.at >= ORDER_HISTORY_MS;
    return object.type === 'config' || object.issuer === null || object.validTo <= now || isSuperseded(object);
  });
}
