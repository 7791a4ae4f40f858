import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { sortObserved } from '../../../src/controller/plan/situation.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Observed } from '../../../src/model/observed.ts';
import type { Plan } from '../../../src/model/plan.ts';
import { aMember, anInfrastructure, aService, aTask, START } from '../../support/planner/builders.ts';
import { silent, withRecord } from '../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMember,
} from '../../support/planner/worlds.ts';

/** When a cluster is as declared, and what is written of it. */

const W1 = 'demo-web-0001';
const SPEC = { managers: 1, workers: { web: 1, db: 1 } } as const;
const steady = aSituation({ managers: 1, web: 1, db: 1 }, SPEC);
const planned = (at: Situation, look: Partial<Observed> = {}): Plan => planCluster(at.declared, seen(at, look), FACTS);
const written = ({ batch }: Plan) => batch.flatMap((s) => (s.kind === 'write-record' ? [s.next] : []))[0];

describe('a cluster', () => {
  it('matches its spec when the declared number of machines are in the swarm, and is then recorded as Ready', () => {
    expect(planned(steady)).toMatchObject({ asDeclared: true, batch: [], waits: [] });
    expect(written(planned(withRecord(steady, { firstReadyAt: null })))?.firstReadyAt).toBe(START);
  });

  it('does not match its spec when the machines differ, even without another reason', () => {
    const moved = { ...steady.machines[2], pool: 'web' } as (typeof steady.machines)[number];
    const at = { ...steady, machines: [...steady.machines.slice(0, 2), moved] };
    const plan = planned(withRecord(at, { firstReadyAt: null }));
    expect(plan.asDeclared).toBe(false);
    expect(written(plan)?.firstReadyAt ?? null).toBeNull();
  });

  it.each<[string, Situation]>([
    ['joined, and went down before it was labeled', withMember(steady, W1, { ...JOINING, state: 'down' })],
    ['is in a swarm that the record does not name yet', withRecord(steady, { swarmId: null, firstReadyAt: null })],
    ['is surplus', aSituation({ managers: 1, web: 2, db: 1 }, SPEC)],
    ['is in a pool that is no longer declared', aSituation({ managers: 1, web: 1, db: 1, api: 1 }, SPEC)],
  ])('does not match its spec, and reports that, while a machine %s and removals are not allowed', (_, at) => {
    const absence = { firstMissedAt: START, settled: false, settlesAt: null, suspicion: null };
    const { waits, batch } = planCluster({ kind: 'absent', absence }, seen(at), FACTS);
    expect(waits.slice(1)).toEqual([
      { what: 'the machines do not match the spec, or not all have joined the swarm', recheckMs: 1_000 },
    ]);
    expect(batch.filter((s) => s.kind === 'write-record' && s.next.firstReadyAt !== at.record.firstReadyAt)).toEqual(
      [],
    );
  });

  it('records a new founder before any other step', () => {
    const out = { swarm: 'inactive', nodeId: null, isManager: false, missingImages: ['x'] } as const;
    const machines = steady.machines.map((m) => ({ ...m, engine: m.engine && { ...m.engine, ...out } }));
    const steps = (founder: string) => {
      const at = withRecord({ ...steady, machines }, { swarmId: null, founder: founder as MachineId });
      return planned(at, { swarm: { ok: true, value: null } }).batch.map((s) => s.kind);
    };
    expect(steps('demo-managers-gone')).toEqual(['write-record']);
    expect(steps('demo-managers-0001')).toEqual(['load-image', 'load-image', 'load-image', 'init-swarm']);
  });

  it.each([{ stuck: { why: 'it is DELETE_FAILED', release: 'delete it' } }, { underWay: 'it is DELETE_IN_PROGRESS' }])(
    'does not call infrastructure drift corrected with %o',
    (blocker) => {
      const shared = {
        ...anInfrastructure([]).shared,
        state: 'partial',
        differences: ['no group'],
        ...blocker,
      } as const;
      const value = anInfrastructure(steady.machines, { shared });
      const { drift } = planned(steady, { infrastructure: { ok: true, value } });
      expect(drift).toMatchObject([{ answer: expect.stringMatching(/^not corrected/) }]);
    },
  );

  it('reports what was wrong with its infrastructure once the fix is applied', () => {
    const shared = { ...anInfrastructure([]).shared, state: 'partial', differences: ['no network'] } as const;
    const broken = { infrastructure: { ok: true, value: anInfrastructure(steady.machines, { shared }) } } as const;
    expect(planned(steady, broken).drift).toMatchObject([
      { what: 'infrastructure', difference: 'no network', answer: 'corrected' },
    ]);
    const before = withRecord(steady, { applied: { ...steady.record.applied, specHash: null } });
    expect(planned(before, broken).drift).toEqual([]);
    // Nor is it applied before that is repaired.
    expect(written(planned(before, broken))).toBeUndefined();
    expect(written(planned(before))?.applied.specHash).toBe(steady.record.specHash);
  });

  it('counts as applied when its nodes match the spec, even if one is still missing', () => {
    const before = withRecord(steady, { applied: { ...steady.record.applied, specHash: null } });
    const less = { ...before, machines: before.machines.filter((m) => m.id !== W1) };
    expect(written(planned(less))?.applied.specHash).toBe(steady.record.specHash);
    expect(written(planned(withRecord(less, { firstReadyAt: null })))).toBeUndefined();
    const wrong = withMember(less, 'demo-db-0001', { labels: { ...ADMITTED('db'), 'skep.zone': 'x' } });
    expect(written(planned(wrong))?.applied.specHash ?? null).toBeNull();
  });

  it('accepts a changed spec before any other step', () => {
    const wrong = withMember(steady, W1, { labels: { ...ADMITTED('web'), 'skep.zone': 'x' } });
    expect(planned(wrong).batch.map((s) => s.kind)).toEqual(['write-record', 'set-node']);
    const changed = withRecord(wrong, { specHash: 'another' });
    expect(planned(changed).batch.map((s) => s.kind)).toEqual(['write-record']);
  });

  it('reports each hold once per node', () => {
    const unlabelled = { labels: { 'skep.hold': 'mine' } };
    const { holds } = planned(withMember(withMember(steady, W1, unlabelled), 'demo-db-0001', unlabelled));
    expect(holds.map(({ what }) => what)).toEqual(['change demo-db-0001', `change ${W1}`]);
  });

  it('reports each hold once', () => {
    const data = { ...steady, swarm: { ...steady.swarm, rootRotationInProgress: true } };
    expect(planned(data).holds.map((h) => h.reason)).toEqual(['MembershipUnsettled']);
  });

  it.each([
    ['joins', { ...JOINING, labels: { 'skep.hold': 'mine' } }],
    ['was due to be drained', { ...draining('web'), labels: { ...draining('web').labels, 'skep.hold': 'mine' } }],
  ])('leaves a node with skep.hold alone when it %s', (_, member) => {
    expect(planned(withMember(steady, W1, member)).holds).toMatchObject([{ reason: 'Paused', what: `change ${W1}` }]);
  });

  it('has no hold for a healthy node with skep.hold', () => {
    const kept = withMember(steady, W1, { labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } });
    expect(planned(kept).holds).toEqual([]);
  });
});

