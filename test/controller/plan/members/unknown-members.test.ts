import { describe, expect, it } from 'vitest';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, type Situation, withMember } from '../../../support/planner/worlds.ts';

const W2 = 'demo-web-0002';

/** How the second worker is taken, of which no machine is left. */
function takenFor(over: Partial<Member>, change: (at: Situation) => Situation = withoutMachine(W2)): Member['state'] {
  const at = change(withMember(aSituation({ managers: 1, web: 2 }, { managers: 1, workers: { web: 1 } }), W2, over));
  const { members } = plannersView(at).swarm;
  expect(members.filter((m) => m.hostname !== W2)).toEqual(at.swarm.members.filter((m) => m.hostname !== W2));
  return members.find((m) => m.hostname === W2)?.state as Member['state'];
}

const withoutMachine = (id: string) => (at: Situation) => ({ ...at, machines: at.machines.filter((m) => m.id !== id) });

describe('a member that the swarm reports as unknown', () => {
  it('is treated as down when its machine is gone', () => {
    expect(takenFor({ state: 'unknown' })).toBe('down');
  });

  it('stays unknown while its machine exists or could not be inspected', () => {
    expect(takenFor({ state: 'unknown' }, (at) => at)).toBe('unknown');
    const silent = (at: Situation) => ({ ...at, machines: at.machines.map((m) => ({ ...m, engine: null })) });
    expect(takenFor({ state: 'unknown' }, silent)).toBe('unknown');
  });

  it('stays unknown when it is a manager or being promoted, because Raft tracks its reachability', () => {
    const manager = { leader: false, reachability: 'unreachable' } as const;
    expect(takenFor({ state: 'unknown', role: 'manager', manager })).toBe('unknown');
    expect(takenFor({ state: 'unknown', role: 'worker', manager })).toBe('unknown');
    expect(takenFor({ state: 'unknown', role: 'manager', manager: null })).toBe('unknown');
  });

  it('is the only kind treated as down: a ready member without a machine stays ready until the swarm reports otherwise', () => {
    expect(takenFor({ state: 'ready' })).toBe('ready');
    const other = (at: Situation) => withMember(withoutMachine(W2)(at), 'demo-web-0001', { state: 'unknown' });
    expect(takenFor({ state: 'ready' }, other)).toBe('ready');
  });
});
