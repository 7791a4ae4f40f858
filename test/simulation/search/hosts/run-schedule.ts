import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { startsFromInit } from './draw-fleet.ts';
import { generateHostScenario } from './generate-schedule.ts';

/** Runs a schedule of a cluster on servers that were there before skep, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> =>
  checkScenario(generateHostScenario(seed, startsFromInit(seed)));
