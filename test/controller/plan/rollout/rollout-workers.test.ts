import { describe, expect, it } from 'vitest';
import { planWorkers, type WorkerRolloutLimits } from '../../../../src/controller/plan/rollout/workers-turn.ts';
import { engineOf } from '../../../support/planner/guard-rows.ts';
import { nodesIn, outdatedIn, poolIn } from '../../../support/planner/rollout-worlds.ts';
import {
  aSituation,
  draining,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Who of a worker pool goes, and how many more are made. */

const [W1, W2, W3, W4] = [1, 2, 3, 4].map((n) => `demo-web-000${n}`) as [string, string, string, string];
const DOWN = { state: 'down' } as const;
const declared = (rollout: object = {}, count = 3, health = {}) =>
  ({ managers: 1, workers: { web: { count, rollout, health } } }) as const;
const three = aSituation({ managers: 1, web: 3 }, declared());
const allOld = (at: Situation) => outdatedIn(at, W1, W2, W3);
const without = (at: Situation, id: string, change: Parameters<typeof engineOf>[2] = {}) =>
  engineOf({ ...at, swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== id) } }, id, {
    ...{ nodeId: null, swarm: 'inactive' },
    ...change,
  });

const STILL: WorkerRolloutLimits = { shrink: false, begin: 0, prepare: 0, clear: false, keepSpares: true };
const turn = (at: Situation, may: Partial<WorkerRolloutLimits>) => {
  const checked = nodesIn(at).map((node) => ({ node, looksBad: node.member?.state === 'down' }));
  const { leavers, surge, kept, holds } = planWorkers(poolIn(at, 'web'), { ...STILL, ...may }, checked);
  return { leavers: leavers.map((l): string => l.node.machine.id), surge, kept, holds: holds.map((h) => h.why) };
};
const lacking = (maxUnavailable: number) =>
  allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 0, maxUnavailable })));

describe('outdated workers', () => {
  it.each<[string, () => Situation, Partial<WorkerRolloutLimits>, Partial<ReturnType<typeof turn>>]>([
    ['stay until they may be begun with', () => lacking(1), {}, { leavers: [], surge: 0 }],
    ['go, as many as may lack', () => lacking(2), { begin: 9 }, { leavers: [W1, W2], surge: 0 }],
    ['go, as many as may be begun with', () => lacking(2), { begin: 1 }, { leavers: [W1] }],
    ['go one less when one lacks already', () => withMember(lacking(2), W3, DOWN), { begin: 9 }, { leavers: [W1] }],
    ['stay where none may lack: one more is made', () => allOld(three), { begin: 1 }, { leavers: [], surge: 1 }],
    ['stay while one more is made for the next', () => allOld(three), { prepare: 1 }, { leavers: [], surge: 1 }],
    [
      'have as many made as may be above the count',
      () => allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 2 }))),
      { begin: 9 },
      { surge: 2 },
    ],
    [
      'have no more made than are left',
      () => outdatedIn(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 2 })), W1),
      { begin: 9 },
      { surge: 1 },
    ],
    [
      'have none made for those that go at once',
      () => outdatedIn(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 1, maxUnavailable: 1 })), W1),
      { begin: 9, prepare: 9 },
      { leavers: [W1], surge: 0 },
    ],
    [
      'have none made beside one that came',
      () => allOld(aSituation({ managers: 1, web: 4 }, declared({ maxSurge: 2 }))),
      { begin: 9 },
      { surge: 0 },
    ],
    ['go on leaving', () => withMember(allOld(three), W2, draining('web')), {}, { leavers: [W2] }],
    [
      'have one more made only for what is not begun with now',
      () => allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 1, maxUnavailable: 1 }))),
      { begin: 1 },
      { leavers: [W1], surge: 0 },
    ],
  ])('%s', (_, at, may, expected) => expect(turn(at(), may)).toMatchObject(expected));

  const clear = { clear: true };
  it.each<[string, () => Situation, readonly string[]]>([
    ['that are down', () => withMember(allOld(three), W2, DOWN), [W2]],
    ['that the swarm calls disconnected', () => withMember(allOld(three), W2, { state: 'disconnected' }), [W2]],
    ['that are stopped', () => withMachine(allOld(three), W2, { state: 'stopped', engine: null }), [W2]],
    ['that never joined', () => without(allOld(three), W2), [W2]],
    ['whose engine never answered', () => withMachine(without(allOld(three), W2), W2, { engine: null }), [W2]],
    ['that joined and were not admitted', () => withMember(allOld(three), W2, JOINING), [W2]],
    ['but none that joins right now', () => without(allOld(three), W2, { swarm: 'pending' }), []],
    ['but none that joined and is unknown', () => withMember(allOld(three), W2, { ...JOINING, state: 'unknown' }), []],
    [
      'but none whose machine was not seen',
      () => withMachine(withMember(allOld(three), W2, DOWN), W2, { state: 'unknown' }),
      [],
    ],
    ['but none that is drained by hand', () => withMember(allOld(three), W2, { availability: 'drain' }), []],
    ['but none under the brake', () => [W1, W2, W3].reduce((at, id) => withMember(at, id, DOWN), allOld(three)), []],
    ['but none of today', () => withMember(outdatedIn(three, W1), W2, DOWN), []],
  ])('are cleared away when they serve nobody: those %s', (_, at, expected) => {
    expect(turn(at(), clear).leavers).toEqual(expected);
    expect(turn(at(), {}).leavers).toEqual([]);
  });
});

