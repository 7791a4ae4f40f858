import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateRollbackScenario } from './generate-schedule.ts';

/** Runs a schedule of releases and rollbacks, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateRollbackScenario(seed));
