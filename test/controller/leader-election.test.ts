import { describe, expect, it } from 'vitest';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import { countNodes } from '../../src/controller/status/nodes-status.ts';
import type { Member } from '../../src/model/swarm/swarm-view.ts';
import { aMember, anInfrastructure, aService, aSwarm, aTask } from '../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../support/planner/worlds.ts';

describe('a Raft leader election', () => {
  it.each([
    ['active', []],
    ['inactive', ['QuorumLost']],
  ] as const)(
    'after the only manager was replaced, with the old one %s as a non-manager, holds: %j',
    (swarm, holds) => {
      const at = aSituation({ managers: 2, web: 2 }, { managers: 1, workers: { web: 2 } });
      const machines = at.machines.map((machine, index) =>
        index === 0 && machine.engine
          ? { ...machine, engine: { ...machine.engine, swarm, isManager: false } }
          : machine,
      );
      const noLeader = { ok: false, problem: { kind: 'no-leader', detail: 'no leader' } } as const;
      const plan = planCluster(at.declared, seen({ ...at, machines }, { swarm: noLeader }), FACTS);
      expect(plan.holds.map(({ reason }) => reason)).toEqual(holds);
    },
  );

  it('does not make the services of nodes without a heartbeat look down', () => {
    const down = (state: Member['state']) => {
      const swarm = aSwarm({
        members: [aMember('w1', { state })],
        services: [aService('web', { replicas: 1 })],
        tasks: [aTask('web', 'w1')],
      });
      return countNodes(null, anInfrastructure([]), swarm, null).servicesBelowStrength.map(({ name }) => name);
    };
    expect([down('ready'), down('unknown'), down('down')]).toEqual([[], [], ['web']]);
  });
});
