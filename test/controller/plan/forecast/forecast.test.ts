import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { fromIsoTime } from '../../../../src/model/iso-time.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import type { Forecast } from '../../../../src/model/plan.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { aDesired, anObserved, START } from '../../../support/planner/builders.ts';
import { silent, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aNode,
  aSituation,
  FACTS,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** How far a forecast is foreseen, and what is told of it. The impact of its steps: forecast-impact.test.ts. */

const W1 = 'demo-web-0001';
const base = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } });
const document = (web: number, spec: Readonly<Record<string, unknown>> = {}): Declared => ({
  kind: 'document',
  desired: aDesired({ workers: { web }, spec }),
});
/** Every node is replaced. */
const NEWER = { engine: { config: { debug: true } } };
const WELL = { startedAt: START, state: 'well', since: START, weak: [] } as const;
const forecast = (declared: Declared, at: Situation = base, look: Partial<Observed> = {}, work?: number): Forecast =>
  makeForecast(declared, seen(at, look), FACTS, work);
const kinds = ({ batches }: Forecast) => batches.map((batch) => [...new Set(batch.map((s) => s.kind))].join());
/** How long nothing is begun before a batch, if ever. */
const waits = ({ batches }: Forecast) => batches.map((batch) => batch[0]?.impact.waitMs ?? 0).filter((ms) => ms > 0);
const said = (over: Pick<Intent, 'kind'> & Partial<Intent>): Situation =>
  withRecord(base, { intents: [{ id: 'i', by: 'ann', at: START - 1, reason: null, until: null, ...over }] });

describe('a forecast', () => {
  it('lists waits alongside its steps, and manual drift with the command that clears it', () => {
    expect(forecast(base.declared).meanwhile).toEqual([]);
    const drained = forecast(base.declared, withMember(base, W1, { availability: 'drain' }));
    expect(drained.meanwhile).toEqual([
      expect.stringContaining(`skep docker demo -- node update --availability active ${W1}`),
    ]);
    const paused = forecast(base.declared, withMachine(base, W1, { engine: null, isPaused: true }));
    expect(paused.meanwhile).toEqual([`waiting: ${W1} is paused; to resume it: docker unpause ${W1}`]);
  });

  it('covers the creation of a cluster from scratch', () => {
    const first = makeForecast(document(1), anObserved(), FACTS);
    expect(kinds(first)).toEqual([
      'write-record',
      'ensure-infrastructure',
      'grow-pool',
      'init-swarm',
      'write-record,set-node',
      'join',
      'set-node',
      'write-record',
    ]);
    expect(first).toMatchObject({ isCut: false, holds: [], estimate: { basis: 'defaults' } });
  });

  it('covers creation from an older checkout when no commit was accepted before', () => {
    const behind = { ...document(1), behind: 'another commit was accepted' };
    const first = makeForecast(behind, anObserved(), FACTS);
    expect(first.batches).toHaveLength(8);
    expect(first.holds.map((h) => h.reason)).toEqual(['SourceBehind']);
  });

  it('of a deletion removes the record last, and has the same digest as in earlier releases', () => {
    const absence = { firstMissedAt: 1, settled: true, settlesAt: 1, suspicion: null };
    const gone = withRecord(base, { deletion: { markedAt: START, because: 'gone' } });
    const last = forecast({ kind: 'absent', absence }, gone);
    expect(kinds(last)).toEqual(['remove-machine', 'destroy-infrastructure', 'forget-record']);
    expect(last).toMatchObject({ isCut: false, digest: '6a45041eb714' });
  });

  it('is estimated from durations observed in this cluster', () => {
    const durations = { startup: { ms: 7_000, count: 1 } };
    const { estimate } = forecast(document(3), withRecord(base, { durations }));
    expect(estimate).toMatchObject({ basis: 'seen', totalMs: 7_000 });
  });

  it('contains at most a record write when the machines could not be observed', () => {
    const look = { infrastructure: silent.swarm };
    expect(kinds(forecast(document(2), said({ kind: 'confirm' }), look))).toEqual(['write-record']);
  });

  it('includes the initial holds, once each', () => {
    const health = [{ kind: 'bad', pool: 'web', machine: W1 as MachineId, at: START - 3_600_000 }] as const;
    const unhealthy = withMachine(withMember(base, W1, { state: 'down' }), W1, { engine: null });
    const { holds } = forecast(document(3), withRecord(unhealthy, { health }));
    expect(holds.map((h) => h.reason)).toEqual(['Braked']);
  });
});

