import { ROUTINE_EVENTS } from '../../../../src/simulation/invariants/alerts.ts';
import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { generateDataScenario } from '../data/generate-schedule.ts';
import { generateScenario } from '../generate-schedule.ts';
import { generateHostScenario } from '../hosts/generate-schedule.ts';
import { checkScenario } from '../run-schedule.ts';
import { generateStackScenario } from '../stacks/generate-schedule.ts';

const GENERATORS = [generateScenario, generateHostScenario, generateStackScenario, generateDataScenario];

/** Runs a schedule of another kind without its faults, so that any alert is noise. */
export function runSchedule(seed: number): Promise<ScenarioResult> {
  const scenario = (GENERATORS[seed % GENERATORS.length] ?? generateScenario)(seed);
  return checkScenario({
    ...scenario,
    events: scenario.events.filter(({ what }) => ROUTINE_EVENTS.includes(what.kind)),
  });
}
