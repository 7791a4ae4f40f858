import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateOperatorScenario } from './generate-schedule.ts';
import { isAboutHiddenMachines } from './hidden-machines.ts';

/** Runs a schedule in which somebody does what skep says, from its seed. */
export async function runSchedule(seed: number): Promise<ScenarioResult> {
  const ran = await checkScenario(generateOperatorScenario(seed));
  const broken = ran.broken.filter((violation) => !isAboutHiddenMachines(violation, ran.trace));
  if (broken.length === ran.broken.length) return ran;
  const exception = { kind: 'act', at: ran.trace.end?.at ?? 0, what: 'exception hidden machines' } as const;
  return { ...ran, broken, trace: { ...ran.trace, entries: [...ran.trace.entries, exception] } };
}
