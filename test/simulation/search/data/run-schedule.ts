import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateDataScenario } from './generate-schedule.ts';

/** Runs a schedule of services with data, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateDataScenario(seed));
