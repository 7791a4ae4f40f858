import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawHostStory } from './generate-schedule.ts';

/** Runs a schedule of a cluster on servers that were there before skep, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawHostStory(seed));
