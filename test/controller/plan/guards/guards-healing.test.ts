import { describe, it } from 'vitest';
import type { HealthMarker } from '../../../../src/model/health-marker.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import { aMember, aService, aTask, START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, silent, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aNode,
  aSituation,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Guards of healing, each seen to fail when it was taken out. */

const M1 = 'demo-managers-0001';
const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const M2 = 'demo-managers-0002';
const M3 = 'demo-managers-0003';
const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
const PROMOTED = { role: 'manager', manager: { leader: false, reachability: 'reachable' } } as const;
const promoted = withMember(three, W1, PROMOTED);
const ONLY_W1 = { constraints: [`node.hostname==${W1}`] } as const;
const NEVER = { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1m' }] };
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const without = (at: Situation, id: string): Situation => ({ ...at, machines: at.machines.filter((m) => m.id !== id) });
const unhealthyFor = (at: Situation, id: string, ms: number): Situation =>
  withRecord(at, {
    health: [
      ...at.record.health,
      { kind: 'bad', machine: id as MachineId, pool: id.split('-')[1] ?? '', at: START - ms },
    ],
  });
const MINUTES_6 = 6 * 60_000;
/** A fourth manager machine that joined and waits for its promotion. */
const withCandidate = (at: Situation): Situation => {
  const { machine, member } = aNode('managers', 9, { member: { role: 'worker', manager: null, ...JOINING } });
  return engineOf({ ...withMore(at, member), machines: [...at.machines, machine] }, machine.id, { isManager: false });
};
const STOPPED = { state: 'stopped', engine: null } as const;

/** A pool of the spec before is there still. */
const oldAndNew = aSituation({ managers: 1, web: 1, old: 1 }, { workers: { web: 1 } });
const surged = aSituation({ managers: 1, web: 3 }, { workers: { web: { count: 2, health: { maxUnhealthy: 0 } } } });
const steady = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
const two = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } });
const marker = (kind: HealthMarker['kind'], id: string, agoMs: number): HealthMarker => ({
  kind,
  machine: id as MachineId,
  pool: 'web',
  at: START - agoMs,
});
/** W1 was started three times within a minute and ended each time. It was made a minute after W2. */
const stillborn = (at: Situation, before: readonly HealthMarker[]): Situation =>
  withRecord(
    {
      ...withMachine(withMachine(at, W1, STOPPED), W2, { createdAt: START - 3_600_000 }),
      swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== W1) },
    },
    { health: [...before, ...[3, 2, 1].map((n) => marker('start', W1, n * 15_000))] },
  );
const startedThrice = (at: Situation, id: string): Situation =>
  withRecord(at, {
    health: [1, 2, 3].map((n) => ({
      kind: 'start',
      machine: id as MachineId,
      pool: id.split('-')[1] ?? '',
      at: START - n * 60_000,
    })),
  });
/** Its worker's machine was asked for 11 minutes ago, and is no member. */
const late = (at: Situation): Situation => ({
  ...withMachine(at, W1, { createdAt: START - 11 * 60_000 }),
  swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== W1) },
});
const neverAnswered = (at: Situation): Situation => withMachine(late(at), W1, { engine: null });

