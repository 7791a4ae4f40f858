import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import type { EngineView, Machine } from '../../../../src/model/observed.ts';
import type { Problem } from '../../../../src/model/problem.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../../../support/planner/worlds.ts';

type Engine = 'manager' | 'worker' | 'silent' | 'stopped';

const NO_LEADER = { ok: false, problem: { kind: 'no-leader', detail: 'no quorum' } } as const;

/** What is made of managers of which none answers for the swarm, of as many declared, or one less where that is no odd number: the holds' reasons, or `waits`. */
function madeOf(
  engines: readonly Engine[],
  over: Partial<ClusterRecord> = {},
  machine: Partial<Machine> = {},
  unreachableSince: number | null = null,
  problem: Problem = NO_LEADER.problem,
) {
  const managers = (engines.length - 1 + (engines.length % 2)) as 3 | 5;
  const at = aSituation({ managers: engines.length, web: 2 }, { managers, workers: { web: 2 } }, over);
  const machines = at.machines.map((m, i): Machine => {
    const engine = engines[i];
    const one = { ...m, ...machine };
    if (engine === 'stopped') return { ...one, state: 'stopped', engine: null };
    if (engine === 'silent') return { ...one, engine: null };
    return { ...one, engine: one.engine && { ...one.engine, isManager: engine === 'manager' } };
  });
  const plan = planCluster(at.declared, seen({ ...at, machines }, { swarm: { ok: false, problem } }), {
    ...FACTS,
    unreachableSince,
  });
  expect(plan.asDeclared).toBe(false);
  return plan.holds.length > 0 ? plan.holds.map(({ reason }) => reason) : plan.waits.length > 0 && 'waits';
}

describe('a swarm in which no manager responds', () => {
  it.each<readonly [readonly Engine[], unknown, string]>([
    [['manager', 'manager', 'manager'], 'waits', 'an election'],
    [['manager', 'manager', 'stopped'], 'waits', 'a majority can elect'],
    [['manager', 'manager', 'silent'], 'waits', 'a majority can elect, whatever the third does'],
    [['manager', 'silent', 'stopped'], ['SwarmUnreachable'], 'with the silent one there may be a majority'],
    [['silent', 'silent', 'stopped'], ['SwarmUnreachable'], 'nobody knows'],
    [['silent', 'silent', 'silent'], ['SwarmUnreachable'], 'nobody knows'],
    [['manager', 'stopped', 'stopped'], ['QuorumLost'], 'one of three is none'],
    [['silent', 'stopped', 'stopped'], ['QuorumLost'], 'nor is it if it answers'],
    [['manager', 'worker', 'worker'], ['QuorumLost'], 'who was not promoted has no vote'],
    [['manager', 'manager', 'stopped', 'stopped', 'silent'], ['SwarmUnreachable'], 'three of five'],
    [['manager', 'silent', 'stopped', 'stopped', 'stopped'], ['QuorumLost'], 'two of five'],
    [['manager', 'manager', 'stopped', 'stopped'], ['QuorumLost'], 'half of them is no majority'],
    [['manager', 'silent', 'stopped', 'stopped'], ['QuorumLost'], 'nor would it be'],
  ])('%j: %j, %s', (engines, expected) => {
    expect(madeOf(engines)).toEqual(expected);
  });

  it('is awaited during creation, until the startup timeout', () => {
    const unborn = { firstReadyAt: null };
    expect(madeOf(['manager', 'worker', 'worker'], unborn, { createdAt: START })).toBe('waits');
    const late = { createdAt: START - 600_000 };
    expect(madeOf(['manager', 'worker', 'worker'], unborn, late)).toEqual(['QuorumLost']);
    expect(madeOf(['manager', 'worker', 'worker'], unborn, { createdAt: late.createdAt + 1 })).toBe('waits');
    expect(madeOf(['manager', 'worker', 'worker'], {}, { createdAt: START })).toEqual(['QuorumLost']);
  });

  it('is awaited while the only Raft member responds, and the other two are still to be promoted', () => {
    const at = aSituation({ managers: 3, web: 2 }, { managers: 3, workers: { web: 2 } });
    const ids = at.machines.flatMap(({ engine }) => engine?.nodeId ?? []);
    function holdsWith(peers: readonly NodeId[]) {
      const machines = at.machines.map(
        (m, i): Machine => ({
          ...m,
          engine: m.engine && { ...m.engine, isManager: i === 0, ...(i === 0 && { peers }) },
        }),
      );
      const { holds } = planCluster(at.declared, seen({ ...at, machines }, { swarm: NO_LEADER }), FACTS);
      return holds.map(({ reason }) => reason);
    }
    expect([holdsWith(ids.slice(0, 1)), holdsWith(ids.slice(0, 3))]).toEqual([[], ['QuorumLost']]);
  });

  it('is held when the responding managers have elected no leader for five minutes', () => {
    const elects = (minutes: number) => madeOf(['manager', 'manager', 'stopped'], {}, {}, START - minutes * 60_000);
    expect(elects(4)).toBe('waits');
    expect(elects(5)).toEqual(['QuorumLost']);
    // Who is only told to wait has not heard that nobody leads.
    const throttled = { kind: 'throttled', retryAfterMs: 1_000 } as const;
    expect(madeOf(['manager', 'manager', 'stopped'], {}, {}, START - 300_000, throttled)).toBe('waits');
  });
});

