import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawCloudStory } from './generate-schedule.ts';

/** Runs a schedule of a cluster on machines of a cloud, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawCloudStory(seed));
