import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawStackStory } from './generate-schedule.ts';

/** Runs a schedule of a cluster with compose stacks, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawStackStory(seed));
