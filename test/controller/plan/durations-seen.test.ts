import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Rollout } from '../../../src/model/record.ts';
import type { Step } from '../../../src/model/step.ts';
import { aDesired, aService, aTask, START } from '../../support/planner/builders.ts';
import { withRecord } from '../../support/planner/guard-rows.ts';
import {
  aSituation,
  draining,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../support/planner/worlds.ts';

/** What a plan notes of how long things took, with the steps that end them. */

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const [W1, W2] = ['demo-web-0001', 'demo-web-0002'];
const M3 = 'demo-managers-0003';
/** Managers settle for 30 s and have ten minutes to start. */
const web = { count: 2, health: { startupTimeout: '5m' }, rollout: { settle: '40s' } };
const whole = aSituation({ managers: 3, web: 2 }, { managers: 3, workers: { web } });

/** The steps of a plan `ms` after all machines were asked for. */
const batchOf = (at: Situation, ms = 5 * SECOND): readonly Step[] =>
  planCluster(at.declared, seen(at, { now: START + ms }), FACTS).batch;
const learnt = (at: Situation, ms?: number) =>
  batchOf(at, ms).flatMap((s) => (s.kind === 'write-record' ? [s.next.durations] : []))[0] ?? {};
const removed = (at: Situation) => batchOf(at).flatMap((s) => (s.kind === 'remove-machine' ? [s.machine] : []));

describe('the startup duration', () => {
  const joined = withMember(whole, W2, JOINING);
  const five = { startup: { ms: 5 * SECOND, count: 1 } };

  it('is recorded by the step that admits the node, and for no other node', () => {
    expect(learnt(joined)).toEqual(five);
    const earlier = withMachine(withMember(joined, W1, { ...JOINING, state: 'unknown' }), W1, { createdAt: START - 1 });
    expect(learnt(earlier)).toEqual(five);
    const both = withMember(joined, W1, JOINING);
    expect(learnt(both)).toEqual({ startup: { ms: 5 * SECOND, count: 2 } });
  });

  it('is recorded for a manager at promotion, and not again at admission', () => {
    expect(learnt(withMember(whole, M3, { ...JOINING, role: 'worker', manager: null }))).toEqual(five);
    expect(learnt(withMember(whole, M3, JOINING))).toEqual({});
  });

  it.each([
    [0, {}],
    [5 * MINUTE, { startup: { ms: 5 * MINUTE, count: 1 } }],
    [5 * MINUTE + 1, {}],
  ])('after %i ms is recorded as %j, ignoring zero and the long durations of relabeled nodes', (ms, noted) => {
    expect(learnt(joined, ms)).toEqual(noted);
  });

  it('is not recorded during cluster creation, when all machines boot at once', () => {
    expect(learnt(withRecord(joined, { firstReadyAt: null }))).toEqual({});
  });

  it('is not recorded with the acceptance of a spec, which precedes all other steps', () => {
    const desired = aDesired({ managers: 3, workers: { web: 3 } });
    expect(learnt({ ...joined, declared: { kind: 'document', desired } })).toEqual({});
  });

  it.each<[Rollout['state'], number, object]>([
    ['well', 40 * SECOND - 1, {}],
    ['well', 40 * SECOND, five],
    ['dipped', 0, five],
  ])('with a rollout %s for %i ms at machine creation is recorded as %j', (state, ms, noted) => {
    const rollout = { startedAt: START, state, since: START - ms, weak: [] };
    expect(learnt(withRecord(joined, { rollout }))).toEqual(noted);
  });
});

describe('the drain duration', () => {
  const fewer = aSituation({ managers: 3, web: 4 }, { managers: 3, workers: { web: 2 } });
  const drained = withMember(fewer, W1, draining('web', 7 * SECOND));

  it('is recorded by the step that removes the machine', () => {
    expect(learnt(drained)).toEqual({ drain: { ms: 12 * SECOND, count: 1 } });
  });

  it('is not recorded for a node that still has tasks, even if another node is removed', () => {
    const both = withMember(drained, W2, draining('web', 60 * SECOND));
    const swarm = { ...both.swarm, services: [aService('shop')], tasks: [aTask('shop', `n-${W2}`)] };
    expect(learnt({ ...both, swarm })).toEqual({ drain: { ms: 12 * SECOND, count: 1 } });
  });

  it('is not recorded for a node that went down while paused, before its drain', () => {
    const paused = withMember(whole, W1, { ...draining('web'), availability: 'pause', state: 'down' });
    const bad = { kind: 'bad', machine: W1 as MachineId, pool: 'web', at: START - 9 * MINUTE } as const;
    const dead = withRecord(paused, { health: [bad] });
    expect(removed(dead)).toEqual([W1]);
    expect(learnt(dead)).toEqual({});
  });

  it('is not recorded when the machine is restarted because its node stays', () => {
    const stopped = withMachine(withMember(whole, W1, draining('web')), W1, { state: 'stopped', engine: null });
    expect(batchOf(stopped)).toContainEqual(expect.objectContaining({ kind: 'start-machine', machine: W1 }));
    expect(learnt(stopped)).toEqual({});
  });

  it.each(['', 'yesterday'])('is not recorded when the start time label is invalid: "%s"', (since) => {
    const { availability, labels } = draining('web');
    const spoilt = withMember(fewer, W1, { availability, labels: { ...labels, 'skep.since': since } });
    expect(removed(spoilt)).toEqual([W1]);
    expect(learnt(spoilt)).toEqual({});
  });
});
