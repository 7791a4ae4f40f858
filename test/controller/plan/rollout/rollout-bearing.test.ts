import { describe, expect, it } from 'vitest';
import {
  isCanaryNewest,
  isReplacementInProgress,
  sparesIn,
} from '../../../../src/controller/plan/rollout/in-progress.ts';
import { rolloutHealthOf, underReplicatedServices } from '../../../../src/controller/plan/rollout/pace.ts';
import { nextPoolOf } from '../../../../src/controller/plan/rollout/rollout.ts';
import type { ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, anInfrastructure, aService, aSwarm, aTask, START } from '../../../support/planner/builders.ts';
import { withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import { outdatedIn, poolIn, poolsIn } from '../../../support/planner/rollout-worlds.ts';
import {
  aSituation,
  draining,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** What a rollout goes by, each looked at alone. */

const [M1, M2, M3] = ['demo-managers-0001', 'demo-managers-0002', 'demo-managers-0003'];
const [W1, W2, W3, W4] = ['demo-web-0001', 'demo-web-0002', 'demo-web-0003', 'demo-web-0004'];
const DOWN = { state: 'down' } as const;
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const POOLS = { managers: 3, workers: { web: 3, db: 1 } } as const;
const well = aSituation({ managers: 3, web: 3, db: 1 }, POOLS);

const ids = (nodes: Iterable<{ machine: { id: string } }>) => [...nodes].map((n) => n.machine.id);

describe('a service that is weak', () => {
  const weak = (service: Partial<ServiceView>, ...tasks: readonly Partial<TaskView>[]) => {
    const members = [aMember('a'), aMember('drained', { availability: 'drain' }), aMember('down', DOWN)];
    const all = tasks.map((over, i) => aTask('web', 'a', { id: `t${i}`, ...over }));
    return underReplicatedServices(aSwarm({ members, services: [aService('web', service)], tasks: all })).map(
      ({ what }) => what,
    );
  };
  it.each<[string, () => readonly string[], readonly string[]]>([
    ['runs fewer tasks than declared', () => weak({ replicas: 3 }, {}, {}), ['service web runs 2 of 3 tasks']],
    ['is none when it runs as many', () => weak({ replicas: 2 }, {}, {}), []],
    ['may run none', () => weak({ replicas: 1 }), ['service web runs 0 of 1 tasks']],
    ['is none that is a job', () => weak({ mode: 'replicated-job' }), []],
    [
      'does not count those that nobody wants',
      () => weak({}, { desired: 'shutdown' }),
      ['service web runs 0 of 1 tasks'],
    ],
    ['nor those that start', () => weak({}, { state: 'starting' }), ['service web runs 0 of 1 tasks']],
    ['nor those on a drained node', () => weak({}, { nodeId: 'drained' as never }), ['service web runs 0 of 1 tasks']],
    [
      'nor those on a node that is down',
      () => weak({}, { nodeId: 'down' as never }),
      ['service web runs 0 of 1 tasks'],
    ],
    ['is none that follows its nodes', () => weak({ mode: 'global', replicas: null }), []],
    ['is none that is meant to end', () => weak({ restart: 'none' }), []],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));
});

describe('how a rollout fares', () => {
  const bearing = (at: Situation) =>
    rolloutHealthOf(poolsIn(at), { ...at, infrastructure: anInfrastructure(at.machines), now: START });
  const withWeak = (at: Situation) => ({ ...at, swarm: { ...at.swarm, services: [aService('hello')] } });
  const rollout = (...weak: string[]) => ({ startedAt: START, state: 'well', since: START, weak }) as const;

  it('is calm when all is there and well', () => {
    expect(bearing(well)).toEqual({ moving: null, dip: null, unsure: false, weak: [] });
  });

  it.each<[string, () => Situation, string | null]>([
    ['one is missing', () => ({ ...well, machines: well.machines.slice(1) }), 'managers: 3 declared, 2 there'],
    ['one leaves', () => withMember(well, W2, draining('web')), `${W2} is on its way`],
    ['one joins', () => withMember(well, W2, JOINING), `${W2} is on its way`],
    ['one is promoted', () => withMember(well, M2, { manager: null }), `${M2} changes its role`],
    ['one is demoted', () => withMember(well, M2, { role: 'worker' }), `${M2} changes its role`],
  ])('moves while %s', (_, at, moving) => expect(bearing(at()).moving).toBe(moving));

  it.each<[string, () => Situation, string | null]>([
    ['one is stopped', () => withMachine(well, W2, { state: 'stopped', engine: null }), `${W2} is stopped`],
    ['one is down', () => withMember(well, W2, DOWN), `the swarm reports ${W2} as down`],
    ['a manager is unreachable', () => withMember(well, M2, UNREACHABLE), `the other managers cannot reach ${M2}`],
    [
      'a service became weak',
      () => withRecord(withWeak(well), { rollout: rollout() }),
      'service hello runs 0 of 1 tasks',
    ],
  ])('has dipped when %s', (_, at, dip) => expect(bearing(at()).dip).toBe(dip));

  it.each<[string, () => Situation]>([
    ['a service was weak before', () => withRecord(withWeak(well), { rollout: rollout('service-hello') })],
    ['one is weak as it begins', () => withWeak(well)],
    ['a member is unknown', () => withMember(well, W2, { state: 'unknown' })],
    ['one is down that never was admitted', () => withMember(well, W2, { ...JOINING, ...DOWN })],
    ['a worker is being promoted by hand', () => withMember(well, W2, { role: 'manager' })],
    ['a manager was demoted', () => withMember(well, M2, { role: 'worker', manager: null })],
  ])('has not dipped because %s', (_, at) => expect(bearing(at()).dip).toBeNull());

  it('notes which services are weak', () => expect(bearing(withWeak(well)).weak).toEqual(['service-hello']));

  it.each<[string, () => Situation, boolean]>([
    ['a machine was not seen', () => withMachine(well, W2, { state: 'unknown' }), true],
    ['a member is unknown', () => withMember(well, W2, { state: 'unknown' }), true],
    ['one that joins is unknown', () => withMember(well, W2, { ...JOINING, state: 'unknown' }), true],
    [
      'a member without a machine is unknown',
      () => withMore(well, aMember('x', { state: 'unknown', labels: { 'skep.pool': 'web' } })),
      true,
    ],
    [
      'one without a machine that never was admitted is unknown',
      () => withMore(well, aMember('x', { state: 'unknown' })),
      false,
    ],
  ])('when %s nobody can tell: %s %s', (_, at, unsure) => expect(bearing(at()).unsure).toBe(unsure));
});

describe('the pool that is next in a rollout', () => {
  const stage = (at: Situation) => {
    const found = nextPoolOf(poolsIn(at));
    return found && [found.now.pool.name, found.most, found.isCanary];
  };
  const FREE = { managers: 3, workers: { web: { count: 3, rollout: { canary: false } } } } as const;
  const free = aSituation({ managers: 3, web: 3 }, FREE);
  const ALL = Number.POSITIVE_INFINITY;

  it.each<[string, () => Situation, readonly unknown[] | null]>([
    ['is none when nothing is outdated', () => well, null],
    ['begins with one worker, as a canary', () => outdatedIn(well, M1, M2, M3, W1, W2, W3), ['web', 1, true]],
    ['goes on with the managers', () => outdatedIn(well, M1, M2, M3, W1, W2), ['managers', 1, false]],
    [
      'needs no canary of a second pool for that',
      () => outdatedIn(well, M1, W1, 'demo-db-0001'),
      ['managers', 1, false],
    ],
    [
      'needs no canary of a pool where another had one',
      () =>
        outdatedIn(
          aSituation({ managers: 3, web: 1, db: 2 }, { managers: 3, workers: { web: 1, db: 2 } }),
          ...[M1, W1, 'demo-db-0001'],
        ),
      ['managers', 1, false],
    ],
    ['needs one though a manager is of today', () => outdatedIn(well, M1, W1, W2, W3), ['web', 1, true]],
    [
      'has a manager as its canary where no worker is outdated',
      () => outdatedIn(well, M1, M2, M3),
      ['managers', 1, true],
    ],
    ['has none when a manager of today lives', () => outdatedIn(well, M1, M2), ['managers', 1, false]],
    ['ends with the workers, all that may', () => outdatedIn(well, W1, W2), ['web', ALL, false]],
    [
      'goes on with a pool that has no node of today: its first is a canary',
      () => outdatedIn(withMember(well, W1, DOWN), W1, 'demo-db-0001'),
      ['db', 1, true],
    ],
    ['has no canary where the spec wants none', () => outdatedIn(free, W1, W2, W3), ['web', ALL, false]],
    ['begins with the managers then', () => outdatedIn(free, M1, W1, W2, W3), ['managers', 1, false]],
  ])('%s', (_, at, expected) => expect(stage(at())).toEqual(expected));
});

describe('a pool', () => {
  const four = aSituation({ managers: 3, web: 4 }, { managers: 3, workers: { web: 3 } });
  const excess = (at: Situation) => ids(poolIn(at, 'web').excess);
  const withData = (at: Situation, ...held: readonly string[]): Situation => {
    const services = [aService('db', { localData: ['pg'], replicas: held.length })];
    return { ...at, swarm: { ...at.swarm, services, tasks: held.map((id) => aTask('db', `n-${id}`)) } };
  };

  it.each<[string, () => Situation, readonly string[]]>([
    ['nobody', () => well, []],
    ['an outdated one first', () => outdatedIn(four, W3), [W3]],
    ['one that leaves already', () => withMember(four, W3, draining('web')), [W3]],
    ['nobody with skep.hold', () => withMember(four, W1, { labels: { 'skep.pool': 'web', 'skep.hold': 'x' } }), [W2]],
    ['nobody with local data', () => withData(four, W1, W2), [W3]],
    ['an outdated one all the same: it would stay for ever', () => withData(outdatedIn(four, W2), W2), [W2]],
    ['one of those when all are held', () => withData(four, W1, W2, W3, W4), [W1]],
    [
      'each of them once',
      () => outdatedIn(aSituation({ managers: 3, web: 5 }, { managers: 3, workers: { web: 3 } }), W3),
      [W3, W1],
    ],
  ])('has too many: %s', (_, at, expected) => expect(excess(at())).toEqual(expected));

  const only = (rollout: object) =>
    outdatedIn(aSituation({ managers: 1, web: 1 }, { managers: 1, workers: { web: { count: 1, rollout } } }), W1);
  const there = (at: Situation): Situation => ({
    ...at,
    swarm: {
      ...at.swarm,
      services: [aService('hello', { constraints: ['node.labels.skep.pool==web'] })],
      tasks: [aTask('hello', `n-${W1}`)],
    },
  });
  it('has its tasks find room on the one that is made first, where one is', () => {
    const [surged, lacking] = [{ maxSurge: 1 }, { maxSurge: 0, maxUnavailable: 1 }].map((r) =>
      poolIn(there(only(r)), 'web'),
    );
    expect([surged?.replaceable.length, surged?.holds]).toEqual([1, []]);
    expect([lacking?.replaceable, lacking?.holds.map((h) => h.reason)]).toEqual([[], ['Unplaceable']]);
  });

  it('is asked for no more outdated nodes than may go at once, and one', () => {
    expect(ids(poolIn(outdatedIn(four, W1, W2, W3, W4), 'web').replaceable)).toEqual([W1, W2]);
  });
});

describe('a spare', () => {
  const more = aSituation({ managers: 3, web: 5 }, { managers: 3, workers: { web: 3 } });
  const W5 = 'demo-web-0005';
  const joined = outdatedIn(withMember(withMember(more, W4, JOINING), W5, JOINING), W1);
  const spares = (at: Situation) => ids(sparesIn(poolIn(at, 'web')));

  it.each<[string, () => Situation, readonly string[]]>([
    ['is who came for an outdated one and waits', () => joined, [W4, W5]],
    [
      'is the youngest where one has a place of its own',
      () =>
        withMachine({ ...joined, machines: joined.machines.filter((m) => m.id !== W3) }, W5, { createdAt: START + 1 }),
      [W5],
    ],
    ['is nobody when nothing is outdated', () => withMachine(joined, W1, { hash: well.machines[0]?.hash ?? '' }), []],
    ['is nobody who was admitted', () => outdatedIn(more, W1), []],
    ['is nobody who leaves', () => withMember(joined, W5, { ...JOINING, labels: { 'skep.intent': 'remove:1' } }), [W4]],
    ['is nobody who is a manager', () => withMember(joined, W5, { ...JOINING, role: 'manager' }), [W4]],
    [
      'is a machine that did not join yet as well',
      () => ({ ...joined, swarm: { ...joined.swarm, members: joined.swarm.members.filter((m) => m.hostname !== W5) } }),
      [W4, W5],
    ],
  ])('%s', (_, at, expected) => expect(spares(at())).toEqual(expected));

  it('puts nothing in hand: one that was admitted, or that leaves, does', () => {
    expect(isReplacementInProgress(poolIn(joined, 'web'))).toBe(false);
    expect(isReplacementInProgress(poolIn(withMember(joined, W4, { labels: { 'skep.pool': 'web' } }), 'web'))).toBe(
      true,
    );
    expect(isReplacementInProgress(poolIn(withMember(outdatedIn(well, W1), W1, draining('web')), 'web'))).toBe(true);
  });
});

describe('the newest node of today is a canary', () => {
  const newest = (at: Situation) => isCanaryNewest(poolsIn(at));
  const born = (at: Situation, id: string) => withMachine(at, id, { createdAt: START + 9 });
  it.each<[string, () => Situation, boolean]>([
    ['when it is the only one of its pool', () => born(outdatedIn(well, M1, M2, M3, W2, W3), W1), true],
    ['not when it is the second', () => born(outdatedIn(well, M1, M2, M3, W3), W1), false],
    ['when it is the first manager and no worker is outdated', () => born(outdatedIn(well, M2, M3), M1), true],
    ['not as a manager where workers are outdated', () => born(outdatedIn(well, M2, M3, W1), M1), false],
    [
      'not where the spec wants none',
      () =>
        born(
          outdatedIn(
            aSituation(
              { managers: 3, web: 2 },
              { managers: 3, workers: { web: { count: 2, rollout: { canary: false } } } },
            ),
            W2,
          ),
          W1,
        ),
      false,
    ],
  ])('%s', (_, at, expected) => expect(newest(at())).toBe(expected));
});
