import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateEditScenario } from './generate-schedule.ts';

/** Runs a schedule of edits to Compose files, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateEditScenario(seed));
