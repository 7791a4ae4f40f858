import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Leaving } from '../../../../src/model/swarm/leaving.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, silent, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  aNode,
  aSituation,
  draining,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Guards of nodes whose provider says that it takes them away, each seen to fail when it was taken out. */

const M1 = 'demo-managers-0001';
const M2 = 'demo-managers-0002';
const M3 = 'demo-managers-0003';
const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const TERMINATING: Leaving = { cause: 'terminating', at: null };
const SPOT: Leaving = { cause: 'spot', at: START + 120_000 };
const REBALANCE: Leaving = { cause: 'rebalance', at: START };

const told = (at: Situation, id: string, leaving: Leaving): Situation => withMachine(at, id, { leaving });
const two = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } });
/** The one that comes for the first is there. */
const replaced = aSituation({ managers: 1, web: 3 }, { workers: { web: 2 } });
const three = aSituation({ managers: 3 }, { managers: 3 });
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const candidate = aNode('managers', 9, { member: { role: 'worker', manager: null, ...JOINING } });
const withCandidate = (at: Situation): Situation => {
  const { machine, member } = candidate;
  return engineOf({ ...withMore(at, member), machines: [...at.machines, machine] }, machine.id, { isManager: false });
};
const four = aSituation({ managers: 4 }, { managers: 3 });
const withData = (at: Situation, on: string): Situation => ({
  ...at,
  swarm: { ...at.swarm, services: [aService('db', { localData: ['data'] })], tasks: [aTask('db', `n-${on}`)] },
});
const sixMinutesBad = (at: Situation, id: string): Situation =>
  withRecord(at, {
    health: [{ kind: 'bad', machine: id as MachineId, pool: id.split('-')[1] ?? '', at: START - 360_000 }],
  });
const strict = aSituation({ managers: 1, web: 2 }, { workers: { web: { count: 2, health: { maxUnhealthy: 0 } } } });
const spare = aSituation({ managers: 1, web: 2 }, { workers: { web: { count: 2, rollout: { maxUnavailable: 1 } } } });

const MISSING: Declared = {
  kind: 'absent',
  absence: { settled: false, settlesAt: START + 30_000, suspicion: null, firstMissedAt: START },
};

const WORKERS: readonly Row[] = [
  {
    guard: 'a terminating worker gets a replacement, and stays in service until that is available',
    at: told(two, W1, TERMINATING),
    steps: ['grow-pool'],
    waits: /demo-web-0001: its provider is terminating it; it is drained once other nodes of web can take over/,
  },
  {
    guard: 'a terminating worker is drained once others are available',
    at: told(replaced, W1, TERMINATING),
    steps: ['set-node'],
  },
  {
    guard: 'a worker at risk of being reclaimed is drained once others are available',
    at: told(replaced, W1, REBALANCE),
    steps: ['set-node'],
  },
  {
    guard: 'S5: nodes that leave together respect maxUnavailable',
    at: told(told(spare, W1, TERMINATING), W2, TERMINATING),
    steps: ['grow-pool', 'set-node'],
  },
  {
    guard: 'S5: a member that is unknown after a leader change may be in service',
    at: withMember(told(replaced, W1, TERMINATING), W2, { state: 'unknown' }),
    never: 'set-node',
  },
  {
    guard: 'S5: a terminating node that is unknown is not considered idle',
    at: withMember(told(two, W1, TERMINATING), W1, { state: 'unknown' }),
    never: 'set-node',
  },
  {
    guard: 'a spot interruption drains the node immediately',
    at: told(two, W1, SPOT),
    steps: ['grow-pool', 'set-node'],
  },
  {
    guard: 'local data does not delay the drain for a spot interruption',
    at: withData(told(replaced, W1, SPOT), W1),
    steps: ['set-node'],
  },
  {
    guard: 'S13: skep does not terminate the node itself',
    at: withMember(told(replaced, W1, SPOT), W1, draining('web')),
    steps: [],
    waits: /is drained, and its provider will reclaim it at/,
  },
  {
    guard: 'S13: local data is reported and holds the drain of a terminating node',
    at: withData(told(replaced, W1, TERMINATING), W1),
    steps: [],
    held: 'LocalDataHeld',
  },
  {
    guard: 'a node is released when its drain is complete',
    at: withMember(told(replaced, W1, TERMINATING), W1, draining('web')),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'a down node is released immediately, bypassing the circuit breaker, because its agent is dead',
    at: withMember(told(strict, W1, TERMINATING), W1, { state: 'down' }),
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard: 'a manually drained node is out of service and does not wait for a replacement',
    at: withMember(told(two, W1, TERMINATING), W1, { availability: 'drain' }),
    steps: ['grow-pool', 'set-node'],
  },
  {
    guard: 'a node that has not joined yet no longer joins',
    at: engineOf(
      {
        ...told(two, W1, TERMINATING),
        swarm: { ...two.swarm, members: two.swarm.members.filter((m) => m.hostname !== W1) },
      },
      W1,
      { swarm: 'inactive', nodeId: null },
    ),
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard: 'nothing is removed while the spec is missing',
    at: told(replaced, W1, TERMINATING),
    declared: MISSING,
    steps: [],
  },
  {
    guard: 'no node is removed while the swarm is unreachable',
    at: told(replaced, W1, TERMINATING),
    look: silent,
    steps: [],
  },
  {
    guard: 'an operator can hold the node',
    at: withMember(told(replaced, W1, TERMINATING), W1, {
      labels: { ...aNode('web', 1).member.labels, 'skep.hold': 'mine' },
    }),
    never: 'set-node',
    held: 'Paused',
  },
];

