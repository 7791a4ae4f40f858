import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawAwsStory } from './generate-schedule.ts';

/** Runs a schedule of a cluster in Auto Scaling groups, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawAwsStory(seed));
