import { describe, expect, it } from 'vitest';
import { canLeave, majority, mayDemote, mayPromote, mayRemoveDead } from '../../src/model/swarm/quorum.ts';
import { aMember } from '../support/planner/builders.ts';

/**
 * The table of safety.md 2, row by row: what may be begun at n/reachable, and under which declared numbers. `replacing`
 * stands for a promotion at n = declared. What a row does not name may not be begun.
 */
const ROWS: Readonly<Record<string, readonly string[]>> = {
  '1/1': ['promote 3', 'promote 5', 'promote 7', 'replace 1'],
  '2/2': ['promote 3', 'promote 5', 'promote 7', 'demote 1'],
  '3/3': ['promote 5', 'promote 7', 'replace 3', 'demote 1'],
  '3/2': ['remove'],
  '4/4': ['promote 5', 'promote 7', 'demote 1', 'demote 3'],
  '4/3': ['remove'],
  '5/5': ['promote 7', 'replace 5', 'demote 1', 'demote 3'],
  '5/4': ['remove'],
  '5/3': ['remove'],
  '6/6': ['promote 7', 'demote 1', 'demote 3', 'demote 5'],
  '6/5': ['remove'],
  '6/4': ['remove'],
  '7/7': ['replace 7', 'demote 1', 'demote 3', 'demote 5'],
  '7/6': ['remove'],
  '7/5': ['remove'],
  '7/4': ['remove'],
  '8/8': ['demote 1', 'demote 3', 'demote 5', 'demote 7'],
  '8/7': ['remove'],
  '8/6': ['remove'],
  '8/5': ['remove'],
};
const DECLARED = [1, 3, 5, 7] as const;

function allowed(n: number, reachable: number): readonly string[] {
  const raft = { n, reachable };
  return [
    ...DECLARED.flatMap((d) => (mayPromote(raft, d) ? [`promote ${d}`] : [])),
    ...DECLARED.flatMap((d) => (mayPromote(raft, d, true) ? [`replace ${d}`] : [])),
    ...DECLARED.flatMap((d) => (mayDemote(raft, d) ? [`demote ${d}`] : [])),
    ...(mayRemoveDead(raft) ? ['remove'] : []),
  ];
}

describe('quorum arithmetic', () => {
  const states = Array.from({ length: 9 }, (_, n) => n).flatMap((n) =>
    Array.from({ length: n + 1 }, (_, r) => [n, r] as const),
  );

  it.each(states)('%i members, %i reachable: allows exactly the changes in the table', (n, reachable) => {
    expect(allowed(n, reachable)).toEqual(ROWS[`${n}/${reachable}`] ?? []);
  });

  it('never demotes the last manager, regardless of the spec', () => {
    expect(mayDemote({ n: 1, reachable: 1 }, 0)).toBe(false);
    expect(mayDemote({ n: 2, reachable: 2 }, 0)).toBe(true);
  });

  it('keeps a majority, with one to spare if three or more managers are declared', () => {
    for (const [n, reachable] of states) {
      for (const declared of DECLARED.filter((d) => mayDemote({ n, reachable }, d))) {
        expect(reachable - 1 - majority(n - 1)).toBeGreaterThanOrEqual(declared >= 3 ? 1 : 0);
      }
      if (n > 1 && mayPromote({ n, reachable }, 7)) expect(reachable).toBeGreaterThanOrEqual(majority(n + 1));
      if (mayRemoveDead({ n, reachable })) expect(reachable).toBeGreaterThanOrEqual(majority(n - 1));
    }
  });

  it('has a row for every state with a quorum, and for no other', () => {
    const withQuorum = states.filter(([n, r]) => r >= majority(n)).map(([n, r]) => `${n}/${r}`);
    expect(Object.keys(ROWS).sort()).toEqual(withQuorum.sort());
  });
});

it('a demoted manager leaves raft when the other reachable managers form a majority without it', () => {
  const peer = (reachability: 'reachable' | 'unreachable') =>
    aMember('one', { role: 'worker', manager: { leader: false, reachability } });
  const leaves = (n: number, reachable: number) => [
    canLeave(peer('reachable'), { n, reachable }),
    canLeave(peer('unreachable'), { n, reachable }),
  ];
  expect(leaves(3, 3)).toEqual([true, true]);
  expect(leaves(3, 2)).toEqual([false, true]);
  expect(leaves(2, 1)).toEqual([false, true]);
  // One that is out already keeps nobody.
  expect(canLeave(aMember('one'), { n: 3, reachable: 2 })).toBe(true);
});
