import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { START } from '../../../support/planner/builders.ts';
import { outdatedIn } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, FACTS, type Situation, seen, withMember } from '../../../support/planner/worlds.ts';

const [OLD, NEW] = ['demo-managers-0001', 'demo-managers-0004'] as [MachineId, MachineId];
const OTHER = 'demo-managers-0002' as MachineId;
const rollout = { startedAt: START, state: 'moving', since: START, weak: [] } as const;
const four = aSituation({ managers: 4 }, { managers: 3 }, { rollout });

/** One of four managers is outdated, and the newest was changed so long ago. */
function replacing(outdated: MachineId, agoMs: number): Situation {
  const at = outdatedIn(four, outdated);
  return withMember(at, NEW, { changedAt: START - agoMs });
}
const demoted = (at: Situation, facts = FACTS) =>
  planCluster(at.declared, seen(at), facts).batch.flatMap((step) => (step.kind === 'demote' ? step.hostname : []));

describe('the demotion of the leader', () => {
  it.each([1_000, 9_999, -3_000])('waits for a manager that joined %i ms ago, and reports the wait', (agoMs) => {
    const at = replacing(OLD, agoMs);
    expect(demoted(at)).toEqual([]);
    expect(planCluster(at.declared, seen(at), FACTS).waits.map(({ what }) => what)).toContain(
      `${NEW} catches up with the Raft log before leadership is transferred`,
    );
  });

  it.each([10_000, -3_600_000])('proceeds when the manager joined %i ms ago by the swarm clock', (agoMs) => {
    expect(demoted(replacing(OLD, agoMs))).toEqual([OLD]);
  });

  it('is the only demotion that waits', () => {
    expect(demoted(replacing(OTHER, 1_000))).toEqual([OTHER]);
  });

  it('does not wait in a forecast', () => {
    expect(demoted(replacing(OLD, 1_000), { ...FACTS, isForecast: true })).toEqual([OLD]);
  });
});
