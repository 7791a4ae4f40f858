import { describe, expect, it } from 'vitest';
import { isAvailable } from '../../../../src/controller/plan/nodes.ts';
import { planManagerRollout } from '../../../../src/controller/plan/rollout/manager-rollout.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { engineOf, withRecord } from '../../../support/planner/guard-rows.ts';
import { nodesIn, outdatedIn, poolIn } from '../../../support/planner/rollout-worlds.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Who of the managers goes, who is put out of raft first, and whether one more is made. */

const [M1, M2, M3, M4] = [1, 2, 3, 4].map((n) => `demo-managers-000${n}`) as [string, string, string, string];
const CANDIDATE = { ...JOINING, role: 'worker', manager: null } as const;
const DEMOTED = { role: 'worker', manager: null } as const;
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const three = aSituation({ managers: 3 }, { managers: 3 });
const four = aSituation({ managers: 4 }, { managers: 3 });
/** M4 joined and is no manager yet. */
const fresh = (at: Situation, member: Partial<Member> = {}) =>
  engineOf(withMember(at, M4, { ...CANDIDATE, ...member }), M4, { isManager: false });
/** M4's engine is in no swarm. */
const idle = (at: Situation, swarm: 'inactive' | 'pending' = 'inactive') =>
  engineOf({ ...at, swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== M4) } }, M4, {
    ...{ isManager: false, nodeId: null, swarm },
  });

const turn = (at: Situation, may = { mayPrepare: true, isAborted: false }) => {
  const { leavingNodes, retiring, surge } = planManagerRollout(poolIn(at, 'managers'), at.swarm, at.record, may);
  return {
    leavingNodes: leavingNodes.map((l): string => l.node.machine.id),
    retiring: retiring.map((n): string => n.machine.id),
    surge: surge as number,
  };
};
const NOBODY = { leavingNodes: [], retiring: [], surge: 0 };

describe('managers', () => {
  it.each<[string, () => Situation, Partial<ReturnType<typeof turn>>]>([
    ['stay when all are up to date', () => three, NOBODY],
    [
      'retire when they are outdated, the leader last',
      () => outdatedIn(three, M1, M2),
      { retiring: [M2, M1], surge: 1 },
    ],
    [
      'retire when they are surplus, never the leader',
      () => aSituation({ managers: 3 }, { managers: 1 }),
      { retiring: [M2, M3], surge: 0 },
    ],
    [
      'retire outdated ones first, and an outdated leader before an up-to-date manager',
      () => outdatedIn(four, M1),
      { retiring: [M1] },
    ],
    [
      'retire while they are being demoted',
      () => outdatedIn(withMember(three, M2, { role: 'worker' }), M2),
      { retiring: [M2], surge: 0 },
    ],
    ['are removed once they are demoted', () => withMember(four, M4, DEMOTED), { leavingNodes: [M4], retiring: [] }],
    ['are removed when they are new and replace no manager', () => fresh(four), { leavingNodes: [M4], retiring: [] }],
    [
      'stay when they are new and replace an outdated manager',
      () => fresh(outdatedIn(four, M1)),
      { leavingNodes: [], retiring: [M1], surge: 0 },
    ],
    [
      'are removed when they are new and already outdated',
      () => outdatedIn(fresh(four), M1, M4),
      { leavingNodes: [M4] },
    ],
    ['are removed when they have not joined yet and replace no manager', () => idle(four), { leavingNodes: [M4] }],
    ['stay while they join', () => idle(four, 'pending'), { leavingNodes: [] }],
    [
      'stay while their engines are unreachable',
      () => withMachine(idle(four), M4, { engine: null }),
      { leavingNodes: [] },
    ],
    ['stay while they are promoted', () => fresh(four, { role: 'manager' }), { leavingNodes: [] }],
    [
      'stay as the founder before a swarm exists',
      () => withRecord(idle(four), { swarmId: null, founder: M4 as MachineId }),
      { leavingNodes: [] },
    ],
    [
      'are removed as the founder once a swarm exists',
      () => withRecord(idle(four), { founder: M4 as MachineId }),
      { leavingNodes: [M4] },
    ],
    [
      'are removed before a swarm exists when they are not the founder',
      () => withRecord(idle(four), { swarmId: null, founder: M1 as MachineId }),
      { leavingNodes: [M4] },
    ],
  ])('%s', (_, at, expected) => expect(turn(at())).toMatchObject(expected));

  it.each<[string, () => Situation, Partial<ReturnType<typeof turn>>]>([
    ['that are new and outdated are removed, each once', () => outdatedIn(fresh(four), M4), { leavingNodes: [M4] }],
    ['that are admitted and being promoted stay', () => withMember(four, M4, { manager: null }), { leavingNodes: [] }],
    [
      'that joined and were demoted are not removed while still in Raft',
      () => fresh(four, { manager: { leader: false, reachability: 'reachable' } }),
      { leavingNodes: [] },
    ],
    [
      'that are being promoted retire before the leader',
      () => outdatedIn(withMember(three, M2, { manager: null }), M1, M2),
      { retiring: [M2, M1] },
    ],
    [
      'that are new are removed when another node is being promoted instead',
      () => {
        const five = aSituation({ managers: 5 }, { managers: 3 });
        const M5 = 'demo-managers-0005';
        const last = engineOf(withMember(five, M5, CANDIDATE), M5, { isManager: false });
        return outdatedIn(fresh(last, { role: 'manager' }), M1);
      },
      { leavingNodes: ['demo-managers-0005'] },
    ],
  ])('%s', (_, at, expected) => expect(turn(at())).toMatchObject(expected));

  it('are removed after an abort when they were created to replace an outdated manager', () => {
    expect(turn(fresh(outdatedIn(four, M1)), { mayPrepare: false, isAborted: true }).leavingNodes).toEqual([M4]);
  });

  it.each<[string, () => Situation, boolean]>([
    ['preparing one is not allowed', () => outdatedIn(three, M1), false],
    ['a manager is unreachable', () => outdatedIn(withMember(three, M2, UNREACHABLE), M1), true],
    ['a node is being promoted', () => outdatedIn(withMember(three, M2, { manager: null }), M1), true],
    ['Raft is missing a manager', () => outdatedIn(withMember(three, M2, CANDIDATE), M1), true],
    ['there already is a surplus manager', () => outdatedIn(fresh(four), M1), true],
    [
      'the outdated manager is held',
      () => outdatedIn(withMember(three, M2, { labels: { ...ADMITTED('managers'), 'skep.hold': 'x' } }), M2),
      true,
    ],
  ])('get no surge machine while %s', (_, at, mayPrepare) => {
    expect(turn(at(), { mayPrepare, isAborted: false }).surge).toBe(0);
  });
});

