import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { HealthMarker } from '../../../../src/model/health-marker.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { formatUtcTime } from '../../../../src/model/iso-time.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { engineOf, silent, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  FACTS,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** What is decided about single nodes that look bad: unhealthyAfter is five minutes. */

const MINUTE = 60_000;
const [W1, W2, W3] = ['demo-web-0001', 'demo-web-0002', 'demo-web-0003'];
const M2 = 'demo-managers-0002';
const DOWN = { state: 'down' } as const;
const STOPPED = { state: 'stopped', engine: null } as const;
/** Three managers and four workers, of which one may look bad. */
const withPool = (pool: object): Situation =>
  aSituation(
    { managers: 3, web: 4 },
    { managers: 3, workers: { web: { count: 4, health: { maxUnhealthy: 1 }, ...pool } } },
  );
const four = withPool({});
const marker = (kind: HealthMarker['kind'], id: string, agoMs: number): HealthMarker => ({
  ...{ kind, machine: id as MachineId, pool: id.split('-')[1] ?? '', at: START - agoMs },
});
const withMarkers = (at: Situation, ...markers: HealthMarker[]): Situation => withRecord(at, { health: markers });
const planned = (at: Situation, look = {}): Plan => planCluster(at.declared, seen(at, look), FACTS);
const removed = ({ batch }: Plan) => batch.flatMap((step) => (step.kind === 'remove-machine' ? [step.machine] : []));
const healthOf = ({ batch }: Plan) => batch.flatMap((step) => (step.kind === 'write-record' ? step.next.health : []));
const waitOf = ({ waits }: Plan, id: string) => waits.find(({ what }) => what.startsWith(id));

describe('a node that is down', () => {
  const unhealthy = withMember(four, W1, DOWN);

  it.each([
    [5 * MINUTE - 1, []],
    [5 * MINUTE, [W1]],
  ])('for %i ms causes the replacement of %j', (agoMs, ids) => {
    expect(removed(planned(withMarkers(unhealthy, marker('bad', W1, agoMs))))).toEqual(ids);
  });

  it.each([
    [MINUTE, 1_000],
    [5 * MINUTE - 700, 700],
    [5 * MINUTE - 10, 50],
  ])('for %i ms is rechecked after %i ms, and the wait reports its deadline', (agoMs, recheckMs) => {
    const until = formatUtcTime(START - agoMs + 5 * MINUTE);
    const wait = waitOf(planned(withMarkers(unhealthy, marker('bad', W1, agoMs))), W1);
    expect(wait).toMatchObject({ what: expect.stringContaining(`recovers by ${until}`), recheckMs });
  });

  it('gets a new deadline when nodes that were down with it recover, because the circuit breaker covered them all', () => {
    const plan = planned(withMarkers(unhealthy, marker('bad', W1, 9 * MINUTE), marker('bad', W2, 9 * MINUTE)));
    expect([removed(plan), healthOf(plan)]).toEqual([[], [marker('bad', W1, 0)]]);
    expect(waitOf(plan, W1)).toBeDefined();
  });

  it.each([
    ['was started', marker('start', W2, MINUTE)],
    ['of another pool was down', marker('bad', M2, 9 * MINUTE)],
  ])('gets no extra time because another node %s', (_, other) => {
    expect(removed(planned(withMarkers(unhealthy, marker('bad', W1, 9 * MINUTE), other)))).toEqual([W1]);
  });

  it('is replaced regardless of earlier failed startups, because it did join', () => {
    const old = { ...unhealthy, machines: unhealthy.machines.map((m) => ({ ...m, createdAt: START - 90 * MINUTE })) };
    const startups = ['a', 'b', 'c'].map((id) => marker('startup', `demo-web-${id}`, MINUTE));
    expect(removed(planned(withMarkers(old, ...startups, marker('bad', W1, 9 * MINUTE))))).toEqual([W1]);
  });

  it('is left alone when it has skep.hold, and the hold names the label', () => {
    const labels = { ...ADMITTED('web'), 'skep.hold': 'mine' };
    const plan = planned(withMarkers(withMember(four, W1, { ...DOWN, labels }), marker('bad', W1, 9 * MINUTE)));
    expect([plan.batch, plan.waits]).toEqual([[], []]);
    expect(plan.holds).toMatchObject([{ reason: 'Paused', what: `heal ${W1}` }]);
    expect(plan.holds[0]?.why).toMatch(/skep\.hold=mine$/);
  });

  it('is left alone while its instance is in Standby, and the hold has the command that ends that', () => {
    const machines = unhealthy.machines.map((m) => (m.id === W1 ? { ...m, standby: { release: 'exit-standby' } } : m));
    const plan = planned(withMarkers({ ...unhealthy, machines }, marker('bad', W1, 9 * MINUTE)));
    expect([plan.batch, plan.waits]).toEqual([[], []]);
    expect(plan.holds).toMatchObject([{ reason: 'Paused', what: `heal ${W1}`, release: 'exit-standby' }]);
  });

  it('is retained for its local data, unless its pool discards local data', () => {
    const late = (at: Situation, localData: readonly string[]): Situation => ({
      ...withMarkers(withMember(at, W1, DOWN), marker('bad', W1, 9 * MINUTE)),
      swarm: {
        ...withMember(at, W1, DOWN).swarm,
        services: [aService('db', { localData })],
        tasks: [aTask('db', `n-${W1}`)],
      },
    });
    const plan = planned(late(four, ['pg']));
    expect([removed(plan), plan.holds.map((h) => h.reason)]).toEqual([[], ['LocalDataHeld']]);
    expect(plan.holds[0]?.release).toMatch(/^the node recovers; or /);
    expect(removed(planned(late(four, [])))).toEqual([W1]);
    expect(removed(planned(late(withPool({ localData: 'Discard' }), ['pg'])))).toEqual([W1]);
  });
});

describe('stopped machines', () => {
  it('are all started when they are workers', () => {
    const plan = planned(withMachine(withMachine(four, W1, STOPPED), W2, STOPPED));
    expect(plan.batch.map((s) => s.kind)).toEqual(['write-record', 'start-machine', 'start-machine']);
    expect(plan.waits.filter(({ what }) => what.includes('after the managers'))).toEqual([]);
    expect(healthOf(plan)).toEqual([marker('start', W1, 0), marker('start', W2, 0)]);
  });

  it('are started managers first', () => {
    const plan = planned(withMachine(withMachine(four, W1, STOPPED), M2, STOPPED));
    expect(plan.batch).toMatchObject([{ kind: 'write-record' }, { kind: 'start-machine', machine: M2 }]);
    expect(plan.waits.map(({ what }) => what)).toContain(`${W1} is started after the managers`);
  });

  it('are not restarted until ten minutes after the first of three starts, while it is unknown whether they are needed', () => {
    const starts = [9, 8, 7].map((n) => marker('start', W1, n * MINUTE));
    const wait = waitOf(planned(withMarkers(withMachine(four, W1, STOPPED), ...starts), silent), W1);
    expect(wait?.what).toContain(`next attempt at ${formatUtcTime(START + MINUTE)}`);
  });
});

describe('a machine that stops after every start', () => {
  it('is replaced when no swarm exists yet', () => {
    const starts = [3, 2, 1].map((n) => marker('start', M2, n * MINUTE));
    const stopped = withMarkers(withMachine(four, M2, STOPPED), ...starts);
    const founder = 'demo-managers-0001' as MachineId;
    const unborn = withRecord(stopped, { swarmId: null, firstReadyAt: null, founder });
    expect(removed(planned(unborn, { swarm: { ok: true, value: null } }))).toEqual([M2]);
    expect(removed(planned(stopped, silent))).toEqual([]);
  });
});

describe('a machine that never joined', () => {
  const joining = (at: Situation): Situation => {
    const members = at.swarm.members.filter((m) => m.hostname !== W1);
    const pending = engineOf({ ...at, swarm: { ...at.swarm, members } }, W1, { swarm: 'pending', nodeId: null });
    return withMachine(pending, W1, { createdAt: START - 20 * MINUTE });
  };
  const late = joining(four);
  const givenUp = (plan: Plan) => healthOf(plan).flatMap((n) => (n.kind === 'startup' ? [n.machine] : []));

  it.each([
    [29_999, []],
    [30_000, [W1]],
  ])('and was found overdue %i ms ago causes %j to be abandoned', (agoMs, ids) => {
    const plan = planned(withMarkers(late, marker('bad', W1, agoMs)));
    expect(removed(plan)).toEqual(ids);
    expect(givenUp(plan)).toEqual(ids);
  });

  it('counts as a failed startup, unlike another node that is replaced at the same time', () => {
    const both = withMember(joining(withPool({ health: { maxUnhealthy: 3 } })), W3, DOWN);
    const plan = planned(withMarkers(both, marker('bad', W1, 9 * MINUTE), marker('bad', W3, 9 * MINUTE)));
    expect([removed(plan), givenUp(plan)]).toEqual([[W1, W3], [W1]]);
  });

  it('has no local data, and gets no extra time because other nodes were down', () => {
    const data = { ...late, swarm: { ...late.swarm, services: [aService('db', { localData: ['pg'] })] } };
    expect(removed(planned(withMarkers(data, marker('bad', W1, 9 * MINUTE), marker('bad', W2, 9 * MINUTE))))).toEqual([
      W1,
    ]);
  });

  it('has a grace period of 30 s after it is found overdue', () => {
    const wait = waitOf(planned(withMarkers(late, marker('bad', W1, 29_800))), W1);
    expect(wait).toMatchObject({ what: expect.stringContaining('joins by'), recheckMs: 200 });
  });
});
