import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import { aDesired, aMember, aService, aTask, START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, silent, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

const M1 = 'demo-managers-0001';
const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const one = aSituation({ managers: 1, web: 2 }, { workers: { web: 1 } });
const steady = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
/** Web is to go; its one node is W1. */
const leaving = aSituation({ managers: 1, web: 1 }, { workers: { web: 0 } });
const drained = withMember(leaving, W1, draining('web'));
const busy = (at: Situation, member = `n-${W1}`): Situation => ({
  ...at,
  swarm: { ...at.swarm, services: [aService('hello')], tasks: [aTask('hello', member)] },
});
const stoppingGlobal = (at: Situation): Situation => ({
  ...at,
  swarm: {
    ...at.swarm,
    services: [aService('proxy', { mode: 'global', replicas: null })],
    tasks: [{ ...aTask('proxy', `n-${W1}`), desired: 'shutdown' }],
  },
});
const busyData = (at: Situation, id: string): Situation => {
  const { swarm } = busy(at, `n-${id}`);
  return { ...at, swarm: { ...swarm, services: [aService('hello', { localData: ['pg'] })] } };
};
const unborn = (at: Situation): Situation => {
  const fresh = withRecord(at, { swarmId: null, firstReadyAt: null, founder: M1 as MachineId });
  return fresh.machines.reduce(
    (s, m) => engineOf(s, m.id, { swarm: 'inactive', nodeId: null, isManager: false }),
    fresh,
  );
};
const noSwarm = { swarm: { ok: true, value: null } } as const;
const force = aSituation(
  { managers: 1, web: 1 },
  { workers: { web: { count: 0, rollout: { onDrainTimeout: 'Force' } } } },
);
const GONE: Declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null },
};
const confirm = { id: 'c', kind: 'confirm', by: 'ann', at: START - 10, reason: null, until: null } as const;
const paused = aDesired({ workers: { web: 1 }, spec: { paused: true } });
const PROMISING = withMember(aSituation({ managers: 3 }, { managers: 3 }), 'demo-managers-0003', {
  role: 'worker',
  manager: null,
  ...JOINING,
});

/** Of a member that skep leaves alone. */
const HELD = { ...ADMITTED('web'), 'skep.hold': 'mine' };

