import { describe, expect, it } from 'vitest';
import { tasksOn } from '../../../../src/controller/plan/drains/placement.ts';
import { sortByRemovalOrder } from '../../../../src/controller/plan/leaving-nodes.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aSwarm, aTask, START } from '../../../support/planner/builders.ts';
import { ADMITTED, aNode, JOINING } from '../../../support/planner/worlds.ts';

const intent = (what: string) => ({ labels: { ...ADMITTED('web'), 'skep.intent': what } });

describe('the removal order', () => {
  /** In their order; each is made a moment before the one after it, so that age alone would turn them around. */
  const order = [
    { ...aNode('web', 1, { member: intent('remove:1') }), name: 'one that leaves' },
    { ...aNode('web', 2), member: null, name: 'one without a member' },
    { ...aNode('web', 3, { member: JOINING }), name: 'one that joins' },
    { ...aNode('web', 4, { member: { state: 'down' } }), name: 'one that is down' },
    { ...aNode('web', 5, { member: { availability: 'pause' } }), name: 'one that somebody paused' },
    { ...aNode('web', 6), name: 'one that serves' },
  ].map((node, i) => ({ ...node, machine: { ...node.machine, createdAt: START + i } }));
  const names = (nodes: readonly object[]) => nodes.map((n) => (n as { name: string }).name);

  it('starts with the least available node', () => {
    expect(names(sortByRemovalOrder([...order].reverse(), new Set()))).toEqual(names(order));
  });

  it.each<[string, Partial<Member>, Parameters<typeof aNode>[2]]>([
    ['replaced', intent('replace:1'), { member: intent('remove:1') }],
    ['stopped', {}, { machine: { state: 'stopped' } }],
    ['disconnected', { state: 'disconnected' }, { member: { state: 'down' } }],
    ['unknown', { state: 'unknown' }, {}],
    ['held back by skep', { availability: 'pause', ...intent('hold-back:1') }, {}],
  ])('correctly ranks a node that is %s', (what, member, like) => {
    const one = aNode('web', 1, { member });
    const machine = { ...one.machine, ...(what === 'stopped' && { state: 'stopped' as const }), createdAt: START + 1 };
    const other = what === 'stopped' ? { ...aNode('web', 2), member: null } : aNode('web', 2, like);
    // Of two that are worth the same the younger goes first.
    const pair = [other, { ...one, machine }];
    expect(sortByRemovalOrder(pair, new Set())[0]?.machine.id).toBe(one.machine.id);
    const older = { ...one, machine: { ...machine, createdAt: START - 1 } };
    expect(sortByRemovalOrder([older, other], new Set())[0]?.machine.id).toBe(other.machine.id);
  });

  it('puts an outdated node before all others', () => {
    const serving = order[5] as (typeof order)[number];
    expect(names(sortByRemovalOrder(order, new Set([serving])))[0]).toBe('one that serves');
  });
});

it('tasks are indexed by node, in order, and unassigned tasks belong to no node', () => {
  const tasks = ['3', '1', '2'].map((id) => aTask('x', 'a', { id })).concat(aTask('x', null), aTask('x', 'b'));
  const swarm = aSwarm({ tasks });
  expect(tasksOn('a' as never, swarm).map(({ id }) => id)).toEqual(['1', '2', '3']);
  expect(tasksOn('a' as never, swarm)).toBe(tasksOn('a' as never, swarm));
  expect([tasksOn('b' as never, swarm).length, tasksOn('c' as never, swarm), tasksOn(null as never, swarm)]).toEqual([
    1,
    [],
    [],
  ]);
});