describe('workers that are too many', () => {
  const four = aSituation({ managers: 1, web: 4 }, declared());
  it.each<[string, () => Situation, Partial<WorkerRolloutLimits>, Partial<ReturnType<typeof turn>>]>([
    ['go when they may', () => four, { shrink: true }, { leavers: [W1], kept: 0 }],
    ['are kept until they may', () => four, {}, { leavers: [], kept: 1 }],
    ['go at any time when they serve nobody', () => withMember(four, W2, DOWN), {}, { leavers: [W2], kept: 0 }],
    [
      'stay while nobody knows whether they serve',
      () => [W1, W2, W3, W4].reduce((at, id) => withMember(at, id, { state: 'unknown' }), four),
      { shrink: true },
      { leavers: [], kept: 0 },
    ],
    [
      'stay while others do not serve in their place',
      () => withMember(outdatedIn(four, W1), W2, { availability: 'drain' }),
      { shrink: true },
      { leavers: [] },
    ],
    [
      'go though their engine is silent, when the others serve',
      () => withMachine(outdatedIn(four, W2), W2, { engine: null }),
      { shrink: true },
      { leavers: [W2] },
    ],
    [
      'stay with a silent engine until they may go',
      () => withMachine(outdatedIn(four, W2), W2, { engine: null }),
      {},
      { leavers: [], kept: 1 },
    ],
  ])('%s', (_, at, may, expected) => expect(turn(at(), may)).toMatchObject(expected));

  it('go as many as others serve for: one that is down costs nothing', () => {
    const five = withMember(aSituation({ managers: 1, web: 5 }, declared()), W2, DOWN);
    expect(turn(five, { shrink: true }).leavers).toEqual([W2, W1]);
  });

  it('go at any time when they are stopped, though the swarm calls them ready still', () => {
    const stopped = withMachine(outdatedIn(four, W2), W2, { state: 'stopped', engine: null });
    expect(turn(stopped, {})).toMatchObject({ leavers: [W2], kept: 0 });
  });

  it('go when they came for outdated ones that nobody replaces any more', () => {
    const spare = withMember(outdatedIn(four, W1), W4, JOINING);
    expect(turn(spare, { keepSpares: false }).leavers).toEqual([W4]);
    expect(turn(spare, {}).leavers).toEqual([]);
  });
});

describe('a worker that somebody drained by hand', () => {
  const aside = (at: Situation) => withMember(at, W2, { availability: 'drain' });
  const held = (at: Situation, may: Partial<WorkerRolloutLimits> = {}) => turn(aside(at), may).holds;
  const four = outdatedIn(aSituation({ managers: 1, web: 4 }, declared()), W1);
  const why = `availability of ${W2} was set to drain by hand, and no other node can be taken out of service until it is active`;

  it('is named where without it no outdated one may go: one more is there already, or none is made', () => {
    expect(held(four, { shrink: true })).toEqual([why]);
    expect(held(lacking(1), { begin: 1 })).toEqual([why]);
  });

  it('is nobody’s matter while something else is done, or nothing is to be', () => {
    expect(held(three, { begin: 1 })).toEqual([]);
    expect(held(allOld(three), { begin: 1 })).toEqual([]);
    expect(held(lacking(2), { begin: 1 })).toEqual([]);
    expect(held(lacking(1))).toEqual([]);
  });

  it('is not one that an operator or a failure keeps from serving', () => {
    expect(turn(withMember(four, W2, DOWN), { shrink: true }).holds).toEqual([]);
    expect(turn(withMember(aside(four), W2, DOWN), { shrink: true }).holds).toEqual([]);
    expect(turn(withMember(four, W2, draining('web')), { shrink: true }).holds).toEqual([]);
    const ours = { availability: 'pause', labels: { 'skep.pool': 'web', 'skep.intent': 'hold-back:1' } } as const;
    expect(held(withMember(four, W3, ours), { shrink: true })).toEqual([why]);
  });
});
