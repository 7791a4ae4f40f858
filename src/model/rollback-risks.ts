import type { RollbackTarget, ServiceStep } from './status/rollback-status.ts';

/** What can go wrong in a rollback, or in its cancellation. The planner, the command and the web UI all use these words. */

const namesOf = (steps: readonly ServiceStep[]): string => steps.map(({ service }) => service).join(', ');

const clause = (names: string, text: (names: string) => string): readonly string[] => (names ? [text(names)] : []);

/** Each risk is a clause that can follow "although" or "because". */
export function risksOf({ steps, jobs = [] }: Pick<RollbackTarget, 'steps'> & Partial<RollbackTarget>): string[] {
  const migrations = jobs.flatMap(({ name, isCompatible }) => (isCompatible ? [] : name)).join(', ');
  const withData = (action: ServiceStep['action']) => steps.filter((step) => step.hasData && step.action === action);
  const reimaged = withData('update').filter(({ from, to }) => to !== undefined && to !== from);
  const restarted = withData('update').filter((step) => !reimaged.includes(step));
  return [
    ...clause(migrations, (names) => `job ${names} has run and the old version may not work with its changes`),
    ...clause(namesOf(steps.filter(({ hasFailed }) => hasFailed)), (names) => `this version of ${names} has failed`),
    ...clause(namesOf(steps.filter(({ action }) => action === 'run')), (names) => `job ${names} would run`),
    ...clause(namesOf(reimaged), (names) => `${names} has data and would restart with an image that may not read it`),
    ...clause(namesOf(restarted), (names) => `${names} has data and would restart`),
    ...clause(namesOf(withData('remove')), (names) => `${names} has data and would be removed (its volumes remain)`),
  ];
}

/** The target with only the steps of these services. */
export const limitedTo = (target: RollbackTarget, services: readonly string[] | undefined): RollbackTarget =>
  services ? { ...target, steps: target.steps.filter(({ service }) => services.includes(service)) } : target;

/** Null if skep refuses none of the steps. `others` are the services that can still be rolled back. */
export function refusalOf({ steps }: Pick<RollbackTarget, 'steps'>): { why: string; others: string[] } | null {
  const why = steps.flatMap(({ refusal }) => refusal ?? []).join('; ');
  return why ? { why, others: steps.flatMap(({ service, refusal }) => (refusal ? [] : service)) } : null;
}
