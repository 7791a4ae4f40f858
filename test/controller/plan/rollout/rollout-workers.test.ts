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

const STILL: WorkerRolloutLimits = {
  mayShrink: false,
  maxStarts: 0,
  maxPrepared: 0,
  mayRemoveUnavailable: false,
  keepSpares: true,
};
const turn = (at: Situation, may: Partial<WorkerRolloutLimits>) => {
  const checked = nodesIn(at).map((node) => ({ node, isUnhealthy: node.member?.state === 'down' }));
  const { leavingNodes, surge, kept, holds } = planWorkers('demo', poolIn(at, 'web'), { ...STILL, ...may }, checked);
  return {
    leavingNodes: leavingNodes.map((l): string => l.node.machine.id),
    surge,
    kept,
    holds: holds.map((h) => h.why),
  };
};
const lacking = (maxUnavailable: number) =>
  allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 0, maxUnavailable })));

describe('outdated workers', () => {
  it.each<[string, () => Situation, Partial<WorkerRolloutLimits>, Partial<ReturnType<typeof turn>>]>([
    ['stay until their replacement may start', () => lacking(1), {}, { leavingNodes: [], surge: 0 }],
    ['are removed up to maxUnavailable', () => lacking(2), { maxStarts: 9 }, { leavingNodes: [W1, W2], surge: 0 }],
    [
      'are removed up to the number of replacements that may start',
      () => lacking(2),
      { maxStarts: 1 },
      { leavingNodes: [W1] },
    ],
    [
      'are removed one fewer at a time when a node is already unavailable',
      () => withMember(lacking(2), W3, DOWN),
      { maxStarts: 9 },
      { leavingNodes: [W1] },
    ],
    [
      'stay while a surge machine is created when none may be unavailable',
      () => allOld(three),
      { maxStarts: 1 },
      { leavingNodes: [], surge: 1 },
    ],
    ['stay while a spare is created', () => allOld(three), { maxPrepared: 1 }, { leavingNodes: [], surge: 1 }],
    [
      'get surge machines up to maxSurge',
      () => allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 2 }))),
      { maxStarts: 9 },
      { surge: 2 },
    ],
    [
      'get no more surge machines than there are outdated workers',
      () => outdatedIn(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 2 })), W1),
      { maxStarts: 9 },
      { surge: 1 },
    ],
    [
      'get no surge machine when they are removed immediately',
      () => outdatedIn(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 1, maxUnavailable: 1 })), W1),
      { maxStarts: 9, maxPrepared: 9 },
      { leavingNodes: [W1], surge: 0 },
    ],
    [
      'get no further surge machine when one already exists',
      () => allOld(aSituation({ managers: 1, web: 4 }, declared({ maxSurge: 2 }))),
      { maxStarts: 9 },
      { surge: 0 },
    ],
    [
      'continue a removal in progress',
      () => withMember(allOld(three), W2, draining('web')),
      {},
      { leavingNodes: [W2] },
    ],
    [
      'get a surge machine only for replacements that do not start now',
      () => allOld(aSituation({ managers: 1, web: 3 }, declared({ maxSurge: 1, maxUnavailable: 1 }))),
      { maxStarts: 1 },
      { leavingNodes: [W1], surge: 0 },
    ],
  ])('%s', (_, at, may, expected) => expect(turn(at(), may)).toMatchObject(expected));

  const clear = { mayRemoveUnavailable: true };
  it.each<[string, () => Situation, readonly string[]]>([
    ['that are down', () => withMember(allOld(three), W2, DOWN), [W2]],
    ['that the swarm reports as disconnected', () => withMember(allOld(three), W2, { state: 'disconnected' }), [W2]],
    ['that are stopped', () => withMachine(allOld(three), W2, { state: 'stopped', engine: null }), [W2]],
    ['that never joined', () => without(allOld(three), W2), [W2]],
    ['whose engine never responded', () => withMachine(without(allOld(three), W2), W2, { engine: null }), [W2]],
    ['that joined and were not admitted', () => withMember(allOld(three), W2, JOINING), [W2]],
    ['but none that is currently joining', () => without(allOld(three), W2, { swarm: 'pending' }), []],
    ['but none that joined and is unknown', () => withMember(allOld(three), W2, { ...JOINING, state: 'unknown' }), []],
    [
      'but none whose machine was not observed',
      () => withMachine(withMember(allOld(three), W2, DOWN), W2, { state: 'unknown' }),
      [],
    ],
    ['but none that is drained by hand', () => withMember(allOld(three), W2, { availability: 'drain' }), []],
    [
      'but none while the circuit breaker is tripped',
      () => [W1, W2, W3].reduce((at, id) => withMember(at, id, DOWN), allOld(three)),
      [],
    ],
    ['but none that is up to date', () => withMember(outdatedIn(three, W1), W2, DOWN), []],
  ])('are cleaned up when out of service: those %s', (_, at, expected) => {
    expect(turn(at(), clear).leavingNodes).toEqual(expected);
    expect(turn(at(), {}).leavingNodes).toEqual([]);
  });
});

