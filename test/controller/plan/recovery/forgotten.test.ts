import { expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import { aDesired } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../../../support/planner/worlds.ts';

const W2 = 'demo-web-0002';

it('a cloud machine that was removed from the node list leaves the swarm to rejoin, and no replacement is created', () => {
  const overrides = {
    managers: 1,
    workers: { web: 2 },
    spec: { provider: 'cloud', cloud: { program: 'paper' } },
  } as const;
  const at = aSituation({ managers: 1, web: 2 }, overrides);
  const machines = at.machines.map((machine) => {
    if (machine.id !== W2 || machine.engine === null) return machine;
    const engine = { ...machine.engine, swarm: 'pending', nodeId: 'gone' as NodeId } as const;
    return { ...machine, engine, isForgotten: true as const };
  });
  const members = at.swarm.members.filter(({ hostname }) => hostname !== W2);
  const observed = seen({ ...at, machines, swarm: { ...at.swarm, members } });
  const { batch } = planCluster({ kind: 'document', desired: aDesired(overrides) }, observed, FACTS);
  expect(batch.filter(({ kind }) => kind !== 'write-record')).toEqual([
    expect.objectContaining({ kind: 'leave', machine: W2 }),
  ]);
});