describe('managers that cannot serve the swarm API', () => {
  const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
  /** What each manager's engine says of itself; null: it does not answer. As many as are given are there. */
  const held = (engines: readonly (Partial<EngineView> | null)[], unreachableSince: number | null = null) => {
    const managers = three.machines.slice(0, engines.length).map((m, i): Machine => {
      const engine = engines[i];
      return { ...m, engine: engine ? ({ ...m.engine, ...engine } as EngineView) : null };
    });
    const machines = [...managers, ...three.machines.slice(3)];
    const { holds } = planCluster(three.declared, seen({ ...three, machines }, { swarm: NO_LEADER }), {
      ...FACTS,
      unreachableSince,
    });
    return holds[0];
  };
  const knows = (...ns: readonly number[]) => ({ peers: ns.map((n) => `n-demo-managers-000${n}` as NodeId) });
  const worker = { isManager: false };

  it('are not awaited in a cluster that was never Ready when most voters are gone', () => {
    const unborn = { ...three, record: { ...three.record, firstReadyAt: null } };
    const reasons = (gone: number, made: number) => {
      const managers = three.machines.slice(0, 3).map((m, i): Machine => {
        const engine = m.engine && { ...m.engine, ...knows(1, 2, 3) };
        return {
          ...m,
          createdAt: START,
          engine: i < gone && engine ? { ...engine, nodeId: null, isManager: false } : engine,
        };
      });
      const machines = [...managers.slice(gone - made), ...three.machines.slice(3)];
      return planCluster(unborn.declared, seen({ ...unborn, machines }, { swarm: NO_LEADER }), FACTS).holds.map(
        ({ reason }) => reason,
      );
    };
    expect([reasons(0, 0), reasons(1, 0)]).toEqual([[], []]);
    expect([reasons(2, 0), reasons(2, 2)]).toEqual([['QuorumLost'], ['QuorumLost']]);
  });

  it('are unlocked first when one is locked', () => {
    expect(held([{}, {}, { swarm: 'locked' }])?.reason).toBe('Locked');
  });

  it('are awaited when none responds, because their disks may hold the remaining swarm state', () => {
    const machines = three.machines.map((m) => ({ ...m, engine: null, createdAt: START - 600_000 }));
    const { holds } = planCluster(
      three.declared,
      seen({ ...three, machines }, { swarm: { ok: true, value: null } }),
      FACTS,
    );
    expect(holds).toMatchObject([
      { reason: 'SwarmUnreachable', release: expect.stringContaining('wait half a minute') },
    ]);
    expect(holds[0]?.release).not.toMatch(/remove|--start-over/);
  });

  it('can elect a leader when most agree on the voters, even if one is unaware of its removal from Raft', () => {
    expect(held([knows(1, 2), knows(1, 2), knows(1, 2, 3)])).toBeUndefined();
    expect(held([knows(1, 2, 3), { ...knows(1, 2, 3), nodeId: null }])).toBeUndefined();
    expect(held([knows(1, 2), knows(2, 3), knows(1, 3)])?.reason).toBe('QuorumLost');
  });

  it.each<[string, Parameters<typeof held>, string, string]>([
    [
      'a responding manager can be the survivor',
      [[{}, worker, worker]],
      '1 of 3 managers respond and the swarm has no quorum',
      'enough managers return (skep starts stopped ones); if they are permanently lost: skep recover demo --survivor demo-managers-0001',
    ],
    [
      'there is no survivor when all respond as workers',
      [[worker, worker, worker]],
      '0 of 3 managers respond and the swarm has no quorum',
      'enough managers return (skep starts stopped ones); if they are permanently lost: skep recover demo',
    ],
    [
      'no manager is left to recover from',
      [[]],
      '0 of 3 managers respond and the swarm has no quorum',
      "the managers return with their disks; if they are permanently lost: skep recover demo --from BACKUP --key-file FILE (later changes to the swarm are lost); or without a backup: skep recover demo --start-over (the swarm's services, secrets and configs are lost)",
    ],
    [
      'they elect no leader',
      [[{}, {}, {}], START - 300_000],
      '3 of 3 managers respond and the swarm has had no leader since 2023-11-14 22:08:20 UTC',
      'enough managers return (skep starts stopped ones); if they are permanently lost: skep recover demo --survivor demo-managers-0001',
    ],
  ])('are held with a remedy: %s', (_, given, why, release) => {
    expect(held(...given)).toMatchObject({ reason: 'QuorumLost', what: 'every change to the swarm', why, release });
  });
});