describe('surplus workers', () => {
  const four = aSituation({ managers: 1, web: 4 }, declared());
  it.each<[string, () => Situation, Partial<WorkerRolloutLimits>, Partial<ReturnType<typeof turn>>]>([
    ['are removed when scaling down is allowed', () => four, { mayShrink: true }, { leavingNodes: [W1], kept: 0 }],
    ['are retained until scaling down is allowed', () => four, {}, { leavingNodes: [], kept: 1 }],
    [
      'are removed at any time when they are out of service',
      () => withMember(four, W2, DOWN),
      {},
      { leavingNodes: [W2], kept: 0 },
    ],
    [
      'stay while it is unknown whether they are in service',
      () => [W1, W2, W3, W4].reduce((at, id) => withMember(at, id, { state: 'unknown' }), four),
      { mayShrink: true },
      { leavingNodes: [], kept: 0 },
    ],
    [
      'stay while no other nodes can take over',
      () => withMember(outdatedIn(four, W1), W2, { availability: 'drain' }),
      { mayShrink: true },
      { leavingNodes: [] },
    ],
    [
      'are removed despite an unreachable engine when the others are available',
      () => withMachine(outdatedIn(four, W2), W2, { engine: null }),
      { mayShrink: true },
      { leavingNodes: [W2] },
    ],
    [
      'stay with an unreachable engine until scaling down is allowed',
      () => withMachine(outdatedIn(four, W2), W2, { engine: null }),
      {},
      { leavingNodes: [], kept: 1 },
    ],
  ])('%s', (_, at, may, expected) => expect(turn(at(), may)).toMatchObject(expected));

  it('are removed as long as others can take over, and a down worker does not count against that limit', () => {
    const five = withMember(aSituation({ managers: 1, web: 5 }, declared()), W2, DOWN);
    expect(turn(five, { mayShrink: true }).leavingNodes).toEqual([W2, W1]);
  });

  it('are removed at any time when stopped, even if the swarm still reports them as ready', () => {
    const stopped = withMachine(outdatedIn(four, W2), W2, { state: 'stopped', engine: null });
    expect(turn(stopped, {})).toMatchObject({ leavingNodes: [W2], kept: 0 });
  });

  it('are removed when they were created for a replacement that is no longer planned', () => {
    const spare = withMember(outdatedIn(four, W1), W4, JOINING);
    expect(turn(spare, { keepSpares: false }).leavingNodes).toEqual([W4]);
    expect(turn(spare, {}).leavingNodes).toEqual([]);
  });
});

describe('a manually drained worker', () => {
  const aside = (at: Situation) => withMember(at, W2, { availability: 'drain' });
  const held = (at: Situation, may: Partial<WorkerRolloutLimits> = {}) => turn(aside(at), may).holds;
  const four = outdatedIn(aSituation({ managers: 1, web: 4 }, declared()), W1);
  const why = `availability of ${W2} was manually set to drain, and no other node can be taken out of service until it is active`;

  it('is reported when it blocks the replacement of outdated workers and no further surge is possible', () => {
    expect(held(four, { mayShrink: true })).toEqual([why]);
    expect(held(lacking(1), { maxStarts: 1 })).toEqual([why]);
  });

  it('is not reported while other work is in progress, or there is none to do', () => {
    expect(held(three, { maxStarts: 1 })).toEqual([]);
    expect(held(allOld(three), { maxStarts: 1 })).toEqual([]);
    expect(held(lacking(2), { maxStarts: 1 })).toEqual([]);
    expect(held(lacking(1))).toEqual([]);
  });

  it('is distinguished from a worker that is unavailable for another reason', () => {
    expect(turn(withMember(four, W2, DOWN), { mayShrink: true }).holds).toEqual([]);
    expect(turn(withMember(aside(four), W2, DOWN), { mayShrink: true }).holds).toEqual([]);
    expect(turn(withMember(four, W2, draining('web')), { mayShrink: true }).holds).toEqual([]);
    const ours = { availability: 'pause', labels: { 'skep.pool': 'web', 'skep.intent': 'hold-back:1' } } as const;
    expect(held(withMember(four, W3, ours), { mayShrink: true })).toEqual([why]);
  });
});
