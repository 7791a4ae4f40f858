import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateStackScenario } from './generate-schedule.ts';

/** Runs a schedule of a cluster with compose stacks, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateStackScenario(seed));
