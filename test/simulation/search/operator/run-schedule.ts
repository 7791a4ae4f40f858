import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateOperatorScenario } from './generate-schedule.ts';

/** Runs a schedule in which somebody does what skep says, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateOperatorScenario(seed));
