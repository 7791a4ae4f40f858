import { isCacheImage, isReplicatingImage } from '../../../../model/data/database-image.ts';
import { isDatabase } from '../../../../model/data/plain-files.ts';
import { type DeploymentRecord, isChangedBy } from '../../../../model/deployment.ts';
import { fromIsoTime } from '../../../../model/iso-time.ts';
import { isScheduled } from '../../../../model/jobs/schedule.ts';
import {
  type CheckVerdict,
  type HttpCheck,
  isCheckDown,
  withoutCertificateFaults,
} from '../../../../model/sites/http-check.ts';
import { isBehindPendingRoute, routeNameOf, routeUrlOf } from '../../../../model/sites/route.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { currentRelease, hasRunOnce } from '../rollback/releases.ts';
import { type StackSituation, servicesBehind } from '../stack-plan.ts';
import { type StackServices, watchOf } from './outages.ts';
import { isStoppedByFiles, scaledBy } from './stopped-services.ts';

/**
 * What a failing HTTP check means for a release. The withdrawal and the rollback ask here. The status has the answer, and
 * the commands and the alerts read it there. docs/reference/deployments.md has the rules as a table.
 */

/** After its successor has started, an old task may still respond: Docker's delay of 2 s, and its default grace period. */
const OLD_TASK_STOP_MS = 12_000;

type CheckedStack = StackServices & { readonly situation: Pick<StackSituation['situation'], 'httpChecks' | 'routes'> };

/** Identifies a check in the record. A route's check and a declared one may have the same URL. */
export const checkIdOf = ({ url, route }: Pick<HttpCheck, 'url' | 'route'>): string => (route ? `route ${url}` : url);

/** Undefined for a declared check. */
const routeOfCheck = ({ route, url }: HttpCheck, { declared }: StackServices) =>
  declared.routes?.find((one) => route && routeUrlOf(one) === url);

/** What a proxy responds if the service behind it is absent, or no response at all. */
const lacksUpstream = ({ state, responseStatus = 0 }: HttpCheck): boolean =>
  state === 'Unreachable' || (responseStatus >= 502 && responseStatus <= 504);

/**
 * The first rule that applies to the check. Undefined if the check is not down.
 * @param record its `deployment` may be that of other files, which then explains nothing
 */
export function checkVerdictOf(
  check: HttpCheck,
  stack: CheckedStack,
  record: StackRecord | undefined,
): CheckVerdict | undefined {
  if (!isCheckDown(check) || check.certificateFault) return undefined;
  const { declared, desired, situation } = stack;
  const route = routeOfCheck(check, stack);
  // A partial rollback plans only some of the stack's services.
  const target = route && servicesOf(declared.name, situation.swarm).find(isNamed(`${declared.name}_${route.service}`));
  if (target && lacksUpstream(check) && isStoppedByFiles(target, stack, record)) return 'Stopped';

  const { deployment } = record ?? {};
  if (!record || deployment?.hash !== desired.hash || deployment.phase === 'check') return 'Unrelated';
  const release = currentRelease(stack, record);
  const passedAt = check.passedAt ? fromIsoTime(check.passedAt) : 0;
  if (release && passedAt > watchOf(stack, release, deployment).endsAt) return 'Unrelated';
  if (lacksUpstream(check) && scaledBy(deployment, 'stop').length > 0) return 'Expected';
  if (!deployment.passingChecks?.includes(checkIdOf(check))) {
    const isStarting = !release && lacksUpstream(check) && scaledBy(deployment, 'start').length > 0;
    return isStarting ? 'Starting' : 'Unrelated';
  }
  if (check.state === 'Unreachable' || isBehindPendingRoute(check, situation.routes)) return 'Unrelated';
  // Until a new route works, the proxy responds to the stack's declared checks with errors of its own.
  if (!check.route && hasUnprovenRoute(stack, deployment)) return 'Unrelated';
  if (editedRoutesOf(check, stack, record).length > 0) return 'Unrelated';

  const culprits = culpritsOf(check, stack, deployment);
  if (route && check.responseStatus === 503) {
    const keepsImages = Object.entries(deployment.services).every(
      ([name, { keepsImage }]) => keepsImage || !isChangedBy(deployment, name),
    );
    if (keepsImages || (release && hasNewVersionPassed(check, culprits, release.at))) return 'Maintenance';
  }
  return 'Regression';
}

/**
 * The routes that the check may pass through, and that have got another service or port since the release became healthy.
 * Each comes with its former service and port. The release records the new ones once the route's check passes.
 */
export function editedRoutesOf(check: HttpCheck, stack: StackServices, record: StackRecord | undefined) {
  const { name: stackName, routes = [] } = stack.declared;
  const recorded = record && currentRelease(stack, record)?.routes;
  return routes.flatMap((route) => {
    const name = routeNameOf(route);
    const former = recorded?.[name];
    if (!former || (check.route && routeUrlOf(route) !== check.url)) return [];
    return former.port === route.port && former.service === `${stackName}_${route.service}` ? [] : { name, ...former };
  });
}

function hasUnprovenRoute({ declared, situation }: CheckedStack, { passingChecks = [] }: DeploymentRecord): boolean {
  const passed = withoutCertificateFaults(situation.httpChecks).flatMap((one) => (one.passedAt ? checkIdOf(one) : []));
  return (declared.routes ?? []).some(
    (one) => ![...passingChecks, ...passed].includes(checkIdOf({ route: true, url: routeUrlOf(one) })),
  );
}

const isNamed = (name: string) => (service: ServiceView) => service.name === name;

export const isDataStore = (service: ServiceView): boolean =>
  isDatabase(service) || [isCacheImage, isReplicatingImage].some((matches) => matches(service.image ?? ''));

/** The changed long-running services behind the check's route or, if there are none, all changed ones. */
export function culpritsOf(check: HttpCheck, stack: StackServices, deployment: DeploymentRecord) {
  const changed = stack.liveServices.filter(
    (one) =>
      isChangedBy(deployment, one.name) &&
      one.replicas !== 0 &&
      !hasRunOnce(one) &&
      !isScheduled(one.labels) &&
      !isDataStore(one),
  );
  const route = routeOfCheck(check, stack);
  const behind = changed.filter(({ name }) => route && servicesBehind(route, stack).includes(name));
  return behind.length > 0 ? behind : changed;
}

/** When the service got its new version. A task that started after the stack was healthy has replaced one of that version. */
export const updatedAt = ({ deployment }: ServiceView, healthyAt: number): number =>
  Math.min(deployment?.startedAt ?? healthyAt, healthyAt);

/** Whether the check has passed since the last old task of these services stopped. */
export function hasNewVersionPassed({ passedAt }: HttpCheck, culprits: readonly ServiceView[], healthyAt: number) {
  const stops = culprits.map(
    (one) => updatedAt(one, healthyAt) + (one.updateOrder === 'start-first' ? OLD_TASK_STOP_MS : 0),
  );
  return passedAt !== undefined && fromIsoTime(passedAt) > (stops.length > 0 ? Math.max(...stops) : healthyAt);
}

/** Whether a check has failed the service, but already had its server errors with the version that would return. */
export function hasEarlierErrors(name: string, { services }: DeploymentRecord): boolean {
  const { failure, earlierErrors } = services[name] ?? {};
  return failure?.reason === 'CheckFailed' && earlierErrors !== undefined;
}
