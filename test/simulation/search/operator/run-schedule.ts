import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawOperatorStory } from './generate-schedule.ts';

/** Runs a schedule in which somebody does what skep says, from its seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => runStory(drawOperatorStory(seed));
