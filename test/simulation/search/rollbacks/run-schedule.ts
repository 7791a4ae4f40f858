import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateCrashScenario } from './generate-crashes.ts';
import { generateRollbackScenario } from './generate-schedule.ts';

/** Runs a schedule of releases and rollbacks, from its seed. Two in five are about late crashes, and have edition 2. */
export const runSchedule = (seed: number): Promise<ScenarioResult> =>
  checkScenario((seed % 5 === 1 || seed % 5 === 4 ? generateCrashScenario : generateRollbackScenario)(seed));
