import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { withRecord } from '../../../support/planner/guard-rows.ts';
import { aSituation, FACTS, type Situation, seen } from '../../../support/planner/worlds.ts';

const [M1, M2] = ['demo-managers-0001' as MachineId, 'demo-managers-0002' as MachineId];
const three = aSituation({ managers: 3 }, { managers: 3 });
const noSwarm = { swarm: { ok: true, value: null } } as const;

/** No swarm is known, and no machine has one. */
const unborn = (founder: MachineId, over: Partial<ClusterRecord> = {}): Situation => ({
  ...withRecord(three, { swarmId: null, firstReadyAt: null, founder, ...over }),
  machines: three.machines.map((machine) => ({
    ...machine,
    engine: machine.engine && { ...machine.engine, swarm: 'inactive', nodeId: null, isManager: false },
  })),
});
const batch = (at: Situation, look = {}) => planCluster(at.declared, seen(at, look), FACTS).batch;
const recordOf = (at: Situation, look = {}) => batch(at, look).find((step) => step.kind === 'write-record')?.next;

describe("the record's list of managers that were lost while creating the swarm", () => {
  it('gains an entry for each lost manager', () => {
    const gone = 'demo-managers-0009' as MachineId;
    expect(recordOf(unborn(gone), noSwarm)).toMatchObject({ founder: M1, givenUp: [gone] });
    const again = unborn(gone, { givenUp: ['demo-managers-0008'] });
    expect(recordOf(again, noSwarm)).toMatchObject({ founder: M1, givenUp: ['demo-managers-0008', gone] });
  });

  it('is passed to the step that initializes the swarm', () => {
    expect(batch(unborn(M2, { givenUp: ['s-old'] }), noSwarm)[0]).toMatchObject({
      kind: 'init-swarm',
      machine: M2,
      options: { givenUp: ['s-old'] },
    });
    expect(batch(unborn(M2), noSwarm)[0]).toMatchObject({ kind: 'init-swarm' });
    expect(batch(unborn(M2), noSwarm)[0]).not.toHaveProperty('options.givenUp');
  });

  it('is cleared once the record has a swarm ID', () => {
    const next = recordOf(withRecord(three, { swarmId: null, givenUp: ['s-old' as SwarmId] }));
    expect(next?.swarmId).toBe(three.swarm.id);
    expect(next).not.toHaveProperty('givenUp');
  });

  it('omits a manager that still exists, or whose swarm is already recorded', () => {
    expect(recordOf(unborn(M1), noSwarm) ?? {}).not.toHaveProperty('givenUp');
    expect(recordOf(withRecord(three, { founder: 'demo-managers-0009' as MachineId })) ?? {}).not.toHaveProperty(
      'givenUp',
    );
  });
});
