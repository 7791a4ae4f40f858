import { type Advice, diagnosed, storedDiagnosis } from '../../model/diagnosis.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import { CERTIFICATE_WARNING_MS } from '../../model/sites/http-check.ts';
import {
  PROXY_SERVICE,
  pendingStatusOf,
  type Route,
  type RouteStatus,
  routeNameOf,
  statusFieldsOf,
} from '../../model/sites/route.ts';
import { type CaddyRoute, targetOf } from './caddy-config.ts';
import type { Delay } from './ensure-certificate.ts';
import {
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

/** @param isSettled whether the proxy has every change that may restart it now */
export function statusOf(route: RouteWork, state: ProxyState, isSettled: boolean, now: number): RouteStatus {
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
  const served = (isSettled && servedCertificateOf(state, host)) || certificate;
  const certificateExpiresAt = isoTime(served.validTo);
  const proxy = proxyOf(state);
  if (proxy && isPaused(proxy))
    return refused(
      route,
      `the update of ${PROXY_SERVICE} stopped because a task failed; it continues once that task runs`,
    );
  if (redirectTo === undefined && networksOf(state, service) === null)
    return { ...pendingStatusOf(route, `${service} is not deployed`), certificateExpiresAt };
  const running = runningRoutesOf(state, now).map((routes) => routes.get(routeNameOf(route)));
  const isSwitched = (one: CaddyRoute | undefined): boolean =>
    one !== undefined && targetOf(one) === targetOf(declaredRouteOf(route));
  if (!running.every(isSwitched)) {
    const [current] = running;
    const kept = current && !isSwitched(current) && `it leads to ${targetOf(current)} until`;
    // The host to which it redirects may never get a certificate, which must not delay a deployment.
    if (kept && redirectTo !== undefined && isSettled)
      return { ...names, state: 'Configured', because: `${kept} ${redirectTo} is served`, certificateExpiresAt };
    const because =
      kept && route.isFrozen ? `${kept} ${service} runs the stack's current files` : 'the proxy is restarting with it';
    return { ...pendingStatusOf(route, because), certificateExpiresAt };
  }
  const waiting = `its renewed certificate is served from the next maintenance window on`;
  const verdict = served === certificate ? certificateVerdict(served, delay, now) : { because: waiting };
  return { ...names, state: 'Configured', certificateExpiresAt, ...verdict, ...(!isSettled && { isUpdating: true }) };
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
