import { safestFirst } from '../diagnosis.ts';
import { formatUtcTime, fromIsoTime } from '../iso-time.ts';
import { CERTIFICATE_WARNING_MS, type HttpCheck, isCheckDown } from '../sites/http-check.ts';
import { PROXY_SERVICE, routeNameOf } from '../sites/route.ts';
import type { ClusterStatus } from '../status/status.ts';
import { type ClusterProblem, clusterProblem, described, describedWithSteps } from './cluster-problem.ts';
import type { Subject } from './subject.ts';

export type SiteInputs = Pick<ClusterStatus, 'httpChecks' | 'routes' | 'stacks' | 'services'>;

/** Two checks after the last one that passed. */
const MAX_RESTART_MS = 25_000;
/** Nothing delays a renewal once a sixth of the lifetime remains, and the order and the restart take some time. */
const OVERDUE_SHARE = 0.15;
const RENEWAL_REMEDY = "resume the cluster if it is paused, or resolve its hold or the route's problem";

const siteSubject = (name: string): Subject => ({ kind: 'Site', name });

/** @param ofServices the problems of stacks and services, which may explain why a site is down */
export function siteProblemsOf(status: SiteInputs, ofServices: readonly ClusterProblem[]): readonly ClusterProblem[] {
  const { httpChecks = [], routes = [] } = status;
  const proxyFault = ofServices.find(
    ({ subject, severity }) => subject?.name === PROXY_SERVICE && severity === 'error',
  );
  const problems = [
    ...httpChecks
      // The notice `SiteStopped` reports the route of a stopped service.
      .filter((check) => isCheckDown(check) && check.verdict !== 'Stopped')
      .map((check) => outageProblem(check, status, ofServices)),
    ...routes.flatMap(({ host, path, problem, ...route }) =>
      problem
        ? clusterProblem(problem, {
            source: 'site',
            // The routes of a host share its certificate, and so one problem.
            subject: siteSubject(problem === 'RouteRefused' ? routeNameOf({ host, path }) : host),
            ...describedWithSteps(problem, `route ${routeNameOf({ host, path })}`, route),
            explainedBy: problem === 'RouteRefused' ? proxyFault?.id : undefined,
          })
        : [],
    ),
    ...httpChecks.flatMap((check) => (check.route ? overdueProblem(check) : expiryProblem(check))),
  ];
  // Several checks may share a certificate, or a URL.
  return problems.filter(({ id }, index) => problems.findIndex((other) => other.id === id) === index);
}

function outageProblem(
  check: HttpCheck,
  { stacks = [], services = [], routes = [] }: SiteInputs,
  ofServices: readonly ClusterProblem[],
): ClusterProblem {
  const stack = stacks.find(({ name }) => name === check.stack);
  const own = services.filter((service) => service.stack === check.stack);
  const names = [...own.map(({ name }) => name), ...(check.route ? [PROXY_SERVICE] : [])];
  const ofTasks = ofServices.filter(
    ({ source, subject }) => source === 'service' && names.includes(subject?.name ?? ''),
  );
  const explanation =
    ofTasks.find(({ severity }) => severity === 'error') ?? ofTasks.find(({ severity }) => severity !== 'progress');
  const isUpstreamSuspect = check.upstream !== undefined && ofTasks.length === 0;
  const isFirstDeployment =
    (check.passedAt === undefined || check.verdict === 'Starting') &&
    (stack?.state === 'Deploying' || stack?.waitsFor !== undefined);
  const downMs = fromIsoTime(check.checkedAt ?? check.since) - fromIsoTime(check.passedAt ?? check.since);
  const isProxyRestarting =
    check.state === 'Unreachable' &&
    !check.certificateFault &&
    downMs < MAX_RESTART_MS &&
    routes.some(({ isUpdating }) => isUpdating);
  const isExpected =
    !explanation && (isFirstDeployment || isProxyRestarting || own.some(({ downtime }) => downtime === 'planned'));
  const problem = clusterProblem('SiteDown', {
    source: 'site',
    subject: siteSubject(check.url),
    ...described(`${check.url} is down`, check.cause ?? check.because),
    explainedBy: explanation?.id,
    ...(!explanation && stack?.state === 'Healthy' && { nextSteps: safestFirst(unexplainedAdvice(check)) }),
    ...(isUpstreamSuspect && {
      nextSteps: safestFirst(
        `check that the route has the right port, and that ${check.upstream} accepts plain HTTP/1.1 from other containers, not TLS or h2c`,
      ),
    }),
    ...(!explanation && check.nextSteps?.length && { nextSteps: check.nextSteps }),
    ...(check.certificateFault && { nextSteps: safestFirst(RENEWAL_REMEDY) }),
  });
  return isExpected ? { ...problem, severity: 'progress' } : problem;
}

/** For a site whose stack is healthy. */
const unexplainedAdvice = ({ state, stack }: HttpCheck): string =>
  state === 'Failing'
    ? `read the logs of the services of stack ${stack}`
    : "check the site's DNS record, firewall and certificate from another computer";

/** From the certificate that clients get, so it is reported even while skep may not change the cluster. */
function overdueProblem({
  url,
  checkedAt,
  certificateValidFrom,
  certificateExpiresAt,
}: HttpCheck): readonly ClusterProblem[] {
  if (!checkedAt || !certificateValidFrom || !certificateExpiresAt) return [];
  const expiresAt = fromIsoTime(certificateExpiresAt);
  const remainingMs = expiresAt - fromIsoTime(checkedAt);
  const lifetimeMs = expiresAt - fromIsoTime(certificateValidFrom);
  if (remainingMs >= Math.min(lifetimeMs * OVERDUE_SHARE, CERTIFICATE_WARNING_MS)) return [];
  const { host } = new URL(url);
  return [
    clusterProblem('SiteCertificateExpires', {
      source: 'site',
      subject: siteSubject(host),
      message: `the certificate of ${host} ${remainingMs > 0 ? 'expires' : 'expired'} at ${formatUtcTime(expiresAt)}, and its renewal is overdue`,
      nextSteps: safestFirst(RENEWAL_REMEDY),
    }),
  ];
}

function expiryProblem({ url, checkedAt, certificateExpiresAt }: HttpCheck): readonly ClusterProblem[] {
  if (!checkedAt || !certificateExpiresAt) return [];
  if (fromIsoTime(certificateExpiresAt) - fromIsoTime(checkedAt) >= CERTIFICATE_WARNING_MS) return [];
  const { host } = new URL(url);
  return [
    clusterProblem('SiteCertificateExpires', {
      source: 'site',
      subject: siteSubject(host),
      message: `the certificate of ${host} is valid only until ${certificateExpiresAt.slice(0, 10)}`,
      nextSteps: safestFirst('renew it on the server that terminates TLS'),
    }),
  ];
}
