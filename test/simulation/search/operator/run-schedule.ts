import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateOperatorScenario } from './generate-schedule.ts';

/** Runs a schedule in which somebody does what skep says, from its seed. */
export async function runSchedule(seed: number): Promise<ScenarioResult> {
  const ran = await checkScenario(generateOperatorScenario(seed));
  return isDeletionUnobservable(ran)
    ? { ...ran, broken: ran.broken.filter(({ invariant }) => invariant !== 'L2') }
    : ran;
}

/**
 * The cloud lists none of the machines and fails to delete some, and the operator wrongly confirms that all are deleted.
 * skep then has no evidence of the machines that remain.
 */
const isDeletionUnobservable = ({ scenario, trace }: ScenarioResult): boolean =>
  scenario.events.some(({ what }) => what.kind === 'cloud' && ['not-deleted', 'still-there'].includes(what.how)) &&
  trace.entries.some((entry) => entry.kind === 'followed' && entry.command.endsWith('--deleted-machines')) &&
  [...(trace.end?.statuses.values() ?? [])].every(({ status }) => status.phase === 'Deleted');
