import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import { aService, aTask, START } from '../../support/planner/builders.ts';
import {
  aNode,
  aSituation,
  FACTS,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../support/planner/worlds.ts';

/** What the search in virtual time found, each as the smallest world that shows it. */

const HOUR = 3_600_000;
const engineOf = ({ engine }: Machine, over: object): Machine['engine'] => engine && { ...engine, ...over };
const decide = (at: Situation, over: Parameters<typeof seen>[1] = {}) =>
  planCluster(at.declared, seen(at, over), FACTS);
const NO_LEADER = { ok: false, problem: { kind: 'no-leader', detail: 'no quorum' } } as const;

describe('regressions found by the fault search', () => {
  it('a demoted manager that went down retains its local data', () => {
    const base = aSituation({ managers: 4 }, { managers: 3 });
    const demoted = withMember(
      withMachine(base, 'demo-managers-0004', { state: 'stopped', engine: null }),
      'demo-managers-0004',
      {
        role: 'worker',
        manager: null,
        state: 'down',
      },
    );
    const service = aService('db', { replicas: 1, localData: ['data'] });
    const task = aTask('db', aNode('managers', 4).member.id);
    const kept = { ...demoted, swarm: { ...demoted.swarm, services: [service], tasks: [task] } };
    expect(decide(demoted).batch.map(({ kind }) => kind)).toContain('remove-machine');
    const plan = decide(kept);
    expect(plan.batch.map(({ kind }) => kind)).not.toContain('remove-machine');
    expect(plan.holds.map(({ reason }) => reason)).toContain('LocalDataHeld');
  });

  it('the replacement machine is retained for an unhealthy node that is alone in its zone', () => {
    const base = aSituation({ managers: 1, web: 3 }, { workers: { web: 2 } });
    const down = withMember(withMachine(base, 'demo-web-0001', { zone: 'b' }), 'demo-web-0001', { state: 'down' });
    const coming = withMachine(down, 'demo-web-0003', { zone: 'b', state: 'booting', engine: null, createdAt: START });
    const members = coming.swarm.members.filter(({ hostname }) => hostname !== 'demo-web-0003');
    const machine = 'demo-web-0001' as Machine['id'];
    const health = [{ kind: 'bad', machine, pool: 'web', at: START - HOUR }] as const;
    const at = { ...coming, swarm: { ...coming.swarm, members }, record: { ...coming.record, health } };
    const plan = decide(at);
    expect(plan.holds).toEqual([]);
    expect(plan.batch.flatMap((s) => (s.kind === 'remove-machine' ? [s.machine] : []))).not.toContain('demo-web-0003');
  });

  describe('an outdated worker whose engine becomes unreachable while its replacement is created', () => {
    const rolling = { rollout: { startedAt: START, state: 'moving', since: START, weak: [] } } as const;
    const declared = { managers: 1, workers: { web: 1 } } as const;
    const base = aSituation(
      { managers: 1, web: 2 },
      { ...declared, spec: { engine: { config: { debug: true } } } },
      rolling,
    );
    const pools = base.declared.kind === 'document' ? base.declared.desired.pools : [];
    const hashOf = (pool: string) => ({ hash: pools.find((p) => p.name === pool)?.machineHash ?? '' });
    const newer = withMachine(base, 'demo-managers-0001', hashOf('managers'));
    const silent = withMachine(withMachine(newer, 'demo-web-0002', hashOf('web')), 'demo-web-0001', { engine: null });

    it('stays in service until the replacement is available', () => {
      const booting = withMachine(silent, 'demo-web-0002', { state: 'booting', engine: null });
      const { batch } = decide(booting);
      expect(batch.flatMap((s) => (s.kind === 'set-node' ? [s.hostname] : []))).toEqual([]);
    });

    it('is removed once the replacement is available', () => {
      const { batch } = decide(silent);
      expect(batch.flatMap((s) => (s.kind === 'set-node' ? [s.hostname] : []))).toEqual(['demo-web-0001']);
    });
  });

  it('a machine that never finishes joining is removed with its pool after the startup timeout', () => {
    const base = aSituation({ managers: 1, old: 1 }, { managers: 1 });
    const machine = base.machines.find(({ pool }) => pool === 'old') as Machine;
    const engine = engineOf(machine, { swarm: 'pending', nodeId: null });
    const joining = withMachine(base, machine.id, { engine, createdAt: START });
    const members = base.swarm.members.filter(({ hostname }) => hostname !== machine.id);
    const at = { ...joining, swarm: { ...base.swarm, members } };
    const removedAfter = (ms: number) =>
      decide(at, { now: START + ms }).batch.flatMap((s) => (s.kind === 'remove-machine' ? [s.machine] : []));
    expect(removedAfter(HOUR / 6 - 1)).toEqual([]);
    expect(removedAfter(HOUR / 6)).toEqual([machine.id]);
  });

  describe('surplus managers outside a maintenance window', () => {
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1m' }] };
    const at = aSituation({ managers: 3 }, { managers: 1, spec: { maintenance } });

    it('are also held for their local data, so that the cluster does not appear converged', () => {
      const services = [aService('db', { replicas: 3, localData: ['data'] })];
      const tasks = [1, 2, 3].map((n) => aTask('db', aNode('managers', n).member.id));
      const plan = decide({ ...at, swarm: { ...at.swarm, services, tasks } });
      expect(new Set(plan.holds.map(({ reason }) => reason))).toEqual(new Set(['LocalDataHeld']));
      expect(plan.asDeclared).toBe(false);
    });

    it('are awaited while some members are unknown', () => {
      const plan = decide(withMember(at, 'demo-managers-0002', { state: 'unknown' }));
      expect(plan.asDeclared).toBe(false);
      expect(plan.batch.length + plan.holds.length).toBe(0);
      expect(plan.waits).not.toEqual([]);
    });
  });

  /** Of three raft members one is gone for good; `knows`: what the two that answer know of raft. */
  function leaderless(...knows: readonly (readonly number[])[]): Situation {
    const base = aSituation({ managers: knows.length }, { managers: 3 }, { firstReadyAt: START - HOUR });
    const id = (n: number): NodeId => aNode('managers', n).member.id;
    const machines = base.machines.map((m, i) => ({ ...m, engine: engineOf(m, { peers: (knows[i] ?? []).map(id) }) }));
    return { ...base, machines };
  }
  const reasons = (at: Situation) => decide(at, { swarm: NO_LEADER }).holds.map(({ reason }) => reason);

  it('a manager that is unaware of its removal from Raft does not count as a vote', () => {
    // 1 knows itself and one that is gone; 2 was demoted while nobody reached it, and still counts itself.
    expect(reasons(leaderless([1, 9], [1, 2, 9]))).toEqual(['QuorumLost']);
    expect(reasons(leaderless([1, 2, 9], [1, 2, 9]))).toEqual([]);
  });

  it('a survivor that scaled down to one manager has no quorum while its Raft state still lists three', () => {
    const at = leaderless([1, 8, 9]);
    const { declared } = aSituation({}, { managers: 1 });
    expect(reasons({ ...at, declared })).toContain('QuorumLost');
  });

  it('a swarm whose only engine never responds again causes a hold, not a wait', () => {
    const made = { createdAt: START - HOUR };
    const at = withMachine(aSituation({ managers: 1 }, { managers: 1 }), 'demo-managers-0001', {
      ...made,
      state: 'booting',
      engine: null,
    });
    const muted = decide(at, { swarm: { ok: true, value: null } });
    expect(muted.holds.map(({ reason }) => reason)).toEqual(['SwarmUnreachable']);
    const young = withMachine(at, 'demo-managers-0001', { createdAt: START - 1_000 });
    expect(decide(young, { swarm: { ok: true, value: null } }).holds).toEqual([]);
  });

  it('two unhealthy surplus machines are both recorded, without a loop of record writes', () => {
    const base = aSituation({ managers: 1 }, { managers: 1, workers: { web: 0 } }, { firstReadyAt: START - HOUR });
    const overdue = [1, 2].map((n) => {
      const { machine } = aNode('web', n);
      return { ...machine, createdAt: START - HOUR, engine: engineOf(machine, { swarm: 'inactive', nodeId: null }) };
    });
    const at = {
      ...base,
      machines: [...base.machines, ...overdue],
      swarm: { ...base.swarm, rootRotationInProgress: true },
    };
    const written = (record: Situation['record']) =>
      decide({ ...at, record }).batch.flatMap((step) => (step.kind === 'write-record' ? [step.next] : []))[0];
    const [known] = overdue.map(({ id }) => ({ kind: 'bad', machine: id, pool: 'web', at: START }) as const);
    const next = written({ ...at.record, health: known ? [known] : [] });
    expect(next?.health.map(({ machine }) => machine)).toEqual(overdue.map(({ id }) => id));
    expect(next && written(next)).toBeUndefined();
  });

  it('a swarm is lost when all its managers are gone, regardless of its stopped workers', () => {
    const base = aSituation({ web: 2 }, { managers: 1 }, { firstReadyAt: START - HOUR });
    const machines = base.machines.map((m) => ({ ...m, state: 'stopped' as const, engine: null }));
    const { holds } = decide({ ...base, machines }, { swarm: { ok: true, value: null } });
    expect(holds.map(({ reason }) => reason)).toContain('SwarmUnreachable');
  });
});