describe('services that are due for rebalancing', () => {
  const even = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec: { rollout: { rebalance: true } } });
  const uneven: Situation = {
    ...withRecord(even, { rebalance: { services: [{ id: 'service-hello', forceUpdate: 0 }], begunAt: null } }),
    swarm: {
      ...even.swarm,
      services: [aService('hello', { replicas: 3 })],
      tasks: [1, 2, 3].map((n) => aTask('hello', `n-${W1}`, { id: `t${n}` })),
    },
  };
  const steps = (at: Situation, declared = at.declared) =>
    planCluster(declared, seen(at), FACTS).batch.map((s) => s.kind);

  it('are rebalanced when there is nothing else to do', () => {
    expect(steps(uneven)).toEqual(['write-record', 'rebalance-service']);
  });

  const W2 = 'demo-web-0002';
  const absence = { firstMissedAt: START, settled: false, settlesAt: null, suspicion: null };
  it.each<[string, () => readonly string[]]>([
    [
      'a node is being corrected',
      () => steps(withMember(uneven, W2, { labels: { ...ADMITTED('web'), 'skep.zone': 'x' } })),
    ],
    ['a node is held', () => steps(withMember(uneven, W2, { ...JOINING, labels: { 'skep.hold': 'mine' } }))],
    ['a node is awaited', () => steps(withMember(uneven, W2, { state: 'unknown' }))],
    ['a node joined and is down', () => steps(withMember(uneven, W2, { ...JOINING, state: 'down' }))],
    ['the spec is missing', () => steps(uneven, { kind: 'absent', absence })],
  ])('are left alone while %s', (_, found) => expect(found()).not.toContain('rebalance-service'));
});

describe('the observed state', () => {
  const ids = (items: readonly { readonly id: string }[] = []) => items.map(({ id }) => id);
  it('is sorted by ID, and returned unchanged when already sorted', () => {
    const services = ['c', 'a', 'b'].map((name) => aService(name));
    const members = [aMember('2'), aMember('3'), aMember('1')];
    const at = { ...steady, machines: [...steady.machines].reverse(), swarm: { ...steady.swarm, services, members } };
    const ordered = sortObserved(seen(at));
    const { infrastructure, swarm } = ordered;
    expect(infrastructure.ok && ids(infrastructure.value.machines)).toEqual(ids(steady.machines).sort());
    expect(swarm.ok && ids(swarm.value?.services)).toEqual(['service-a', 'service-b', 'service-c']);
    expect(swarm.ok && ids(swarm.value?.members)).toEqual(['1', '2', '3']);
    const again = sortObserved(ordered).infrastructure;
    expect(again.ok && infrastructure.ok && again.value.machines === infrastructure.value.machines).toBe(true);
  });

  it('may be empty', () => {
    expect(sortObserved(seen(steady, silent)).swarm).toBe(silent.swarm);
  });
});
