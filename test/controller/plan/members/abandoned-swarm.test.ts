import { describe, expect, it } from 'vitest';
import { planMembers } from '../../../../src/controller/plan/members/members.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import { START } from '../../../support/planner/builders.ts';
import { engineOf, silent, withRecord } from '../../../support/planner/guard-rows.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, type Situation, withMachine } from '../../../support/planner/worlds.ts';

const [M1, FOUNDER] = ['demo-managers-0001', 'demo-managers-0002' as MachineId];
const [W1, W2] = ['demo-web-0001', 'demo-web-0002'];
const LEFT = { swarm: 'inactive', nodeId: null, isManager: false } as const;

/** Every machine except W1 has left the abandoned swarm. */
const abandoned = [M1, FOUNDER, W2].reduce(
  (at, id) => engineOf(at, id, LEFT),
  aSituation({ managers: 2, web: 2 }, { workers: { web: 2 } }, { swarmId: null, recoveredAt: START, founder: FOUNDER }),
);

/** The machines that are told to leave while no swarm responds. */
function leavesIn(at: Situation): readonly string[] {
  const situation = plannersView(at, { swarm: null, swarmProblem: silent.swarm.problem });
  return planMembers(situation, [], null, new Map()).steps.flatMap((s) => (s.kind === 'leave' ? s.machine : []));
}

describe('a worker that is still in an abandoned swarm', () => {
  it('leaves it once the founder can initialize a new swarm', () => {
    expect(leavesIn(abandoned)).toEqual([W1]);
  });

  it('leaves it while another worker is unreachable', () => {
    expect(leavesIn(withMachine(abandoned, W2, { engine: null }))).toEqual([W1]);
  });

  const { recoveredAt: _, ...neverAbandoned } = abandoned.record;
  it.each<[string, Situation]>([
    ['a new swarm is recorded', withRecord(abandoned, { swarmId: 'swarm2' as SwarmId })],
    ['no swarm was abandoned', { ...abandoned, record: neverAbandoned }],
    ['no founder is chosen', withRecord(abandoned, { founder: null })],
    ['the founder is unreachable', withMachine(abandoned, FOUNDER, { engine: null })],
    ['the founder is initializing a swarm', engineOf(abandoned, FOUNDER, { swarm: 'pending' })],
    ['another machine is a manager', engineOf(abandoned, M1, { swarm: 'active', isManager: true })],
  ])('keeps running its tasks when %s', (_when, at) => expect(leavesIn(at)).toEqual([]));
});
