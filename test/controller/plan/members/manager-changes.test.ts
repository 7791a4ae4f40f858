import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import { aMember, START } from '../../../support/planner/builders.ts';
import { engineOf, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import { outdatedIn } from '../../../support/planner/rollout-worlds.ts';
import {
  ADMITTED,
  aSituation,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Who leaves raft, and what is said meanwhile. */

const [M1, M2, M3, M4, M5] = [1, 2, 3, 4, 5].map((n) => `demo-managers-000${n}` as MachineId) as [
  MachineId,
  MachineId,
  MachineId,
  MachineId,
  MachineId,
];
const DOWN = { state: 'down', manager: { leader: false, reachability: 'unreachable' } } as const;
const three = aSituation({ managers: 3 }, { managers: 3 });
const without = (at: Situation, ...ids: readonly string[]): Situation => ({
  ...at,
  machines: at.machines.filter((m) => !ids.includes(m.id)),
});
const planned = (at: Situation): Plan => planCluster(at.declared, seen(at), FACTS);
const kinds = ({ batch }: Plan) => batch.map((step) => step.kind);
const badFor = (at: Situation, ...ids: readonly MachineId[]): Situation =>
  withRecord(at, {
    health: ids.map((machine) => ({ kind: 'bad', machine, pool: 'managers', at: START - 540_000 })),
  });

describe('a dead manager', () => {
  it('is demoted without a hold', () => {
    const plan = planned(without(three, M3));
    expect(plan.batch).toMatchObject([{ kind: 'grow-pool' }, { kind: 'demote', why: 'its machine no longer exists' }]);
    expect(plan.holds).toEqual([]);
  });

  it('stays in Raft while a new leader counts on an unreachable manager, which may be the dead one', () => {
    const back = badFor(withMember(three, M2, DOWN), M2);
    expect(kinds(planned(back))).toContain('demote');
    const elected = withMember(withMachine(back, M3, { engine: null }), M3, { state: 'unknown' });
    const plan = planned(elected);
    expect(kinds(plan)).not.toContain('demote');
    expect(plan.waits.map(({ what }) => what)).toContain(
      `${M2} has failed but remains in Raft: the swarm does not list all its nodes yet`,
    );
  });

  it('is awaited and not demoted again when it is already demoted', () => {
    const plan = planned(withMember(without(three, M3), M3, { role: 'worker', ...DOWN }));
    expect(kinds(plan)).not.toContain('demote');
    expect(plan.waits.map(({ what }) => what).filter((what) => what.startsWith(M3))).toEqual([
      `${M3} is leaving the Raft cluster`,
    ]);
  });

  it('stays in Raft until the demotion of a needed manager is canceled', () => {
    const needed = withMember(withMember(without(three, M3), M3, DOWN), M2, { role: 'worker' });
    expect(planned(needed).batch).toMatchObject([{ kind: 'grow-pool' }, { kind: 'promote', hostname: M2 }]);
    expect(kinds(planned(withMember(needed, M2, { labels: { 'skep.hold': 'me' } })))).not.toContain('promote');
  });

  it('cancels no demotion while it may still return', () => {
    const plan = planned(withMember(withMember(three, M3, DOWN), M2, { role: 'worker' }));
    const { holds, waits } = plan;
    expect(kinds(plan)).not.toContain('promote');
    expect(holds).toMatchObject([{ reason: 'MembershipUnsettled' }]);
    expect(waits.map(({ what }) => what)).not.toContain(`${M2} is leaving the Raft cluster`);
    expect(planned(withMember(three, M2, { role: 'worker' })).holds).toEqual([]);
  });

  it('is removed by force when it was promoted but never joined Raft, because it cannot be demoted', () => {
    const promoted = withMember(without(three, M3), M3, { manager: null, state: 'down' });
    expect(planned(promoted).batch).toMatchObject([
      { kind: 'grow-pool' },
      { kind: 'remove-member', hostname: M3, force: true },
    ]);
  });

  it('that never joined Raft is held when an operator protects or created it, and blocks promotions', () => {
    const promoted = withMember(without(three, M3), M3, { manager: null, state: 'down' });
    const kept = withMember(promoted, M3, { labels: { ...ADMITTED('managers'), 'skep.hold': 'mine' } });
    expect(planned(kept).holds).toMatchObject([{ reason: 'Paused', what: `remove ${M3} from the Raft cluster` }]);
    expect(kinds(planned(kept))).not.toContain('remove-member');
    const theirs = aMember('laptop', { role: 'manager', manager: null, state: 'down' });
    expect(planned(withMore(three, theirs)).holds).toMatchObject([
      { release: 'skep docker demo -- node rm --force laptop' },
    ]);
    expect(planned(withMore(three, { ...theirs, ...DOWN })).holds).toMatchObject([
      { release: 'skep docker demo -- node demote laptop' },
    ]);
    expect(planned(withMore(three, { ...theirs, state: 'unknown' })).holds).toEqual([]);
  });

  it('is not removed by force when another node is the one being promoted', () => {
    const promoting = withMember(withMember(without(three, M3), M3, DOWN), M2, { manager: null });
    expect(kinds(planned(promoting))).not.toContain('remove-member');
  });

  it('is exempt from the circuit breaker, so two of five are removed one at a time', () => {
    const five = aSituation({ managers: 5 }, { managers: 5 });
    const plan = planned(badFor(withMember(withMember(five, M4, DOWN), M5, DOWN), M4, M5));
    expect(kinds(plan)).toEqual(['grow-pool', 'demote']);
    expect(plan.holds).toEqual([]);
  });
});

describe('a dead manager that its provider is also reclaiming', () => {
  it('is removed only once', () => {
    const four = aSituation({ managers: 4 }, { managers: 3 });
    const leaving = withMachine(four, M4, { leaving: { cause: 'terminating', at: null } });
    const demoted = withMember(leaving, M4, { role: 'worker', manager: null, state: 'down' });
    expect(kinds(planned(badFor(demoted, M4)))).toEqual(['remove-machine']);
  });
});

describe('an unhealthy manager that still responds', () => {
  it('is not considered dead', () => {
    const { waits } = planned(badFor(withMember(three, M3, { state: 'down' }), M3));
    expect(waits.filter(({ what }) => what.includes('dead'))).toEqual([]);
  });
});

describe('a member that skep did not create', () => {
  it('causes no hold unless it is a manager', () => {
    for (const state of ['down', 'ready'] as const)
      expect(planned(withMore(three, aMember('laptop', { state }))).holds).toEqual([]);
  });
});

describe('a manager with skep.hold', () => {
  it('stays in Raft, and the next outdated manager is retired', () => {
    const rollout = { startedAt: START, state: 'moving', since: START, weak: [] } as const;
    const four = outdatedIn(aSituation({ managers: 4 }, { managers: 3 }, { rollout }), M1, M2, M3);
    const keep = (at: Situation, id: string) =>
      withMember(at, id, { labels: { ...ADMITTED('managers'), 'skep.hold': 'mine' } });
    expect(planned(four).batch).toMatchObject([{ kind: 'demote', hostname: M2 }]);
    expect(planned(keep(four, M2)).batch).toMatchObject([{ kind: 'demote', hostname: M3 }]);
    const all = planned([M1, M2, M3].reduce(keep, four));
    expect(kinds(all)).not.toContain('demote');
    expect(all.holds.map(({ what }) => what)).toContain(`demote ${M2}`);
  });

  it.each([M2, M3])('keeps three managers from stopping at two on their way to one, if it is %s', (id) => {
    const shrinking = aSituation({ managers: 3 }, { managers: 1 });
    expect(kinds(planned(shrinking))).toContain('demote');
    const outdated = outdatedIn(shrinking, id);
    const plan = planned(withMember(outdated, id, { labels: { ...ADMITTED('managers'), 'skep.hold': 'mine' } }));
    expect(kinds(plan)).not.toContain('demote');
    expect(plan.holds.map(({ what }) => what)).toContain(`demote ${id}`);
  });
});

describe('Raft peers that are missing from the node list', () => {
  const ghost = ['ghost' as NodeId];
  it('are those that the queried manager reports', () => {
    const asked = { ...three, swarm: { ...three.swarm, through: M2 } };
    expect(planned(engineOf(asked, M2, { peers: ghost })).holds).toMatchObject([{ reason: 'MembershipUnsettled' }]);
    expect(planned(engineOf(asked, M1, { peers: ghost })).holds).toEqual([]);
  });

  it('are unknown when the engine of that manager has since become unreachable', () => {
    expect(planned(withMachine(three, M1, { engine: null })).holds).toEqual([]);
  });
});

describe('an outdated manager that was drained manually', () => {
  it('is left alone, and reported while no other manager may be replaced', () => {
    const rollout = { startedAt: START, state: 'well', since: START - 3_600_000, weak: [] } as const;
    const one = outdatedIn(aSituation({ managers: 1 }, { managers: 1 }, { rollout }), M1);
    const held = (at: Situation) => planned(at).holds.map(({ what }) => what);
    expect(held(withMember(one, M1, { availability: 'drain' }))).toEqual([`replace ${M1}`]);
    expect(held(one)).toEqual([]);
    const two = outdatedIn(aSituation({ managers: 3 }, { managers: 3 }, { rollout }), M1, M2);
    expect(held(withMember(two, M1, { availability: 'drain' }))).toEqual([]);
  });
});

describe('a node that is due for promotion', () => {
  const joined = withMember(three, M3, { ...JOINING, role: 'worker', manager: null });
  const large = { ...joined, swarm: { ...joined.swarm, stateBytes: 3_900_000 } };
  const on = (engineVersion: string, at: Situation) => withMember(at, M1, { engineVersion });

  it('stays a worker while a manager runs a Docker version that corrupts large state transfers', () => {
    const plan = planned(on('29.4.3', large));
    expect(kinds(plan)).not.toContain('promote');
    expect(plan.holds).toMatchObject([
      { reason: 'MembershipUnsettled', why: expect.stringContaining(`on ${M1}, adding a manager can`) },
    ]);
  });

  it('is promoted when the state is small, or no manager runs that Docker version', () => {
    const small = { ...large, swarm: { ...large.swarm, stateBytes: 1_000_000 } };
    for (const at of [on('29.4.3', joined), on('29.4.3', small), on('29.5.0', large)])
      expect(kinds(planned(at))).toContain('promote');
  });
});
