import { type Advice, diagnosed, storedDiagnosis } from '../../model/diagnosis.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import { CERTIFICATE_WARNING_MS } from '../../model/sites/http-check.ts';
import { PROXY_SERVICE, type Route, type RouteStatus } from '../../model/sites/route.ts';
import type { Delay } from './ensure-certificate.ts';
import {
  certificateOf,
  isPaused,
  networksOf,
  type PlannedRoute,
  proxyOf,
  runningUpstreamsOf,
  servedCertificateOf,
} from './plan-proxy.ts';
import type { ProxyState, StoredObject } from './proxy-store.ts';

/** The status of a route after a pass. Pure. */

/** A route, and why it lacks the certificate that it should have. */
export type RouteWork = PlannedRoute & { readonly delay?: Delay | undefined };

const namesOf = ({ stack, host, service, port }: Route) => ({ stack, host, service, port });

export const pending = (route: Route, because: string): RouteStatus => ({
  ...namesOf(route),
  state: 'Pending',
  because,
});

export const refused = (route: Route, cause: string, advice?: Advice): RouteStatus => ({
  ...namesOf(route),
  state: 'Failed',
  problem: 'RouteRefused',
  ...storedDiagnosis(diagnosed(cause, advice)),
});

/** @param isSettled whether the proxy has every change that may restart it now */
export function statusOf(route: RouteWork, state: ProxyState, isSettled: boolean, now: number): RouteStatus {
  const { host, service, port, wanted, delay } = route;
  const names = namesOf(route);
  if (networksOf(state, service)?.length === 0)
    return refused(route, `${service} is on no overlay network, so the proxy cannot reach it`);
  const certificate = certificateOf(state, host, wanted);
  if (!certificate) {
    const because = delay?.message ?? 'waiting for a certificate';
    if (!delay?.fault) return pending(route, because);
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
  if (networksOf(state, service) === null)
    return { ...pending(route, `${service} is not deployed`), certificateExpiresAt };
  const upstreams = runningUpstreamsOf(state, now).map((running) => running.get(host));
  const isSwitched = (upstream: string | undefined): boolean => upstream === `${service}:${port}`;
  if (!upstreams.every(isSwitched)) {
    const [current] = upstreams;
    const because =
      route.isFrozen && current !== undefined && !isSwitched(current)
        ? `it leads to ${current} until ${service} runs the stack's current files`
        : 'the proxy is restarting with it';
    return { ...pending(route, because), certificateExpiresAt };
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
