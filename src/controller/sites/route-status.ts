import { SKEP } from '../../model/commands.ts';
import { type Advice, commandStep, diagnosed, safestFirst, storedDiagnosis } from '../../model/diagnosis.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import { CERTIFICATE_WARNING_MS } from '../../model/sites/http-check.ts';
import {
  LOADER_SERVICE,
  PROXY_SERVICE,
  pendingStatusOf,
  type Route,
  type RouteStatus,
  routeNameOf,
  routeServing,
  routeUrlOf,
  statusAmong,
  statusFieldsOf,
} from '../../model/sites/route.ts';
import type { Progress } from './apply-proxy.ts';
import { type CaddyRoute, targetOf } from './caddy-config.ts';
import { type Delivery, isDelivering } from './delivery.ts';
import type { Delay } from './ensure-certificate.ts';
import {
  canReach,
  certificateOf,
  declaredRouteOf,
  isPaused,
  networksOf,
  type PlannedRoute,
  proxyOf,
  runningRoutesOf,
  servedCertificateOf,
} from './plan-proxy.ts';
import type { ProxyState, StoredObject } from './proxy-store.ts';

/** The status of a route after a pass. Pure. */

/** A route, and why it lacks the certificate that it should have. */
export type RouteWork = PlannedRoute & { readonly delay?: Delay | undefined };

export const refused = (route: Route, cause: string, advice?: Advice): RouteStatus => ({
  ...statusFieldsOf(route),
  state: 'Failed',
  problem: 'RouteRefused',
  ...storedDiagnosis(diagnosed(cause, advice)),
});

/** What a pass has found. */
export interface PassFacts {
  readonly cluster: string;
  readonly state: ProxyState;
  readonly progress: Progress;
  readonly delivery: Delivery | null;
  /** The routes in the last status. */
  readonly previous: readonly RouteStatus[];
  readonly now: number;
}

const REJECTED = 'no node has accepted the new configuration of the proxy, which still serves the previous one';

export function statusesOf(routes: readonly RouteWork[], facts: PassFacts): readonly RouteStatus[] {
  const { cluster, progress, delivery, previous } = facts;
  const { rejected = [] } = progress;
  const advice = commandStep('for the reason, run ', SKEP.logs(cluster, PROXY_SERVICE));
  const changeOf = (route: Route) =>
    rejected.find(({ kind, name }) => name === (kind === 'certificate' ? route.host : routeNameOf(route)));
  const isOfAll = rejected.length > 0 && !routes.some(changeOf);
  const outdatedNodes = [...(delivery?.overdue ?? []), ...(delivery?.paused ?? [])].sort();
  return routes.map((route) => {
    // The loader has the rejected configuration again, so only the last status tells which routes it changes.
    const retried = progress.state === 'retrying' && statusAmong(previous, route);
    if (retried) return retried;
    const kind = changeOf(route)?.kind;
    const delay = { message: REJECTED, nextSteps: safestFirst(advice), fault: 'other', until: 0 } as const;
    const status =
      isOfAll || (kind && kind !== 'certificate')
        ? refused(route, REJECTED, advice)
        : statusOf(kind ? { ...route, delay } : route, facts);
    return outdatedNodes.length > 0 ? { ...status, outdatedNodes } : status;
  });
}

/**
 * Null if every node that counts has the route. One that was served before stays so while a loader is missing, as after a
 * reboot, because the checks of a pending route say nothing about a release.
 */
function undeliveredStatusOf(route: Route, { cluster, state, delivery, previous, now }: PassFacts): RouteStatus | null {
  if (!delivery) return null;
  const declared = declaredRouteOf(route);
  if (declared.upstream && !canReach(state, declared, now))
    return pendingStatusOf(route, `the proxy is restarting to join the network of ${route.service}`);
  const { isConfirmed, laggingSince, overdue } = delivery;
  const wasServed =
    previous.length > 0
      ? statusAmong(previous, route)?.state === 'Configured'
      : isConfirmed && !isDelivering(state, delivery, now);
  if (wasServed || (isConfirmed && laggingSince.size === 0)) return null;
  if (overdue.length === 0) return pendingStatusOf(route, 'the proxy is loading it');
  const advice = commandStep('for the reason, run ', SKEP.ps(cluster, LOADER_SERVICE));
  return refused(route, `the proxy on ${overdue.join(', ')} has not loaded it`, advice);
}

