import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateCloudScenario } from './generate-schedule.ts';

/** Runs a schedule of a cluster on machines of a cloud, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateCloudScenario(seed));
