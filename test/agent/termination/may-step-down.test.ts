import { describe, expect, it } from 'vitest';
import { mayStepDown } from '../../../src/agent/termination/step-down.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { Member, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { aMember, aSwarm, asManager } from '../../support/planner/builders.ts';

const ME = 'n1' as NodeId;

const managers = (count: number, over: Partial<Member> = {}): readonly Member[] =>
  Array.from({ length: count }, (_, i) => aMember(`n${i + 1}`, { ...asManager(i === 1), ...(i === 1 ? over : {}) }));
const cut: Partial<Member> = { manager: { leader: false, reachability: 'unreachable' } };
const seen = (members: readonly Member[], over: Partial<SwarmView> = {}) => aSwarm({ members, ...over });
const demoteMe = { verb: 'demote', node: ME, version: 10 };

describe('a manager that is about to be terminated', () => {
  it.each([
    ['4 of 4, 3 declared', 4, 3],
    ['2 of 2, 1 declared', 2, 1],
    ['6 of 6, 5 declared', 6, 5],
    ['5 of 5, 3 declared', 5, 3],
  ])('leaves Raft: %s', (_, count, declared) => {
    expect(mayStepDown(seen(managers(count)), ME, undefined, declared)).toEqual(demoteMe);
  });

  it.each([
    ['exactly the declared number of managers', seen(managers(3)), 3],
    ['fewer managers than declared', seen(managers(4)), 5],
    ['it is the only manager', seen(managers(1)), 1],
    ['another manager is unreachable', seen(managers(4, cut)), 3],
    ['the declared count is unknown', seen(managers(4)), null],
    ['another manager is leaving', seen([...managers(4), aMember('n9', { ...asManager(), role: 'worker' })]), 3],
    ['a node is being promoted', seen([...managers(4), aMember('n9', { role: 'manager' })]), 3],
    ['a root CA rotation is in progress', seen(managers(4), { rootRotationInProgress: true }), 3],
    ['the leader has just changed', seen([...managers(4), aMember('n9', { state: 'unknown' })]), 3],
    ['it is not a manager', seen([aMember('n1'), ...managers(5).slice(1)]), 3],
    ['it has already left Raft', seen([aMember('n1', { ...asManager(), role: 'worker' }), ...managers(5).slice(1)]), 3],
    ['it is not in the node list', seen(managers(5).slice(1)), 3],
    [
      'an operator holds it',
      seen([aMember('n1', { ...asManager(), labels: { 'skep.hold': 'mine' } }), ...managers(4).slice(1)]),
      3,
    ],
  ])('stays: %s', (_, view, declared) => {
    expect(mayStepDown(view, ME, undefined, declared)).toBeNull();
  });

  it('stays while Raft has a member that the node list lacks', () => {
    const peers = managers(4).map(({ id }) => id);
    expect(mayStepDown(seen(managers(4)), ME, peers, 3)).toEqual(demoteMe);
    expect(mayStepDown(seen(managers(4)), ME, [...peers, 'ghost' as NodeId], 3)).toBeNull();
  });
});
