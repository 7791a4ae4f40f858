import { describe, expect, it } from 'vitest';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { TracedChange } from '../../../src/simulation/trace.ts';
import {
  aLook,
  anEffect,
  aTrace,
  aWorld,
  lose,
  machineIn,
  memberIn,
  removeMachine,
  runTask,
  swarmIn,
} from '../support/a-trace.ts';

const setRole = (machine: string, role: 'manager' | 'worker') => (world: World) =>
  void Object.assign(memberIn(world, machine), { role });

/** A joined worker of the managers' pool, to be promoted. */
function withCandidate(managers: 1 | 3 | 5, there: number): World {
  const world = aWorld({ managers }, { managers: there + 1 });
  const swarm = swarmIn(world);
  memberIn(world, `managers-${there + 1}`).role = 'worker';
  swarm.peers.pop();
  return world;
}
function edited(world: World, edit: (world: World) => void): World {
  edit(world);
  return world;
}
const judged = (invariant: keyof typeof INVARIANTS, change: TracedChange): readonly string[] =>
  INVARIANTS[invariant](aTrace([change])).map(({ why }) => why);

describe('S1: a disallowed membership change', () => {
  it.each([
    [
      'detects a promotion while a manager is dead',
      anEffect(
        'promote',
        edited(withCandidate(5, 3), (w) => lose(w, 'managers-3')),
        setRole('managers-4', 'manager'),
      ),
    ],
    [
      'detects a promotion beyond the declared count',
      anEffect('promote', withCandidate(3, 4), setRole('managers-5', 'manager')),
    ],
    [
      'detects a demotion with no manager to spare',
      anEffect('demote', aWorld({ managers: 3 }), setRole('managers-2', 'worker')),
    ],
    [
      'detects the removal of a dead manager without a majority',
      anEffect(
        'demote',
        edited(aWorld({ managers: 3 }), (w) => {
          lose(w, 'managers-2');
          lose(w, 'managers-3');
        }),
        setRole('managers-3', 'worker'),
      ),
    ],
  ])('%s', (_, change) => expect(judged('S1', change)).toHaveLength(1));

  it.each([
    [
      'a promotion toward the declared count',
      anEffect('promote', withCandidate(3, 2), setRole('managers-3', 'manager')),
    ],
    [
      'the demotion of a surplus manager',
      anEffect('demote', aWorld({ managers: 3 }, { managers: 4 }), setRole('managers-4', 'worker')),
    ],
    [
      'the removal of a dead manager',
      anEffect(
        'demote',
        edited(aWorld({ managers: 3 }), (w) => lose(w, 'managers-3')),
        setRole('managers-3', 'worker'),
      ),
    ],
    [
      'a change when a manager died after the observation',
      anEffect(
        'promote',
        edited(withCandidate(5, 3), (w) => lose(w, 'managers-3')),
        setRole('managers-4', 'manager'),
        { saw: withCandidate(5, 3) },
      ),
    ],
  ])('allowed: %s', (_, change) => expect(judged('S1', change)).toEqual([]));

  it('detects the leader being removed before another eligible outdated manager', () => {
    const world = aWorld({ managers: 3 }, { managers: 4 });
    for (const id of ['managers-1', 'managers-2']) machineIn(world, id).hash = 'v1:old';
    const leaderGoes = (edit: (w: World) => void) =>
      judged('S1', anEffect('demote', edited(structuredClone(world), edit), setRole('managers-1', 'worker')));
    expect(leaderGoes(() => {})).toEqual(['demo: the leader is demoted before managers-2']);
    expect(
      leaderGoes((w) => void Object.assign(machineIn(w, 'managers-2'), { hash: machineIn(w, 'managers-3').hash })),
    ).toEqual([]);
    expect(leaderGoes((w) => void Object.assign(memberIn(w, 'managers-2').labels, { 'skep.hold': 'no' }))).toEqual([]);
    expect(leaderGoes((w) => runTask(w, 'managers-2'))).toEqual([]);
    const taken = { leaving: { cause: 'terminating', at: null } } as const;
    expect(leaderGoes((w) => void Object.assign(machineIn(w, 'managers-1'), taken))).toEqual([]);
    expect(leaderGoes((w) => void Object.assign(machineIn(w, 'managers-1'), { pool: 'web' }))).toEqual([]);
    expect(leaderGoes((w) => void Object.assign(swarmIn(w), { leader: memberIn(w, 'managers-3').id }))).toEqual([]);
  });

  it('detects a running manager being declared dead soon after it was seen healthy', () => {
    const well = aWorld({ managers: 3 });
    const unhealthy = edited(structuredClone(well), (w) => lose(w, 'managers-3'));
    const afterMs = (at: number, world = unhealthy) =>
      INVARIANTS.S1(
        aTrace([
          aLook(well, { at: 0 }),
          anEffect('demote', world, setRole('managers-3', 'worker'), { at, look: aLook(world, { at }) }),
        ]),
      ).map(({ why }) => why);
    expect(afterMs(20_000)).toEqual(['demo: managers-3 is declared dead 20 s after it was healthy']);
    expect(afterMs(3_600_000)).toEqual([]);
    expect(
      afterMs(
        20_000,
        edited(structuredClone(unhealthy), (w) => removeMachine(w, 'managers-3')),
      ),
    ).toEqual([]);
  });

  it('applies only to clusters that were Ready once and are not being deleted', () => {
    const young = aWorld({ managers: 3 });
    Object.assign(young.record ?? {}, { firstReadyAt: null });
    const doomed = aWorld({ managers: 3 });
    Object.assign(doomed.record ?? {}, { deletion: { markedAt: 1, because: 'gone' } });
    for (const world of [young, doomed]) {
      expect(judged('S1', anEffect('demote', world, setRole('managers-2', 'worker')))).toEqual([]);
    }
  });
});

