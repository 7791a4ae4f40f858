import { shellQuote } from '../../base/shell-quote.ts';
import { buildIn } from '../../compose/built-images.ts';
import { SKEP } from '../../model/commands.ts';
import { DEFAULT_WATCH } from '../../model/deployment.ts';
import { specHashOf } from '../../model/desired.ts';
import { shortCommit } from '../../model/image-names.ts';
import { hasDigest } from '../../model/image-reference.ts';
import { routeUrlOf } from '../../model/sites/route.ts';
import { missingEnvWarnings } from '../../operations/deploy/build/incomplete-checkout.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { overrideWarningOf } from '../../operations/deploy/project-warnings.ts';
import { readStatus } from '../../report/status-files.ts';
import { nameList } from '../../report/words.ts';
import { describeOlderImages, describeSecretResults, describeUnsentImages } from './describe-release.ts';
import { describeRenewal } from './describe-routes.ts';
import { stoppedSitesOf } from './describe-stops.ts';
import { describeServiceResults, type ServiceResult } from './service-results.ts';

/** The last lines of a successful `skep deploy`. */
export async function describeResult(
  plan: DeployPlan,
  services: readonly ServiceResult[],
  notes: readonly string[] = [],
): Promise<readonly string[]> {
  const { request, paths, project, ports } = plan;
  const { status } = (await readStatus(paths.status, request.cluster)) ?? {};
  const { endpoints = [], routes = [], stacks = [] } = status ?? {};
  const own = endpoints.filter((endpoint) =>
    ports.some(({ port }) => new RegExp(`(^|[ :])${port}(?![\\d.])`).test(endpoint)),
  );
  const sites = routes.flatMap(({ stack, problem, because, ...route }) => {
    const url = routeUrlOf(route);
    const fault = status?.httpChecks?.find((check) => check.certificateFault && check.url === url);
    const cause = problem ? because : fault?.because;
    return stack === project.name ? { url, cause } : [];
  });
  const stopped = stoppedSitesOf(project.name, status);
  const working = sites.flatMap(({ url, cause }) => (cause || stopped.has(url) ? [] : url)).join('  ');
  const broken = sites.flatMap(({ url, cause }) => (cause ? `${url} has a problem: ${cause}` : []));
  const [before, after] = [plan.status?.status.stacks ?? [], stacks].map((list) =>
    list.find(({ name }) => name === project.name),
  );
  const isUnchanged =
    before?.state === 'Healthy' &&
    before.hash === after?.hash &&
    plan.status?.status.observedSpecHash === specHashOf(plan.spec);
  const commit = plan.release?.commit ? ` at ${shortCommit(plan.release.commit)}` : '';
  // An operator who was asked about the override has decided.
  const override = project.existing || request.isPrompted ? undefined : overrideWarningOf(plan);
  return [
    `${isUnchanged ? 'Nothing changed. ' : ''}Stack ${project.name} is running on ${request.cluster}${commit}.`,
    ...(isUnchanged ? [] : describeServiceResults(services)),
    ...[...(working ? [working] : []), ...stopped.values(), ...broken, ...own].map((endpoint) => `  ${endpoint}`),
    ...notes,
    ...describeRenewal(plan, status),
    ...(isUnchanged ? describeKeptTags(plan) : []),
    ...describeUnbuilt(plan),
    ...describeOlderImages(plan),
    ...(!isUnchanged && after?.lastHealthy && after.deployment?.phase === 'watch' ? [describeWatch(plan)] : []),
    ...missingEnvWarnings(plan).map((warning) => `Warning: ${warning}`),
    ...describeUnsentImages(plan),
    ...describeSecretResults(plan),
    ...(override ? [`Warning: ${override}`] : []),
  ];
}

const describeWatch = ({ request, stack: { name, watch = DEFAULT_WATCH } }: DeployPlan): string =>
  `Next: to wait while the controller watches this release for ${watch}, run ${SKEP.waitForWatch(request.cluster, name, watch)}`;

/** The plan shows this warning only once, but any later run may be meant to deploy new code. */
function describeUnbuilt({ loaded, stack }: DeployPlan): readonly string[] {
  const keys = [...loaded.services.keys()].filter((key) => buildIn(loaded, key) && !stack.built?.[key]);
  if (keys.length === 0) return [];
  return [
    `These services are pulled, so changes to their source code are not deployed: ${nameList(keys)}. To build them, add --build.`,
  ];
}

/** For a run that changed nothing, whose operator may have expected newer images. */
function describeKeptTags({ request, spec, stack, rendered }: DeployPlan): readonly string[] {
  const images = new Set(rendered.desired.services.flatMap(({ image }) => image ?? []));
  const tags = [...images].filter((image) => !hasDigest(image) && !Object.values(stack.built ?? {}).includes(image));
  if (tags.length === 0) return [];
  const field = `spec.stacks[${spec.spec.stacks?.findIndex(({ name }) => name === stack.name)}].images`;
  const advice =
    stack.images === 'Follow'
      ? `The controller resolves them every few minutes. To do that now: ${SKEP.retry(request.cluster, `stack/${stack.name}`)}`
      : `To deploy a newer image, change its tag, or let skep follow all tags of the stack: ${SKEP.update(request.cluster, shellQuote(field), 'Follow')}`;
  return [`These tags were not resolved again, so their services keep their images: ${nameList(tags)}.`, advice];
}
