import { runScenario as runSimulated, type ScenarioResult } from '../../../src/simulation/run-schedule.ts';
import type { Scenario } from '../../../src/simulation/scenario.ts';
import type { PlannerFunction } from '../../../src/simulation/simulation.ts';
import { REPLACED_RULES } from './edits/oracle.ts';
import { generateScenario } from './generate-schedule.ts';
import { createPeople } from './operators/operators.ts';

/** Runs the schedule of a seed. */
export const runSchedule = (seed: number): Promise<ScenarioResult> => checkScenario(generateScenario(seed));

/**
 * Runs a story with the people around its clusters.
 * @param plan the planner, e.g. one with a planted mistake
 */
export async function checkScenario(story: Scenario, plan?: PlannerFunction): Promise<ScenarioResult> {
  let people: ReturnType<typeof createPeople> | undefined;
  const ran = await runSimulated(story, plan, undefined, (stage) => {
    people = createPeople(stage);
    return people;
  });
  const hasOracle = story.hasRollbacks || story.events.some(({ what }) => what.kind === 'commit');
  const broken = ran.broken.filter(({ invariant }) => !hasOracle || !REPLACED_RULES.includes(invariant));
  return { ...ran, broken: [...broken, ...(people?.judge(ran.trace) ?? [])] };
}