describe('simulated time in a forecast', () => {
  it('advances while a rollout settles, minus the time to create the next machine in parallel', () => {
    const upgrade = forecast(document(2, NEWER));
    expect(waits(upgrade)).toEqual([30_000, 28_000]);
    expect(kinds(upgrade).filter((kind) => kind === 'remove-machine')).toHaveLength(3);
  });

  it('advances by the longer duration when a machine is created while a member is removed', () => {
    const at = aSituation({ managers: 1, web: 3 }, { workers: { web: 3 } }, { rollout: WELL });
    const left = aNode('web', 9, { member: { state: 'down' } }).member;
    const upgrade = forecast(document(3), withMore(withMachine(at, 'demo-web-0003', { hash: 'v1:old' }), left));
    expect(kinds(upgrade)[0]).toBe('grow-pool,remove-member');
    expect(waits(upgrade)).toEqual([28_000]);
  });

  it('advances by the settle time of each pool', () => {
    const overrides = { workers: { web: { count: 2, rollout: { settle: '60s' } } } };
    const rollout = { ...WELL, since: START - 40_000 };
    const at = withMachine(aSituation({ managers: 1, web: 2 }, overrides, { rollout }), W1, { hash: 'v1:old' });
    expect(waits(forecast({ kind: 'document', desired: aDesired(overrides) }, at))).toEqual([18_000]);
  });

  it('does not advance for a condition that settling does not resolve', () => {
    const labels = { ...ADMITTED('web'), 'skep.hold': 'mine' };
    const ghost = { ...aNode('web', 9).member, labels };
    const kept = withMember(base, W1, { labels });
    const at = withMore(withMachine(withRecord(kept, { rollout: WELL }), W1, { hash: 'v1:old' }), ghost);
    const upgrade = forecast(document(2), at);
    expect(upgrade).toMatchObject({ stop: { remainingNodes: [W1] }, batches: [], holds: [{ reason: 'Paused' }] });
  });

  it('does not advance while the cluster is unhealthy', () => {
    const health = { unhealthyAfter: '1m' };
    const overrides = { workers: { web: 2 }, spec: { rollout: { settle: '10m' }, health } };
    const rollout = { ...WELL, state: 'dipped' } as const;
    const at = withMember(aSituation({ managers: 1, web: 2 }, overrides, { rollout }), W1, { state: 'down' });
    const upgrade = forecast(
      { kind: 'document', desired: aDesired(overrides) },
      withMachine(at, 'demo-web-0002', { hash: 'v1:old' }),
    );
    expect(kinds(upgrade)).toEqual(['write-record']);
  });

  it('advances until a maintenance window opens', () => {
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 2 * * *', duration: '3h' }] };
    const kept = withMember(base, W1, { labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } });
    const now = fromIsoTime('2026-06-01T00:30:00Z');
    const upgrade = forecast(document(2, { ...NEWER, maintenance }), kept, { now });
    expect(waits(upgrade)[0]).toBe(90 * 60_000);
    expect(upgrade.holds.map((h) => h.reason)).toEqual(['Paused', 'OutsideWindow']);
  });

  it('does not advance for a window that never opens', () => {
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 2 30 2 *', durationMs: 1_000 }] };
    const desired = { ...aDesired({ workers: { web: 2 }, spec: NEWER }), maintenance };
    const upgrade = forecast({ kind: 'document', desired });
    expect(kinds(upgrade)).toEqual(['write-record']);
    expect(upgrade.isCut).toBe(false);
  });

  it('does not advance for a hold that an operator must clear', () => {
    const desired = aDesired({ workers: { web: 2 }, spec: NEWER });
    const aborted = said({ kind: 'abort', specHash: desired.specHash });
    const upgrade = forecast({ kind: 'document', desired }, withRecord(aborted, { rollout: WELL }));
    expect(kinds(upgrade)).toEqual(['write-record']);
    expect(upgrade.isCut).toBe(false);
  });
});

describe('a truncated forecast', () => {
  it('stops at its budget of planned machines, and reports that more follows, even while settling', () => {
    const whole = forecast(document(2, NEWER));
    const parts = [3, 4, 28, 30, 34].map((work) => forecast(document(2, NEWER), base, {}, work));
    expect(parts.map((part) => part.batches.length)).toEqual([1, 2, 8, 8, 9]);
    expect(parts.map((part) => part.isCut)).toEqual(parts.map(() => true));
    expect(whole.isCut).toBe(false);
  });
});
