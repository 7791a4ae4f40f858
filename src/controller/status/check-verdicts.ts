import { SKEP } from '../../model/commands.ts';
import { commandStep, type Diagnosis, diagnosed, remediedBy } from '../../model/diagnosis.ts';
import { type HttpCheck, isCheckDown } from '../../model/sites/http-check.ts';
import { withRestoredRoutes } from '../../model/sites/restored-routes.ts';
import { routesOf, routeUrlOf } from '../../model/sites/route.ts';
import type { ClusterStatus, Notice } from '../../model/status/status.ts';
import { checkIdOf, checkVerdictOf, editedRoutesOf } from '../plan/stacks/health/check-verdict.ts';
import { isStoppedByFiles, scaledBy } from '../plan/stacks/health/stopped-services.ts';
import { stackOf } from './blocked-services.ts';
import type { StatusInput } from './status-input.ts';

/** Puts the planner's verdicts on HTTP checks into the status, also while a restore or a pause suspends the stack's planning. */

type Stacks = NonNullable<ClusterStatus['stacks']>;

/** A check whose stack cannot be evaluated now retains its verdict for as long as it retains its state. */
export function httpChecksOf(stacks: Stacks, input: StatusInput): HttpCheck[] | undefined {
  const { observed, record, before } = input;
  return observed.httpChecks?.map(({ verdict: _, cause: __, nextSteps: ___, ...check }) => {
    if (!isCheckDown(check)) return check;
    const stack = record && stackOf(check.stack, input);
    if (!stack) {
      const isSame = (other: HttpCheck) => checkIdOf(other) === checkIdOf(check) && other.since === check.since;
      const { verdict, cause, nextSteps } = before?.status.httpChecks?.find(isSame) ?? {};
      return { ...check, ...(verdict && { verdict }), ...(cause && { cause, nextSteps }) };
    }
    const situation = { ...stack.situation, httpChecks: observed.httpChecks, routes: observed.routes };
    const verdict = checkVerdictOf(check, { ...stack, situation }, record.deployments?.[check.stack]);
    const edited = editedRoutesOf(check, stack, record.deployments?.[check.stack]);
    const { cause, nextSteps } = diagnose({ ...check, verdict }, edited, stacks, input) ?? {};
    return { ...check, ...(verdict && { verdict }), ...(cause && { cause, nextSteps }) };
  });
}

const startAgainAdvice = (names: readonly string[]): string =>
  `to serve it again, deploy ${names.join(', ')} with replicas`;

function diagnose(
  check: HttpCheck,
  edited: ReturnType<typeof editedRoutesOf>,
  stacks: Stacks,
  { record, observed }: StatusInput,
): Diagnosis | undefined {
  const { verdict, because } = check;
  const { deployment } = record?.deployments?.[check.stack] ?? {};
  if (verdict === 'Expected') {
    const stopped = scaledBy(deployment, 'stop');
    return diagnosed(`${because}; the last deployment has stopped ${stopped.join(', ')}`, startAgainAdvice(stopped));
  }
  const stack = stacks.find(({ name }) => name === check.stack);
  const undoIf = (condition: string) =>
    stack?.lastHealthy &&
    !stack.rollback &&
    commandStep(`if ${condition}, run `, SKEP.rollback(observed.cluster, stack.name));
  if (verdict === 'Maintenance')
    return diagnosed(
      `${because}, which may be a maintenance page, so skep does not undo the release`,
      undoIf('that status is not intended'),
    );
  const isSuspect = deployment?.phase === 'watch' && deployment.passingChecks?.includes(checkIdOf(check));
  if (verdict !== 'Unrelated' || check.state !== 'Failing' || !isSuspect) return undefined;
  if (edited.length > 0)
    return diagnosed(
      `${because}; a route was edited after the release, so skep does not undo the release`,
      ...edited.map(
        ({ name, service, port }) =>
          `if the edit is the cause, point route ${name} at port ${port} of ${service} again`,
      ),
      undoIf('the release is the cause'),
    );
  return diagnosed(
    `${because}; a route that does not work yet may be the cause, so skep does not undo the release`,
    undoIf('the release is the cause'),
  );
}

/** One notice for each route whose service is stopped by its files. It replaces the outage of that route's check. */
export function stoppedSiteNotices(input: StatusInput): readonly Notice[] {
  const { desired, record, before } = input;
  const routes = desired ? routesOf(withRestoredRoutes(desired.spec, record?.deployments)) : [];
  // The proxy itself answers a redirect.
  return routes
    .filter(({ redirectTo }) => !redirectTo)
    .flatMap((route): Notice | readonly Notice[] => {
      const url = routeUrlOf(route);
      const stack = record && stackOf(route.stack, input);
      if (!stack)
        return (
          before?.status.notices?.filter(({ kind, subject }) => kind === 'SiteStopped' && subject?.name === url) ?? []
        );
      const service = stack.liveServices.find(({ name }) => name === route.service);
      if (!service || !isStoppedByFiles(service, stack, record.deployments?.[route.stack])) return [];
      return {
        kind: 'SiteStopped',
        subject: { kind: 'Site', name: url },
        what: `${url} is stopped, because ${service.name} was deployed with replicas: 0`,
        ...remediedBy(startAgainAdvice([service.name])),
      };
    });
}
