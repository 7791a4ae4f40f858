import { never } from '../../base/result.ts';
import type { Forecast } from '../../model/plan.ts';
import { PROXY_SERVICE } from '../../model/sites/route.ts';
import type { Step } from '../../model/step.ts';
import { isPending, type Planned, refusalOf } from '../../operations/preview/planned.ts';
import { nameList } from '../../report/words.ts';

/** How many nodes, stack services and routes a forecast creates, changes and removes. */
export interface ForecastSummary {
  readonly make: number;
  readonly change: number;
  readonly takeAway: number;
}

/**
 * Counts what a forecast creates, changes and removes. A forecast that touches only the nodes' supporting
 * infrastructure or the record counts as one change.
 */
export function summarize({ batches, differences }: Forecast): ForecastSummary {
  const created = new Set<string>();
  const removed = new Set<string>();
  const changed = new Set<string>();
  const isNew = (subject: string): boolean =>
    differences.some((difference) => difference.sign === '+' && difference.subject === subject);
  for (const step of batches.flat()) {
    countStep(step, created, removed, changed);
    if (step.kind === 'remove-deployment') {
      const services = removedServicesOf(step.stack, differences);
      for (const subject of services.length > 0 ? services : [`stack ${step.stack}`]) removed.add(subject);
    }
    if (step.kind !== 'deploy') continue;
    for (const subject of step.services.map((name) => `service ${name}`))
      (isNew(subject) ? created : changed).add(subject);
    // A forecast ends with a stack's first step, before the services that its files no longer declare are removed.
    for (const subject of removedServicesOf(step.stack, differences)) removed.add(subject);
  }
  // The routes and their proxy follow the accepted spec without a step of their own.
  for (const { sign, subject } of differences)
    if (subject === `service ${PROXY_SERVICE}` || (subject.startsWith('route ') && batches.length > 0))
      (sign === '+' ? created : sign === '-' ? removed : changed).add(subject);
  const change = [...changed].filter((name) => !created.has(name) && !removed.has(name)).length;
  const nodes = created.size + removed.size + change;
  return { make: created.size, change: nodes === 0 && batches.length > 0 ? 1 : change, takeAway: removed.size };
}

const removedServicesOf = (stack: string, differences: Forecast['differences']): readonly string[] =>
  differences.flatMap(({ sign, subject }) =>
    sign === '-' && subject.startsWith(`service ${stack}_`) ? [subject] : [],
  );

function countStep(step: Step, created: Set<string>, removed: Set<string>, changed: Set<string>): void {
  switch (step.kind) {
    case 'grow-pool':
      for (const { id } of step.machines) created.add(id);
      return;
    case 'remove-machine':
      removed.add(step.machine);
      return;
    case 'remove-member':
      removed.add(step.hostname);
      return;
    case 'set-node':
    case 'promote':
    case 'demote':
      changed.add(step.hostname);
      return;
    case 'constrain-service':
    case 'place-service':
    case 'restart-service':
    case 'rebalance-service':
    case 'run-job':
      changed.add(`service ${step.name}`);
      return;
    case 'clean-deployment':
      for (const name of step.services) removed.add(`service ${name}`);
      return;
    case 'unpin-services':
    case 'renew-login':
      changed.add(`stack ${step.stack}`);
      return;
    case 'delete-disk':
      removed.add(step.volume);
      return;
    case 'set-swarm':
      changed.add('the swarm');
      return;
    case 'start-machine':
    case 'stop-machine':
    case 'change-instance':
    case 'load-image':
    case 'remake-machine':
    case 'restart-machine':
    case 'repair-forwarding-entries':
    case 'repair-network':
    case 'remove-images':
    case 'begin-data-work':
    case 'prepare-data-work':
    case 'end-data-work':
    case 'init-swarm':
    case 'force-new-cluster':
    case 'join':
    case 'leave':
      changed.add(step.machine);
      return;
    case 'pull-images':
    case 'list-backups':
    case 'supply-images':
    case 'write-record':
    case 'ensure-infrastructure':
    case 'follow-ports':
    case 'destroy-infrastructure':
    case 'forget-record':
    case 'check-deployment':
    case 'save-release':
    case 'deploy':
    case 'remove-deployment':
      return;
    default:
      never(step);
  }
}

export function sumSummaries(summaries: readonly ForecastSummary[]): ForecastSummary {
  const sum = (select: (summary: ForecastSummary) => number) =>
    summaries.reduce((total, summary) => total + select(summary), 0);
  return { make: sum((s) => s.make), change: sum((s) => s.change), takeAway: sum((s) => s.takeAway) };
}

export const NO_CHANGES = 'no changes';

/** Summarizes the plans in a few words. Totals of zero appear only if they are known. */
export function describeOutcome(plans: readonly Planned[]): string {
  const refused = plans.filter((plan) => refusalOf(plan) !== null).map(({ name }) => name);
  if (refused.length > 0) return `the controller would refuse the spec of ${nameList(refused)}`;
  const gap = gapOf(plans);
  const isAnyPending = plans.some(isPending);
  const { make, change, takeAway } = sumSummaries(plans.map(({ forecast }) => summarize(forecast)));
  const totals = [`${make} to create`, `${change} to change`, `${takeAway} to remove`];
  const known = isAnyPending ? totals.filter((total) => !total.startsWith('0 ')) : [];
  const holdCount = plans.flatMap(({ forecast }) => forecast.holds).length;
  const held = holdCount > 0 ? `, ${holdCount} held` : '';
  if (gap !== null)
    return known.length > 0 ? `at least ${known.join(', ')}${held} (${gap})` : `unknown, because ${gap}`;
  if (known.length > 0) return `${totals.join(', ')}${held}`;
  if (holdCount > 0) return 'nothing until the holds are cleared';
  return isAnyPending ? 'no steps, although there are differences' : NO_CHANGES;
}

/** Whether every cluster has a spec, and none deviates from it in a way that no step corrects. */
export const isAsDeclared = (plans: readonly Planned[]): boolean =>
  plans.every(({ forecast, location }) => location !== null && forecast.meanwhile.length === 0);

/** The outcome if some files have errors, so that the plans may not cover every cluster. */
export function describePartialOutcome(plans: readonly Planned[]): string {
  const outcome = describeOutcome(plans);
  return outcome === NO_CHANGES ? 'unknown' : outcome;
}

/** Why the plans may lack steps. Null if they are complete. */
function gapOf(plans: readonly Planned[]): string | null {
  if (plans.some(({ observationErrors }) => observationErrors.length > 0)) return 'skep could not observe everything';
  if (plans.some(({ forecast }) => forecast.stop)) return 'the forecast stops at a wait';
  if (plans.some(({ forecast }) => forecast.isCut)) return 'the forecast is truncated';
  const isIncomplete = plans.some(({ notCompared, hasUnreadStack }) => notCompared.length > 0 || hasUnreadStack);
  return isIncomplete ? 'not everything could be compared' : null;
}
