import { describe, expect, it } from 'vitest';
import { planHoldBack } from '../../../../src/controller/plan/rollout/hold-back.ts';
import type { ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask } from '../../../support/planner/builders.ts';
import { nodesIn, outdatedIn, plannersView, poolsIn } from '../../../support/planner/rollout-worlds.ts';
import { ADMITTED, aSituation, FACTS, type Situation, withMember } from '../../../support/planner/worlds.ts';

/** Who takes no new tasks while others are drained, so that each task moves once. */

const [W1, W2, W3, W4] = [1, 2, 3, 4].map((n) => `demo-web-000${n}`) as [string, string, string, string];

describe('the remaining outdated workers', () => {
  const rolling = outdatedIn(aSituation({ managers: 1, web: 4 }, { managers: 1, workers: { web: 3 } }), W1, W2, W3);
  const steps = (
    at: Situation,
    { leavingNode = W1 as string | null, intent = 'replace' as 'replace' | 'remove', isRolling = true } = {},
  ) => {
    const all = nodesIn(at);
    const leavingNodes = all.filter((n) => n.machine.id === leavingNode).map((node) => ({ node, why: 'test', intent }));
    const steps = planHoldBack(plannersView(at), all, poolsIn(at, all), leavingNodes, isRolling);
    return steps.flatMap((s) => (s.kind === 'set-node' ? [`${s.hostname} ${s.availability}`] : []));
  };
  const heldBack = (at: Situation, id: string, more = {}) =>
    withMember(at, id, {
      availability: 'pause',
      labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1', ...more },
    });
  const withTasks = (at: Situation, service: Partial<ServiceView>, ...tasks: readonly TaskView[]): Situation => ({
    ...at,
    swarm: { ...at.swarm, services: [aService('hello', service)], tasks },
  });
  const pending = (over: Partial<TaskView> = {}) => aTask('hello', null, { state: 'pending', ...over });
  const PAUSED = [`${W2} pause`, `${W3} pause`];

  it.each<[string, () => readonly string[], readonly string[]]>([
    ['are paused while a node is drained', () => steps(rolling), PAUSED],
    ['are not paused when no node is drained', () => steps(rolling, { leavingNode: null }), []],
    ['are not paused when only a surplus node is removed', () => steps(rolling, { intent: 'remove' }), []],
    ['are not paused when the rollout is held', () => steps(rolling, { isRolling: false }), []],
    [
      'are not paused before an up-to-date node is running',
      () => steps(outdatedIn(rolling, 'demo-managers-0001', W4)),
      [],
    ],
    [
      'are left unchanged when they were paused manually',
      () => steps(withMember(rolling, W2, { availability: 'pause' })),
      [`${W3} pause`],
    ],
    [
      'are left alone with skep.hold',
      () => steps(withMember(rolling, W2, { labels: { ...ADMITTED('web'), 'skep.hold': 'x' } })),
      [`${W3} pause`],
    ],
    [
      'are not paused when they run a task with local data',
      () => steps(withTasks(rolling, { localData: ['rows'] }, aTask('hello', `n-${W2}`))),
      [`${W3} pause`],
    ],
    ['stay paused', () => steps(heldBack(heldBack(rolling, W2), W3)), []],
    ['stay paused until the next replacement starts', () => steps(heldBack(rolling, W2), { leavingNode: null }), []],
    [
      'are reactivated when the rollout is held',
      () => steps(heldBack(rolling, W2), { isRolling: false }),
      [`${W2} active`],
    ],
    [
      'are reactivated when they are up to date',
      () => steps(heldBack(rolling, W4), { leavingNode: null }),
      [`${W4} active`],
    ],
    ['are not reactivated when they are leaving', () => steps(heldBack(rolling, W1), { isRolling: false }), []],
    [
      'are not reactivated with skep.hold',
      () => steps(heldBack(rolling, W2, { 'skep.hold': 'x' }), { isRolling: false }),
      [],
    ],
    [
      'are reactivated for an unscheduled task',
      () => steps(withTasks(heldBack(rolling, W2), {}, pending())),
      [`${W2} active`],
    ],
    [
      'are not reactivated for a task that is no longer desired',
      () => steps(withTasks(rolling, {}, pending({ desired: 'shutdown' }))),
      PAUSED,
    ],
    [
      'are not reactivated for a task that is already assigned',
      () => steps(withTasks(rolling, {}, pending({ nodeId: `n-${W4}` as never }))),
      PAUSED,
    ],
    [
      'are not reactivated for a running task',
      () => steps(withTasks(rolling, {}, pending({ state: 'running' }))),
      PAUSED,
    ],
    [
      'stay schedulable while the drained tasks fit nowhere else',
      () =>
        steps(
          withTasks(
            rolling,
            { reservations: { nanoCpus: 0, memoryBytes: 3 * 2 ** 30 }, replicas: 3 },
            ...[W1, W4, 'demo-managers-0001'].map((id) => aTask('hello', `n-${id}`)),
          ),
        ),
      [],
    ],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));

  it('are left alone when the spec declares them drained, whoever activated them', () => {
    const drained = { managers: { count: 3, availability: 'Drain' } };
    const at = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 }, spec: drained });
    const marked = { labels: { ...ADMITTED('managers'), 'skep.availability': 'drain' } };
    const active = withMember(withMember(at, 'demo-managers-0001', marked), 'demo-managers-0002', marked);
    expect(steps(outdatedIn(active, 'demo-managers-0002', W1))).toEqual([]);
  });

  it('are labeled as held back in this term, and later lose the label', () => {
    const marks = (at: Situation, isRolling: boolean) => {
      const all = nodesIn(at);
      const leavingNodes = [
        { node: all.find((n) => n.machine.id === W1) as never, why: 'test', intent: 'replace' as const },
      ];
      const view = plannersView(at, { facts: { ...FACTS, term: 7 } });
      const found = planHoldBack(view, all, poolsIn(at, all), leavingNodes, isRolling);
      return found.flatMap((s) => (s.kind === 'set-node' ? [s.labels['skep.intent']] : []));
    };
    expect(marks(rolling, true)).toEqual(['hold-back:7', 'hold-back:7']);
    expect(marks(heldBack(rolling, W2), false)).toEqual([undefined]);
  });
});