it('managers that can elect a leader are reported as doing so', () => {
  const { declared, ...at } = aSituation({ managers: 3 }, { managers: 3 });
  const { waits } = planCluster(declared, seen({ declared, ...at }, { swarm: NO_LEADER }), FACTS);
  expect(waits).toMatchObject([{ what: 'the managers are electing a leader' }]);
});

it.each<[Problem, string]>([
  [
    { kind: 'unreachable', what: 'the swarm', detail: 'no response within 3 s', isTimeout: true },
    'Docker on demo-managers-0001 did not respond in time, possibly because the server is overloaded',
  ],
  [{ kind: 'unreachable', what: 'the swarm', detail: 'socket hang up' }, 'the swarm is unreachable: socket hang up'],
])('a sole manager is not reported as electing a leader: %j', (problem, what) => {
  const at = aSituation({ managers: 1 }, { managers: 1 });
  const { waits, holds } = planCluster(at.declared, seen(at, { swarm: { ok: false, problem } }), FACTS);
  expect([waits, holds]).toMatchObject([[{ what }], []]);
});

it('managers whose containers were paused are held with a single command that resumes them', () => {
  const base = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
  const [m1, m2] = base.machines.map(({ id }) => id);
  const machines = base.machines.map((m) =>
    m.id === m1 || m.id === m2 ? { ...m, engine: null, isPaused: true as const } : m,
  );
  const { holds } = planCluster(base.declared, seen({ ...base, machines }, { swarm: NO_LEADER }), FACTS);
  expect(holds).toMatchObject([{ reason: 'SwarmUnreachable', release: `docker unpause ${m1} ${m2}` }]);
});

describe('a swarm that no machine reports membership in', () => {
  const LATE = START - 3_600_000;
  const [M1, M2, M3] = ['demo-managers-0001', 'demo-managers-0002', 'demo-managers-0003'];
  const OUT = { swarm: 'inactive', nodeId: null, isManager: false } as const;
  const base = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
  const held = (change: (machine: Machine) => Partial<Machine>) => {
    const machines = base.machines.map((m) => {
      const out = { ...m, createdAt: LATE, engine: m.engine && { ...m.engine, ...OUT } };
      return { ...out, ...change(m) };
    });
    const { holds } = planCluster(
      base.declared,
      seen({ ...base, machines }, { swarm: { ok: true, value: null } }),
      FACTS,
    );
    return holds.map(({ reason, why }) => `${reason}: ${why}`);
  };
  const silent = { engine: null };

  it('may exist on managers with unreachable engines, and only those are named', () => {
    expect(held(({ id }) => (id === M1 || id === M2 ? silent : {}))).toEqual([
      expect.stringMatching(`^SwarmUnreachable: the engine of ${M1}, ${M2} is unreachable`),
    ]);
    expect(held(({ id }) => (id === M3 ? {} : silent))[0]).toMatch(` of ${M1}, ${M2} is unreachable`);
  });

  it('is not attributed to managers that are stopped or still starting', () => {
    expect(held(({ id }) => (id === M1 ? { ...silent, state: 'stopped' } : {}))).toEqual([]);
    expect(held(({ id }) => (id === M1 ? { ...silent, createdAt: START } : {}))).toEqual([]);
  });

  it('is considered gone when all managers respond', () => {
    expect(held(() => ({}))).toHaveLength(1);
    expect(held(() => ({}))[0]).not.toMatch(/is unreachable/);
  });
});

it('the hold for a locked manager explains how to unlock it, and what to do if the others are lost', () => {
  const at = aSituation({ managers: 3 }, { managers: 3 });
  const machines = at.machines.map((m): Machine => ({ ...m, engine: m.engine && { ...m.engine, swarm: 'locked' } }));
  const { holds } = planCluster(at.declared, seen({ ...at, machines }, { swarm: NO_LEADER }), FACTS);
  expect(holds).toMatchObject([
    { reason: 'Locked', release: expect.stringMatching(/swarm unlock.*--unlock-key-file/) },
  ]);
});