const MANAGERS: readonly Row[] = [
  {
    guard: 'a manager stays in Raft while its replacement is created',
    at: told(three, M2, SPOT),
    steps: ['grow-pool'],
  },
  {
    guard: 'the replacement is promoted first',
    at: told(withCandidate(three), M2, TERMINATING),
    steps: ['promote'],
  },
  {
    guard: 'the manager is not removed while the spec is missing',
    at: told(four, M2, TERMINATING),
    declared: MISSING,
    never: 'demote',
  },
  {
    guard: 'the manager leaves Raft once its replacement is promoted',
    at: told(four, M2, TERMINATING),
    steps: ['demote'],
  },
  {
    guard: 'the manager leaves Raft before its drain, even during a spot interruption',
    at: told(four, M2, SPOT),
    steps: ['demote'],
  },
  {
    guard: 'an interrupted manager is drained immediately once it has left Raft',
    at: withMember(told(four, M2, SPOT), M2, { role: 'worker', manager: null }),
    steps: ['set-node'],
  },
  {
    guard: 'S1: the manager is not demoted while another is unreachable',
    at: withMember(told(four, M2, TERMINATING), M3, UNREACHABLE),
    never: 'demote',
  },
  {
    guard: 'S1: a termination notice does not make an unreachable manager count as dead',
    at: withMember(told(three, M2, TERMINATING), M2, UNREACHABLE),
    never: 'demote',
  },
  {
    guard: 'the manager counts as dead after it has been unreachable for long enough',
    at: sixMinutesBad(withMember(told(three, M2, TERMINATING), M2, UNREACHABLE), M2),
    steps: ['grow-pool', 'demote'],
  },
  {
    guard: 'a stopped manager counts as dead, and is not restarted',
    at: withMember(withMachine(three, M2, { leaving: TERMINATING, state: 'stopped', engine: null }), M2, UNREACHABLE),
    steps: ['grow-pool', 'demote'],
  },
  {
    guard: 'a stopped manager is restarted when the swarm is unreachable without it',
    at: withMachine(three, M2, { leaving: TERMINATING, state: 'stopped', engine: null }),
    look: silent,
    steps: ['write-record', 'start-machine'],
  },
];

describe('a node that its provider is reclaiming', () => {
  it.each(WORKERS)('guard: $guard', checkRow);
});

describe('a manager that its provider is reclaiming', () => {
  it.each(MANAGERS)('guard: $guard', checkRow);

  it('is absent at the end of the forecast', () => {
    const at = told(told(three, M1, TERMINATING), M2, TERMINATING);
    const forecast = makeForecast(at.declared, seen(at), FACTS);
    const kinds = forecast.batches.flat().map(({ kind }) => kind);
    expect(forecast.isCut).toBe(false);
    expect(kinds.filter((kind) => kind === 'demote')).toHaveLength(2);
    expect(kinds.filter((kind) => kind === 'remove-machine')).toHaveLength(2);
    expect(planCluster(at.declared, seen(at), FACTS).asDeclared).toBe(false);
  });
});