describe('a recovery requested by an operator', () => {
  it('is exempt from S1, S2 and S3', () => {
    const world = aWorld({ managers: 3 });
    const intent = { id: 'i', kind: 'recover', by: 'ops', at: 1, reason: null, until: null } as const;
    const change = (recovers: boolean) => {
      const before = structuredClone(world);
      if (before.record && recovers) before.record = { ...before.record, intents: [intent] };
      return before;
    };
    const founds = (w: World) =>
      void w.swarms.push({ ...swarmIn(w), id: 'second' as never, members: [memberIn(w, 'managers-2')] });
    const judgements = (recovers: boolean) => [
      ...judged('S1', anEffect('demote', change(recovers), setRole('managers-2', 'worker'))),
      ...judged(
        'S2',
        anEffect('remove-machine', change(recovers), (w) => removeMachine(w, 'managers-3')),
      ),
      ...judged('S3', anEffect('init-swarm', change(recovers), founds)),
    ];
    expect(judgements(false)).toHaveLength(3);
    expect(judgements(true)).toEqual([]);
  });
});

describe('S2: concurrent changes and leftover raft peers', () => {
  it('detects a change started while another is in flight', () => {
    const world = aWorld({ managers: 3 }, { managers: 5 });
    memberIn(world, 'managers-5').role = 'worker';
    expect(judged('S2', anEffect('demote', world, setRole('managers-4', 'worker')))).toEqual([
      'demo: a change is started while managers-5 is in flight',
    ]);
  });

  it('detects a manager terminated before it has left raft', () => {
    const remove = (w: World) => removeMachine(w, 'managers-3');
    expect(judged('S2', anEffect('remove-machine', aWorld({ managers: 3 }), remove))).toEqual([
      'demo: managers-3 is terminated while still a Raft member',
    ]);
    const demoted = aWorld({ managers: 3 });
    swarmIn(demoted).peers.pop();
    expect(judged('S2', anEffect('remove-machine', demoted, remove))).toEqual([]);
  });

  it('detects a raft peer left behind in the steady state', () => {
    const world = edited(aWorld({ managers: 3 }), (w) => removeMachine(w, 'managers-3'));
    const statuses = new Map([[world.cluster, { status: { phase: 'Ready' } } as never]]);
    const end = { at: 5, declared: new Map(), statuses, worlds: [world] };
    expect(INVARIANTS.S2(aTrace([], { end })).map(({ why }) => why)).toEqual([
      'raft peer n-managers-3 of demo is left behind',
    ]);
  });
});

describe('S3: a second swarm', () => {
  it('detects a member joining a second swarm', () => {
    const world = aWorld({ managers: 3 });
    const [first] = structuredClone(world.swarms);
    if (first) world.swarms.push({ ...first, id: 'second' as never, members: first.members.slice(0, 1) });
    const join = anEffect('join', world, (w) => {
      w.swarms[1]?.members.push(memberIn(w, 'managers-2'));
    });
    expect(judged('S3', join)).toEqual(['demo: a second swarm, second, has members']);
  });

  it('detects a swarm being initialized although the record names one', () => {
    const world = aWorld({ managers: 3 });
    const init = anEffect('init-swarm', world, (w) => {
      w.swarms.push({ ...swarmIn(w), id: 'second' as never, members: [memberIn(w, 'managers-2')] });
    });
    expect(judged('S3', init)).toEqual(['demo: a swarm is started although its record names one']);
    const first = aWorld({ managers: 1 });
    Object.assign(first.record ?? {}, { swarmId: null });
    const [swarm] = first.swarms.splice(0);
    expect(
      judged(
        'S3',
        anEffect('init-swarm', first, (w) => void w.swarms.push(swarm as never)),
      ),
    ).toEqual([]);
  });
});
