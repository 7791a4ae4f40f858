import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateAwsScenario } from './generate-schedule.ts';

/** Runs a schedule of a cluster in Auto Scaling groups, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateAwsScenario(seed));