describe('a node is available', () => {
  const W1 = 'demo-web-0001';
  const overrides = { managers: 3, workers: { web: 1 } } as const;
  const base = aSituation({ managers: 3, web: 1 }, overrides);
  const drainedManagers = aSituation(
    { managers: 3, web: 1 },
    { ...overrides, spec: { managers: { count: 3, availability: 'Drain' } } },
  );
  const available = (at: Situation, id: string): boolean => {
    const node = nodesIn(at).find((n) => n.machine.id === id);
    if (!node?.pool) throw new Error('no such node');
    return isAvailable(node);
  };
  const heldBack = { availability: 'pause', labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' } } as const;
  const declaredDrain = {
    availability: 'drain',
    labels: { ...ADMITTED('managers'), 'skep.availability': 'drain' },
  } as const;
  it.each<[string, string, () => Situation, boolean]>([
    ['as a worker in service', W1, () => base, true],
    ['as a reachable manager', M2, () => base, true],
    ['even if a rollout holds it back', W1, () => withMember(base, W1, heldBack), true],
    ['as a manager that is drained as declared', M2, () => withMember(drainedManagers, M2, declaredDrain), true],
    [
      'not as a manager that was drained manually',
      M2,
      () => withMember(drainedManagers, M2, { availability: 'drain' }),
      false,
    ],
    ['not when it is drained manually', W1, () => withMember(base, W1, { availability: 'drain' }), false],
    ['not once skep has started to drain it', W1, () => withMember(base, W1, draining('web')), false],
    ['not without a member', W1, () => ({ ...base, swarm: { ...base.swarm, members: [] } }), false],
    ['not before it is admitted', W1, () => withMember(base, W1, { labels: {} }), false],
    ['not when it is down', W1, () => withMember(base, W1, { state: 'down' }), false],
    ['not when its machine is stopping', W1, () => withMachine(base, W1, { state: 'stopped' }), false],
    ['not when its engine is unreachable', W1, () => withMachine(base, W1, { engine: null }), false],
    ['not as a manager that is unreachable', M2, () => withMember(base, M2, UNREACHABLE), false],
    ['not as a manager that was demoted', M2, () => withMember(base, M2, DEMOTED), false],
  ])('%s', (_, id, at, expected) => expect(available(at(), id)).toBe(expected));
});
