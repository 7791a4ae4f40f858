import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateCrashScenario } from './generate-crashes.ts';
import { generateIncidentScenario } from './generate-incidents.ts';
import { generateRollbackScenario } from './generate-schedule.ts';

/** Of ten schedules, two are about incidents and three about late crashes. Both kinds have edition 2. */
function generatorOf(seed: number) {
  if ([2, 9].includes(seed % 10)) return generateIncidentScenario;
  return [1, 4, 6].includes(seed % 10) ? generateCrashScenario : generateRollbackScenario;
}

/** Runs a schedule of releases and rollbacks, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generatorOf(seed)(seed));