function statusOf(route: RouteWork, facts: PassFacts): RouteStatus {
  const { state, progress, now } = facts;
  const isSettled = progress.state === 'settled';
  const { host, service, redirectTo, wanted, delay } = route;
  const names = statusFieldsOf(route);
  if (redirectTo === undefined && networksOf(state, service)?.length === 0)
    return refused(route, `${service} is on no overlay network, so the proxy cannot reach it`);
  const certificate = certificateOf(state, host, wanted);
  if (!certificate) {
    const because = delay?.message ?? 'waiting for a certificate';
    if (!delay?.fault) return pendingStatusOf(route, because);
    return {
      ...names,
      state: 'Failed',
      problem: delay.fault === 'dns' ? 'DnsRecordMissing' : 'CertificateMissing',
      ...storedDiagnosis({ cause: because, nextSteps: delay.nextSteps }),
    };
  }
  const served = ((isSettled || progress.rejected) && servedCertificateOf(state, host)) || certificate;
  const certificateExpiresAt = isoTime(served.validTo);
  const proxy = proxyOf(state);
  if (proxy && isPaused(proxy))
    return refused(
      route,
      `the update of ${PROXY_SERVICE} stopped because a task failed; it continues once that task runs`,
    );
  if (redirectTo === undefined && networksOf(state, service) === null)
    return { ...pendingStatusOf(route, `${service} is not deployed`), certificateExpiresAt };
  const versions = runningRoutesOf(state, now);
  const running = versions.map((routes) => routes.get(routeNameOf(route)));
  const isSwitched = (one: CaddyRoute | undefined): boolean =>
    one !== undefined && targetOf(one) === targetOf(declaredRouteOf(route));
  if (!running.every(isSwitched)) {
    // A new path leaves its requests with another route of its host.
    const current = routeServing(routeUrlOf(route), [...(versions[0]?.values() ?? [])]);
    const kept = current && !isSwitched(running[0]) && `it leads to ${targetOf(current)} until`;
    // The host to which it redirects may never get a certificate, which must not delay a deployment.
    if (kept && redirectTo !== undefined && isSettled && !servedCertificateOf(state, redirectTo))
      return { ...names, state: 'Configured', because: `${kept} ${redirectTo} is served`, certificateExpiresAt };
    const because =
      kept && route.isFrozen
        ? `${kept} ${service} runs the stack's current files`
        : progress.state === 'postponed'
          ? 'the reload of the proxy waits for a service that is being updated'
          : 'the proxy is being updated with it';
    return { ...pendingStatusOf(route, because), certificateExpiresAt };
  }
  const undelivered = undeliveredStatusOf(route, facts);
  if (undelivered) return { ...undelivered, certificateExpiresAt };
  const waiting = `its renewed certificate is served from the next maintenance window on`;
  const verdict =
    served === certificate || progress.rejected ? certificateVerdict(served, delay, now) : { because: waiting };
  return {
    ...names,
    state: 'Configured',
    certificateExpiresAt,
    ...verdict,
    ...(!isSettled && progress.state !== 'retrying' && { isUpdating: true }),
  };
}

/** A short-lived certificate always has less than 14 days left, so an ordered one expires only if its renewal fails. */
function certificateVerdict(
  { host, issuer, validTo }: StoredObject<'certificate'>,
  delay: Delay | undefined,
  now: number,
): Pick<RouteStatus, 'because' | 'cause' | 'nextSteps' | 'problem'> {
  const validity = `the certificate of ${host} ${validTo > now ? 'is valid until' : 'expired at'} ${formatUtcTime(validTo)}`;
  const isExpiring = validTo - now < CERTIFICATE_WARNING_MS;
  if (delay?.fault)
    return {
      problem: isExpiring ? 'SiteCertificateExpires' : 'CertificateRenewalFailed',
      ...storedDiagnosis({
        cause: `${validity}, and skep cannot replace it: ${delay.message}`,
        nextSteps: delay.nextSteps,
      }),
    };
  if (isExpiring && issuer === null && !delay)
    return { problem: 'SiteCertificateExpires', ...storedDiagnosis(diagnosed(validity, 'replace its file')) };
  return { because: validity };
}