const ROWS: readonly Row[] = [
  { guard: 'S4: a node is drained before it is removed', at: one, never: 'remove-machine', steps: ['set-node'] },
  {
    guard: 'S4: a drain is incomplete while tasks run on the node',
    at: busy(drained),
    never: 'remove-machine',
    waits: /tasks of hello/,
  },
  {
    guard: 'S4: a drain is incomplete while the task of a global service stops',
    at: stoppingGlobal(drained),
    never: 'remove-machine',
    waits: /tasks of proxy/,
  },
  {
    guard: 'S4: a drain is incomplete while a service has fewer tasks than before',
    at: {
      ...withMember(leaving, W1, draining('web', 1_000, 'service-hello:1')),
      swarm: {
        ...withMember(leaving, W1, draining('web', 1_000, 'service-hello:1')).swarm,
        services: [aService('hello')],
      },
    },
    never: 'remove-machine',
    waits: /0 of 1/,
  },
  {
    guard: 'S4: under Pause a drain that timed out is held',
    at: busy(withMember(leaving, W1, draining('web', 16 * 60_000))),
    never: 'remove-machine',
    held: 'DrainTimedOut',
  },
  {
    guard: 'S4: an invalid start time does not complete a drain under Force',
    at: busy(
      withMember(force, W1, { ...draining('web'), labels: { ...draining('web').labels, 'skep.since': 'yesterday' } }),
    ),
    never: 'remove-machine',
  },
  {
    guard: 'S4: a member that lost its label is not treated as never admitted',
    at: busy(withMember(leaving, W1, { labels: {} })),
    never: 'remove-machine',
    steps: ['set-node'],
  },
  {
    guard: 'S4: task counts are not recorded while the swarm does not know its members',
    at: withMember(busy(leaving), M1, { state: 'unknown' }),
    never: 'set-node',
    waits: /does not list all its nodes/,
  },
  {
    guard: 'a node without tasks is still drained, and no service loses tasks',
    at: withMember(leaving, M1, { state: 'unknown' }),
    steps: ['set-node'],
  },
  {
    guard: 'managed members whose machines are gone do not delay a drain',
    at: withMore(leaving, aMember('n-gone', { hostname: 'demo-web-gone', state: 'unknown', labels: HELD })),
    steps: ['set-node'],
  },
  {
    guard: 'S6: no node is removed whose machine could not be observed',
    at: withMachine(drained, W1, { state: 'unknown', engine: null }),
    never: 'remove-machine',
    waits: /could not be observed/,
  },
  {
    guard: 'S6: no live node is removed whose engine is unreachable',
    at: withMachine(drained, W1, { engine: null }),
    never: 'remove-machine',
    waits: /engine of .* is unreachable/,
  },
  {
    guard: 'S6: an unreachable machine may be either of two members with its name',
    at: withMore(withMachine(leaving, W1, { engine: null }), aMember('twin', { hostname: W1 })),
    never: 'remove-machine',
    waits: /engine of .* is unreachable/,
  },
  {
    guard: 'S6: nothing is removed while the swarm is unreachable',
    at: drained,
    look: silent,
    never: 'remove-machine',
  },
  {
    guard: 'S13: a node with local data is held',
    at: busyData(leaving, W1),
    never: 'set-node',
    held: 'LocalDataHeld',
  },
  ...[W1, 'demo-web-0002'].map(
    (held): Row => ({
      guard: `a node without protected data is removed instead of ${held}`,
      at: busyData(aSituation({ managers: 1, web: 2 }, { workers: { web: 1 } }), held),
      steps: ['set-node'],
    }),
  ),
  {
    guard: 'S2: a manually promoted worker is not removed',
    at: withMember(drained, W1, {
      ...draining('web'),
      role: 'manager',
      manager: { leader: false, reachability: 'reachable' },
    }),
    never: 'remove-machine',
    waits: /has left the Raft cluster/,
  },
  {
    guard: 'S2: a manager that is being demoted is still in Raft',
    at: withMember(drained, W1, { ...draining('web'), manager: { leader: false, reachability: 'reachable' } }),
    never: 'remove-machine',
    waits: /has left the Raft cluster/,
  },
  {
    guard: 'S2: a machine that left is not removed while its member is still in Raft',
    at: engineOf(
      withMember(leaving, W1, { state: 'down', manager: { leader: false, reachability: 'unreachable' } }),
      W1,
      { swarm: 'inactive', nodeId: null },
    ),
    never: 'remove-machine',
    held: 'MembershipUnsettled',
  },
  {
    guard: 'S1: no promotion while a peer is unreachable',
    at: withMember(
      withMember(aSituation({ managers: 5 }, { managers: 5 }), 'demo-managers-0005', {
        role: 'worker',
        manager: null,
        ...JOINING,
      }),
      'demo-managers-0004',
      { manager: { leader: false, reachability: 'unreachable' } },
    ),
    never: 'promote',
    waits: /reachable manager/,
  },
  {
    guard: 'S1: no promotion while another is in flight',
    at: withMember(PROMISING, 'demo-managers-0002', { manager: null }),
    never: 'promote',
  },
  {
    guard: 'S1: a demoted node is not promoted again',
    at: withMember(aSituation({ managers: 3 }, { managers: 3 }), 'demo-managers-0003', {
      role: 'worker',
      manager: null,
    }),
    never: 'promote',
    steps: ['grow-pool'],
    waits: /another manager has replaced it/,
  },
  {
    guard: 'S3: no swarm is initialized when the record names one',
    at: withRecord(unborn(steady), { swarmId: 'swarm1' as SwarmId }),
    look: noSwarm,
    never: 'init-swarm',
    held: 'SwarmUnreachable',
  },
  {
    guard: 'S3: no swarm is initialized while a machine is in one',
    at: engineOf(unborn(steady), W1, { swarm: 'active' }),
    look: noSwarm,
    never: 'init-swarm',
  },
  {
    guard: 'S3: no swarm is initialized while a stopped machine may hold one',
    at: withMachine(unborn(steady), W1, { state: 'stopped', engine: null }),
    look: noSwarm,
    never: 'init-swarm',
    steps: ['write-record', 'start-machine'],
  },
  {
    guard: 'S3: only the founder initializes the swarm',
    at: withRecord(unborn(aSituation({ managers: 3 }, { managers: 3 })), {
      founder: 'demo-managers-0002' as MachineId,
    }),
    look: noSwarm,
    steps: ['init-swarm'],
  },
  {
    guard: 'S3: no node joins before the record names the swarm',
    at: engineOf(withRecord(steady, { swarmId: null, founder: M1 as MachineId }), W1, {
      swarm: 'inactive',
      nodeId: null,
    }),
    never: 'join',
    steps: ['write-record'],
  },
  {
    guard: 'S3: nothing is changed in a swarm that skep does not manage',
    at: withRecord(one, { swarmId: 'other' as SwarmId }),
    steps: [],
    held: 'IdentityConflict',
  },
  {
    guard: 'S8: an unmanaged member is not removed',
    at: withMore(steady, aMember('laptop', { state: 'down' })),
    steps: [],
  },
  {
    guard: 'S8: a member is not removed while its machine cannot report its node ID',
    at: withMore(
      withMachine(steady, W1, { state: 'stopped', engine: null }),
      aMember('twin', { hostname: W1, state: 'down', labels: draining('web').labels }),
    ),
    never: 'remove-member',
  },
  {
    guard: 'S8: a manual drain is preserved at admission',
    at: withMember(steady, W1, { labels: {}, availability: 'drain' }),
    steps: ['write-record', 'set-node'],
  },
  {
    guard: 'a node with skep.hold is not touched',
    at: withMember(one, W2, { ...draining('web'), labels: { ...draining('web').labels, 'skep.hold': 'mine' } }),
    never: 'remove-machine',
    held: 'Paused',
  },
  {
    guard: 'S9: the Confirm policy waits for an operator',
    at: aSituation({ managers: 1 }, { spec: { deletionPolicy: 'Confirm' } }),
    declared: GONE,
    steps: [],
    held: 'DeletionHeld',
  },
  {
    guard: 'S9: an existing spec voids older confirmations, even during a pause',
    at: withRecord(steady, { intents: [confirm], spec: paused.spec, specHash: paused.specHash }),
    declared: { kind: 'document', desired: paused },
    steps: ['write-record'],
    held: 'Paused',
  },
  {
    guard: 'S9: a conflict voids older confirmations',
    at: withRecord(steady, { intents: [confirm] }),
    declared: { kind: 'conflict', places: [] },
    steps: ['write-record'],
    held: 'NameConflict',
  },
  {
    guard: 'S9: a pause in the last accepted spec outlives that spec',
    at: withRecord(steady, { spec: paused.spec, specHash: paused.specHash }),
    declared: GONE,
    steps: [],
    held: 'Paused',
  },
  {
    guard: 'S9: a declared pause is accepted on the record',
    at: steady,
    declared: { kind: 'document', desired: paused },
    steps: ['write-record'],
    held: 'Paused',
  },
  {
    guard: 'S9: nothing is scaled down while the spec is missing',
    at: one,
    declared: { kind: 'absent', absence: { ...GONE.absence, settled: false } },
    never: 'set-node',
    waits: /its spec file is missing/,
  },
  {
    guard: 'S1: surplus managers leave one at a time, the leader last',
    at: aSituation({ managers: 3 }, { managers: 1 }),
    steps: ['demote'],
    never: 'remove-machine',
  },
  {
    guard: 'a machine that is due for removal is not started first',
    at: withMachine(withMember(leaving, W1, { hostname: 'x' }), W1, {
      state: 'stopped',
      neverStarted: true,
      engine: null,
    }),
    never: 'start-machine',
  },
  {
    guard: 'L1: an engine in an error state is not ignored, and its grace period runs',
    at: engineOf(withRecord(steady, {}), W1, { swarm: 'error', nodeId: null }),
    steps: ['write-record'],
    waits: /its engine reports/,
  },
  {
    guard: 'S10: a record of a later term is only observed',
    at: withRecord(one, { term: 2 }),
    steps: [],
    held: 'NewerWriter',
  },
];

describe('planner guards', () => {
  it.each(ROWS.map((row) => [row.guard, row] as const))('%s', (_, row) => checkRow(row));

  it('preserve a manual drain when the node is labeled', () => {
    const at = withMember(steady, W1, { labels: {}, availability: 'drain' });
    expect(planCluster(at.declared, seen(at), FACTS).batch[1]).toMatchObject({ availability: 'drain' });
  });

  it('initialize the swarm on the founder, regardless of its position in the list', () => {
    const at = withRecord(unborn(aSituation({ managers: 3 }, { managers: 3 })), {
      founder: 'demo-managers-0002' as MachineId,
    });
    expect(planCluster(at.declared, seen(at, noSwarm), FACTS).batch[0]).toMatchObject({
      machine: 'demo-managers-0002',
    });
  });
});