const HEALING: readonly Row[] = [
  {
    guard: 'a down node that its provider reports as unhealthy gets no grace period',
    at: withMember(withMachine(two, W1, { unhealthy: true, engine: null }), W1, { state: 'down' }),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'a ready node is left alone even if its provider reports it as unhealthy',
    at: withMachine(two, W1, { unhealthy: true }),
    steps: [],
  },
  { guard: '`unknown` members never count as unhealthy', at: withMember(three, W1, { state: 'unknown' }), steps: [] },
  {
    guard: 'a machine that could not be observed never counts as unhealthy',
    at: unhealthyFor(
      withMember(withMachine(three, W1, { state: 'unknown', engine: null }), W1, { state: 'down' }),
      W1,
      MINUTES_6,
    ),
    steps: [],
  },
  {
    guard: 'a locked machine is reported, never replaced',
    at: unhealthyFor(
      engineOf(withMember(three, W1, { state: 'down' }), W1, { swarm: 'locked', nodeId: null }),
      W1,
      MINUTES_6,
    ),
    steps: ['write-record'],
    held: 'Locked',
  },
  {
    guard: 'a down node gets the unhealthyAfter grace period',
    at: unhealthyFor(withMember(three, W1, { state: 'down' }), W1, 4 * 60_000),
    steps: [],
    waits: /replaced unless it recovers by/,
  },
  {
    guard: 'a node that is down for longer than unhealthyAfter is replaced',
    at: unhealthyFor(withMember(three, W1, { state: 'down' }), W1, MINUTES_6),
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard: 'S7: a node of an undeclared pool counts toward the health of its zone',
    at: {
      ...unhealthyFor(
        withMachine(withMember(oldAndNew, W1, { state: 'down' }), 'demo-old-0001', STOPPED),
        W1,
        MINUTES_6,
      ),
      machines: withMachine(oldAndNew, 'demo-old-0001', STOPPED).machines.map((m) => ({
        ...m,
        zone: m.pool === 'managers' ? 'a' : 'b',
      })),
    },
    never: 'remove-machine',
    held: 'Braked',
  },
  {
    guard: 'S3: while the swarm is unreachable, a stopped machine is started and nothing else is done',
    at: without(withMachine(three, M2, STOPPED), W1),
    look: silent,
    steps: ['write-record', 'start-machine'],
  },
  {
    guard: 'S2: a manager that is due for replacement stays while it is in Raft',
    at: unhealthyFor(withMember(three, M3, { ...UNREACHABLE, state: 'down' }), M3, MINUTES_6),
    never: 'remove-machine',
    steps: ['grow-pool', 'demote'],
  },
  {
    guard: 'S2: a manager that is due for replacement stays until another has replaced it',
    at: unhealthyFor(withMember(three, M3, { role: 'worker', manager: null, state: 'down' }), M3, MINUTES_6),
    never: 'remove-machine',
    waits: /has replaced it/,
  },
  {
    guard: 'S1: a manager whose machine is gone leaves Raft, regardless of the node list',
    at: without(three, M3),
    steps: ['grow-pool', 'demote'],
  },
  {
    guard: 'S1: no dead manager leaves Raft while too few others are reachable',
    at: without(withMachine(three, M2, STOPPED), M3),
    never: 'demote',
    waits: /too few managers/,
  },
  {
    guard: 'S2: no dead manager leaves Raft while another manager change is in progress',
    at: withMember(withCandidate(without(three, M3)), 'demo-managers-0009', { role: 'manager', state: 'ready' }),
    never: 'demote',
    waits: /change of the managers is in progress/,
  },
  {
    guard: 'S2: dead managers leave before new ones are promoted',
    at: withCandidate(without(three, M3)),
    never: 'promote',
    steps: ['demote'],
  },
  {
    guard: 'S1: no node is promoted while a peer is stopped, regardless of the node list',
    at: withMachine(withCandidate(withMember(three, M3, { role: 'worker', manager: null })), M2, STOPPED),
    never: 'promote',
  },
  {
    guard: 'S1: a Raft member that is missing from the node list holds every manager change',
    at: engineOf(withCandidate(without(three, M3)), M1, { peers: ['ghost' as NodeId] }),
    never: 'demote',
    held: 'MembershipUnsettled',
  },
  {
    guard: 'S8: a manager that skep does not manage is not demoted',
    at: withMore(three, aMember('laptop', { role: 'manager', ...UNREACHABLE, state: 'down' })),
    steps: [],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'S8: a member whose machine is rejoining is not removed',
    at: engineOf(withMember(three, W1, { state: 'down' }), W1, { swarm: 'pending', nodeId: null }),
    never: 'remove-member',
  },
  {
    guard: 'L1: a stuck join is abandoned when its manager died before listing the member',
    at: unhealthyFor(engineOf(late(three), W1, { swarm: 'pending' }), W1, MINUTES_6),
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard:
      'L1: with a surplus node, an unhealthy node was never covered by the circuit breaker, so its timer continues',
    at: unhealthyFor(engineOf(late(surged), W1, { swarm: 'pending' }), W1, MINUTES_6),
    steps: ['remove-machine'],
  },
  {
    guard: 'L1: a stuck join is abandoned when the node never appeared in the swarm',
    at: unhealthyFor(engineOf(late(three), W1, { swarm: 'pending', nodeId: null }), W1, MINUTES_6),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'L1: a CA rotation does not block the removal of the node that it waits for',
    at: {
      ...without(withMember(three, W1, { state: 'down' }), W1),
      swarm: { ...withMember(three, W1, { state: 'down' }).swarm, rootRotationInProgress: true },
    },
    steps: ['grow-pool', 'remove-member'],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'a stopped machine is not started a fourth time within ten minutes',
    at: startedThrice(withMember(withMachine(three, W1, STOPPED), W1, { state: 'down' }), W1),
    never: 'start-machine',
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard: 'S4: a node that just stopped is not removed before the swarm reports it as down',
    at: startedThrice(withMachine(three, W1, STOPPED), W1),
    never: 'remove-machine',
    waits: /not report .* as down yet/,
  },
  {
    guard: 'managers are started before workers',
    at: withMachine(withMachine(steady, M1, STOPPED), W1, STOPPED),
    look: { swarm: { ok: true, value: null } },
    steps: ['write-record', 'start-machine'],
    waits: /started after the managers/,
  },
  {
    guard: 'a machine that keeps stopping is restarted after ten minutes while the swarm is unreachable',
    at: startedThrice(withMachine(steady, M1, STOPPED), M1),
    look: silent,
    steps: [],
    waits: /started 3 times, next attempt at/,
  },
  {
    guard: 'nothing is replaced while the spec is missing',
    at: unhealthyFor(withMember(three, W1, { state: 'down' }), W1, MINUTES_6),
    declared: { kind: 'absent', absence: { firstMissedAt: 1, settled: false, settlesAt: null, suspicion: null } },
    steps: [],
  },
  {
    guard: 'S8: a member with skep.hold stays in the node list when its machine is gone',
    at: without(withMember(three, W1, { state: 'down', labels: { 'skep.pool': 'web', 'skep.hold': 'mine' } }), W1),
    steps: ['grow-pool'],
    held: 'Paused',
  },
  {
    guard: 'S8: a manager with skep.hold stays in Raft when its machine is gone',
    at: without(
      withMember(three, M2, {
        state: 'down',
        ...UNREACHABLE,
        labels: { 'skep.pool': 'managers', 'skep.hold': 'mine' },
      }),
      M2,
    ),
    never: 'demote',
    held: 'Paused',
  },
  {
    guard: 'a manually promoted worker is demoted without waiting for a maintenance window',
    at: withMember(
      aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 }, spec: { maintenance: NEVER } }),
      W1,
      PROMOTED,
    ),
    steps: ['demote'],
  },
  {
    guard: 'a manually promoted worker is demoted without a drain, regardless of its tasks',
    at: {
      ...promoted,
      swarm: { ...promoted.swarm, services: [aService('kept', ONLY_W1)], tasks: [aTask('kept', `n-${W1}`)] },
    },
    steps: ['demote'],
  },
  {
    guard: 'a manually promoted worker stays a manager while the spec is missing',
    at: withMember(three, W1, PROMOTED),
    declared: { kind: 'absent', absence: { firstMissedAt: 1, settled: false, settlesAt: null, suspicion: null } },
    steps: [],
  },
  {
    guard: 'S1: a responding manager is not removed from Raft for looking unhealthy',
    at: unhealthyFor(withMember(three, M2, { state: 'down' }), M2, MINUTES_6),
    steps: ['grow-pool'],
    waits: /has left the Raft cluster/,
  },
  {
    guard: 'an overdue machine may still join',
    at: neverAnswered(three),
    steps: ['write-record'],
    waits: /replaced unless it joins by/,
  },
  {
    guard: 'the startup timeout of a machine counts from its last start',
    at: withRecord(neverAnswered(three), {
      health: [{ kind: 'start', machine: W1 as MachineId, pool: 'web', at: START - 60_000 }],
    }),
    steps: [],
  },
  {
    guard: 'a member that joined and is `unknown` is not overdue',
    at: withMember(withMachine(three, W1, { createdAt: START - 11 * 60_000 }), W1, { ...JOINING, state: 'unknown' }),
    steps: [],
  },
  {
    guard: 'a node that is briefly down after its start causes no record write',
    at: withRecord(withMember(three, W1, { state: 'down' }), { health: [marker('start', W1, 10_000)] }),
    steps: [],
  },
  {
    guard: 'failed startups no longer count after a successful one',
    at: withRecord(neverAnswered(two), {
      health: [...['a', 'b', 'c'].map((id) => marker('startup', id, 1_200_000)), marker('bad', W1, 60_000)],
    }),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'a failed startup is recorded once',
    at: withRecord(neverAnswered(two), { health: [marker('startup', W1, 0), marker('bad', W1, 60_000)] }),
    steps: ['grow-pool', 'remove-machine'],
  },
  {
    guard: 'a machine that stops after every start counts as a failed startup',
    at: stillborn(two, []),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'S12: failed startups are limited to startupRetries',
    at: stillborn(
      two,
      ['a', 'b', 'c'].map((id) => marker('startup', id, 60_000)),
    ),
    steps: [],
    held: 'StartupFailed',
  },
  {
    guard: 'no member is removed by force before the swarm reports it as down',
    at: without(withMember(three, W1, { role: 'manager', state: 'ready' }), W1),
    never: 'remove-member',
  },
  {
    guard: 'L2: machines are created under the record revision that determines their names',
    at: withMember(without(withMachine(three, M2, STOPPED), W1), W1, {
      labels: { ...ADMITTED('web'), 'skep.hold': 'mine' },
    }),
    steps: ['write-record', 'start-machine'],
  },
  {
    guard: 'S3: a node that joined but was not promoted has no vote',
    at: without(without(withCandidate(three), M2), M3),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
];

describe('self-healing guards', () => {
  it.each(HEALING.map((row) => [row.guard, row] as const))('%s', (_, row) => checkRow(row));
});
