import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawDataStory } from './generate-schedule.ts';

/** Runs a schedule of services with data, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawDataStory(seed));
