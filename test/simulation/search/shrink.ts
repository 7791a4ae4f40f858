import type { Scenario, TimedEvent } from '../../../src/simulation/scenario.ts';
import type { PlannerFunction } from '../../../src/simulation/simulation.ts';
import type { Violation } from '../../../src/simulation/trace.ts';
import { checkScenario } from './run-schedule.ts';

/** How many runs one shrinking may take. Each takes some hundred ms. Our choice. */
const MAX_LIVES = 400;

/**
 * Returns the shortest story found that still breaks the same invariant. It leaves out halves of the events, then
 * quarters, down to single ones (delta debugging). Then it lets the quiet time begin as early as possible.
 */
export async function shrink(story: Scenario, broken: Violation, plan?: PlannerFunction): Promise<Scenario> {
  let lives = 0;
  async function stillFails(candidate: Scenario): Promise<boolean> {
    lives += 1;
    if (lives > MAX_LIVES) return false;
    const ran = await checkScenario(candidate, plan);
    return ran.broken.some(({ invariant }) => invariant === broken.invariant);
  }
  const events = await fewest(story.events, (kept) => stillFails({ ...story, events: kept }));
  const last = events.at(-1)?.at ?? 0;
  for (const quietAt of [last, last + 60_000]) {
    const shorter = { ...story, events, quietAt };
    if (quietAt < story.quietAt && (await stillFails(shorter))) return shorter;
  }
  return { ...story, events };
}

/** A selection in which every event is needed. */
async function fewest(
  all: readonly TimedEvent[],
  stillFails: (kept: readonly TimedEvent[]) => Promise<boolean>,
): Promise<readonly TimedEvent[]> {
  let kept = all;
  for (let size = Math.ceil(kept.length / 2); size >= 1 && kept.length > 0;) {
    const before = kept.length;
    for (let from = 0; from < kept.length;) {
      const without = [...kept.slice(0, from), ...kept.slice(from + size)];
      if (await stillFails(without)) kept = without;
      else from += size;
    }
    if (size === 1 && kept.length === before) break;
    size = size === 1 ? 1 : Math.ceil(size / 2);
  }
  return kept;
}
