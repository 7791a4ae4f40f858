import type { RollbackTarget, ServiceStep } from './status/rollback-status.ts';

/** What can go wrong in a rollback, or in its cancellation. The planner, the command and the web UI all use these words. */

const namesOf = (steps: readonly ServiceStep[]): string => steps.map(({ service }) => service).join(', ');

const clause = (names: string, text: (names: string) => string): readonly string[] => (names ? [text(names)] : []);

/** Each risk is a clause that can follow "although" or "because". */
export function risksOf({ steps, jobs = [] }: Pick<RollbackTarget, 'steps'> & Partial<RollbackTarget>): string[] {
  const migrations = jobs.flatMap(({ name, isCompatible }) => (isCompatible ? [] : name)).join(', ');
  const withData = (action: ServiceStep['action']) =>
    steps.filter((step) => step.hasData && !step.hasPlainFiles && step.action === action);
  const reimaged = withData('update').filter(({ from, to }) => to !== undefined && to !== from);
  const restarted = withData('update').filter((step) => !reimaged.includes(step));
  return [
    ...clause(migrations, (names) => `job ${names} has run and the old version may not work with its changes`),
    ...clause(namesOf(steps.filter(({ hasFailed }) => hasFailed)), (names) => `this version of ${names} has failed`),
    ...clause(namesOf(steps.filter(({ action }) => action === 'run')), (names) => `job ${names} would run`),
    ...clause(namesOf(reimaged), (names) => `${names} has data and would restart with an image that may not read it`),
    ...clause(namesOf(restarted), (names) => `${names} has data and would restart`),
    ...clause(namesOf(withData('create')), (names) => `${names} would start again on data that it may not read`),
    ...clause(namesOf(withData('remove')), (names) => `${names} has data and would be removed (its volumes remain)`),
    ...clause(
      namesOf(steps.filter(({ database }) => database)),
      (names) => `the newer image of ${names} may have migrated the database`,
    ),
    ...clause(
      namesOf(steps.filter(({ restoresSecret }) => restoresSecret)),
      (names) => `${names} may get an older secret or database setting`,
    ),
  ];
}

/** The target with only the steps and routes of these services. */
export function limitedTo(target: RollbackTarget, services: readonly string[] | undefined): RollbackTarget {
  const isIncluded = ({ service }: { readonly service: string }): boolean => services?.includes(service) ?? true;
  const { steps, routes } = target;
  return { ...target, steps: steps.filter(isIncluded), ...(routes && { routes: routes.filter(isIncluded) }) };
}

/** Where a route leads if the target lacks its service. The host itself follows the spec. */
export const NO_SERVICE = 'no service';

/** The routes whose checks cannot pass after a rollback of these services, or of all. */
export const unservedRoutesOf = ({ routes = [] }: Pick<RollbackTarget, 'routes'> = {}, services?: readonly string[]) =>
  routes.filter(({ service, to }) => to === NO_SERVICE && (services?.includes(service) ?? true));

/** Null if skep refuses none of the steps. `others` are the services that can still be rolled back. */
export function refusalOf({ steps }: Pick<RollbackTarget, 'steps'>): { why: string; others: string[] } | null {
  const why = steps.flatMap(({ refusal }) => refusal ?? []).join('; ');
  return why ? { why, others: steps.flatMap(({ service, refusal }) => (refusal ? [] : service)) } : null;
}
