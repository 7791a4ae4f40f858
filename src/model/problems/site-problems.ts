import { fromIsoTime } from '../iso-time.ts';
import { CERTIFICATE_WARNING_MS, type HttpCheck, isCheckDown } from '../sites/http-check.ts';
import { PROXY_SERVICE } from '../sites/route.ts';
import type { ClusterStatus } from '../status/status.ts';
import { type ClusterProblem, clusterProblem, described } from './cluster-problem.ts';
import type { Subject } from './subject.ts';

export type SiteInputs = Pick<ClusterStatus, 'httpChecks' | 'routes' | 'stacks' | 'services'>;

const siteSubject = (name: string): Subject => ({ kind: 'Site', name });

/** @param ofServices the problems of stacks and services, which may explain why a site is down */
export function siteProblemsOf(status: SiteInputs, ofServices: readonly ClusterProblem[]): readonly ClusterProblem[] {
  const { httpChecks = [], routes = [] } = status;
  const problems = [
    ...httpChecks.filter(isCheckDown).map((check) => outageProblem(check, status, ofServices)),
    ...routes.flatMap(({ host, problem, because }) =>
      problem
        ? clusterProblem(problem, {
            source: 'site',
            subject: siteSubject(host),
            ...described(`route ${host}`, because),
          })
        : [],
    ),
    ...httpChecks.flatMap(expiryProblem),
  ];
  // Several checks may share a certificate, or a URL.
  return problems.filter(({ id }, index) => problems.findIndex((other) => other.id === id) === index);
}

function outageProblem(
  check: HttpCheck,
  { stacks = [], services = [] }: SiteInputs,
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
    check.passedAt === undefined && (stack?.state === 'Deploying' || stack?.waitsFor !== undefined);
  const isExpected = !explanation && (isFirstDeployment || own.some(({ downtime }) => downtime === 'planned'));
  const problem = clusterProblem('SiteDown', {
    source: 'site',
    subject: siteSubject(check.url),
    ...described(`${check.url} is down`, check.because),
    explainedBy: explanation?.id,
    ...(isUpstreamSuspect && {
      remedy: `check that the route has the right port, and that ${check.upstream} accepts connections from other containers`,
    }),
  });
  return isExpected ? { ...problem, severity: 'progress' } : problem;
}

function expiryProblem({ url, route, checkedAt, certificateExpiresAt }: HttpCheck): readonly ClusterProblem[] {
  if (route || !checkedAt || !certificateExpiresAt) return [];
  if (fromIsoTime(certificateExpiresAt) - fromIsoTime(checkedAt) >= CERTIFICATE_WARNING_MS) return [];
  const { host } = new URL(url);
  return [
    clusterProblem('SiteCertificateExpires', {
      source: 'site',
      subject: siteSubject(host),
      message: `the certificate of ${host} is valid only until ${certificateExpiresAt.slice(0, 10)}`,
      remedy: 'renew it on the server that terminates TLS',
    }),
  ];
}
