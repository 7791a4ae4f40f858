import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateCrashScenario } from './generate-crashes.ts';
import { generateIncidentScenario } from './generate-incidents.ts';
import { generateIntentionScenario } from './generate-intentions.ts';
import { generateRollbackScenario } from './generate-schedule.ts';

/** Of ten schedules, one is about incidents, two about late crashes, and two about what an operator does on purpose. */
function generatorOf(seed: number) {
  if (seed % 10 === 2) return generateIncidentScenario;
  if ([6, 9].includes(seed % 10)) return generateIntentionScenario;
  return [1, 4].includes(seed % 10) ? generateCrashScenario : generateRollbackScenario;
}

/** Runs a schedule of releases and rollbacks, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generatorOf(seed)(seed));
