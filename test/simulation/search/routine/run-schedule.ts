import { ROUTINE_EVENTS } from '../../../../src/simulation/invariants/alerts.ts';
import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { drawDataStory } from '../data/generate-schedule.ts';
import { drawStory } from '../generate-schedule.ts';
import { drawHostStory } from '../hosts/generate-schedule.ts';
import { runStory } from '../run-schedule.ts';
import { drawStackStory } from '../stacks/generate-schedule.ts';

const GENERATORS = [drawStory, drawHostStory, drawStackStory, drawDataStory];

/** Runs a schedule of another kind without its faults, so that any alert is noise. */
export function runSchedule(seed: number): Promise<ScenarioResult> {
  const scenario = (GENERATORS[seed % GENERATORS.length] ?? drawStory)(seed);
  return runStory({ ...scenario, events: scenario.events.filter(({ what }) => ROUTINE_EVENTS.includes(what.kind)) });
}
